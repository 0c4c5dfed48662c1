//! The query that finds an erased person's identifiers in the rows that remain.

use tagma_core::{
    schema::{ColumnType, TableSchema},
    sql_text::quoted,
};

/// Shorter identifiers occur by chance.
const CHARS_MIN: usize = 5;

/// These normalized identifiers as a list for `contains_identifier`; `None` if all are too short.
pub fn mention_list(values: &[&str]) -> Option<String> {
    // The function does not distinguish punctuation, so nothing needs an escape.
    let is_punctuation = |char: char| !char.is_alphanumeric() && char != '+';
    let long = values
        .iter()
        .filter(|value| value.chars().count() >= CHARS_MIN);
    let list = Vec::from_iter(long.map(|value| value.replace(is_punctuation, ".")));
    (!list.is_empty()).then(|| list.join(" "))
}

/// A query that has a row if a text column has one of a [`mention_list`]; `None` without one.
pub fn mention_sql(table: &TableSchema, list: &str) -> Option<String> {
    let texts = table
        .columns
        .iter()
        .filter(|column| column.column_type == ColumnType::Text);
    let texts = Vec::from_iter(texts.map(|column| quoted(&column.name))).join(", ");
    let table = quoted(&table.name);
    let condition = format!("contains_identifier(concat_ws('|', {texts}), '{list}')");
    (!texts.is_empty()).then(|| format!("SELECT 1 FROM {table} WHERE {condition} LIMIT 1"))
}
