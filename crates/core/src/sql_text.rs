//! Helpers for the SQL that Tagma writes itself. A caller's text must never enter it unquoted.

use crate::{
    Value,
    schema::{Name, TableSchema},
};

/// A name as a quoted SQL identifier. Names contain no quotes.
pub fn quoted(name: &Name) -> String {
    format!("\"{name}\"")
}

/// A string as an SQL literal.
pub fn string_literal(text: &str) -> String {
    format!("'{}'", text.replace('\'', "''"))
}

/// The aggregate that counts the people who have rows in a table.
pub fn people_count(table: &TableSchema) -> &'static str {
    if table.kind.is_of_people() {
        "count(DISTINCT oneid)"
    } else {
        "0"
    }
}

/// The result of a `count()` in a row.
pub fn count_in(row: &[Value], column: usize) -> u64 {
    match row.get(column) {
        Some(Value::Int(count)) => u64::try_from(*count).unwrap_or(0),
        _ => 0,
    }
}
