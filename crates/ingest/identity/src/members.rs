//! Differences between the members of a segment at two log indexes.

use tagma_core::{LogIndex, OneId};

use crate::forest::Forest;

/// The elements of `people` that are not in `others`. Both must be ascending.
pub fn without(people: &[OneId], others: &[OneId]) -> Vec<OneId> {
    let mut others = others.iter().peekable();
    let mut alone = Vec::new();
    for person in people {
        while others.next_if(|other| *other < person).is_some() {}
        if others.peek() != Some(&person) {
            alone.push(*person);
        }
    }
    alone
}

/// The members in `next` that are not in `last`, except those that result from a merge or an
/// unmerge of an earlier member. Both sets must be ascending.
pub fn newcomers(
    forest: &Forest,
    (last, last_index): (&[OneId], LogIndex),
    (next, next_index): (&[OneId], LogIndex),
) -> Vec<OneId> {
    let survivors = last.iter().filter_map(|member| {
        Some(forest.alias_at(*member, next_index)).filter(|survivor| survivor != member)
    });
    let mut survivors: Vec<OneId> = survivors.collect();
    survivors.sort_unstable();
    let is_new = |member: &OneId| {
        let earlier = forest.alias_at(*member, last_index);
        last.binary_search(&earlier).is_err() && survivors.binary_search(member).is_err()
    };
    next.iter().copied().filter(is_new).collect()
}

#[cfg(test)]
mod tests {
    use tagma_core::ShardId;

    use super::*;
    use crate::forest::{Evidence, ForestChange};

    #[test]
    fn who_is_only_in_one_of_two_is_found() {
        let shard = ShardId::new(1).expect("a shard");
        let people = |ordinals: &[u32]| -> Vec<OneId> {
            let people = ordinals.iter();
            people.map(|ordinal| OneId::new(shard, *ordinal)).collect()
        };
        let (a, b) = (people(&[1, 2, 5, 9]), people(&[0, 2, 4, 5, 7]));
        assert_eq!(without(&a, &b), people(&[1, 9]));
        assert_eq!(without(&b, &a), people(&[0, 4, 7]));
        assert_eq!((without(&a, &[]), without(&[], &a)), (a, Vec::new()));
    }

    #[test]
    fn the_survivor_of_an_earlier_member_is_no_newcomer() {
        let shard = ShardId::new(1).expect("a shard");
        let [survivor, loser, stays, enters] = [0, 1, 2, 3].map(|n| OneId::new(shard, n));
        let decided = ForestChange::Decided {
            loser,
            survivor,
            evidence: Evidence::default(),
        };
        let mut forest = Forest::default();
        forest.apply(decided, LogIndex(6)).expect("two people");
        let landed = ForestChange::Landed { loser };
        forest.apply(landed, LogIndex(7)).expect("decided");
        let (last, next) = ([loser, stays], [survivor, stays, enters]);
        let found = newcomers(&forest, (&last, LogIndex(5)), (&next, LogIndex(8)));
        assert_eq!(found, [enters]);
    }
}
