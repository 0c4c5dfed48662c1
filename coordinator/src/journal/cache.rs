//! The newest journal objects in memory, so that followers read the store only to catch up.

use std::{collections::BTreeMap, ops::Bound};

use bytes::Bytes;
use parking_lot::Mutex;
use tagma_core::{
    LogIndex,
    catalog::{Catalog, JournalRef, SectionRef},
};
use tagma_store::Store;

use super::JournalObject;
use crate::error::Result;

/// Journal objects by key: those that a follower has yet to read in memory, all in the store.
#[derive(Debug)]
pub(crate) struct JournalCache {
    store: Store,
    recent: Mutex<Recent>,
}

#[derive(Debug, Default)]
struct Recent {
    /// Keys sort in the order of the log.
    objects: BTreeMap<String, JournalObject>,
    bytes: usize,
    capacity: usize,
}

impl JournalCache {
    /// An empty cache over `store` that holds at most `capacity` bytes.
    pub(crate) fn with_capacity(store: Store, capacity: usize) -> Self {
        let recent = Mutex::new(Recent {
            capacity,
            ..Recent::default()
        });
        Self { store, recent }
    }

    /// An empty cache over `store` without a size limit.
    #[cfg(test)]
    pub(crate) fn new(store: Store) -> Self {
        Self::with_capacity(store, usize::MAX)
    }

    /// Bytes of the objects in memory.
    pub(crate) fn bytes(&self) -> usize {
        self.recent.lock().bytes
    }

    /// Caches an object that is durable.
    pub(crate) fn remember(&self, object: JournalObject) {
        self.recent.lock().insert(object);
    }

    /// Evicts the objects of the entries up to `read`. Objects that are not committed yet stay.
    pub(crate) fn evict_through(&self, catalog: &Catalog, read: LogIndex) {
        let after = (Bound::Excluded(read), Bound::Unbounded);
        let unread = catalog.journal.range(after).next();
        let unread = unread.map(|(_, entry)| &entry.object.key);
        let mut recent = self.recent.lock();
        recent.objects.retain(|key, object| {
            object.layout.chain > catalog.chain || unread.is_some_and(|unread| key >= unread)
        });
        recent.bytes = recent.objects.values().map(|one| one.bytes.len()).sum();
    }

    /// One section, its checksum verified.
    ///
    /// # Errors
    /// Corrupt where the bytes are not those of the entry; NotFound where the object is gone.
    pub(crate) async fn section(&self, journal: &JournalRef, part: &SectionRef) -> Result<Bytes> {
        let key = &journal.object.key;
        let wanted = tagma_store::SectionRef {
            offset: part.offset,
            length: part.length,
            crc: part.crc32c,
        };
        let held = self.recent.lock().slice(key, part);
        match held {
            Some(bytes) => Ok(tagma_store::verify_section(bytes, &wanted, key)?),
            None => Ok(self.store.read_section(key, &wanted).await?),
        }
    }
}

impl Recent {
    fn insert(&mut self, object: JournalObject) {
        self.bytes += object.bytes.len();
        self.objects
            .insert(object.layout.object.key.clone(), object);
        while self.bytes > self.capacity {
            let Some((_, oldest)) = self.objects.pop_first() else {
                return;
            };
            self.bytes -= oldest.bytes.len();
        }
    }

    fn slice(&self, key: &str, part: &SectionRef) -> Option<Bytes> {
        let object = &self.objects.get(key)?.bytes;
        let end = part.offset.checked_add(part.length)?;
        let range = usize::try_from(part.offset).ok()?..usize::try_from(end).ok()?;
        (range.end <= object.len()).then(|| object.slice(range))
    }
}

#[cfg(test)]
mod tests {
    use tagma_core::{ShardId, Term};

    use super::*;

    #[test]
    fn only_committed_objects_that_were_read_are_evicted() {
        let folder = tempfile::tempdir().expect("a directory");
        let cache = JournalCache::new(Store::open_local(folder.path()).expect("a store"));
        let shards = [(ShardId::new(1).expect("a shard"), vec![b"rows"])];
        let mut catalog = Catalog::default();
        for chain in 1..=4 {
            let object = JournalObject::of_pieces((Term(1), chain), &shards, &[]);
            let layout = object.layout.clone();
            cache.remember(object);
            let entry = JournalRef {
                object: layout.object,
                nonce: layout.nonce.0,
                sections: layout.sections,
                identity: None,
                stamp: 0,
                brings_rows_only: true,
            };
            // The first entry is truncated, and the last is not committed.
            if (2..=3).contains(&chain) {
                catalog.journal.insert(LogIndex(chain * 10), entry);
                catalog.chain = chain;
            }
        }
        let each = cache.bytes() / 4;
        for (read, objects) in [(19, 3), (20, 2), (29, 2), (30, 1), (99, 1)] {
            cache.evict_through(&catalog, LogIndex(read));
            assert_eq!(cache.bytes(), objects * each, "read through {read}");
        }
    }
}
