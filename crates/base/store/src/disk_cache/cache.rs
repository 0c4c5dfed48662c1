//! `DiskCache`: reads through the cache, its size limit, and the removal of deleted objects.

use std::collections::BTreeSet;
use std::fs::{self, File};
use std::ops::Range;
use std::os::unix::fs::FileExt;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::Ordering::SeqCst;
use std::{fmt, io};

use bytes::Bytes;
use parking_lot::Mutex;
use tokio::task::spawn_blocking;

use super::extent::{BLOCK_BYTES, Extent, Usage, punch_hole};
use super::index::Index;
use crate::{Result, Store, free_space};

/// Free disk space that the cache leaves to the Raft log and to queries that spill.
const KEEP_FREE_BYTES: u64 = 1 << 30;

/// The maximum length of the sparse cache file. Positions are never reused, so a new file is
/// started before a file system's size limit is reached.
const FILE_BYTES_MAX: u64 = 1 << 40;

/// A size-limited cache of ranges of immutable objects. Clones share it.
#[derive(Clone)]
pub struct DiskCache(Arc<Shared>);

struct Shared {
    directory: PathBuf,
    limit: u64,
    usage: Arc<Usage>,
    /// Locked while an extent is allocated. Lock it before `index`.
    tail: Mutex<Tail>,
    index: Mutex<Index>,
}

/// Where the next extent starts.
struct Tail {
    file: Arc<File>,
    position: u64,
}

impl Tail {
    fn create(directory: &Path) -> io::Result<Self> {
        let file = Arc::new(tempfile::tempfile_in(directory)?);
        punch_hole(&file, 0, BLOCK_BYTES)?;
        Ok(Self { file, position: 0 })
    }
}

impl DiskCache {
    /// An empty cache of at most `limit` bytes on the disk of `directory`. Blocks.
    ///
    /// # Errors
    /// The directory cannot be written; `Unsupported` if its file system cannot punch holes.
    pub fn open(directory: &Path, limit: u64) -> io::Result<Self> {
        fs::create_dir_all(directory)?;
        Ok(Self(Arc::new(Shared {
            directory: directory.to_owned(),
            limit,
            usage: Arc::default(),
            tail: Mutex::new(Tail::create(directory)?),
            index: Mutex::default(),
        })))
    }

    /// The disk space that the cache occupies, in bytes.
    pub fn bytes(&self) -> u64 {
        self.0.usage.bytes.load(SeqCst)
    }

    /// The extent that contains a range of an object, and the range's position in the extent's
    /// file. The caller must verify the bytes. The extent is not evicted while the caller holds it.
    pub fn locate(&self, key: &str, range: &Range<u64>) -> Option<(Arc<Extent>, u64)> {
        self.0.index.lock().find(key, range)
    }

    /// The cached range if it `is_intact`, and otherwise the result of `download`, which must
    /// verify its bytes.
    ///
    /// # Errors
    /// The errors of `download`.
    pub async fn read_through<E>(
        &self,
        key: &str,
        range: Range<u64>,
        is_intact: impl Fn(&[u8]) -> bool,
        download: impl Future<Output = Result<Bytes, E>>,
    ) -> Result<Bytes, E> {
        if let Some((extent, position)) = self.locate(key, &range) {
            let read = extent.read(position, range.end - range.start).await;
            if let Some(bytes) = read.filter(|bytes| is_intact(bytes)) {
                count_read("hit");
                return Ok(bytes);
            }
            count_read("corrupt");
            tracing::warn!(key, "the disk cache has a corrupt copy: check the disk");
            self.remove([key.into()].into()).await;
        } else {
            count_read("miss");
        }
        let generation = self.generation();
        let bytes = download.await?;
        self.insert(key, range.start, bytes.clone(), generation)
            .await;
        Ok(bytes)
    }

    /// The cache's generation. Read it before a request, and pass it to `insert`, which discards
    /// the bytes if a search for deleted objects has begun since.
    pub(crate) fn generation(&self) -> u64 {
        self.0.index.lock().generation
    }

    /// Caches the bytes at `offset` of an object, unless they would displace much of the cache.
    #[tagma_macros::boxed]
    pub(crate) async fn insert(&self, key: &str, offset: u64, bytes: Bytes, generation: u64) {
        if !(1..=self.0.limit / 4).contains(&(bytes.len() as u64)) {
            return;
        }
        let shared = Arc::clone(&self.0);
        let key = key.to_owned();
        let written = spawn_blocking(move || shared.write(&key, offset, &bytes, generation));
        if let Ok(Err(error)) = written.await {
            metrics::counter!("tagma_disk_cache_write_failures_total").increment(1);
            tracing::debug!(%error, "cannot write to the disk cache");
        }
    }

    /// Removes every object that was deleted from `store` before this call.
    ///
    /// # Errors
    /// The store cannot be listed.
    #[tagma_macros::boxed]
    pub async fn remove_deleted(&self, store: &Store) -> Result<()> {
        let mut keys = self.0.index.lock().next_generation();
        let mut prefixes = BTreeSet::new();
        for key in &keys {
            prefixes.extend(key.split('/').next().map(str::to_owned));
        }
        for prefix in prefixes {
            for (key, _) in store.list(&prefix).await? {
                keys.remove(key.as_str());
            }
        }
        self.remove(keys).await;
        Ok(())
    }

    /// Removes all objects.
    pub async fn clear(&self) {
        let keys = self.0.index.lock().next_generation();
        self.remove(keys).await;
    }

    /// Whether bytes of removed objects are still on the disk, usually because a reader has them.
    pub fn has_removed_bytes(&self) -> bool {
        self.0.index.lock().is_removed_extent_in_use() || self.0.usage.has_leaked.load(SeqCst)
    }

    #[tagma_macros::boxed]
    pub(crate) async fn remove(&self, keys: BTreeSet<Arc<str>>) {
        let shared = Arc::clone(&self.0);
        let removal = spawn_blocking(move || {
            for key in keys {
                let extents = shared.index.lock().remove_within(&key, 0..u64::MAX);
                drop(extents);
            }
        });
        // Joining the task fails only if the process is ending.
        let _removed = removal.await;
    }
}

impl Shared {
    fn write(&self, key: &str, offset: u64, bytes: &[u8], generation: u64) -> io::Result<()> {
        let length = bytes.len() as u64;
        let extent = Arc::new(self.allocate(length.next_multiple_of(BLOCK_BYTES))?);
        extent.file().write_all_at(bytes, extent.position)?;
        let mut index = self.index.lock();
        if index.generation == generation {
            let _replaced = index.insert(key, offset..offset + length, extent);
            drop(index);
        }
        Ok(())
    }

    fn allocate(&self, size: u64) -> io::Result<Extent> {
        let mut tail = self.tail.lock();
        let used = self.usage.bytes.load(SeqCst);
        let available = used.saturating_add(free_space(&self.directory)?);
        let limit = self.limit.min(available.saturating_sub(KEEP_FREE_BYTES));
        let evicted = self.index.lock().evict((used + size).saturating_sub(limit));
        drop(evicted);
        if self.usage.bytes.load(SeqCst) + size > limit {
            return Err(io::ErrorKind::StorageFull.into());
        }
        if tail.position + size > FILE_BYTES_MAX {
            *tail = Tail::create(&self.directory)?;
        }
        let usage = Arc::clone(&self.usage);
        let extent = Extent::new(Arc::clone(&tail.file), tail.position, size, usage);
        tail.position += size;
        Ok(extent)
    }
}

impl fmt::Debug for DiskCache {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "DiskCache({})", self.0.directory.display())
    }
}

fn count_read(outcome: &'static str) {
    metrics::counter!("tagma_disk_cache_reads_total", "outcome" => outcome).increment(1);
}
