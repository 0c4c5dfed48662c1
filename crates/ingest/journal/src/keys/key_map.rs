//! `KeyMap`: the winning row of each key of one table.
//!
//! A deletion without a version *resets* its key: rows that arrived before it no longer compete.
//! Of the other rows and deletions, the highest (version, `_seq`) wins. The result does not depend
//! on the order in which rows are offered, as long as each reset precedes the rows after it.
//!
//! A copy of a child row ranks as if it had arrived directly after its original (ADR 135).

use std::{
    hash::{BuildHasher, RandomState},
    sync::Arc,
};

use arrow::array::RecordBatch;
use tagma_core::{
    LogIndex,
    catalog::{Catalog, KeyHeader},
    schema::{HIDDEN_COLUMNS, TableSchema},
};

use super::{
    checkpoint::{KeyCheckpoint, KeyFlush, KeySpace},
    entry::{Entry, KeyState, merge},
    generation::Generation,
    places::{ParentState, Place, PlacementHints},
    recent::RecentKeys,
    row_keys::{Cell, KeyHash, RowKeys},
};
use crate::Result;

/// The keys that are prefetched together. Their cache lines must fit into the first-level cache.
pub(super) const PREFETCHED_KEYS: usize = 64;

/// The winning row of each key of one table. A key's state is in the first of `recent`, `frozen`
/// and `stored` that has it.
#[derive(Debug)]
pub struct KeyMap {
    /// The schema that it was built for.
    pub(super) table: TableSchema,
    /// The columns of a key; `oneid` is among them unless keys are table-wide.
    key: Vec<String>,
    /// Rows with a lower `_seq` are replaced, and are not in the map.
    from: i64,
    recent: RecentKeys,
    /// The entries that are being written.
    frozen: Option<Arc<RecentKeys>>,
    stored: Arc<KeyCheckpoint>,
    keys: u64,
    /// The rows that were offered since the last checkpoint.
    pub(super) unsaved_rows: usize,
    /// Set if winners have places: they include all rewritten origins up to this index.
    pub(super) places: Option<LogIndex>,
    /// How the places have changed.
    pub(super) hints: PlacementHints,
    buffer: Vec<u8>,
}

/// A row or deletion that competes for its key.
#[derive(Debug, Clone, Copy)]
pub(super) struct Candidate<'a> {
    pub(super) key: KeyHash,
    pub(super) version: Cell<'a>,
    pub(super) seq: i64,
    /// Set for a copy: the `_seq` of its first original.
    pub(super) arrival: Option<i64>,
    /// Set in a map with places.
    pub(super) place: Option<Place>,
    pub(super) is_deletion: bool,
}

impl Candidate<'_> {
    /// The `_seq` by which it is ranked and replaced.
    pub(super) fn arrived(&self) -> i64 {
        self.arrival.unwrap_or(self.seq)
    }
}

impl KeyMap {
    /// An empty map of the table-wide keys of the rows from the `_seq` `from` on.
    pub fn new(table: &TableSchema, from: i64) -> Self {
        let mut empty = KeyCheckpoint::default();
        empty.header.seed = RandomState::new().hash_one(0_u8);
        Self::open(table, from, Arc::new(empty))
    }

    /// The map that a checkpoint holds.
    pub fn open(table: &TableSchema, from: i64, stored: Arc<KeyCheckpoint>) -> Self {
        Self {
            table: table.clone(),
            key: table.key.iter().map(ToString::to_string).collect(),
            from,
            recent: RecentKeys::default(),
            frozen: None,
            keys: stored.header.keys,
            places: stored.header.places,
            hints: PlacementHints::overflowed(),
            stored,
            unsaved_rows: 0,
            buffer: Vec::new(),
        }
    }

    /// Records that it is built from the rows at the index of `catalog`.
    #[must_use]
    pub fn scanned_at(mut self, catalog: &Catalog) -> Self {
        let header = &mut Arc::make_mut(&mut self.stored).header;
        header.scanned = catalog.applied;
        header.scanned_us = catalog.stamp;
        self
    }

    /// Makes an empty map store the place of each winner, for the table's children. Its rows must
    /// be read at the index `through`, or later.
    #[must_use]
    pub fn with_places(mut self, through: LogIndex) -> Self {
        self.places = Some(through);
        self
    }

    /// Two empty maps with the same hashes, whose keys have the table's own scope.
    pub(super) fn scoped_pair(table: &TableSchema, from: i64) -> [Self; 2] {
        let mut first = Self::new(table, from);
        if !table.has_table_keys() {
            first.key.push(HIDDEN_COLUMNS[0].to_owned());
        }
        let second = Self {
            key: first.key.clone(),
            ..Self::open(table, from, first.stored.clone())
        };
        [first, second]
    }

    pub(super) fn table(&self) -> &TableSchema {
        &self.table
    }

    pub(super) fn first_seq(&self) -> i64 {
        self.from
    }

    pub(super) fn header(&self) -> &KeyHeader {
        &self.stored.header
    }

    /// The number of keys, including deleted ones.
    pub fn key_count(&self) -> u64 {
        self.keys
    }

    /// The estimated memory.
    pub(super) fn bytes(&self) -> usize {
        self.recent.bytes() + self.frozen.as_deref().map_or(0, RecentKeys::bytes)
    }

    /// # Errors
    /// As [`RowKeys::new`].
    pub(super) fn keys_of<'a>(&self, rows: &'a RecordBatch) -> Result<RowKeys<'a>> {
        let version = self.table.rank_column().map(|name| name.as_str());
        RowKeys::new(rows, &self.key, version, self.header().seed)
    }

    pub(super) fn is_reset(&self, row: &Candidate<'_>) -> bool {
        row.is_deletion && row.version == Cell::Null && self.table.rank_column().is_some()
    }

    fn entry(&self, key: KeyHash) -> Option<Entry<'_>> {
        let entry = self.recent.get(key);
        let entry = entry.or_else(|| self.frozen.as_ref()?.get(key));
        entry.or_else(|| self.stored.generations().find_map(|one| one.get(key)))
    }

    fn state(&self, key: KeyHash) -> Option<KeyState<'_>> {
        Some(self.entry(key)?.state()).filter(|state| !state.is_empty())
    }

    /// Whether an undo is cheaper with [`crate::KeyRebuild::of_undo`], which reads the outranked
    /// rows twice, than with a new map. The table has `rows` rows from the `_seq` `from` on.
    pub(super) fn suits_undo(&self, from: i64, rows: u64) -> bool {
        self.frozen.is_none() && self.from == from && rows <= 2 * self.keys
    }

    /// Keeps of a key's state only a winner that is a row and stays, so that the key's other rows
    /// and deletions can be offered again.
    pub(super) fn restart(&mut self, key: KeyHash, is_undone: &dyn Fn(i64) -> bool) {
        let Some(mut state) = self.state(key) else {
            return;
        };
        state.reset = None;
        state
            .winner
            .take_if(|one| one.is_deletion || is_undone(one.seq));
        let mut entry = Vec::new();
        state.encode(key, &mut entry);
        self.recent.set(key, &entry);
        self.unsaved_rows += 1;
    }

    /// Brings the states of `keys` into the processor's cache. A lookup waits for memory up to
    /// three times; in loops that do nothing else, the waits of many keys overlap.
    pub(super) fn prefetch(&self, keys: &[Option<KeyHash>]) {
        let mut missing = Vec::with_capacity(keys.len());
        missing.extend(keys.iter().flatten().copied());
        missing.retain(|key| !self.recent.touch(*key));
        if let Some(frozen) = &self.frozen {
            missing.retain(|key| !frozen.touch(*key));
        }
        for generation in self.stored.generations() {
            generation.touch(&mut missing);
        }
    }

    /// Whether a reset or the key's winner outranks `row`.
    pub(super) fn outranks(&self, row: &Candidate<'_>) -> bool {
        self.state(row.key).is_some_and(|state| state.outranks(row))
    }

    /// The state of a parent, in a map with places.
    pub(super) fn parent_state(&self, key: KeyHash) -> ParentState {
        let state = self.state(key);
        state.map_or(ParentState::Unknown, |state| state.parent_state())
    }

    /// The `_seq` of the winner, which may be a deletion or an erased row.
    pub(super) fn winner_seq(&self, key: KeyHash) -> Option<i64> {
        Some(self.state(key)?.winner?.seq)
    }

    /// Whether the winner of a key is a deletion or a covered row.
    pub(super) fn is_deleted(&self, key: KeyHash) -> bool {
        self.state(key)
            .and_then(|state| state.winner)
            .is_some_and(|winner| winner.is_deletion)
    }

    /// Sets the place of a key's winner, if that is still the row `seq`.
    pub(super) fn move_winner(&mut self, key: KeyHash, seq: i64, place: Place) {
        let mut state = self.state(key).unwrap_or_default();
        let old = state.parent_state();
        let new = ParentState::At(place);
        let winner = state.winner.as_mut().filter(|one| one.seq == seq);
        let Some(winner) = winner.filter(|one| !one.is_deletion && old != new) else {
            return;
        };
        winner.place = Some(place);
        let mut entry = Vec::new();
        state.encode(key, &mut entry);
        self.recent.set(key, &entry);
        self.unsaved_rows += 1;
        self.hints.record(old, new);
        // The repair may have left its children waiting.
        self.hints.has_new_keys = true;
    }

    /// Adds a row. Returns the `_seq` of the row that is outranked as a result, which may be its
    /// own. Deletions are never returned: they are not in effect even if they win.
    pub(super) fn offer(&mut self, row: &Candidate<'_>) -> Option<i64> {
        if row.seq < self.from {
            return None;
        }
        if row.arrived() < self.from {
            // The replacement has hidden its original, but not this copy.
            return (!row.is_deletion).then_some(row.seq);
        }
        self.unsaved_rows += 1;
        let mut buffer = std::mem::take(&mut self.buffer);
        let known = self.entry(row.key).map(Entry::state);
        let is_new = known.is_none();
        let known = known.filter(|state| !state.is_empty());
        let old = known.map_or(ParentState::Unknown, |state| state.parent_state());
        let mut state = known.unwrap_or_default();
        let loser = if self.is_reset(row) {
            state.reset = state.reset.max(Some(row.seq));
            state.winner.take_if(|winner| winner.arrived() <= row.seq)
        } else if state.outranks(row) {
            self.buffer = buffer;
            return (!row.is_deletion).then_some(row.seq);
        } else {
            state.winner.replace(*row)
        };
        // After a restart, the winner can be offered again.
        let loser = loser.filter(|one| !one.is_deletion && one.seq != row.seq);
        let loser = loser.map(|one| one.seq);
        let new = state.parent_state();
        state.encode(row.key, &mut buffer);
        self.recent.set(row.key, &buffer);
        self.buffer = buffer;
        self.keys += u64::from(is_new);
        if self.places.is_some() {
            self.hints.record(old, new);
        }
        loser
    }

    /// Adds a row that a coverage hides. It still outranks the other rows of its key, as a
    /// deletion. Returns the `_seq` of another row that is outranked as a result.
    pub(super) fn offer_covered(&mut self, row: &Candidate<'_>) -> Option<i64> {
        let deletion = Candidate {
            is_deletion: true,
            ..*row
        };
        // A deletion without a version would also outrank the rows that have one.
        if self.is_reset(&deletion) {
            None
        } else {
            self.offer(&deletion)
        }
    }

    /// Turns the winner of a key into a deletion at the `_seq` `before`, if it arrived earlier.
    pub(super) fn cover(&mut self, key: KeyHash, before: i64) {
        let mut state = self.state(key).unwrap_or_default();
        let old = state.parent_state();
        let Some(winner) = state.winner.as_mut().filter(|one| one.arrived() < before) else {
            return;
        };
        // With its own `_seq`, a copy of the row that is in flight would still be accepted.
        *winner = Candidate {
            seq: before,
            arrival: None,
            is_deletion: true,
            ..*winner
        };
        let mut entry = Vec::new();
        state.encode(key, &mut entry);
        self.recent.set(key, &entry);
        self.unsaved_rows += 1;
        if self.places.is_some() {
            self.hints.record(old, ParentState::Deleted);
        }
    }

    /// Replaces the `_seq` of the recent winners and resets of `keys`.
    pub(super) fn renumber(&mut self, keys: &[KeyHash], number: &dyn Fn(i64) -> i64) {
        for (position, key) in keys.iter().enumerate() {
            if position.is_multiple_of(PREFETCHED_KEYS) {
                for later in keys[position..].iter().take(PREFETCHED_KEYS) {
                    self.recent.touch(*later);
                }
            }
            let Some(mut state) = self.recent.get(*key).map(Entry::state) else {
                continue;
            };
            state.reset = state.reset.map(number);
            if let Some(winner) = &mut state.winner {
                winner.seq = number(winner.seq);
            }
            state.encode(*key, &mut self.buffer);
            self.recent.set(*key, &self.buffer);
        }
    }

    /// The winning row or deletion of each key.
    pub(super) fn winners(&self) -> impl Iterator<Item = Candidate<'_>> {
        let frozen = self.frozen.iter().map(|keys| keys.sorted());
        let older = frozen.chain(self.stored.generations().map(Generation::entries));
        let entries = older.fold(self.recent.sorted(), merge);
        entries.filter_map(|entry| entry.state().winner)
    }

    /// The winning version of a key, which is null after a reset. `None`: it was never offered.
    pub(super) fn version_of(&self, key: KeyHash) -> Option<Cell<'_>> {
        let winner = self.state(key)?.winner;
        Some(winner.map_or(Cell::Null, |winner| winner.version))
    }

    /// Starts a checkpoint. The map must have exactly the rows up to `index`, none of them with a
    /// provisional number, and its previous checkpoint must be complete.
    pub fn freeze(&mut self, index: LogIndex) -> KeyFlush {
        debug_assert!(self.frozen.is_none(), "one checkpoint at a time");
        let recent = Arc::new(std::mem::take(&mut self.recent));
        self.frozen = Some(recent.clone());
        let mut base = KeyCheckpoint::clone(&self.stored);
        base.header.index = index;
        base.header.keys = self.keys;
        base.header.places = self.places;
        KeyFlush {
            recent,
            base,
            merges: true,
        }
    }

    /// Replaces the frozen entries by the result of `flush`, unless that is another map's.
    pub(super) fn adopt(&mut self, flush: &KeyFlush, written: &Arc<KeyCheckpoint>) {
        let frozen = self.frozen.take_if(|own| Arc::ptr_eq(own, &flush.recent));
        if frozen.is_some() {
            self.stored = written.clone();
        }
    }

    /// Bounds the memory of a scan. The resulting files belong to no log index.
    ///
    /// # Errors
    /// As [`KeyFlush::write`]. The map must then be dropped.
    pub(super) fn spill(&mut self, space: &KeySpace, merges: bool) -> Result<()> {
        if self.bytes() >= 2 * space.flush_bytes {
            let mut flush = self.freeze(LogIndex::ZERO);
            flush.merges = merges;
            self.adopt(&flush, &flush.write(space)?);
        }
        Ok(())
    }
}
