//! The shard manifest: a stored object that describes a shard at its flushed index.
//!
//! Owns the format and the keys of a shard's objects. An object of kind `ShardManifest` with two
//! sections:
//!
//! | section | content |
//! | --- | --- |
//! | 0 | [`ShardManifest`] as bytes of `tagma_core::catalog::codec` |
//! | 1 | the people, as `LiveBitmap::encode` lays them out |
//!
//! A manifest never changes a result: loading it and replaying the rest of the journal gives the
//! same state as before.

use std::collections::BTreeMap;
use std::sync::Arc;

use bytes::Bytes;
use serde::{Deserialize, Serialize};
use tagma_core::catalog::codec;
use tagma_core::row_changes::HiddenRows;
use tagma_core::schema::{Name, TableSchema};
use tagma_core::{LogIndex, Ordinal, ShardEpoch, ShardId};
use tagma_engine::alive::LiveBitmap;
use tagma_sql::run::RunMeta;
use tagma_sql::tables::{Departed, Erased, Retracted};
use tagma_store::{Nonce, ObjectBuilder, ObjectKind, ObjectReader};

use super::deleted::DeletedTables;
use super::error::{Error, Result};
use super::purge_status::PurgeRecord;
use super::reread::Reread;
use super::state::{ShardState, TableState};

const OUTLINE: u64 = 0;
const PEOPLE: u64 = 1;

/// A shard's state at its flushed index, except for its set of people.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct ShardManifest {
    /// The shard.
    pub shard: ShardId,
    /// Epoch of the owner that wrote it.
    pub epoch: ShardEpoch,
    /// The manifest includes all entries up to this index.
    pub flushed: LogIndex,
    /// The number of ordinals assigned.
    pub ordinals: Ordinal,
    /// The tables that have had rows flushed, sorted by name.
    pub tables: Vec<TableManifest>,
    /// The objects that this and later manifests no longer use, oldest first. Cleanup deletes them
    /// once no reader of an older manifest is left.
    #[serde(default)]
    pub garbage: Vec<Garbage>,
    /// Rows that have moved to another person, and the index of each move.
    #[serde(default, skip_serializing_if = "nothing_left")]
    pub departed: Arc<Departed>,
    /// Rows of undone loads, and the index of each undo.
    #[serde(default, skip_serializing_if = "nothing_retracted")]
    pub retracted: Arc<Retracted>,
    /// Dead letters that were replayed, and the index of each replay.
    #[serde(default, skip_serializing_if = "nothing_reread")]
    pub reread: Arc<Reread>,
    /// No index before this one can be read: the rows of loads that were undone up to it are no
    /// longer in any run, and a purge may have dropped others.
    #[serde(default, skip_serializing_if = "nothing_cleared")]
    pub cleared: LogIndex,
    /// Tables that were deleted.
    #[serde(default, skip_serializing_if = "nothing_deleted")]
    pub deleted: Arc<DeletedTables>,
    /// Rows that are replaced or outranked, and deletion markers, by table.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub hidden: BTreeMap<Name, HiddenRows>,
    /// The erased people and rows, which exist at no index.
    #[serde(default, skip_serializing_if = "nothing_erased")]
    pub erased: Arc<Erased>,
    /// What purges have removed from its runs.
    #[serde(default, skip_serializing_if = "PurgeRecord::is_empty")]
    pub purge: PurgeRecord,
}

/// Omits the field if it is empty, so that such a manifest keeps its earlier encoding.
fn nothing_left(departed: &Departed) -> bool {
    departed.is_empty()
}

fn nothing_retracted(retracted: &Retracted) -> bool {
    retracted.is_empty()
}

fn nothing_erased(erased: &Erased) -> bool {
    erased.is_empty()
}

fn nothing_reread(reread: &Reread) -> bool {
    reread.is_empty()
}

fn nothing_deleted(deleted: &DeletedTables) -> bool {
    deleted.is_empty()
}

fn nothing_cleared(cleared: &LogIndex) -> bool {
    *cleared == LogIndex::ZERO
}

/// A table's runs.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct TableManifest {
    /// A schema that is wide enough for the rows of all its runs.
    pub schema: TableSchema,
    /// Its runs.
    pub runs: Vec<RunMeta>,
}

/// A run or a manifest that the shard no longer uses, and that awaits deletion.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Garbage {
    /// Its key.
    pub key: String,
    /// Bytes of the run in it; 0 for a manifest.
    pub bytes: u64,
    /// Flushed index of the first manifest without it.
    pub since: LogIndex,
    /// Whether a purge has completed since, so that it may hold erased data.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub precedes_purge: bool,
}

impl Garbage {
    /// An object that a manifest with the flushed index `since` no longer references.
    pub(super) fn new(key: String, bytes: u64, since: LogIndex) -> Self {
        Self {
            key,
            bytes,
            since,
            precedes_purge: false,
        }
    }
}

/// A manifest together with the shard's set of people.
#[derive(Debug, Clone)]
pub struct Checkpoint {
    /// Everything except the set of people.
    pub manifest: ShardManifest,
    /// The living people, as of the flushed index.
    pub people: LiveBitmap,
}

impl Checkpoint {
    /// The checkpoint of a shard that has applied no entries.
    pub fn empty(shard: ShardId, epoch: ShardEpoch) -> Self {
        let manifest = ShardManifest {
            shard,
            epoch,
            flushed: LogIndex::ZERO,
            ordinals: 0,
            tables: Vec::new(),
            garbage: Vec::new(),
            departed: Arc::default(),
            retracted: Arc::default(),
            reread: Arc::default(),
            cleared: LogIndex::ZERO,
            deleted: Arc::default(),
            hidden: BTreeMap::new(),
            erased: Arc::default(),
            purge: PurgeRecord::default(),
        };
        Self {
            manifest,
            people: LiveBitmap::new(),
        }
    }

    /// Encodes the checkpoint as a store object.
    pub fn encode(&self, nonce: Nonce) -> Bytes {
        let mut object = ObjectBuilder::new(ObjectKind::ShardManifest, nonce);
        object.section(OUTLINE, codec::encode(&self.manifest));
        object.section(PEOPLE, self.people.encode());
        object.finish()
    }

    /// Verifies and decodes `object`, the manifest of `shard` that is stored under `key`.
    ///
    /// # Errors
    /// Corrupt if the object is corrupt or belongs to another shard; Incompatible for a newer
    /// format.
    pub fn decode(shard: ShardId, object: Bytes, key: &str) -> Result<Self> {
        let reader = ObjectReader::parse(object, ObjectKind::ShardManifest, key)?;
        let outline = reader.section(OUTLINE)?;
        let manifest: ShardManifest =
            codec::decode(&outline, "shard manifest").map_err(|source| Error::Manifest {
                key: key.to_owned(),
                source,
            })?;
        if manifest.shard != shard {
            return Err(Error::ForeignManifest {
                key: key.to_owned(),
                shard: manifest.shard,
            });
        }
        let people = LiveBitmap::decode(&reader.section(PEOPLE)?, key)?;
        Ok(Self { manifest, people })
    }

    /// Encodes a successor of this manifest, whose key is `key`, without the runs in the object
    /// `lost`. Returns the successor's key and content.
    pub fn encode_without(
        mut self,
        key: &str,
        lost: &str,
        epoch: ShardEpoch,
        nonce: Nonce,
    ) -> (String, Bytes) {
        let manifest = &mut self.manifest;
        let flushed = manifest.flushed;
        manifest.epoch = epoch;
        for table in &mut manifest.tables {
            table.runs.retain(|run| run.key != lost);
        }
        let garbage = [key, lost].map(|key| Garbage::new(key.to_owned(), 0, flushed));
        manifest.garbage.extend(garbage);
        (self.key(nonce), self.encode(nonce))
    }

    /// The key to store it under.
    pub fn key(&self, nonce: Nonce) -> String {
        let manifest = &self.manifest;
        manifest_key(manifest.shard, manifest.epoch, manifest.flushed, nonce)
    }

    /// The checkpoint of another shard that has followed the same journal and never had a person.
    /// Also returns the objects that must be copied for it, each with the key of its copy.
    pub fn without_people(
        self,
        shard: ShardId,
        epoch: ShardEpoch,
    ) -> (Self, BTreeMap<String, String>) {
        let source = self.manifest;
        let mut tables = source.tables;
        tables.retain(|table| !table.schema.kind.is_of_people());
        let mut copies = BTreeMap::new();
        for run in tables.iter_mut().flat_map(|table| &mut table.runs) {
            // The name stays, because it ends with the nonce in the object's header.
            let name = run.key.rsplit('/').next().unwrap_or_default();
            let copy = format!("{}/{epoch}/{name}", shard.object_prefix());
            copies.insert(std::mem::replace(&mut run.key, copy.clone()), copy);
        }
        let manifest = ShardManifest {
            shard,
            epoch,
            flushed: source.flushed,
            ordinals: 0,
            tables,
            garbage: Vec::new(),
            departed: Arc::default(),
            retracted: source.retracted,
            reread: Arc::default(),
            cleared: source.cleared,
            deleted: source.deleted,
            hidden: source.hidden,
            erased: Arc::new(source.erased.without_own_people()),
            purge: PurgeRecord {
                bytes: 0,
                ..source.purge
            },
        };
        let mut people = LiveBitmap::new();
        people.fold(self.people.floor());
        (Self { manifest, people }, copies)
    }

    /// The state at the flushed index.
    pub fn state(&self) -> ShardState {
        let tables = self.manifest.tables.iter().map(|table| {
            let state = TableState {
                hot: Vec::new(),
                runs: table.runs.iter().cloned().map(Arc::new).collect(),
            };
            (table.schema.name.clone(), Arc::new(state))
        });
        let mut people = self.people.clone();
        people.fold(self.manifest.cleared);
        ShardState {
            applied: self.manifest.flushed,
            flushed: self.manifest.flushed,
            people,
            departed: Arc::clone(&self.manifest.departed),
            retracted: Arc::clone(&self.manifest.retracted),
            reread: Arc::clone(&self.manifest.reread),
            deleted: Arc::clone(&self.manifest.deleted),
            hidden: Arc::new(self.manifest.hidden.clone()),
            erased: Arc::clone(&self.manifest.erased),
            purge: self.manifest.purge,
            ordinals: self.manifest.ordinals,
            unflushed: 0,
            tables: tables.collect::<BTreeMap<_, _>>(),
        }
    }
}

impl ShardManifest {
    /// The rows of a table that are replaced, outranked or expired, and its deletion markers.
    pub fn hidden_rows(&self, table: &Name) -> HiddenRows {
        self.hidden.get(table).cloned().unwrap_or_default()
    }

    /// The keys of the objects that contain its runs. Several runs may share one object.
    pub fn run_keys(&self) -> impl Iterator<Item = &str> {
        let runs = self.tables.iter().flat_map(|table| &table.runs);
        runs.map(|run| run.key.as_str())
    }

    /// The table's entry, which is added if it is missing. It keeps the widest schema with which
    /// any run was written, as a compaction needs.
    pub fn table_mut(&mut self, schema: &TableSchema) -> &mut TableManifest {
        let found = self
            .tables
            .binary_search_by(|t| t.schema.name.cmp(&schema.name));
        let at = found.unwrap_or_else(|at| {
            let table = TableManifest {
                schema: schema.clone(),
                runs: Vec::new(),
            };
            self.tables.insert(at, table);
            at
        });
        let table = &mut self.tables[at];
        if schema.covers(&table.schema) {
            table.schema = schema.clone();
        }
        table
    }
}

/// Key of a manifest.
pub(super) fn manifest_key(
    shard: ShardId,
    epoch: ShardEpoch,
    flushed: LogIndex,
    nonce: Nonce,
) -> String {
    let folder = shard.object_prefix();
    let flushed = flushed.0;
    format!("{folder}/{epoch}/manifest-{flushed:020}-{nonce}")
}

/// The key of a run, made unique by the nonce. It omits the characters of the table's name that
/// some stores do not accept.
pub(super) fn run_key(
    (shard, epoch): (ShardId, ShardEpoch),
    table: &Name,
    flushed: LogIndex,
    nonce: Nonce,
) -> String {
    let plain = |c: &char| c.is_ascii_alphanumeric() || *c == '_';
    let table: String = table.as_str().chars().filter(plain).collect();
    let folder = shard.object_prefix();
    let flushed = flushed.0;
    format!("{folder}/{epoch}/run-{table}-{flushed:020}-{nonce}")
}

#[cfg(test)]
mod tests;
