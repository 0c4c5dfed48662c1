//! Whom an export omits for its purpose. Only the leader has the record of consent, by which sends
//! are judged too.

use std::sync::Arc;

use tagma_core::{
    ErrorKind,
    catalog::{Catalog, Purpose},
    id::PeopleList,
    message,
    outbound::DeliveryPurpose,
    segment::{Expr, ExpressionInput},
    sql_text::quoted,
};
use tagma_delivery::{ControlGroup, consent::may_have_refusals};

use super::check::is_strict;
use crate::{
    error::{Error, Result},
    keys::blocking,
    service::{
        Context,
        delivery::LeaderEngine,
        read::{
            point::{ReadPoint, ReadRequest},
            refusals::{matching, refusing, with_merged},
        },
    },
};

/// What an export is for.
#[derive(Debug, Clone, Copy)]
pub(crate) struct ExportUse {
    /// `None`: not stated.
    pub(crate) purpose: Option<DeliveryPurpose>,
    /// Whether a partner gets it.
    pub(crate) third_party: bool,
}

impl ExportUse {
    /// The use that a request states, if the caller may state it. An empty `purpose` is none.
    ///
    /// # Errors
    /// Invalid for an unknown purpose; those of [`Context::authorize_purposes`].
    pub(crate) fn requested(context: &Context, purpose: &str, third_party: bool) -> Result<Self> {
        let named = DeliveryPurpose::named(purpose);
        if named.is_none() && !purpose.is_empty() {
            let message = message!(
                "unknown_delivery_purpose",
                "`purpose` must be marketing, service or operations"
            );
            return Err(Error::new(ErrorKind::Invalid, message));
        }
        context.authorize_purposes(named)?;
        if third_party {
            context.caller.note("third_party", true);
        }
        Ok(Self {
            purpose: named,
            third_party,
        })
    }

    /// Whether refusals of messages apply, so that only the leader can call [`Self::omitted`].
    pub(crate) fn needs_leader(self) -> bool {
        matches!(
            self.purpose,
            Some(DeliveryPurpose::Marketing | DeliveryPurpose::Service)
        )
    }

    /// Whether the export's check counts the people who refuse, which only the leader can do.
    pub(crate) fn counts_refusals(self, context: &Context, wants_warnings: bool) -> bool {
        self.purpose.is_none()
            && may_have_refusals(&context.catalog())
            && (wants_warnings || is_strict(context).unwrap_or(true))
    }

    /// The people to omit now, whatever the caller may see. `None`: no use is stated.
    ///
    /// # Errors
    /// NotLeader; those of reading. The export must then fail.
    #[tagma_macros::boxed]
    pub(crate) async fn omitted(self, context: &Context) -> Result<Option<PeopleList>> {
        let catalog = context.catalog();
        let mut conditions = Vec::new();
        match self.purpose {
            Some(DeliveryPurpose::Marketing) => {
                // The table also has the opt-outs of channels that can no longer be read.
                conditions.extend(recorded(&catalog, "refuses"));
                conditions.extend(ControlGroup::of(&catalog)?.map(|group| group.expr()));
            }
            Some(DeliveryPurpose::Service) => {
                conditions.extend(recorded(&catalog, "refuses AND purpose = 'all'"));
            }
            None if !self.third_party => return Ok(None),
            Some(DeliveryPurpose::Operations) | None => {}
        }
        let mut people = matching_any(context, &conditions).await?;
        if self.needs_leader() {
            let is_marketing = self.purpose == Some(DeliveryPurpose::Marketing);
            let skipped = skipped_by_sends(context, &Expr::All, is_marketing).await?;
            people = PeopleList::new(people.iter().chain(skipped.iter()));
        }
        if self.third_party {
            let unshared = refusing(context, Purpose::Sharing, None).await?;
            people = PeopleList::new(people.iter().chain(unshared.iter()));
        }
        Ok(Some(people))
    }
}

/// The people of an audience who refuse marketing in any medium, whatever the caller may see.
///
/// # Errors
/// NotLeader; Invalid if a bound column no longer exists; those of reading.
pub(in crate::service) async fn refusing_marketing(
    context: &Context,
    audience: &Expr,
) -> Result<PeopleList> {
    if !may_have_refusals(&context.catalog()) {
        return Ok(PeopleList::default());
    }
    skipped_by_sends(context, audience, true).await
}

/// The people of an audience whom a send would skip as refusing, with their aliases. The record has
/// only hashes of addresses and accounts, so those of all its people are compared with it.
#[tagma_macros::boxed]
async fn skipped_by_sends(
    context: &Context,
    audience: &Expr,
    is_marketing: bool,
) -> Result<PeopleList> {
    let engine = LeaderEngine::get(context).await?;
    let context = &context.acting_for(Arc::default());
    let read = ReadRequest {
        at_least: Some(context.catalog().applied),
        ..ReadRequest::default()
    };
    let point = ReadPoint::resolve(context, &read).await?;
    let all = matching(context, &point, audience, None).await?;
    let people = engine.refusing_anywhere(&all, is_marketing).await?;
    let map = context.directory.snapshot();
    blocking(move || Ok(with_merged(map.forest(), &people))).await
}

/// The people who match any of the conditions now, with their aliases.
#[tagma_macros::boxed]
async fn matching_any(context: &Context, conditions: &[String]) -> Result<PeopleList> {
    if conditions.is_empty() {
        return Ok(PeopleList::default());
    }
    let context = &context.acting_for(Arc::default());
    let read = ReadRequest {
        at_least: Some(context.catalog().applied),
        ..ReadRequest::default()
    };
    let point = ReadPoint::resolve(context, &read).await?;
    let expr = ExpressionInput::Text(conditions.join(" OR ")).read()?;
    let people = matching(context, &point, &expr, None).await?;
    context.directory.reached_soon(point.index).await?;
    let map = context.directory.snapshot();
    blocking(move || Ok(with_merged(map.forest(), &people))).await
}

/// The condition that the record of consent has such a row; `None` if there is no record yet.
fn recorded(catalog: &Catalog, filter: &str) -> Option<String> {
    let table = quoted(&catalog.consent_table()?.name);
    Some(format!("EXISTS (SELECT 1 FROM {table} WHERE {filter})"))
}
