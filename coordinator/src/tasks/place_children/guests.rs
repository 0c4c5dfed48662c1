//! Brings the rows of each guest's order together, in a table whose `guests.by` splits the orders
//! of a purchase (ADR 135). The rows move as children do, by being written again.

use std::time::Duration;

use tagma_core::{
    catalog::{Catalog, Command},
    row_changes::RowSet,
    schema::Name,
};
use tagma_journal::MisplacedGuests;

use super::copies::copy_rows;
use crate::{
    error::Result,
    proposal::propose_accepted,
    service::{Context, GuestGrouping},
};

/// The maximum number of rows that one pass moves in a table, because loads wait for this job.
const PASS_ROWS_MAX: usize = 262_144;
/// How long a pass waits for the shards to apply an entry.
const SERVED_TIMEOUT: Duration = Duration::from_secs(30);

/// Whether a table must be redefined, or searched for misplaced rows.
pub(super) fn is_due(catalog: &Catalog) -> bool {
    catalog.table_to_regroup().is_some() || outdated(catalog).next().is_some()
}

fn outdated(catalog: &Catalog) -> impl Iterator<Item = &Name> {
    let names = catalog.tables.keys();
    names.filter(|table| GuestGrouping::is_outdated(catalog, table))
}

/// Moves the next misplaced rows of each table. Returns the tables that have no more.
#[tagma_macros::boxed]
pub(super) async fn move_rows(context: &Context, catalog: &Catalog) -> Result<Vec<Name>> {
    let shards = Vec::from_iter(catalog.shards.keys().copied());
    let mut finished = Vec::new();
    let tables = outdated(catalog).filter_map(|name| catalog.tables[name].current());
    let tables = Vec::from_iter(tables);
    for table in tables {
        context.served_at(catalog.applied, SERVED_TIMEOUT).await?;
        let reader = MisplacedGuests::new(catalog, table);
        let reader = context.router.read_keys(catalog, &shards, reader).await?;
        let next = Vec::from_iter(reader.finish().iter().take(PASS_ROWS_MAX));
        if !next.is_empty() {
            let mut grouping = GuestGrouping::of(catalog, &table.name);
            grouping.is_moving = true;
            store(context, &table.name, grouping).await?;
            let written = copy_rows(context, table, table, &RowSet::of(&next)).await?;
            context.served_at(written, SERVED_TIMEOUT).await?;
        }
        if next.len() < PASS_ROWS_MAX {
            finished.push(table.name.clone());
        }
    }
    Ok(finished)
}

/// Lets the `tables` be read again. They were searched at the index of `searched`.
pub(super) async fn finish(context: &Context, searched: &Catalog, tables: &[Name]) -> Result<()> {
    for table in tables {
        let catalog = context.catalog();
        let mut grouping = GuestGrouping::of(&catalog, table);
        if grouping.is_moving {
            grouping.is_moving = false;
            grouping.readable_from = catalog.applied;
            context.served_at(catalog.applied, SERVED_TIMEOUT).await?;
        }
        grouping.checked = searched.applied;
        store(context, table, grouping).await?;
    }
    Ok(())
}

async fn store(context: &Context, table: &Name, grouping: GuestGrouping) -> Result<()> {
    let command = Command::ChangeRecords(vec![grouping.put(table)]);
    propose_accepted(&context.raft, command, None).await?;
    Ok(())
}
