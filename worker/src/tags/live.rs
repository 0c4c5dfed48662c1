//! Live tags in memory: for each version and shard, its plan and its values at recent indexes.
//!
//! `exec::live` computes the values. An evicted tag is recomputed from its published version.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet, HashMap, VecDeque};
use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::{Arc, OnceLock};
use std::time::{Duration, Instant};

use parking_lot::Mutex;
use tagma_core::job::TagManifestEntry;
use tagma_core::live::LiveRecipe;
use tagma_core::schema::{Name, TableSchema, TagDefinition};
use tagma_core::{AsOf, LogIndex, OneId, Ordinal, ShardId};
use tagma_engine::section::TagSection;
use tagma_sql::analyse::summarize;
use tagma_sql::tables::{PEOPLE, RowCache, RowCacheBudget};
use tagma_sql::tag_run::{PreparedTag, TableColumns};
use tokio::sync::Semaphore;

use crate::exec::SqlThreads;

/// The number of `LiveState`s that are kept from a tag's latest updates. They share most of their
/// memory.
const RECENT_STATES: usize = 6;

/// The number of older `LiveState`s that are kept, seconds apart, so that a slow request has one to
/// start from.
const CHECKPOINTS: usize = 3;

/// A tag that was not read for this long is dropped.
const IDLE_MAX: Duration = Duration::from_secs(60 * 60);

/// The idle time after which a version that another one has replaced is dropped.
const REPLACED_IDLE_MAX: Duration = Duration::from_secs(60);

/// For this long after a count, its live tags are updated before heartbeats report a new index.
const COUNTED_IDLE_MAX: Duration = Duration::from_secs(10);

/// For this long after an eviction, no tag is loaded in the background.
const LOAD_PAUSE: Duration = Duration::from_secs(60);

/// The minimum time between two warnings about a full cache.
const WARNING_INTERVAL: Duration = Duration::from_secs(10 * 60);

/// What a request reads of its tags.
#[derive(Debug, Clone, Copy)]
pub(crate) enum ReadKind<'a> {
    /// Only the values of these people, who may be in any shard. Other values may be wrong.
    Lookup(&'a [OneId]),
    /// All values.
    Scan,
    /// All people's values, for a count. A count is faster than an update, so its tags are then
    /// updated ahead of requests.
    Count,
}

/// The values of a live tag in a shard at an index.
#[derive(Debug, Clone)]
pub(crate) struct LiveState {
    pub(crate) index: LogIndex,
    /// The values reflect the erasures and expiries up to this index, which may be after `index`,
    /// because those also change earlier indexes.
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

/// The highest index at which a tag was read, and the times of the last reads.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct LastRead {
    index: LogIndex,
    time: Instant,
    /// The time of the last read of all people's values.
    scan: Option<Instant>,
    count: Option<Instant>,
}

impl LastRead {
    pub(crate) fn now(index: LogIndex, kind: ReadKind<'_>) -> Self {
        let time = Instant::now();
        Self {
            index,
            time,
            scan: matches!(kind, ReadKind::Scan | ReadKind::Count).then_some(time),
            count: matches!(kind, ReadKind::Count).then_some(time),
        }
    }

    /// Whether `index` is the highest one that was read, and the last read was of all values.
    pub(crate) fn is_scan_at(&self, index: LogIndex) -> bool {
        self.index == index && self.scan == Some(self.time)
    }
}

/// A version of a live tag in a shard.
#[derive(Debug)]
pub(crate) struct LiveTag {
    pub(crate) key: LiveKey,
    pub(crate) recipe: LiveRecipe,
    /// The tables that the tag reads directly, each once. They may be derived tables.
    pub(crate) tables: Vec<Arc<TableSchema>>,
    /// The stored tables that it reads, also through live inputs. Set before its first state.
    pub(crate) all_tables: OnceLock<Arc<[Name]>>,
    /// Whether a person without rows may have a value.
    pub(crate) reads_people: bool,
    /// The plan of its SQL. The lock is held while a state is computed.
    pub(crate) plan: tokio::sync::Mutex<Option<PreparedTag>>,
    /// The columns that it is known to read.
    pub(crate) columns: Mutex<Arc<TableColumns>>,
    states: Mutex<States>,
    /// The memory of its states at the last checkpoint.
    counted_bytes: AtomicUsize,
}

#[derive(Debug)]
struct States {
    /// The states of the latest updates, oldest first.
    recent: VecDeque<LiveState>,
    checkpoints: VecDeque<LiveState>,
    last_read: LastRead,
    /// Whether the tag was run after `last_read`, so that the next request will name a newer
    /// version.
    has_later_run: bool,
}

impl States {
    fn all(&self) -> impl DoubleEndedIterator<Item = &LiveState> {
        self.checkpoints.iter().chain(&self.recent)
    }
}

/// How a live version is computed; `None` if the version is not live. One that was published below
/// feature level 6 reads no other tags and does not call `now()`.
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
        let known = columns.entry(source.table.name.to_string()).or_default();
        known.extend(source.stored_columns().map(Name::to_string));
        tables.extend(source.tables().map(|one| (&one.name, one)));
    }
    let tables = tables.into_values().cloned().map(Arc::new);
    (tables.collect(), columns)
}

impl LiveTag {
    fn new(key: LiveKey, mut recipe: LiveRecipe, last_read: LastRead) -> Self {
        // A table's key scope may have changed since the run. Ranking rows per person is correct
        // under both scopes.
        let rules = recipe.rules.iter_mut();
        let sources = rules.flat_map(|rules| &mut rules.conditions.rows.sources);
        for table in sources
            .map(|source| &mut source.table)
            .chain(&mut recipe.tables)
        {
            table.change_stored(&|stored| stored.key_scope = None);
        }
        let (tables, columns) = tables_of(&recipe);
        Self {
            key,
            tables,
            all_tables: OnceLock::new(),
            reads_people: recipe.rules.is_some()
                || summarize(recipe.tag.executed_sql()).may_read(PEOPLE),
            recipe,
            plan: tokio::sync::Mutex::default(),
            counted_bytes: AtomicUsize::new(0),
            columns: Mutex::new(Arc::new(columns)),
            states: Mutex::new(States {
                recent: VecDeque::new(),
                checkpoints: VecDeque::new(),
                last_read,
                has_later_run: false,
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

    /// The closest states before and after `index`, among those up to `applied`.
    pub(crate) fn around(&self, index: LogIndex, applied: LogIndex) -> Option<[LiveState; 2]> {
        let states = self.states.lock();
        let known = || states.all().filter(|state| state.index <= applied);
        let before = known().filter(|state| state.index < index);
        let after = known().filter(|state| state.index > index);
        Some([
            before.max_by_key(|state| state.index)?.clone(),
            after.min_by_key(|state| state.index)?.clone(),
        ])
    }

    /// Whether it has a state in memory.
    pub(crate) fn is_loaded(&self) -> bool {
        self.states.lock().all().next().is_some()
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

    /// Keeps the newest state as a checkpoint. States from before all checkpoints are dropped,
    /// because they keep old copies of rewritten chunks in memory.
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
        let states = &mut *self.states.lock();
        let last = &mut states.last_read;
        states.has_later_run &= read.time <= last.time;
        (last.index, last.time) = (last.index.max(read.index), last.time.max(read.time));
        (last.scan, last.count) = (last.scan.max(read.scan), last.count.max(read.count));
    }

    /// Drops the tag's values, and returns the memory that was counted for them. Its SQL plan
    /// stays.
    fn evict(&self) -> usize {
        let states = &mut *self.states.lock();
        states.recent.clear();
        states.checkpoints.clear();
        self.counted_bytes.swap(0, Ordering::Relaxed)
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
    /// One permit for each shard that may be updated in the background. Requests keep at least
    /// half of the threads.
    pub(crate) background: Semaphore,
    tags: Mutex<BTreeMap<ShardId, HashMap<LiveKey, Arc<LiveTag>>>>,
    limit_bytes: usize,
    budget: RowCacheBudget,
    rows: Mutex<BTreeMap<ShardId, Arc<RowCache>>>,
    bulk_updates: Mutex<BTreeMap<ShardId, Arc<tokio::sync::Mutex<()>>>>,
    evicted: Mutex<Option<Instant>>,
    warned: Mutex<Option<Instant>>,
}

impl LiveTags {
    /// Holds at most `bytes` bytes of sections; computes on `threads`.
    pub(super) fn new(threads: Arc<SqlThreads>, bytes: usize) -> Self {
        Self {
            budget: RowCacheBudget::new(threads.sql()),
            background: Semaphore::new((threads.threads() / 2).max(1)),
            threads,
            tags: Mutex::default(),
            limit_bytes: bytes,
            rows: Mutex::default(),
            bulk_updates: Mutex::default(),
            evicted: Mutex::default(),
            warned: Mutex::default(),
        }
    }

    /// Looks up a version, and records `read` on it.
    pub(crate) fn get(&self, key: &LiveKey, read: LastRead) -> Option<Arc<LiveTag>> {
        let tag = Arc::clone(self.tags.lock().get(&key.shard)?.get(key)?);
        tag.record(read);
        Some(tag)
    }

    /// Like `get`, but adds the version if it is missing.
    pub(crate) fn insert(&self, key: LiveKey, recipe: LiveRecipe, read: LastRead) -> Arc<LiveTag> {
        let new = Arc::new(LiveTag::new(key.clone(), recipe, read));
        let mut shards = self.tags.lock();
        let own = shards.entry(key.shard).or_default();
        let tag = own.entry(key).or_insert(new);
        tag.record(read);
        Arc::clone(tag)
    }

    fn all(&self) -> Vec<Arc<LiveTag>> {
        let shards = self.tags.lock();
        shards.values().flat_map(HashMap::values).cloned().collect()
    }

    fn bytes(&self) -> usize {
        let shards = self.tags.lock();
        let all = shards.values().flat_map(HashMap::values);
        all.map(|tag| tag.counted_bytes.load(Ordering::Relaxed))
            .sum()
    }

    /// Keeps the newest state of each of `tags` as a checkpoint, and recounts their memory. Evicts
    /// tags if the total exceeds the limit.
    pub(crate) fn checkpoint(&self, tags: &[Arc<LiveTag>]) {
        for tag in tags {
            tag.checkpoint();
            tag.counted_bytes.store(tag.bytes(), Ordering::Relaxed);
        }
        let mut bytes = self.bytes();
        if bytes <= self.limit_bytes {
            return;
        }
        *self.evicted.lock() = Some(Instant::now());
        self.warn_of_full_cache();
        // Evict by the time of the last scan, since lookups need no state. On a tie, a tag is
        // evicted before its inputs: its version key contains theirs, so it is longer.
        let mut all = self.all();
        all.sort_by_cached_key(|tag| (tag.last_read().scan, Reverse(tag.key.version.len())));
        for tag in all {
            bytes = bytes.saturating_sub(tag.evict());
            if bytes <= self.limit_bytes {
                break;
            }
        }
    }

    /// The free memory for loading tags in the background; 0 shortly after an eviction. A quarter
    /// of the limit is left for states to grow.
    pub(crate) fn spare_bytes(&self) -> usize {
        let evicted = *self.evicted.lock();
        if evicted.is_some_and(|at| at.elapsed() < LOAD_PAUSE) {
            return 0;
        }
        (self.limit_bytes / 4 * 3).saturating_sub(self.bytes())
    }

    pub(crate) fn warn_of_full_cache(&self) {
        let mut warned = self.warned.lock();
        if warned.is_none_or(|at| at.elapsed() >= WARNING_INTERVAL) {
            *warned = Some(Instant::now());
            tracing::warn!(
                limit_bytes = self.limit_bytes,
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

    /// The lock that an update of a shard holds if many rows have arrived.
    pub(crate) fn bulk_update_lock(&self, shard: ShardId) -> Arc<tokio::sync::Mutex<()>> {
        Arc::clone(self.bulk_updates.lock().entry(shard).or_default())
    }

    /// Records a run of `tags` in a shard. Their versions count as replaced until they are read
    /// again, so that no update is spent on them.
    pub(crate) fn record_run(&self, shard: ShardId, tags: &BTreeSet<Name>) {
        for tag in self.all() {
            if tag.key.shard == shard && tags.contains(&tag.key.tag) {
                tag.states.lock().has_later_run = true;
            }
        }
    }

    /// The newest version of each tag that is in use in a shard. Drops those that are idle.
    pub(crate) fn in_use(&self, shard: ShardId) -> Vec<Arc<LiveTag>> {
        let own = |tags: &HashMap<LiveKey, Arc<LiveTag>>| Vec::from_iter(tags.values().cloned());
        let mut all = self.tags.lock().get(&shard).map(own).unwrap_or_default();
        all.sort_by_cached_key(|tag| Reverse(tag.last_read()));
        let mut newest = BTreeMap::new();
        for tag in all {
            let is_replaced = newest.contains_key(&tag.key.tag) || tag.states.lock().has_later_run;
            let idle = tag.last_read().time.elapsed();
            if idle >= IDLE_MAX || (is_replaced && idle >= REPLACED_IDLE_MAX) {
                if let Some(own) = self.tags.lock().get_mut(&shard) {
                    own.remove(&tag.key);
                }
            } else if !is_replaced {
                newest.insert(tag.key.tag.clone(), tag);
            }
        }
        newest.into_values().collect()
    }

    /// The tags in use in a shard that are loaded and were recently counted.
    pub(crate) fn counted(&self, shard: ShardId) -> Vec<Arc<LiveTag>> {
        let mut tags = self.in_use(shard);
        let is_recent = |time: Instant| time.elapsed() < COUNTED_IDLE_MAX;
        tags.retain(|tag| tag.last_read().count.is_some_and(is_recent) && tag.is_loaded());
        tags
    }

    /// Drops the tags and rows of all shards.
    pub(super) fn clear(&self) {
        let shards = Vec::from_iter(self.tags.lock().keys().copied());
        for shard in shards {
            self.close(shard);
        }
    }

    /// Drops everything of a shard that this worker no longer holds.
    pub(crate) fn close(&self, shard: ShardId) {
        // The tags are freed at the end of the function, after the lock is released.
        let _tags = self.tags.lock().remove(&shard);
        self.rows.lock().remove(&shard);
        self.bulk_updates.lock().remove(&shard);
    }
}
