//! Finds the statuses of unsent rows that a business event has no class for. The event's own
//! expansion runs over the rows, so rows that its `where` excludes need no class.

use std::{collections::BTreeSet, sync::Arc};

use arrow::{
    array::{Array, AsArray, RecordBatch},
    compute::cast,
    datatypes::DataType,
};
use tagma_core::{
    ErrorKind, Message, ToMessage,
    business_event::{
        BusinessEvent, EventKind, EventRead, EventSource, Lines,
        columns::{EVENT, STATUS, TS},
        expand,
    },
    catalog::Catalog,
    message,
    schema::{Name, TableSchema},
    segment::Scalar,
    sql_text::string_literal,
};
use tagma_mapping::events::infer_statuses;

use super::{people::PeopleEstimate, row_check::latest_point, rows::RowLayout, sales::relations};
use crate::{
    error::{Error, Result},
    service::{
        Context,
        read::{internal_sql::select_with_guests, point::ReadPoint},
    },
};

/// The maximum number of statuses that a message names.
const NAMED_MAX: usize = 10;

/// The maximum number of distinct values read from a column. One with more is not a status.
const DISTINCT_MAX: usize = 1_000;

/// The columns of a table that decide the statuses of its rows.
#[derive(Default)]
pub(crate) struct StatusColumns {
    /// The columns that a status is computed from.
    pub(crate) statuses: BTreeSet<Name>,
    /// The other columns that a source's `where` reads, which decide whether a row needs a status.
    pub(crate) conditions: BTreeSet<Name>,
}

impl StatusColumns {
    pub(super) fn of(catalog: &Catalog, table: &TableSchema) -> Self {
        let mut found = Self::default();
        let events = catalog.business_events_at(catalog.applied);
        for part in events.iter().flat_map(|event| event.parts()) {
            if let Some(status) = part.status.as_ref().filter(|_| part.table == table.name) {
                found.statuses.extend(inputs(&status.value, part, table));
                let conditions = part.filter.iter().flat_map(|one| inputs(one, part, table));
                found.conditions.extend(conditions);
            }
        }
        found.conditions = &found.conditions - &found.statuses;
        found
    }
}

/// The stored columns that an expression of `part` depends on, also through its lookups.
fn inputs(value: &Scalar, part: &EventSource, table: &TableSchema) -> Vec<Name> {
    let mut names = Vec::new();
    for column in value.columns() {
        if column.table.as_ref().is_none_or(|name| *name == table.name) {
            names.push(&column.name);
        } else {
            let keys = part.lookups.iter().flat_map(|lookup| &lookup.on);
            names.extend(keys.map(|(own, _)| own));
        }
    }
    let stored = names.into_iter().filter_map(|name| match name.as_str() {
        text if table.column(text).is_some() => Some(name),
        TS => table.time.as_ref(),
        EVENT => table.event.as_ref(),
        _ => None,
    });
    stored.cloned().collect()
}

/// The distinct values of a string column of `rows`. Empty for a column of another type.
pub(in crate::service) fn distinct_strings(rows: &RecordBatch, column: &Name) -> BTreeSet<String> {
    use DataType::{LargeUtf8, Utf8};
    let array = rows.column_by_name(column.as_str());
    let array = array.filter(|one| matches!(one.data_type(), Utf8 | LargeUtf8));
    let Some(strings) = array.and_then(|array| cast(array, &Utf8).ok()) else {
        return BTreeSet::new();
    };
    let mut distinct = BTreeSet::new();
    for value in strings.as_string::<i32>().iter().flatten() {
        if distinct.insert(value) && distinct.len() == DISTINCT_MAX {
            break;
        }
    }
    distinct.into_iter().map(str::to_owned).collect()
}

/// A copy of a business event with the well-known statuses that writing `rows` to `table` would add
/// to it.
pub(super) fn with_inferred_statuses(
    event: &BusinessEvent,
    table: &Name,
    rows: &RecordBatch,
) -> BusinessEvent {
    let mut event = event.clone();
    infer_statuses(&mut event, table, &|column| distinct_strings(rows, column));
    event
}

/// A message that names the statuses of `rows` that a business event would exclude as unclassified,
/// if there are any. It checks all events, including those hidden from the caller.
#[tagma_macros::boxed]
pub(super) async fn unclassified(
    context: &Context,
    table: &TableSchema,
    rows: &RecordBatch,
) -> Result<Option<Message>> {
    let system = &context.acting_for(Arc::default());
    let point = latest_point(system).await?;
    for stored in point.catalog.business_events_at(point.index) {
        let event = with_inferred_statuses(stored, &table.name, rows);
        for part in event.parts().filter(|part| part.table == table.name) {
            let Some(status) = &part.status else {
                continue;
            };
            let mut found = statuses_of(system, &point, &event.name, part, rows).await?;
            found.retain(|value| !status.classes.contains_key(value));
            // A flat export may have the status only on the first row of each order.
            if part.has_orders() && part.lines_table().is_none() {
                found.remove(&None);
            }
            if found.is_empty() {
                continue;
            }
            let view = context.view().await;
            let visible = view.visible();
            if visible
                .business_event_at(event.name.as_str(), visible.applied)
                .is_none()
            {
                return Ok(Some(message!(
                    "hidden_event_lacks_status",
                    "a business event has no class for one of its statuses, so those rows would \
                     not count: ask an admin to load it"
                )));
            }
            let is_source = event.sources.iter().any(|source| source == part);
            let source = if is_source { &part.name } else { &part.table };
            return Ok(Some(describe(&event.name, source, &found)));
        }
    }
    Ok(None)
}

/// The statuses of those `rows` that belong to `part`. `None` is NULL.
async fn statuses_of(
    context: &Context,
    point: &ReadPoint,
    event: &Name,
    part: &EventSource,
    rows: &RecordBatch,
) -> Result<BTreeSet<Option<String>>> {
    let table = point.named_table(part.table.as_str())?;
    // Omit the source's lines and refunds, so that it reads only its own rows and lookups.
    let source = EventSource {
        filter: part.filter.clone(),
        time: part.time.clone(),
        status: part.status.clone(),
        lookups: part.lookups.clone(),
        ..EventSource::new(part.table.clone())
    };
    let flat = BusinessEvent::new(event.clone(), EventKind::Other, vec![source]);
    let scope = point.catalog.event_scope(point.index);
    let lines = expand(&flat, &scope, &EventRead::new(&[STATUS], Lines::All));
    let lines = lines.map_err(|error| Error::new(ErrorKind::Invalid, error.to_message()))?;
    let columns = StatusColumns::of(&point.catalog, &table);
    let mut needed = &columns.statuses | &columns.conditions;
    needed.extend(
        table
            .time
            .iter()
            .chain(&table.event)
            .chain(&part.time)
            .cloned(),
    );
    needed.extend(
        part.lookups
            .iter()
            .flat_map(|one| &one.on)
            .map(|(own, _)| own.clone()),
    );
    needed.retain(|name| table.column(name.as_str()).is_some());
    let layout = RowLayout::new(&table, needed);
    let people = PeopleEstimate {
        owners: vec![Some(0); rows.num_rows()],
        ..PeopleEstimate::default()
    };
    let planned = layout.planned_rows(rows, &people)?;
    let mut found = BTreeSet::new();
    for branch in &lines.branches {
        for relation in relations(&layout, branch, &planned) {
            let selected = branch.sql_over(&relation, &lines.columns, &[]);
            let sql = format!("SELECT DISTINCT {STATUS} FROM ({selected}) AS event_lines");
            let values = select_with_guests(context, point, &sql).await?;
            let values = values.into_iter().flatten();
            found.extend(values.map(|value| (!value.is_null()).then(|| value.to_text())));
        }
    }
    Ok(found)
}

fn describe(event: &Name, source: &Name, statuses: &BTreeSet<Option<String>>) -> Message {
    let named = statuses.iter().take(NAMED_MAX);
    let named = Vec::from_iter(named.map(|one| string_literal(one.as_deref().unwrap_or_default())));
    message!(
        "event_lacks_status",
        "event `{event}` has no class for the status {statuses}, so those rows would not count. \
         Classify each with `tagma event classify {event} --source {source} --counted STATUS`, or \
         with --pending, --cancelled or --refunded",
        event,
        statuses = named.join(", "),
        source
    )
}
