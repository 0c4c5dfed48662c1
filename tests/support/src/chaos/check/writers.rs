//! Checks that a shard has only one owner under each of its epochs.

use std::collections::BTreeSet;

use super::violation::Violation;
use crate::chaos::history::Reign;

/// Finds the epochs under which two workers acquired the same shard.
pub fn two_writers(reigns: &BTreeSet<Reign>) -> Vec<Violation> {
    let neighbours = reigns.iter().zip(reigns.iter().skip(1));
    neighbours
        .filter(|(one, other)| (one.shard, one.epoch) == (other.shard, other.epoch))
        .map(|(one, other)| Violation::TwoWriters(other.clone(), one.worker.clone()))
        .collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn reign((shard, epoch, worker): (u32, u64, &str)) -> Reign {
        let worker = worker.to_owned();
        Reign {
            shard,
            epoch,
            worker,
        }
    }

    #[test]
    fn an_epoch_of_two_workers_is_found_among_those_of_one() {
        let apart = [(1, 1, "w1"), (1, 2, "w2"), (2, 2, "w1"), (1, 3, "w1")];
        let mut reigns = BTreeSet::from(apart.map(reign));
        assert_eq!(two_writers(&reigns), []);
        let usurper = reign((1, 2, "w3"));
        reigns.insert(usurper.clone());
        let found = Violation::TwoWriters(usurper, "w2".to_owned());
        assert_eq!(two_writers(&reigns), [found]);
    }
}
