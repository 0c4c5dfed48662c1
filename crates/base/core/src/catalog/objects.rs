//! References to immutable objects and sections of them.

use serde::{Deserialize, Serialize};

use crate::id::LogIndex;

/// A whole object in the store.
#[derive(Debug, Clone, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct ObjectRef {
    /// Its key.
    pub key: String,
    /// Its size in bytes.
    pub bytes: u64,
}

/// A checksummed part of an object.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct SectionRef {
    /// The offset of its first byte in the object.
    pub offset: u64,
    /// Its length in bytes.
    pub length: u64,
    /// CRC-32C of the bytes.
    pub crc32c: u32,
}

/// A reference to a shard's manifest, which lists its runs and people as of an index.
#[derive(Debug, Clone, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct ManifestRef {
    /// The manifest object.
    pub object: ObjectRef,
    /// The manifest includes all log entries up to this index.
    pub flushed: LogIndex,
}

/// A published identity checkpoint.
#[derive(Debug, Clone, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct CheckpointRef {
    /// The object that lists the map files.
    pub object: ObjectRef,
    /// The map files include all log entries up to this index.
    pub index: LogIndex,
    /// The key prefixes of earlier checkpoints whose map files this one reuses.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub older: Vec<String>,
}

impl CheckpointRef {
    /// The key prefix of the object and of the map files that were written with it.
    pub fn folder(&self) -> &str {
        let key = &self.object.key;
        key.rsplit_once('/').map_or(key, |(folder, _)| folder)
    }

    /// Whether the checkpoint uses objects under the prefix `folder`.
    pub fn reads(&self, folder: &str) -> bool {
        self.folder() == folder || self.older.iter().any(|older| older == folder)
    }
}
