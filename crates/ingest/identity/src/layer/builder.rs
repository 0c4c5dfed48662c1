//! `LayerBuilder`: collects what a batch adds, then sorts it once.

use tagma_core::OneId;

use super::{Error, Layer, NewIdentifier};
use crate::forest::ForestChange;
use crate::table::{Entry, INDEX_PENDING, Table};

/// Collects people, identifiers and forest changes of one batch.
#[derive(Debug, Default)]
pub struct LayerBuilder {
    shard_count: u16,
    first_creation: u64,
    people: Vec<OneId>,
    entries: Vec<Entry>,
    changes: Vec<ForestChange>,
}

impl LayerBuilder {
    /// Starts a layer whose new people get creation numbers from `first_creation`, and are placed
    /// on `shard_count` shards.
    pub fn new(shard_count: u16, first_creation: u64) -> Self {
        Self {
            shard_count,
            first_creation,
            ..Self::default()
        }
    }

    /// Records the next created person.
    pub fn create(&mut self, person: OneId) {
        self.people.push(person);
    }

    /// Reserves memory for this many more identifiers.
    pub(crate) fn reserve(&mut self, identifiers: usize) {
        self.entries.reserve_exact(identifiers);
    }

    /// Attaches an identifier; each hash at most once.
    pub fn attach(&mut self, identifier: NewIdentifier) {
        let NewIdentifier {
            hash,
            type_number,
            origin,
        } = identifier;
        self.entries
            .push(Entry::new(hash, origin, type_number, INDEX_PENDING));
    }

    /// Unbinds an identifier that no remaining row names; each hash at most once.
    pub fn unbind(&mut self, identifier: NewIdentifier) {
        self.entries.push(unbound(identifier));
    }

    /// Unbinds an identifier at an operator's request, so that no earlier row can attach it again;
    /// each hash at most once.
    pub fn unbind_as_said(&mut self, identifier: NewIdentifier) {
        self.entries.push(unbound(identifier).said());
    }

    /// Appends a change of the forest.
    pub fn change(&mut self, change: ForestChange) {
        self.changes.push(change);
    }

    /// The number of identifiers attached or unbound so far.
    pub fn len(&self) -> usize {
        self.entries.len()
    }

    /// Whether nothing was attached or unbound so far.
    pub fn is_empty(&self) -> bool {
        self.entries.is_empty()
    }

    /// Builds the layer.
    ///
    /// # Errors
    /// [`Error::Twice`] if a hash was attached or unbound twice; [`Error::TooLarge`] for more than
    /// 2³² − 1 identifiers, people or changes.
    pub fn finish(self) -> Result<Layer, Error> {
        let most = u32::MAX as usize;
        if self.entries.len() > most || self.people.len() > most || self.changes.len() > most {
            return Err(Error::TooLarge);
        }
        let table = Table::build(self.entries);
        let mut pairs = table.entries().windows(2);
        if let Some(pair) = pairs.find(|pair| pair[0].hash() == pair[1].hash()) {
            return Err(Error::Twice(pair[0].origin));
        }
        let (shard_count, first_creation) = match self.people.is_empty() {
            true => (0, 0),
            false => (self.shard_count, self.first_creation),
        };
        Ok(Layer {
            shard_count,
            first_creation,
            people: self.people,
            table,
            changes: self.changes,
        })
    }
}

fn unbound(identifier: NewIdentifier) -> Entry {
    let NewIdentifier {
        hash,
        type_number,
        origin,
    } = identifier;
    Entry::unbound(hash, origin, type_number, INDEX_PENDING)
}
