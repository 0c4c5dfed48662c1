//! Determines the members of a selection through rounds of counting on all shards.

use super::{
    place::{Key, KeyCuts, Selection},
    search::{Border, Search},
};
use crate::{
    id::{OneId, ShardId},
    limits::SHARDS_MAX,
    order_statistics::Span,
    segment::plan::Predicate,
};

/// The state of resolving a selection into an ordinary set.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Decision {
    selection: Selection,
    stage: Stage,
}

#[derive(Debug, Clone, PartialEq, Eq)]
enum Stage {
    /// Searching for the key of the last selected person.
    Keys(Search),
    /// Breaking the tie by OneID among the people who have that key.
    Equals {
        /// The people who rank before the tied ones.
        before: Predicate,
        equals: Predicate,
        /// How many of the tied people are selected.
        chosen: u64,
        search: Search,
    },
    Done(Predicate),
}

/// The next step of a decision: another count, or its result.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Next {
    /// Count this set's people per key range on all shards, then call [`Decision::take`].
    Count(Predicate, KeyCuts),
    /// The selected people.
    Chosen(Predicate),
}

impl Decision {
    /// Starts a decision. `selection.within` must contain no unresolved selection.
    pub fn new(selection: Selection) -> Self {
        Self {
            stage: Stage::Keys(selection.by.search()),
            selection,
        }
    }

    /// What to do next.
    pub fn next(&self) -> Next {
        let within = |set: &Predicate| match &self.selection.within {
            Predicate::All => set.clone(),
            within => Predicate::And(vec![within.clone(), set.clone()]),
        };
        let cuts = |search: &Search| search.cuts().to_vec();
        match &self.stage {
            Stage::Keys(search) => {
                let key = self.selection.by.key();
                let cuts = cuts(search);
                Next::Count(self.selection.within.clone(), KeyCuts::new(key, cuts))
            }
            Stage::Equals { equals, search, .. } => {
                let (key, cuts) = (Key::OneId, cuts(search));
                Next::Count(within(equals), KeyCuts::new(key, cuts))
            }
            Stage::Done(people) => Next::Chosen(within(people)),
        }
    }

    /// Advances the search with the number of people in each key range, summed over all shards.
    pub fn take(&mut self, people: &[u64]) {
        let next = match &mut self.stage {
            Stage::Keys(search) => keys(&self.selection, search, people),
            Stage::Equals {
                before,
                equals,
                chosen,
                search,
            } => search.take(people, *chosen).map(|border| {
                let (Border::Before(end) | Border::Among { key: end, .. }) = border;
                let end = i64::try_from(end).unwrap_or(i64::MAX);
                let equals = Predicate::And(vec![equals.clone(), Predicate::Below(end)]);
                Stage::Done(Predicate::Or(vec![before.clone(), equals]))
            }),
            Stage::Done(_) => None,
        };
        if let Some(next) = next {
            self.stage = next;
        }
    }
}

fn keys(selection: &Selection, search: &mut Search, people: &[u64]) -> Option<Stage> {
    let by = &selection.by;
    let all = people.iter().sum();
    let chosen = selection.amount.of(all);
    if chosen == all {
        return Some(Stage::Done(by.placed()));
    }
    let greatest_first = matches!(by, super::Order::Greatest(_));
    let place = if greatest_first { all - chosen } else { chosen };
    Some(match search.take(people, place)? {
        Border::Before(key) => Stage::Done(by.first_half(key)),
        Border::Among {
            key,
            smaller,
            through,
        } => Stage::Equals {
            before: by.before(key),
            equals: by.at(key),
            chosen: match greatest_first {
                true => through - place,
                false => place - smaller,
            },
            search: Search::within(one_ids()),
        },
    })
}

fn one_ids() -> Span {
    let id = |shard, ordinal| {
        let id = ShardId::new(shard).map(|shard| OneId::new(shard, ordinal));
        id.map_or(0, OneId::get).into()
    };
    Span {
        low: id(1, 0),
        high: id(SHARDS_MAX, u32::MAX),
    }
}
