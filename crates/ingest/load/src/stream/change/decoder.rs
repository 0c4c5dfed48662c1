//! The envelopes of one partition, in order.

use std::collections::{BTreeMap, BTreeSet};

use tagma_cells::{check_json, key_column};
use tagma_core::schema::{ColumnType, Name, TableSchema};
use xxhash_rust::xxh3::xxh3_64;

use super::{
    super::{Message, entry::Entry, position::Position},
    ChangeClock, ChangeOptions, Envelope, SourceTables, canal,
    clock::sortable,
    debezium,
    encoding::Fields,
    event::{Action, Changes, Event, Object, RowChange},
    letter::stored_parts,
    rows::RowEncoder,
    schemaless::ColumnHistory,
    source_columns::SourceColumns,
    warnings,
};
use crate::LETTER_BYTES_MAX;

/// Tables that are logged as skipped, and types that are remembered for new columns.
const NAMES_MAX: usize = 4_096;

/// Why a message gives no rows.
enum Problem {
    /// It becomes a dead letter.
    Undecodable(String),
    /// The stream must not continue past it.
    Fatal(String),
}

impl From<String> for Problem {
    fn from(reason: String) -> Self {
        Self::Undecodable(reason)
    }
}

/// Decodes the messages of one partition.
pub(crate) struct ChangeDecoder {
    options: ChangeOptions,
    ignores_unknown: bool,
    clock: ChangeClock,
    /// The source's log position of the message that is being decoded.
    source_position: String,
    /// The last schema, and its columns.
    schema: (String, Fields),
    /// The types that the source gives its columns, by key.
    column_types: BTreeMap<String, ColumnType>,
    histories: BTreeMap<Name, ColumnHistory>,
    skipped_tables: BTreeSet<String>,
    /// The number of columns in the last new row.
    row_width: usize,
    /// Present once [`Self::watch_columns`] is called.
    source_columns: Option<SourceColumns>,
    /// What may make the table differ from the source, until the caller takes it.
    pub(crate) warnings: BTreeSet<String>,
}

impl ChangeDecoder {
    pub(crate) fn new(options: ChangeOptions, ignores_unknown: bool) -> Self {
        Self {
            options,
            ignores_unknown,
            clock: ChangeClock::default(),
            source_position: String::new(),
            schema: Default::default(),
            column_types: BTreeMap::new(),
            histories: BTreeMap::new(),
            skipped_tables: BTreeSet::new(),
            row_width: 0,
            source_columns: None,
            warnings: BTreeSet::new(),
        }
    }

    /// Makes the decoder stop at a change that has lost a column.
    pub(crate) fn watch_columns(mut self) -> Self {
        self.source_columns = Some(SourceColumns::new(self.options.allows_missing_columns));
        self
    }

    /// Records the source's columns from `messages` that were applied earlier. Returns whether
    /// those of every source table are certain to be known.
    pub(crate) fn recall_columns(&mut self, table: &TableSchema, messages: &[Message]) -> bool {
        let values = messages.iter().filter_map(|one| one.value.as_deref());
        for value in values {
            if let Ok(Some(event)) = self.event(value)
                && matches!(self.is_wanted(table, &event, origin(&event)), Ok(true))
                && let Ok(Action::Change(changes)) = &event.action
                && let Some(columns) = &mut self.source_columns
            {
                columns.record(origin(&event), changes);
            }
        }
        let columns = self.source_columns.as_ref();
        self.is_one_table() && columns.is_some_and(|columns| !columns.is_empty())
    }

    fn is_one_table(&self) -> bool {
        let tables = self.options.source_tables.as_ref();
        tables.is_none_or(SourceTables::is_one)
    }

    fn event<'v>(&self, value: &'v [u8]) -> Result<Option<Event<'v>>, String> {
        match self.options.envelope {
            Envelope::Debezium => debezium::parse(object(value)?),
            Envelope::Canal => canal::parse(object(value)?),
        }
    }

    /// The type for a new column, if the source has declared one.
    pub(crate) fn column_type(&self, key: &str) -> Option<ColumnType> {
        self.column_types.get(key).copied()
    }

    /// Decodes the messages after `position`. If the stream must stop at one of them, its offset
    /// and the reason are returned too.
    pub(crate) fn decode(
        &mut self,
        table: &TableSchema,
        position: &Position,
        messages: Vec<Message>,
    ) -> (Vec<Entry>, Option<(i64, String)>) {
        self.clock.clone_from(&position.clock);
        let (mut entries, mut next) = (Vec::with_capacity(messages.len()), position.offset);
        for message in messages {
            let offset = message.offset;
            let key = message.key.as_deref();
            let decoded = match &message.value {
                Some(value) if value.trim_ascii().is_empty() => Ok(Vec::new()),
                Some(value) => self.message(table, key, value),
                // A tombstone repeats the delete just before it, unless compaction removed that.
                None if offset > next => self.tombstone(table, key),
                None => Ok(Vec::new()),
            };
            next = offset + 1;
            let mut entry = Entry {
                offset,
                clock: Some(self.clock.clone()),
                source_position: std::mem::take(&mut self.source_position),
                ..Entry::default()
            };
            match decoded {
                Ok(rows) => entry.rows = rows,
                Err(Problem::Undecodable(reason)) => {
                    let original = message.value.or(message.key).unwrap_or_default();
                    let kept = stored_parts(table, &original);
                    entry.undecodable = Some((reason, kept.into_bytes()));
                }
                Err(Problem::Fatal(reason)) => return (entries, Some((offset, reason))),
            }
            entries.push(entry);
        }
        (entries, None)
    }

    fn message(
        &mut self,
        table: &TableSchema,
        key: Option<&[u8]>,
        value: &[u8],
    ) -> Result<Vec<Vec<u8>>, Problem> {
        let Some(event) = self.event(value)? else {
            return Ok(Vec::new());
        };
        let name = event.table.join(".");
        let origin = origin(&event);
        if !self.is_wanted(table, &event, origin)? {
            if self.skipped_tables.len() < NAMES_MAX && self.skipped_tables.insert(name.clone()) {
                tracing::info!("skipping the changes of source table `{name}`");
            }
            return Ok(Vec::new());
        }
        match event.action? {
            Action::Change(changes) => {
                if let Some(columns) = &mut self.source_columns {
                    let adds_columns = table.add_columns && !self.ignores_unknown;
                    let checked = columns.check(table, adds_columns, origin, &changes);
                    checked.map_err(Problem::Fatal)?;
                }
                Ok(self.changes(table, key, origin, &changes)?)
            }
            Action::Truncate if self.options.skips_truncates => {
                tracing::warn!("source table `{name}` was truncated or dropped; its rows are kept");
                Ok(Vec::new())
            }
            Action::Truncate => Err(Problem::Fatal(format!(
                "source table `{name}` was truncated or dropped, and the message does not list the \
                 rows that it lost: replace the contents of `{}` with a full dump if they should \
                 go, and continue with --skip-truncates",
                table.name
            ))),
        }
    }

    fn is_wanted(
        &self,
        table: &TableSchema,
        event: &Event<'_>,
        origin: u32,
    ) -> Result<bool, Problem> {
        if let Some(tables) = &self.options.source_tables {
            return Ok(tables.contains(&event.table));
        }
        let name = event.table.last();
        if name.is_none_or(|name| self.options.is_expected(name, table))
            && !self.clock.has_other_origin(origin)
        {
            return Ok(true);
        }
        Err(Problem::Fatal(format!(
            "the topic has changes of source table `{}`, which may not belong in `{}`: name the \
             tables to read with --source-table",
            event.table.join("."),
            table.name
        )))
    }

    fn changes(
        &mut self,
        table: &TableSchema,
        key: Option<&[u8]>,
        origin: u32,
        changes: &Changes<'_>,
    ) -> Result<Vec<Vec<u8>>, String> {
        self.read_schema(table, changes);
        let is_one_table = self.is_one_table();
        self.warnings.extend(warnings::repeated_snapshot(
            table,
            changes,
            &self.clock,
            is_one_table,
        ));
        self.warnings
            .extend(warnings::omitted_columns(changes, &mut self.row_width));
        let position = sortable(&changes.position);
        let is_debezium = self.options.envelope == Envelope::Debezium;
        let is_insert = matches!(changes.rows.first(), Some(RowChange::Insert(_)));
        let key = key.filter(|_| is_debezium && !is_insert);
        let key = key.and_then(|key| debezium::unwrap(object(key).ok()?).0);
        let mut encoder = RowEncoder {
            table,
            ignores_unknown: self.ignores_unknown,
            fields: &self.schema.1,
            histories: is_debezium.then_some(&mut self.histories),
            primary_key: key.as_ref().map(columns).unwrap_or_default(),
            has_fillers: changes.has_fillers,
            warnings: &mut self.warnings,
            version: if is_debezium {
                self.clock.advance(origin, changes.time_ms, &position)
            } else {
                self.clock.advance_batch(origin, changes.time_ms, &position)
            },
        };
        self.source_position = position;
        let mut rows = Vec::with_capacity(changes.rows.len());
        for change in &changes.rows {
            encoder.encode(change, &mut rows)?;
        }
        Ok(rows)
    }

    fn read_schema(&mut self, table: &TableSchema, changes: &Changes<'_>) {
        let schema = changes.schema.unwrap_or_default();
        if schema == self.schema.0 {
            return;
        }
        let fields = match self.options.envelope {
            Envelope::Debezium => debezium::fields(schema, false),
            Envelope::Canal => canal::fields(schema, changes.sql_types),
        };
        self.warnings.extend(warnings::of_columns(table, &fields));
        if self.column_types.len() < NAMES_MAX {
            let types = fields
                .iter()
                .map(|(key, one)| (key.clone(), one.column_type));
            self.column_types.extend(types);
        }
        self.schema = (schema.to_owned(), fields);
    }

    /// Deletes the row that a tombstone's key names.
    fn tombstone(
        &mut self,
        table: &TableSchema,
        key: Option<&[u8]>,
    ) -> Result<Vec<Vec<u8>>, Problem> {
        let Some(key) = key.filter(|_| self.options.envelope == Envelope::Debezium) else {
            return Ok(Vec::new());
        };
        let explained = |reason: String| {
            format!(
                "compaction has left only the tombstone of a delete, so raise the topic's \
                 min.compaction.lag.ms: {reason}"
            )
        };
        if self.options.source_tables.is_some() {
            return Err(explained("it does not name its source table".to_owned()).into());
        }
        let (row, schema) = debezium::unwrap(object(key).map_err(explained)?);
        let row = row.unwrap_or_default();
        let mut encoder = RowEncoder {
            table,
            ignores_unknown: true,
            fields: &debezium::fields(schema.unwrap_or_default(), true),
            histories: Some(&mut self.histories),
            primary_key: Vec::new(),
            has_fillers: false,
            warnings: &mut self.warnings,
            version: self.clock.version(),
        };
        let mut rows = Vec::new();
        encoder
            .encode(&RowChange::Delete(row), &mut rows)
            .map_err(explained)?;
        Ok(rows)
    }
}

/// Identifies the source table of an event.
fn origin(event: &Event<'_>) -> u32 {
    let name = event.table.join(".");
    xxh3_64(format!("{}/{name}", event.server).as_bytes()) as u32
}

pub(super) fn object(bytes: &[u8]) -> Result<Object<'_>, String> {
    if bytes.len() > LETTER_BYTES_MAX {
        let limit = LETTER_BYTES_MAX >> 20;
        return Err(format!(
            "the message is {} bytes long, more than {limit} MiB",
            bytes.len()
        ));
    }
    let json = std::str::from_utf8(bytes)
        .ok()
        .filter(|json| check_json(json).is_ok());
    json.and_then(Object::parse).ok_or_else(|| {
        let reason = "the message is not a JSON object: use Debezium's JSON converter, or \
                      canal.mq.flatMessage=true";
        reason.to_owned()
    })
}

fn columns(row: &Object<'_>) -> Vec<Name> {
    row.0
        .iter()
        .filter_map(|(key, _)| key_column(key))
        .collect()
}
