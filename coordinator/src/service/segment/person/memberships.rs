//! Which of several people are in which of several segments.

use std::collections::BTreeMap;

use tagma_core::{
    AsOf, ErrorKind, LogIndex, Message, OneId,
    schema::Name,
    segment::{Expr, ExpressionInput},
};

use super::person_sets::{PersonResults, PersonSetQuery};
use crate::{
    error::{Error, Result},
    service::{
        Context,
        identity::lookup::{IdentityService, PersonName},
        read::point::{ReadPoint, ReadRequest},
        segment::queries::SegmentService,
    },
};

/// The maximum number of expressions in one request.
const EXPRESSIONS_MAX: usize = 100;

/// The maximum number of people in one request.
pub(super) const PEOPLE_MAX: usize = 1_000;

/// The maximum number of results, which is people times segments. It is a separate limit because a
/// cluster may have more saved segments than a request may have expressions.
pub(super) const RESULTS_MAX: usize = EXPRESSIONS_MAX * PEOPLE_MAX;

/// The maximum number of people that the audit record of one request lists.
const NOTED_PEOPLE_MAX: usize = 100;

/// The result for one requested person.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum Membership {
    /// The OneID and, for each segment, whether the person is in it, or why that is unknown.
    Of(OneId, Vec<Result<bool, Message>>),
    /// No person in the caller's row scope has the identifier or OneID.
    Nobody,
    /// Why the value can never identify a person, for example because it is masked or blocked.
    NoName(String),
}

/// The segment memberships of several people, all at one index.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Memberships {
    /// One result per requested person, in request order.
    pub(crate) people: Vec<Membership>,
    /// The saved segments that were evaluated; empty if expressions were given.
    pub(crate) segments: Vec<Name>,
    pub(crate) index: LogIndex,
    pub(crate) as_of: AsOf,
}

impl SegmentService {
    /// Tests each person against `exprs`, or against all saved segments if `exprs` is empty.
    ///
    /// # Errors
    /// Invalid beyond the limits, or for an invalid expression; NotFound for an unknown identifier
    /// type. A problem with a single person is reported in that person's result.
    pub(crate) async fn memberships(
        &self,
        exprs: Vec<ExpressionInput>,
        people: &[String],
        read: &ReadRequest,
    ) -> Result<Memberships> {
        check(exprs.len(), 0, EXPRESSIONS_MAX, "expressions")?;
        check(people.len(), 1, PEOPLE_MAX, "people")?;
        let names = people.iter().map(|name| PersonName::parse(name));
        let names = names.collect::<Result<Vec<_>>>()?;
        let point = ReadPoint::resolve(self.context(), read).await?;
        let mut segments = Vec::new();
        let exprs: Vec<Expr> = match exprs.is_empty() {
            true => {
                segments = point.saved_segments();
                segments.iter().cloned().map(Expr::Segment).collect()
            }
            false => exprs
                .into_iter()
                .map(ExpressionInput::read)
                .collect::<Result<_>>()?,
        };
        if exprs.len() * people.len() > RESULTS_MAX {
            let message = format!(
                "{} people times {} segments exceeds the limit of {RESULTS_MAX} results: request \
                 fewer people at a time",
                people.len(),
                exprs.len()
            );
            return Err(Error::new(ErrorKind::Invalid, message));
        }
        if segments.is_empty() {
            // An invalid expression fails the whole request; a saved segment fails only itself.
            point.bind(&exprs.iter().collect::<Vec<_>>())?;
        }
        let _place = self.context().gates.counts.enter().await?;
        let meant = resolve_names(self.context(), &names, &point).await?;
        let sets = PersonSetQuery::new(self.context(), &point, &exprs, &[]).await?;
        let oneids: Vec<OneId> = meant.iter().flatten().flatten().copied().collect();
        let found = sets.ask(self.context(), &point, &oneids).await?;
        charge(self.context(), &names, &meant, &found).await?;
        let viewed = found.keys().map(ToString::to_string);
        let caller = &self.context().caller;
        caller.note("people", found.len());
        caller.note(
            "oneids",
            viewed.take(NOTED_PEOPLE_MAX).collect::<Vec<_>>().join(","),
        );
        let people = meant.into_iter().map(|meant| match meant {
            Err(problem) => Membership::NoName(problem),
            Ok(oneid) => match oneid.and_then(|oneid| Some((oneid, found.get(&oneid)?))) {
                Some((oneid, answers)) => Membership::Of(oneid, answers.holds.clone()),
                None => Membership::Nobody,
            },
        });
        Ok(Memberships {
            people: people.collect(),
            segments,
            index: point.index,
            as_of: point.as_of,
        })
    }
}

/// The person whom an identifier or OneID names; `None` if there is none. An error says why the
/// value can never identify a person.
pub(super) type ResolvedName = Result<Option<OneId>, String>;

/// Resolves identifiers and OneIDs to people, regardless of the caller's row scope.
pub(super) async fn resolve_names(
    context: &Context,
    names: &[PersonName],
    point: &ReadPoint,
) -> Result<Vec<ResolvedName>> {
    let identity = IdentityService::new(context.clone());
    let mut resolved = Vec::with_capacity(names.len());
    for name in names {
        resolved.push(match identity.any_person(name, point.index).await {
            Ok(oneid) => Ok(Some(oneid)),
            Err(error) => {
                // Fail for an unknown identifier type, which would otherwise look like an unknown
                // person.
                if let PersonName::Identifier(type_name, _) = name {
                    identity.type_rule(type_name)?;
                }
                match error.kind() {
                    ErrorKind::NotFound => Ok(None),
                    ErrorKind::Invalid => Err(error.to_string()),
                    _ => return Err(error),
                }
            }
        });
    }
    Ok(resolved)
}

/// Charges the people who were found to the caller's daily budget.
pub(super) async fn charge(
    context: &Context,
    names: &[PersonName],
    resolved: &[ResolvedName],
    found: &BTreeMap<OneId, PersonResults>,
) -> Result<()> {
    let charged = names.iter().zip(resolved).filter_map(|(name, resolved)| {
        let oneid = (*resolved.as_ref().ok()?)?;
        (found.contains_key(&oneid) && name.is_charged(context)).then_some(oneid)
    });
    let charged: Vec<OneId> = charged.collect();
    context.spend_people(&charged).await
}

impl ReadPoint {
    /// Names of all saved segments, in order.
    pub(super) fn saved_segments(&self) -> Vec<Name> {
        let names = self.catalog.segment_names_at(self.index);
        names.into_iter().cloned().collect()
    }
}

pub(super) fn check(count: usize, min: usize, max: usize, what: &str) -> Result<()> {
    if (min..=max).contains(&count) {
        return Ok(());
    }
    let message = format!("a request must have {min} to {max} {what}, not {count}");
    Err(Error::new(ErrorKind::Invalid, message))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn both_limits_are_refused_beyond_and_named() {
        let limits = [
            (0, EXPRESSIONS_MAX, "expressions"),
            (1, PEOPLE_MAX, "people"),
        ];
        for (min, max, what) in limits {
            assert_eq!(check(min, min, max, what), Ok(()));
            assert_eq!(check(max, min, max, what), Ok(()));
            let error = check(max + 1, min, max, what).expect_err("too many");
            assert_eq!(error.kind(), ErrorKind::Invalid);
            assert!(error.to_string().contains(what), "{error}");
        }
        assert!(check(0, 1, PEOPLE_MAX, "people").is_err());
    }
}
