//! `Suppressions`: the identifiers of erased people that later rows must not bring back.

use std::sync::Arc;

use imbl::OrdMap;
use serde::{Deserialize, Serialize};
use tagma_core::LogIndex;

use crate::key::IdentifierHash;

/// The size of the Bloom filter of suppressed identifiers, in 64-bit words: 128 KiB.
const FILTER_WORDS: usize = 1 << 14;

/// Which rows with an identifier are dropped. A stronger suppression is greater.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub enum Suppression {
    /// Rows that are not newer than this time, UTC microseconds.
    Before(i64),
    /// All rows.
    Permanent,
}

/// Suppressed identifiers. A clone is O(1).
#[derive(Debug, Clone, Default)]
pub(super) struct Suppressions {
    /// The suppression of each identifier, with the log index of its last erasure.
    by_hash: OrdMap<IdentifierHash, (LogIndex, Suppression)>,
    /// A Bloom filter with one bit set per hash that was ever added. It pays off because every
    /// identifier of every row is looked up, and nearly none is suppressed.
    filter: Option<Arc<[u64]>>,
}

impl PartialEq for Suppressions {
    fn eq(&self, other: &Self) -> bool {
        self.by_hash == other.by_hash
    }
}

impl Eq for Suppressions {}

impl Suppressions {
    pub(super) fn is_empty(&self) -> bool {
        self.by_hash.is_empty()
    }

    #[inline]
    pub(super) fn get(&self, hash: IdentifierHash) -> Option<(LogIndex, Suppression)> {
        let (word, bit) = filter_position(hash);
        if self.filter.as_ref()?[word] & bit == 0 {
            return None;
        }
        self.by_hash.get(&hash).copied()
    }

    /// Each suppressed identifier with its last erasure's index and its suppression, in hash order.
    pub(super) fn iter(&self) -> impl Iterator<Item = (IdentifierHash, LogIndex, Suppression)> {
        let all = self.by_hash.iter();
        all.map(|(hash, (index, suppression))| (*hash, *index, *suppression))
    }

    /// Suppresses an identifier; an earlier suppression is never weakened.
    pub(super) fn add(&mut self, hash: IdentifierHash, suppression: Suppression, index: LogIndex) {
        let strongest = self
            .get(hash)
            .map_or(suppression, |(_, earlier)| earlier.max(suppression));
        self.by_hash.insert(hash, (index, strongest));
        let filter = self
            .filter
            .get_or_insert_with(|| vec![0; FILTER_WORDS].into());
        let (word, bit) = filter_position(hash);
        Arc::make_mut(filter)[word] |= bit;
    }

    pub(super) fn remove(&mut self, hash: IdentifierHash) {
        self.by_hash.remove(&hash);
    }
}

#[inline]
fn filter_position(hash: IdentifierHash) -> (usize, u64) {
    let low = hash.low();
    ((low / 64) as usize % FILTER_WORDS, 1 << (low % 64))
}
