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

/// The index of the definition of the event `name` at `index`, if that needs a first comparison.
fn unmatched(catalog: &Catalog, name: &Name, index: LogIndex) -> Option<LogIndex> {
    let event = catalog.business_event_at(name.as_str(), index)?;
    if catalog.level < SAFE_DEFAULTS_LEVEL || !can_match(event) {
        return None;
    }
    catalog.uncompared_definition(name, index)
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
    if let Some(defined) = unmatched(catalog, name, catalog.applied) {
        let key = Catalog::comparison_key(name);
        let change = RecordChange::put(key, Expected::Any, defined.0.to_string());
        propose_accepted(&context.raft, Command::ChangeRecords(vec![change]), None).await?;
    }
    Ok(())
}

/// Waits until the events that a query `reads` at `index` have been compared. `planned` is the last
/// entry of the catalog that the query has been planned with.
///
/// # Errors
/// Unavailable if that takes too long, or has found orders that the plan lacks.
pub(in crate::service) async fn require_matched_orders(
    context: &Context,
    index: LogIndex,
    planned: LogIndex,
    reads: &(dyn Fn(&BusinessEvent) -> bool + Sync),
) -> Result<()> {
    let mut names = Vec::new();
    for event in context.catalog().business_events_at(index) {
        names.extend(reads(event).then(|| event.name.clone()));
    }
    let is_pending = |name: &Name| unmatched(&context.catalog(), name, index).is_some();
    if names.iter().any(is_pending) {
        let mut applied = context.raft.applied();
        let compared = applied.wait_for(|_| !names.iter().any(is_pending));
        let _ = Box::pin(tokio::time::timeout(GROUPING_TIMEOUT, compared)).await;
    }
    let catalog = context.catalog();
    let is_outdated = |name: &Name| {
        let record = catalog.records.get(&Catalog::comparison_key(name));
        let defined = |at| catalog.business_event_defined_at(name.as_str(), at);
        record.is_some_and(|record| record.revision > planned)
            && defined(index) == defined(catalog.applied)
            && catalog.business_event_version(name.as_str(), catalog.applied) > Some(planned)
    };
    if names
        .iter()
        .any(|name| is_pending(name) || is_outdated(name))
    {
        let message = message!(
            "orders_matching",
            "the orders of a new or changed business event are not yet matched across its sources: \
             try again shortly, and see `tagma cluster status` if this persists"
        );
        return Err(Error::new(ErrorKind::Unavailable, message));
    }
    Ok(())
}
