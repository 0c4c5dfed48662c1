//! Journal objects that are downloaded whole, so that one request serves all of their sections.

use std::{collections::BTreeMap, time::Duration};

use bytes::Bytes;
use futures::{
    FutureExt,
    future::{BoxFuture, Shared},
};
use parking_lot::Mutex;
use tagma_cache::WeightedCache;
use tagma_core::catalog::ObjectRef;
use tagma_store::{Result, SectionRef, Store, verify_section};
use tokio::time::Instant;

/// The minimum time for which a download stays in memory. It serves shards that are still opening,
/// and so do not count as readers of the journal yet.
const LIFETIME_MIN: Duration = Duration::from_secs(1);

/// The number of downloaded objects whose keys are remembered.
const KEYS_MAX: usize = 8_192;

/// A shared future of an object's bytes, which yields `None` if the download fails.
type Content = Shared<BoxFuture<'static, Option<Bytes>>>;

/// The objects that are in memory or being downloaded.
#[derive(Debug)]
pub(super) struct Downloads {
    objects: Mutex<BTreeMap<String, Download>>,
    /// Keys that were downloaded before. After eviction, a reader requests only its section.
    downloaded: WeightedCache<String, ()>,
}

#[derive(Debug)]
struct Download {
    content: Content,
    bytes: usize,
    started: Instant,
}

impl Downloads {
    pub(super) fn new() -> Self {
        Self {
            objects: Mutex::default(),
            downloaded: WeightedCache::new(KEYS_MAX),
        }
    }

    pub(super) fn bytes(&self) -> usize {
        self.objects.lock().values().map(|one| one.bytes).sum()
    }

    /// Evicts the objects before the key `unread`, or all if it is `None`, except those younger
    /// than [`LIFETIME_MIN`].
    pub(super) fn evict_before(&self, unread: Option<&String>) {
        self.objects.lock().retain(|key, one| {
            one.started.elapsed() < LIFETIME_MIN || unread.is_some_and(|unread| key >= unread)
        });
    }

    /// Reads and verifies a section. From a bucket, the whole object is downloaded once, if all
    /// downloads then fit in `capacity` bytes.
    pub(super) async fn section(
        &self,
        store: &Store,
        object: &ObjectRef,
        section: &SectionRef,
        capacity: usize,
    ) -> Result<Bytes> {
        let key = &object.key;
        if store.folder().is_none()
            && let Some(download) = self.find_or_start(store, object, capacity)
            && let Some(content) = download.await
        {
            let range = section.offset as usize..section.range().end as usize;
            // A slice would keep the whole object in memory after its eviction.
            let bytes = Bytes::copy_from_slice(content.get(range).unwrap_or_default());
            // If the downloaded copy is corrupt, read the store, which may have been repaired
            // since.
            if let Ok(bytes) = verify_section(bytes, section, key) {
                return Ok(bytes);
            }
        }
        store.read_section(key, section).await
    }

    fn find_or_start(&self, store: &Store, object: &ObjectRef, capacity: usize) -> Option<Content> {
        let mut objects = self.objects.lock();
        if let Some(download) = objects.get(&object.key) {
            return Some(download.content.clone());
        }
        let bytes = object.bytes as usize;
        let used: usize = objects.values().map(|one| one.bytes).sum();
        if used + bytes > capacity || self.downloaded.get(&object.key).is_some() {
            return None;
        }
        let store = store.clone();
        let key = object.key.clone();
        // Download in a task: a slow worker does not poll its stream, and would block other
        // readers.
        let task = tokio::spawn(async move { store.read(&key).await.ok() });
        let content = task.map(|joined| joined.ok().flatten()).boxed().shared();
        let download = Download {
            content: content.clone(),
            bytes,
            started: Instant::now(),
        };
        self.downloaded.insert(object.key.clone(), (), 1);
        objects.insert(object.key.clone(), download);
        Some(content)
    }
}
