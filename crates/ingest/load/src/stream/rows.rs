//! Messages being collected into one request.
//!
//! Owns how a JSON object becomes a row: nested objects flattened as when files are loaded (`a.b`
//! is column `a_b`), keys matched to the table's columns. What is no row becomes a dead letter with
//! its offset.

use std::{borrow::Cow, collections::HashMap, sync::Arc};

use arrow::{
    array::{AsArray, BooleanArray, RecordBatch, RecordBatchOptions},
    compute::filter_record_batch,
    datatypes::{Field, Schema, SchemaRef},
};
use tagma_cells::column_data_type;
use tagma_cells::{Cell, CellRules, ColumnBuilder, cells_for, key_column};
use tagma_core::{
    Message,
    schema::{ColumnType, DELETED_COLUMN, Name, TableKind, TableSchema},
};
use tagma_proto::pb::ingest::v1::DeadLetter;

use super::{Envelope, StreamOptions, change::stored_parts, entry::Entry};
use crate::{LETTER_BYTES_MAX, ONLY_ITS_START, encode_stream, read::omitted_columns::only_columns};

/// Messages of a request, wrong ones included.
const MESSAGES_MAX: usize = 8_192;
/// Bytes of messages after which a request is full.
const BYTES_MAX: usize = 4 * 1024 * 1024;
/// A longer message is no row.
const MESSAGE_BYTES_MAX: usize = 1024 * 1024;
/// Of a message that is too long even for a dead letter, what is kept.
const KEPT_CHARS: usize = 1_024;
/// Paths that are remembered; further ones are looked up each time.
const PATHS_MAX: usize = 4_096;

/// The messages of one request.
#[derive(Debug, Clone, Default, PartialEq)]
pub(super) struct Rows {
    /// An Arrow IPC stream of the good rows; empty where there are none.
    pub(super) rows_ipc: Vec<u8>,
    /// Their offsets.
    pub(super) source_rows: Vec<u64>,
    /// The others, in order.
    pub(super) rejected: Vec<DeadLetter>,
    /// Messages without content.
    pub(super) skipped: u64,
}

/// The values of a message, each with its path of keys.
type Cells<'v> = Vec<(Cow<'v, str>, Cell<'v>)>;

/// Appends messages to columns.
pub(super) struct RowsBuilder {
    table: TableSchema,
    schema: SchemaRef,
    names: Vec<Name>,
    builders: Vec<ColumnBuilder>,
    /// Whether each column stores arrays and objects, as JSON text.
    accepts_json: Vec<bool>,
    /// Which column a path of keys is. Never walked: order does not leak.
    paths: HashMap<String, Option<usize>>,
    ignores_unknown: bool,
    /// The position of the column `_deleted`, unless the table stores one.
    deleted: Option<usize>,
    /// Whether envelopes have not been decoded.
    is_plain: bool,
    offsets: Vec<u64>,
    is_good: Vec<bool>,
    rejected: Vec<DeadLetter>,
    skipped: u64,
    bytes: usize,
}

impl RowsBuilder {
    pub(super) fn new(options: &StreamOptions) -> Self {
        let table = &options.table;
        let stored = table
            .source_columns()
            .map(|c| (c.name.clone(), c.column_type));
        let mut columns: Vec<(Name, ColumnType)> = stored.collect();
        for (_, column) in &table.identifiers {
            if !columns.iter().any(|(name, _)| name == column) {
                columns.push((column.clone(), ColumnType::Text));
            }
        }
        let is_free = columns
            .iter()
            .all(|(name, _)| name.as_str() != DELETED_COLUMN);
        let deleted = is_free.then_some(columns.len());
        if is_free {
            let name = Name::new(DELETED_COLUMN).expect("it is a name");
            columns.push((name, ColumnType::Bool));
        }
        let field = |(name, column_type): &(Name, ColumnType)| {
            Field::new(name.as_str(), column_data_type(*column_type), true)
        };
        let builder = |(name, column_type): &(Name, ColumnType)| {
            let rules = CellRules::of_table(table, name.as_str(), *column_type, options.zone);
            ColumnBuilder::new(rules)
        };
        let accepts_json = |(name, column_type): &(Name, ColumnType)| {
            let mut identifiers = table.identifiers.iter();
            *column_type == ColumnType::Text && !identifiers.any(|(_, column)| column == name)
        };
        Self {
            table: table.clone(),
            accepts_json: columns.iter().map(accepts_json).collect(),
            schema: Arc::new(Schema::new(columns.iter().map(field).collect::<Vec<_>>())),
            builders: columns.iter().map(builder).collect(),
            names: columns.into_iter().map(|(name, _)| name).collect(),
            paths: HashMap::new(),
            ignores_unknown: options.ignores_unknown,
            deleted,
            is_plain: options.changes.is_none(),
            offsets: Vec::new(),
            is_good: Vec::new(),
            rejected: Vec::new(),
            skipped: 0,
            bytes: 0,
        }
    }

    /// The table that the rows are built for.
    pub(super) fn table(&self) -> &TableSchema {
        &self.table
    }

    /// Whether new keys become columns.
    pub(super) fn adds_columns(&self) -> bool {
        self.table.add_columns && !self.ignores_unknown
    }

    /// The values of a message that have no column. Empty if the message cannot be read.
    pub(super) fn unknown_keys<'v>(&mut self, value: &'v [u8]) -> Cells<'v> {
        let mut found = self.readable_cells(value);
        if self.envelope_advice(&found).is_some() {
            return Vec::new();
        }
        found.retain(|(path, _)| self.column(path).is_none());
        found
    }

    /// The advice for a message that is a change envelope, although the stream expects plain rows.
    pub(super) fn unexpected_envelope(&mut self, value: &[u8]) -> Option<String> {
        let found = self.readable_cells(value);
        self.envelope_advice(&found)
    }

    fn readable_cells<'v>(&mut self, value: &'v [u8]) -> Cells<'v> {
        let text = std::str::from_utf8(value).ok();
        let text = text.filter(|text| text.len() <= MESSAGE_BYTES_MAX);
        text.and_then(|text| self.cells(text).ok())
            .unwrap_or_default()
    }

    /// A table whose identifier or key is inside the envelope, such as `after_mobile`, stores
    /// envelopes on purpose.
    fn envelope_advice(&self, found: &Cells<'_>) -> Option<String> {
        let has = |wanted: &str| found.iter().any(|(path, _)| path == wanted);
        let envelope = self
            .is_plain
            .then(|| Envelope::detect(&has))
            .flatten()?
            .name();
        let identifiers = self.table.identifiers.iter().map(|(_, column)| column);
        let needed: Vec<&Name> = identifiers.chain(&self.table.key).collect();
        let mut columns = found.iter().filter_map(|(path, _)| key_column(path));
        (!columns.any(|column| needed.contains(&&column))).then(|| {
            format!(
                "the message is a change envelope, not a row: read the topic with --envelope \
                 {envelope}, or in a connector `envelope: {envelope}`"
            )
        })
    }

    /// Whether the request is to be sent before another message comes in.
    pub(super) fn is_full(&self) -> bool {
        self.offsets.len() >= MESSAGES_MAX || self.bytes >= BYTES_MAX
    }

    /// Adds the rows of a message. One without any counts as skipped.
    pub(super) fn push(&mut self, entry: &Entry) {
        if let Some((reason, message)) = &entry.undecodable {
            self.append_nulls();
            let letter = unreplayable(reason, message);
            self.bytes += letter.1.len();
            return self.record(entry.offset, Err((letter.0.into(), letter.1)));
        }
        self.skipped += u64::from(entry.rows.is_empty());
        for row in &entry.rows {
            self.bytes += row.len();
            let outcome = self.append(row);
            self.record(entry.offset, outcome);
        }
    }

    fn record(&mut self, offset: i64, outcome: Result<(), (Message, String)>) {
        let number = u64::try_from(offset).unwrap_or_default();
        self.offsets.push(number);
        self.is_good.push(outcome.is_ok());
        if let Err((reason, original)) = outcome {
            self.rejected
                .push(crate::read::chunk::dead_letter(number, reason, original));
        }
    }

    /// The messages so far.
    pub(super) fn finish(&mut self) -> Rows {
        let offsets = std::mem::take(&mut self.offsets);
        let is_good = std::mem::take(&mut self.is_good);
        let columns = self
            .builders
            .iter_mut()
            .map(ColumnBuilder::finish)
            .collect();
        let options = RecordBatchOptions::new().with_row_count(Some(offsets.len()));
        let batch = RecordBatch::try_new_with_options(self.schema.clone(), columns, &options);
        let batch = batch.expect("columns are built to the schema and to the same length");
        let good = offsets
            .iter()
            .zip(&is_good)
            .filter(|(_, is_good)| **is_good);
        let source_rows: Vec<u64> = good.map(|(offset, _)| *offset).collect();
        let mut rows_ipc = Vec::new();
        if !source_rows.is_empty() {
            let flags = BooleanArray::from(is_good);
            let mut good = filter_record_batch(&batch, &flags).expect("as many flags as rows");
            // An events table rejects the column, whatever its values.
            if let Some(deleted) = self.deleted
                && good.column(deleted).as_boolean().true_count() == 0
            {
                good.remove_column(deleted);
            }
            rows_ipc = encode_stream(&good);
        }
        self.bytes = 0;
        Rows {
            rows_ipc,
            source_rows,
            rejected: std::mem::take(&mut self.rejected),
            skipped: std::mem::take(&mut self.skipped),
        }
    }

    /// Adds one cell to every column, whether or not the message is a row.
    fn append(&mut self, value: &[u8]) -> Result<(), (Message, String)> {
        let read = self.read(value);
        let values = match read {
            Ok(values) => values,
            Err((reason, original)) => {
                self.append_nulls();
                return Err((reason.into(), original));
            }
        };
        let mut outcome = Ok(());
        for ((builder, name), cell) in self.builders.iter_mut().zip(&self.names).zip(&values) {
            let Some(cell) = cell else {
                builder.append_null();
                continue;
            };
            let appended = builder.append(cell);
            outcome = outcome.and(
                appended.map_err(|reason| tagma_cells::row_reasons::invalid_value(name, reason)),
            );
        }
        outcome.map_err(|reason| (reason, self.original(value)))
    }

    /// What the dead letter of a message keeps.
    fn original(&self, value: &[u8]) -> String {
        let text = String::from_utf8_lossy(value);
        if !self.ignores_unknown {
            return text.into_owned();
        }
        only_columns(&text, &|path| {
            key_column(path).is_some_and(|name| self.names.contains(&name))
        })
    }

    fn append_nulls(&mut self) {
        self.builders
            .iter_mut()
            .for_each(ColumnBuilder::append_null);
    }

    fn read<'v>(&mut self, value: &'v [u8]) -> Result<Vec<Option<Cow<'v, str>>>, (String, String)> {
        if value.len() > LETTER_BYTES_MAX {
            let start = self.original(&value[..KEPT_CHARS]);
            let reason = format!(
                "the message is {} bytes long, more than {} MiB: {ONLY_ITS_START}",
                value.len(),
                LETTER_BYTES_MAX >> 20
            );
            return Err((reason, start));
        }
        if value.len() > MESSAGE_BYTES_MAX {
            let reason = format!("the message is {} bytes long, more than 1 MiB", value.len());
            return Err((reason, self.original(value)));
        }
        let text = std::str::from_utf8(value).map_err(|error| {
            (
                format!("the message is not valid UTF-8: {error}"),
                self.original(value),
            )
        })?;
        let found = self
            .cells(text)
            .map_err(|reason| (reason, self.original(value)))?;
        if let Some(advice) = self.envelope_advice(&found) {
            let kept = stored_parts(&self.table, value);
            return Err(unreplayable(&advice, kept.as_bytes()));
        }
        self.values(found)
            .map_err(|reason| (reason, self.original(value)))
    }

    /// One value per column.
    fn values<'v>(&mut self, found: Cells<'v>) -> Result<Vec<Option<Cow<'v, str>>>, String> {
        let mut values = vec![None; self.builders.len()];
        let mut is_given = vec![false; self.builders.len()];
        for (path, cell) in found {
            let Some(number) = self.column(&path) else {
                // Null has no type, so its column is added with the first value.
                if self.ignores_unknown || (self.adds_columns() && cell == Cell::Null) {
                    continue;
                }
                return Err(self.unknown(&path));
            };
            let accepts_json = self.accepts_json[number];
            let is_object = matches!(&cell, Cell::Json(json) if json.starts_with('{'));
            if is_object && !accepts_json && self.ignores_unknown {
                // None of its keys has a column.
                continue;
            }
            if std::mem::replace(&mut is_given[number], true) {
                return Err(format!("key `{path}` appears twice"));
            }
            let value = cell.into_text(accepts_json);
            values[number] = value.map_err(|reason| format!("key `{path}` {reason}"))?;
        }
        let deleted = self.deleted.and_then(|number| values[number].as_deref());
        let is_deletion = deleted.is_some_and(|value| value.trim().eq_ignore_ascii_case("true"));
        if is_deletion && self.table.kind == TableKind::Events {
            return Err(format!(
                "`{DELETED_COLUMN}` is true, but an events table cannot delete rows: convert it to \
                 kind keyed"
            ));
        }
        Ok(values)
    }

    fn cells<'v>(&mut self, text: &'v str) -> Result<Cells<'v>, String> {
        let mut found = Vec::new();
        cells_for(text, &mut |path| self.column(path).is_some(), &mut found)
            .map_err(|why| format!("the message is not a JSON object: {why}"))?;
        Ok(found)
    }

    /// Why a message with a key that has no column is rejected.
    fn unknown(&self, path: &str) -> String {
        let reason = format!("key `{path}` is not a column of the table");
        if !self.adds_columns() {
            return reason;
        }
        format!(
            "{reason} and cannot be added: its name is reserved or invalid, the table has too many \
             columns, or the column would break a tag"
        )
    }

    fn column(&mut self, path: &str) -> Option<usize> {
        if let Some(known) = self.paths.get(path) {
            return *known;
        }
        let name = key_column(path);
        let found = name.and_then(|name| self.names.iter().position(|known| *known == name));
        if self.paths.len() < PATHS_MAX {
            self.paths.insert(path.to_owned(), found);
        }
        found
    }
}

/// The reason and text of a dead letter that no replay may take for a row. Replays read only JSON
/// objects, so the message is put in an array.
fn unreplayable(reason: &str, message: &[u8]) -> (String, String) {
    let text = String::from_utf8_lossy(message);
    if text.len() + 2 <= LETTER_BYTES_MAX {
        return (reason.to_owned(), format!("[{text}]"));
    }
    let start: String = text.chars().take(KEPT_CHARS).collect();
    (format!("{reason}: {ONLY_ITS_START}"), format!("[{start}"))
}

#[cfg(test)]
#[path = "rows_tests.rs"]
mod tests;
