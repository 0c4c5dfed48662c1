//! Segment queries: counting people, listing members, and explaining a person's membership.

use std::ops::Range;

use tagma_core::{
    AsOf, Diagnostic, ErrorKind, LogIndex, OneId,
    access::Permission,
    id::PeopleList,
    message,
    schema::Name,
    segment::{
        Bound, Expr, ExpressionInput, Order, Predicate, TagSlot, Warning, conjuncts, leaves, print,
    },
};

use super::changes::SegmentAt;
use crate::{
    concurrency_limits::holding,
    error::{Error, Result},
    lists::{HeldPeople, ListPeople},
    query::{MemberParts, first_members},
    service::{
        Context,
        identity::lookup::{IdentityService, PersonName},
        read::{
            point::{ReadPoint, ReadRequest},
            refusals::{count_among, excluding},
            selections,
        },
    },
};

/// How many members of an audience can be listed without the `export` permission.
const LISTED_PEOPLE_MAX: u64 = 1_000;

/// Counts, lists and explains the members of segments.
#[derive(Clone)]
pub(crate) struct SegmentService {
    pub(crate) context: Context,
}

/// The result of a count.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Counted {
    pub(crate) count: u64,
    pub(crate) population: u64,
    pub(crate) index: LogIndex,
    pub(crate) as_of: AsOf,
    pub(crate) steps: Vec<Step>,
    pub(crate) warnings: Vec<Warning>,
}

/// A waterfall step: the count after one more conjunct. `expr` is `None` for the population.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Step {
    pub(crate) expr: Option<String>,
    pub(crate) count: u64,
}

/// A request for a segment's members, with the tags and identifiers to return for each.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct MembersQuery {
    pub(crate) expr: ExpressionInput,
    pub(crate) read: ReadRequest,
    pub(crate) with: Vec<String>,
    pub(crate) identifiers: Vec<String>,
    pub(crate) after: Option<OneId>,
    /// Maximum number of members.
    pub(crate) limit: Option<u64>,
    /// Whether the client accepts the packed encoding of OneIDs.
    pub(crate) packed: bool,
    /// Keeps only the people who were in another segment or, with `true`, those who were not.
    pub(crate) earlier: Option<(SegmentAt, bool)>,
    /// People to exclude, even if they match the expression.
    pub(crate) omitted: Option<PeopleList>,
}

/// A stream of members, with the snapshot and counts that apply to all its parts.
pub(crate) struct MembersStream {
    pub(crate) parts: MemberParts,
    pub(crate) index: LogIndex,
    pub(crate) as_of: AsOf,
    pub(crate) count: u64,
    /// The number of members after the query's `after`. The stream returns them, up to its `limit`.
    pub(crate) remaining: u64,
    /// How many of the query's `omitted` people would otherwise be members.
    pub(crate) omitted: Option<u64>,
}

/// A normalized expression and, for one person, the result of each of its conditions.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Explained {
    pub(crate) normalized: String,
    pub(crate) person: Option<(OneId, bool)>,
    pub(crate) leaves: Vec<LeafResult>,
    pub(crate) tags: Vec<(String, u64)>,
    pub(crate) index: LogIndex,
    pub(crate) as_of: AsOf,
}

/// The result of one leaf condition for one person.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct LeafResult {
    pub(crate) expr: String,
    pub(crate) holds: bool,
    /// The person's value of each tag that the leaf reads: (tag, value).
    pub(crate) values: Vec<(String, String)>,
    /// The person's result of each subquery in the leaf: (subquery, value).
    pub(crate) subqueries: Vec<(String, String)>,
}

impl SegmentService {
    pub(crate) fn new(context: Context) -> Self {
        Self { context }
    }

    pub(in crate::service) fn context(&self) -> &Context {
        &self.context
    }

    /// Counts the people in a segment. With `waterfall`, also counts after each conjunct.
    ///
    /// # Errors
    /// Invalid for a bad expression; any error of resolving the snapshot, or of the workers.
    pub(crate) async fn count(
        &self,
        written: ExpressionInput,
        read: &ReadRequest,
        waterfall: bool,
    ) -> Result<Counted> {
        let point = ReadPoint::resolve(&self.context, read).await?;
        self.count_at(&point, written, waterfall).await
    }

    /// As [`SegmentService::count`], at a snapshot that is already chosen.
    pub(super) async fn count_at(
        &self,
        point: &ReadPoint,
        written: ExpressionInput,
        waterfall: bool,
    ) -> Result<Counted> {
        let expr = written.read()?;
        let parts = if waterfall {
            conjuncts(&expr)
        } else {
            vec![&expr]
        };
        if waterfall {
            // Bind the whole expression too, because the size limits apply to it, not to each step.
            point.bind(&[&expr])?;
        }
        let bound = point.bind(&parts)?;
        let _place = self.context.gates.count(&bound).await?;
        let answer = selections::count(&self.context, point, &bound).await?;
        let count = answer.counts.last().copied().unwrap_or(answer.population);
        let mut steps = Vec::new();
        if waterfall {
            steps.push(Step {
                expr: None,
                count: answer.population,
            });
            let sized = parts.iter().zip(&answer.counts);
            steps.extend(sized.map(|(e, n)| Step {
                expr: Some(print(e)),
                count: *n,
            }));
        }
        let mut warnings = point.warnings(&self.context, &bound).await;
        warnings.extend(answer.warnings);
        Ok(Counted {
            count,
            population: answer.population,
            index: point.index,
            as_of: point.as_of,
            steps,
            warnings,
        })
    }

    /// Streams the members of a segment, in OneID order.
    ///
    /// # Errors
    /// As [`SegmentService::count`], NotFound for an unknown tag or identifier type.
    pub(crate) async fn members(&self, query: MembersQuery) -> Result<MembersStream> {
        let point = ReadPoint::resolve(&self.context, &query.read).await?;
        let expr = query.expr.read()?;
        let mut bound = point.bind(&[&expr])?;
        let place = self.context.gates.exports.enter().await?;
        let mut held = Vec::new();
        if let Some((earlier, excluded)) = query.earlier {
            let (people, _) = self.earlier(earlier, &point).await?;
            let wanted = match excluded {
                true => Predicate::Not(Box::new(people.predicate())),
                false => people.predicate(),
            };
            let all = std::mem::take(&mut bound.predicates).into_iter();
            bound.predicates = vec![Predicate::And(all.chain([wanted]).collect())];
            held = people.held;
        }
        let mut omitted = None;
        if let Some(people) = query.omitted.map(ListPeople::of) {
            omitted = Some(count_among(&self.context, &point, &bound, &held, &people).await?);
            let all = Predicate::And(std::mem::take(&mut bound.predicates));
            bound.predicates = vec![excluding(all, people.predicate())];
            held.extend(people.held);
        }
        let with_slots = point.add_tags(&mut bound, &query.with)?;
        let tags = bound.tags.iter().map(|tag| &tag.name);
        self.context.caller.note_tags(tags);
        for name in &query.identifiers {
            if !point
                .catalog
                .identifiers
                .contains_key(name.to_lowercase().as_str())
            {
                let message = message!(
                    "unknown_name",
                    "identifier type `{name}` does not exist",
                    name,
                    kind = "identifier"
                );
                return Err(Error::new(ErrorKind::NotFound, message));
            }
        }
        let question = selections::question_naming(&self.context, &point, &bound, &held).await?;
        let (count, remaining) = match query.after {
            None => {
                let counted = self.context.router.count(&question).await?;
                let count = counted.counts.last().copied().unwrap_or(0);
                (count, count)
            }
            Some(after) => self.count_after((&point, &bound, &held), after).await?,
        };
        let skipped = count.saturating_sub(remaining);
        let listed = query.limit.map_or(remaining, |limit| limit.min(remaining));
        self.authorize_members(skipped..skipped + listed, &query.with, &query.identifiers)?;
        let identifiers = query.identifiers.iter().map(|name| name.to_lowercase());
        let router = &self.context.router;
        let is_plain = query.with.is_empty() && query.identifiers.is_empty();
        let mut parts = if query.packed && is_plain && listed == remaining {
            router.packed_members(question, query.after)
        } else {
            router.members(question, with_slots, identifiers.collect(), query.after)
        };
        if listed < remaining {
            parts = first_members(parts, listed);
        }
        parts = self.context.spend_members(parts).await?;
        if !query.identifiers.is_empty() {
            parts = self
                .context
                .masker()
                .members(parts, query.identifiers.len());
        }
        Ok(MembersStream {
            parts: holding(place, parts),
            index: point.index,
            as_of: point.as_of,
            count,
            remaining,
            omitted,
        })
    }

    /// Checks that the caller may list the members at these positions, and notes for the audit log
    /// what is exported.
    fn authorize_members(
        &self,
        positions: Range<u64>,
        tags: &[String],
        identifiers: &[String],
    ) -> Result<()> {
        let caller = &self.context.caller;
        caller.note("people", positions.end - positions.start);
        for (key, names) in [("tags", tags), ("identifier_types", identifiers)] {
            if !names.is_empty() {
                caller.note(key, names.join(","));
            }
        }
        if positions.end <= LISTED_PEOPLE_MAX {
            return Ok(());
        }
        caller.require(Permission::Export).map_err(|denied| {
            let message =
                format!("the audience has more than {LISTED_PEOPLE_MAX} people: {denied}");
            let diagnostic = Diagnostic::new("too_many_to_list").with("limit", LISTED_PEOPLE_MAX);
            Error::new(denied.kind(), message).with_diagnostic(diagnostic)
        })
    }

    /// Counts the members of the only set of `bound`, and those with a OneID above `after`.
    async fn count_after(
        &self,
        (point, bound, held): (&ReadPoint, &Bound, &[HeldPeople]),
        after: OneId,
    ) -> Result<(u64, u64)> {
        let before = Predicate::Below(after.get() + 1);
        let mut sets = bound.predicates.clone();
        sets.push(Predicate::Not(Box::new(before)));
        // Each count is of the set intersected with the earlier ones.
        let sets = bound.asking(sets);
        let question = selections::question_naming(&self.context, point, &sets, held).await?;
        let counted = self.context.router.count(&question).await?;
        let size = |place: usize| counted.counts.get(place).copied().unwrap_or(0);
        Ok((size(0), size(1)))
    }

    /// Normalizes an expression and, if `person` is given, evaluates each leaf for that person.
    ///
    /// # Errors
    /// As [`SegmentService::contains`].
    pub(crate) async fn explain(
        &self,
        written: ExpressionInput,
        person: Option<&str>,
        read: &ReadRequest,
    ) -> Result<Explained> {
        let point = ReadPoint::resolve(&self.context, read).await?;
        let expr = written.read()?;
        let parts = leaves(&expr);
        let mut exprs = vec![&expr];
        exprs.extend(&parts);
        let bound = point.bind(&exprs)?;
        let is_visible = |slot: &&TagSlot| point.catalog.tags.contains_key(&slot.name);
        let tags = bound.tags.iter().filter(is_visible).map(|slot| {
            (
                slot_label(&point, slot),
                slot.version.map_or(0, |version| version.0),
            )
        });
        let mut explained = Explained {
            normalized: print(&expr),
            person: None,
            leaves: Vec::new(),
            tags: tags.collect(),
            index: point.index,
            as_of: point.as_of,
        };
        let Some(person) = person else {
            return Ok(explained);
        };
        self.context.caller.require(Permission::Lookup)?;
        point.note_shown(&bound);
        let (oneid, answer) = self.ask_person(&point, &bound, person).await?;
        explained.person = Some((oneid, answer.holds.first().copied().unwrap_or(false)));
        let asked = bound.predicates.iter().zip(&answer.holds).skip(1);
        explained.leaves = parts
            .iter()
            .zip(asked)
            .map(|(leaf, (set, holds))| LeafResult {
                expr: print(leaf),
                holds: *holds,
                values: values_of(&point, leaf, &bound, &answer.values),
                subqueries: subqueries_of(leaf, set, &bound, &answer.row_values),
            })
            .collect();
        Ok(explained)
    }

    /// Resolves `index` as a read would: checks that it is readable, or returns the served index.
    pub(crate) async fn read_index(&self, index: Option<LogIndex>) -> Result<LogIndex> {
        let read = ReadRequest::at_index(index);
        Ok(ReadPoint::resolve(&self.context, &read).await?.index)
    }

    pub(super) async fn ask_person(
        &self,
        point: &ReadPoint,
        bound: &Bound,
        person: &str,
    ) -> Result<(OneId, crate::query::PersonAnswer)> {
        let name = PersonName::parse(person)?;
        let identity = IdentityService::new(self.context.clone());
        let oneid = identity.person(&name, point.index).await?;
        let nobody = || {
            let message = format!("no person has OneID {oneid} at index {}", point.index);
            Error::new(ErrorKind::NotFound, message)
                .with_diagnostic(Diagnostic::new("unknown_person"))
        };
        if !point.catalog.shards.contains_key(&oneid.shard()) {
            return Err(nobody());
        }
        let router = &self.context.router;
        let _place = self.context.gates.counts.enter().await?;
        let question = selections::question(&self.context, point, bound).await?;
        let answer = router.person(&question, oneid).await?;
        if !answer.alive {
            return Err(nobody());
        }
        Ok((oneid, answer))
    }
}

/// The text of each subquery in a leaf, with its value for the person.
fn subqueries_of(
    leaf: &Expr,
    set: &Predicate,
    bound: &Bound,
    values: &[String],
) -> Vec<(String, String)> {
    let node = match (leaf, set) {
        (Expr::Leaf(_), Predicate::Leaf(node)) => node,
        (Expr::Top { .. }, Predicate::Selected(selection)) => match &selection.by {
            Order::Greatest(metric) => metric,
            Order::Lot(_) => return Vec::new(),
        },
        _ => return Vec::new(),
    };
    let asked = node.row_queries().into_iter();
    let answered = asked.filter_map(|number| {
        let query = bound.rows.queries.get(number)?;
        Some((query.text.clone(), values.get(number)?.clone()))
    });
    answered.collect()
}

/// The name of a slot's tag, with the version unless that is the newest.
fn slot_label(point: &ReadPoint, slot: &TagSlot) -> String {
    let newest = point.catalog.version_at(slot.name.as_str(), point.index);
    match (slot.version, newest) {
        (Some(version), Some(newest)) if version != newest.version => {
            format!("at_version({}, {version})", slot.name)
        }
        _ => slot.name.to_string(),
    }
}

/// The person's values of the tags that a leaf names.
fn values_of(
    point: &ReadPoint,
    leaf: &Expr,
    bound: &Bound,
    values: &[String],
) -> Vec<(String, String)> {
    let (Expr::Leaf(scalar) | Expr::Top { metric: scalar, .. }) = leaf else {
        return Vec::new();
    };
    let named: Vec<&Name> = scalar.tags();
    let slots = bound.tags.iter().zip(values);
    let shown = slots.filter(|(slot, _)| named.contains(&&slot.name));
    shown
        .map(|(slot, value)| (slot_label(point, slot), value.clone()))
        .collect()
}
