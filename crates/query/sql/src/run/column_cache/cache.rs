//! `ColumnCache`: which decoded columns are kept, and for how long.
//!
//! Runs are immutable, so a column never goes stale. Visibility is decided after the cache.

use std::fmt;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};

use arrow::array::{Array, ArrayRef, AsArray, DictionaryArray};
use arrow::datatypes::Int32Type;
use datafusion::common::HashMap;

use super::dictionary::SharedDictionary;
use crate::run::meta::RunMeta;

/// A column that was read this recently is not evicted for another. A scan of more than the cache
/// holds thus keeps a part of its columns, instead of evicting each before its next use.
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
    /// The reads of a few rows that have missed a column, and the time of the last one.
    misses: Option<(u32, Instant)>,
}

struct CachedColumn {
    /// In the section's schema.
    position: usize,
    array: ArrayRef,
    bytes: usize,
    last_read: Instant,
}

impl ColumnCache {
    pub(crate) fn new(limit: impl Fn() -> usize + Send + Sync + 'static) -> Self {
        Self {
            limit: Box::new(limit),
            state: Mutex::default(),
        }
    }

    pub(crate) fn access(self: &Arc<Self>) -> CacheAccess {
        CacheAccess {
            purges: self.state().purges,
            cache: Arc::clone(self),
        }
    }

    /// Drops idle columns, and gives up the memory that queries have taken since the last scan.
    pub(crate) fn trim(&self, now: Instant) {
        let limit = (self.limit)();
        let mut state = self.state();
        if let Some(idle) = now.checked_sub(IDLE_MAX) {
            state.drop_read_until(idle);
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
            column.last_read = now;
            Some(Arc::clone(&column.array))
        };
        positions.iter().map(cached).collect()
    }

    /// Whether the missing columns of a row group, of about `bytes`, should be decoded whole and
    /// inserted. Reads of a few rows only use free space, and only after some misses.
    pub(crate) fn admits(&self, key: &GroupKey, bytes: usize, need: Need, now: Instant) -> bool {
        let Some(limit) = (self.cache.limit)().checked_sub(bytes) else {
            return false;
        };
        let mut state = self.cache.state();
        if need == Need::Most {
            if let Some(unprotected) = now.checked_sub(PROTECTED) {
                state.shrink_to(limit, Some(unprotected));
            }
            return state.bytes() <= limit;
        }
        if state.bytes() > limit {
            return false;
        }
        let group = state.groups.entry(key.clone()).or_default();
        let misses = group.misses.map_or(0, |(misses, _)| misses) + 1;
        group.misses = (misses < PARTIAL_READS).then_some((misses, now));
        group.misses.is_none()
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
                array: Arc::clone(&array),
                bytes: bytes + ENTRY_BYTES,
                last_read: now,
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

    /// Evicts the least recently read columns, but none that was read after `newest`.
    fn shrink_to(&mut self, limit: usize, newest: Option<Instant>) {
        let mut excess = self.bytes().saturating_sub(limit);
        if excess == 0 {
            return;
        }
        let columns = self.groups.values().flat_map(|group| &group.columns);
        let columns = columns.filter(|column| newest.is_none_or(|at| column.last_read <= at));
        let mut columns = Vec::from_iter(columns.map(|column| (column.last_read, column.bytes)));
        columns.sort_unstable();
        let last = columns.into_iter().take_while(|(_, bytes)| {
            let is_needed = excess > 0;
            excess = excess.saturating_sub(*bytes);
            is_needed
        });
        if let Some((last_read, _)) = last.last() {
            self.drop_read_until(last_read);
        }
    }

    fn drop_read_until(&mut self, until: Instant) {
        self.groups.retain(|_, group| {
            group.columns.retain(|column| column.last_read > until);
            !group.columns.is_empty() || group.misses.is_some_and(|(_, at)| at > until)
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
