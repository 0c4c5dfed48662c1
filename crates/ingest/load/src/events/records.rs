//! The messages of one request for one table, with column names but without column types.

use std::{collections::HashMap, ops::Range};

use tagma_cells::{Cell, MissingScales, key_column};
use tagma_core::schema::{
    CLEAR_COLUMN, ColumnType, DELETED_COLUMN, HIDDEN_COLUMNS, Name, NewColumn, TableSchema,
};
use xxhash_rust::xxh3::xxh3_64;

use super::{
    clock::Clock,
    message::{Message, Scope},
    rows::RejectedEvent,
    tables::{EventTable, MESSAGE_ID, MP_UNIONID, STANDARD_COLUMNS, UNIONID},
};
use crate::stream::{common_type, is_personal, type_of};

/// Maximum number of distinct keys in a request.
const KEYS_MAX: usize = 2_000;
const KEY_BYTES_MAX: usize = 255;

/// The hash by which a message ID is remembered. It is never stored.
pub fn id_hash(id: &str) -> u64 {
    xxh3_64(id.as_bytes())
}

/// The messages of one request for one table.
pub struct Records {
    table: EventTable,
    /// When the request arrived, in Unix microseconds.
    pub(super) arrived_us: i64,
    pub(super) keys: Vec<Key>,
    /// For each scope, the positions in `keys`.
    positions: [HashMap<String, usize>; 4],
    /// All values, concatenated.
    pub(super) text: String,
    pub(super) records: Vec<Record>,
}

pub(super) struct Key {
    pub(super) scope: Scope,
    /// Its column, with the type that the request's values suggest.
    pub(super) column: NewColumn,
}

pub(super) struct Record {
    id: Option<u64>,
    pub(super) clock: Clock,
    pub(super) values: Result<Vec<Value>, RejectedEvent>,
}

/// A position in `keys`, and a range of `text`.
pub(super) type Value = (usize, Range<usize>);

impl Records {
    /// No messages yet, for a request that arrived at `arrived_us`, in Unix microseconds.
    pub fn new(table: EventTable, arrived_us: i64) -> Self {
        Self {
            table,
            arrived_us,
            keys: Vec::new(),
            positions: Default::default(),
            text: String::new(),
            records: Vec::new(),
        }
    }

    /// The table that they belong in.
    pub fn table(&self) -> EventTable {
        self.table
    }

    /// The number of messages, including rejected ones.
    pub fn len(&self) -> usize {
        self.records.len()
    }

    /// Whether there are no messages.
    pub fn is_empty(&self) -> bool {
        self.records.is_empty()
    }

    /// Keeps the messages that have no ID, or a new [`id_hash`]. Returns how many it removed.
    pub fn retain_new(&mut self, mut is_new: impl FnMut(u64) -> bool) -> usize {
        let before = self.len();
        self.records
            .retain(|record| record.id.is_none_or(&mut is_new));
        before - self.len()
    }

    /// The columns that `table` lacks for the properties.
    pub fn new_columns(&self, table: &TableSchema) -> Vec<NewColumn> {
        let is_new = |key: &&Key| key.scope == Scope::Property && !table.accepts(&key.column.name);
        self.keys
            .iter()
            .filter(is_new)
            .map(|key| key.column.clone())
            .collect()
    }

    /// The decimal places that `table` lacks for the properties.
    pub fn missing_scales(&self, table: &TableSchema) -> MissingScales {
        let mut scales = MissingScales::default();
        let valid = self
            .records
            .iter()
            .filter_map(|record| record.values.as_ref().ok());
        for (key, range) in valid.flatten() {
            let Key { scope, column } = &self.keys[*key];
            if *scope == Scope::Property {
                scales.add(table, column.name.as_str(), &self.text[range.clone()]);
            }
        }
        scales
    }

    /// `table` with the identifier `unionid`, if a message has one and the table lacks it.
    pub fn with_unionid(&self, table: &TableSchema) -> Option<TableSchema> {
        self.positions[Scope::Identifier as usize].get(MP_UNIONID)?;
        let mut names = table
            .identifiers
            .iter()
            .flat_map(|(kind, column)| [kind, column]);
        let is_declared = names.any(|name| matches!(name.as_str(), UNIONID | MP_UNIONID));
        let mut table =
            (!is_declared && table.column(MP_UNIONID).is_none()).then(|| table.clone())?;
        table
            .identifiers
            .push((Name::new(UNIONID).ok()?, Name::new(MP_UNIONID).ok()?));
        Some(table)
    }

    pub(super) fn reject(&mut self, id: Option<&str>, reason: String, original: &str) {
        let original = original.to_owned();
        self.records.push(Record {
            id: id.map(id_hash),
            clock: Clock::Server,
            values: Err(RejectedEvent { reason, original }),
        });
    }

    pub(super) fn push<'a>(
        &mut self,
        id: Option<&'a str>,
        mut message: Message<'a>,
    ) -> Result<(), String> {
        message.set(MESSAGE_ID, id);
        let mut values = Vec::with_capacity(message.fields.len());
        for (scope, key, cell) in message.fields {
            if cell == Cell::Null {
                continue;
            }
            let position = self.position(scope, key, &cell)?;
            let start = self.text.len();
            self.text
                .push_str(&cell.into_text(true)?.unwrap_or_default());
            values.push((position, start..self.text.len()));
        }
        self.records.push(Record {
            id: id.map(id_hash),
            clock: message.clock,
            values: Ok(values),
        });
        Ok(())
    }

    /// Finds or adds a key, and widens its type to fit `cell`.
    fn position(&mut self, scope: Scope, key: &str, cell: &Cell<'_>) -> Result<usize, String> {
        let cell_type = || type_of(key, cell).unwrap_or(ColumnType::Text);
        if let Some(&position) = self.positions[scope as usize].get(key) {
            let known = &mut self.keys[position].column.column_type;
            if scope == Scope::Property && *known != ColumnType::Text {
                *known = common_type(*known, cell_type());
            }
            return Ok(position);
        }
        if self.keys.len() == KEYS_MAX || key.len() > KEY_BYTES_MAX {
            return Err(format!(
                "a request can have at most {KEYS_MAX} different keys of {KEY_BYTES_MAX} bytes"
            ));
        }
        let name = column_of(scope, key).ok_or_else(|| format!("key `{key}` has no letter"))?;
        let column = NewColumn {
            display_name: (name.as_str() != key.replace('.', "_")).then(|| key.to_owned()),
            is_personal: is_personal(&name, cell),
            name,
            column_type: cell_type(),
        };
        self.positions[scope as usize].insert(key.to_owned(), self.keys.len());
        self.keys.push(Key { scope, column });
        Ok(self.keys.len() - 1)
    }
}

pub(super) fn column_of(scope: Scope, key: &str) -> Option<Name> {
    let name = key_column(key)?;
    let mut taken = STANDARD_COLUMNS
        .into_iter()
        .chain(HIDDEN_COLUMNS)
        .chain([CLEAR_COLUMN, DELETED_COLUMN]);
    if scope != Scope::Standard && taken.any(|other| other == name.as_str()) {
        return Name::new(&format!("property_{name}")).ok();
    }
    Some(name)
}
