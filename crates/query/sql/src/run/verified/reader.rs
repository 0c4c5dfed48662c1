//! `BlockReader`: ranges of a run, verified block by block.
//!
//! An extent is a sequence of whole blocks that were read together. It is cached as it came from
//! the store, so a range is never copied.

use std::ops::Range;
use std::pin::pin;
use std::slice::from_ref;
use std::sync::Arc;

use arrow::buffer::BooleanBuffer;
use bytes::Bytes;
use futures::FutureExt;
use object_store::path::Path;
use object_store::{ObjectStore, coalesce_ranges};
use parquet::arrow::arrow_reader::ArrowReaderMetadata;
use tagma_cache::WeightedCache;
use tagma_core::row_changes::RowSet;
use tagma_store::DiskCache;

use super::extents::{CacheKey, ENTRY_BYTES, ExtentCache};
use crate::limits::ScanMeter;
use crate::run::checks::{BLOCK_BYTES, check_of};
use crate::run::error::Error;
use crate::run::meta::RunMeta;
use crate::run::pages::PersonIndex;

/// Bytes of decoded Parquet footers that are cached.
const FOOTER_CACHE_BYTES: usize = 48 << 20;

/// Bytes of row masks that are cached.
const ROW_MASK_CACHE_BYTES: usize = 16 << 20;

/// The cache of person indexes has one part in so many of the size of the block cache.
const PERSON_INDEX_PARTS: usize = 4;

/// The free space in that cache that reading ahead needs: what it may add for two sections.
const PERSON_INDEX_SPARE_BYTES: usize = 4 << 20;

/// The number of extents that point reads remember without caching them.
const UNCACHED_KEYS: usize = 1_024;

/// The position under which the checksums of a run are cached.
const CHECKS: u64 = u64::MAX;

/// Returns the part of a run that fails its checksum.
type DamageCheck<'a> = dyn Fn(&[u8]) -> Option<Range<u64>> + Sync + 'a;

/// A section, and ranges of its rows.
type RowMaskKey = (CacheKey, Vec<Range<usize>>);

/// For some rows of a section, whether their `_seq` is outside a set.
#[derive(Debug, Clone)]
struct RowMask {
    /// The part of the set that concerns the section.
    excluded: RowSet,
    kept: BooleanBuffer,
}

/// Reads runs from an object store; clones share the store and the caches.
#[derive(Debug, Clone)]
pub struct BlockReader {
    inner: Arc<dyn ObjectStore>,
    disk: Option<DiskCache>,
    extents: Arc<ExtentCache>,
    /// By the number of their section.
    footers: Arc<WeightedCache<CacheKey, ArrowReaderMetadata>>,
    person_indexes: Arc<WeightedCache<CacheKey, Arc<PersonIndex>>>,
    row_masks: Arc<WeightedCache<RowMaskKey, RowMask>>,
    /// The extents that point reads have recently read and not cached.
    uncached: Arc<WeightedCache<CacheKey, ()>>,
    is_for_point_reads: bool,
    meter: Option<ScanMeter>,
}

impl BlockReader {
    /// Reads from `inner` and caches up to `cached_blocks` blocks of 64 KiB.
    pub fn new(inner: Arc<dyn ObjectStore>, cached_blocks: usize) -> Self {
        let extent_bytes = cached_blocks.saturating_mul(BLOCK_BYTES as usize);
        Self {
            inner,
            disk: None,
            extents: Arc::new(ExtentCache::new(extent_bytes)),
            footers: Arc::new(WeightedCache::new(FOOTER_CACHE_BYTES)),
            person_indexes: Arc::new(WeightedCache::new(extent_bytes / PERSON_INDEX_PARTS)),
            row_masks: Arc::new(WeightedCache::new(ROW_MASK_CACHE_BYTES)),
            uncached: Arc::new(WeightedCache::new(UNCACHED_KEYS)),
            is_for_point_reads: false,
            meter: None,
        }
    }

    /// Reads through `disk` what is not in memory.
    pub(crate) fn set_disk_cache(&mut self, disk: Option<DiskCache>) {
        self.disk = disk;
    }

    /// A reader with the same caches, which caches an extent only if the store had to wait for it
    /// or it was read a short time ago. Most are used once, and finding memory for one takes longer
    /// than copying it from the kernel's page cache again.
    pub(in crate::run) fn for_point_reads(&self) -> Self {
        Self {
            is_for_point_reads: true,
            ..self.clone()
        }
    }

    /// A reader with the same caches, whose results of [`Self::read_ranges`] count in `meter`.
    pub(crate) fn with_meter(&self, meter: Option<ScanMeter>) -> Self {
        Self {
            meter,
            ..self.clone()
        }
    }

    /// Bytes `range` of the sections of `run`, counted from the start of the run.
    ///
    /// # Errors
    /// `Damaged` where a block that the range touches fails its checksum; `Mismatch` where the
    /// range leaves the sections; `Read` where the store does not deliver.
    #[tagma_macros::boxed]
    pub async fn read(&self, run: &RunMeta, range: Range<u64>) -> Result<Bytes, Error> {
        if range.start > range.end || range.end > run.data_bytes {
            return Err(Error::Mismatch {
                key: run.key.clone(),
                reason: format!("bytes {} to {} are outside the run", range.start, range.end),
            });
        }
        if range.is_empty() {
            return Ok(Bytes::new());
        }
        if let Some(bytes) = self.cached(run, &range) {
            return Ok(bytes);
        }
        let start = range.start - range.start % BLOCK_BYTES;
        let end = range.end.next_multiple_of(BLOCK_BYTES).min(run.data_bytes);
        let extent = self.load(run, start..end).await?;
        Ok(extent.slice((range.start - start) as usize..(range.end - start) as usize))
    }

    /// [`BlockReader::read`] of several ranges; those with less than a block between them are read
    /// as one.
    ///
    /// # Errors
    /// As [`BlockReader::read`].
    #[tagma_macros::boxed]
    pub async fn read_ranges(
        &self,
        run: &RunMeta,
        ranges: &[Range<u64>],
    ) -> Result<Vec<Bytes>, Error> {
        let cached: Vec<_> = ranges.iter().map(|range| self.cached(run, range)).collect();
        let missing = ranges.iter().zip(&cached);
        let missing: Vec<Range<u64>> = missing
            .filter(|(_, bytes)| bytes.is_none())
            .map(|(range, _)| range.clone())
            .collect();
        let loaded = coalesce_ranges(&missing, |range| self.read(run, range), BLOCK_BYTES).await?;
        let mut loaded = loaded.into_iter();
        let all = cached.into_iter();
        Ok(all
            .filter_map(|bytes| bytes.or_else(|| loaded.next()))
            .map(|bytes| match &self.meter {
                Some(meter) => meter.track(bytes),
                None => bytes,
            })
            .collect())
    }

    /// Drops the cached objects whose keys `is_evicted` selects.
    pub fn evict(&self, is_evicted: &dyn Fn(&str) -> bool) {
        self.extents.evict(|(object, ..)| is_evicted(object));
        self.footers.evict(|(object, ..)| is_evicted(object));
        self.person_indexes.evict(|(object, ..)| is_evicted(object));
        self.row_masks.evict(|((object, ..), _)| is_evicted(object));
    }

    /// For each of `rows` of a section, whether `excluded` lacks its `_seq`. `None` unless that was
    /// cached for a set with the same values in the section's range, so it is never stale.
    pub(crate) fn row_mask(
        &self,
        run: &RunMeta,
        section: usize,
        rows: &[Range<usize>],
        excluded: &RowSet,
    ) -> Option<BooleanBuffer> {
        let key: RowMaskKey = (key(run, section as u64), rows.to_vec());
        let mask = self.row_masks.get(&key)?;
        let seq = run.sections[section].seq;
        let is_valid = mask.excluded.equals_around(excluded, seq.min, seq.max);
        is_valid.then_some(mask.kept)
    }

    /// Caches `kept` as the result of [`Self::row_mask`].
    pub(crate) fn cache_row_mask(
        &self,
        run: &RunMeta,
        section: usize,
        rows: &[Range<usize>],
        excluded: &RowSet,
        kept: BooleanBuffer,
    ) {
        let seq = run.sections[section].seq;
        let excluded = excluded.around(seq.min, seq.max);
        let own = ENTRY_BYTES + size_of_val(rows) + kept.inner().capacity();
        let bytes = own + excluded.memory_bytes();
        let mask = RowMask { excluded, kept };
        let key: RowMaskKey = (key(run, section as u64), rows.to_vec());
        self.row_masks.insert(key, mask, bytes);
    }

    /// The sections of `run` that may have rows of a person, as far as is known without reading.
    pub fn sections_with_person(&self, run: &RunMeta, oneid: i64) -> Vec<usize> {
        let index = self.person_index(run);
        let may_have_rows = |number: &usize| {
            let bounds = run.sections[*number].oneid;
            if !(bounds.min..=bounds.max).contains(&oneid) {
                return false;
            }
            let rows = index.rows(*number, oneid);
            rows.is_none_or(|own| !own.is_empty())
        };
        (0..run.sections.len()).filter(may_have_rows).collect()
    }

    /// The cached index of a run, or an empty one.
    pub(in crate::run) fn person_index(&self, run: &RunMeta) -> Arc<PersonIndex> {
        let cached = self.person_indexes.get(&key(run, 0));
        cached.unwrap_or_else(|| {
            let index = Arc::new(PersonIndex::new(run));
            self.cache_person_index(run, &index);
            index
        })
    }

    /// Whether pages that no request has needed yet can be indexed without evicting others.
    pub(in crate::run) fn has_room_for_person_indexes(&self) -> bool {
        let limit = self.person_indexes.limit();
        self.person_indexes.weight() + PERSON_INDEX_SPARE_BYTES.max(limit / 4) < limit
    }

    /// Caches an index, or accounts for its growth.
    pub(in crate::run) fn cache_person_index(&self, run: &RunMeta, index: &Arc<PersonIndex>) {
        let bytes = index.memory_bytes().max(ENTRY_BYTES);
        self.person_indexes
            .insert(key(run, 0), Arc::clone(index), bytes);
    }

    /// The footer of a section, if it is cached.
    pub(in crate::run) fn footer(
        &self,
        run: &RunMeta,
        section: usize,
    ) -> Option<ArrowReaderMetadata> {
        self.footers.get(&key(run, section as u64))
    }

    /// Caches the footer of a section.
    pub(in crate::run) fn cache_footer(
        &self,
        run: &RunMeta,
        section: usize,
        footer: ArrowReaderMetadata,
    ) {
        let bytes = footer.metadata().memory_size().max(ENTRY_BYTES);
        self.footers.insert(key(run, section as u64), footer, bytes);
    }

    /// `range`, if one cached extent contains it.
    fn cached(&self, run: &RunMeta, range: &Range<u64>) -> Option<Bytes> {
        if range.start > range.end || range.end > run.data_bytes {
            return None;
        }
        let length = (range.end - range.start) as usize;
        self.extents.slice(&key(run, range.start), length)
    }

    /// Reads, verifies and caches an extent.
    async fn load(&self, run: &RunMeta, extent: Range<u64>) -> Result<Bytes, Error> {
        let checks = self.checks(run).await?;
        let find_damage = |bytes: &[u8]| {
            let numbers = extent.start / BLOCK_BYTES..;
            for (number, block) in numbers.zip(bytes.chunks(BLOCK_BYTES as usize)) {
                if check_of(&checks, number) != Some(crc32c::crc32c(block)) {
                    let from = number * BLOCK_BYTES;
                    return Some(from..from + block.len() as u64);
                }
            }
            None
        };
        let mut fetch = pin!(self.fetch_verified(run, extent.clone(), &find_damage));
        let (bytes, has_waited) = match fetch.as_mut().now_or_never() {
            Some(bytes) => (bytes?, false),
            None => (fetch.await?, true),
        };
        let key = key(run, extent.start);
        if !self.is_for_point_reads || has_waited || self.uncached.get(&key).is_some() {
            self.extents.insert(key, bytes.clone());
        } else {
            self.uncached.insert(key, (), 1);
        }
        Ok(bytes)
    }

    async fn checks(&self, run: &RunMeta) -> Result<Bytes, Error> {
        if let Some(checks) = self.extents.get(&key(run, CHECKS)) {
            return Ok(checks);
        }
        let find_damage =
            |bytes: &[u8]| (crc32c::crc32c(bytes) != run.checks_crc).then(|| run.checks());
        let checks = self.fetch_verified(run, run.checks(), &find_damage).await?;
        self.extents.insert(key(run, CHECKS), checks.clone());
        Ok(checks)
    }

    async fn fetch_verified(
        &self,
        run: &RunMeta,
        range: Range<u64>,
        find_damage: &DamageCheck<'_>,
    ) -> Result<Bytes, Error> {
        let place = run.offset + range.start..run.offset + range.end;
        let download = async {
            let bytes = self.fetch(run, range).await?;
            match find_damage(&bytes) {
                Some(range) => Err(damaged(run, range)),
                None => Ok(bytes),
            }
        };
        let Some(disk) = &self.disk else {
            return download.await;
        };
        let is_intact = |bytes: &[u8]| find_damage(bytes).is_none();
        disk.read_through(&run.key, place, is_intact, download)
            .await
    }

    async fn fetch(&self, run: &RunMeta, range: Range<u64>) -> Result<Bytes, Error> {
        if range.is_empty() {
            return Ok(Bytes::new());
        }
        let place = run.offset + range.start..run.offset + range.end;
        let path = Path::from(run.key.as_str());
        // Unlike `get_range`, this lets a local store copy from the page cache on this thread.
        let read = self.inner.get_ranges(&path, from_ref(&place)).await;
        let mut read = read.map_err(|source| Error::Read {
            key: run.key.clone(),
            source,
        })?;
        let bytes = read.pop().unwrap_or_default();
        if bytes.len() as u64 != range.end - range.start {
            return Err(damaged(run, range));
        }
        Ok(bytes)
    }
}

fn key(run: &RunMeta, position: u64) -> CacheKey {
    (run.key.clone(), run.offset, position)
}

fn damaged(run: &RunMeta, range: Range<u64>) -> Error {
    Error::Damaged {
        key: run.key.clone(),
        range: run.offset + range.start..run.offset + range.end,
    }
}
