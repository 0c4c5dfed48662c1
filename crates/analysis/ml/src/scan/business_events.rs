//! Presents a business event to a model as a table, and reads it from its sources.

use std::collections::{BTreeMap, BTreeSet};

use tagma_core::{
    business_event::{
        BusinessEvent, Definitions, EventRead, EventView, Expansion, Lines, columns, expand,
    },
    catalog::DataObject,
    schema::{Name, Sensitivity, TableKind, TableSchema},
};

use crate::{
    Error, Result,
    features::{dating_column, find_table},
};

/// The columns that describe no person.
const TECHNICAL_COLUMNS: [&str; 5] = [
    columns::EVENT,
    columns::OCCURRENCE,
    columns::STATUS,
    columns::IS_REFUND,
    columns::IS_ADJUSTMENT,
];

/// The schema of an event's counted lines. Its rows change if those of any source do, and it can be
/// read as of a cutoff if every source can. `None` if the event does not fit `tables`.
pub fn event_table(event: &BusinessEvent, tables: &[TableSchema]) -> Option<TableSchema> {
    let mut view = event.view_schema(EventView::Lines, &scope(tables)).ok()?;
    view.event = None;
    view.sensitivity = sensitivities(event, tables);
    view.columns
        .retain(|column| !TECHNICAL_COLUMNS.contains(&column.name.as_str()));
    let changing = tables.iter().filter(|table| {
        table.kind != TableKind::Events && event.sources.iter().any(|one| one.table == table.name)
    });
    let changing = Vec::from_iter(changing);
    if !changing.is_empty() {
        let is_dated = changing.iter().all(|table| dating_column(table).is_some());
        view.kind = TableKind::Keyed;
        view.version = view.time.clone().filter(|_| is_dated);
    }
    Some(view)
}

/// The highest sensitivity among the inputs of each column, so that a model omits the same data as
/// it does in the event's tables.
fn sensitivities(event: &BusinessEvent, tables: &[TableSchema]) -> Vec<(Name, Sensitivity)> {
    let declared = |input: &DataObject| match input {
        DataObject::Column(table, column) => {
            let table = find_table(table, tables).ok()?;
            table.declared_sensitivity(column)
        }
        DataObject::Table(table) => {
            let table = find_table(table, tables).ok()?;
            let required = table.structural_columns();
            required
                .filter_map(|column| table.declared_sensitivity(column))
                .max()
        }
        _ => None,
    };
    let mut levels: BTreeMap<Name, Sensitivity> = BTreeMap::new();
    for (object, inputs) in event.lineage() {
        if let DataObject::Column(_, column) = object
            && let Some(level) = inputs.iter().filter_map(declared).max()
        {
            let known = levels.entry(column).or_insert(level);
            *known = level.max(*known);
        }
    }
    levels.into_iter().collect()
}

/// The read of these columns of an event.
pub(super) fn event_read(
    event: &BusinessEvent,
    tables: &[TableSchema],
    columns: BTreeSet<Name>,
) -> Result<Expansion> {
    let has_refunds = columns.iter().any(|one| one.as_str() == columns::IS_REFUND);
    let lines = if has_refunds {
        Lines::WithRefunds
    } else {
        Lines::Counted
    };
    let read = EventRead {
        columns,
        ..EventRead::new(&[], lines)
    };
    let expansion = expand(event, &scope(tables), &read);
    expansion.map_err(|problem| Error::Filter {
        table: event.name.clone(),
        problem: problem.to_string(),
    })
}

fn scope(tables: &[TableSchema]) -> Definitions<'_> {
    Definitions {
        tables,
        ..Definitions::default()
    }
}
