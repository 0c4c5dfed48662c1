//! The next placement of shards, as a pure function of the catalog and the workers' liveness.
//!
//! `layout` computes the target placement. This file moves toward it while keeping every shard
//! available: a new holder first opens the shard as a replica, may become the owner once it has
//! caught up, and only then is the old holder dropped. Each step is one log entry.

use std::collections::{BTreeMap, BTreeSet};

use imbl::OrdMap;

use super::{
    layout::lay_out,
    state::Catalog,
    worker::{Assignment, ShardPlacement, Worker},
};
use crate::id::{LogIndex, NodeId, ShardId};

/// What the leader has observed about workers, which the catalog does not record.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Seen {
    /// Workers with a recent heartbeat.
    pub live: BTreeSet<NodeId>,
    /// The live workers that are about to stop.
    pub leaving: BTreeSet<NodeId>,
    /// Live holders that have caught up with their shard, and so can serve and own it.
    pub ready: BTreeSet<(ShardId, NodeId)>,
    /// Live holders that are stalled or far behind another holder. They lose ownership of the shard
    /// if another holder is ready.
    pub stuck: BTreeSet<(ShardId, NodeId)>,
}

/// Places shards. The target layout is slow to compute for thousands of shards, so it is cached
/// until one of its inputs changes.
#[derive(Debug, Default)]
pub struct Placer {
    known: Option<(LayoutInputs, Holders)>,
}

/// The target holders of each shard, owner first.
type Holders = BTreeMap<ShardId, Vec<NodeId>>;

/// What a layout depends on.
#[derive(Debug, PartialEq, Eq)]
struct LayoutInputs {
    /// The number of shards, and the index of the last entry that changed a placement.
    placed: (usize, LogIndex),
    workers: OrdMap<NodeId, Worker>,
    holders_wanted: usize,
    live: BTreeSet<NodeId>,
    leaving: BTreeSet<NodeId>,
}

impl Placer {
    /// The next step of every shard that needs one, sorted by shard. It is empty if no shard can or
    /// must change, or if no worker is live.
    pub fn place(&mut self, catalog: &Catalog, seen: &Seen) -> Vec<ShardPlacement> {
        let layout = self.layout(catalog, seen);
        let steps = catalog.shards.iter().filter_map(|(shard, now)| {
            let wanted = layout.get(shard).map_or(&[][..], Vec::as_slice);
            let (owner, replicas) = step(*shard, now, wanted, seen)?;
            Some(ShardPlacement {
                shard: *shard,
                owner,
                replicas,
                seen: now.since,
            })
        });
        steps.collect()
    }

    /// Whether every shard has exactly the owner and replicas that it should have.
    pub fn is_settled(&mut self, catalog: &Catalog, seen: &Seen) -> bool {
        let layout = self.layout(catalog, seen);
        catalog.shards.iter().all(|(shard, now)| {
            let wanted = layout.get(shard).map_or(&[][..], Vec::as_slice);
            now.owner.is_some()
                && now.owner == wanted.first().copied()
                && now.holders().count() == wanted.len()
                && wanted.iter().all(|worker| now.is_held_by(*worker))
        })
    }

    fn layout(&mut self, catalog: &Catalog, seen: &Seen) -> &Holders {
        let grounds = LayoutInputs::new(catalog, seen);
        self.known.take_if(|(known, _)| *known != grounds);
        let find = || (grounds, lay_out(catalog, seen));
        &self.known.get_or_insert_with(find).1
    }
}

impl LayoutInputs {
    fn new(catalog: &Catalog, seen: &Seen) -> Self {
        let placed = catalog.shards.values().map(|now| now.since).max();
        Self {
            placed: (catalog.shards.len(), placed.unwrap_or_default()),
            workers: catalog.workers.clone(),
            holders_wanted: catalog.holders_wanted(),
            live: seen.live.clone(),
            leaving: seen.leaving.clone(),
        }
    }
}

/// A shard's owner and replicas after the next step; `None` if they stay the same.
fn step(
    shard: ShardId,
    now: &Assignment,
    wanted: &[NodeId],
    seen: &Seen,
) -> Option<(NodeId, Vec<NodeId>)> {
    let is_ready =
        |worker: &NodeId| now.is_held_by(*worker) && seen.ready.contains(&(shard, *worker));
    let lives = |worker: &NodeId| seen.live.contains(worker);
    let holders: Vec<NodeId> = now.holders().filter(lives).collect();
    let first = wanted.first().copied();
    let mut others = wanted.iter().chain(&holders).copied();
    let owner = match now.owner.filter(lives) {
        // Prefer a holder that is ready now; otherwise use the first candidate.
        None => others.clone().find(is_ready).or_else(|| others.next())?,
        Some(owner) if seen.stuck.contains(&(shard, owner)) => {
            others.find(is_ready).unwrap_or(owner)
        }
        // The current owner stays until the target owner is ready.
        Some(owner) => first.filter(is_ready).unwrap_or(owner),
    };
    // Queries may still be in flight to the previous owner, so keep it for one more step.
    let is_settled =
        now.owner == Some(owner) && first == Some(owner) && wanted.iter().all(is_ready);
    let kept = holders
        .iter()
        .filter(|holder| !is_settled || wanted.contains(holder));
    let mut replicas: Vec<NodeId> = Vec::new();
    for worker in kept.chain(wanted) {
        if *worker != owner && !replicas.contains(worker) {
            replicas.push(*worker);
        }
    }
    let is_same = now.owner == Some(owner) && now.replicas == replicas;
    (!is_same).then_some((owner, replicas))
}

#[cfg(test)]
mod tests {
    use super::{super::worker::WorkerState, *};

    #[test]
    fn a_layout_is_found_anew_only_where_something_has_changed_that_it_depends_on() {
        let shard = ShardId::new(1).expect("a shard");
        let worker = Worker {
            name: "w".to_owned(),
            address: "http://w".to_owned(),
            zone: String::new(),
            capacity: 1,
            state: WorkerState::Member,
        };
        let mut catalog = Catalog::default();
        catalog.workers.insert(NodeId(1), worker.clone());
        catalog.shards.insert(shard, Assignment::default());
        let mut seen = Seen {
            live: BTreeSet::from([NodeId(1), NodeId(2)]),
            ..Seen::default()
        };
        let mut placer = Placer::default();
        assert_eq!(placer.layout(&catalog, &seen)[&shard], [NodeId(1)]);

        // Tamper with the cached layout, to show that it is not recomputed.
        let (_, known) = placer.known.as_mut().expect("known");
        known.clear();
        catalog.applied = LogIndex(7);
        seen.ready.insert((shard, NodeId(1)));
        assert!(placer.layout(&catalog, &seen).is_empty());

        catalog.workers.insert(NodeId(2), worker);
        catalog.replication = 2;
        let both = [NodeId(1), NodeId(2)];
        assert_eq!(placer.layout(&catalog, &seen)[&shard], both);
        seen.leaving.insert(NodeId(1));
        assert_eq!(placer.layout(&catalog, &seen)[&shard], [NodeId(2)]);
    }
}
