//! Sharing limits on small examples. Type 1 is a user ID, 2 a device and 3 a cookie.

use tagma_core::LogIndex;
use tagma_core::schema::IdentifierType;

use super::{Id, declared, empty, identifier, resolve, who};
use crate::codec::Reader;
use crate::forest::Forest;
use crate::map::IdentityMap;
use crate::resolve::{DropReason, Rules};

const JUNK: Id = (2, 0);

fn rules(limit: u32) -> Rules {
    Rules::new(&[1, 2, 3].map(|number| IdentifierType {
        sharing_limit: Some(limit),
        ..declared(number)
    }))
}

fn load(map: &mut IdentityMap, rules: &Rules, records: &[Vec<Id>], batch: usize) {
    for batch in records.chunks(batch) {
        let batch: Vec<&[Id]> = batch.iter().map(Vec::as_slice).collect();
        resolve(map, rules, 0, &batch);
    }
}

fn is_shared(map: &IdentityMap, id: Id) -> bool {
    map.forest().sharing().is_shared(identifier(id).hash)
}

#[test]
fn attachments_and_merges_count_alike_in_any_batch_size() {
    // Users 2 and 4 exist before they appear with the shared device, and each such record repeats.
    let mut records = vec![vec![JUNK], vec![(1, 2)], vec![(1, 4)]];
    records.extend((2..14).map(|n| vec![(1, n / 2), JUNK]));
    for batch in [1, 2, 5, 100] {
        let mut map = empty();
        load(&mut map, &rules(4), &records[..11], batch);
        assert!(!is_shared(&map, JUNK), "four users are allowed");
        load(&mut map, &rules(4), &records[11..], batch);
        assert!(is_shared(&map, JUNK));
        let people = [1, 2, 3, 4, 5, 6].map(|user| who(&map, (1, user)));
        assert_eq!(people, [0, 0, 0, 0, 3, 4].map(Some), "batches of {batch}");
        let later = resolve(&mut map, &rules(4), 0, &[&[(1, 7), JUNK]]);
        assert_eq!(later.dropped[0].why, DropReason::Shared);
        assert_eq!(later.counts.quarantined, 1);
    }
}

#[test]
fn a_user_with_many_devices_is_not_limited() {
    let mut records: Vec<_> = (1..=500).map(|n| vec![(1, 1), (2, n), (3, 1)]).collect();
    // The person has many devices, but the cookie alone links only this one.
    records.push(vec![(2, 501), (3, 1)]);
    let mut map = empty();
    load(&mut map, &rules(4), &records, 64);
    assert_eq!((map.creation_count(), map.len()), (1, 503));
    assert!(!map.forest().has_quarantined());
}

#[test]
fn junk_in_two_columns_is_quarantined_by_one_record() {
    let records: Vec<_> = (1..=4).map(|n| vec![(1, n), JUNK, (3, 0)]).collect();
    let mut map = empty();
    load(&mut map, &rules(3), &records, 4);
    assert!(is_shared(&map, JUNK) && is_shared(&map, (3, 0)));
    assert_eq!(who(&map, (1, 4)), Some(1));
}

#[test]
fn the_guard_does_not_hide_a_shared_value() {
    let users = (1..=4).map(|n| vec![(1, n)]);
    let records: Vec<_> = users.chain((1..=4).map(|n| vec![(1, n), JUNK])).collect();
    let mut map = empty();
    load(&mut map, &rules(20).guarded_at(3), &records, 3);
    assert!(is_shared(&map, JUNK));
}

#[test]
fn a_type_without_a_limit_links_any_number() {
    let records: Vec<_> = (1..=100).map(|n| vec![(1, n), JUNK]).collect();
    let mut map = empty();
    load(&mut map, &Rules::new(&[1, 2].map(declared)), &records, 10);
    assert_eq!(map.creation_count(), 1);
    assert!(map.forest().sharing().encode().is_empty());
}

#[test]
fn the_state_survives_encoding() {
    let mut records: Vec<_> = (1..=4).map(|n| vec![(1, n), JUNK]).collect();
    records.extend((5..=6).map(|n| vec![(1, n), (2, 1)]));
    let mut map = empty();
    load(&mut map, &rules(3), &records, 2);
    let sharing = map.committed_sharing();
    let bytes = sharing.encode();
    let mut forest = Forest::new();
    forest.read_rest(&mut Reader::new(&bytes)).expect("valid");
    assert_eq!(forest.sharing(), sharing);
    assert_eq!(sharing.links(identifier((2, 1)).hash, 1), 2);
    let after = |index| sharing.shared_after(LogIndex(index)).count();
    assert_eq!((after(1), after(2)), (1, 0));
    assert!(forest.read_rest(&mut Reader::new(&bytes[1..])).is_err());
}
