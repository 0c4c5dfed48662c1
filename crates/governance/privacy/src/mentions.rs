//! The query that finds an erased person's identifiers in the rows that remain.

use tagma_core::{
    schema::{ColumnType, TableSchema},
    sql_text::quoted,
};

/// Shorter identifiers occur by chance.
const CHARS_MIN: usize = 5;

/// People write phone numbers without the country code, so only their end is compared.
const PHONE_DIGITS: usize = 9;

/// A regular expression for any of these normalized identifiers; `None` if all are too short.
pub fn mention_pattern(values: &[&str]) -> Option<String> {
    let mut phones = Vec::new();
    let mut others = Vec::new();
    for value in values
        .iter()
        .filter(|value| value.chars().count() >= CHARS_MIN)
    {
        let digits = value
            .strip_prefix('+')
            .filter(|rest| rest.bytes().all(|byte| byte.is_ascii_digit()));
        if let Some(digits) = digits {
            let end = digits
                .chars()
                .skip(digits.len().saturating_sub(PHONE_DIGITS));
            phones.push(Vec::from_iter(end.map(String::from)).join("[ ).-]*"));
        } else {
            // A wildcard needs no escape, in the pattern or in its SQL literal.
            others.push(value.replace(|char: char| !char.is_alphanumeric(), "."));
        }
    }
    let mut patterns = Vec::new();
    if !phones.is_empty() {
        patterns.push(format!("({})($|[^0-9])", phones.join("|")));
    }
    if !others.is_empty() {
        patterns.push(format!("(^|[^a-z0-9])({})($|[^a-z0-9])", others.join("|")));
    }
    (!patterns.is_empty()).then(|| format!("(?i){}", patterns.join("|")))
}

/// A query that has a row if a text column matches a [`mention_pattern`]; `None` without one.
pub fn mention_sql(table: &TableSchema, pattern: &str) -> Option<String> {
    let texts = table
        .columns
        .iter()
        .filter(|column| column.column_type == ColumnType::Text);
    let texts = Vec::from_iter(texts.map(|column| quoted(&column.name))).join(", ");
    let table = quoted(&table.name);
    let condition = format!("regexp_like(concat_ws('|', {texts}), '{pattern}')");
    (!texts.is_empty()).then(|| format!("SELECT 1 FROM {table} WHERE {condition} LIMIT 1"))
}
