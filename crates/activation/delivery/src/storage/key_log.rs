//! A map from address hashes to values, held in memory and stored as a log of changes.
//!
//! Each object is a list of (hash, value or nil), and later objects win. The first `base` objects
//! are full; the small ones after them are combined when there are many.

use std::collections::{BTreeSet, HashMap};

use parking_lot::{MappedRwLockReadGuard, RwLock, RwLockReadGuard};
use serde::{Deserialize, Serialize, Serializer, de::DeserializeOwned};

use super::RecordWriter;
use crate::{Host, Result, codec};

const OBJECT_ENTRIES: usize = 100_000;
const TAIL_OBJECTS_MAX: usize = 32;

/// The first 64 bits of an address's keyed hash. Bytes, so that maps of them need no padding.
#[derive(
    Debug, Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize,
)]
#[serde(from = "u64", into = "u64")]
pub(crate) struct AddressHash(pub(crate) [u8; 8]);

impl From<u64> for AddressHash {
    fn from(number: u64) -> Self {
        Self(number.to_be_bytes())
    }
}

impl From<AddressHash> for u64 {
    fn from(hash: AddressHash) -> Self {
        Self::from_be_bytes(hash.0)
    }
}

#[derive(Default, Serialize, Deserialize)]
struct Body {
    base: usize,
}

/// How a [`MapLog`] holds its values in memory.
pub(crate) trait KeyMap: Default {
    type Value: DeserializeOwned;

    /// `None` removes the value.
    fn set(&mut self, key: AddressHash, value: Option<Self::Value>);
    fn value(&self, key: AddressHash) -> Option<impl Serialize>;
    fn count(&self) -> usize;
    fn all_keys(&self) -> Vec<AddressHash>;
}

impl<V: Serialize + DeserializeOwned> KeyMap for HashMap<AddressHash, V> {
    type Value = V;

    fn set(&mut self, key: AddressHash, value: Option<V>) {
        match value {
            Some(value) => self.insert(key, value),
            None => self.remove(&key),
        };
    }

    fn value(&self, key: AddressHash) -> Option<impl Serialize> {
        self.get(&key)
    }

    fn count(&self) -> usize {
        self.len()
    }

    fn all_keys(&self) -> Vec<AddressHash> {
        self.keys().copied().collect()
    }
}

/// Changes take effect in memory at once, and are durable after [`Self::save`].
pub(crate) struct MapLog<M> {
    memory: RwLock<Memory<M>>,
    stored: tokio::sync::Mutex<Stored>,
}

pub(crate) type KeyLog<V> = MapLog<HashMap<AddressHash, V>>;

struct Memory<M> {
    values: M,
    changed: Vec<AddressHash>,
}

/// The content of one object. Each value is encoded before the next one is read.
struct Entries<'a, M> {
    values: &'a M,
    keys: &'a [AddressHash],
}

impl<M: KeyMap> Serialize for Entries<'_, M> {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.collect_seq(self.keys.iter().map(|key| (key, self.values.value(*key))))
    }
}

struct Stored {
    writer: RecordWriter,
    base: usize,
    base_entries: usize,
    tail_keys: BTreeSet<AddressHash>,
    /// Whether the objects are known to hold no replaced or removed value.
    is_compact: bool,
    /// Changes that a save has taken on but not yet prepared.
    unsaved: BTreeSet<AddressHash>,
}

impl<V: Serialize + DeserializeOwned> KeyLog<V> {
    /// Replaces a value by a function of it. `None` stands for no value.
    pub(crate) fn update(&self, hash: AddressHash, change: impl FnOnce(Option<V>) -> Option<V>) {
        let mut memory = self.memory.write();
        let value = change(memory.values.remove(&hash));
        memory.values.set(hash, value);
        memory.changed.push(hash);
    }
}

impl<M: KeyMap> MapLog<M> {
    pub(crate) async fn load(host: &dyn Host, key: String) -> Result<Self> {
        let record = host.record(&key);
        Self::load_record(host, key, record).await
    }

    /// The map as `record`, which may have been replaced since, describes it.
    pub(crate) async fn load_record(
        host: &dyn Host,
        key: String,
        record: Option<tagma_core::catalog::Record>,
    ) -> Result<Self> {
        let body: Option<Body> = record.as_ref().map(codec::from_record).transpose()?;
        let base = body.unwrap_or_default().base;
        let writer = RecordWriter::new(key, record.as_ref());
        let (mut values, mut tail_keys, mut base_entries) = (M::default(), BTreeSet::new(), 0);
        let mut entries = 0;
        for (index, object) in writer.objects().iter().enumerate() {
            let changes: Vec<(AddressHash, Option<M::Value>)> = codec::load(host, object).await?;
            entries += changes.len();
            if index < base {
                base_entries += changes.len();
            } else {
                tail_keys.extend(changes.iter().map(|change| change.0));
            }
            for (hash, value) in changes {
                values.set(hash, value);
            }
        }
        let (changed, unsaved) = (Vec::new(), BTreeSet::new());
        let stored = Stored {
            writer,
            base,
            base_entries,
            tail_keys,
            is_compact: entries == values.count(),
            unsaved,
        };
        Ok(Self {
            memory: RwLock::new(Memory { values, changed }),
            stored: stored.into(),
        })
    }

    pub(crate) fn values(&self) -> MappedRwLockReadGuard<'_, M> {
        RwLockReadGuard::map(self.memory.read(), |memory| &memory.values)
    }

    /// `None` removes the value.
    pub(crate) fn set(&self, hash: AddressHash, value: Option<M::Value>) {
        let mut memory = self.memory.write();
        memory.values.set(hash, value);
        memory.changed.push(hash);
    }

    /// Makes all earlier changes durable. Concurrent callers share a commit.
    pub(crate) async fn save(&self, host: &dyn Host) -> Result<()> {
        self.write(host, false).await.map(drop)
    }

    /// As [`Self::save`], and keeps no replaced or removed value. Returns whether it wrote.
    pub(crate) async fn compact(&self, host: &dyn Host) -> Result<bool> {
        self.write(host, true).await
    }

    async fn write(&self, host: &dyn Host, must_rewrite: bool) -> Result<bool> {
        let stored = &mut *self.stored.lock().await;
        stored.writer.flush(host).await?;
        let changed = std::mem::take(&mut self.memory.write().changed);
        stored.unsaved.extend(changed);
        if stored.unsaved.is_empty() && (stored.is_compact || !must_rewrite) {
            return Ok(false);
        }
        let mut objects = stored.writer.objects().to_vec();
        let compacts = must_rewrite
            || objects.len().saturating_sub(stored.base) >= TAIL_OBJECTS_MAX
            || stored.tail_keys.len() + stored.unsaved.len() >= OBJECT_ENTRIES;
        let rewrites =
            must_rewrite || (compacts && stored.base_entries > 2 * self.values().count());
        let keys: Vec<AddressHash> = if rewrites {
            objects.clear();
            self.values().all_keys()
        } else if compacts {
            objects.truncate(stored.base);
            stored.tail_keys.union(&stored.unsaved).copied().collect()
        } else {
            stored.unsaved.iter().copied().collect()
        };
        let kept = objects.len();
        for keys in keys.chunks(OBJECT_ENTRIES) {
            objects.push(host.put(self.encode(keys)).await?);
        }
        let mut promoted = 0;
        if compacts {
            stored.base = kept + keys.len() / OBJECT_ENTRIES;
            promoted = keys.len() - keys.len() % OBJECT_ENTRIES;
            stored.base_entries = promoted + if rewrites { 0 } else { stored.base_entries };
            stored.tail_keys.clear();
        }
        stored.tail_keys.extend(&keys[promoted..]);
        stored.unsaved.clear();
        stored.is_compact = rewrites;
        stored
            .writer
            .prepare(&Body { base: stored.base }, objects, Vec::new());
        stored.writer.flush(host).await.map(|()| true)
    }

    fn encode(&self, keys: &[AddressHash]) -> bytes::Bytes {
        let values = &*self.values();
        codec::encode(&Entries { values, keys })
    }
}
