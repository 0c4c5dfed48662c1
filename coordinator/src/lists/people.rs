//! `ListPeople`: the people of a list, split into a part that workers cache and one sent inline.

use tagma_core::{LogIndex, OneId, id::PeopleList, segment::Predicate};

/// The largest list whose people are sent inline with each query. Workers cache larger ones.
const SAID_MAX: usize = 10_000;

/// Maximum people in one message to a worker. Each takes at most three bytes.
const PER_MESSAGE: usize = 16_000_000;

/// A set of people that workers cache under a name. A name always refers to the same set.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct HeldPeople {
    pub(crate) name: String,
    pub(crate) people: PeopleList,
}

/// The people that a list resolves to at an index.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(crate) struct ListPeople {
    /// The parts that workers cache: nearly all people of a large list, and none of a small one.
    pub(crate) held: Vec<HeldPeople>,
    /// The remaining people, which are sent inline with each query.
    pub(crate) said: PeopleList,
}

impl ListPeople {
    /// Splits the `people` that the list object `key` resolves to at `index`. The key and the index
    /// determine the people, so the parts have the same names on every node.
    pub(crate) fn new(key: &str, index: LogIndex, people: PeopleList) -> Self {
        if people.len() <= SAID_MAX {
            return Self {
                held: Vec::new(),
                said: people,
            };
        }
        let part = |(number, part): (usize, &[OneId])| HeldPeople {
            name: format!("{key}@{index}/{number}"),
            // The only part shares the list instead of copying it.
            people: if part.len() == people.len() {
                people.clone()
            } else {
                PeopleList::new(part.iter().copied())
            },
        };
        let parts = people.as_slice().chunks(PER_MESSAGE).enumerate();
        Self {
            held: parts.map(part).collect(),
            said: PeopleList::default(),
        }
    }

    /// Splits an arbitrary set. Workers cache a large one under a digest of its content.
    pub(crate) fn of(people: PeopleList) -> Self {
        let key = format!("people/{}", blake3::hash(&people.encode()).to_hex());
        Self::new(&key, LogIndex::ZERO, people)
    }

    pub(crate) fn contains(&self, person: OneId) -> bool {
        self.said.contains(person) || self.held.iter().any(|part| part.people.contains(person))
    }

    /// All people of the list, cached and inline, in no particular order.
    pub(crate) fn iter(&self) -> impl Iterator<Item = OneId> + '_ {
        let held = self.held.iter().flat_map(|part| part.people.iter());
        held.chain(self.said.iter())
    }

    /// Adds people who joined the list later to the inline part.
    #[must_use]
    pub(super) fn and(&self, later: &PeopleList) -> Self {
        let said = match later.is_empty() {
            true => self.said.clone(),
            false => PeopleList::new(self.said.iter().chain(later.iter())),
        };
        Self {
            held: self.held.clone(),
            said,
        }
    }

    /// A predicate for the list that refers to the cached parts by name.
    pub(crate) fn predicate(&self) -> Predicate {
        let held = self.held.iter();
        self.either(held.map(|held| Predicate::Held(held.name.clone())))
    }

    /// A predicate for the list that has all people inline.
    pub(crate) fn said_predicate(&self) -> Predicate {
        let held = self.held.iter();
        self.either(held.map(|held| Predicate::People(held.people.clone())))
    }

    fn either(&self, held: impl Iterator<Item = Predicate>) -> Predicate {
        let mut parts: Vec<Predicate> = held.collect();
        if parts.is_empty() || !self.said.is_empty() {
            parts.push(Predicate::People(self.said.clone()));
        }
        match parts.len() {
            1 => parts.swap_remove(0),
            _ => Predicate::Or(parts),
        }
    }
}

#[cfg(test)]
mod tests {
    use tagma_core::ShardId;

    use super::*;

    fn people(ordinals: std::ops::Range<u32>) -> PeopleList {
        let shard = ShardId::new(1).expect("a shard");
        PeopleList::new(ordinals.map(|ordinal| OneId::new(shard, ordinal)))
    }

    #[test]
    fn few_people_are_said_and_many_are_held() {
        let few = ListPeople::new("a", LogIndex(7), people(0..3));
        assert_eq!(few.predicate(), Predicate::People(people(0..3)));
        assert_eq!(few.and(&people(3..5)).said, people(0..5));
        let many = ListPeople::new("a", LogIndex(7), people(0..20_000));
        let held = Predicate::Held("a@7/0".to_owned());
        assert_eq!(many.predicate(), held);
        assert_eq!(many.said_predicate(), Predicate::People(people(0..20_000)));
        let later = many.and(&people(20_000..20_001));
        let said = Predicate::People(people(20_000..20_001));
        assert_eq!(later.predicate(), Predicate::Or(vec![held, said]));
    }
}
