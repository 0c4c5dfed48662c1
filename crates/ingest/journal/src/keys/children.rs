//! Where child rows belong, according to their parent's key map (ADR 135).

use arrow::array::RecordBatch;
use bytes::Bytes;
use tagma_cells::columns::numbers;
use tagma_core::{
    ErrorKind, LogIndex, OneId,
    id::{DETACHED, WAITING},
    known_bug,
    schema::{HIDDEN_COLUMNS, Name, TableSchema},
};
use tagma_identity::{HashKey, IdentifierHash, IdentityMap};

use super::{
    key_map::{KeyMap, PREFETCHED_KEYS},
    key_maps::{KeyMaps, not_loaded},
    parent_keys::{ParentKeys, link_of},
    places::{ParentState, Place, PlacementHints, StoredPlaces, scanned_rows},
    row_keys::RowKeys,
};
use crate::{Error, PreparedWrite, Result};

/// The name of the producer that writes the copies of child rows.
pub const COPY_PRODUCER: &str = "internal/children";

/// Where a child row belongs.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Destination {
    /// With its parent, which belongs to a living person or is a guest's.
    Parent(Place),
    /// Its parent is unknown.
    Waiting,
    /// Its parent is deleted.
    Detached,
    /// Its parent's person is erased, without a suppression of the key.
    Erased,
    /// Its parent's key is suppressed, and has no parent in effect.
    Suppressed,
}

/// What is known about erased people and suppressed keys.
pub(crate) struct Erasures<'a> {
    pub(crate) map: &'a IdentityMap,
    pub(crate) key: &'a HashKey,
    /// The hashes that the batch suppresses, which the map does not have yet. Ascending.
    pub(crate) in_batch: &'a [IdentifierHash],
}

/// What must be done about children that are not with their parents.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct DueChildren {
    /// The `_seq` of those that must be copied.
    pub rows: Vec<i64>,
    /// The number of those whose parent is unknown, due or not.
    pub waiting: u64,
    /// The number of those whose parent is deleted, due or not.
    pub detached: u64,
    /// Whether any must be erased, because its parent's key is suppressed.
    pub has_suppressed: bool,
}

impl Destination {
    /// Where the row is stored, if it is.
    pub(crate) fn place(self) -> Place {
        let origin = match self {
            Self::Parent(place) => return place,
            Self::Waiting => WAITING,
            Self::Detached | Self::Erased | Self::Suppressed => DETACHED,
        };
        Place { origin, time: None }
    }
}

impl Erasures<'_> {
    fn is_erased(&self, oneid: i64) -> bool {
        OneId::from_i64(oneid).is_some_and(|person| self.map.is_erased(person))
    }

    fn suppresses(&self, keys: &mut ParentKeys<'_>, row: usize) -> bool {
        if !self.map.has_suppressions() && self.in_batch.is_empty() {
            return false;
        }
        keys.hash(row).is_some_and(|hash| {
            self.map.suppression(hash).is_some() || self.in_batch.binary_search(&hash).is_ok()
        })
    }
}

impl KeyMaps {
    /// The index through which a table's map has current places; `None` without a map or places.
    pub fn places_through(&self, parent: &Name) -> Option<LogIndex> {
        self.get(parent)?.places
    }

    /// Removes and returns what has changed about a table's places since the last call.
    pub fn take_hints(&mut self, parent: &Name) -> PlacementHints {
        let hints = self.get_mut(parent).map(|map| &mut map.hints);
        hints.map(std::mem::take).unwrap_or_default()
    }

    /// Updates the places of parents whose origin was rewritten, from an Arrow IPC stream with
    /// their `oneid`, `_seq`, `_origin`, key and time. Rows that are no longer winners are ignored.
    ///
    /// # Errors
    /// Corrupt for an unreadable stream; Internal without a map that has places.
    pub fn refresh_places(&mut self, parent: &Name, rows: Bytes) -> Result<()> {
        let map = self.get_mut(parent).filter(|map| map.places.is_some());
        let map = map.ok_or_else(|| not_loaded(parent))?;
        let rows = scanned_rows(rows)?;
        let places = StoredPlaces::new(&rows, map.table().time.as_ref())?;
        let mut keys = RowKeys::of_columns(&rows, &map.table().key, map.header().seed)?;
        for (row, seq) in seqs_of(&rows)?.iter().enumerate() {
            if let Some(key) = keys.hash(row) {
                map.move_winner(key, *seq, places.get(row));
            }
        }
        Ok(())
    }

    /// Records that all parents that moved up to `through` were refreshed.
    pub fn finish_refresh(&mut self, parent: &Name, through: LogIndex) {
        let map = self.get_mut(parent);
        if let Some(map) = map.filter(|map| map.places.is_some_and(|old| old < through)) {
            map.places = Some(through);
            map.unsaved_rows += 1;
        }
    }

    /// Examines `strays`, an Arrow IPC stream of children that have no parent beside them. A stray
    /// that a pending merge will take to its parent is not due.
    ///
    /// # Errors
    /// As [`KeyMaps::refresh_places`].
    pub fn due_children(
        &self,
        child: &TableSchema,
        strays: Bytes,
        map: &IdentityMap,
        key: &HashKey,
    ) -> Result<DueChildren> {
        let rows = scanned_rows(strays)?;
        let erasures = Erasures {
            map,
            key,
            in_batch: &[],
        };
        let destinations = self.destinations(child, &rows, &erasures)?;
        let stored = StoredPlaces::new(&rows, child.time.as_ref())?;
        let root = |raw: i64| OneId::from_i64(raw).map_or(raw, |one| map.forest().root(one).get());
        let mut due = DueChildren::default();
        for (row, (seq, destination)) in seqs_of(&rows)?.iter().zip(destinations).enumerate() {
            let oneid = stored.oneid(row);
            match destination {
                Destination::Parent(_) => {}
                // A copy would escape the purge of its person.
                _ if erasures.is_erased(oneid) => continue,
                Destination::Waiting => due.waiting += 1,
                Destination::Detached | Destination::Erased => due.detached += 1,
                Destination::Suppressed => due.has_suppressed = true,
            }
            let place = destination.place();
            let is_due = if destination == Destination::Suppressed {
                // Until it is erased, it only has to be invisible.
                oneid != WAITING && oneid != DETACHED
            } else {
                place != stored.get(row) || root(place.origin) != root(oneid)
            };
            due.rows.extend(is_due.then_some(*seq));
        }
        Ok(due)
    }

    /// The destination of each of `rows`, which have the child's columns with its parent's key.
    ///
    /// # Errors
    /// Internal if the parent has no map with places.
    pub(crate) fn destinations(
        &self,
        child: &TableSchema,
        rows: &RecordBatch,
        erasures: &Erasures<'_>,
    ) -> Result<Vec<Destination>> {
        let (parent, columns) = link_of(child)?;
        let map = self.get(parent).filter(|map| map.places.is_some());
        let map = map.ok_or_else(|| not_loaded(parent))?;
        let states = parent_states(map, rows, columns)?.into_iter().enumerate();
        let mut keys = ParentKeys::of_children(child, erasures.key, rows)?;
        let destinations = states.map(|(row, state)| match state {
            ParentState::At(at) if !erasures.is_erased(at.origin) => Destination::Parent(at),
            _ if erasures.suppresses(&mut keys, row) => Destination::Suppressed,
            ParentState::At(_) => Destination::Erased,
            ParentState::Deleted => Destination::Detached,
            ParentState::Unknown => Destination::Waiting,
        });
        Ok(destinations.collect())
    }

    /// Whether the original of each row of a write of copies is still its key's winner.
    ///
    /// # Errors
    /// Internal if the table has no map.
    pub(crate) fn winning_originals(&self, write: &PreparedWrite) -> Result<Vec<bool>> {
        let table = &write.table.name;
        let map = self.get(table).ok_or_else(|| not_loaded(table))?;
        let mut keys = map.keys_of(&write.columns)?;
        let copies_all = known_bug("bug.copies_outranked_children");
        let wins = write.copied_seqs().enumerate().map(|(row, seq)| {
            // The map takes the child of an erased person for a deletion, and that must be copied.
            let key = keys
                .hash(row)
                .filter(|key| write.table.parent.is_some() || !map.is_deleted(*key));
            copies_all || key.and_then(|key| map.winner_seq(key)) == Some(seq)
        });
        Ok(wins.collect())
    }

    /// Makes the next round examine and count the children of `parent` that wait.
    pub(crate) fn recount_waiting(&mut self, parent: &Name) {
        if let Some(map) = self.get_mut(parent) {
            map.hints.has_new_keys = true;
            map.hints.has_revived_keys = true;
        }
    }
}

fn parent_states(map: &KeyMap, rows: &RecordBatch, key: &[Name]) -> Result<Vec<ParentState>> {
    let mut keys = RowKeys::of_columns(rows, key, map.header().seed)?;
    let hashes = Vec::from_iter((0..rows.num_rows()).map(|row| keys.hash(row)));
    let mut states = Vec::with_capacity(hashes.len());
    for hashes in hashes.chunks(PREFETCHED_KEYS) {
        map.prefetch(hashes);
        for key in hashes {
            states.push(key.map_or(ParentState::Unknown, |key| map.parent_state(key)));
        }
    }
    Ok(states)
}

fn seqs_of(rows: &RecordBatch) -> Result<&[i64]> {
    let [_, seq, ..] = HIDDEN_COLUMNS;
    let seqs = numbers(rows, seq).map_err(|error| Error::wrap(ErrorKind::Corrupt, &error))?;
    Ok(seqs.values())
}
