//! Finds the existing table that a source is another export of.

use tagma_core::schema::{TableSchema, similar_tables};

use super::{TableSample, names};

/// With fewer columns, such as `id` and `name`, unrelated tables look the same.
const TELLING_COLUMNS_MIN: usize = 3;

/// The table with the source's name that can load it, or else the only one with similar columns.
pub(super) fn matching_table<'t>(
    sample: &TableSample,
    tables: &'t [TableSchema],
) -> Option<&'t TableSchema> {
    let columns = Vec::from_iter(sample.columns.iter().map(|column| column.name.clone()));
    let named = tables.iter().filter(|table| is_named_after(table, sample));
    let named = named.filter_map(|table| Some((table.file_similarity(&columns)?, table)));
    // Of equally similar tables, this is the first.
    if let Some((_, table)) = named.min_by(|a, b| b.0.total_cmp(&a.0)) {
        return Some(table);
    }
    match similar_tables(&columns, tables)[..] {
        [only] if columns.len() >= TELLING_COLUMNS_MIN => Some(only),
        _ => None,
    }
}

/// Whether the table has the source's name, possibly with the number that made it free.
pub(super) fn is_named_after(table: &TableSchema, sample: &TableSample) -> bool {
    let base = names::base_name(&names::label(sample));
    let Some(rest) = table.name.as_str().strip_prefix(base.as_str()) else {
        return false;
    };
    let number = rest.strip_prefix('_');
    rest.is_empty() || number.is_some_and(|number| number.parse::<u8>().is_ok())
}
