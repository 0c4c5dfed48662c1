//! `ColumnCache`: which decoded columns are kept, and for how long.
//!
//! Runs are immutable, so a column never goes stale. Visibility is decided after the cache.

use std::fmt;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};

use arrow::array::{Array, ArrayRef, AsArray, DictionaryArray};
use arrow::buffer::ScalarBuffer;
use arrow::datatypes::{Int32Type, Int64Type};
use datafusion::common::HashMap;

use super::dictionary::SharedDictionary;
use crate::arrow_types::ONEID;
use crate::run::meta::RunMeta;

/// A column that was read this recently with a high priority is not evicted for another. A scan
/// that exceeds the cache thus keeps a part, instead of evicting each column before its next use.
pub(super) const PROTECTED: Duration = Duration::from_secs(30);

/// A column that was not read for this long is dropped.
pub(super) const IDLE_MAX: Duration = Duration::from_secs(60 * 60);

/// Decoding a whole row group costs about as much as this many reads of a few of its rows.
pub(super) const PARTIAL_READS: u32 = 3;

/// The weight of a column beyond its buffers, which accounts for its key.
const ENTRY_BYTES: usize = 256;

/// A row group of a section.
#[derive(Debug, Clone, PartialEq, Eq, Hash)]
pub(crate) struct GroupKey {
    pub(super) object: String,
    pub(super) run: u64,
    pub(super) section: usize,
    pub(super) group: usize,
}

impl GroupKey {
    pub(crate) fn new(run: &RunMeta, section: usize, group: usize) -> Self {
        Self {
            object: run.key.clone(),
            run: run.offset,
            section,
            group,
        }
    }
}

/// How much of a row group a scan needs.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Need {
    /// So much that decoding the rest costs little.
    Most,
    Few,
}

/// The claim of a scan on the cache.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum CachePriority {
    /// It may evict other columns.
    High,
    /// The same from the second miss on, so that a single scan does not pay for filling the cache.
    HighIfRepeated,
    /// It only uses free space, and its columns are evicted first.
    Low,
}

/// Decoded columns of row groups.
pub(crate) struct ColumnCache {
    /// The bytes that it may hold at the moment.
    limit: Box<dyn Fn() -> usize + Send + Sync>,
    state: Mutex<State>,
}

/// The cache, for a scan that has started after so many purges.
pub(crate) struct CacheAccess {
    cache: Arc<ColumnCache>,
    purges: u64,
    priority: CachePriority,
}

#[derive(Default)]
struct State {
    purges: u64,
    groups: HashMap<GroupKey, Group>,
    /// By table and column.
    dictionaries: HashMap<(String, String), SharedDictionary>,
    /// Those of `groups`.
    column_bytes: usize,
}

#[derive(Default)]
struct Group {
    columns: Vec<CachedColumn>,
    /// The reads that have missed a column and not cached it, and the time of the last one.
    misses: Option<(u32, Instant)>,
}

struct CachedColumn {
    /// In the section's schema.
    position: usize,
    is_oneid: bool,
    array: ArrayRef,
    bytes: usize,
    last_reads: LastReads,
}

/// When a column was last read. Columns are evicted in ascending order.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct LastReads {
    high_priority: Option<Instant>,
    any: Instant,
}

impl ColumnCache {
    pub(crate) fn new(limit: impl Fn() -> usize + Send + Sync + 'static) -> Self {
        Self {
            limit: Box::new(limit),
            state: Mutex::default(),
        }
    }

    pub(crate) fn access(self: &Arc<Self>, priority: CachePriority) -> CacheAccess {
        CacheAccess {
            priority,
            purges: self.state().purges,
            cache: Arc::clone(self),
        }
    }

    /// The OneIDs of a row group, if they are cached. This does not count as a read.
    pub(crate) fn oneids(&self, key: &GroupKey) -> Option<ScalarBuffer<i64>> {
        let state = self.state();
        let mut columns = state.groups.get(key)?.columns.iter();
        let column = columns.find(|column| column.is_oneid)?;
        let oneids = column.array.as_primitive_opt::<Int64Type>()?;
        Some(oneids.values().clone())
    }

    /// Drops idle columns, and gives up the memory that queries have taken since the last scan.
    pub(crate) fn trim(&self, now: Instant) {
        let limit = (self.limit)();
        let mut state = self.state();
        if let Some(idle) = now.checked_sub(IDLE_MAX) {
            for group in state.groups.values_mut() {
                group.misses = group.misses.filter(|(_, at)| *at > idle);
            }
            state.retain(|reads| reads.any > idle);
        }
        state.shrink_to(limit, None);
    }

    /// Drops everything: a shared dictionary has strings of all runs that it has served.
    pub(crate) fn clear(&self) {
        let mut state = self.state();
        *state = State {
            purges: state.purges + 1,
            ..State::default()
        };
    }

    pub(crate) fn bytes(&self) -> usize {
        self.state().bytes()
    }

    fn state(&self) -> MutexGuard<'_, State> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl CacheAccess {
    /// The columns at `positions` that are cached.
    pub(crate) fn get(
        &self,
        key: &GroupKey,
        positions: &[usize],
        now: Instant,
    ) -> Vec<Option<ArrayRef>> {
        let limit = (self.cache.limit)();
        let mut state = self.cache.state();
        state.shrink_to(limit, None);
        let mut group = state.groups.get_mut(key);
        let cached = |position: &usize| {
            let mut columns = group.as_mut()?.columns.iter_mut();
            let column = columns.find(|column| column.position == *position)?;
            column.last_reads = self.after_read(column.last_reads.high_priority, now);
            Some(Arc::clone(&column.array))
        };
        positions.iter().map(cached).collect()
    }

    /// Counts a miss, and returns whether the row group has had enough to be decoded whole.
    pub(crate) fn is_worth_caching(&self, key: &GroupKey, need: Need, now: Instant) -> bool {
        let required = match (need, self.priority) {
            (Need::Few, _) => PARTIAL_READS,
            (Need::Most, CachePriority::HighIfRepeated) => 2,
            (Need::Most, _) => return true,
        };
        let mut state = self.cache.state();
        let group = state.groups.entry(key.clone()).or_default();
        let misses = group.misses.map_or(0, |(misses, _)| misses) + 1;
        group.misses = (misses < required).then_some((misses, now));
        group.misses.is_none()
    }

    /// Whether `bytes` more fit, after the evictions that are allowed. A read of a few rows evicts
    /// nothing.
    pub(crate) fn admits(&self, bytes: usize, need: Need, now: Instant) -> bool {
        let Some(limit) = (self.cache.limit)().checked_sub(bytes) else {
            return false;
        };
        let mut state = self.cache.state();
        if need == Need::Most
            && self.priority != CachePriority::Low
            && let Some(unprotected) = now.checked_sub(PROTECTED)
        {
            state.shrink_to(limit, Some(unprotected));
        }
        state.bytes() <= limit
    }

    fn after_read(&self, high_priority: Option<Instant>, now: Instant) -> LastReads {
        let own = (self.priority != CachePriority::Low).then_some(now);
        LastReads {
            high_priority: own.or(high_priority),
            any: now,
        }
    }

    /// Caches the column at `position`, which has this `name` in its `table`. Returns the same
    /// values, which may have other dictionary codes.
    pub(crate) fn insert(
        &self,
        (key, position): (&GroupKey, usize),
        (table, name): (&str, &str),
        mut array: ArrayRef,
        now: Instant,
    ) -> ArrayRef {
        array.shrink_to_fit();
        let mut bytes = array.get_buffer_memory_size();
        let mut state = self.cache.state();
        // The scan may read a run with rows that have been purged.
        if state.purges != self.purges {
            return array;
        }
        if let Some(coded) = array.as_dictionary_opt::<Int32Type>()
            && let Some(shared) = state.share((table.to_owned(), name.to_owned()), coded)
        {
            bytes = shared.keys().get_buffer_memory_size();
            array = Arc::new(shared);
        }
        let columns = &mut state.groups.entry(key.clone()).or_default().columns;
        // Another scan may have decoded it meanwhile.
        if columns.iter().all(|column| column.position != position) {
            columns.push(CachedColumn {
                position,
                is_oneid: name == ONEID,
                array: Arc::clone(&array),
                bytes: bytes + ENTRY_BYTES,
                last_reads: self.after_read(None, now),
            });
            state.column_bytes += bytes + ENTRY_BYTES;
        }
        array
    }
}

impl State {
    fn bytes(&self) -> usize {
        let dictionaries = self.dictionaries.values().map(SharedDictionary::bytes);
        self.column_bytes + dictionaries.sum::<usize>()
    }

    /// Evicts columns, but none that was read with a high priority after `newest`.
    fn shrink_to(&mut self, limit: usize, newest: Option<Instant>) {
        let mut excess = self.bytes().saturating_sub(limit);
        if excess == 0 {
            return;
        }
        let columns = self.groups.values().flat_map(|group| &group.columns);
        let mut columns = Vec::from_iter(columns.map(|column| (column.last_reads, column.bytes)));
        columns.retain(|(reads, _)| newest.is_none() || reads.high_priority <= newest);
        columns.sort_unstable();
        let last = columns.into_iter().take_while(|(_, bytes)| {
            let is_needed = excess > 0;
            excess = excess.saturating_sub(*bytes);
            is_needed
        });
        if let Some((evicted, _)) = last.last() {
            self.retain(|reads| reads > evicted);
        }
    }

    fn retain(&mut self, is_kept: impl Fn(LastReads) -> bool) {
        self.groups.retain(|_, group| {
            group.columns.retain(|column| is_kept(column.last_reads));
            !group.columns.is_empty() || group.misses.is_some()
        });
        self.dictionaries.retain(|_, shared| shared.is_used());
        let columns = self.groups.values().flat_map(|group| &group.columns);
        self.column_bytes = columns.map(|column| column.bytes).sum();
    }

    /// `column` with the codes of its shared dictionary. If that grows, all its columns follow.
    fn share(
        &mut self,
        name: (String, String),
        column: &DictionaryArray<Int32Type>,
    ) -> Option<DictionaryArray<Int32Type>> {
        let shared = self.dictionaries.entry(name).or_default();
        let before = Arc::clone(shared.values());
        let recoded = shared.recode(column)?;
        if !Arc::ptr_eq(&before, shared.values()) {
            for cached in self.groups.values_mut().flat_map(|own| &mut own.columns) {
                if let Some(coded) = cached.array.as_dictionary_opt::<Int32Type>()
                    && Arc::ptr_eq(coded.values(), &before)
                {
                    cached.array = Arc::new(coded.with_values(Arc::clone(shared.values())));
                }
            }
        }
        Some(recoded)
    }
}

impl fmt::Debug for ColumnCache {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("ColumnCache").finish_non_exhaustive()
    }
}
