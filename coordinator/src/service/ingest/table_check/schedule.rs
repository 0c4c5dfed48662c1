//! Decides which rows of a table are checked, and when.

use std::{collections::BTreeMap, sync::Arc};

use parking_lot::Mutex;
use tagma_core::{
    LogIndex,
    catalog::{Catalog, Producer, ProducerId},
    schema::{Name, TableSchema},
};
use tagma_macros::boxed;

use super::{
    comparison::{Comparison, Span},
    record::{add_findings, delete_obsolete, store},
};
use crate::{
    clock::now_micros,
    error::Result,
    service::{
        Context,
        read::{
            point::{ReadPoint, ReadRequest},
            table_problems::TableCheck,
        },
    },
};

const MINUTE_US: i64 = 60_000_000;

/// How far back a new leader checks. It covers its own first interval between checks, and its
/// predecessor's last one.
const LOOK_BACK_US: i64 = 25 * MINUTE_US;

/// How far this node has checked each table.
#[derive(Default)]
struct CheckedTables(Mutex<BTreeMap<Name, Progress>>);

#[derive(Clone, Copy)]
struct Progress {
    index: LogIndex,
    /// The number of rows that the table had received by `index`.
    received: u64,
}

fn progress(context: &Context, table: &Name) -> Option<Progress> {
    let tables = context.state::<CheckedTables>();
    tables.0.lock().get(table).copied()
}

/// Whether a table is checked: it stores rows from outside Tagma.
fn is_checked(catalog: &Catalog, table: &TableSchema) -> bool {
    !table.is_manual()
        && !table.is_consent()
        && table.parent_array().is_none()
        && catalog.outcomes_table.as_ref() != Some(&table.name)
}

/// Checks the rows of finished loads, and first those that other sources wrote before them.
///
/// # Errors
/// Any error of the workers or of the Raft proposal. The periodic check then covers these rows.
#[boxed]
pub(in crate::service) async fn check_loads(
    context: &Context,
    table: &TableSchema,
    loads: &[ProducerId],
) -> Result<()> {
    let catalog = context.catalog();
    let name = &table.name;
    let received = catalog.rows_of(name).rows;
    if !is_checked(&catalog, table) {
        return Ok(());
    }
    let known = progress(context, name);
    let stored = TableCheck::of(&catalog, name).checked;
    let checked = known.map_or(stored, |known| known.index.max(stored));
    let mut producers = Vec::from_iter(loads.iter().filter_map(|id| catalog.producers.get(id)));
    producers.retain(|one| one.rows > 0 && one.last_index > checked && is_load_of(one, name));
    let Some(first) = producers.iter().map(|one| one.first_index).min() else {
        return Ok(());
    };
    let after = LogIndex(first.0.saturating_sub(1));
    let loaded: u64 = producers.iter().map(|one| one.rows).sum();
    let earlier = received.saturating_sub(loaded);
    let unchecked = known.map_or(0, |known| earlier.saturating_sub(known.received));
    let mut spans = Vec::new();
    if checked < after && unchecked > 0 {
        spans.push(span(&catalog, name, checked, after, unchecked));
    }
    spans.push(span(&catalog, name, after, catalog.applied, loaded));
    check_table(context, &catalog, name, &spans).await
}

/// Checks each table that has changed since its last check, one at a time. A table whose check
/// fails is checked again in the next pass.
///
/// # Errors
/// Any error of the Raft proposal that deletes obsolete records.
#[boxed]
pub(crate) async fn check_written_tables(context: &Context) -> Result<()> {
    let catalog = context.catalog();
    delete_obsolete(context, &catalog).await?;
    let oldest = index_at(&catalog, now_micros() - LOOK_BACK_US);
    let names = Vec::from_iter(catalog.tables.keys().cloned());
    drop(catalog);
    for name in &names {
        let catalog = context.catalog();
        let table = catalog.table_at(name.as_str(), catalog.applied);
        let stored = TableCheck::of(&catalog, name).checked;
        let known = progress(context, name);
        let after = known.map_or(oldest, |known| known.index).max(stored);
        if !table.is_some_and(|table| is_checked(&catalog, table))
            || catalog.input_changes.last_of_rows([name]) <= after
            || is_being_loaded(&catalog, name)
        {
            continue;
        }
        let received = catalog.rows_of(name).rows;
        // An undo lowers the count, which then does not show the new rows.
        let rows = known.and_then(|known| received.checked_sub(known.received));
        let rows = rows.unwrap_or(u64::MAX);
        let spans = [span(&catalog, name, after, catalog.applied, rows)];
        if let Err(error) = check_table(context, &catalog, name, &spans).await {
            tracing::warn!(table = %name, %error, "cannot check the new rows of a table");
        }
    }
    Ok(())
}

/// The last entry that was committed by a time, in UTC microseconds.
fn index_at(catalog: &Catalog, time: i64) -> LogIndex {
    let mut stamps = catalog.stamps.iter().rev();
    let found = stamps.find(|(_, stamp)| **stamp <= time);
    found.map_or(catalog.floor, |(index, _)| *index)
}

fn is_load_of(producer: &Producer, table: &Name) -> bool {
    let load = producer.load.as_ref();
    load.is_some_and(|load| load.table == *table && load.undone.is_none())
}

/// Whether a load has written to the table in the last minute. It may still replace or delete rows.
fn is_being_loaded(catalog: &Catalog, table: &Name) -> bool {
    let recent = index_at(catalog, now_micros() - MINUTE_US);
    let mut producers = catalog.producers.values();
    producers.any(|one| one.last_index > recent && is_load_of(one, table))
}

/// Builds the span of the entries in which a table has received `rows`. It is extended to start
/// before its first load, since a half-replaced table has more rows than before and after.
fn span(catalog: &Catalog, table: &Name, after: LogIndex, through: LogIndex, rows: u64) -> Span {
    let loads = catalog.producers.iter().filter(|(_, one)| {
        let is_finished = one.load.as_ref().is_some_and(|load| load.finished);
        is_finished && is_load_of(one, table) && after < one.last_index && one.last_index <= through
    });
    let loads = Vec::from_iter(loads);
    let starts = loads.iter().map(|(_, one)| one.first_index.0);
    let after = starts.fold(after, |after, first| {
        after.min(LogIndex(first.saturating_sub(1)))
    });
    let loaded: u64 = loads.iter().map(|(_, one)| one.rows).sum();
    Span {
        after: after.max(catalog.floor),
        through,
        loads: loads.iter().map(|(id, _)| **id).collect(),
        rows: rows.max(loaded),
        has_streams: rows > loaded,
    }
}

/// Closes the problems whose cause is gone, and adds those found in `spans`. It reads all rows and
/// columns, regardless of the caller's permissions.
#[boxed]
async fn check_table(
    context: &Context,
    catalog: &Catalog,
    table: &Name,
    spans: &[Span],
) -> Result<()> {
    let context = &context.acting_for(Arc::default());
    let stored = TableCheck::of(catalog, table);
    let mut check = stored.clone();
    for span in spans {
        let read = ReadRequest {
            at_least: Some(span.through),
            ..ReadRequest::at_index(span.through)
        };
        let point = ReadPoint::resolve(context, &read).await?;
        let Some(comparison) = Comparison::new(context, &point, table, span) else {
            continue;
        };
        let mut open = Vec::new();
        for finding in std::mem::take(&mut check.open) {
            if finding.applies(catalog, table, span.through) && comparison.remains(&finding).await?
            {
                open.push(finding);
            }
        }
        check.open = open;
        add_findings(&mut check, comparison.findings().await?);
    }
    if check != stored {
        check.checked = catalog.applied;
        store(context, catalog, table, check).await?;
    }
    let progress = Progress {
        index: catalog.applied,
        received: catalog.rows_of(table).rows,
    };
    let tables = context.state::<CheckedTables>();
    tables.0.lock().insert(table.clone(), progress);
    Ok(())
}
