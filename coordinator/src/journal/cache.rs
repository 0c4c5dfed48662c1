//! A cache of the newest journal objects, so that readers need the store only to catch up.

use std::{collections::BTreeMap, ops::Bound};

use bytes::Bytes;
use parking_lot::Mutex;
use tagma_core::{
    ErrorKind, LogIndex,
    catalog::{Catalog, JournalRef, SectionRef},
};
use tagma_journal::{JournalObject, ObjectLayout, decompress, is_compressed};
use tagma_store::Store;

use super::downloads::Downloads;
use crate::error::{Error, Result};

/// Reads sections of journal objects, from memory if they are cached and otherwise from the store.
#[derive(Debug)]
pub(crate) struct JournalCache {
    store: Store,
    recent: Mutex<Recent>,
    /// Objects that were downloaded whole, such as those that another coordinator has written.
    downloads: Downloads,
}

#[derive(Debug, Default)]
struct Recent {
    /// The objects by key. Keys sort in log order.
    objects: BTreeMap<String, CachedObject>,
    bytes: usize,
    capacity: usize,
}

/// An object before compression, so that up-to-date readers cause no decompression.
#[derive(Debug)]
struct CachedObject {
    plain: JournalObject,
    /// The layout in the store, which the log entry refers to.
    stored: ObjectLayout,
}

impl JournalCache {
    /// An empty cache over `store` that holds at most `capacity` bytes.
    pub(crate) fn with_capacity(store: Store, capacity: usize) -> Self {
        let recent = Mutex::new(Recent {
            capacity,
            ..Recent::default()
        });
        Self {
            store,
            recent,
            downloads: Downloads::new(),
        }
    }

    /// An empty cache over `store` without a size limit.
    #[cfg(test)]
    pub(crate) fn new(store: Store) -> Self {
        Self::with_capacity(store, usize::MAX)
    }

    /// Bytes of the objects in memory.
    pub(crate) fn bytes(&self) -> usize {
        self.downloads.bytes() + self.recent.lock().bytes
    }

    /// Caches an uncompressed object, which is durable with the layout `stored`.
    pub(crate) fn remember(&self, plain: JournalObject, stored: ObjectLayout) {
        self.recent.lock().insert(CachedObject { plain, stored });
    }

    /// Evicts the objects of the entries up to `read`. Objects that are not committed yet stay.
    pub(crate) fn evict_through(&self, catalog: &Catalog, read: LogIndex) {
        let after = (Bound::Excluded(read), Bound::Unbounded);
        let unread = catalog.journal.range(after).next();
        let unread = unread.map(|(_, entry)| &entry.object.key);
        self.downloads.evict_before(unread);
        let mut recent = self.recent.lock();
        recent.objects.retain(|key, object| {
            object.stored.chain > catalog.chain || unread.is_some_and(|unread| key >= unread)
        });
        let left = recent.objects.values();
        recent.bytes = left.map(|one| one.plain.bytes.len()).sum();
    }

    /// Reads one section of an entry's object, verified and uncompressed.
    ///
    /// # Errors
    /// Corrupt where the bytes are not those of the entry; NotFound where the object is gone.
    pub(crate) async fn section(&self, journal: &JournalRef, part: &SectionRef) -> Result<Bytes> {
        Ok(self.section_with_crc(journal, part).await?.0)
    }

    /// [`JournalCache::section`] and its CRC-32C, for a worker to verify.
    pub(super) async fn section_with_crc(
        &self,
        journal: &JournalRef,
        part: &SectionRef,
    ) -> Result<(Bytes, u32)> {
        let key = &journal.object.key;
        let cached = self.recent.lock().section(key, part);
        if let Some(cached) = cached {
            return Ok(cached);
        }
        let wanted = tagma_store::SectionRef {
            offset: part.offset,
            length: part.length,
            crc: part.crc32c,
        };
        let free = self.recent.lock().free_bytes();
        let stored = self
            .downloads
            .section(&self.store, &journal.object, &wanted, free)
            .await?;
        if !is_compressed(&stored) {
            return Ok((stored, part.crc32c));
        }
        let key = key.clone();
        let decompressed = tokio::task::spawn_blocking(move || {
            let plain = decompress(&stored, &key)?;
            let crc = crc32c::crc32c(&plain);
            Ok((Bytes::from(plain), crc))
        });
        let decompressed = decompressed.await;
        decompressed.map_err(|error| Error::wrap(ErrorKind::Internal, &error))?
    }
}

impl Recent {
    fn free_bytes(&self) -> usize {
        self.capacity.saturating_sub(self.bytes)
    }

    fn insert(&mut self, object: CachedObject) {
        self.bytes += object.plain.bytes.len();
        let key = object.stored.object.key.clone();
        self.objects.insert(key, object);
        while self.bytes > self.capacity {
            let Some((_, oldest)) = self.objects.pop_first() else {
                return;
            };
            self.bytes -= oldest.plain.bytes.len();
        }
    }

    fn section(&self, key: &str, part: &SectionRef) -> Option<(Bytes, u32)> {
        let CachedObject { plain, stored } = self.objects.get(key)?;
        plain.find_section(stored, part)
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
        let shards = [(ShardId::new(1).expect("a shard"), b"rows".to_vec())];
        let mut catalog = Catalog::default();
        for chain in 1..=4 {
            let object = JournalObject::of_sections((Term(1), chain), &shards, &[]);
            let layout = object.layout.clone();
            cache.remember(object, layout.clone());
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
