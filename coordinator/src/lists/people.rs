//! `ListPeople`: the people of a list, in the parts in which workers are asked about them.

use tagma_core::{LogIndex, OneId, id::PeopleList, segment::Predicate};

/// People of a list up to whom a question says who they are. Workers keep those of larger ones.
const SAID_MAX: usize = 10_000;

/// People in one message to a worker: three bytes each at most.
const PER_MESSAGE: usize = 16_000_000;

/// People whom workers keep under a name, which never means anybody else.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct HeldPeople {
    pub(crate) name: String,
    pub(crate) people: PeopleList,
}

/// The people whom a list means at an index.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(crate) struct ListPeople {
    /// Nearly all, where they are many.
    pub(crate) held: Vec<HeldPeople>,
    /// The others.
    pub(crate) said: PeopleList,
}

impl ListPeople {
    /// Those whom the entries of the object `key` meant at `index`. Both decide who they are, so
    /// the names are the same on every node.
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

    /// Any people. Workers keep a large set under a digest of its content.
    pub(crate) fn of(people: PeopleList) -> Self {
        let key = format!("people/{}", blake3::hash(&people.encode()).to_hex());
        Self::new(&key, LogIndex::ZERO, people)
    }

    pub(crate) fn contains(&self, person: OneId) -> bool {
        self.said.contains(person) || self.held.iter().any(|part| part.people.contains(person))
    }

    /// All of them, in no order.
    pub(crate) fn iter(&self) -> impl Iterator<Item = OneId> + '_ {
        let held = self.held.iter().flat_map(|part| part.people.iter());
        held.chain(self.said.iter())
    }

    /// With people who came in later.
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

    /// The set for workers that keep people.
    pub(crate) fn predicate(&self) -> Predicate {
        let held = self.held.iter();
        self.either(held.map(|held| Predicate::Held(held.name.clone())))
    }

    /// The set with everybody said.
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
