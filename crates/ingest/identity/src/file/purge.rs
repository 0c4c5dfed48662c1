//! `PurgeFilter`: selects the entries and links that a purge of the map keeps.
//!
//! It drops the entries of erased people. It also drops the older entries of the same identifiers,
//! which would otherwise take effect again, down to one by which an operator unbound the identifier
//! from another person: that history is the other person's.
//!
//! For an erasure after the purge's index, it keeps the entries that unbind the identifiers,
//! because the next purge needs them to find those identifiers in static lists.

use std::collections::BTreeMap;

use tagma_core::LogIndex;

use crate::forest::ErasedPeople;
use crate::key::IdentifierHash;
use crate::table::{Entry, Link};

/// Decides which entries and links a purge keeps. It must see all entries in their sort order, and
/// then all links.
pub(super) struct PurgeFilter<'a> {
    erased: &'a ErasedPeople,
    /// The log index up to which erasures are purged; `None` keeps everything.
    through: Option<LogIndex>,
    /// The identifier whose older entries are being dropped.
    dropping: Option<IdentifierHash>,
    /// The links of kept entries whose origin is erased, and of dropped entries whose origin is
    /// not, each with its number of occurrences.
    exceptions: BTreeMap<Link, u32>,
    dropped: u64,
}

impl<'a> PurgeFilter<'a> {
    pub(super) fn new(erased: &'a ErasedPeople, through: Option<LogIndex>) -> Self {
        Self {
            erased,
            through,
            dropping: None,
            exceptions: BTreeMap::new(),
            dropped: 0,
        }
    }

    /// Number of entries dropped so far.
    pub(super) fn dropped(&self) -> u64 {
        self.dropped
    }

    #[inline]
    pub(super) fn keeps_entry(&mut self, entry: &Entry) -> bool {
        let Some(through) = self.through else {
            return true;
        };
        let is_erased = self.erased.contains(entry.origin);
        let is_kept = if is_erased {
            entry.is_said() && entry.log_index() > through
        } else {
            entry.is_said() || self.dropping != Some(entry.hash())
        };
        self.dropping = (is_erased || !is_kept).then(|| entry.hash());
        if is_kept == is_erased {
            *self.exceptions.entry(entry.link()).or_default() += 1;
        }
        self.dropped += u64::from(!is_kept);
        is_kept
    }

    #[inline]
    pub(super) fn keeps_link(&mut self, link: &Link) -> bool {
        if self.through.is_none() {
            return true;
        }
        let is_erased = self.erased.contains(link.origin);
        match self.exceptions.get_mut(link) {
            Some(left) if *left > 0 => {
                *left -= 1;
                is_erased
            }
            _ => !is_erased,
        }
    }
}
