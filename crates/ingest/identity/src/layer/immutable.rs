//! `Layer`: the identifiers, people and forest changes of one batch, indexed by hash and by origin.

use tagma_core::OneId;

use crate::forest::{ForestChange, Suppression};
use crate::key::IdentifierHash;
use crate::table::{Entry, Table};

/// One identifier that a batch attaches or unbinds.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct NewIdentifier {
    /// Keyed hash of type and value.
    pub hash: IdentifierHash,
    /// Number of its type.
    pub type_number: u16,
    /// The OneID to which it is attached. The forest resolves that to the current person.
    pub origin: OneId,
}

impl From<&Entry> for NewIdentifier {
    fn from(entry: &Entry) -> Self {
        Self {
            hash: entry.hash(),
            type_number: entry.type_number(),
            origin: entry.origin,
        }
    }
}

/// The changes that one batch makes to the identity map.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Layer {
    pub(super) shard_count: u16,
    pub(super) first_creation: u64,
    pub(super) people: Vec<OneId>,
    pub(super) table: Table,
    pub(super) changes: Vec<ForestChange>,
}

impl Layer {
    /// Number of shards among which the batch's people were placed; 0 if it creates no person.
    pub fn shard_count(&self) -> u16 {
        self.shard_count
    }

    /// Creation number of the first person of the batch: how many were created before.
    pub fn first_creation(&self) -> u64 {
        self.first_creation
    }

    /// People created, in the order of their creation.
    pub fn people(&self) -> &[OneId] {
        &self.people
    }

    /// Changes of the forest, in their order.
    pub fn changes(&self) -> &[ForestChange] {
        &self.changes
    }

    /// Adds changes that suppress `hashes`, which no person may have.
    pub fn suppress(&mut self, hashes: &[IdentifierHash], suppression: Suppression) {
        let changes = hashes.iter().map(|hash| ForestChange::IdentifierErased {
            identifier: *hash,
            suppression: Some(suppression),
        });
        self.changes.extend(changes);
    }

    /// The OneIDs that the layer erases, aliases included, ascending.
    pub fn erased(&self) -> impl Iterator<Item = OneId> + '_ {
        self.changes.iter().filter_map(|change| match change {
            ForestChange::Erased { person } => Some(*person),
            _ => None,
        })
    }

    /// The identifiers that the layer erases or blocks, suppressed or not, in hash order. Those in
    /// quarantine are not among them.
    pub fn erased_identifiers(&self) -> impl Iterator<Item = IdentifierHash> + '_ {
        self.changes.iter().filter_map(|change| match change {
            ForestChange::IdentifierErased { identifier, .. } => Some(*identifier),
            _ => None,
        })
    }

    /// The identifiers that the layer suppresses, in hash order.
    pub fn suppressed(&self) -> impl Iterator<Item = (IdentifierHash, Suppression)> + '_ {
        self.changes.iter().filter_map(|change| match *change {
            ForestChange::IdentifierErased {
                identifier,
                suppression,
            } => Some((identifier, suppression?)),
            _ => None,
        })
    }

    /// The identifiers whose suppression the layer ends, in hash order.
    pub fn lifted_suppressions(&self) -> impl Iterator<Item = IdentifierHash> + '_ {
        self.changes.iter().filter_map(|change| match change {
            ForestChange::SuppressionLifted { identifier } => Some(*identifier),
            _ => None,
        })
    }

    /// Number of identifiers attached or unbound.
    pub fn len(&self) -> usize {
        self.table.len()
    }

    /// Whether the batch changes nothing about people.
    pub fn is_empty(&self) -> bool {
        self.table.len() == 0 && self.people.is_empty() && self.changes.is_empty()
    }

    /// Identifiers attached, in hash order.
    pub fn identifiers(&self) -> impl Iterator<Item = NewIdentifier> + '_ {
        let entries = self.table.entries().iter();
        entries
            .filter(|entry| !entry.is_unbound())
            .map(NewIdentifier::from)
    }

    /// The identifiers that the layer unbinds, each with its former origin, in hash order.
    pub fn unbound(&self) -> impl Iterator<Item = NewIdentifier> + '_ {
        let entries = self.table.entries().iter();
        entries
            .filter(|entry| entry.is_unbound())
            .map(NewIdentifier::from)
    }

    /// Those of [`Layer::unbound`] that an operator or an erasure unbound if `is_said`, or else the
    /// others.
    pub(super) fn unbound_as(&self, is_said: bool) -> impl Iterator<Item = NewIdentifier> + '_ {
        let entries = self.table.entries().iter();
        entries
            .filter(move |entry| entry.is_unbound() && entry.is_said() == is_said)
            .map(NewIdentifier::from)
    }

    /// The identifier with this hash, if the batch attaches it.
    pub fn lookup(&self, hash: IdentifierHash) -> Option<NewIdentifier> {
        let found = self.table.find(hash.high(), hash.low(), u64::MAX);
        found
            .filter(|entry| !entry.is_unbound())
            .map(NewIdentifier::from)
    }

    /// The identifiers that the layer attaches to the OneID `origin`, in hash order.
    pub fn identifiers_of(&self, origin: OneId) -> Vec<NewIdentifier> {
        let links = self.table.links_of(origin).iter();
        let mut found: Vec<NewIdentifier> = links
            .flat_map(|link| {
                let bucket = self.table.bucket(link.prefix).iter();
                bucket.filter(move |entry| entry.link() == *link && !entry.is_unbound())
            })
            .map(NewIdentifier::from)
            .collect();
        found.dedup_by_key(|identifier| identifier.hash);
        found
    }

    /// Bytes on the heap.
    pub fn memory_bytes(&self) -> usize {
        self.table.memory_bytes()
            + size_of_val(self.people.as_slice())
            + size_of_val(self.changes.as_slice())
    }

    pub(crate) fn table(&self) -> &Table {
        &self.table
    }
}
