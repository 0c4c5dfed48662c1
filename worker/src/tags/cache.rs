//! Caches tag sections, which are loaded on first use or preloaded after a start.
//!
//! Resolves (manifest key, tag, shard) to a section, and verifies it. Objects are immutable, so
//! cached entries never go stale.

use std::collections::{BTreeSet, HashMap};
use std::sync::Arc;

use tagma_cache::WeightedCache;
use tagma_core::catalog::{self, codec};
use tagma_core::insight::raw_deciles;
use tagma_core::job::{PackSection, TagManifest, TagManifestEntry};
use tagma_core::live::{LiveRecipe, VersionKey};
use tagma_core::schema::Name;
use tagma_core::{ErrorKind, LogIndex, ShardId};
use tagma_engine::section::{self, TagSection};
use tagma_store::{ObjectKind, SectionRef, Store, decode_single};
use tokio::sync::{Mutex, Semaphore};

use super::baselines::Baselines;
use super::live::{LiveTags, recipe_of};
use super::mapped::MappedSections;
use crate::exec::{OutlineCache, SqlThreads};
use crate::metrics;

/// Maximum size of the manifest cache, which is otherwise an eighth of the section cache.
const MANIFEST_BYTES: usize = 64 * 1024 * 1024;

/// Maximum size of the baseline cache, which is otherwise a sixteenth of the section cache.
const BASELINE_BYTES: usize = 64 * 1024 * 1024;

/// The number of locks for loading manifests, which is the most that are loaded concurrently.
const MANIFEST_LOCKS: usize = 64;

/// The number of locks for loading sections, which is the most that are loaded concurrently.
const SECTION_LOCKS: usize = 1_024;

/// The maximum number of concurrent downloads for lookups and queries with many tags. Each takes
/// memory and a connection.
const DOWNLOADS_MAX: usize = 32;

/// The object key of a section's pack, and the section's offset in it.
pub(super) type SectionKey = (String, u64);

/// How a section is opened if it is not in the section cache.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Access {
    /// It is read whole into the cache.
    Loaded,
    /// It is memory-mapped if the store allows that, and otherwise read whole into the cache.
    Mapped,
}

/// The entries of a manifest by tag.
type Manifest = HashMap<Name, TagManifestEntry>;

/// Why a tag version cannot be read.
#[derive(Debug, thiserror::Error)]
pub enum Error {
    /// An object cannot be loaded.
    #[error("tag `{tag}` cannot be loaded")]
    Load {
        /// The tag.
        tag: Name,
        /// The error from the object store.
        #[source]
        source: Box<tagma_store::Error>,
    },
    /// A manifest cannot be read.
    #[error("object {key} is not a valid tag manifest")]
    Manifest {
        /// Its key.
        key: String,
        /// The decoding error.
        #[source]
        source: codec::Error,
    },
    /// The manifest does not list the tag that it should have published.
    #[error("manifest {key} does not list tag `{tag}`")]
    Missing {
        /// The manifest's key.
        key: String,
        /// The tag.
        tag: Name,
    },
    /// A section cannot be read.
    #[error("the section of tag `{tag}` cannot be read")]
    Section {
        /// The tag.
        tag: Name,
        /// The parsing error.
        #[source]
        source: section::Error,
    },
}

impl Error {
    /// The error's category. A referenced object that is missing counts as corruption.
    pub fn kind(&self) -> ErrorKind {
        match self {
            Self::Load { source, .. } => match source.kind() {
                ErrorKind::NotFound => ErrorKind::Corrupt,
                kind => kind,
            },
            Self::Manifest { source, .. } => source.kind(),
            Self::Missing { .. } => ErrorKind::Corrupt,
            Self::Section { source, .. } => source.kind(),
        }
    }
}

/// The worker's caches of tag versions: their manifests, sections, baseline counts and live values.
pub struct Tags {
    store: Store,
    manifests: WeightedCache<String, Arc<Manifest>>,
    /// Locks for loading manifests, chosen by the checksum of the key. The tags of a request share
    /// manifests, which are decoded once.
    manifest_locks: [Mutex<()>; MANIFEST_LOCKS],
    sections: WeightedCache<SectionKey, Arc<TagSection>>,
    /// Locks for loading sections, chosen by their checksum. A query waits for a load in progress
    /// instead of repeating it.
    section_locks: Vec<Mutex<()>>,
    mapped: MappedSections,
    downloads: Semaphore,
    baselines: Baselines,
    live: LiveTags,
    outlines: OutlineCache,
}

impl Tags {
    /// A cache of at most `bytes` of stored sections, and as much again of live tags, which are
    /// computed on `threads`.
    pub fn new(store: Store, bytes: usize, threads: Arc<SqlThreads>) -> Self {
        Self {
            mapped: MappedSections::new(store.clone(), bytes / 8),
            downloads: Semaphore::new(DOWNLOADS_MAX),
            baselines: Baselines::new(BASELINE_BYTES.min(bytes / 16)),
            store,
            manifests: WeightedCache::new(MANIFEST_BYTES.min(bytes / 8)),
            manifest_locks: std::array::from_fn(|_| Mutex::new(())),
            sections: WeightedCache::new(bytes),
            section_locks: (0..SECTION_LOCKS).map(|_| Mutex::new(())).collect(),
            live: LiveTags::new(threads, bytes),
            outlines: OutlineCache::default(),
        }
    }

    /// The section of `tag` in `shard` that the manifest `key` lists; `None` if the shard had no
    /// people at the time.
    ///
    /// # Errors
    /// [`Error`], naming the corrupt or missing object.
    pub async fn section(
        &self,
        key: &str,
        tag: &Name,
        shard: ShardId,
    ) -> Result<Option<Arc<TagSection>>, Error> {
        self.section_for(key, tag, shard, Access::Loaded).await
    }

    /// Like [`Self::section`], with a given kind of access.
    ///
    /// # Errors
    /// As [`Self::section`].
    pub(crate) async fn section_for(
        &self,
        key: &str,
        tag: &Name,
        shard: ShardId,
        access: Access,
    ) -> Result<Option<Arc<TagSection>>, Error> {
        match self.place(key, tag, shard).await? {
            None => Ok(None),
            Some(at) => self.load(tag, &at.pack, at.section, access).await.map(Some),
        }
    }

    /// Loads a section that no query has requested yet, if the cache then is at most half full.
    ///
    /// # Errors
    /// As [`Self::section`].
    pub(crate) async fn preload(&self, key: &str, tag: &Name, shard: ShardId) -> Result<(), Error> {
        let Some(at) = self.place(key, tag, shard).await? else {
            return Ok(());
        };
        let free = (self.sections.limit() / 2).saturating_sub(self.section_bytes());
        if at.section.length <= free as u64 {
            self.load(tag, &at.pack, at.section, Access::Loaded).await?;
        }
        Ok(())
    }

    /// Drops the mapped sections, so that their disk space can be freed.
    pub(crate) fn unmap_sections(&self) {
        self.mapped.clear();
    }

    /// Drops all cached manifests, sections, baseline counts and live tags. Queries load them
    /// again.
    pub(crate) fn clear(&self) {
        self.live.clear();
        self.baselines.clear();
        self.manifests.clear();
        self.mapped.clear();
        self.sections.clear();
        metrics::tag_cache(self.sections.weight());
    }

    /// The size of the cached sections.
    pub(crate) fn section_bytes(&self) -> usize {
        self.sections.weight()
    }

    /// For each manifest key and tag, the section in `shard` if it is available without I/O. Always
    /// `None` for a live tag.
    pub(crate) fn cached<'a>(
        &self,
        wanted: impl Iterator<Item = (&'a String, &'a Name)>,
        shard: ShardId,
        access: Access,
    ) -> Vec<Option<Arc<TagSection>>> {
        // Consecutive tags usually have the same manifest.
        let (mut manifest, mut section) = (("", None), SectionKey::default());
        let sections = wanted.map(|(key, tag)| {
            if manifest.0 != key {
                manifest = (key, self.manifests.get(key));
            }
            let entries: &Arc<Manifest> = manifest.1.as_ref()?;
            let is_stored = |one: &&TagManifestEntry| one.live.is_none() && one.recipe.is_none();
            let entry = entries.get(tag).filter(is_stored)?;
            let at = entry.shards.iter().find(|at| at.shard == shard)?;
            section.0.clone_from(&at.pack);
            section.1 = at.section.offset;
            self.cached_section(&section, access)
        });
        sections.collect()
    }

    fn cached_section(&self, key: &SectionKey, access: Access) -> Option<Arc<TagSection>> {
        let mapped = || (access == Access::Mapped).then(|| self.mapped.get(key))?;
        self.sections.get(key).or_else(mapped)
    }

    /// The raw deciles of a version at its publication, if its manifest is cached.
    pub(crate) fn deciles(&self, key: &str, tag: &Name) -> Option<Vec<i64>> {
        let manifest = self.manifests.get(&VersionKey::parse(key).manifest)?;
        Some(raw_deciles(&manifest.get(tag)?.stats))
    }

    /// The baseline counts of sections.
    pub(crate) fn baselines(&self) -> &Baselines {
        &self.baselines
    }

    /// The tags that a live version reads. `None` if the published values apply at `index`: the
    /// version is not live, or `index` is not after that of its run, at which the leader checks a
    /// draft.
    ///
    /// # Errors
    /// As [`Self::section`].
    pub(crate) async fn live_inputs(
        &self,
        key: &str,
        tag: &Name,
        index: LogIndex,
    ) -> Result<Option<BTreeSet<Name>>, Error> {
        let manifest = self.manifest(key, tag).await?;
        let entry = manifest.get(tag).ok_or_else(|| missing(key, tag))?;
        Ok(match (&entry.recipe, &entry.live) {
            (Some(recipe), _) => (recipe.index < index).then(|| recipe.inputs.clone()),
            (None, Some(base)) => (base.index < index).then(BTreeSet::new),
            (None, None) => None,
        })
    }

    /// How a live version is updated.
    ///
    /// # Errors
    /// As [`Self::section`]; `Missing` if the version is not live.
    pub(crate) async fn recipe(&self, key: &str, tag: &Name) -> Result<LiveRecipe, Error> {
        let manifest = self.manifest(key, tag).await?;
        let recipe = manifest.get(tag).and_then(recipe_of);
        recipe.ok_or_else(|| missing(key, tag))
    }

    /// The cache of what the SQL tags of the runs in progress read.
    pub(crate) fn outlines(&self) -> &OutlineCache {
        &self.outlines
    }

    /// Live tags in memory.
    pub(crate) fn live(&self) -> &LiveTags {
        &self.live
    }

    async fn place(
        &self,
        key: &str,
        tag: &Name,
        shard: ShardId,
    ) -> Result<Option<PackSection>, Error> {
        let manifest = self.manifest(key, tag).await?;
        let shards = &manifest.get(tag).ok_or_else(|| missing(key, tag))?.shards;
        Ok(shards.iter().find(|at| at.shard == shard).cloned())
    }

    async fn manifest(&self, key: &str, tag: &Name) -> Result<Arc<Manifest>, Error> {
        if let Some(manifest) = self.manifests.get(key) {
            return Ok(manifest);
        }
        let lock = crc32c::crc32c(key.as_bytes()) as usize % MANIFEST_LOCKS;
        let _loading = self.manifest_locks[lock].lock().await;
        if let Some(manifest) = self.manifests.get(key) {
            return Ok(manifest);
        }
        let load = |source| Error::Load {
            tag: tag.clone(),
            source: Box::new(source),
        };
        let object = self.store.read(key).await.map_err(load)?;
        let weight = object.len();
        let (_, content) = decode_single(ObjectKind::TagManifest, object, key).map_err(load)?;
        let manifest: TagManifest =
            codec::decode(&content, "tag manifest").map_err(|source| Error::Manifest {
                key: key.to_owned(),
                source,
            })?;
        let entries = manifest.tags.into_iter();
        let manifest: Manifest = entries.map(|entry| (entry.name.clone(), entry)).collect();
        let manifest = Arc::new(manifest);
        self.manifests
            .insert(key.to_owned(), Arc::clone(&manifest), weight);
        Ok(manifest)
    }

    async fn load(
        &self,
        tag: &Name,
        pack: &str,
        at: catalog::SectionRef,
        access: Access,
    ) -> Result<Arc<TagSection>, Error> {
        let key = (pack.to_owned(), at.offset);
        if let Some(section) = self.cached_section(&key, access) {
            return Ok(section);
        }
        let name = format!("object {pack}, tag {tag}");
        if access == Access::Mapped
            && let Some(section) = self.mapped.open(pack, at, &name).await
        {
            return Ok(section);
        }
        let lock = &self.section_locks[at.crc32c as usize % SECTION_LOCKS];
        let _loading = lock.lock().await;
        if let Some(section) = self.cached_section(&key, access) {
            return Ok(section);
        }
        let place = SectionRef {
            offset: at.offset,
            length: at.length,
            crc: at.crc32c,
        };
        let maps_download = access == Access::Mapped && self.store.disk_cache().is_some();
        let _permit = if access == Access::Mapped {
            self.downloads.acquire().await.ok()
        } else {
            None
        };
        let bytes = self.store.read_section(pack, &place).await;
        let bytes = bytes.map_err(|source| Error::Load {
            tag: tag.clone(),
            source: Box::new(source),
        })?;
        if maps_download && let Some(section) = self.mapped.open(pack, at, &name).await {
            return Ok(section);
        }
        let section = TagSection::parse(bytes, &name).map_err(|source| Error::Section {
            tag: tag.clone(),
            source,
        })?;
        let section = Arc::new(section);
        self.sections
            .insert(key, Arc::clone(&section), section.stored_bytes());
        metrics::tag_loaded(self.sections.weight());
        Ok(section)
    }
}

fn missing(key: &str, tag: &Name) -> Error {
    Error::Missing {
        key: key.to_owned(),
        tag: tag.clone(),
    }
}
