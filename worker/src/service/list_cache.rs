//! Caches lists of people that are too large to include in each query. Coordinators send them
//! separately, before the query.

use tagma_cache::WeightedCache;
use tagma_core::id::PeopleList;
use tagma_core::segment::Predicate;

use super::Service;
use super::error::{Error, Result};

/// Lists of people, by the names that plans use for them. A list that was not used recently may be
/// evicted, and the coordinator then sends it again.
pub struct HeldPeople(WeightedCache<String, PeopleList>);

impl HeldPeople {
    /// An empty cache of `bytes`, at 8 bytes per person.
    pub(crate) fn new(bytes: usize) -> Self {
        Self(WeightedCache::new(bytes))
    }

    /// Replaces each reference to a list in `sets` with the list's people.
    ///
    /// # Errors
    /// [`Error::PeopleMissing`] if a list is not cached.
    pub(super) fn put_into(&self, mut sets: Vec<Predicate>) -> Result<Vec<Predicate>> {
        while let Some(name) = sets.iter().find_map(Predicate::held).map(str::to_owned) {
            let people = self.0.get(&name).ok_or(Error::PeopleMissing)?;
            let people = Predicate::People(people);
            for set in &mut sets {
                *set = set.with_held(&name, &people);
            }
        }
        Ok(sets)
    }
}

impl Service {
    /// Caches a list of people under `name`, for later queries.
    ///
    /// # Errors
    /// [`Error::Cluster`], or [`Error::Request`] if `people` cannot be decoded.
    pub fn hold_people(&self, cluster_id: &str, name: String, people: &[u8]) -> Result<()> {
        self.check_cluster(cluster_id)?;
        let people = PeopleList::decode(people);
        let people = people.ok_or(Error::Request("the list of people cannot be decoded"))?;
        // A list that is not cached cannot be queried, so an oversized one evicts all others.
        let bytes = size_of_val(people.as_slice()).min(self.people.0.limit());
        self.people.0.insert(name, people, bytes);
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use tagma_core::{ErrorKind, OneId, ShardId};

    use super::*;

    #[test]
    fn names_become_people_and_unknown_ones_are_asked_for() {
        let shard = ShardId::new(1).expect("a shard");
        let people = PeopleList::new((0..3).map(|ordinal| OneId::new(shard, ordinal)));
        let held = HeldPeople::new(1_024);
        let name = |name: &str| Predicate::Held(name.to_owned());
        let sets = || vec![Predicate::Not(Box::new(name("a"))), name("a")];
        let error = held.put_into(sets()).expect_err("nobody was told");
        assert_eq!(error.kind(), ErrorKind::Unavailable);
        held.0.insert("a".to_owned(), people.clone(), 24);
        let people = Predicate::People(people);
        let expected = vec![Predicate::Not(Box::new(people.clone())), people];
        assert_eq!(held.put_into(sets()).expect("known"), expected);
    }
}
