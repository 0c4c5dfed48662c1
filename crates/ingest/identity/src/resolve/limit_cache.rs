//! Caches which identifiers of limited types people have, so that a batch looks each up once.
//!
//! The map does not change while a batch is resolved, and the same people are checked repeatedly:
//! for each dropped identifier, and for each record that adds a new one. Most origins can be
//! predicted, and are fetched together. Whether an entry is still current takes another lookup,
//! which is done only if a limit might be exceeded.

use std::collections::HashMap;
use std::ops::Range;

use tagma_core::OneId;

use super::{Error, Rules};
use crate::map::IdentityMap;
use crate::table::Entry;

/// The map's entries of limited types, cached by origin.
pub(super) struct IdentifierLimitCache<'a> {
    map: &'a IdentityMap,
    rules: &'a Rules,
    /// The range of each cached origin in `entries`.
    asked: HashMap<OneId, Range<usize>>,
    entries: Vec<Entry>,
    /// The cached results of [`IdentifierLimitCache::attached_on`], by position in `entries`.
    days: HashMap<usize, Option<i32>>,
}

impl<'a> IdentifierLimitCache<'a> {
    /// An empty cache.
    pub(super) fn new(map: &'a IdentityMap, rules: &'a Rules) -> Self {
        Self {
            map,
            rules,
            asked: HashMap::new(),
            entries: Vec::new(),
            days: HashMap::new(),
        }
    }

    /// Fetches the entries of `origins`, which must be ascending, in one batch.
    pub(super) fn ask(&mut self, origins: &[OneId]) -> Result<(), Error> {
        let mut found = self.map.entries_of(origins)?;
        let is_counted = |number| self.rules.values_without_effect(number).is_some();
        found.retain(|entry| !entry.is_unbound() && is_counted(entry.type_number()));
        found.sort_unstable_by_key(|entry| (entry.origin, *entry));
        found.dedup();
        let mut start = self.entries.len();
        self.entries.extend(found);
        self.asked.reserve(origins.len());
        for origin in origins {
            let rest = self.entries[start..].iter();
            let end = start + rest.take_while(|entry| entry.origin == *origin).count();
            self.asked.insert(*origin, start..end);
            start = end;
        }
        Ok(())
    }

    /// The position in the cache and the type number of every entry, current or not, that attached
    /// an identifier to `origin` itself, for the types to which a limit or a sharing limit applies.
    pub(super) fn of(
        &mut self,
        origin: OneId,
    ) -> Result<impl Iterator<Item = (usize, u16)>, Error> {
        let answer = match self.asked.get(&origin) {
            Some(answer) => answer.clone(),
            None => {
                let start = self.entries.len();
                self.ask(&[origin])?;
                start..self.entries.len()
            }
        };
        Ok(answer.map(|at| (at, self.entries[at].type_number())))
    }

    /// [`IdentityMap::attached_on`] of the entry at a position.
    pub(super) fn attached_on(&mut self, at: usize) -> Result<Option<i32>, Error> {
        if let Some(day) = self.days.get(&at) {
            return Ok(*day);
        }
        let day = self.map.attached_on(&self.entries[at])?;
        self.days.insert(at, day);
        Ok(day)
    }
}
