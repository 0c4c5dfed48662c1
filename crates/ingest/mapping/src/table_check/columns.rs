//! The columns that the check of a table reads.

use tagma_core::{
    business_event::BusinessEvent,
    schema::{Name, TableSchema, looks_like_free_text, looks_sensitive},
    segment::Scalar,
};

use crate::events::words::{data_columns, is_number, is_text};

/// The first column of `table` that is by itself an amount of one of `events`.
pub fn amount_column(table: &TableSchema, events: &[&BusinessEvent]) -> Option<Name> {
    let mut amounts: Vec<&Scalar> = Vec::new();
    for part in events.iter().flat_map(|event| event.parts()) {
        if part.table == table.name {
            amounts.extend(part.total.iter().chain(&part.amount));
        }
        if let Some(lines) = &part.lines
            && *lines.table.as_ref().unwrap_or(&part.table) == table.name
        {
            amounts.extend(&lines.amount);
        }
    }
    amounts.into_iter().find_map(|amount| {
        let read = amount.columns();
        let first = read.first()?;
        let is_own = first.table.as_ref().is_none_or(|name| *name == table.name);
        let column = table.column(first.name.as_str())?;
        let is_alone = read.iter().all(|one| one.name == first.name);
        (is_own && is_alone && is_number(column.column_type)).then(|| column.name.clone())
    })
}

/// The text columns whose values may be compared and stored: no key, nothing that looks personal,
/// and no status of `events`, whose new values are reported as unclassified.
pub fn category_columns(table: &TableSchema, events: &[&BusinessEvent]) -> Vec<Name> {
    let mut excluded = table.key.clone();
    for part in events.iter().flat_map(|event| event.parts()) {
        if let Some(status) = &part.status
            && part.table == table.name
        {
            excluded.extend(status.value.columns().iter().map(|one| one.name.clone()));
        }
    }
    let mut columns = Vec::new();
    for column in data_columns(table) {
        let name = &column.name;
        let is_personal = looks_sensitive(name.as_str(), "")
            || looks_like_free_text(name.as_str())
            || table.is_proposed_sensitive(name, "");
        if is_text(column.column_type) && !is_personal && !excluded.contains(name) {
            columns.push(name.clone());
        }
    }
    columns
}
