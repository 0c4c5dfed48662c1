//! The published key files of tables with table-wide keys, and when they are outdated (ADR 127).

use serde::{Deserialize, Serialize};

use super::{change_people::PeopleOperation, command::Command, objects::ObjectRef, state::Catalog};
use crate::{
    id::LogIndex,
    schema::{ColumnType, Name, TableSchema},
};

/// The feature level from which key files are published.
pub const KEY_FILES_LEVEL: u32 = 7;

/// The prefix of the key files in the store, and of each table's record that lists them.
pub const KEYS_PREFIX: &str = "keys/";

/// The key of a record that changes whenever one under [`KEYS_PREFIX`] does. A key file's object
/// key has the revision that its publication expects, so an abandoned upload is recognizable.
pub const KEYS_REVISION_KEY: &str = "key-files";

/// Describes a checkpoint of a table's key map. It is the body of the table's record.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct KeyHeader {
    /// The seed of its key hashes.
    pub seed: u64,
    /// The number of distinct keys.
    pub keys: u64,
    /// The checkpoint includes the rows of exactly the log entries up to this index.
    pub index: LogIndex,
    /// The index at which the key map was built from the shards. Keys removed later stay in it.
    pub scanned: LogIndex,
    /// The time of `scanned`, in UTC microseconds.
    pub scanned_us: i64,
    /// The number of key files in each generation, newest first.
    pub generations: Vec<usize>,
    /// For a parent table, the index through which the origin (first OneID) and the time stored
    /// with each key are current. `None`: they are not stored.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub places: Option<LogIndex>,
}

/// A checkpoint of a key map in the store.
#[derive(Debug, Clone)]
pub struct PublishedKeys {
    /// The table.
    pub table: Name,
    /// Its description.
    pub header: KeyHeader,
    /// Its files, in order.
    pub objects: Vec<ObjectRef>,
}

impl TableSchema {
    /// Whether `other` has table-wide keys that are hashed and ranked like this table's.
    pub fn shares_key_map(&self, other: &Self) -> bool {
        let types = |table: &Self| -> Vec<ColumnType> {
            let names = table.key.iter().chain(&table.version);
            let columns = names.filter_map(|name| table.column(name.as_str()));
            columns.map(|column| column.column_type).collect()
        };
        other.has_table_keys()
            && other.ranking_rule() == self.ranking_rule()
            && types(other) == types(self)
    }
}

impl Catalog {
    /// All published checkpoints of key maps, including outdated ones.
    pub fn published_keys(&self) -> Vec<PublishedKeys> {
        let records = self.records_under(KEYS_PREFIX);
        Vec::from_iter(records.filter_map(|(table, record)| {
            Some(PublishedKeys {
                table: Name::new(table).ok()?,
                header: serde_json::from_str(&record.body).ok()?,
                objects: record.objects.iter().cloned().collect(),
            })
        }))
    }

    /// The revision of the record [`KEYS_REVISION_KEY`]; `None` if it does not exist.
    pub fn keys_revision(&self) -> Option<LogIndex> {
        Some(self.records.get(KEYS_REVISION_KEY)?.revision)
    }

    /// Whether a table's current key map can be built from that at `index`, by adding later rows.
    pub fn keys_continue_from(&self, table: &Name, index: LogIndex) -> bool {
        let Some(history) = self.tables.get(table) else {
            return false;
        };
        let Some(then) = history.at(index).filter(|then| then.has_table_keys()) else {
            return false;
        };
        let mut later = history.iter().filter(|(from, _)| *from > index);
        later.all(|(_, schema)| schema.is_some_and(|schema| then.shares_key_map(schema)))
            && self.reranked.get(table).is_none_or(|last| *last <= index)
    }

    /// Records in `reranked` the tables whose key files an accepted command outdates, because it
    /// adds or removes rows with an old `_seq`.
    pub(super) fn record_reranked(&mut self, index: LogIndex, command: &Command) {
        if self.level < KEY_FILES_LEVEL {
            return;
        }
        let tables: Vec<Name> = match command {
            Command::Batch(batch) if !batch.replays.is_empty() => {
                batch.tables.iter().map(|rows| rows.table.clone()).collect()
            }
            Command::ChangePeople(change) => match &change.operation {
                Some(PeopleOperation::Replace(replacement)) => vec![replacement.table.clone()],
                // A covered row ranks as before, but the key map also marks it as deleted, for
                // its children and against a late copy of a guest's row.
                Some(PeopleOperation::Cover { table, coverage })
                    if coverage.deleted > 0
                        && (!self.children_of(table, index).is_empty()
                            || self
                                .table_at(table.as_str(), index)
                                .is_some_and(TableSchema::has_regrouped_guests)) =>
                {
                    vec![table.clone()]
                }
                Some(PeopleOperation::Retract { load }) => {
                    let load = self.producers.get(load).and_then(|one| one.load.as_ref());
                    Vec::from_iter(load.map(|load| load.table.clone()))
                }
                _ => return,
            },
            // Lower feature levels record nothing, so treat every table as outdated.
            Command::RaiseLevel { .. } => self.tables.keys().cloned().collect(),
            _ => return,
        };
        for table in tables {
            let schema = self.table_at(table.as_str(), index);
            if schema.is_some_and(TableSchema::has_table_keys) {
                self.reranked.insert(table, index);
            }
        }
    }
}
