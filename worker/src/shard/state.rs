//! What a shard holds at its applied index: people, rows in memory, runs.
//!
//! The state is immutable: the writer derives the next one, and readers keep the one that they
//! loaded. Owns the order in which an entry's changes apply, and how flushes and compactions
//! replace rows and runs. Does no IO.

use std::collections::BTreeMap;
use std::sync::Arc;

use arrow::array::RecordBatch;
use tagma_core::catalog::CreatedPeople;
use tagma_core::journal::{DEAD_LETTERS, DeletionStep, PeopleMoves};
use tagma_core::row_changes::HiddenRows;
use tagma_core::schema::Name;
use tagma_core::{LogIndex, OneId, Ordinal, ShardId, known_bug};
use tagma_engine::alive::LiveBitmap;
use tagma_sql::run::RunMeta;
use tagma_sql::tables::{Departed, Erased, Left, Retracted};

use super::deleted::DeletedTables;
use super::manifest::ShardManifest;
use super::purge_status::PurgeRecord;
use super::reread::Reread;
use super::section::Section;

/// The unflushed rows that one journal entry added to one table, with their hidden columns.
#[derive(Debug, Clone)]
pub struct HotRows {
    /// The entry's log index.
    pub index: LogIndex,
    /// The rows.
    pub batches: Vec<RecordBatch>,
    /// The number of rows.
    pub rows: usize,
    /// Estimated bytes of memory: the Arrow IPC stream that they came in, and what decoding added.
    pub bytes: usize,
}

/// One table of a shard.
#[derive(Debug, Clone, Default)]
pub struct TableState {
    /// Rows in memory, ascending by index.
    pub hot: Vec<Arc<HotRows>>,
    /// Flushed runs; no row is both in a run and in memory.
    pub runs: Vec<Arc<RunMeta>>,
}

/// A shard as of its applied index. Cheap to clone.
#[derive(Debug, Clone, Default)]
pub struct ShardState {
    /// The state includes all entries up to this index.
    pub applied: LogIndex,
    /// The runs and the manifest include all entries up to this index.
    pub flushed: LogIndex,
    /// The living people at each readable index.
    pub people: LiveBitmap,
    /// Rows that have moved to another person, and the index of each move.
    pub departed: Arc<Departed>,
    /// Rows of undone loads, and the index of each undo.
    pub retracted: Arc<Retracted>,
    /// Dead letters that were replayed, and the index of each replay.
    pub reread: Arc<Reread>,
    /// Tables that were deleted.
    pub deleted: Arc<DeletedTables>,
    /// Rows that are replaced or outranked, and deletion markers, by table.
    pub hidden: Arc<BTreeMap<Name, HiddenRows>>,
    /// The erased people and rows, which exist at no index.
    pub erased: Arc<Erased>,
    /// What purges have removed from its runs.
    pub purge: PurgeRecord,
    /// The number of ordinals assigned, which is also the next person's ordinal.
    pub ordinals: Ordinal,
    /// The number of unflushed entries that changed this shard.
    pub unflushed: u64,
    /// Tables by name, built-in ones included.
    pub tables: BTreeMap<Name, Arc<TableState>>,
}

/// Why an entry is inconsistent with the shard's state.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum OutOfStep {
    /// The entry's first new ordinal is not the next one. Ordinals are assigned without gaps.
    #[error("it creates people starting at ordinal {found}, but the next ordinal is {expected}")]
    Ordinal {
        /// The entry's first new ordinal.
        found: Ordinal,
        /// The shard's next ordinal.
        expected: Ordinal,
    },
    /// The entry creates more people than the shard has ordinals for.
    #[error("it creates more people than the shard has ordinals")]
    Full,
    /// The entry restores a person who never existed.
    #[error("it restores ordinal {found}, which was never assigned (the next ordinal is {next})")]
    Unborn {
        /// The ordinal that the entry restores.
        found: Ordinal,
        /// The shard's next unassigned ordinal.
        next: Ordinal,
    },
    /// The entry is older than the newest applied.
    #[error("a later entry was already applied")]
    Order(#[source] tagma_engine::alive::Error),
}

impl HotRows {
    /// The rows that belong to no erased person; `None` if there are none.
    fn without_erased(mut self, erased: &Erased) -> Option<Self> {
        if erased.people().is_empty() {
            return Some(self);
        }
        let kept = |batch| erased.arriving(batch).expect("decoded rows have OneIDs");
        let batches = self.batches.into_iter().map(kept);
        self.batches = batches.filter(|batch| batch.num_rows() > 0).collect();
        self.rows = self.batches.iter().map(RecordBatch::num_rows).sum();
        (self.rows > 0).then_some(self)
    }
}

impl TableState {
    /// Rows in memory.
    pub fn hot_rows(&self) -> usize {
        self.hot.iter().map(|hot| hot.rows).sum()
    }

    /// Rows in memory and in runs.
    pub fn rows(&self) -> u64 {
        let flushed: u64 = self.runs.iter().map(|run| run.rows).sum();
        flushed + self.hot_rows() as u64
    }
}

impl ShardState {
    /// The oldest readable index.
    pub fn floor(&self) -> LogIndex {
        self.people.floor()
    }

    /// Bytes of rows in memory.
    pub fn hot_bytes(&self) -> usize {
        let tables = self.tables.values();
        tables
            .flat_map(|table| &table.hot)
            .map(|hot| hot.bytes)
            .sum()
    }

    /// The state after applying an entry. One that was already applied changes nothing.
    ///
    /// # Errors
    /// `OutOfStep` if the entry is inconsistent with the state.
    pub fn with_entry(
        &self,
        (shard, index): (ShardId, LogIndex),
        section: Section,
    ) -> Result<Self, OutOfStep> {
        if index <= self.applied {
            return Ok(self.clone());
        }
        let mut next = self.clone();
        next.people((shard, index), section.created, &section.people)?;
        if let Some(data) = section.erased {
            let people = Arc::make_mut(&mut next.erased).add(shard, index, data);
            let ordinals = Vec::from_iter(people.iter().map(|person| person.ordinal()));
            next.people.erase(&ordinals);
        }
        next.depart(shard, index, section.people);
        if let Some(retraction) = section.retracted {
            Arc::make_mut(&mut next.retracted).retract(index, retraction);
        }
        if !section.reread.is_empty() {
            Arc::make_mut(&mut next.reread).add(index, section.reread);
        }
        for change in &section.row_changes {
            let hidden = Arc::make_mut(&mut next.hidden).entry(change.table.clone());
            hidden.or_default().apply(index, change);
        }
        if let Some(step) = section.deletion {
            next.delete(index, step);
        }
        for (name, rows) in section.tables {
            let Some(rows) = rows.without_erased(&next.erased) else {
                continue;
            };
            let name = next.deleted.destination(name, &rows.batches);
            let table = next.tables.entry(name).or_default();
            Arc::make_mut(table).hot.push(Arc::new(rows));
        }
        next.unflushed += 1;
        next.applied = index;
        Ok(next)
    }

    fn delete(&mut self, index: LogIndex, step: DeletionStep) {
        let hidden = Arc::make_mut(&mut self.hidden);
        match &step {
            DeletionStep::Hide(_) => {}
            DeletionStep::Drop(table) => {
                self.tables.remove(table);
                hidden.remove(table);
            }
            DeletionStep::Move { from, to, .. } => {
                let rows = self.tables.remove(from);
                self.tables.extend(rows.map(|rows| (to.clone(), rows)));
                let omitted = hidden.remove(from);
                hidden.extend(omitted.map(|omitted| (to.clone(), omitted)));
            }
        }
        Arc::make_mut(&mut self.deleted).record(index, step);
    }

    /// Updates the set of living people for the entry at `index`.
    fn people(
        &mut self,
        (shard, index): (ShardId, LogIndex),
        created: Option<CreatedPeople>,
        moves: &PeopleMoves,
    ) -> Result<(), OutOfStep> {
        let born = created
            .map(|created| self.next_ordinals(created))
            .transpose()?;
        let gone = moves.left.iter().filter(|left| left.is_whole());
        let died = gone
            .map(|left| left.ordinal)
            .chain(moves.absorbed.iter().copied());
        let died: Vec<Ordinal> = died.collect();
        if born.is_none() && died.is_empty() && moves.revived.is_empty() {
            return Ok(());
        }
        let mut revived = self.revived(moves)?;
        revived.retain(|one| !self.erased.contains(OneId::new(shard, one.start)));
        self.ordinals = born.as_ref().map_or(self.ordinals, |born| born.end);
        let people = self
            .people
            .apply(index, born.into_iter().chain(revived), died);
        people.map_err(OutOfStep::Order).map(drop)
    }

    /// The people whom `moves` restores, as ranges of one ordinal each.
    fn revived(&self, moves: &PeopleMoves) -> Result<Vec<std::ops::Range<Ordinal>>, OutOfStep> {
        let next = self.ordinals;
        let one = |ordinal: &Ordinal| match *ordinal < next {
            true => Ok(*ordinal..*ordinal + 1),
            false => Err(OutOfStep::Unborn {
                found: *ordinal,
                next,
            }),
        };
        moves.revived.iter().map(one).collect()
    }

    fn next_ordinals(&self, created: CreatedPeople) -> Result<std::ops::Range<Ordinal>, OutOfStep> {
        if created.first != self.ordinals {
            return Err(OutOfStep::Ordinal {
                found: created.first,
                expected: self.ordinals,
            });
        }
        let end = created.first.checked_add(created.count);
        Ok(created.first..end.ok_or(OutOfStep::Full)?)
    }

    fn depart(&mut self, shard: ShardId, index: LogIndex, moves: PeopleMoves) {
        if moves.left.is_empty() {
            return;
        }
        let departed = Arc::make_mut(&mut self.departed);
        for departure in moves.left {
            let left = Left {
                at: index,
                origins: departure.origins,
                below: departure.below,
            };
            departed.leave(OneId::new(shard, departure.ordinal), left);
        }
    }

    /// The state with its applied index advanced to `through`, and no other change.
    pub fn through(&self, through: LogIndex) -> Self {
        Self {
            applied: self.applied.max(through),
            ..self.clone()
        }
    }

    /// The state after a flush of `entries` entries: `runs` replace the in-memory rows up to
    /// `flushed`.
    pub fn with_flush(
        &self,
        flushed: LogIndex,
        entries: u64,
        runs: &BTreeMap<Name, Vec<Arc<RunMeta>>>,
    ) -> Self {
        let mut next = self.clone();
        let runs = runs.iter().filter_map(|(name, runs)| {
            Some((self.deleted.renamed(name, flushed)?, runs.as_slice()))
        });
        let runs = BTreeMap::from_iter(runs);
        for (name, table) in &mut next.tables {
            let new = runs.get(name).copied().unwrap_or_default();
            if new.is_empty() && table.hot.first().is_none_or(|hot| hot.index > flushed) {
                continue;
            }
            let table = Arc::make_mut(table);
            let stays = known_bug("bug.keeps_flushed_rows");
            table.hot.retain(|hot| stays || hot.index > flushed);
            table.runs.extend(new.iter().cloned());
        }
        next.flushed = next.flushed.max(flushed);
        next.unflushed = next.unflushed.saturating_sub(entries);
        next
    }

    /// The state with its runs replaced by those of `manifest`, and without the in-memory rows that
    /// they contain. The manifest's flushed index must not exceed the applied one.
    pub fn with_manifest(&self, manifest: &ShardManifest) -> Self {
        let mut next = self.clone();
        for table in next.tables.values_mut() {
            let table = Arc::make_mut(table);
            table.hot.retain(|hot| hot.index > manifest.flushed);
            table.runs.clear();
        }
        for table in &manifest.tables {
            let Some(name) = self.deleted.renamed(&table.schema.name, manifest.flushed) else {
                continue;
            };
            let runs = table.runs.iter().cloned().map(Arc::new);
            let known = next.tables.entry(name).or_default();
            Arc::make_mut(known).runs = runs.collect();
        }
        next.people.fold(manifest.cleared);
        next.flushed = manifest.flushed;
        // The entries after the manifest are assumed to have changed this shard. If they have not,
        // the next flush is merely early.
        next.unflushed = u64::from(self.applied > manifest.flushed);
        next.with_purge(manifest.purge)
    }

    /// The state with the purge record of a manifest whose runs it has switched to.
    pub(super) fn with_purge(mut self, purge: PurgeRecord) -> Self {
        if purge.done != self.purge.done {
            Arc::make_mut(&mut self.erased).mark_purged(purge.done.through);
        }
        self.purge = purge;
        self
    }

    /// The state in which `new` replaces the runs of `table` with the keys `old`.
    pub fn with_rewritten(&self, table: &str, old: &[String], new: Vec<RunMeta>) -> Self {
        let mut next = self.clone();
        let Some(table) = self.deleted.current_name(table, self.flushed) else {
            return next;
        };
        if let Some(table) = next.tables.get_mut(table) {
            let table = Arc::make_mut(table);
            table.runs.retain(|run| !old.contains(&run.key));
            table.runs.extend(new.into_iter().map(Arc::new));
        }
        next
    }

    /// The state after dead letters below the `_seq` `end` were removed: `young` replaces the runs
    /// with the keys `old`.
    pub fn without_letters(&self, end: i64, old: &[String], young: Vec<RunMeta>) -> Self {
        let mut next = self.with_rewritten(DEAD_LETTERS, old, young);
        Arc::make_mut(&mut next.reread).forget(end);
        next
    }

    /// The state in which indexes below `oldest` need not be readable any more.
    pub fn with_floor(&self, oldest: LogIndex) -> Self {
        let mut next = self.clone();
        next.people.fold(oldest.min(self.applied));
        let floor = next.floor();
        for hidden in Arc::make_mut(&mut next.hidden).values_mut() {
            hidden.fold(floor);
        }
        next
    }
}
