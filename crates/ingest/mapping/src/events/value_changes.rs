//! Warns when a load adds or loses a frequent value in a column that a definition filters on.

use std::collections::BTreeSet;

use tagma_core::{
    Message,
    catalog::Catalog,
    message,
    schema::{Name, TableSchema},
    segment::{Expr, Literal, Scalar},
    sql_summary::SqlSummaries,
};

use super::{
    host::{VALUES_MAX, ValueCounts},
    words::{data_columns, is_text},
};

/// A value is frequent if it is in one of so many rows, and in at least [`FREQUENT_ROWS`].
const FREQUENT_ONE_IN: u64 = 20;
const FREQUENT_ROWS: u64 = 10;

/// The number of definitions that a warning names.
const READERS_MAX: usize = 3;

/// A tag or business event that may compare a text column with constants.
#[derive(Debug, Clone)]
pub struct ValueFilter {
    /// The name of the definition.
    pub reader: Name,
    /// The column.
    pub column: Name,
    /// All strings in the definition.
    pub strings: BTreeSet<String>,
}

/// The filters of the current tags and events on the columns of a table.
pub fn value_filters(
    catalog: &Catalog,
    sql: &SqlSummaries,
    table: &TableSchema,
) -> Vec<ValueFilter> {
    let mut filters = Vec::new();
    let mut add = |reader: &Name, names: BTreeSet<&Name>, strings: BTreeSet<String>| {
        let has_alias = names.iter().any(|name| name.as_str() == "event");
        let is_read = |name: &Name| {
            names.contains(&name) || (has_alias && table.event.as_ref() == Some(name))
        };
        let columns = data_columns(table).filter(|one| is_text(one.column_type));
        let columns = columns.filter(|one| !strings.is_empty() && is_read(&one.name));
        filters.extend(columns.map(|column| ValueFilter {
            reader: reader.clone(),
            column: column.name.clone(),
            strings: strings.clone(),
        }));
    };
    let tags = catalog.tags.values();
    for tag in tags.filter_map(|tag| tag.definitions.current()) {
        let summary = sql.of_tag(tag);
        if summary.tables.contains(&table.name) && tag.events.is_empty() {
            add(
                &tag.name,
                summary.columns.iter().collect(),
                summary.strings.clone(),
            );
        }
        for expr in tag
            .conditions()
            .filter(|expr| expr.tables().contains(&&table.name))
        {
            add(&tag.name, expr.columns(), strings_in(expr));
        }
    }
    for event in catalog.business_events_at(catalog.applied) {
        let parts = event.parts().filter(|part| part.table == table.name);
        for expr in parts.filter_map(|part| part.filter.clone()).map(Expr::Leaf) {
            add(&event.name, expr.columns(), strings_in(&expr));
        }
    }
    filters
}

fn strings_in(expr: &Expr) -> BTreeSet<String> {
    let literals = expr.values().into_iter().flat_map(|value| match value {
        Scalar::Literal(literal) => std::slice::from_ref(literal),
        Scalar::In { list, .. } => list.as_slice(),
        _ => &[],
    });
    let strings = literals.filter_map(|literal| match literal {
        Literal::Text(text) => Some(text.clone()),
        _ => None,
    });
    strings.collect()
}

/// Whether [`value_changes`] can warn about a load that adds, updates or deletes at most `changed`
/// rows. The column's values `after` the load, once they are known, rule out more loads.
pub fn may_change_values(table: &TableSchema, changed: u64, after: Option<&ValueCounts>) -> bool {
    let Some(after) = after.filter(|_| table.kind.has_key()) else {
        return changed >= FREQUENT_ROWS;
    };
    let mut counts = after.iter().map(|(_, rows)| *rows);
    let unchanged = counts.clone().sum::<u64>().saturating_sub(changed);
    let may_lose = changed >= unchanged / FREQUENT_ONE_IN;
    may_lose || counts.any(|rows| (FREQUENT_ROWS..=changed).contains(&rows))
}

/// The warnings about one column, from its values in the whole table before and after a load.
pub fn value_changes(
    table: &TableSchema,
    column: &Name,
    filters: &[ValueFilter],
    before: &ValueCounts,
    after: &ValueCounts,
) -> Vec<Message> {
    if before.len() > VALUES_MAX {
        return Vec::new();
    }
    let rows_in = |counts: &ValueCounts, value: Option<&str>| {
        let found = counts.iter().find(|(one, _)| one.as_deref() == value);
        found.map_or(0, |(_, rows)| *rows)
    };
    let gain = |value: Option<&str>| rows_in(after, value).saturating_sub(rows_in(before, value));
    let loaded: u64 = after.iter().map(|(value, _)| gain(value.as_deref())).sum();
    let earlier: u64 = before.iter().map(|(_, rows)| rows).sum();
    let is_frequent = |rows: u64, all: u64| rows >= FREQUENT_ROWS && rows * FREQUENT_ONE_IN >= all;
    let is_old = |value: &String| rows_in(before, Some(value.as_str())) > 0;
    let readers = |value: &String, names_it: bool| {
        let found = filters.iter().filter(|filter| {
            let strings = &filter.strings;
            filter.column == *column
                && strings.iter().any(is_old)
                && strings.contains(value) == names_it
        });
        let names = BTreeSet::from_iter(found.map(|filter| format!("`{}`", filter.reader)));
        let more = (names.len() > READERS_MAX).then(|| "…".to_owned());
        let names = Vec::from_iter(names.into_iter().take(READERS_MAX).chain(more));
        (!names.is_empty()).then(|| names.join(", "))
    };
    let mut warnings = Vec::new();
    for (value, rows) in after {
        if let Some(value) = value
            && !is_old(value)
            && is_frequent(*rows, loaded)
            && let Some(readers) = readers(value, false)
        {
            warnings.push(message!(
                "load_adds_value",
                "`{column}` has the new value `{value}` in {rows} rows: check the filter of \
                 {readers}",
                column,
                value,
                rows,
                readers
            ));
        }
    }
    for (value, rows) in before {
        let remaining = rows_in(after, value.as_deref());
        let expected = rows.saturating_mul(loaded) / earlier.max(1);
        // In a table with a key, an unchanged count may be rows that were loaded again.
        let is_absent = !table.kind.has_key() && remaining == *rows && expected >= FREQUENT_ROWS;
        if let Some(value) = value
            && is_frequent(*rows, earlier)
            && (remaining == 0 || is_absent)
            && let Some(readers) = readers(value, true)
        {
            warnings.push(message!(
                "load_loses_value",
                "`{column}` was `{value}` in {rows} earlier rows, and is in no loaded row: check \
                 the filter of {readers}",
                column,
                value,
                rows,
                readers
            ));
        }
    }
    warnings
}
