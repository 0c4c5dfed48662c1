//! Compares lists that are updated incrementally with lists that are recomputed at every index.

use std::collections::BTreeSet;
use std::sync::Arc;

use proptest::prelude::*;
use tagma_core::{ErrorKind, LogIndex, OneId, id::PeopleList};

use super::*;
use crate::forest::{Evidence, ForestChange};
use crate::key::{IdentifierHash, KeyFingerprint};
use crate::layer::{Layer, LayerBuilder, NewIdentifier};
use crate::map::IdentityMap;
use crate::testing::key;

fn hash(value: u8) -> IdentifierHash {
    key().hash(1, &[value])
}

fn identifier(value: u8, origin: OneId) -> NewIdentifier {
    NewIdentifier {
        hash: hash(value),
        type_number: 1,
        origin,
    }
}

fn person(ordinal: u8) -> OneId {
    OneId::from_i64((1 << 32) | i64::from(ordinal)).expect("a OneID")
}

/// The change that one test layer makes. It is skipped if it is impossible.
#[derive(Debug, Clone, Copy)]
enum Act {
    Create(u8),
    Give(u8, u8),
    Take(u8),
    Decide(u8, u8),
    Land(u8),
    Cut(u8),
}

fn act() -> impl Strategy<Value = Act> {
    let value = 0..12_u8;
    let one = 0..10_u8;
    prop_oneof![
        3 => value.clone().prop_map(Act::Create),
        4 => (value.clone(), one.clone()).prop_map(|(v, p)| Act::Give(v, p)),
        1 => value.prop_map(Act::Take),
        3 => (one.clone(), one.clone()).prop_map(|(a, b)| Act::Decide(a, b)),
        3 => one.clone().prop_map(Act::Land),
        1 => one.prop_map(Act::Cut),
    ]
}

/// The layer of an act; `None` where there is nothing to do.
fn layer(map: &IdentityMap, act: Act) -> Option<Layer> {
    let people = u8::try_from(map.creation_count()).expect("few people");
    let is_there = |one: u8| one < people;
    let mut layer = LayerBuilder::new(1, map.creation_count());
    match act {
        Act::Create(value) => {
            layer.create(person(people));
            if map.lookup(hash(value)).expect("readable").is_none() {
                layer.attach(identifier(value, person(people)));
            }
        }
        // The identifier may already have another owner, as when a load is undone.
        Act::Give(value, to) if is_there(to) => layer.attach(identifier(value, person(to))),
        Act::Take(value) => {
            let known = map.lookup(hash(value)).expect("readable")?;
            layer.unbind(identifier(value, known.oneid));
        }
        Act::Decide(a, b) if is_there(a) && is_there(b) => {
            let [loser, survivor] = [a, b].map(|one| map.forest().root(person(one)));
            if loser == survivor {
                return None;
            }
            layer.change(ForestChange::Decided {
                loser,
                survivor,
                evidence: Evidence::default(),
            });
        }
        Act::Land(one) => {
            let edge = map.forest().open_edge(person(one))?;
            if edge.landed.is_some() {
                return None;
            }
            layer.change(ForestChange::Landed { loser: edge.loser });
        }
        Act::Cut(one) => {
            let edge = map.forest().open_edge(person(one))?;
            edge.landed?;
            layer.change(ForestChange::Cut { loser: edge.loser });
        }
        _ => return None,
    }
    Some(layer.finish().expect("a layer"))
}

/// The list's members at `index`, without aliases.
fn living(map: &IdentityMap, meant: &Meant, index: LogIndex) -> BTreeSet<OneId> {
    let (first, later) = meant.people(index).expect("within the stretch");
    let all = first.iter().chain(later.iter());
    let lives = |person: &OneId| map.forest().alias_at(*person, index) == *person;
    all.filter(lives).collect()
}

proptest! {
    #[test]
    fn following_equals_finding_at_every_index(
        acts in prop::collection::vec(act(), 1..60),
        listed in prop::collection::btree_set(0..12_u8, 0..8),
        people in prop::collection::btree_set(0..4_u8, 0..3),
    ) {
        let people = people.into_iter().map(person);
        let entries = Entries::new(listed.into_iter().map(hash).collect(), people);
        let mut map = IdentityMap::empty(KeyFingerprint([3; 16]));
        let mut meant = Meant::at(&map, &entries, LogIndex::ZERO).expect("found");
        for (act, number) in acts.into_iter().zip(1..) {
            let index = LogIndex(number * 3);
            let layers = match layer(&map, act) {
                Some(layer) => {
                    let layer = Arc::new(layer);
                    map.push(index, Arc::clone(&layer), 0).expect("follows");
                    vec![(index, layer)]
                }
                None => Vec::new(),
            };
            let now = LogIndex(index.0 + 1);
            map.advance(now).expect("moves on");
            if !meant.follow(&map, &entries, &layers, now).expect("readable") {
                meant = Meant::at(&map, &entries, now).expect("found");
            }
            let (from, _) = meant.stretch();
            for index in (from.0..=now.0).map(LogIndex) {
                let anew = Meant::at(&map, &entries, index).expect("found");
                let expected = living(&map, &anew, index);
                prop_assert_eq!(living(&map, &meant, index), expected, "at {}", index);
            }
        }
    }

    #[test]
    fn any_bytes_are_a_list_or_an_error(bytes in prop::collection::vec(any::<u8>(), 0..200)) {
        let _ = Entries::decode(&bytes);
        let whole = Entries::new(vec![hash(1), hash(2)], [person(3)]).encode();
        let _ = Entries::decode(&[&whole[..20], &bytes].concat());
    }
}

/// Never edit these bytes, only add cases: stored lists contain them.
#[test]
fn golden_bytes() {
    let identifier = |first| IdentifierHash([first; 16]);
    let entries = Entries::new(
        vec![identifier(2), identifier(1), identifier(2)],
        [person(1)],
    );
    let golden = concat!(
        "5441474d414c5354", // TAGMALST
        "0100000000000000", // version
        "0200000000000000", // identifiers
        "01010101010101010101010101010101",
        "02020202020202020202020202020202",
        "8180808010", // one OneID
    );
    assert_eq!(hex::encode(entries.encode()), golden);
    assert_eq!(Entries::decode(&entries.encode()), Ok(entries.clone()));
    for length in 0..24 + 32 {
        let cut = Entries::decode(&entries.encode()[..length]);
        assert_eq!(cut.expect_err("too short").kind(), ErrorKind::Corrupt);
    }
}

#[test]
fn entries_are_added_and_taken_away() {
    let a = Entries::new(vec![hash(1), hash(2)], [person(1)]);
    let b = Entries::new(vec![hash(2), hash(3)], [person(1), person(2)]);
    let both = a.with(&b);
    assert_eq!((both.identifiers().len(), both.people().len()), (3, 2));
    assert!(both.has(hash(3)) && !a.has(hash(3)));
    assert_eq!(both.without(&b), Entries::new(vec![hash(1)], []));
    assert!(a.without(&both).is_empty());
    assert_eq!(both.people(), &PeopleList::new([person(2), person(1)]));
}

#[test]
fn digests_match_people_but_are_not_entries() {
    let identifier = |first| IdentifierHash([first; 16]);
    let entries = Entries::new(vec![identifier(1)], []).with_digests(vec![identifier(2)]);
    let golden = concat!(
        "5441474d414c5354", // TAGMALST
        "0200000000000000", // version
        "0100000000000000", // identifiers
        "01010101010101010101010101010101",
        "0100000000000000", // digests
        "02020202020202020202020202020202",
    );
    assert_eq!(hex::encode(entries.encode()), golden);
    assert_eq!(Entries::decode(&entries.encode()), Ok(entries.clone()));
    assert!(entries.has(identifier(2)) && entries.len() == 1);
    assert_eq!(Entries::default().with(&entries), entries);
    assert_eq!(entries.without(&entries), Entries::default());
}
