//! Memory-maps tag sections from a local store or the disk cache, for lookups and queries with many
//! tags.
//!
//! A profile reads one value of every tag. A mapped section costs its directory of chunks and the
//! pages that are read, each verified by its own checksum, instead of a full copy in the section
//! cache.

#![allow(unsafe_code, reason = "file mapping")]

use std::fs::File;
use std::path::{Component, Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering::Relaxed};
use std::time::Duration;

use bytes::Bytes;
use memmap2::{Mmap, MmapOptions};
use tagma_cache::WeightedCache;
use tagma_core::catalog::SectionRef;
use tagma_engine::section::TagSection;
use tagma_store::{Extent, Store};
use tokio::sync::Semaphore;

use super::cache::SectionKey;

/// The minimum size of a mapped section. Reading a smaller one whole costs no more than reading one
/// page of each of its parts.
const MAPPED_BYTES_MIN: u64 = 128 * 1024;

/// The maximum number of cached mappings, well below the kernel's default limit of 65,530 per
/// process.
const MAPPINGS_MAX: usize = 16_384;

/// The memory of one chunk's parsed directory entry and verification state.
const CHUNK_BYTES: usize = 192;

/// The memory of one string in the decoded dictionary of a category or a set.
const STRING_BYTES: usize = 16;

/// A mapping keeps the disk space of a deleted pack, so all are dropped after this time.
const LIFETIME: Duration = Duration::from_secs(300);

/// The maximum number of sections that are opened concurrently.
const OPENING_MAX: usize = 8;

/// The mapped sections of a worker.
pub(super) struct MappedSections {
    store: Store,
    cache: Arc<Cache>,
    opening: Semaphore,
}

struct Cache {
    sections: WeightedCache<SectionKey, Arc<TagSection>>,
    is_expiry_scheduled: AtomicBool,
}

impl MappedSections {
    /// Maps sections from the files of `store`, with about `bytes` of memory for their parsed chunk
    /// directories and dictionaries.
    pub(super) fn new(store: Store, bytes: usize) -> Self {
        Self {
            store,
            cache: Arc::new(Cache {
                sections: WeightedCache::new(bytes),
                is_expiry_scheduled: AtomicBool::new(false),
            }),
            opening: Semaphore::new(OPENING_MAX),
        }
    }

    /// The section, if it is mapped already.
    pub(super) fn get(&self, key: &SectionKey) -> Option<Arc<TagSection>> {
        self.cache.sections.get(key)
    }

    /// Drops all mappings that no query is using.
    pub(super) fn clear(&self) {
        self.cache.sections.clear();
    }

    /// Maps a section, which errors call `name`. `None` if that is not possible for any reason: the
    /// caller then reads it through the store, which reports the error if there is one.
    pub(super) async fn open(
        &self,
        pack: &str,
        at: SectionRef,
        name: &str,
    ) -> Option<Arc<TagSection>> {
        let is_name = |part: Component<'_>| matches!(part, Component::Normal(_));
        if at.length < MAPPED_BYTES_MIN || !Path::new(pack).components().all(is_name) {
            return None;
        }
        let range = at.offset..at.offset.checked_add(at.length)?;
        let source = match self.store.disk_cache() {
            Some(cache) => {
                let (extent, position) = cache.locate(pack, &range)?;
                Source::Cached(extent, position)
            }
            None => Source::Pack(self.store.folder()?.join(pack)),
        };
        let name = name.to_owned();
        let _permit = self.opening.acquire().await.ok()?;
        let open = move || {
            let section = TagSection::parse(source.map(at)?, &name).ok()?;
            let strings = section.dictionary().ok()?.len();
            let bytes = section.chunks() as usize * CHUNK_BYTES + strings * STRING_BYTES;
            Some((Arc::new(section), bytes))
        };
        let (section, bytes) = tokio::task::spawn_blocking(open).await.ok()??;
        let sections = &self.cache.sections;
        // A section with a huge dictionary would evict the others here.
        if bytes > sections.limit() / 8 {
            return None;
        }
        let weight = bytes.max(sections.limit() / MAPPINGS_MAX);
        sections.insert((pack.to_owned(), at.offset), Arc::clone(&section), weight);
        self.schedule_expiry();
        Some(section)
    }

    fn schedule_expiry(&self) {
        if self.cache.is_expiry_scheduled.swap(true, Relaxed) {
            return;
        }
        let cache = Arc::downgrade(&self.cache);
        tokio::spawn(async move {
            tokio::time::sleep(LIFETIME).await;
            if let Some(cache) = cache.upgrade() {
                cache.is_expiry_scheduled.store(false, Relaxed);
                cache.sections.clear();
            }
        });
    }
}

/// The local file that has a section.
enum Source {
    Pack(PathBuf),
    /// An extent of the disk cache, and the section's position in its file.
    Cached(Arc<Extent>, u64),
}

/// A mapping that keeps its part of the disk cache from being evicted.
struct CachedMapping {
    mapping: Mmap,
    _extent: Arc<Extent>,
}

impl AsRef<[u8]> for CachedMapping {
    fn as_ref(&self) -> &[u8] {
        &self.mapping
    }
}

impl Source {
    fn map(self, at: SectionRef) -> Option<Bytes> {
        match self {
            Self::Pack(path) => {
                map(&File::open(path).ok()?, at.offset, at.length).map(Bytes::from_owner)
            }
            Self::Cached(extent, position) => {
                let mapping = map(extent.file(), position, at.length)?;
                let bytes = Bytes::from_owner(CachedMapping {
                    mapping,
                    _extent: extent,
                });
                // Verify now, when a corrupt copy can still be downloaded again. Later it would
                // fail a query.
                (crc32c::crc32c(&bytes) == at.crc32c).then_some(bytes)
            }
        }
    }
}

fn map(file: &File, offset: u64, length: u64) -> Option<Mmap> {
    if file.metadata().ok()?.len() < offset.checked_add(length)? {
        return None;
    }
    let mut options = MmapOptions::new();
    options.offset(offset).len(length.try_into().ok()?);
    // SAFETY: the mapping is read-only and within the file. The store creates an object once and
    // never writes or truncates it, and deleting it leaves the mapping intact. The section reader
    // uses only safe code on these bytes, and verifies each page before its first use.
    // An extent of the disk cache does not change while its mapping holds it.
    let mapping = unsafe { options.map(file) };
    mapping.ok()
}

#[cfg(all(test, target_os = "linux"))]
mod tests {
    use std::os::unix::fs::FileExt;

    use tagma_store::{DiskCache, Nonce, ObjectBuilder, ObjectKind};

    use super::*;

    #[tokio::test]
    async fn a_mapping_outlives_the_removal_of_its_copy_and_a_corrupt_copy_is_not_mapped() {
        let directory = tempfile::tempdir().expect("a directory");
        let cache = DiskCache::open(directory.path(), 1 << 20).expect("a cache");
        let store = Store::open_local(directory.path()).expect("a store");
        let store = store.with_disk_cache(cache.clone());
        let nonce = Nonce::random();
        let mut pack = ObjectBuilder::new(ObjectKind::Pack, nonce);
        let place = pack.section(0, b"values");
        store.create("p", pack.finish(), nonce).await.expect("put");
        let at = SectionRef {
            offset: place.offset,
            length: place.length,
            crc32c: place.crc,
        };
        let (extent, position) = cache.locate("p", &place.range()).expect("cached");
        let mapped = Source::Cached(extent, position).map(at).expect("mapped");
        cache.clear().await;
        assert_eq!(mapped, "values");

        store.read_section("p", &place).await.expect("downloaded");
        let (extent, position) = cache.locate("p", &place.range()).expect("cached");
        extent.file().write_all_at(b"x", position).expect("written");
        assert_eq!(Source::Cached(extent, position).map(at), None);
    }
}
