//! `KeyMaps`: the leader's key maps, and the rows that a batch outranks or marks as deletions.
//!
//! A `_seq` contains the log index, which is unknown until a batch is committed. Until then, a row
//! has a provisional number with the batch's chain number in that place, above every real `_seq`.

use std::{
    collections::{BTreeMap, VecDeque},
    sync::Arc,
};

use tagma_core::{
    ErrorKind, LogIndex,
    catalog::Catalog,
    limits::{ROW_BITS, ROWS_PER_ENTRY_MAX},
    row_changes::{RowChange, RowSet},
    schema::{Name, TableSchema},
};

use super::{
    checkpoint::{KeyCheckpoint, KeyFlush, KeySpace},
    coverage::new_coverage::CoveredRows,
    key_map::{Candidate, KeyMap, PREFETCHED_KEYS},
    places::Place,
    row_keys::{KeyHash, NumberColumn, RowKeys},
};
use crate::{Error, PreparedWrite, Result};

const PROVISIONAL: i64 = 1 << 62;

/// The log index of committed batches, by chain number.
pub type CommittedBatches = BTreeMap<u64, LogIndex>;

/// The key maps of the tables that have been written to.
#[derive(Debug, Default)]
pub struct KeyMaps(BTreeMap<Name, TrackedMap>);

#[derive(Debug)]
struct TrackedMap {
    map: KeyMap,
    /// The keys that may have a provisional number, by chain number, ascending.
    provisional: VecDeque<(u64, Vec<KeyHash>)>,
    /// Whether it needs a checkpoint, however little has changed.
    is_overdue: bool,
}

/// The changes of one batch, in which rows may have provisional numbers.
#[derive(Debug)]
pub(crate) struct BatchChanges {
    chain: u64,
    tables: BTreeMap<Name, ChangedRows>,
}

/// A row of a write that can change other rows.
#[derive(Debug, Clone, Copy)]
pub(crate) struct StoredRow {
    /// Its position in the write.
    pub(crate) row: usize,
    /// Its `_seq` if it was a dead letter, and otherwise its number in the entry.
    pub(crate) number: i64,
    /// Its origin or guest slot; 0 for a deletion of a table-wide key.
    pub(crate) origin: i64,
}

#[derive(Debug, Default)]
struct ChangedRows {
    outranked: Vec<i64>,
    deletions: Vec<i64>,
}

/// The chain number in a provisional number.
fn chain_of(number: i64) -> Option<u64> {
    (number >= PROVISIONAL).then(|| (number - PROVISIONAL).cast_unsigned() >> ROW_BITS)
}

/// The `_seq` that a provisional number has in the entry at `index`.
fn placed(number: i64, index: LogIndex) -> i64 {
    (index.0.cast_signed() << ROW_BITS) + number % i64::from(ROWS_PER_ENTRY_MAX)
}

/// The error for a map that the caller should have loaded.
pub(super) fn not_loaded(table: &Name) -> Error {
    let message = format!("the keys of table `{table}` are not loaded");
    Error::new(ErrorKind::Internal, message)
}

impl KeyMaps {
    pub(super) fn get(&self, table: &Name) -> Option<&KeyMap> {
        Some(&self.0.get(table)?.map)
    }

    pub(super) fn get_mut(&mut self, table: &Name) -> Option<&mut KeyMap> {
        Some(&mut self.0.get_mut(table)?.map)
    }

    /// Whether it has the map of a table.
    pub fn has(&self, table: &Name) -> bool {
        self.0.contains_key(table)
    }

    /// Adds a map, which must include every batch that has been built for its table.
    pub fn insert(&mut self, map: KeyMap) {
        let table = map.table().name.clone();
        let tracked = TrackedMap {
            map,
            provisional: VecDeque::new(),
            is_overdue: false,
        };
        self.0.insert(table, tracked);
    }

    /// Drops the map of a table.
    pub fn remove(&mut self, table: &Name) {
        self.0.remove(table);
    }

    /// Removes and returns a table's map, if an undo should update it. The table has `rows` rows
    /// from the `_seq` `from` on. Every batch must be committed and reported.
    pub fn take_for_undo(&mut self, table: &TableSchema, from: i64, rows: u64) -> Option<KeyMap> {
        let mut map = self.0.remove(&table.name)?.map;
        // The table may have gained columns that its coverages read.
        map.table.clone_from(table);
        map.suits_undo(from, rows).then_some(map)
    }

    /// Drops the maps that do not fit their table's definition in `catalog`.
    pub fn retain_valid(&mut self, catalog: &Catalog) {
        self.0.retain(|name, tracked| {
            let table = catalog.table_at(name.as_str(), catalog.applied);
            table.is_some_and(|table| tracked.map.table().shares_key_map(table))
        });
    }

    /// The tables whose map was built from the shards before the index that `oldest` has for it.
    pub fn scanned_before(&self, oldest: &BTreeMap<Name, LogIndex>) -> Vec<Name> {
        let maps = self.0.iter();
        let old = maps.filter(|(name, one)| oldest.get(*name) > Some(&one.map.header().scanned));
        old.map(|(name, _)| name.clone()).collect()
    }

    /// Makes a checkpoint due for each map whose files are behind.
    pub fn mark_overdue(&mut self, catalog: &Catalog) {
        for (name, tracked) in &mut self.0 {
            let header = tracked.map.header();
            tracked.is_overdue = !header.generations.is_empty()
                && (tracked.map.unsaved_rows > 0
                    || !catalog.keys_continue_from(name, header.index));
        }
    }

    /// The table with the largest map among those that need a checkpoint.
    pub fn due(&self, space: &KeySpace) -> Option<Name> {
        let is_crowded = self.bytes() > space.memory_bytes / 2;
        let due = self.0.iter().filter(|(_, one)| {
            is_crowded
                || one.is_overdue
                || one.map.bytes() >= space.flush_bytes
                || one.map.unsaved_rows >= space.flush_rows()
        });
        Some(due.max_by_key(|(_, one)| one.map.bytes())?.0.clone())
    }

    /// [`KeyMap::freeze`] for a table. Every batch must be committed and reported.
    pub fn freeze(&mut self, table: &Name, index: LogIndex) -> Option<KeyFlush> {
        let tracked = self.0.get_mut(table)?;
        debug_assert!(tracked.provisional.is_empty(), "no batch is in flight");
        tracked.is_overdue = false;
        tracked.map.unsaved_rows = 0;
        Some(tracked.map.freeze(index))
    }

    /// Completes the checkpoint that `flush` has written, if its map still exists.
    pub fn adopt(&mut self, flush: &KeyFlush, written: &Arc<KeyCheckpoint>) {
        for tracked in self.0.values_mut() {
            tracked.map.adopt(flush, written);
        }
    }

    /// Deletes the keys of the rows that a committed coverage hides, if their table has a map.
    ///
    /// # Errors
    /// Internal if a key column is missing.
    pub fn cover(&mut self, covered: &CoveredRows) -> Result<()> {
        let Some(map) = self.get_mut(&covered.table) else {
            return Ok(());
        };
        for rows in &covered.deletions {
            let mut keys = RowKeys::of_columns(rows, &map.table().key, map.header().seed)?;
            for key in (0..rows.num_rows()).filter_map(|row| keys.hash(row)) {
                map.cover(key, covered.coverage.before());
            }
        }
        Ok(())
    }

    /// The estimated memory of all maps.
    pub fn bytes(&self) -> usize {
        self.0.values().map(|tracked| tracked.map.bytes()).sum()
    }

    /// Gives the rows of committed batches their `_seq`. Every batch must be reported once.
    pub fn commit(&mut self, committed: &CommittedBatches) {
        let number = |number: i64| match chain_of(number).and_then(|chain| committed.get(&chain)) {
            Some(index) => placed(number, *index),
            None => number,
        };
        let is_committed = |(chain, _): &mut (u64, Vec<KeyHash>)| committed.contains_key(chain);
        for tracked in self.0.values_mut() {
            while let Some((_, keys)) = tracked.provisional.pop_front_if(is_committed) {
                tracked.map.renumber(&keys, &number);
            }
        }
    }
}

impl BatchChanges {
    pub(crate) fn new(chain: u64) -> Self {
        let tables = BTreeMap::new();
        Self { chain, tables }
    }

    /// Adds the stored rows of a write.
    ///
    /// # Errors
    /// Internal if the table has table-wide keys and no map.
    pub(crate) fn add(
        &mut self,
        maps: &mut KeyMaps,
        write: &PreparedWrite,
        stored: &[StoredRow],
    ) -> Result<()> {
        if stored.is_empty() {
            return Ok(());
        }
        let base = match write.letters() {
            Some(_) => 0,
            None => PROVISIONAL + (self.chain.cast_signed() << ROW_BITS),
        };
        let changed = self.tables.entry(write.table.name.clone()).or_default();
        let deletions = stored.iter().filter(|one| write.is_deletion(one.row));
        let deletions = deletions.map(|one| base + one.number);
        changed.deletions.extend(deletions.clone());
        // An events table has no map, and a map omits an original that it takes for a deletion.
        changed.outranked.extend(write.copied_seqs());
        if !write.table.has_table_keys() {
            return Ok(());
        }
        // These markers belong to no person, so readers must not see them.
        changed.outranked.extend(deletions);
        let tracked = maps.0.get_mut(&write.table.name);
        let tracked = tracked.ok_or_else(|| not_loaded(&write.table.name))?;
        let has_places = tracked.map.places.is_some();
        let time = write.table.time.as_ref().filter(|_| has_places);
        let times = NumberColumn::new(&write.columns, time.map(Name::as_str))?;
        let arrivals = NumberColumn::arrivals(&write.columns, &write.table)?;
        let mut keys = tracked.map.keys_of(&write.columns)?;
        let hashes = Vec::from_iter(stored.iter().map(|one| keys.hash(one.row)));
        let covered = write.covered_letters()?;
        for (position, one) in stored.iter().enumerate() {
            if position.is_multiple_of(PREFETCHED_KEYS) {
                let end = hashes.len().min(position + PREFETCHED_KEYS);
                tracked.map.prefetch(&hashes[position..end]);
            }
            let Some(key) = hashes[position] else {
                continue;
            };
            let candidate = Candidate {
                key,
                version: keys.version(one.row),
                seq: base + one.number,
                arrival: arrivals.get(one.row),
                place: has_places.then(|| Place {
                    origin: one.origin,
                    time: times.get(one.row),
                }),
                is_deletion: write.is_deletion(one.row),
            };
            if covered.get(one.row) == Some(&true) {
                changed.outranked.push(candidate.seq);
                changed
                    .outranked
                    .extend(tracked.map.offer_covered(&candidate));
            } else {
                changed.outranked.extend(tracked.map.offer(&candidate));
            }
        }
        let hashes = hashes.into_iter().flatten().collect();
        tracked.provisional.push_back((self.chain, hashes));
        Ok(())
    }

    /// The last earlier batch whose index is needed, because one of its rows is outranked.
    pub(crate) fn waits_for(&self) -> Option<u64> {
        let outranked = self.tables.values().flat_map(|rows| &rows.outranked);
        let chains = outranked.filter_map(|number| chain_of(*number));
        chains.filter(|chain| *chain != self.chain).max()
    }

    /// Whether no row is outranked or a deletion.
    pub(crate) fn is_empty(&self) -> bool {
        let mut tables = self.tables.values();
        tables.all(|rows| rows.outranked.is_empty() && rows.deletions.is_empty())
    }

    /// The changes as shards read them.
    ///
    /// # Errors
    /// Internal if `committed` lacks a batch up to [`BatchChanges::waits_for`].
    pub(crate) fn finish(self, committed: &CommittedBatches) -> Result<Vec<RowChange>> {
        let seq = |number: i64| match chain_of(number) {
            None => Some(number),
            Some(chain) if chain == self.chain => Some(placed(number, LogIndex::ZERO)),
            Some(chain) => Some(placed(number, *committed.get(&chain)?)),
        };
        let set = |numbers: Vec<i64>| -> Result<RowSet> {
            let seqs: Option<Vec<i64>> = numbers.into_iter().map(seq).collect();
            let unknown = || Error::new(ErrorKind::Internal, "an outranked row is not committed");
            Ok(RowSet::of(&seqs.ok_or_else(unknown)?))
        };
        let mut changes = Vec::new();
        for (table, rows) in self.tables {
            if !rows.outranked.is_empty() || !rows.deletions.is_empty() {
                changes.push(RowChange {
                    outranked: set(rows.outranked)?,
                    deletions: set(rows.deletions)?,
                    ..RowChange::new(table)
                });
            }
        }
        Ok(changes)
    }
}
