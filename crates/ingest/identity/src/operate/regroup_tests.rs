//! Compares people after undos with groups that are computed naively from the remaining rows.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use proptest::prelude::*;
use tagma_core::{LogIndex, OneId};

use super::{RowsLeft, merge, regroup, regroup_in_place};
use crate::forest::ForestChange;
use crate::key::{IdentifierHash, KeyFingerprint};
use crate::layer::{Layer, LayerBuilder};
use crate::map::IdentityMap;
use crate::resolve::{RecordIdentifier, Records, Resolution, Resolver, Rules};
use crate::testing::key;

/// Number of distinct identifier values, all of one type.
const VALUES: u8 = 9;

#[derive(Debug, Clone)]
enum Step {
    /// Adds a record: the number of its load, and its identifier values.
    Record(u8, BTreeSet<u8>),
    /// Undoes a load.
    Undo(u8),
}

struct Row {
    load: u8,
    ids: BTreeSet<u8>,
    origin: OneId,
}

struct World {
    map: IdentityMap,
    rows: Vec<Row>,
    /// The people who are expected to exist.
    alive: BTreeSet<OneId>,
}

fn hash(value: u8) -> IdentifierHash {
    key().hash(1, &[value])
}

fn column(ids: &BTreeSet<u8>) -> Vec<u8> {
    ids.iter().flat_map(|id| hash(*id).start()).collect()
}

impl World {
    fn new() -> Self {
        Self {
            map: IdentityMap::empty(KeyFingerprint([0; 16])),
            rows: Vec::new(),
            alive: BTreeSet::new(),
        }
    }

    fn push(&mut self, layer: Layer) {
        let layer = Layer::decode(&layer.encode()).expect("round trip");
        let index = LogIndex(self.map.index().0 + 1);
        self.map.push(index, Arc::new(layer), 7).expect("follows");
    }

    fn record(&mut self, load: u8, ids: &BTreeSet<u8>) {
        let mut records = Records::new();
        records.push(ids.iter().map(|id| RecordIdentifier {
            type_number: 1,
            priority: 1,
            hash: hash(*id),
        }));
        let mut placement = self.map.placement(2).expect("two shards");
        let resolved = Resolver::new()
            .resolve(&self.map, &mut placement, &Rules::default(), 7, &records)
            .expect("resolved");
        let (Resolution::Created { origin, .. } | Resolution::Existing { origin, .. }) =
            resolved.resolutions[0]
        else {
            panic!("a record without identifiers");
        };
        self.alive.extend(resolved.layer.people());
        self.push(resolved.layer);
        for merge in resolved.merges {
            self.land(merge.loser);
        }
        let ids = ids.clone();
        self.rows.push(Row { load, ids, origin });
    }

    fn land(&mut self, loser: OneId) {
        let mut layer = LayerBuilder::default();
        layer.change(ForestChange::Landed { loser });
        self.push(layer.finish().expect("a layer"));
        self.alive.remove(&loser);
    }

    fn undo(&mut self, load: u8) {
        let root = |row: &Row, map: &IdentityMap| map.forest().root(row.origin);
        let gone = self.rows.iter().filter(|row| row.load == load);
        let people: BTreeSet<OneId> = gone.map(|row| root(row, &self.map)).collect();
        self.rows.retain(|row| row.load != load);
        let mut placement = self.map.placement(2).expect("two shards");
        let mut layer = LayerBuilder::new(2, self.map.creation_count());
        for person in people {
            let mut left = RowsLeft::default();
            let map = &self.map;
            let own = |row: &&mut Row| root(row, map) == person;
            let mut own: Vec<&mut Row> = self.rows.iter_mut().filter(own).collect();
            for row in &own {
                left.add(row.origin, Some(&column(&row.ids)));
            }
            let parts = (&mut placement, &mut layer);
            let in_place = regroup_in_place(map, person, left.clone(), parts).expect("readable");
            let is_in_place = in_place.is_some();
            let regrouped = in_place.unwrap_or_else(|| {
                regroup(map, person, left, (&mut placement, &mut layer)).expect("regrouped")
            });
            let mut has_moved = false;
            for row in &mut own {
                let place = regrouped.row(row.origin, Some(&column(&row.ids)));
                let place = place.expect("rows are somebody's");
                has_moved |= place != (person, row.origin);
                row.origin = place.1;
            }
            assert_eq!(is_in_place, !has_moved, "{person}");
            if regrouped.is_gone() {
                assert!(self.alive.remove(&person));
            }
            self.alive.extend(regrouped.revived);
            self.alive.extend(regrouped.created);
        }
        self.push(layer.finish().expect("a layer"));
    }

    /// Checks the map's people against the groups that the remaining rows form.
    fn check(&self) {
        let mut groups: Vec<BTreeSet<u8>> = Vec::new();
        for row in &self.rows {
            let (met, apart): (Vec<_>, Vec<_>) = groups
                .into_iter()
                .partition(|group| !group.is_disjoint(&row.ids));
            groups = apart;
            groups.push(
                met.into_iter()
                    .fold(row.ids.clone(), |all, met| &all | &met),
            );
        }
        let mut people = BTreeMap::new();
        for group in &groups {
            for id in group {
                let origin = self.map.lookup(hash(*id)).expect("readable");
                let person = self.map.forest().root(origin.expect("named").oneid);
                let known = people.entry(person).or_insert(group);
                assert_eq!(*known, group, "{person}");
            }
        }
        assert_eq!(people.len(), groups.len(), "each group is one person");
        assert!(people.keys().eq(&self.alive), "{people:?} {:?}", self.alive);
        for row in &self.rows {
            let person = self.map.forest().root(row.origin);
            assert!(people[&person].is_superset(&row.ids), "{person}");
        }
        for (person, group) in people {
            let known = self.map.identifiers_of(person).expect("readable");
            let known: BTreeSet<_> = known.iter().map(|one| one.hash).collect();
            assert_eq!(known, group.iter().map(|id| hash(*id)).collect());
        }
    }
}

fn step() -> impl Strategy<Value = Step> {
    let ids = prop::collection::btree_set(0..VALUES, 1..4);
    prop_oneof![
        5 => (0u8..4, ids).prop_map(|(load, ids)| Step::Record(load, ids)),
        1 => (0u8..4).prop_map(Step::Undo),
    ]
}

proptest! {
    #[test]
    fn people_are_those_of_the_rows_that_are_left(
        steps in prop::collection::vec(step(), 1..40),
    ) {
        let mut world = World::new();
        for step in steps {
            match step {
                Step::Record(load, ids) => world.record(load, &ids),
                Step::Undo(load) => world.undo(load),
            }
            world.check();
        }
    }
}

#[test]
fn who_was_merged_away_by_the_load_alone_is_alive_again() {
    let mut world = World::new();
    for (load, ids) in [(0, [1, 1]), (1, [2, 2]), (2, [1, 2])] {
        world.record(load, &ids.into());
    }
    let (first, second) = (world.rows[0].origin, world.rows[1].origin);
    assert_eq!(world.map.forest().root(second), first);
    world.undo(2);
    world.check();
    assert_eq!(world.map.forest().root(second), second);
    assert_eq!(world.alive, [first, second].into());
    // Merge the two again, then also undo the load of the older person.
    world.record(3, &[1, 2].into());
    assert_eq!(world.alive, [first].into());
    world.undo(3);
    world.undo(0);
    world.check();
    assert_eq!(world.alive, [second].into());
}

#[test]
fn who_has_left_nothing_is_part_of_nobody() {
    let mut world = World::new();
    for (load, ids) in [(0, [1, 1]), (1, [2, 2]), (1, [1, 2])] {
        world.record(load, &ids.into());
    }
    let (first, second) = (world.rows[0].origin, world.rows[1].origin);
    assert_eq!(world.map.forest().subtree(first), [first, second]);
    world.undo(1);
    world.check();
    assert_eq!(world.map.forest().subtree(first), [first]);
}

#[test]
fn what_an_operator_has_joined_stays_joined() {
    let mut world = World::new();
    for (load, ids) in [(0, [1, 1]), (0, [2, 2]), (1, [2, 3]), (2, [1, 4])] {
        world.record(load, &ids.into());
    }
    let (first, second) = (world.rows[0].origin, world.rows[1].origin);
    let joined = merge(&world.map, first, second).expect("two people");
    world.push(joined.layer);
    world.land(second);
    world.undo(2);
    assert_eq!(world.alive, [first].into());
    world.undo(1);
    assert_eq!(world.alive, [first].into());
    let known = world.map.identifiers_of(first).expect("readable");
    assert_eq!(known.len(), 2);
}

#[test]
fn rows_that_have_lost_their_identifiers_hold_nobody_together() {
    let mut world = World::new();
    for (load, ids) in [(0, [1, 1]), (0, [1, 1]), (1, [1, 2])] {
        world.record(load, &ids.into());
    }
    // The second row has no valid identifiers left.
    world.rows[1].ids.clear();
    world.undo(1);
    assert_eq!(world.map.lookup(hash(2)).expect("readable"), None);
    let person = world.map.forest().root(world.rows[0].origin);
    assert_eq!(world.map.forest().root(world.rows[1].origin), person);
    assert_eq!(world.alive, [person].into());
}
