//! Shard placement: the final layout, and that every shard is served at each step toward it.

use std::collections::{BTreeMap, BTreeSet};

use proptest::prelude::*;

use super::*;

/// An upper bound on the steps in which a placement converges.
const STEPS_MAX: usize = 64;

/// A cluster whose workers follow each placement immediately.
struct Cluster {
    log: Log,
    live: BTreeSet<NodeId>,
    placer: Placer,
}

/// The next placement steps, as a placer without a cached layout computes them.
fn place(catalog: &Catalog, seen: &Seen) -> Vec<ShardPlacement> {
    Placer::default().place(catalog, seen)
}

impl Cluster {
    /// A cluster with this many shards and no workers.
    fn new(shards: u16) -> Self {
        let mut log = Log {
            catalog: Catalog::default(),
            index: 0,
        };
        log.apply(Command::CreateCluster(CreateCluster {
            cluster_id: "c".into(),
            shard_count: shards,
            key_fingerprint: "f".into(),
            zone: "UTC".into(),
            is_zone_chosen: false,
        }));
        Self {
            log,
            live: BTreeSet::new(),
            placer: Placer::default(),
        }
    }

    fn add(&mut self, zone: &str, capacity: u32) -> NodeId {
        let name = format!("w{}", self.log.catalog.workers.len() + 1);
        match self.log.apply(register(&name, zone, capacity)) {
            Outcome::Worker(id) => {
                self.live.insert(id);
                id
            }
            other => panic!("{other:?}"),
        }
    }

    fn drain(&mut self, worker: NodeId, draining: bool) {
        let command = Command::DrainWorker { worker, draining };
        assert_eq!(self.log.apply(command), Outcome::Done);
    }

    fn replicate(&mut self, holders: u16) {
        self.log.apply(Command::SetReplication { holders });
    }

    /// The leader's observations if every live holder has caught up.
    fn seen(&self) -> Seen {
        let shards = self.log.catalog.shards.iter();
        let holders = shards.flat_map(|(shard, now)| now.holders().map(|id| (*shard, id)));
        Seen {
            live: self.live.clone(),
            leaving: BTreeSet::new(),
            ready: holders.filter(|(_, id)| self.live.contains(id)).collect(),
            stuck: BTreeSet::new(),
        }
    }

    /// Applies steps until none is left. Returns how often a worker had to open a new shard.
    fn settle(&mut self) -> usize {
        let mut opened = 0;
        for _ in 0..STEPS_MAX {
            let seen = self.seen();
            let placements = self.placer.place(&self.log.catalog, &seen);
            let anew = place(&self.log.catalog, &seen);
            assert_eq!(placements, anew, "what is remembered is out of date");
            if placements.is_empty() {
                return opened;
            }
            let before = self.holders();
            self.log.apply(Command::PlaceShards { placements });
            for (shard, now) in self.holders() {
                let known = &before[&shard];
                opened += now.difference(known).count();
                let answered = known.iter().any(|id| self.live.contains(id));
                let answers = now.iter().any(|id| seen.ready.contains(&(shard, *id)));
                assert!(answers || !answered, "nobody answers for shard {shard}");
            }
        }
        panic!("it never comes to rest: {:?}", self.holders());
    }

    fn holders(&self) -> BTreeMap<ShardId, BTreeSet<NodeId>> {
        let shards = self.log.catalog.shards.iter();
        let holders = shards.map(|(shard, now)| (*shard, now.holders().collect()));
        holders.collect()
    }

    /// The live workers that are not draining.
    fn takers(&self) -> BTreeMap<NodeId, &Worker> {
        let workers = self.log.catalog.workers.iter();
        let takers = workers.filter(|(id, w)| self.live.contains(*id) && w.state.is_member());
        takers.map(|(id, worker)| (*id, worker)).collect()
    }

    /// The number of shards that each eligible worker holds, ascending.
    fn loads(&self) -> Vec<usize> {
        let holders = self.holders();
        let held = |id: &NodeId| holders.values().filter(|h| h.contains(id)).count();
        let mut loads: Vec<usize> = self.takers().keys().map(held).collect();
        loads.sort_unstable();
        loads
    }

    /// The number of shards that each eligible worker owns, ascending.
    fn owned(&self) -> Vec<usize> {
        let shards = &self.log.catalog.shards;
        let owned = |id: &NodeId| shards.values().filter(|now| now.owner == Some(*id)).count();
        let mut loads: Vec<usize> = self.takers().keys().map(owned).collect();
        loads.sort_unstable();
        loads
    }

    /// Checks the invariants of a cluster whose placement has converged.
    fn check(&self) {
        let takers = self.takers();
        if takers.is_empty() {
            return;
        }
        let wanted = self.log.catalog.holders_wanted().min(takers.len());
        let zones: BTreeSet<&str> = takers.values().map(|w| w.zone.as_str()).collect();
        for (shard, holders) in self.holders() {
            assert_eq!(holders.len(), wanted, "holders of shard {shard}");
            let apart: Option<BTreeSet<&str>> = holders
                .iter()
                .map(|id| takers.get(id).map(|worker| worker.zone.as_str()))
                .collect();
            let apart = apart.expect("held by takers alone");
            assert_eq!(
                apart.len(),
                wanted.min(zones.len()),
                "zones of shard {shard}"
            );
        }
    }
}

#[test]
fn old_and_added_shards_are_both_spread_over_new_workers() {
    for shards_come_first in [true, false] {
        let mut cluster = Cluster::new(4);
        cluster.add("", 1);
        cluster.settle();
        cluster.log.apply(added_shards::declare(12));
        cluster
            .log
            .apply(added_shards::add(1, &Vec::from_iter(5..=12), 0));
        if shards_come_first {
            cluster.settle();
        }
        for _ in 0..3 {
            cluster.add("", 1);
        }
        cluster.settle();
        assert_eq!(cluster.loads(), [3; 4]);
        let of_old = BTreeSet::from_iter(cluster.holders().into_values().take(4));
        assert_eq!(of_old.len(), 4, "{:?}", cluster.holders());
    }
}

#[test]
fn shards_stay_where_their_owner_lives() {
    let mut cluster = Cluster::new(8);
    let first = cluster.add("", 1);
    cluster.settle();
    assert_eq!(cluster.loads(), [8]);
    cluster.add("", 1);
    assert_eq!(cluster.settle(), 4, "its share, and no more");
    assert_eq!(cluster.loads(), [4, 4]);
    cluster.add("", 1);
    assert_eq!(cluster.settle(), 2);
    assert_eq!(cluster.loads(), [2, 3, 3]);
    cluster.live.remove(&first);
    let held = cluster.holders();
    let lost = held.values().filter(|h| h.contains(&first)).count();
    assert_eq!(cluster.settle(), lost, "only what has lost its owner");
    assert_eq!(cluster.loads(), [4, 4]);
    assert!(place(&cluster.log.catalog, &Seen::default()).is_empty());
}

#[test]
fn a_dead_owner_is_followed_by_a_replica_that_has_caught_up() {
    let mut cluster = Cluster::new(6);
    cluster.replicate(2);
    for _ in 0..3 {
        cluster.add("", 1);
    }
    cluster.settle();
    assert_eq!((cluster.loads(), cluster.owned()), (vec![4; 3], vec![2; 3]));
    let before = cluster.holders();
    cluster.live.remove(&NodeId(1));
    for step in place(&cluster.log.catalog, &cluster.seen()) {
        assert_ne!(step.owner, NodeId(1));
        assert!(before[&step.shard].contains(&step.owner), "it has it open");
    }
}

#[test]
fn an_owner_that_stands_still_makes_way_for_a_replica_that_has_caught_up() {
    let mut cluster = Cluster::new(1);
    cluster.replicate(2);
    cluster.add("", 1);
    cluster.add("", 1);
    cluster.settle();
    let owner = cluster.log.catalog.shards[&shard(1)].owner;
    let owner = owner.expect("an owner");
    let mut seen = cluster.seen();
    seen.ready.remove(&(shard(1), owner));
    let steps = place(&cluster.log.catalog, &seen);
    assert!(steps.is_empty(), "it may be a moment behind: {steps:?}");
    seen.stuck.insert((shard(1), owner));
    let placements = place(&cluster.log.catalog, &seen);
    assert_eq!(placements.len(), 1);
    assert_ne!(placements[0].owner, owner);
    assert_eq!(placements[0].replicas, [owner]);
    cluster.log.apply(Command::PlaceShards { placements });
    let steps = place(&cluster.log.catalog, &seen);
    assert!(steps.is_empty(), "it stays with the next one: {steps:?}");
    seen.ready.clear();
    seen.stuck = cluster.seen().ready;
    let steps = place(&cluster.log.catalog, &seen);
    assert!(steps.is_empty(), "nobody else can: {steps:?}");
}

#[test]
fn a_shard_moves_in_three_steps() {
    let mut cluster = Cluster::new(1);
    let (old, new) = (cluster.add("", 1), cluster.add("", 1));
    cluster.live.remove(&new);
    cluster.settle();
    cluster.live.insert(new);
    cluster.drain(old, true);
    let mut steps = Vec::new();
    let mut seen = cluster.seen();
    loop {
        let placements = place(&cluster.log.catalog, &seen);
        let Some(step) = placements.first().cloned() else {
            break;
        };
        steps.push((step.owner, step.replicas));
        cluster.log.apply(Command::PlaceShards { placements });
        if steps.len() == 1 {
            let early = place(&cluster.log.catalog, &seen);
            assert!(early.is_empty(), "the new one has not caught up");
        }
        seen = cluster.seen();
    }
    assert_eq!(steps, [(old, vec![new]), (new, vec![old]), (new, vec![])]);
}

#[test]
fn capacity_decides_how_many_shards_a_worker_takes() {
    let mut cluster = Cluster::new(24);
    cluster.add("", 1);
    cluster.add("", 2);
    cluster.add("", 3);
    cluster.settle();
    assert_eq!(cluster.loads(), [4, 8, 12]);
}

#[test]
fn a_worker_about_to_stop_loses_its_shards_unless_nobody_else_takes_them() {
    let mut cluster = Cluster::new(2);
    let only = cluster.add("", 1);
    cluster.settle();
    let leaving = |cluster: &Cluster| Seen {
        leaving: BTreeSet::from([only]),
        ..cluster.seen()
    };
    assert!(place(&cluster.log.catalog, &leaving(&cluster)).is_empty());
    let other = cluster.add("", 1);
    let steps = place(&cluster.log.catalog, &leaving(&cluster));
    assert_eq!(steps.len(), 2);
    assert!(steps.iter().all(|step| step.replicas == [other]));
}

#[derive(Debug, Clone)]
enum Change {
    Add { zone: u8, capacity: u32 },
    Kill(usize),
    Revive(usize),
    Drain(usize, bool),
    Replicate(u16),
}

fn change() -> impl Strategy<Value = Change> {
    prop_oneof![
        3 => (0u8..3, 1u32..4).prop_map(|(zone, capacity)| Change::Add { zone, capacity }),
        2 => any::<usize>().prop_map(Change::Kill),
        1 => any::<usize>().prop_map(Change::Revive),
        2 => (any::<usize>(), any::<bool>()).prop_map(|(at, on)| Change::Drain(at, on)),
        1 => (1u16..4).prop_map(Change::Replicate),
    ]
}

proptest! {
    #[test]
    fn shards_come_to_rest_apart_and_somebody_always_answers(
        shards in 1u16..40,
        changes in prop::collection::vec(change(), 1..12),
    ) {
        let mut cluster = Cluster::new(shards);
        cluster.add("z0", 1);
        for change in changes {
            let worker = |at: usize| NodeId((at % cluster.log.catalog.workers.len()) as u64 + 1);
            match change {
                Change::Add { zone, capacity } => {
                    cluster.add(&format!("z{zone}"), capacity);
                }
                Change::Kill(at) => {
                    let worker = worker(at);
                    cluster.live.remove(&worker);
                }
                Change::Revive(at) => {
                    let worker = worker(at);
                    cluster.live.insert(worker);
                }
                Change::Drain(at, draining) => {
                    let worker = worker(at);
                    cluster.drain(worker, draining);
                }
                Change::Replicate(holders) => cluster.replicate(holders),
            }
            cluster.settle();
            cluster.check();
        }
    }

    #[test]
    fn equal_workers_hold_equally_many(
        shards in 1u16..64,
        workers in 1usize..9,
        holders in 1u16..4,
    ) {
        let mut cluster = Cluster::new(shards);
        cluster.replicate(holders);
        for _ in 0..workers {
            cluster.add("", 1);
            cluster.settle();
            let loads = cluster.loads();
            prop_assert!(loads[loads.len() - 1] - loads[0] <= 1, "{loads:?}");
        }
    }
}
