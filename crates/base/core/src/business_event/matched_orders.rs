//! The orders that a source shares with another source, or with its refunds, across owners.
//!
//! A shard sees only its own people, so the leader compares the sources and stores the result in
//! the business event. Documents have no key for it (ADR 143).

use std::sync::Arc;

use serde::{Deserialize, Serialize};

use super::definition::{BusinessEvent, EventSource};
use crate::schema::Name;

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
    /// A source that has too many of its orders to list. Shards then compare by key and owner.
    #[serde(default)]
    pub copied_source: Option<Name>,
    /// Whether more orders were found than a list can hold.
    #[serde(default)]
    pub is_partial: bool,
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
        *self == Self::default()
    }
}

impl EventSource {
    /// The source in which a shard looks for the same owner's copy of each order.
    pub fn preferred_source(&self) -> Option<&Name> {
        let found = self.matched.copied_source.as_ref();
        self.yields_to.as_ref().or(found)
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
        let has_same_keys = |a: &EventSource, b: &EventSource| {
            (&a.name, &a.table, &a.occurrence) == (&b.name, &b.table, &b.occurrence)
        };
        // Another order of preference could make two sources yield to each other.
        let mut pairs = self.sources.iter().zip(&stored.sources);
        let has_same_order = self.sources.len() >= stored.sources.len()
            && pairs.all(|(a, b)| has_same_keys(a, b) && a.yields_to == b.yields_to);
        for source in &mut self.sources {
            let old = stored.sources.iter().find(|old| has_same_keys(old, source));
            source.matched = old.map(|old| old.matched.clone()).unwrap_or_default();
            source.matched.copied_source.take_if(|_| !has_same_order);
        }
    }
}
