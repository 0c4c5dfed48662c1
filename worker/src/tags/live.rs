//! Live tags in memory: for each version and shard, its plan and its values at recent indexes.
//!
//! Computes nothing: that is `exec::live`. What is evicted is computed again from the published
//! version.

use std::collections::{BTreeMap, VecDeque};
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::{Duration, Instant};

use parking_lot::Mutex;
use tagma_core::job::TagManifestEntry;
use tagma_core::live::LiveRecipe;
use tagma_core::schema::{Name, TableSchema, TagDefinition};
use tagma_core::{AsOf, LogIndex, Ordinal, ShardId};
use tagma_engine::section::TagSection;
use tagma_sql::tables::{PEOPLE, RowCache, RowCacheBudget};
use tagma_sql::tag_run::{PreparedTag, TableColumns};

use crate::exec::SqlThreads;
use crate::lru::Lru;

/// The number of states that are kept of the last updates. They share most of their memory.
const RECENT_STATES: usize = 6;

/// The number of states that are kept seconds apart, so that a slow request has one to start from.
const CHECKPOINTS: usize = 3;

/// A tag that was not read for this long is dropped.
const IDLE_MAX: Duration = Duration::from_secs(60 * 60);

/// The same for a version that another one has replaced.
const REPLACED_IDLE_MAX: Duration = Duration::from_secs(60);

/// The minimum time between two warnings about evictions.
const WARNING_INTERVAL: Duration = Duration::from_secs(60);

/// The values of a live tag in a shard at an index.
#[derive(Debug, Clone)]
pub(crate) struct LiveState {
    pub(crate) index: LogIndex,
    /// The erasures and expiries up to here are reflected. They also change earlier indexes.
    pub(crate) applied: LogIndex,
    /// No person at `index` has this ordinal or a higher one.
    pub(crate) ordinals: Ordinal,
    pub(crate) values: Arc<TagSection>,
}

/// A version of a live tag in one shard, with the versions of its inputs.
#[derive(Debug, Clone, PartialEq, Eq, Hash)]
pub(crate) struct LiveKey {
    /// The text of a [`tagma_core::live::VersionKey`].
    pub(crate) version: String,
    pub(crate) tag: Name,
    pub(crate) shard: ShardId,
}

/// The highest index at which a tag was read, and the time of the last read.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct LastRead {
    index: LogIndex,
    time: Instant,
}

impl LastRead {
    pub(crate) fn now(index: LogIndex) -> Self {
        let time = Instant::now();
        Self { index, time }
    }
}

/// A version of a live tag in a shard.
#[derive(Debug)]
pub(crate) struct LiveTag {
    pub(crate) key: LiveKey,
    pub(crate) recipe: LiveRecipe,
    /// The tables that it reads itself, each once.
    pub(crate) tables: Vec<Arc<TableSchema>>,
    /// Whether a person without rows may have a value.
    pub(crate) reads_people: bool,
    /// The plan of its SQL. The lock is held while a state is computed.
    pub(crate) plan: tokio::sync::Mutex<Option<PreparedTag>>,
    /// The columns that it is known to read.
    pub(crate) columns: Mutex<Arc<TableColumns>>,
    states: Mutex<States>,
    /// Its weight at the last checkpoint.
    counted_bytes: AtomicUsize,
}

#[derive(Debug)]
struct States {
    /// Oldest first.
    recent: VecDeque<LiveState>,
    checkpoints: VecDeque<LiveState>,
    last_read: LastRead,
}

impl States {
    fn all(&self) -> impl DoubleEndedIterator<Item = &LiveState> {
        self.checkpoints.iter().chain(&self.recent)
    }
}

/// The recipe of a live version. One below feature level 6 has no inputs and reads no clock.
pub(super) fn recipe_of(entry: &TagManifestEntry) -> Option<LiveRecipe> {
    if let Some(recipe) = &entry.recipe {
        return Some(LiveRecipe::clone(recipe));
    }
    let base = entry.live.as_ref()?;
    Some(LiveRecipe {
        index: base.index,
        as_of: AsOf(0),
        zone: base.zone.clone(),
        tag: TagDefinition::new(entry.name.clone(), entry.kind, &base.sql),
        rules: None,
        tables: vec![base.table.clone()],
        columns: Vec::new(),
        inputs: Default::default(),
    })
}

/// The tables of a tag, and the columns that its rules read.
fn tables_of(recipe: &LiveRecipe) -> (Vec<Arc<TableSchema>>, TableColumns) {
    let mut columns = TableColumns::new();
    let Some(rules) = &recipe.rules else {
        let tables = recipe.tables.iter().cloned().map(Arc::new);
        return (tables.collect(), columns);
    };
    let mut tables = BTreeMap::new();
    for source in &rules.conditions.rows.sources {
        let own = source.columns.iter().filter(|column| !column.joined);
        let keys = source.join.iter().flat_map(|join| &join.on);
        let names = own.map(|one| &one.name).chain(keys.map(|(key, _)| key));
        let known = columns.entry(source.table.name.to_string()).or_default();
        known.extend(names.map(Name::to_string));
        let joined = source.join.iter().map(|join| &join.table);
        tables.extend(joined.chain([&source.table]).map(|one| (&one.name, one)));
    }
    let tables = tables.into_values().cloned().map(Arc::new);
    (tables.collect(), columns)
}

impl LiveTag {
    fn new(key: LiveKey, recipe: LiveRecipe, last_read: LastRead) -> Self {
        let (tables, columns) = tables_of(&recipe);
        Self {
            key,
            tables,
            reads_people: recipe.rules.is_some() || recipe.tag.sql.to_lowercase().contains(PEOPLE),
            recipe,
            plan: tokio::sync::Mutex::default(),
            counted_bytes: AtomicUsize::new(0),
            columns: Mutex::new(Arc::new(columns)),
            states: Mutex::new(States {
                recent: VecDeque::new(),
                checkpoints: VecDeque::new(),
                last_read,
            }),
        }
    }

    /// Its values at `index`, if they are kept and reflect the expiries up to `expired`.
    pub(crate) fn at(&self, index: LogIndex, expired: LogIndex) -> Option<Arc<TagSection>> {
        let states = self.states.lock();
        let is_current = |state: &&LiveState| state.index == index && state.applied >= expired;
        let state = states.all().rfind(is_current);
        state.map(|state| Arc::clone(&state.values))
    }

    /// The state closest to `index`, on either side, among those up to `applied`.
    pub(crate) fn nearest(&self, index: LogIndex, applied: LogIndex) -> Option<LiveState> {
        let states = self.states.lock();
        let known = states.all().rev().filter(|state| state.index <= applied);
        let nearest = known.min_by_key(|state| state.index.0.abs_diff(index.0));
        nearest.cloned()
    }

    /// Adds a state, and drops those from before the erasure or expiry at `removal`.
    pub(crate) fn keep(&self, state: LiveState, removal: LogIndex) {
        let states = &mut *self.states.lock();
        states.recent.retain(|known| known.applied >= removal);
        states.checkpoints.retain(|known| known.applied >= removal);
        states.recent.push_back(state);
        if states.recent.len() > RECENT_STATES {
            states.recent.pop_front();
        }
    }

    /// States from before all checkpoints are dropped: they keep old copies of rewritten chunks.
    fn checkpoint(&self) {
        let states = &mut *self.states.lock();
        let last = states.checkpoints.back().map(|state| state.index);
        let newest = states.recent.iter().max_by_key(|state| state.index);
        let newest = newest.filter(|state| Some(state.index) > last);
        states.checkpoints.extend(newest.cloned());
        if states.checkpoints.len() > CHECKPOINTS {
            states.checkpoints.pop_front();
            let oldest = states.checkpoints[0].applied;
            states.recent.retain(|state| state.applied >= oldest);
        }
    }

    pub(crate) fn last_read(&self) -> LastRead {
        self.states.lock().last_read
    }

    fn record(&self, read: LastRead) {
        let last = &mut self.states.lock().last_read;
        (last.index, last.time) = (last.index.max(read.index), last.time.max(read.time));
    }

    fn bytes(&self) -> usize {
        let mut states = Vec::from_iter(self.states.lock().all().cloned());
        states.sort_unstable_by_key(|state| state.index);
        TagSection::memory_bytes(states.iter().map(|state| &*state.values))
    }
}

/// The live tags of all shards.
pub(crate) struct LiveTags {
    pub(crate) threads: Arc<SqlThreads>,
    tags: Lru<LiveKey, Arc<LiveTag>>,
    budget: RowCacheBudget,
    rows: Mutex<BTreeMap<ShardId, Arc<RowCache>>>,
    warned: Mutex<Option<Instant>>,
}

impl LiveTags {
    /// Holds at most `bytes` bytes of sections; computes on `threads`.
    pub(super) fn new(threads: Arc<SqlThreads>, bytes: usize) -> Self {
        Self {
            budget: RowCacheBudget::new(threads.sql()),
            threads,
            tags: Lru::new(bytes),
            rows: Mutex::default(),
            warned: Mutex::default(),
        }
    }

    /// A version that is in memory, which counts as `read`.
    pub(crate) fn get(&self, key: &LiveKey, read: LastRead) -> Option<Arc<LiveTag>> {
        self.tags.get(key).inspect(|tag| tag.record(read))
    }

    /// The same, which is added if it is missing.
    pub(crate) fn insert(&self, key: LiveKey, recipe: LiveRecipe, read: LastRead) -> Arc<LiveTag> {
        self.get(&key, read).unwrap_or_else(|| {
            let new = Arc::new(LiveTag::new(key.clone(), recipe, read));
            self.tags.insert(key, Arc::clone(&new), 0);
            new
        })
    }

    /// Keeps the last state of `tag` for longer, and counts its memory, which may evict tags.
    pub(crate) fn checkpoint(&self, tag: &Arc<LiveTag>) {
        tag.checkpoint();
        let (key, bytes) = (tag.key.clone(), tag.bytes());
        let before = tag.counted_bytes.swap(bytes, Ordering::Relaxed);
        if self.tags.weight().saturating_sub(before) + bytes > self.tags.limit() {
            self.warn_of_eviction();
        }
        self.tags.insert(key, Arc::clone(tag), bytes);
    }

    fn warn_of_eviction(&self) {
        let mut warned = self.warned.lock();
        if warned.is_none_or(|at| at.elapsed() >= WARNING_INTERVAL) {
            *warned = Some(Instant::now());
            tracing::warn!(
                limit_bytes = self.tags.limit(),
                "the live tags in use do not fit in memory, so queries may have to compute them \
                 again: increase --memory, add workers, or make fewer tags live"
            );
        }
    }

    /// The cached rows of a shard.
    pub(crate) fn rows(&self, shard: ShardId) -> Arc<RowCache> {
        let new = || RowCache::new(self.threads.sql().clone(), self.budget.clone());
        let mut rows = self.rows.lock();
        Arc::clone(rows.entry(shard).or_insert_with(|| Arc::new(new())))
    }

    /// The newest version of each tag that is in use in a shard. Drops those that are idle.
    pub(crate) fn in_use(&self, shard: ShardId) -> Vec<Arc<LiveTag>> {
        let mut all = self.tags.values();
        all.retain(|tag| tag.key.shard == shard);
        all.sort_by_cached_key(|tag| std::cmp::Reverse(tag.last_read()));
        let mut newest = BTreeMap::new();
        for tag in all {
            let is_replaced = newest.contains_key(&tag.key.tag);
            let idle = tag.last_read().time.elapsed();
            if idle >= IDLE_MAX || (is_replaced && idle >= REPLACED_IDLE_MAX) {
                self.tags.remove(&tag.key);
            } else if !is_replaced {
                newest.insert(tag.key.tag.clone(), tag);
            }
        }
        if newest.is_empty() {
            self.rows.lock().remove(&shard);
        }
        newest.into_values().collect()
    }

    /// Drops everything of a shard that this worker no longer holds.
    pub(crate) fn close(&self, shard: ShardId) {
        let all = self.tags.values();
        for tag in all.iter().filter(|tag| tag.key.shard == shard) {
            self.tags.remove(&tag.key);
        }
        self.rows.lock().remove(&shard);
    }
}
