//! Resolves a small `top()` of a tag in one round: workers return their top people, not counts.

use std::cmp::Reverse;

use serde::{Deserialize, Serialize};

use super::{Amount, KeyCuts, Order, Selection};
use crate::{
    id::{OneId, PeopleList},
    segment::plan::{NodeKind, Predicate},
};

/// The maximum `n` of a `top()` that a [`Ranking`] resolves. The chosen people are listed in the
/// plan, so a larger selection is cheaper as a threshold.
const RANKED_MAX: u32 = 32_768;

/// The first people of some shards, by descending key and then ascending OneID.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Ranking {
    limit: u32,
    people: Vec<(i64, OneId)>,
}

impl Ranking {
    /// The first `limit` of `people`, which are (key, person) in any order.
    pub fn new(limit: u32, mut people: Vec<(i64, OneId)>) -> Self {
        people.sort_by_key(|(key, person)| (Reverse(*key), *person));
        people.truncate(limit as usize);
        Self { limit, people }
    }

    /// Merges two rankings, which must have no person in common.
    #[must_use]
    pub fn merged(mut self, mut other: Self) -> Self {
        self.people.append(&mut other.people);
        Self::new(self.limit, self.people)
    }
}

impl Selection {
    /// The keys to request for a [`Ranking`] of the people in [`Self::within`]; `None` if this
    /// selection needs a [`super::Decision`].
    pub fn ranking_keys(&self) -> Option<KeyCuts> {
        let (Order::Greatest(value), Amount::People(limit)) = (&self.by, self.amount) else {
            return None;
        };
        let limit = u32::try_from(limit).ok()?;
        (limit <= RANKED_MAX && matches!(value.kind, NodeKind::Tag(_))).then(|| KeyCuts {
            ranked: Some(limit),
            ..KeyCuts::new(self.by.key(), Vec::new())
        })
    }

    /// The chosen people, given the ranking of all shards.
    pub fn chosen(&self, ranking: &Ranking) -> Predicate {
        let people = ranking.people.iter().map(|(_, person)| *person);
        let people = Predicate::People(PeopleList::new(people));
        match &self.within {
            Predicate::All => people,
            // The intersection changes no member, but keeps the warnings about unknown values in
            // `within`.
            within => Predicate::And(vec![within.clone(), people]),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{ShardId, insight::Tally};

    #[test]
    fn a_ranking_needs_every_worker_that_has_people() {
        let person = |shard| OneId::new(ShardId::new(shard).expect("a shard"), 0);
        let tally = |people: Option<Vec<(i64, OneId)>>| Tally {
            sizes: vec![2, 2],
            ranking: people.map(|people| Ranking::new(2, people)),
            ..Tally::default()
        };
        let mut all = tally(Some(vec![(5, person(3)), (9, person(4))]));
        all.add(Tally::default());
        all.add(tally(Some(vec![(5, person(2)), (1, person(1))])));
        let first = Ranking::new(2, vec![(9, person(4)), (5, person(2))]);
        assert_eq!(all.ranking, Some(first));
        all.add(tally(None));
        all.add(tally(Some(Vec::new())));
        assert_eq!(all.ranking, None, "an older worker returned none");
    }
}
