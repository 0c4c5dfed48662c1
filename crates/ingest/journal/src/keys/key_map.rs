//! `KeyMap`: the winning row of each key of one table.
//!
//! A deletion without a version *resets* its key: rows that arrived before it no longer compete.
//! Of the other rows and deletions, the highest (version, `_seq`) wins. The result does not depend
//! on the order in which rows are offered, as long as each reset precedes the rows after it.

use std::hash::{BuildHasher, RandomState};

use arrow::array::RecordBatch;
use tagma_core::schema::{ColumnType, HIDDEN_COLUMNS, TableSchema};

use super::row_keys::{ByKey, Cell, KeyHash, RowKeys};
use crate::Result;

/// The memory that is counted for a key. An entry has 33 bytes, and a hash table is between 44 and
/// 88 % full.
const KEY_BYTES: usize = 64;

/// Hash tables of a map, so that growth never copies or doubles much at a time.
const PARTITIONS: usize = 256;

/// The winning row of each key of one table.
#[derive(Debug)]
pub struct KeyMap {
    /// The schema that it was built for.
    table: TableSchema,
    /// The columns of a key; `oneid` is among them unless keys are table-wide.
    key: Vec<String>,
    seed: u64,
    /// Rows with a lower `_seq` are replaced, and are not in the map.
    from: i64,
    winners: Vec<ByKey<Winner>>,
    /// The last reset of each key that has one.
    resets: ByKey<i64>,
    /// The versions of winners that do not fit into 64 bits.
    long_versions: ByKey<LongVersion>,
    long_bytes: usize,
}

#[derive(Debug, Clone, Copy)]
#[repr(C, packed(4))]
struct Winner {
    version: i64,
    seq: i64,
    form: VersionForm,
    is_deletion: bool,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum VersionForm {
    Null,
    Inline,
    Long,
}

#[derive(Debug)]
enum LongVersion {
    Number(i128),
    Text(Box<str>),
}

/// A row or deletion that competes for its key.
#[derive(Debug, Clone, Copy)]
pub(super) struct Candidate<'a> {
    pub(super) key: KeyHash,
    pub(super) version: Cell<'a>,
    pub(super) seq: i64,
    pub(super) is_deletion: bool,
}

impl LongVersion {
    fn cell(&self) -> Cell<'_> {
        match self {
            Self::Number(number) => Cell::Number(*number),
            Self::Text(text) => Cell::Text(text),
        }
    }

    fn bytes(&self) -> usize {
        match self {
            Self::Number(_) => KEY_BYTES,
            Self::Text(text) => KEY_BYTES + text.len(),
        }
    }
}

impl KeyMap {
    /// An empty map of the table-wide keys of the rows from the `_seq` `from` on.
    pub fn new(table: &TableSchema, from: i64) -> Self {
        Self {
            table: table.clone(),
            key: table.key.iter().map(ToString::to_string).collect(),
            seed: RandomState::new().hash_one(0_u8),
            from,
            winners: (0..PARTITIONS).map(|_| ByKey::default()).collect(),
            resets: ByKey::default(),
            long_versions: ByKey::default(),
            long_bytes: 0,
        }
    }

    /// Two empty maps with the same hashes, whose keys have the table's own scope.
    pub(super) fn scoped_pair(table: &TableSchema, from: i64) -> [Self; 2] {
        let mut first = Self::new(table, from);
        if !table.has_table_keys() {
            first.key.push(HIDDEN_COLUMNS[0].to_owned());
        }
        let second = Self {
            key: first.key.clone(),
            seed: first.seed,
            ..Self::new(table, from)
        };
        [first, second]
    }

    pub(super) fn table(&self) -> &TableSchema {
        &self.table
    }

    pub(super) fn first_seq(&self) -> i64 {
        self.from
    }

    /// Whether it is still valid for `table`: hashes and versions depend on the column types.
    pub(super) fn fits(&self, table: &TableSchema) -> bool {
        let types = |table: &TableSchema| -> Vec<ColumnType> {
            let names = table.key.iter().chain(&table.version);
            let columns = names.filter_map(|name| table.column(name.as_str()));
            columns.map(|column| column.column_type).collect()
        };
        table.has_table_keys()
            && table.ranking_rule() == self.table.ranking_rule()
            && types(table) == types(&self.table)
    }

    /// The estimated memory.
    pub(super) fn bytes(&self) -> usize {
        let keys: usize = self.winners.iter().map(ByKey::len).sum();
        (keys + self.resets.len()) * KEY_BYTES + self.long_bytes
    }

    /// # Errors
    /// As [`RowKeys::new`].
    pub(super) fn keys_of<'a>(&self, rows: &'a RecordBatch) -> Result<RowKeys<'a>> {
        let version = self.table.rank_column().map(|name| name.as_str());
        RowKeys::new(rows, &self.key, version, self.seed)
    }

    pub(super) fn is_reset(&self, row: &Candidate<'_>) -> bool {
        row.is_deletion && row.version == Cell::Null && self.table.rank_column().is_some()
    }

    /// Whether a reset or the key's winner outranks `row`.
    pub(super) fn outranks(&self, row: &Candidate<'_>) -> bool {
        let winner = self.winners[row.key.partition()].get(&row.key);
        let is_higher =
            |winner: &Winner| (self.version(row.key, winner), winner.seq) > (row.version, row.seq);
        self.resets.get(&row.key).is_some_and(|seq| *seq > row.seq) || winner.is_some_and(is_higher)
    }

    /// Adds a row. Returns the `_seq` of the row that is outranked as a result, which may be its
    /// own. Deletions are never returned: they are not in effect even if they win.
    pub(super) fn offer(&mut self, row: &Candidate<'_>) -> Option<i64> {
        if row.seq < self.from {
            return None;
        }
        let partition = row.key.partition();
        let loser = if self.is_reset(row) {
            let reset = self.resets.entry(row.key).or_default();
            *reset = row.seq.max(*reset);
            let winner_seq = self.winners[partition].get(&row.key)?.seq;
            if winner_seq > row.seq {
                return None;
            }
            self.set_long_version(row.key, None);
            self.winners[partition].remove(&row.key)
        } else if self.outranks(row) {
            return (!row.is_deletion).then_some(row.seq);
        } else {
            let winner = self.store_version(row);
            self.winners[partition].insert(row.key, winner)
        };
        let loser = loser.filter(|loser| !loser.is_deletion)?;
        Some(loser.seq)
    }

    fn store_version(&mut self, row: &Candidate<'_>) -> Winner {
        let (form, version, long) = match row.version {
            Cell::Null => (VersionForm::Null, 0, None),
            Cell::Text(text) => (VersionForm::Long, 0, Some(LongVersion::Text(text.into()))),
            Cell::Number(number) => match i64::try_from(number) {
                Ok(number) => (VersionForm::Inline, number, None),
                Err(_) => (VersionForm::Long, 0, Some(LongVersion::Number(number))),
            },
        };
        self.set_long_version(row.key, long);
        Winner {
            version,
            seq: row.seq,
            form,
            is_deletion: row.is_deletion,
        }
    }

    fn set_long_version(&mut self, key: KeyHash, version: Option<LongVersion>) {
        self.long_bytes += version.as_ref().map_or(0, LongVersion::bytes);
        let old = match version {
            Some(version) => self.long_versions.insert(key, version),
            None => self.long_versions.remove(&key),
        };
        self.long_bytes -= old.as_ref().map_or(0, LongVersion::bytes);
    }

    /// Replaces the `_seq` of the winners and resets of `keys`.
    pub(super) fn renumber(&mut self, keys: &[KeyHash], number: &dyn Fn(i64) -> i64) {
        for key in keys {
            if let Some(winner) = self.winners[key.partition()].get_mut(key) {
                winner.seq = number(winner.seq);
            }
            if let Some(reset) = self.resets.get_mut(key) {
                *reset = number(*reset);
            }
        }
    }

    fn version(&self, key: KeyHash, winner: &Winner) -> Cell<'_> {
        match winner.form {
            VersionForm::Null => Cell::Null,
            VersionForm::Inline => Cell::Number(i128::from(winner.version)),
            VersionForm::Long => self.long_versions[&key].cell(),
        }
    }

    /// The winning row or deletion of each key.
    pub(super) fn winners(&self) -> impl Iterator<Item = Candidate<'_>> {
        self.winners
            .iter()
            .flatten()
            .map(|(key, winner)| Candidate {
                key: *key,
                version: self.version(*key, winner),
                seq: winner.seq,
                is_deletion: winner.is_deletion,
            })
    }

    /// The winning version of a key, which is null after a reset. `None`: it was never offered.
    pub(super) fn version_of(&self, key: KeyHash) -> Option<Cell<'_>> {
        let winner = self.winners[key.partition()].get(&key);
        let reset = self.resets.contains_key(&key).then_some(Cell::Null);
        winner.map(|winner| self.version(key, winner)).or(reset)
    }
}
