//! `Meant`: the people to whom the entries of a static list resolve, over a range of the log.
//!
//! The initial computation takes one lookup per entry. Nearly every later change only adds people
//! (an identifier is attached, a merge lands), so each batch is applied incrementally. Changes that
//! remove people (an unmerge, an unbound or reassigned identifier) are rare, and require a full
//! recomputation.

use std::{collections::BTreeMap, sync::Arc};

use tagma_core::{LogIndex, OneId, id::PeopleList};

use super::Entries;
use crate::forest::ForestChange;
use crate::layer::Layer;
use crate::map::{Error, IdentityMap};

/// The members of a list at every index of a range of the log. May include people who no longer
/// exist: callers filter those out.
#[derive(Debug, Clone)]
pub struct Meant {
    from: LogIndex,
    through: LogIndex,
    /// The members at `from`.
    first: PeopleList,
    /// The members added later, each with the index of the addition.
    later: BTreeMap<OneId, LogIndex>,
}

impl Meant {
    /// Resolves all entries at `index`.
    ///
    /// # Errors
    /// If the map has not reached the index, or is corrupt.
    pub fn at(map: &IdentityMap, entries: &Entries, index: LogIndex) -> Result<Self, Error> {
        let mut origins: Vec<OneId> = Vec::with_capacity(entries.len());
        for identifier in entries.identifiers().iter().chain(entries.digests()) {
            origins.extend(map.lookup_at(*identifier, index)?.map(|found| found.oneid));
        }
        origins.extend(entries.people().iter().filter(|one| !map.is_erased(*one)));
        origins.sort_unstable();
        origins.dedup();
        let forest = map.forest();
        let people = origins.into_iter();
        Ok(Self {
            from: index,
            through: index,
            first: PeopleList::new(people.map(|origin| forest.alias_at(origin, index))),
            later: BTreeMap::new(),
        })
    }

    /// The first and the last log index for which the members are known.
    pub fn stretch(&self) -> (LogIndex, LogIndex) {
        (self.from, self.through)
    }

    /// Number of members added after the first index.
    pub fn later(&self) -> usize {
        self.later.len()
    }

    /// The members at the last index, as a new range that begins and ends there.
    #[must_use]
    pub fn renewed(&self) -> Self {
        let people = self.first.iter().chain(self.later.keys().copied());
        Self {
            from: self.through,
            through: self.through,
            first: PeopleList::new(people),
            later: BTreeMap::new(),
        }
    }

    /// The members at the first index, and those added later up to `index`. `None` if `index` is
    /// outside the covered range.
    pub fn people(&self, index: LogIndex) -> Option<(PeopleList, PeopleList)> {
        if index < self.from || index > self.through {
            return None;
        }
        let later = self.later.iter().filter(|(_, since)| **since <= index);
        let later = PeopleList::new(later.map(|(person, _)| *person));
        Some((self.first.clone(), later))
    }

    /// Advances to `through` by applying `layers`, which must be all layers since the last index.
    /// Stops before a layer that removes members, and then returns false.
    ///
    /// # Errors
    /// As [`Meant::at`].
    pub fn follow(
        &mut self,
        map: &IdentityMap,
        entries: &Entries,
        layers: &[(LogIndex, Arc<Layer>)],
        through: LogIndex,
    ) -> Result<bool, Error> {
        for (index, layer) in layers {
            if self.loses_somebody(map, entries, (*index, layer))? {
                return Ok(false);
            }
            self.add(map, entries, (*index, layer));
            self.through = *index;
        }
        self.through = self.through.max(through);
        Ok(true)
    }

    fn loses_somebody(
        &self,
        map: &IdentityMap,
        entries: &Entries,
        (index, layer): (LogIndex, &Layer),
    ) -> Result<bool, Error> {
        let before = LogIndex(index.0.saturating_sub(1));
        if layer.unbound().any(|taken| entries.has(taken.hash)) {
            return Ok(true);
        }
        for given in layer.identifiers().filter(|given| entries.has(given.hash)) {
            if map.lookup_at(given.hash, before)?.is_some() {
                return Ok(true);
            }
        }
        let parts_somebody = |change: &ForestChange| match change {
            ForestChange::Cut { loser } => self.has(map.forest().alias_at(*loser, before)),
            ForestChange::Erased { person } => self.has(*person),
            _ => false,
        };
        Ok(layer.changes().iter().any(parts_somebody))
    }

    fn add(&mut self, map: &IdentityMap, entries: &Entries, (index, layer): (LogIndex, &Layer)) {
        let forest = map.forest();
        let listed = layer.identifiers().filter(|given| entries.has(given.hash));
        for given in listed.filter(|given| !map.is_erased(given.origin)) {
            self.add_one(forest.alias_at(given.origin, index), index);
        }
        for change in layer.changes() {
            if let ForestChange::Landed { loser } = change
                && self.has(*loser)
            {
                self.add_one(forest.alias_at(*loser, index), index);
            }
        }
    }

    fn add_one(&mut self, person: OneId, index: LogIndex) {
        if !self.has(person) {
            self.later.insert(person, index);
        }
    }

    fn has(&self, person: OneId) -> bool {
        self.first.contains(person) || self.later.contains_key(&person)
    }
}
