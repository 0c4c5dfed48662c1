//! `BlockCache`: which tables have their blocks in memory, and for how long.

use std::collections::BTreeMap;
use std::fmt;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};

use tagma_core::id::Owners;
use tagma_core::journal::BUILT_IN;
use tagma_core::schema::TableSchema;
use tagma_core::{LogIndex, ShardId};

use super::kept_table::KeptTable;
use crate::runtime::Extension;
use crate::tables::TableAt;

/// A column that was read this recently is not evicted for another. A table that exceeds the cache
/// thus keeps a part, instead of evicting each block before its next use.
const PROTECTED: Duration = Duration::from_secs(30);

/// A column that was not read for this long is dropped.
const IDLE_MAX: Duration = Duration::from_secs(24 * 60 * 60);

/// What the rows of a table depend on, besides the index.
#[derive(Debug)]
pub(super) struct TableKey {
    shard: ShardId,
    owners: Owners,
    schema: TableSchema,
    /// The last entry that removed rows from every index: an erasure, an expiry or a deletion.
    removal: LogIndex,
}

/// Blocks of tables, in the memory that queries do not use.
pub(crate) struct BlockCache {
    /// The bytes that it may hold at the moment.
    limit: Box<dyn Fn() -> usize + Send + Sync>,
    state: Mutex<State>,
}

#[derive(Default)]
struct State {
    entries: BTreeMap<u64, Entry>,
    next_id: u64,
}

struct Entry {
    key: TableKey,
    table: KeptTable,
    /// When each column was last read. `oneid` is read with every other.
    reads: BTreeMap<String, Instant>,
    last_read: Instant,
    /// The stored rows that scans have read without keeping them.
    streamed_rows: u64,
}

/// One table in the cache. It has nothing once the table has been dropped.
pub(super) struct CacheEntry {
    cache: Arc<BlockCache>,
    id: u64,
}

impl TableKey {
    /// `None` if the blocks of `at` must not be kept.
    pub(super) fn of(at: &TableAt) -> Option<Self> {
        let mut shard = None;
        let mut removal = LogIndex::ZERO;
        for table in at.stored_tables() {
            // Their rows change in ways that have no history.
            let is_built_in = BUILT_IN.contains(&table.schema.name.as_str());
            let is_kept = !is_built_in && !table.is_read_in_past();
            let history = table.history.filter(|_| is_kept)?;
            let expiry = table.hidden.cutoff().map(|cutoff| cutoff.index);
            let removals = [history.deleted, table.erased.last()];
            removal = removals.into_iter().chain(expiry).fold(removal, Ord::max);
            shard = Some(history.shard);
        }
        let timezone = Some(at.zone.name().to_owned());
        Some(Self {
            shard: shard?,
            owners: at.owners,
            schema: TableSchema {
                timezone,
                ..TableSchema::clone(&at.schema)
            },
            removal,
        })
    }

    fn is_same_table(&self, other: &Self) -> bool {
        self.shard == other.shard && self.owners == other.owners && self.schema == other.schema
    }
}

impl BlockCache {
    pub(crate) fn new(limit: impl Fn() -> usize + Send + Sync + 'static) -> Self {
        Self {
            limit: Box::new(limit),
            state: Mutex::default(),
        }
    }

    /// The entry of a table whose columns `names` are read at `index`; `None` if rows have been
    /// removed since the query began.
    pub(super) fn open(
        self: &Arc<Self>,
        key: TableKey,
        index: LogIndex,
        names: &[String],
    ) -> Option<CacheEntry> {
        let now = Instant::now();
        let mut state = self.state();
        let mut entries = state.entries.iter();
        let known = entries.find(|(_, entry)| entry.key.is_same_table(&key));
        let mut id = state.next_id;
        match known.map(|(id, entry)| (*id, entry.key.removal)) {
            Some((_, removal)) if removal > key.removal => return None,
            Some((known, removal)) if removal == key.removal => id = known,
            Some((outdated, _)) => drop(state.entries.remove(&outdated)),
            None => {}
        }
        state.next_id += 1;
        let entry = state.entries.entry(id).or_insert_with(|| Entry {
            key,
            table: KeptTable::new(index),
            reads: BTreeMap::new(),
            last_read: now,
            streamed_rows: 0,
        });
        entry.last_read = now;
        let reads = names.iter().map(|name| (name.clone(), now));
        entry.reads.extend(reads);
        let cache = Arc::clone(self);
        Some(CacheEntry { cache, id })
    }

    fn state(&self) -> MutexGuard<'_, State> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl Extension for BlockCache {
    fn trim(&self, now: Instant) {
        let limit = (self.limit)();
        let mut state = self.state();
        for entry in state.entries.values_mut() {
            entry.table.trim(now);
        }
        if let Some(idle) = now.checked_sub(IDLE_MAX) {
            state.entries.retain(|_, entry| entry.last_read > idle);
            state.shrink_to(0, idle);
        }
        state.shrink_to(limit, now);
    }

    /// Drops everything. A scan that has begun keeps nothing.
    fn clear(&self) {
        self.state().entries.clear();
    }

    fn bytes(&self) -> usize {
        self.state().bytes()
    }
}

impl CacheEntry {
    pub(super) fn with<T>(&self, action: impl FnOnce(&mut KeptTable) -> T) -> Option<T> {
        let mut state = self.cache.state();
        Some(action(&mut state.entries.get_mut(&self.id)?.table))
    }

    /// Counts `rows` more as streamed, and returns how many were before.
    pub(super) fn add_streamed(&self, rows: u64) -> u64 {
        let mut state = self.cache.state();
        state.entries.get_mut(&self.id).map_or(0, |entry| {
            let before = entry.streamed_rows;
            entry.streamed_rows = before.saturating_add(rows);
            before
        })
    }

    /// Whether `bytes` more fit, after the evictions that are allowed.
    pub(super) fn admits(&self, bytes: usize) -> bool {
        let Some(limit) = (self.cache.limit)().checked_sub(bytes) else {
            return false;
        };
        let mut state = self.cache.state();
        if let Some(unprotected) = Instant::now().checked_sub(PROTECTED) {
            state.shrink_to(limit, unprotected);
        }
        state.bytes() <= limit
    }
}

impl State {
    fn bytes(&self) -> usize {
        self.entries.values().map(|entry| entry.table.bytes).sum()
    }

    /// Evicts what was read least recently, but nothing that was read after `newest`.
    fn shrink_to(&mut self, limit: usize, newest: Instant) {
        while self.bytes() > limit {
            let entries = self.entries.values_mut();
            let entries = entries.filter(|entry| entry.table.bytes > 0);
            let Some(entry) = entries.min_by_key(|entry| entry.oldest_read().1) else {
                return;
            };
            let (column, read) = entry.oldest_read();
            if read > newest {
                return;
            }
            match column.filter(|_| read < entry.last_read) {
                Some(column) => {
                    entry.table.remove_column(&column);
                    entry.reads.remove(&column);
                }
                None => entry.table.shrink(),
            }
        }
    }
}

impl Entry {
    /// The column that was read least recently, and when.
    fn oldest_read(&self) -> (Option<String>, Instant) {
        let oldest = self.reads.iter().min_by_key(|(_, read)| **read);
        oldest.map_or((None, self.last_read), |(name, read)| {
            (Some(name.clone()), *read)
        })
    }
}

impl fmt::Debug for BlockCache {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("BlockCache").finish_non_exhaustive()
    }
}
