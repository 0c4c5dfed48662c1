//! Records with digests of phone numbers, compared with the same records with the plain numbers.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use proptest::prelude::*;
use tagma_core::OneId;
use tagma_core::document::{Document, parse_documents};
use tagma_core::id::RowSeq;
use tagma_core::schema::IdentifierType;

use super::{Past, PastRow, concerned, reresolve};
use crate::forest::ForestChange;
use crate::key::{HashKey, IdentifierHash, KeyFingerprint};
use crate::layer::LayerBuilder;
use crate::map::IdentityMap;
use crate::operate::{self, DigestChange, RowsLeft};
use crate::resolve::{RecordIdentifier, Records, Resolution, Resolver, Rules};

const CARD: u16 = 1;
const PHONE: u16 = 2;
const DEVICE: u16 = 3;
const MD5: u16 = 4;
const SHA: u16 = 5;

/// The number of distinct values of each identifier type.
const VALUES: u8 = 6;

/// A type and a value. A digest has the value of its phone number.
type Id = (u16, u8);

/// Extra YAML keys for the definitions of the card, phone and device types.
type Keys = [String; 3];

struct World {
    types: Vec<IdentifierType>,
    /// The hashed forms that are declared.
    forms: Vec<u16>,
    map: IdentityMap,
    rows: Vec<PastRow>,
}

fn declared(number: u16, keys: &str) -> IdentifierType {
    let text = format!("{{identifier: t{number}, {keys}}}");
    match parse_documents(&text, "test.yaml").expect("valid").pop() {
        Some(Document::Identifier(spec)) => spec.into_type(number, 1),
        _ => panic!("not an identifier type"),
    }
}

impl World {
    fn new(keys: &Keys, forms: &[u16]) -> Self {
        let mut types = Vec::from_iter((1..).zip(keys).map(|(at, keys)| declared(at, keys)));
        for number in [MD5, SHA] {
            types.push(declared(number, "normalize: md5").with_rules_of(&types[1]));
        }
        let mut world = Self {
            types,
            forms: Vec::new(),
            map: IdentityMap::empty(KeyFingerprint([0; 16])),
            rows: Vec::new(),
        };
        world.declare(forms);
        world
    }

    fn declare(&mut self, forms: &[u16]) {
        for number in forms {
            let form = declared(*number, "normalize: md5, hash_of: t2");
            self.types[usize::from(*number) - 1].hash_of = form.hash_of;
        }
        self.forms.extend(forms);
    }

    fn id(&self, (type_number, value): Id) -> RecordIdentifier {
        let key = HashKey::from_bytes(&[5; 32]).expect("a key");
        RecordIdentifier {
            type_number,
            priority: self.types[usize::from(type_number) - 1].priority,
            hash: key.hash(type_number, &[value]),
        }
    }

    fn digests(&self, value: u8) -> Vec<RecordIdentifier> {
        let forms = self.forms.iter();
        forms.map(|form| self.id((*form, value))).collect()
    }

    fn push(&mut self, layer: LayerBuilder) {
        let (index, layer) = (self.map.index().next(), layer.finish().expect("a layer"));
        self.map.push(index, Arc::new(layer), 0).expect("follows");
    }

    fn record(&mut self, named: &[Id]) {
        let (mut named, mut all) = (named.to_vec(), Vec::new());
        named.sort_by_key(|(number, _)| *number < MD5);
        for (number, value) in named {
            all.push(self.id((number, value)));
            all.extend(self.digests(value).into_iter().filter(|_| number == PHONE));
        }
        let mut records = Records::new();
        records.push(all.iter().copied());
        let (rules, mut placement) = (Rules::new(&self.types), self.map.placement(2).expect("2"));
        let resolved = Resolver::new().resolve(&self.map, &mut placement, &rules, 0, &records);
        let (resolved, index) = (resolved.expect("resolved"), self.map.index().next());
        let layer = Arc::new(resolved.layer);
        self.map.push(index, layer, 0).expect("follows");
        let mut landing = LayerBuilder::default();
        for merge in &resolved.merges {
            landing.change(ForestChange::Landed { loser: merge.loser });
        }
        self.push(landing);
        if let Resolution::Existing { origin, .. } | Resolution::Created { origin, .. } =
            resolved.resolutions[0]
        {
            let lost = resolved.dropped.iter();
            let left_out = Vec::from_iter(lost.map(|one| all[one.identifier as usize]));
            all.retain(|one| !left_out.contains(one));
            self.rows.push(PastRow {
                seq: RowSeq::new(index, 0).expect("in range"),
                person: origin,
                origin,
                kept: all,
                left_out,
            });
        }
    }

    /// Does what the re-resolution job does, and returns how many people it changes.
    fn reresolve(&mut self) -> usize {
        let phones = (0..VALUES).map(|value| (self.id((PHONE, value)).hash, self.digests(value)));
        let digests: BTreeMap<_, _> = phones.collect();
        let (mut layer, mut ties) = (LayerBuilder::default(), BTreeSet::new());
        for (plain, digest) in digests.iter().map(|(plain, own)| (*plain, own[0])) {
            match operate::digest_change(&self.map, plain, digest).expect("readable") {
                Some(DigestChange::Attach(new)) => layer.attach(new),
                _ => ties.extend(self.owner(plain).map(|person| (person, digest.hash))),
            }
        }
        self.push(layer);
        ties.retain(|(person, digest)| self.owner(*digest) != Some(*person));
        for row in &mut self.rows {
            row.person = self.map.forest().root(row.origin);
            for lost in &row.left_out {
                let forms = digests.get(&lost.hash).into_iter().flatten().chain([lost]);
                ties.extend(forms.map(|form| (row.person, form.hash)));
            }
        }
        let rules = Rules::new(&self.types);
        let groups = concerned(&self.map, &rules, &ties, &BTreeSet::new()).expect("readable");
        let people = BTreeSet::from_iter(groups.into_iter().flat_map(|group| group.people));
        let rows = self.rows.iter().filter(|row| people.contains(&row.person));
        let past = Past {
            rows: rows.cloned().collect(),
            people,
            digests,
            ..Past::default()
        };
        let mut placement = self.map.placement(2).expect("shards");
        let mut layer = LayerBuilder::new(2, self.map.creation_count());
        let outcome = reresolve(&self.map, &rules, &past, (&mut placement, &mut layer));
        let outcome = outcome.expect("re-resolved");
        self.push(layer);
        let rewritten = self.rows.iter_mut();
        for row in rewritten.filter(|row| outcome.rewritten.contains(&row.person)) {
            let after = outcome.row(row.seq).expect("a replayed row").clone();
            (row.origin, row.kept, row.left_out) = (after.origin, after.kept, after.left_out);
        }
        outcome.changed.len()
    }

    fn owner(&self, hash: IdentifierHash) -> Option<OneId> {
        let origin = self.map.lookup(hash).expect("readable");
        origin.map(|origin| self.map.forest().root(origin.oneid))
    }

    fn who(&self, id: Id) -> Option<OneId> {
        self.owner(self.id(id).hash)
    }

    /// Each person's rows and phone numbers. `phones` is the type that has all of the numbers.
    fn people(&self, phones: u16) -> BTreeSet<(Vec<RowSeq>, Vec<u8>)> {
        let mut people: BTreeMap<OneId, Vec<RowSeq>> = BTreeMap::new();
        for row in &self.rows {
            let person = self.map.forest().root(row.origin);
            people.entry(person).or_default().push(row.seq);
        }
        let people = people.into_iter().map(|(person, rows)| {
            let own = (0..VALUES).filter(|value| self.who((phones, *value)) == Some(person));
            (rows, own.collect())
        });
        people.collect()
    }
}

fn keys(sharing: &'static [&'static str]) -> impl Strategy<Value = Keys> {
    let limits = ["quarantine: 50", "unique: true", "limit: {per_person: 2}"];
    let one = move || {
        let (limit, sharing) = (
            prop::sample::select(limits.to_vec()),
            prop::sample::select(sharing),
        );
        (1..4, limit, sharing).prop_map(|(priority, limit, sharing)| {
            format!("priority: {priority}, {limit}, sharing_limit: {sharing}")
        })
    };
    [one(), one(), one()]
}

/// Records, each with at most one value of a type, and its phone number in either form.
fn records() -> impl Strategy<Value = Vec<Vec<Id>>> {
    let value = || prop::option::of(0..VALUES);
    let record = ([value(), value(), value()], any::<bool>()).prop_map(|(values, is_hashed)| {
        let types = [CARD, if is_hashed { MD5 } else { PHONE }, DEVICE].into_iter();
        let named = types.zip(values);
        Vec::from_iter(named.filter_map(|(number, value)| Some((number, value?))))
    });
    prop::collection::vec(record, 1..24)
}

fn plain_world(keys: &Keys, records: &[Vec<Id>]) -> World {
    let mut world = World::new(keys, &[]);
    let plain = |(number, value): &Id| (if *number == MD5 { PHONE } else { *number }, *value);
    for record in records {
        world.record(&Vec::from_iter(record.iter().map(plain)));
    }
    world
}

proptest! {
    #[test]
    fn digests_give_the_people_of_plain_numbers(
        keys in keys(&["off", "1", "2"]),
        records in records(),
    ) {
        let mut world = World::new(&keys, &[MD5]);
        for record in &records {
            world.record(record);
        }
        prop_assert_eq!(world.people(MD5), plain_world(&keys, &records).people(PHONE));
        for value in 0..VALUES {
            let plain = world.who((PHONE, value));
            prop_assert!(plain.is_none() || plain == world.who((MD5, value)));
        }
    }

    #[test]
    fn a_late_declaration_gives_the_same_people(
        keys in keys(&["off"]),
        records in records(),
        before in 0..24_usize,
    ) {
        let mut world = World::new(&keys, &[]);
        let (earlier, meanwhile) = records.split_at(before.min(records.len()));
        for record in earlier {
            world.record(record);
        }
        world.declare(&[MD5]);
        for record in meanwhile {
            world.record(record);
        }
        world.reresolve();
        prop_assert_eq!(world.people(MD5), plain_world(&keys, &records).people(PHONE));
        prop_assert_eq!(world.reresolve(), 0);
    }
}

fn ranked(phone: &str) -> Keys {
    [
        "priority: 1, unique: true".to_owned(),
        format!("priority: 2, {phone}"),
        "priority: 3".to_owned(),
    ]
}

#[test]
fn a_plain_number_merges_the_people_of_its_digests_unless_a_rule_objects() {
    let mut world = World::new(&ranked("unique: true"), &[MD5, SHA]);
    for record in [[(MD5, 0)], [(SHA, 0)], [(PHONE, 0)]] {
        world.record(&record);
    }
    assert_eq!(world.people(PHONE).len(), 1);
    world.record(&[(CARD, 1), (MD5, 1)]);
    world.record(&[(CARD, 2), (SHA, 1)]);
    world.record(&[(PHONE, 1)]);
    assert_eq!(world.people(PHONE).len(), 3);
    assert_eq!(world.rows.len(), 6);
    assert_eq!(world.who((PHONE, 1)), world.who((CARD, 1)));
}

#[test]
fn a_limit_drops_one_of_two_numbers_in_all_its_forms() {
    let mut world = World::new(&ranked("unique: true"), &[MD5, SHA]);
    world.record(&[(PHONE, 0), (PHONE, 1), (MD5, 0), (MD5, 1)]);
    let forms = |value| [PHONE, MD5, SHA].map(|number| world.who((number, value)).is_some());
    let found = BTreeSet::from([forms(0), forms(1)]);
    assert_eq!(found, BTreeSet::from([[false; 3], [true; 3]]));
}

#[test]
fn an_unmerge_keeps_the_forms_of_a_number_together() {
    let mut world = World::new(&ranked("quarantine: 50"), &[MD5]);
    world.record(&[(CARD, 0)]);
    world.record(&[(MD5, 0)]);
    let buyer = world.who((MD5, 0)).expect("a person");
    world.record(&[(CARD, 0), (PHONE, 0)]);
    assert_eq!(world.who((PHONE, 0)), world.who((CARD, 0)));
    let parted = operate::unmerge(&world.map, buyer).expect("merged");
    let (index, layer) = (world.map.index().next(), Arc::new(parted.layer));
    world.map.push(index, layer, 0).expect("follows");
    world.record(&[(CARD, 0), (PHONE, 0)]);
    assert_eq!(
        [PHONE, MD5].map(|one| world.who((one, 0))),
        [Some(buyer); 2]
    );
    assert_ne!(world.who((CARD, 0)), Some(buyer));
}

#[test]
fn an_undo_keeps_a_digest_with_rows_that_are_older_than_its_declaration() {
    let mut world = World::new(&ranked("quarantine: 50"), &[]);
    world.record(&[(PHONE, 0)]);
    world.declare(&[MD5]);
    world.reresolve();
    let (plain, digest) = (world.id((PHONE, 0)).hash, world.id((MD5, 0)).hash);
    let person = world.owner(digest).expect("attached");
    let unbound = |remaining: IdentifierHash| {
        let mut left = RowsLeft::default();
        left.add(person, Some(&remaining.start()));
        left.add_digest(plain, digest);
        let mut placement = world.map.placement(2).expect("shards");
        let output = (&mut placement, &mut LayerBuilder::default());
        let regrouped = operate::regroup(&world.map, person, left, output).expect("regrouped");
        Vec::from_iter(regrouped.unbound.iter().map(|one| one.hash))
    };
    assert_eq!(unbound(plain), []);
    assert_eq!(unbound(digest), [plain]);
}
