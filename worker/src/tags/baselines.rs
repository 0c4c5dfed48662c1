//! Caches each tag section's counts by value over all people (its baseline), so that an insight
//! only has to count its audience.
//!
//! A [`Baseline`] depends only on an immutable section and a grouping, so it never goes stale.

use std::sync::{Arc, Weak};

use tagma_cache::WeightedCache;
use tagma_core::insight::Grouping;
use tagma_engine::aggregate::Baseline;
use tagma_engine::section::TagSection;

/// The memory of a cache entry besides its counts and bin boundaries.
const ENTRY_BYTES: usize = 512;

/// A grouping with its hash, shared by the shards of a request.
#[derive(Debug, PartialEq, Eq)]
pub(crate) struct HashedGrouping {
    hash: u64,
    grouping: Grouping,
}

impl HashedGrouping {
    /// Hashes `grouping`; `None` for `Grouping::Bounds`, which counts nothing.
    pub(crate) fn new(grouping: &Grouping) -> Option<Arc<Self>> {
        let mix = |hash: u64, cut: &i64| {
            (hash.rotate_left(23) ^ cut.cast_unsigned()).wrapping_mul(0x9e37_79b9_7f4a_7c15)
        };
        let hash = match grouping {
            Grouping::Bounds => return None,
            Grouping::Values => 0,
            Grouping::Cuts(cuts) => cuts.iter().fold(1, mix),
        };
        let grouping = grouping.clone();
        Some(Arc::new(Self { hash, grouping }))
    }
}

struct Entry {
    /// Prevents another section from being allocated at the address in the key.
    _section: Weak<TagSection>,
    grouping: Arc<HashedGrouping>,
    baseline: Arc<Baseline>,
}

/// Baseline counts by the memory address of their section and the hash of their grouping.
pub(crate) struct Baselines(WeightedCache<(usize, u64), Arc<Entry>>);

impl Baselines {
    /// An empty cache of `bytes`.
    pub(super) fn new(bytes: usize) -> Self {
        Self(WeightedCache::new(bytes))
    }

    pub(super) fn clear(&self) {
        self.0.clear();
    }

    pub(crate) fn get(
        &self,
        section: &Arc<TagSection>,
        grouping: &Arc<HashedGrouping>,
    ) -> Option<Arc<Baseline>> {
        let entry = self.0.get(&(Arc::as_ptr(section).addr(), grouping.hash))?;
        (entry.grouping == *grouping).then(|| Arc::clone(&entry.baseline))
    }

    pub(crate) fn insert(
        &self,
        section: &Arc<TagSection>,
        grouping: &Arc<HashedGrouping>,
        baseline: Arc<Baseline>,
    ) {
        let cuts = match &grouping.grouping {
            Grouping::Cuts(cuts) => size_of_val(cuts.as_slice()),
            Grouping::Values | Grouping::Bounds => 0,
        };
        let bytes = ENTRY_BYTES + cuts + baseline.bytes();
        let entry = Entry {
            _section: Arc::downgrade(section),
            grouping: Arc::clone(grouping),
            baseline,
        };
        let key = (Arc::as_ptr(section).addr(), grouping.hash);
        self.0.insert(key, Arc::new(entry), bytes);
    }
}
