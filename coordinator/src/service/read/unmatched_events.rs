//! Keeps a business event from being read until the leader has matched its orders (ADR 143).
//!
//! A record has the last definition of each event that the leader has compared. Until then, an
//! order can count twice.

use tagma_core::{
    ErrorKind, LogIndex,
    business_event::BusinessEvent,
    catalog::{Catalog, Command, Expected, RecordChange, SAFE_DEFAULTS_LEVEL},
    message,
    schema::Name,
};

use super::{guest_grouping::GROUPING_TIMEOUT, order_matches::can_match};
use crate::{
    error::{Error, Result},
    proposal::propose_accepted,
    service::Context,
};

fn record_key(event: &Name) -> String {
    format!("order-matching/{event}")
}

/// The event `name` at `index` and the index of its definition, if that has not been compared yet.
fn unmatched<'c>(
    catalog: &'c Catalog,
    name: &Name,
    index: LogIndex,
) -> Option<(&'c BusinessEvent, LogIndex)> {
    let event = catalog.business_event_at(name.as_str(), index)?;
    if catalog.level < SAFE_DEFAULTS_LEVEL || !can_match(event) {
        return None;
    }
    let defined = catalog.business_event_defined_at(name.as_str(), index)?;
    let record = catalog.records.get(&record_key(name));
    let compared = record.and_then(|record| record.body.parse().ok());
    (compared < Some(defined.0)).then_some((event, defined))
}

/// The events whose definitions at `index` have not been compared yet.
pub(in crate::service) fn unmatched_events(
    catalog: &Catalog,
    index: LogIndex,
) -> Vec<BusinessEvent> {
    let names = catalog.business_events.keys();
    let events = names.filter_map(|name| unmatched(catalog, name, index));
    events.map(|(event, _)| event.clone()).collect()
}

/// Records that the event `name` has been compared, as it is defined in `catalog`.
///
/// # Errors
/// Those of the log.
pub(in crate::service) async fn record_comparison(
    context: &Context,
    catalog: &Catalog,
    name: &Name,
) -> Result<()> {
    if let Some((_, defined)) = unmatched(catalog, name, catalog.applied) {
        let change = RecordChange::put(record_key(name), Expected::Any, defined.0.to_string());
        propose_accepted(&context.raft, Command::ChangeRecords(vec![change]), None).await?;
    }
    Ok(())
}

/// Waits until `planned`, one of the [`unmatched_events`] of a query, has been compared.
///
/// # Errors
/// Unavailable if that takes too long, or finds orders that the query would count twice.
#[tagma_macros::boxed]
pub(in crate::service) async fn require_matched_orders(
    context: &Context,
    planned: &BusinessEvent,
) -> Result<()> {
    let name = &planned.name;
    let mut applied = context.raft.applied();
    let compared = applied.wait_for(|_| {
        let catalog = context.catalog();
        unmatched(&catalog, name, catalog.applied).is_none()
    });
    let in_time = tokio::time::timeout(GROUPING_TIMEOUT, compared)
        .await
        .is_ok();
    let catalog = context.catalog();
    if in_time && catalog.business_event_at(name.as_str(), catalog.applied) == Some(planned) {
        return Ok(());
    }
    let message = message!(
        "orders_matching",
        "the orders of `{event}` are not yet matched across its sources in this snapshot: try \
         again shortly, and see `tagma cluster status` if this persists",
        event = name
    );
    Err(Error::new(ErrorKind::Unavailable, message))
}
