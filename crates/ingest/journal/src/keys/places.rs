//! The places that a parent's key map stores, and how they have changed (ADR 135).

use std::collections::BTreeSet;

use arrow::array::RecordBatch;
use bytes::Bytes;
use tagma_core::{
    ErrorKind,
    schema::{HIDDEN_COLUMNS, Name},
};

use super::row_keys::NumberColumn;
use crate::{Error, Result};

/// With more old origins, examining all children is cheaper than listing their owners.
const OLD_ORIGINS_MAX: usize = 1_000_000;

/// Where a parent row is stored, and its children with it.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct Place {
    /// A OneID or a guest slot. That of a child without a parent is `WAITING` or `DETACHED`.
    pub(crate) origin: i64,
    /// In the unit of the time column: microseconds, or days.
    pub(crate) time: Option<i64>,
}

/// What a key map knows about a parent.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum ParentState {
    Unknown,
    Deleted,
    At(Place),
}

/// Which children of a table may no longer be with their parents.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct PlacementHints {
    /// The origins that have lost a parent, or have one with another time: OneIDs and guest slots.
    pub old_origins: BTreeSet<i64>,
    /// Whether the children of unknown parents must be examined.
    pub has_new_keys: bool,
    /// Whether the children of deleted parents must be examined.
    pub has_revived_keys: bool,
    /// Whether all children must be examined, because the map is new or too many origins changed.
    pub is_overflowed: bool,
}

impl PlacementHints {
    /// The hints of a map that does not know what happened before it was built or opened.
    pub(super) fn overflowed() -> Self {
        Self {
            is_overflowed: true,
            ..Self::default()
        }
    }

    /// Records that a key has gone from one state to another, which may be the same.
    pub(super) fn record(&mut self, old: ParentState, new: ParentState) {
        if old == new || self.is_overflowed {
            return;
        }
        match old {
            ParentState::Unknown => self.has_new_keys = true,
            ParentState::Deleted => self.has_revived_keys = true,
            ParentState::At(place) => {
                self.old_origins.insert(place.origin);
            }
        }
        if self.old_origins.len() > OLD_ORIGINS_MAX {
            *self = Self::overflowed();
        }
    }
}

/// The columns of scanned rows that say where each one is stored.
pub(super) struct StoredPlaces<'a> {
    oneids: NumberColumn<'a>,
    origins: NumberColumn<'a>,
    times: NumberColumn<'a>,
}

impl<'a> StoredPlaces<'a> {
    /// # Errors
    /// Internal if a column is missing.
    pub(super) fn new(rows: &'a RecordBatch, time: Option<&Name>) -> Result<Self> {
        let [oneid, _, _, origin, _] = HIDDEN_COLUMNS;
        Ok(Self {
            oneids: NumberColumn::new(rows, Some(oneid))?,
            origins: NumberColumn::new(rows, Some(origin))?,
            times: NumberColumn::new(rows, time.map(Name::as_str))?,
        })
    }

    pub(super) fn oneid(&self, row: usize) -> i64 {
        self.oneids.get(row).unwrap_or_default()
    }

    pub(super) fn get(&self, row: usize) -> Place {
        Place {
            origin: self.origins.get(row).unwrap_or_else(|| self.oneid(row)),
            time: self.times.get(row),
        }
    }
}

/// Decodes an Arrow IPC stream from a shard.
///
/// # Errors
/// Corrupt if it is unreadable.
pub(super) fn scanned_rows(stream: Bytes) -> Result<RecordBatch> {
    tagma_cells::from_ipc(stream).map_err(|error| Error::wrap(ErrorKind::Corrupt, &error))
}
