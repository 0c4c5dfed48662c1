//! The orders that a source shares with another source, or with its refunds, across owners.
//!
//! A shard sees only its own people, so the leader compares the sources and stores the result in
//! the business event. Documents have no key for it (ADR 143).

use std::sync::Arc;

use serde::{Deserialize, Serialize};

use super::definition::BusinessEvent;

/// The 64-bit hashes of the keys of some orders, ascending. A clone is O(1).
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct OrderKeys(Arc<[u64]>);

/// What the leader has found about the orders of one source.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct MatchedOrders {
    /// The orders that count in another source instead.
    pub yielded: OrderKeys,
    /// The orders that belong to another person or guest than one of their refunds.
    pub refunded: OrderKeys,
    /// Those of `refunded` that count.
    pub counted: OrderKeys,
}

impl OrderKeys {
    /// The set of `hashes`.
    pub fn new(mut hashes: Vec<u64>) -> Self {
        hashes.sort_unstable();
        hashes.dedup();
        Self(hashes.into())
    }

    /// Whether it has no order.
    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// Whether it has the order with this hash.
    #[inline]
    pub fn contains(&self, hash: u64) -> bool {
        self.0.binary_search(&hash).is_ok()
    }
}

impl MatchedOrders {
    /// Whether nothing was found.
    pub fn is_empty(&self) -> bool {
        self.yielded.is_empty() && self.refunded.is_empty()
    }
}

impl BusinessEvent {
    /// Whether it differs from `other` at most in its matched orders.
    pub fn has_definition_of(&self, other: &Self) -> bool {
        let mut own = self.clone();
        for (source, other) in own.sources.iter_mut().zip(&other.sources) {
            source.matched.clone_from(&other.matched);
        }
        own == *other
    }

    /// Gives a new definition the matched orders of the `stored` one, for each source whose orders
    /// have the same keys. Applying an unchanged file therefore changes no figure.
    pub fn keep_matched_orders(&mut self, stored: &Self) {
        for source in &mut self.sources {
            let old = stored.sources.iter().find(|old| {
                (&old.name, &old.table, &old.occurrence)
                    == (&source.name, &source.table, &source.occurrence)
            });
            source.matched = old.map(|old| old.matched.clone()).unwrap_or_default();
        }
    }
}
