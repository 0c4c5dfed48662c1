//! The YAML that declares a table and its identifier types.
//!
//! Every scalar is quoted: a column may be called `yes`, `null` or `1e3`.

use std::fmt::Write;

use tagma_core::schema::{Name, NextFile, TableSchema};

use super::column_type;

/// One document per identifier type, with its entry of `priorities`; only those that
/// are to be made, with the keys that say how each compares. Then the table.
pub(crate) fn render(
    table: &TableSchema,
    priorities: &[u32],
    compares_by: impl Fn(&Name) -> Option<String>,
) -> String {
    let mut documents = Vec::new();
    for ((identifier, _), priority) in table.identifiers.iter().zip(priorities) {
        if let Some(keys) = compares_by(identifier) {
            let name = quoted(identifier.as_str());
            documents.push(format!("identifier: {name}\n{keys}priority: {priority}\n"));
        }
    }
    documents.push(table_document(table));
    documents.join("---\n")
}

fn table_document(table: &TableSchema) -> String {
    let kind = table.kind.name();
    let mut text = format!("table: {}\nkind: {kind}\n", quoted(table.name.as_str()));
    // A child has its parent's.
    let timezone = table.timezone.as_deref().filter(|_| table.parent.is_none());
    let settings = [
        ("time", table.time.as_ref().map(Name::as_str)),
        ("event", table.event.as_ref().map(Name::as_str)),
        ("version", table.version.as_ref().map(Name::as_str)),
        ("timezone", timezone),
        ("key_scope", table.key_scope.map(|scope| scope.name())),
        ("decimal_mark", table.decimal_mark.map(|mark| mark.name())),
        ("date_order", table.date_order.map(|order| order.name())),
        ("next_file", table.next_file.as_ref().map(NextFile::name)),
    ];
    for (key, value) in settings {
        text.extend(value.map(|value| format!("{key}: {}\n", quoted(value))));
    }
    if table.keep_ids {
        text.push_str("keep_ids: true\n");
    }
    if table.add_columns {
        text.push_str("add_columns: true\n");
    }
    if !table.key.is_empty() {
        text += &format!("key: {}\n", list(&table.key));
    }
    if !table.required.is_empty() {
        text += &format!("required: {}\n", list(&table.required));
    }
    if !table.range_scope().is_empty() {
        text += &format!("range_scope: {}\n", list(table.range_scope()));
    }
    if let Some((parent, link)) = table.parent.as_ref().zip(table.parent_key()) {
        let parent = quoted(parent.table.as_str());
        text += &format!("parent: {{table: {parent}, on: {}}}\n", list(link));
    }
    if let Some(guests) = &table.guests {
        text += &format!("guests: {{by: {}}}\n", list(&guests.by));
    }
    if !table.identifiers.is_empty() {
        text.push_str("identifiers:\n");
    }
    for (identifier, column) in &table.identifiers {
        push_entry(&mut text, identifier.as_str(), column.as_str());
    }
    if table.columns.is_empty() {
        text.push_str("columns: {}\n");
    } else {
        text.push_str("columns:\n");
    }
    for column in &table.columns {
        push_entry(
            &mut text,
            column.name.as_str(),
            &column_type::print(column.column_type),
        );
    }
    if !table.patterns.is_empty() {
        text.push_str("patterns:\n");
    }
    for (column, pattern) in &table.patterns {
        push_entry(&mut text, column.as_str(), pattern);
    }
    if !table.sensitivity.is_empty() {
        text.push_str("sensitivity:\n");
    }
    for (column, level) in &table.sensitivity {
        push_entry(&mut text, column.as_str(), level.name());
    }
    if !table.display_names.is_empty() {
        text.push_str("display_names:\n");
    }
    for (column, display_name) in &table.display_names {
        push_entry(&mut text, column.as_str(), display_name);
    }
    text
}

fn push_entry(text: &mut String, key: &str, value: &str) {
    // Writing to a string cannot fail.
    let _always = writeln!(text, "  {}: {}", quoted(key), quoted(value));
}

fn list(columns: &[Name]) -> String {
    let columns = Vec::from_iter(columns.iter().map(|column| quoted(column.as_str())));
    format!("[{}]", columns.join(", "))
}

/// JSON strings are YAML strings.
fn quoted(text: &str) -> String {
    serde_json::Value::from(text).to_string()
}

#[cfg(test)]
#[path = "document_tests.rs"]
mod tests;
