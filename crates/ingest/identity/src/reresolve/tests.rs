//! Compares people after a change of rules with a model that had these rules from the start.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use proptest::prelude::*;
use tagma_core::id::RowSeq;
use tagma_core::schema::{IdentifierType, LimitWindow, Name, Normalizer, PersonLimit};
use tagma_core::{LogIndex, OneId};

use super::{Outcome, Past, PastRow, concerned, reresolve};
use crate::forest::ForestChange;
use crate::key::{IdentifierHash, KeyFingerprint};
use crate::layer::{Layer, LayerBuilder};
use crate::map::IdentityMap;
use crate::operate;
use crate::resolve::{RecordIdentifier, Records, Resolution, Resolver, Rules};
use crate::testing::key;

/// The number of distinct values of each identifier type.
const VALUES: u8 = 6;

/// Number of types, each with its own priority.
const TYPES: u16 = 3;

const SHARDS: u16 = 2;

/// An identifier as (type, value).
type Identifier = (u16, u8);

/// The rules of the identifier types.
#[derive(Debug, Clone, Default)]
struct Said {
    /// By type: (values per person, window in days); `None`: no limit.
    limits: [Option<(u32, Option<u32>)>; TYPES as usize],
    unique: [bool; TYPES as usize],
    /// Whether the last type is the strongest.
    is_turned: bool,
    blocked: BTreeSet<Identifier>,
    sharing_limit: Option<u32>,
}

impl Said {
    fn rules(&self) -> Rules {
        let types = (0..TYPES).map(|number| {
            let at = usize::from(number);
            let limit = self.limits[at].map(|(per_person, days)| PersonLimit {
                per_person,
                window: days.map_or(LimitWindow::Ever, LimitWindow::Days),
            });
            IdentifierType {
                priority: self.record((number, 0)).priority,
                limit: limit.filter(|_| !self.unique[at]),
                unique: self.unique[at],
                sharing_limit: self.sharing_limit,
                ..IdentifierType::new(
                    number + 1,
                    Name::new(&format!("t{number}")).expect("a name"),
                    Normalizer::None,
                )
            }
        });
        Rules::new(&types.collect::<Vec<_>>())
    }

    fn record(&self, (kind, value): Identifier) -> RecordIdentifier {
        RecordIdentifier {
            type_number: kind + 1,
            priority: if self.is_turned {
                TYPES - kind
            } else {
                kind + 1
            },
            hash: hash((kind, value)),
        }
    }
}

fn hash((kind, value): Identifier) -> IdentifierHash {
    key().hash(kind + 1, &[value])
}

/// An identity map with its rules, and the rows that it has resolved.
struct World {
    map: IdentityMap,
    said: Said,
    rows: Vec<PastRow>,
    day: i32,
}

/// The rows and identifiers of each person, without their OneIDs.
type Sight = BTreeSet<(BTreeSet<u64>, BTreeSet<IdentifierHash>)>;

impl World {
    fn new(said: &Said) -> Self {
        Self {
            map: IdentityMap::empty(KeyFingerprint([0; 16])),
            said: said.clone(),
            rows: Vec::new(),
            day: 0,
        }
    }

    fn push(&mut self, layer: Layer) {
        let layer = Layer::decode(&layer.encode()).expect("round trip");
        let index = self.map.index().next();
        self.map
            .push(index, Arc::new(layer), self.day)
            .expect("follows");
    }

    /// Adds a record `later` days after the last one. `number` identifies its row.
    fn record(&mut self, number: u64, named: &BTreeSet<Identifier>, later: i32) {
        self.day += later;
        let mut records = Records::new();
        let counts = named.difference(&self.said.blocked);
        records.push(counts.map(|one| self.said.record(*one)));
        let mut placement = self.map.placement(SHARDS).expect("shards");
        let (map, rules) = (&self.map, self.said.rules());
        let resolved = Resolver::new()
            .resolve(map, &mut placement, &rules, self.day, &records)
            .expect("resolved");
        // The record's number determines its log index, so rows are comparable between worlds.
        let index = LogIndex(number + 1);
        assert!(index > self.map.index(), "each record has room for merges");
        self.map.advance(LogIndex(index.0 - 1)).expect("ahead");
        self.push(resolved.layer);
        for merge in &resolved.merges {
            self.land(merge.loser);
        }
        let (Resolution::Existing { origin, .. } | Resolution::Created { origin, .. }) =
            resolved.resolutions[0]
        else {
            return;
        };
        let lost = |one: &RecordIdentifier| {
            let mut dropped = resolved.dropped.iter();
            dropped.any(|lost| records.identifiers()[lost.identifier as usize].hash == one.hash)
        };
        let all = records.identifiers().iter().copied();
        let (left_out, kept) = all.partition(|one| lost(one));
        self.rows.push(PastRow {
            seq: RowSeq::new(index, 0).expect("in range"),
            person: origin,
            origin,
            kept,
            left_out,
        });
    }

    fn land(&mut self, loser: OneId) {
        let mut layer = LayerBuilder::default();
        layer.change(ForestChange::Landed { loser });
        self.push(layer.finish().expect("a layer"));
    }

    /// Switches to other rules, re-resolves all people, and returns how many changed.
    fn change(&mut self, said: &Said) -> usize {
        self.said = said.clone();
        let forest = self.map.forest();
        for row in &mut self.rows {
            row.person = forest.root(row.origin);
            for one in row.kept.iter_mut().chain(&mut row.left_out) {
                let kind = one.type_number - 1;
                one.priority = self.said.record((kind, 0)).priority;
            }
        }
        let lost = self.rows.iter().flat_map(|row| {
            let lost = row.left_out.iter();
            lost.map(|one| (row.person, one.hash))
        });
        let blocked: BTreeSet<_> = said.blocked.iter().map(|one| hash(*one)).collect();
        let found = concerned(&self.map, &said.rules(), &lost.collect(), &blocked);
        let mut changed = 0;
        for concerned in found.expect("readable") {
            let people: BTreeSet<OneId> = concerned.people.into_iter().collect();
            let past = Past {
                rows: self.of(&people),
                alone: if concerned.alone {
                    people.clone()
                } else {
                    BTreeSet::new()
                },
                people,
                blocked: blocked.clone(),
                digests: BTreeMap::new(),
            };
            changed += self.reresolve(&past).changed.len();
        }
        changed
    }

    fn of(&self, people: &BTreeSet<OneId>) -> Vec<PastRow> {
        let rows = self.rows.iter();
        rows.filter(|row| people.contains(&row.person))
            .cloned()
            .collect()
    }

    fn reresolve(&mut self, past: &Past) -> Outcome {
        let mut placement = self.map.placement(SHARDS).expect("shards");
        let mut layer = LayerBuilder::new(SHARDS, self.map.creation_count());
        let parts = (&mut placement, &mut layer);
        let outcome = reresolve(&self.map, &self.said.rules(), past, parts).expect("resolved anew");
        self.push(layer.finish().expect("a layer"));
        for row in self
            .rows
            .iter_mut()
            .filter(|row| past.people.contains(&row.person))
        {
            let after = outcome.row(row.seq).expect("every row is somebody's");
            if outcome.rewritten.contains(&row.person) {
                (row.kept, row.left_out) = (after.kept.clone(), after.left_out.clone());
                row.origin = after.origin;
            }
            row.person = after.person;
            assert_eq!(self.map.forest().root(row.origin), row.person);
        }
        outcome
    }

    /// The people for comparison. Rows without kept identifiers are omitted.
    fn sight(&self) -> Sight {
        let mut people: BTreeMap<OneId, BTreeSet<u64>> = BTreeMap::new();
        for row in self.rows.iter().filter(|row| !row.kept.is_empty()) {
            let person = self.map.forest().root(row.origin);
            people.entry(person).or_default().insert(row.seq.index().0);
        }
        let people = people.into_iter().map(|(person, rows)| {
            let known = self.map.identifiers_of(person).expect("readable");
            (rows, known.iter().map(|one| one.hash).collect())
        });
        people.collect()
    }
}

#[derive(Debug, Clone)]
enum Step {
    /// Identifiers of a record, and days since the last one.
    Record(BTreeSet<Identifier>, i32),
    Rules(Said),
}

fn said(with_windows: bool) -> impl Strategy<Value = Said> {
    let days = prop::option::of(1u32..9).prop_map(move |days| days.filter(|_| with_windows));
    let limit = || prop::option::of((1u32..4, days.clone()));
    let limits = [limit(), limit(), limit()];
    (
        limits,
        any::<[bool; 3]>(),
        any::<[bool; 3]>(),
        any::<bool>(),
    )
        .prop_map(|(limits, unique, rarely, is_turned)| Said {
            limits,
            unique: [0, 1, 2].map(|at| unique[at] && rarely[at]),
            is_turned,
            ..Said::default()
        })
}

fn record() -> impl Strategy<Value = Step> {
    let ids = prop::collection::btree_set((0..TYPES, 0..VALUES), 1..4);
    (ids, 0..3i32).prop_map(|(ids, later)| Step::Record(ids, later))
}

/// The distance between the log indexes of records, which leaves room for applying merges.
const APART: u64 = 100;

/// Runs the steps, and compares the result after each change of rules.
fn live(first: &Said, steps: &[Step]) {
    let mut world = World::new(first);
    let mut records: Vec<(u64, &BTreeSet<Identifier>, i32)> = Vec::new();
    for (number, step) in (1..).zip(steps) {
        match step {
            Step::Record(named, later) => {
                world.record(number * APART, named, *later);
                records.push((number * APART, named, *later));
            }
            Step::Rules(said) => {
                world.change(said);
                let mut other = World::new(said);
                for (number, named, later) in &records {
                    other.record(*number, named, *later);
                }
                assert_eq!(world.sight(), other.sight(), "after step {number}");
                assert_eq!(world.change(said), 0, "the same again, after step {number}");
            }
        }
    }
}

proptest! {
    #[test]
    fn people_are_those_of_the_rules_whenever_these_came(
        first in said(false),
        steps in prop::collection::vec(
            prop_oneof![6 => record(), 1 => said(false).prop_map(Step::Rules)], 1..50),
        last in said(false),
    ) {
        live(&first, &[steps, vec![Step::Rules(last)]].concat());
    }

    /// A reattached value counts as new in windows, so no record follows the first rule change.
    #[test]
    fn windows_count_from_the_day_of_each_row(
        first in said(true),
        records in prop::collection::vec(record(), 1..30),
        rules in prop::collection::vec(said(true), 1..4),
    ) {
        let rules = rules.into_iter().map(Step::Rules).collect();
        live(&first, &[records, rules].concat());
    }
}

fn world(rows: &[&[Identifier]]) -> World {
    let mut world = World::new(&Said::default());
    for (number, named) in (1..).zip(rows) {
        world.record(number * APART, &named.iter().copied().collect(), 0);
    }
    world
}

/// Each person as the list of the numbers of their records.
fn people(world: &World) -> Vec<Vec<u64>> {
    let rows = world.sight().into_iter().map(|(rows, _)| rows);
    rows.map(|rows| rows.into_iter().map(|row| row / APART).collect())
        .collect()
}

#[test]
fn a_value_that_is_blocked_joins_nobody_any_more_until_it_counts_again() {
    // Three customers who share the shop's phone number.
    let shop = (1, 0);
    let mut world = world(&[&[(0, 1), shop], &[(0, 2), shop], &[shop], &[(0, 3), shop]]);
    assert_eq!(people(&world), [[1, 2, 3, 4]]);
    let blocked = Said {
        blocked: [shop].into(),
        ..Said::default()
    };
    assert_eq!(world.change(&blocked), 1);
    assert_eq!(people(&world), [[1], [2], [4]]);
    assert_eq!(world.map.lookup(hash(shop)).expect("readable"), None);
    // The row without usable identifiers stays with the person who kept the OneID.
    assert_eq!(world.rows[2].person, world.rows[0].person);
    assert_eq!(world.change(&blocked), 0);
    assert_eq!(world.change(&Said::default()), 3);
    assert_eq!(people(&world), [[1, 2, 3, 4]]);
}

#[test]
fn a_value_beyond_its_sharing_limit_links_no_users_until_it_is_released() {
    let limited = |limit| Said {
        sharing_limit: Some(limit),
        ..Said::default()
    };
    // Users 1 and 2 also share a value of another type, within its limit.
    let (junk, tablet) = ((1, 0), (2, 1));
    let rows: [&[Identifier]; 4] = [
        &[(0, 1), junk, tablet],
        &[(0, 2), junk, tablet],
        &[(0, 3), junk],
        &[(0, 4), junk],
    ];
    let mut limited_from_the_start = World::new(&limited(3));
    for (number, named) in (1..).zip(rows) {
        limited_from_the_start.record(number * APART, &named.iter().copied().collect(), 0);
    }
    assert_eq!(people(&limited_from_the_start), [vec![1, 2, 3], vec![4]]);
    for mut world in [limited_from_the_start, world(&rows)] {
        assert_eq!(world.change(&limited(3)), 1);
        assert_eq!(people(&world), [vec![1, 2], vec![3], vec![4]]);
        assert!(world.map.forest().sharing().is_shared(hash(junk)));
        assert_eq!(world.map.lookup(hash(junk)).expect("readable"), None);
        assert_eq!(world.change(&limited(4)), 0, "it is still quarantined");
        world.push(operate::release(&world.map, &[hash(junk)]).expect("quarantined"));
        world.change(&limited(4));
        assert_eq!(people(&world), [[1, 2, 3, 4]]);
    }
}

#[test]
fn what_an_operator_has_said_holds() {
    let limited = Said {
        limits: [None, Some((1, None)), None],
        ..Said::default()
    };
    let mut world = world(&[&[(0, 1), (1, 1)], &[(0, 2), (1, 2)], &[(0, 3)]]);
    let person = |world: &World, row: usize| world.map.forest().root(world.rows[row].origin);
    // A manual merge that exceeds the limit is preserved.
    let (first, second) = (person(&world, 0), person(&world, 1));
    let joined = operate::merge(&world.map, first, second).expect("two people");
    world.push(joined.layer);
    world.land(second);
    world.change(&limited);
    assert_eq!(people(&world), [vec![1, 2], vec![3]]);
    // No rule merges separated people, even if a row names both.
    world.change(&Said::default());
    let parted = operate::unmerge(&world.map, second).expect("merged");
    world.push(parted.layer);
    world.said = limited.clone();
    world.record(9 * APART, &[(0, 1), (1, 1), (1, 2)].into(), 0);
    assert_eq!(people(&world).len(), 3);
    world.change(&Said::default());
    assert_ne!(person(&world, 0), person(&world, 1));
    assert_eq!(people(&world).len(), 3);
}

#[test]
fn what_an_operator_has_unbound_does_not_come_back_by_rows_from_before() {
    let limited = Said {
        limits: [None, Some((1, None)), None],
        ..Said::default()
    };
    let taken = (1, 2);
    let mut world = World::new(&limited);
    let records: [&[Identifier]; 3] = [&[(0, 1), (1, 1)], &[(0, 2), taken], &[(0, 1), taken]];
    for (number, named) in (1..).zip(records) {
        world.record(number * APART, &named.iter().copied().collect(), 0);
    }
    assert_eq!(people(&world), [vec![1, 3], vec![2]], "the third lost it");
    let unbound = operate::unbind(&world.map, &[hash(taken)]).expect("somebody's");
    world.push(unbound.layer);
    // When rows are read back, unattached identifiers are omitted.
    world.rows[1].kept.retain(|one| one.hash != hash(taken));

    assert_eq!(world.change(&Said::default()), 0);
    assert_eq!(world.map.lookup(hash(taken)).expect("readable"), None);
    // A later record attaches it again, without affecting the earlier rows.
    world.record(9 * APART, &[(0, 3), taken].into(), 0);
    assert_eq!(world.change(&Said::default()), 0);
    assert_eq!(people(&world), [vec![1, 3], vec![2], vec![9]]);
}
