//! `Held`: what the map says that people have of limited types, asked once in a batch.
//!
//! The map stays as it is while a batch is resolved, and the same people come again and again: with
//! each identifier that a record loses, and with each record that names them beside something new.
//! Most can be foreseen, and are asked about together. Must not say whether an entry still holds:
//! that takes a look-up, and matters only where there are too many.

use std::collections::HashMap;
use std::ops::Range;

use tagma_core::OneId;

use super::{Error, Rules};
use crate::map::IdentityMap;
use crate::table::Entry;

/// Answers of the map, by origin.
pub(super) struct Held<'a> {
    map: &'a IdentityMap,
    rules: &'a Rules,
    /// Where each answer stands in `entries`.
    asked: HashMap<OneId, Range<usize>>,
    entries: Vec<Entry>,
}

impl<'a> Held<'a> {
    /// Nothing is asked yet.
    pub(super) fn new(map: &'a IdentityMap, rules: &'a Rules) -> Self {
        Self {
            map,
            rules,
            asked: HashMap::new(),
            entries: Vec::new(),
        }
    }

    /// Asks about `origins`, which ascend, all at once.
    pub(super) fn ask(&mut self, origins: &[OneId]) -> Result<(), Error> {
        let mut found = self.map.entries_of(origins)?;
        found.retain(|entry| !entry.is_unbound() && self.rules.is_limited(entry.type_number()));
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

    /// Every entry that has ever attached an identifier of a limited type to `origin` itself.
    pub(super) fn of(&mut self, origin: OneId) -> Result<&[Entry], Error> {
        if let Some(answer) = self.asked.get(&origin) {
            return Ok(&self.entries[answer.clone()]);
        }
        let start = self.entries.len();
        self.ask(&[origin])?;
        Ok(&self.entries[start..])
    }
}
