//! Finds the people with more identifier values than limits allow, in one pass over the whole map.

use std::collections::{BTreeMap, BTreeSet};

use tagma_core::OneId;

use super::{Error, IdentityMap};
use crate::resolve::Rules;
use crate::table::MergeEntries;

impl IdentityMap {
    /// The people who have more values of an identifier type than its limit allows, ignoring time
    /// windows, or more than the sharing limit of a weaker type. Ignores staged layers. Needs two
    /// bytes per person ever created for each such type.
    ///
    /// # Errors
    /// [`Error::File`] where the checkpoint is damaged.
    pub(crate) fn overfull(&self, rules: &Rules) -> Result<BTreeSet<OneId>, Error> {
        let mut found = BTreeSet::new();
        if !rules.has_limits() && !rules.has_sharing_limits() {
            return Ok(found);
        }
        let (order, forest, _) = self.committed_state();
        let mut sources: Vec<Box<dyn Iterator<Item = _>>> = Vec::new();
        for generation in self.base().iter().flat_map(|base| base.generations()) {
            sources.push(Box::new(generation.entries()));
        }
        for table in self.run_tables() {
            sources.push(Box::new(table.entries().iter().copied().map(Ok)));
        }
        let people = usize::try_from(order.count()).unwrap_or(usize::MAX);
        let mut counts: BTreeMap<u16, Vec<u16>> = BTreeMap::new();
        let mut last = None;
        for entry in MergeEntries::<crate::file::Error>::new(sources) {
            let entry = entry?;
            // The first entry of an identifier is the newest.
            if last.replace(entry.hash()) == Some(entry.hash()) || entry.is_unbound() {
                continue;
            }
            let Some(allowed) = rules.values_without_effect(entry.type_number()) else {
                continue;
            };
            let person = forest.root(entry.origin);
            let counts = counts.entry(entry.type_number());
            let counts = counts.or_insert_with(|| vec![0; people]);
            let place = order
                .number_of(person)
                .and_then(|n| usize::try_from(n).ok());
            if let Some(count) = place.and_then(|place| counts.get_mut(place)) {
                *count = count.saturating_add(1);
                // The counter saturates, so a person who reaches its maximum is always included.
                if u32::from(*count) > allowed.min(u32::from(u16::MAX) - 1) {
                    found.insert(person);
                }
            }
        }
        Ok(found)
    }
}
