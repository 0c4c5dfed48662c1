//! Whether the rows of guests are stored by their orders, and waiting until they are (ADR 135).
//!
//! `tasks::place_children` moves the rows, and keeps a record for each regrouped table. Until it is
//! done, an order can count twice, so no business event is read from that table.

use std::time::Duration;

use serde::{Deserialize, Serialize};
use tagma_core::{
    ErrorKind, LogIndex,
    catalog::{Catalog, Expected, RecordChange},
    message,
    schema::Name,
};

use crate::{
    error::{Error, Result},
    service::Context,
};

/// The longest wait of a request, which must end well before a client's deadline of 30 s.
pub(in crate::service) const GROUPING_TIMEOUT: Duration = Duration::from_secs(10);

/// The progress of regrouping one table.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct GuestGrouping {
    /// The last search that left no misplaced row covers all changes up to this index.
    pub(crate) checked: LogIndex,
    /// Whether misplaced rows have been found since.
    pub(crate) is_moving: bool,
    /// Earlier indexes may show misplaced rows.
    pub(crate) readable_from: LogIndex,
}

impl GuestGrouping {
    pub(crate) fn of(catalog: &Catalog, table: &Name) -> Self {
        let record = catalog.records.get(&record_key(table));
        let stored = record.and_then(|record| serde_json::from_str(&record.body).ok());
        stored.unwrap_or_default()
    }

    pub(crate) fn put(&self, table: &Name) -> RecordChange {
        let body = serde_json::to_string(self).expect("numbers are serializable");
        RecordChange::put(record_key(table), Expected::Any, body)
    }

    /// Whether `table` is regrouped, and needs a search. Misplaced rows can become visible by a new
    /// definition, an undo or a replacement, but not by a write, whose rows the sequencer places.
    pub(crate) fn is_outdated(catalog: &Catalog, table: &Name) -> bool {
        let history = catalog.tables.get(table);
        let Some((defined, Some(schema))) = history.and_then(|all| all.iter().next_back()) else {
            return false;
        };
        let reranked = catalog.reranked.get(table).copied().unwrap_or_default();
        schema.has_regrouped_guests() && Self::of(catalog, table).checked < defined.max(reranked)
    }
}

fn record_key(table: &Name) -> String {
    format!("guest-grouping/{table}")
}

fn is_pending(catalog: &Catalog, table: &Name) -> bool {
    let schema = catalog.table_at(table.as_str(), catalog.applied);
    GuestGrouping::is_outdated(catalog, table)
        || schema.is_some_and(|schema| catalog.regrouped(schema).is_some())
}

/// Waits at most `timeout` until the guests of `tables` are stored by their orders. Returns a table
/// in which they are not.
pub(in crate::service) async fn ungrouped_after<'t>(
    context: &Context,
    tables: &[&'t Name],
    timeout: Duration,
) -> Option<&'t Name> {
    let pending = || {
        let catalog = context.catalog();
        let mut tables = tables.iter().copied();
        tables.find(|table| is_pending(&catalog, table))
    };
    pending()?;
    let mut applied = context.raft.applied();
    let grouped = applied.wait_for(|_| pending().is_none());
    let _ = tokio::time::timeout(timeout, grouped).await;
    pending()
}

/// Checks that each order of the guests in `tables` counts once at `index`.
///
/// # Errors
/// Unavailable if their rows are still moving, or have moved since `index`.
#[tagma_macros::boxed]
pub(in crate::service) async fn require_grouped_guests(
    context: &Context,
    tables: &[&Name],
    index: LogIndex,
) -> Result<()> {
    let pending = ungrouped_after(context, tables, GROUPING_TIMEOUT).await;
    let catalog = context.catalog();
    let has_moved = |table: &&Name| GuestGrouping::of(&catalog, table).readable_from > index;
    let Some(table) = pending.or_else(|| tables.iter().copied().find(has_moved)) else {
        return Ok(());
    };
    let message = message!(
        "guests_regrouping",
        "the guests' rows of `{table}` are not yet grouped by their orders in this snapshot: try \
         again shortly, and see `tagma cluster status` if this persists",
        table = table
    );
    Err(Error::new(ErrorKind::Unavailable, message))
}
