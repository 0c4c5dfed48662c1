//! Delays the first shards of a new worker, until the coordinators can resolve its address.
//!
//! A pod can register before its DNS record exists. A query for its shards would then put the
//! negative answer into the DNS cache, and the shards would be unreachable until that expires.
//! A replaced pod keeps its name, for which the cache still has the previous address.

use std::{collections::BTreeMap, time::Duration};

use tagma_core::{
    NodeId,
    catalog::{Catalog, Seen},
};
use tokio::time::Instant;

/// When each live worker joined the cluster, or returned to it.
#[derive(Default)]
pub(super) struct WorkerWarmup {
    joined: BTreeMap<NodeId, Instant>,
}

impl WorkerWarmup {
    /// Records when workers join. One that leaves or times out counts as new when it returns.
    pub(super) fn observe(&mut self, seen: &Seen, now: Instant) {
        self.joined
            .retain(|id, _| seen.live.contains(id) && !seen.leaving.contains(id));
        for id in seen.live.difference(&seen.leaving) {
            self.joined.entry(*id).or_insert(now);
        }
    }

    /// Removes new workers without shards from `seen.live`, unless no other worker can take shards.
    /// A worker is new for `time`.
    pub(super) fn withhold(
        &self,
        catalog: &Catalog,
        seen: &mut Seen,
        time: Duration,
        now: Instant,
    ) {
        let is_new = |id: &NodeId| {
            let joined = self.joined.get(id).copied().unwrap_or(now);
            now.duration_since(joined) < time
                && !catalog.shards.values().any(|shard| shard.is_held_by(*id))
        };
        let can_take_shards = |id: &NodeId| {
            let worker = catalog.workers.get(id);
            !seen.leaving.contains(id) && worker.is_some_and(|worker| worker.state.is_member())
        };
        if seen
            .live
            .iter()
            .any(|id| !is_new(id) && can_take_shards(id))
        {
            seen.live.retain(|id| !is_new(id));
        }
    }
}

#[cfg(test)]
mod tests {
    use tagma_core::{
        ShardId,
        catalog::{Assignment, Worker, WorkerState},
    };

    use super::*;

    const TIME: Duration = Duration::from_secs(30);

    fn join(catalog: &mut Catalog, id: u64) {
        let worker = Worker {
            name: format!("w{id}"),
            address: format!("http://w{id}"),
            zone: String::new(),
            capacity: 1,
            state: WorkerState::Member,
        };
        catalog.workers.insert(NodeId(id), worker);
    }

    fn seen(live: &[u64], leaving: &[u64]) -> Seen {
        Seen {
            live: live.iter().copied().map(NodeId).collect(),
            leaving: leaving.iter().copied().map(NodeId).collect(),
            ..Seen::default()
        }
    }

    #[test]
    fn a_worker_that_returns_after_a_crash_or_a_stop_waits_again() {
        let mut catalog = Catalog::default();
        join(&mut catalog, 1);
        join(&mut catalog, 2);
        let start = Instant::now();
        for absence in [seen(&[1], &[]), seen(&[1, 2], &[2])] {
            let mut warmup = WorkerWarmup::default();
            warmup.observe(&seen(&[1, 2], &[]), start);
            warmup.observe(&absence, start + TIME);
            warmup.observe(&seen(&[1, 2], &[]), start + 2 * TIME);
            for (after, is_usable) in [(TIME / 2, false), (TIME, true)] {
                let mut now = seen(&[1, 2], &[]);
                warmup.withhold(&catalog, &mut now, TIME, start + 2 * TIME + after);
                assert_eq!(now.live.contains(&NodeId(2)), is_usable);
            }
        }
    }

    #[test]
    fn a_new_worker_waits_unless_it_is_needed() {
        let (mut catalog, start) = (Catalog::default(), Instant::now());
        let mut warmup = WorkerWarmup::default();
        join(&mut catalog, 1);
        warmup.observe(&seen(&[1], &[]), start);
        join(&mut catalog, 2);
        warmup.observe(&seen(&[1, 2], &[]), start + TIME / 2);
        let usable = |catalog: &Catalog, leaving: &[u64], after: Duration| {
            let mut seen = seen(&[1, 2], leaving);
            warmup.withhold(catalog, &mut seen, TIME, start + after);
            Vec::from_iter(seen.live.iter().map(|id| id.0))
        };
        assert_eq!(usable(&catalog, &[], TIME / 2), [1, 2], "a new cluster");
        assert_eq!(usable(&catalog, &[], TIME), [1]);
        assert_eq!(usable(&catalog, &[1], TIME), [1, 2], "no other worker");
        assert_eq!(usable(&catalog, &[], TIME + TIME / 2), [1, 2]);

        let held = Assignment {
            owner: Some(NodeId(2)),
            ..Assignment::default()
        };
        catalog.shards.insert(ShardId::new(1).expect("valid"), held);
        assert_eq!(usable(&catalog, &[], TIME), [1, 2], "it holds a shard");
    }
}
