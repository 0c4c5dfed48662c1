//! The documents of an import: identifier types, tables and database connectors.
//!
//! Every scalar is quoted: a column may be called `yes` or `null`.

use std::collections::BTreeMap;

use serde_json::{Value as Json, json};
use tagma_core::{
    Message, message,
    schema::{ColumnType, GUEST_NAMES, Name, NextFile, ROW_KEY_COLUMN, TableKind},
};

use super::{
    ColumnSample, ImportModel, PlannedIdentifier, PlannedTable, SkippedSource, TableSample,
};
use crate::phrase::Phrase;

/// Every 15 minutes.
const SCHEDULE: &str = "*/15 * * * *";

/// The YAML of the identifier types and tables that do not exist yet. `next_files` is by table.
pub fn table_documents(
    model: &ImportModel,
    samples: &[TableSample],
    identifier_types: &[Name],
    next_files: &BTreeMap<Name, NextFile>,
) -> String {
    let new_tables = || model.tables.iter().filter(|table| !table.exists);
    let mut identifiers = Vec::from_iter(new_tables().flat_map(|table| &table.identifiers));
    identifiers.sort_by_key(|one| !one.is_unique);
    let mut types: Vec<&Name> = Vec::new();
    let mut documents = Vec::new();
    for identifier in identifiers {
        if types.contains(&&identifier.type_name) {
            continue;
        }
        types.push(&identifier.type_name);
        if !identifier_types.contains(&identifier.type_name) {
            documents.push(identifier_document(identifier, types.len()));
        }
    }
    for table in new_tables() {
        let mut document = table_document(model, table, samples);
        document.extend(next_files.get(&table.name).map(next_file_keys));
        documents.push(document);
    }
    documents.join("---\n")
}

fn identifier_document(identifier: &PlannedIdentifier, priority: usize) -> String {
    let mut text = format!("identifier: {}\n", quoted(identifier.type_name.as_str()));
    let rule = identifier.normalize.split(':');
    for (key, value) in ["normalize", "region"].into_iter().zip(rule) {
        if !value.is_empty() {
            text += &format!("{key}: {}\n", quoted(value));
        }
    }
    text += &format!("priority: {priority}\n");
    if identifier.is_unique {
        text.push_str("unique: true\n");
    }
    if identifier.normalize.is_empty() {
        text += &format!("blocked: {}\n", json!(GUEST_NAMES));
    }
    text
}

fn next_file_keys(next_file: &NextFile) -> String {
    let mut text = format!("next_file: {}\n", next_file.name());
    if let NextFile::Range { scope } = next_file
        && !scope.is_empty()
    {
        text += &format!("range_scope: {}\n", list(scope));
    }
    text
}

pub(super) fn table_document(
    model: &ImportModel,
    table: &PlannedTable,
    samples: &[TableSample],
) -> String {
    let name = quoted(table.name.as_str());
    let mut text = format!("table: {name}\nkind: {}\n", table.kind.name());
    if table.kind.has_key() {
        text += &format!("key: {}\n", list(&table.key));
    }
    if table.kind == TableKind::Keyed {
        text.push_str("key_scope: table\n");
    }
    if let Some(parent) = &table.parent {
        let on = list(parent.on.iter().map(|link| &link.column));
        let parent = quoted(parent.table.as_str());
        text += &format!("parent: {{table: {parent}, on: {on}}}\n");
    } else if let Some(time) = &table.time {
        text += &format!("time: {}\n", quoted(time.as_str()));
    }
    if !table.guests_by.is_empty() {
        text += &format!("guests: {{by: {}}}\n", list(&table.guests_by));
    }
    if !table.required.is_empty() {
        text += &format!("required: {}\n", list(&table.required));
    }
    if table.keeps_identifiers() {
        text.push_str("keep_ids: true\n");
    }
    let identifiers = table.identifiers.iter();
    let identifiers = identifiers.map(|one| (&one.type_name, one.column.to_string()));
    text += &section("identifiers", identifiers);
    text + &column_keys(model, table, samples)
}

/// The keys that describe the columns.
fn column_keys(model: &ImportModel, table: &PlannedTable, samples: &[TableSample]) -> String {
    let loaded = table.loaded_columns(table.newest_sample(samples));
    let mut stored = Vec::new();
    for column in loaded.iter().filter(|one| table.stores(&one.name)) {
        let column_type = stored_type(model, table, samples, &column.name);
        stored.push((column.name.clone(), column_type));
    }
    let computed = table.key.iter().find(|key| key.as_str() == ROW_KEY_COLUMN);
    if let Some(key) = computed.filter(|key| stored.iter().all(|(name, _)| name != *key)) {
        stored.push((key.clone(), ColumnType::Text));
    }
    let mut text = if stored.is_empty() {
        "columns: {}\n".to_owned()
    } else {
        let types = stored.iter().map(|(name, found)| (name, found.to_string()));
        section("columns", types)
    };
    let names = stored.iter().map(|(name, _)| name);
    let sensitive = names.filter(|name| table.sensitive.contains(name));
    let levels = sensitive.map(|name| (name, "sensitive".to_owned()));
    text += &section("sensitivity", levels);
    let renamed = loaded.iter().filter(|column| {
        let header = column.header.trim();
        let name = column.name.as_str();
        // Only the header of `sellingprice` says where its words end.
        let has_more_words = Phrase::new(header).snake != Phrase::new(name).snake;
        !header.is_empty() && (header.to_lowercase() != name || has_more_words)
    });
    let headers = renamed.map(|column| (&column.name, column.header.trim().to_owned()));
    text += &section("display_names", headers);
    // Later rows may have more decimal places than the sample.
    let mut widened = Vec::new();
    for (name, found) in &stored {
        if found.with_scale(0).is_some() && !table.key.contains(name) {
            widened.push(name);
        }
    }
    if !widened.is_empty() {
        text += &format!("widen: {}\n", list(widened));
    }
    text
}

/// The type that holds a column's values in all samples, and suits its role.
fn stored_type(
    model: &ImportModel,
    table: &PlannedTable,
    samples: &[TableSample],
    name: &Name,
) -> ColumnType {
    if table.is_identifier(name) {
        return ColumnType::Text;
    }
    if let Some(parent) = &table.parent
        && let Some(link) = parent.on.iter().find(|link| link.column == *name)
        && let Some(owner) = model.tables.iter().find(|one| one.name == parent.table)
        && owner.parent.is_none()
    {
        return stored_type(model, owner, samples, &link.key);
    }
    let columns = table.samples.iter();
    let columns = columns.filter_map(|one| column_named(&samples[*one], name));
    let types = columns.filter_map(|column| column.column_type);
    let widest = types.reduce(|known, next| {
        let is_wider = next == ColumnType::Text || known.fits_into(next);
        if is_wider { next } else { known }
    });
    match widest {
        Some(ColumnType::Date) => ColumnType::Date,
        _ if table.time.as_ref() == Some(name) => ColumnType::Timestamp,
        other => other.unwrap_or(ColumnType::Text),
    }
}

pub(super) fn column_named<'s>(sample: &'s TableSample, name: &Name) -> Option<&'s ColumnSample> {
    sample.columns.iter().find(|column| column.name == *name)
}

impl PlannedTable {
    /// The sample of its latest source.
    pub fn newest_sample<'s>(&self, samples: &'s [TableSample]) -> &'s TableSample {
        &samples[*self.samples.last().expect("a table has a sample")]
    }

    fn loaded_columns<'s>(&self, sample: &'s TableSample) -> Vec<&'s ColumnSample> {
        let typed = sample
            .columns
            .iter()
            .filter(|one| one.column_type.is_some());
        let loaded = typed.filter(|one| !self.excluded.contains(&one.name));
        loaded.collect()
    }

    fn is_identifier(&self, column: &Name) -> bool {
        self.identifiers.iter().any(|one| one.column == *column)
    }

    /// A key's columns must be stored, even if one is an identifier.
    fn keeps_identifiers(&self) -> bool {
        self.kind.has_key() && self.key.iter().any(|key| self.is_identifier(key))
    }

    /// Whether the table keeps the values of a column of its source.
    pub fn stores(&self, column: &Name) -> bool {
        !self.excluded.contains(column) && (self.keeps_identifiers() || !self.is_identifier(column))
    }
}

/// A map in block style; nothing if it is empty.
fn section<'n>(key: &str, entries: impl Iterator<Item = (&'n Name, String)>) -> String {
    let entry = |(name, value): (&Name, String)| {
        format!("  {}: {}\n", quoted(name.as_str()), quoted(&value))
    };
    let entries = Vec::from_iter(entries.map(entry));
    if entries.is_empty() {
        return String::new();
    }
    format!("{key}:\n{}", entries.concat())
}

fn list<'n>(names: impl IntoIterator<Item = &'n Name>) -> String {
    let names = Vec::from_iter(names.into_iter().map(|name| quoted(name.as_str())));
    format!("[{}]", names.join(", "))
}

/// JSON strings are YAML strings.
fn quoted(text: &str) -> String {
    Json::from(text).to_string()
}

/// The `connector:` document of a table. `database` has the settings that all tables share.
///
/// The query names the loaded columns, so that the others never leave the database.
///
/// # Errors
/// Why the table cannot be read: none of its columns can be a cursor.
pub fn connector_document(
    table: &PlannedTable,
    sample: &TableSample,
    database: &Json,
) -> Result<Json, Message> {
    let Some(cursor) = cursor(table, sample) else {
        return Err(message!(
            "import_no_cursor",
            "`{source}` has no key and no time by which a connector can find new rows: add a \
             primary key, or import an export of it",
            source = sample.source
        ));
    };
    let url = database["url"].as_str().unwrap_or_default();
    let quote = if url.starts_with("postgres") {
        '"'
    } else {
        '`'
    };
    let columns = table.loaded_columns(sample).into_iter();
    let columns = Vec::from_iter(columns.map(|column| sql_name(&column.header, quote)));
    let from = sql_table(&sample.source, quote);
    let query = format!("SELECT {} FROM {from}", columns.join(", "));
    let mut settings = database.as_object().cloned().unwrap_or_default();
    settings.insert("query".to_owned(), query.into());
    settings.insert("cursor".to_owned(), cursor.header.as_str().into());
    Ok(json!({
        "connector": table.name, "table": table.name, "schedule": SCHEDULE, "database": settings,
    }))
}

fn sql_name(name: &str, quote: char) -> String {
    let escaped = name.replace(quote, &format!("{quote}{quote}"));
    format!("{quote}{escaped}{quote}")
}

/// Quotes each part of a name such as `order`, `sales.orders` or `"Order Details"`.
fn sql_table(source: &str, quote: char) -> String {
    let is_quote = |letter: char| matches!(letter, '"' | '`');
    let mut is_quoted = false;
    let parts = source.split(move |letter: char| {
        is_quoted ^= is_quote(letter);
        letter == '.' && !is_quoted
    });
    let parts = parts.map(|part| sql_name(part.trim_matches(is_quote), quote));
    Vec::from_iter(parts).join(".")
}

/// The column that best finds new and changed rows.
fn cursor<'s>(table: &PlannedTable, sample: &'s TableSample) -> Option<&'s ColumnSample> {
    if table.parent.is_some() && table.key.is_empty() {
        // Only a load of files can compute the key that a child needs.
        return None;
    }
    let is_events = table.kind == TableKind::Events;
    let usable = |name: Option<&Name>| {
        let column = column_named(sample, name?)?;
        let is_ordered = !matches!(column.column_type?, ColumnType::Bool | ColumnType::Float);
        let is_read = !table.excluded.contains(&column.name);
        (is_ordered && is_read && (!is_events || table.stores(&column.name))).then_some(column)
    };
    // An events table would get a changed row twice, and each run fetches all rows without a value.
    let updated = usable(table.updated.as_ref()).filter(|column| {
        let empty = column.values.iter().filter(|value| value.is_empty());
        !is_events && 2 * empty.count() <= column.values.len()
    });
    let identifier = table.identifiers.first().map(|one| &one.column);
    let key = usable(sample.key.first().or(table.key.first()));
    updated
        .or(key.filter(|column| column.column_type == Some(ColumnType::Int)))
        .or(usable(table.time.as_ref()))
        .or(key)
        .or(usable(identifier))
}

impl ImportModel {
    /// The connectors of its tables, except those in `connected`, by table. A table that no
    /// connector can read moves to `skipped`, with its children.
    pub fn plan_connectors(
        &mut self,
        samples: &[TableSample],
        database: &Json,
        connected: &[Name],
    ) -> BTreeMap<Name, Json> {
        let mut connectors = BTreeMap::new();
        let mut dropped: BTreeMap<Name, Message> = BTreeMap::new();
        let mut compared = Vec::new();
        for table in &self.tables {
            if connected.contains(&table.name) {
                continue;
            }
            let sample = table.newest_sample(samples);
            let parent = table.parent.as_ref();
            let document = match parent.and_then(|parent| dropped.get(&parent.table)) {
                Some(reason) => Err(reason.clone()),
                None => connector_document(table, sample, database),
            };
            match document {
                Ok(document) => {
                    let cursor = cursor(table, sample).map(|column| &column.name);
                    if table.kind != TableKind::Events && cursor != table.updated.as_ref() {
                        compared.push(table.name.as_str());
                    }
                    connectors.insert(table.name.clone(), document);
                }
                Err(reason) => {
                    for &sample in &table.samples {
                        let reason = reason.clone();
                        self.skipped.push(SkippedSource { sample, reason });
                    }
                    dropped.insert(table.name.clone(), reason);
                }
            }
        }
        if !compared.is_empty() {
            self.warnings.push(message!(
                "import_changes_by_comparison",
                "these tables do not record when a row changes, so only the daily comparison \
                 finds changes to older rows: {tables}",
                tables = compared.join(", ")
            ));
        }
        let is_kept = |name: &Name| !dropped.contains_key(name);
        self.tables.retain(|table| is_kept(&table.name));
        self.purchase_tables.retain(is_kept);
        for table in &mut self.tables {
            table.lookups.retain(|lookup| is_kept(&lookup.table));
        }
        connectors
    }
}

#[cfg(test)]
#[path = "documents_tests.rs"]
pub(super) mod tests;
