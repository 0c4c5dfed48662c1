//! `Layout`: the target placement of shards on the eligible workers.
//!
//! It starts from the current placement, and changes it only if a holder is missing, if two holders
//! share a zone while another zone has none, or if a worker has more than its share. So no shard
//! moves needlessly, and a balanced cluster stays unchanged.
//!
//! Shards that were added together are a *generation*. They have the same size, and those of
//! different generations may not, so each choice prefers to spread a generation evenly.

use std::{
    cmp::Reverse,
    collections::{BTreeMap, BTreeSet},
};

use super::{placement::Seen, state::Catalog};
use crate::id::{LogIndex, NodeId, ShardId};

/// A worker that is eligible for shards, and its planned load.
#[derive(Debug)]
struct Taker<'a> {
    zone: &'a str,
    capacity: u32,
    /// The number of shards that it will hold.
    held: usize,
    /// The number of shards that it will hold, by the index of the entry that added them.
    generations: BTreeMap<LogIndex, usize>,
    /// The number of shards that it will own.
    owned: usize,
}

/// The target holders of each shard, owner first. Only live workers that are not leaving are used.
pub(super) fn lay_out(catalog: &Catalog, seen: &Seen) -> BTreeMap<ShardId, Vec<NodeId>> {
    Layout::new(catalog, seen).shards
}

/// The target holders of each shard.
#[derive(Debug)]
struct Layout<'a> {
    catalog: &'a Catalog,
    takers: BTreeMap<NodeId, Taker<'a>>,
    /// The holders of each shard, owner first.
    shards: BTreeMap<ShardId, Vec<NodeId>>,
}

impl<'a> Layout<'a> {
    /// Computes the layout for the live workers that are not leaving.
    fn new(catalog: &'a Catalog, seen: &Seen) -> Self {
        let stays = |id: &NodeId| seen.live.contains(id) && !seen.leaving.contains(id);
        let takers = catalog.workers.iter();
        let takers = takers.filter(|(id, worker)| worker.state.is_member() && stays(id));
        let takers = takers.map(|(id, worker)| {
            let taker = Taker {
                zone: &worker.zone,
                capacity: worker.capacity.max(1),
                held: 0,
                generations: BTreeMap::new(),
                owned: 0,
            };
            (*id, taker)
        });
        let mut layout = Self {
            catalog,
            takers: takers.collect(),
            shards: BTreeMap::new(),
        };
        layout.fill(catalog.holders_wanted().min(layout.takers.len()));
        layout.spread();
        while let Some((shard, from, to)) = layout.relief() {
            layout.exchange(shard, from, to);
        }
        layout.share_ownership();
        layout
    }

    /// The target holders of a shard, owner first; empty if no worker is eligible.
    fn holders(&self, shard: ShardId) -> &[NodeId] {
        self.shards.get(&shard).map_or(&[], Vec::as_slice)
    }

    /// Keeps each shard's eligible holders, and adds more until it has `wanted` of them.
    fn fill(&mut self, wanted: usize) {
        let catalog = self.catalog;
        for (shard, now) in &catalog.shards {
            let stay = now.holders().filter(|id| self.takers.contains_key(id));
            let stay: Vec<NodeId> = stay.take(wanted).collect();
            for holder in &stay {
                self.count(*shard, *holder, 1);
            }
            self.shards.insert(*shard, stay);
        }
        let shards: Vec<ShardId> = self.shards.keys().copied().collect();
        for shard in shards {
            while self.holders(shard).len() < wanted {
                let Some(holder) = self.next_holder(shard, |_| true) else {
                    break;
                };
                self.count(shard, holder, 1);
                self.shards.entry(shard).or_default().push(holder);
            }
        }
    }

    /// The best additional holder of a shard among the zones that `zone` accepts. It prefers a zone
    /// without the shard, then a worker that already has it open, then the worker least loaded with
    /// shards of that generation, and then with shards overall.
    fn next_holder(&self, shard: ShardId, zone: impl Fn(&str) -> bool) -> Option<NodeId> {
        let holders = self.holders(shard);
        let zones = self.zones(holders);
        let free = self.takers.iter();
        let free = free.filter(|(id, taker)| !holders.contains(id) && zone(taker.zone));
        let best = free.min_by_key(|(id, taker)| {
            let is_known = self.has_opened(shard, **id);
            let burden = burden(taker.held + 1, taker.capacity);
            let of_generation = self.generation_burden(shard, **id, 1);
            (
                zones.contains(taker.zone),
                !is_known,
                of_generation,
                burden,
                **id,
            )
        });
        best.map(|(id, _)| *id)
    }

    /// Moves holders that share a zone to zones that do not have the shard.
    fn spread(&mut self) {
        let shards: Vec<ShardId> = self.shards.keys().copied().collect();
        for shard in shards {
            while let Some((from, to)) = self.apart(shard) {
                self.exchange(shard, from, to);
            }
        }
    }

    fn apart(&self, shard: ShardId) -> Option<(NodeId, NodeId)> {
        let holders = self.holders(shard);
        let zones = self.zones(holders);
        if zones.len() == holders.len() {
            return None;
        }
        let to = self.next_holder(shard, |zone| !zones.contains(zone))?;
        let zone_of = |id: &NodeId| self.takers.get(id).map(|taker| taker.zone);
        let shares = |id: &&NodeId| {
            let same = holders.iter().filter(|other| zone_of(other) == zone_of(id));
            same.count() > 1
        };
        let from = holders.iter().rev().find(shares)?;
        Some((*from, to))
    }

    /// A move that evens out the workers' load, as (shard, from, to).
    fn relief(&self) -> Option<(ShardId, NodeId, NodeId)> {
        let mut givers: Vec<_> = self.takers.iter().collect();
        givers.sort_by_key(|(id, taker)| (Reverse(burden(taker.held, taker.capacity)), **id));
        let mut takers: Vec<_> = self.takers.iter().collect();
        takers.sort_by_key(|(id, taker)| (burden(taker.held + 1, taker.capacity), **id));
        for (from, giver) in givers {
            let is_relief = |taker: &Taker| {
                burden(taker.held + 1, taker.capacity) < burden(giver.held, giver.capacity)
            };
            let relieved = takers.iter().take_while(|(_, taker)| is_relief(taker));
            let mut moves = relieved.filter_map(|(to, _)| {
                let shard = self.movable(*from, **to)?;
                Some((shard, *from, **to))
            });
            if let Some(found) = moves.next() {
                return Some(found);
            }
        }
        None
    }

    /// A shard that can move from `from` to `to` without spanning fewer zones. It prefers one that
    /// `to` already has open, so that a move in progress continues.
    fn movable(&self, from: NodeId, to: NodeId) -> Option<ShardId> {
        let can_move = |holders: &[NodeId]| {
            let others: Vec<NodeId> = holders.iter().copied().filter(|id| *id != from).collect();
            let after = [others.as_slice(), &[to]].concat();
            others.len() < holders.len()
                && !holders.contains(&to)
                && self.zones(&after).len() >= self.zones(holders).len()
        };
        let movable = self.shards.iter().filter(|(_, holders)| can_move(holders));
        let movable = movable.map(|(shard, _)| *shard);
        movable.max_by_key(|shard| {
            let before = self.generation_burden(*shard, from, 0);
            let gain = before.saturating_sub(self.generation_burden(*shard, to, 0));
            (self.has_opened(*shard, to), gain, *shard)
        })
    }

    /// Balances ownership among the holders of each shard, in proportion to their capacity.
    fn share_ownership(&mut self) {
        let owners: Vec<NodeId> = self
            .shards
            .values()
            .filter_map(|h| h.first().copied())
            .collect();
        for owner in owners {
            if let Some(taker) = self.takers.get_mut(&owner) {
                taker.owned += 1;
            }
        }
        while let Some((shard, place)) = self.lighter_owner() {
            let Some(holders) = self.shards.get_mut(&shard) else {
                return;
            };
            holders.swap(0, place);
            let (to, from) = (holders[0], holders[place]);
            if let Some(taker) = self.takers.get_mut(&to) {
                taker.owned += 1;
            }
            if let Some(giver) = self.takers.get_mut(&from) {
                giver.owned -= 1;
            }
        }
    }

    /// A shard that a less loaded replica should own, and that replica's position in its holders.
    fn lighter_owner(&self) -> Option<(ShardId, usize)> {
        let owns = |id: &NodeId, more: usize| {
            let taker = self.takers.get(id);
            taker.map_or(u64::MAX, |t| burden(t.owned + more, t.capacity))
        };
        self.shards.iter().find_map(|(shard, holders)| {
            let (owner, others) = holders.split_first()?;
            let lightest = (1..).zip(others).min_by_key(|(_, id)| owns(id, 1))?;
            (owns(lightest.1, 1) < owns(owner, 0)).then_some((*shard, lightest.0))
        })
    }

    fn exchange(&mut self, shard: ShardId, from: NodeId, to: NodeId) {
        if let Some(holders) = self.shards.get_mut(&shard) {
            holders.retain(|holder| *holder != from);
            holders.push(to);
        }
        self.count(shard, from, -1);
        self.count(shard, to, 1);
    }

    /// A worker's load from the generation of `shard`, if it got `more` shards of that generation.
    fn generation_burden(&self, shard: ShardId, worker: NodeId, more: usize) -> u64 {
        self.takers.get(&worker).map_or(0, |taker| {
            let held = taker.generations.get(&self.catalog.shard_added_at(shard));
            burden(held.copied().unwrap_or(0) + more, taker.capacity)
        })
    }

    fn count(&mut self, shard: ShardId, holder: NodeId, more: isize) {
        if let Some(taker) = self.takers.get_mut(&holder) {
            taker.held = taker.held.saturating_add_signed(more);
            let generation = self.catalog.shard_added_at(shard);
            let held = taker.generations.entry(generation).or_default();
            *held = held.saturating_add_signed(more);
        }
    }

    fn zones(&self, holders: &[NodeId]) -> BTreeSet<&'a str> {
        let known = holders.iter().filter_map(|id| self.takers.get(id));
        known.map(|taker| taker.zone).collect()
    }

    fn has_opened(&self, shard: ShardId, worker: NodeId) -> bool {
        let now = self.catalog.shards.get(&shard);
        now.is_some_and(|now| now.is_held_by(worker))
    }
}

/// Shards per unit of capacity, as a fixed-point number.
fn burden(shards: usize, capacity: u32) -> u64 {
    ((shards as u64) << 32) / u64::from(capacity)
}
