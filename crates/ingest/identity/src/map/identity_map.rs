//! `IdentityMap`: a checkpoint, the runs after it and the staged layers on top, as one map.

use std::sync::Arc;

use tagma_core::{LogIndex, OneId};

use super::batch_lookup::{self, Recent, Wanted};
use super::days::Days;
use super::runs::Runs;
use super::{Attached, Error, Origin};
use crate::file::{self, Checkpoint};
use crate::forest::{Forest, Sharing};
use crate::key::{IdentifierHash, KeyFingerprint};
use crate::layer::Layer;
use crate::resolve::{CreationOrder, Placement};
use crate::table::{BLOCK, Entry, INDEX_MAX, INDEX_PENDING, Table};

/// Maps identifiers to their origins (the OneIDs to which they were attached) at every index, and
/// people back to their identifiers.
///
/// Cheap to clone, and clones are independent snapshots. Committed layers have a log index. Staged
/// layers do not yet: [`IdentityMap::lookup`] sees them, but lookups at an index do not, and they
/// are dropped if their batch fails.
#[derive(Debug, Clone)]
pub struct IdentityMap {
    fingerprint: KeyFingerprint,
    base: Option<Arc<Checkpoint>>,
    runs: Runs,
    index: LogIndex,
    days: Days,
    committed: People,
    staged: Vec<Staged>,
    /// Number of layers ever staged, from which their provisional indexes are derived.
    stagings: u64,
    /// The state of `committed` with the staged layers applied.
    newest: People,
}

/// A layer that has no log index yet.
#[derive(Debug, Clone)]
struct Staged {
    layer: Arc<Layer>,
    /// The index under which its changes are in the forest until it is committed. These increase,
    /// and exceed every real index.
    provisional: LogIndex,
    /// The UTC day on which it was resolved.
    day: i32,
}

/// The first provisional index. It exceeds every log index.
const PROVISIONAL: u64 = 1 << 40;

/// The state of people other than their identifiers.
#[derive(Debug, Clone, Default)]
struct People {
    order: CreationOrder,
    forest: Forest,
}

impl People {
    fn add(&mut self, layer: &Layer, index: LogIndex) -> Result<(), Error> {
        let mut next = self.clone();
        let follows = layer.people().is_empty() || layer.first_creation() == next.order.count();
        if !follows {
            return Err(Error::Order(Box::new(
                crate::resolve::Error::CreationOrder {
                    creation_count: next.order.count(),
                },
            )));
        }
        next.order
            .extend(layer.shard_count(), layer.people())
            .map_err(|error| Error::Order(Box::new(error)))?;
        for change in layer.changes() {
            next.forest.apply(*change, index)?;
        }
        *self = next;
        Ok(())
    }
}

impl IdentityMap {
    /// An empty map at index 0, for hashes made with the key of this fingerprint.
    pub fn empty(fingerprint: KeyFingerprint) -> Self {
        Self {
            fingerprint,
            base: None,
            runs: Runs::default(),
            index: LogIndex::ZERO,
            days: Days::default(),
            committed: People::default(),
            staged: Vec::new(),
            stagings: 0,
            newest: People::default(),
        }
    }

    /// Loads the map from a checkpoint, at the checkpoint's index. Reads all of its merges.
    ///
    /// # Errors
    /// [`file::Error::Corrupt`] naming the file.
    pub fn from_checkpoint(checkpoint: Arc<Checkpoint>) -> Result<Self, file::Error> {
        let state = checkpoint.read_state()?;
        let people = People {
            order: state.order,
            forest: state.forest,
        };
        Ok(Self {
            fingerprint: checkpoint.files().fingerprint,
            runs: Runs::default(),
            index: checkpoint.files().index,
            days: state.days,
            newest: people.clone(),
            committed: people,
            staged: Vec::new(),
            stagings: 0,
            base: Some(checkpoint),
        })
    }

    /// The same map based on a newer checkpoint. Entries in the checkpoint are dropped from memory.
    ///
    /// # Errors
    /// [`Error::Checkpoint`] if the checkpoint is newer than the map, is older than its base, or
    /// has another hash key.
    pub fn rebased(&self, checkpoint: Arc<Checkpoint>) -> Result<Self, Error> {
        let files = checkpoint.files();
        let base = self.base.as_ref().map(|base| base.files().index);
        let is_older = base.is_some_and(|base| files.index < base);
        if files.index > self.index || is_older || files.fingerprint != self.fingerprint {
            return Err(Error::Checkpoint {
                checkpoint: files.index,
                at: self.index,
            });
        }
        Ok(Self {
            runs: self.runs.newer_than(files.index),
            base: Some(match &self.base {
                Some(base) => Arc::new(checkpoint.after(base)),
                None => checkpoint,
            }),
            ..self.clone()
        })
    }

    /// Speeds up [`IdentityMap::lookup_many`] in all clones, without changing any result: each file
    /// gets a bucket index on the heap, of 2 to 4 bytes per identifier. Reads every file that has
    /// none yet, so run it in the background. A file keeps its index across checkpoints.
    ///
    /// # Errors
    /// [`file::Error::Corrupt`] naming the file.
    pub fn mark_files(&self) -> Result<(), file::Error> {
        self.base.as_ref().map_or(Ok(()), |base| base.mark())
    }

    /// Fingerprint of the key that this map's hashes are made with.
    pub fn fingerprint(&self) -> KeyFingerprint {
        self.fingerprint
    }

    /// The newest committed index.
    pub fn index(&self) -> LogIndex {
        self.index
    }

    /// Index of the base checkpoint; 0 if there is none.
    pub fn base_index(&self) -> LogIndex {
        let base = self.base.as_ref();
        base.map_or(LogIndex::ZERO, |base| base.files().index)
    }

    /// Number of identifier entries, including staged ones and the history of unbound identifiers.
    pub fn len(&self) -> u64 {
        let base = self
            .base
            .as_ref()
            .map_or(0, |base| base.files().identifiers);
        let staged: usize = self.staged.iter().map(|staged| staged.layer.len()).sum();
        base + (self.runs.len() + staged) as u64
    }

    /// Whether no identifier is known.
    pub fn is_empty(&self) -> bool {
        self.len() == 0
    }

    /// Number of committed entries that are not in the checkpoint yet.
    pub fn len_in_memory(&self) -> usize {
        self.runs.len()
    }

    /// Bytes of identifiers on the heap; mapped files and merges are not counted.
    pub fn memory_bytes(&self) -> usize {
        let base = self.base.as_ref().map_or(0, |base| base.memory_bytes());
        let staged: usize = self.staged.iter().map(|one| one.layer.memory_bytes()).sum();
        base + self.runs.memory_bytes() + staged
    }

    /// The number of people ever created, staged ones included.
    pub fn creation_count(&self) -> u64 {
        self.newest.order.count()
    }

    /// The order in which people were created, staged people included.
    pub fn creation_order(&self) -> &CreationOrder {
        &self.newest.order
    }

    /// The merge forest, including the changes of staged layers.
    pub fn forest(&self) -> &Forest {
        &self.newest.forest
    }

    /// The state of sharing limits, without staged layers.
    pub fn committed_sharing(&self) -> &Sharing {
        self.committed.forest.sharing()
    }

    /// The state that assigns the next OneIDs, after those of the staged people.
    ///
    /// # Errors
    /// As [`CreationOrder::placement`].
    pub fn placement(&self, shard_count: u16) -> Result<Placement, crate::resolve::Error> {
        self.newest.order.placement(shard_count)
    }

    /// Number of staged layers.
    pub fn staged(&self) -> usize {
        self.staged.len()
    }

    /// Stages a layer that has no index yet, and was resolved on `day` (UTC days since 1970).
    ///
    /// # Errors
    /// [`Error::Order`] or [`Error::Forest`] if the layer is inconsistent with the map.
    pub fn stage(&mut self, layer: Arc<Layer>, day: i32) -> Result<(), Error> {
        let provisional = self.next_provisional();
        self.newest.add(&layer, provisional)?;
        self.stagings += 1;
        self.staged.push(Staged {
            layer,
            provisional,
            day,
        });
        Ok(())
    }

    /// Commits the oldest staged layer at `index`, whose log entry has a timestamp on `day`.
    ///
    /// # Errors
    /// [`Error::Staged`] where none is staged, [`Error::OutOfOrder`] where the index is not newer.
    pub fn commit(&mut self, index: LogIndex, day: i32) -> Result<(), Error> {
        let Some(oldest) = self.staged.first() else {
            return Err(Error::Staged { staged: 0 });
        };
        let layer = Arc::clone(&oldest.layer);
        self.accept(index, &layer, day)?;
        self.staged.remove(0);
        // Only forest changes record an index. Without any, `newest` is already correct.
        if layer.changes().is_empty() {
            return Ok(());
        }
        let mut forest = self.committed.forest.clone();
        for staged in &self.staged {
            for change in staged.layer.changes() {
                forest.apply(*change, staged.provisional)?;
            }
        }
        self.newest.forest = forest;
        Ok(())
    }

    /// Drops the staged layers after the first `keep`, as when their put or proposal has failed.
    pub fn unstage(&mut self, keep: usize) {
        self.staged.truncate(keep);
        // The remaining layers were staged on this same state, so they still apply.
        let rebuilt = self.rebuild_newest();
        debug_assert!(rebuilt.is_ok(), "staged layers follow each other");
    }

    /// Applies a layer from the journal, whose entry has a timestamp on `day` (UTC days since
    /// 1970).
    ///
    /// # Errors
    /// [`Error::Staged`] while layers are staged; else as [`IdentityMap::stage`] and
    /// [`IdentityMap::commit`].
    pub fn push(&mut self, index: LogIndex, layer: Arc<Layer>, day: i32) -> Result<(), Error> {
        if !self.staged.is_empty() {
            let staged = self.staged.len();
            return Err(Error::Staged { staged });
        }
        self.accept(index, &layer, day)?;
        self.newest = self.committed.clone();
        Ok(())
    }

    fn accept(&mut self, index: LogIndex, layer: &Layer, day: i32) -> Result<(), Error> {
        self.check_newer(index)?;
        self.committed.add(layer, index)?;
        self.days.add(index, day);
        self.runs.push(layer.table().stamped(index));
        self.index = index;
        Ok(())
    }

    /// Advances past entries that do not change identity. An older index is ignored.
    ///
    /// # Errors
    /// [`Error::OutOfOrder`] beyond 40 bits.
    pub fn advance(&mut self, index: LogIndex) -> Result<(), Error> {
        if index > self.index {
            self.check_newer(index)?;
            self.index = index;
        }
        Ok(())
    }

    /// Advances past an entry that does not change identity, and records its `day`, so that the day
    /// of its rows is known.
    ///
    /// # Errors
    /// As [`IdentityMap::advance`].
    pub fn pass(&mut self, index: LogIndex, day: i32) -> Result<(), Error> {
        if index > self.index {
            self.advance(index)?;
            self.days.add(index, day);
        }
        Ok(())
    }

    /// The UTC day, since 1970, of the timestamp of the journal entry at `index`.
    pub fn day_at(&self, index: LogIndex) -> i32 {
        self.days.day_of(index)
    }

    /// The current origin of an identifier, staged layers included.
    ///
    /// # Errors
    /// [`Error::File`] where the checkpoint is damaged.
    pub fn lookup(&self, hash: IdentifierHash) -> Result<Option<Origin>, Error> {
        let entry = self.newest_entry(hash)?;
        Ok(entry.as_ref().and_then(Origin::of))
    }

    /// The origin of an identifier at `index`. Those of erased people are not found at any index.
    ///
    /// # Errors
    /// [`Error::NotReached`] beyond the map's index, [`Error::File`] for damage.
    pub fn lookup_at(
        &self,
        hash: IdentifierHash,
        index: LogIndex,
    ) -> Result<Option<Origin>, Error> {
        if index > self.index {
            return Err(Error::NotReached {
                index,
                at: self.index,
            });
        }
        let (high, low) = (hash.high(), hash.low());
        let mut tables = self.runs.newest_first();
        let mut entry = tables.find_map(|one| one.find(high, low, index.0).copied());
        if let (None, Some(base)) = (entry, &self.base) {
            entry = base.find(high, low, index.0)?;
        }
        let erased = self.committed.forest.erased();
        let origin = entry.as_ref().and_then(Origin::of);
        Ok(origin.filter(|origin| !erased.contains(origin.oneid)))
    }

    /// The index at which an operator or an erasure last unbound an identifier; earlier rows no
    /// longer count as naming it. Exceeds every log index while only staged; `None` if never.
    ///
    /// # Errors
    /// [`Error::File`] where the checkpoint is damaged.
    pub fn unbound_as_said(&self, hash: IdentifierHash) -> Result<Option<LogIndex>, Error> {
        let unbound = self.history_of(hash)?.into_iter().find(Entry::is_said);
        // A purge drops the entries of an erased identifier, but not its suppression.
        let suppressed = self.forest().erased().suppression(hash);
        let unbound = unbound.map(|entry| entry.log_index());
        Ok(unbound.max(suppressed.map(|(index, _)| index)))
    }

    /// [`IdentityMap::lookup`] for the `hash` of each of `items`, with the results in `found`.
    /// Several times faster per identifier.
    ///
    /// # Errors
    /// [`Error::File`] where the checkpoint is damaged.
    pub fn lookup_many<T>(
        &self,
        items: &[T],
        hash: impl Fn(&T) -> IdentifierHash,
        found: &mut Vec<Option<Origin>>,
    ) -> Result<(), Error> {
        found.clear();
        found.resize(items.len(), None);
        let mut wanted = Vec::with_capacity(BLOCK);
        let mut recent = Recent::new();
        for (number, block) in items.chunks(BLOCK).enumerate() {
            let hashes = block.iter().map(&hash).enumerate();
            wanted.clear();
            let block = hashes.map(|(at, hash)| Wanted::new(hash, number * BLOCK + at));
            wanted.extend(block.filter(|one| recent.is_new(one)));
            for table in self.tables() {
                batch_lookup::in_table(table, &mut wanted, found);
            }
            for generation in self.base.iter().flat_map(|base| base.generations()) {
                batch_lookup::in_generation(generation, &mut wanted, found)?;
            }
            recent.answer(found);
        }
        Ok(())
    }

    /// Every current identifier of a person and of the OneIDs merged into it, oldest first.
    ///
    /// # Errors
    /// [`Error::File`] where the checkpoint is damaged.
    pub fn identifiers_of(&self, person: OneId) -> Result<Vec<Attached>, Error> {
        let mut origins = self.newest.forest.subtree(person);
        origins.sort_unstable();
        let mut found = Vec::new();
        for entry in self.entries_of(&origins)? {
            if self.is_current(&entry)? {
                found.push(Attached::from(&entry));
            }
        }
        found.sort_unstable_by_key(|id| (id.index.is_none(), id.index, id.type_number, id.hash));
        found.dedup();
        Ok(found)
    }

    /// All identifier entries, current or not, of the OneIDs `origins`, which must be ascending.
    /// The result is unordered and may have duplicates. One call is much faster than one per
    /// origin.
    pub(crate) fn entries_of(&self, origins: &[OneId]) -> Result<Vec<Entry>, Error> {
        let mut entries = Vec::new();
        for table in self.tables() {
            for link in origins.iter().flat_map(|origin| table.links_of(*origin)) {
                let bucket = table.bucket(link.prefix).iter();
                entries.extend(bucket.filter(|entry| entry.link() == *link));
            }
        }
        if let Some(base) = &self.base {
            base.entries_of(origins, &mut entries)?;
        }
        Ok(entries)
    }

    /// The UTC day, since 1970, on which an entry attached its identifier; `None` if the entry is
    /// not current.
    pub(crate) fn attached_on(&self, entry: &Entry) -> Result<Option<i32>, Error> {
        Ok(self.is_current(entry)?.then(|| self.day_of(entry)))
    }

    /// The provisional index of the next staged layer.
    pub(crate) fn next_provisional(&self) -> LogIndex {
        LogIndex(PROVISIONAL + self.stagings)
    }

    pub(crate) fn committed_state(&self) -> (&CreationOrder, &Forest, &Days) {
        (&self.committed.order, &self.committed.forest, &self.days)
    }

    pub(crate) fn base(&self) -> Option<&Checkpoint> {
        self.base.as_deref()
    }

    pub(crate) fn run_tables(&self) -> impl Iterator<Item = &Table> {
        self.runs.newest_first()
    }

    /// The in-memory tables of identifiers, newest first: staged layers, then committed runs.
    pub(super) fn tables(&self) -> impl Iterator<Item = &Table> {
        let staged = self.staged.iter().rev().map(|one| one.layer.table());
        staged.chain(self.runs.newest_first())
    }

    pub(super) fn newest_entry(&self, hash: IdentifierHash) -> Result<Option<Entry>, Error> {
        let (high, low) = (hash.high(), hash.low());
        for table in self.tables() {
            if let Some(entry) = table.find(high, low, u64::MAX) {
                return Ok(Some(*entry));
            }
        }
        match &self.base {
            Some(base) => Ok(base.find(high, low, u64::MAX)?),
            None => Ok(None),
        }
    }

    /// Whether an entry attaches its identifier and is the newest entry for it.
    fn is_current(&self, entry: &Entry) -> Result<bool, Error> {
        Ok(!entry.is_unbound() && self.newest_entry(entry.hash())? == Some(*entry))
    }

    /// The day on which a current entry was attached.
    fn day_of(&self, entry: &Entry) -> i32 {
        if entry.index() != INDEX_PENDING {
            return self.days.day_of(entry.log_index());
        }
        let staged = self.staged.iter().rev();
        let holds = |one: &&Staged| {
            one.layer
                .table()
                .find(entry.high, entry.low, u64::MAX)
                .is_some()
        };
        staged.clone().find(holds).map_or(i32::MAX, |one| one.day)
    }

    fn check_newer(&self, index: LogIndex) -> Result<(), Error> {
        if index <= self.index || index.0 > INDEX_MAX {
            return Err(Error::OutOfOrder {
                index,
                at: self.index,
            });
        }
        Ok(())
    }

    fn rebuild_newest(&mut self) -> Result<(), Error> {
        let mut newest = self.committed.clone();
        for staged in &self.staged {
            newest.add(&staged.layer, staged.provisional)?;
        }
        self.newest = newest;
        Ok(())
    }
}
