//! Erasures by example; random histories with them are among the resolver's tests.

use std::path::Path;
use std::sync::Arc;

use tagma_core::catalog::{Catalog, PendingUnmerge, PeopleList, ProducerId, Reresolution};
use tagma_core::{ErrorKind, LogIndex, OneId};

use super::tests::{four, land, push};
use super::*;
use crate::file::{Checkpoint, CheckpointFiles, write_checkpoint, write_purged_checkpoint};
use crate::forest::{self, Evidence, ForestChange, FormerHolder, SharedValue, Suppression};
use crate::layer::{LayerBuilder, NewIdentifier};
use crate::listed::{Entries, Meant};
use crate::map::{self, IdentityMap};
use crate::testing::{hash, person};

fn of(ordinal: i64) -> Erasure {
    Erasure {
        people: vec![ErasureTarget {
            person: person(ordinal),
            previewed: None,
        }],
        suppression: Some(Suppression::Before(50)),
        ..Erasure::default()
    }
}

fn plan(map: &IdentityMap, erasure: &Erasure) -> Result<PlannedErasure, Error> {
    erase(map, &Catalog::default(), erasure, LogIndex::ZERO)
}

fn carry_out(map: &mut IdentityMap, erasure: &Erasure) -> PlannedErasure {
    let planned = plan(map, erasure).expect("planned");
    push(map, planned.layer.clone());
    planned
}

fn apply(map: &mut IdentityMap, build: impl FnOnce(&mut LayerBuilder)) {
    let mut layer = LayerBuilder::default();
    build(&mut layer);
    push(map, layer.finish().expect("a layer"));
}

fn identifier(value: u32, ordinal: i64) -> NewIdentifier {
    NewIdentifier {
        hash: hash(value),
        type_number: 1,
        origin: person(ordinal),
    }
}

fn join(map: &mut IdentityMap, loser: i64, survivor: i64) {
    let joined = merge(map, person(loser), person(survivor)).expect("two people");
    push(map, joined.layer);
    land(map, person(loser));
}

fn separate(map: &mut IdentityMap, loser: i64) {
    let parted = unmerge(map, person(loser)).expect("merged");
    push(map, parted.layer);
}

fn owner_at(map: &IdentityMap, value: u32, index: u64) -> Option<OneId> {
    let origin = map.lookup_at(hash(value), LogIndex(index));
    origin.expect("readable").map(|origin| origin.oneid)
}

fn reopen(dir: &Path, files: &CheckpointFiles) -> IdentityMap {
    let opened = Checkpoint::open(dir, files, files.fingerprint).expect("opens");
    IdentityMap::from_checkpoint(Arc::new(opened)).expect("whole")
}

fn has_bytes(dir: &Path, files: &CheckpointFiles, wanted: &[u8]) -> bool {
    files.files.iter().any(|file| {
        let bytes = std::fs::read(dir.join(&file.name)).expect("readable");
        bytes.windows(wanted.len()).any(|window| window == wanted)
    })
}

#[test]
fn an_alias_erases_the_whole_person_at_every_index_and_ends_pending_merges() {
    let mut map = four();
    join(&mut map, 1, 0);
    let pending = merge(&map, person(2), person(0)).expect("two people");
    push(&mut map, pending.layer);
    let mut catalog = Catalog::default();
    catalog.pending_merges.insert(person(2), map.index());
    let planned = erase(&map, &catalog, &of(1), LogIndex::ZERO).expect("planned");
    assert_eq!(planned.operation.people, 1);
    assert_eq!(planned.operation.ended_merges, PeopleList::new([person(2)]));
    assert_eq!(planned.operation.floor, LogIndex::ZERO);
    assert!(planned.layer.erased().eq([0, 1, 2].map(person)));
    push(&mut map, planned.layer);

    for index in 1..=map.index().0 {
        let owners = [0, 1, 2, 3].map(|value| owner_at(&map, value, index));
        assert_eq!(owners, [None, None, None, Some(person(3))], "{index}");
    }
    assert_eq!(map.suppression(hash(2)), Some(Suppression::Before(50)));
    assert_eq!(map.suppression(hash(3)), None);
    assert!(map.forest().is_empty());
    let listed = Entries::new(vec![hash(0), hash(3)], [person(1)]);
    let meant = Meant::at(&map, &listed, LogIndex(1)).expect("readable");
    let (members, _) = meant.people(LogIndex(1)).expect("its index");
    assert_eq!(members, PeopleList::new([person(3)]));
    let again = plan(&map, &of(1)).expect("planned");
    assert!(again.layer.is_empty() && again.operation.people == 0);
}

#[test]
fn an_erased_oneid_cannot_be_merged_or_unmerged() {
    let mut map = four();
    join(&mut map, 1, 0);
    carry_out(&mut map, &of(0));
    let merged = merge(&map, person(3), person(0)).expect_err("erased");
    let parted = unmerge(&map, person(1)).expect_err("erased");
    assert_eq!([merged.kind(), parted.kind()], [ErrorKind::NotFound; 2]);
    let mut layer = LayerBuilder::default();
    layer.change(ForestChange::Decided {
        loser: person(3),
        survivor: person(0),
        evidence: Evidence::default(),
    });
    let staged = map.stage(Arc::new(layer.finish().expect("a layer")), 7);
    let error = staged.expect_err("erased");
    std::assert_matches!(error, map::Error::Forest(forest::Error::Erased(_)));
}

#[test]
fn a_preview_is_outdated_by_a_merge_or_a_split_but_not_by_a_new_identifier() {
    let previewed = |values: &[u32]| {
        let mut erasure = of(0);
        erasure.people[0].previewed = Some(values.iter().copied().map(hash).collect());
        erasure
    };
    let mut map = four();
    apply(&mut map, |layer| layer.attach(identifier(9, 0)));
    let planned = plan(&map, &previewed(&[0])).expect("the same person");
    assert_eq!(planned.layer.erased_identifiers().count(), 2);
    join(&mut map, 1, 0);
    let merged = plan(&map, &previewed(&[0])).expect_err("another person was added");
    assert!(matches!(merged, Error::PreviewOutdated(_)), "{merged}");
    plan(&map, &previewed(&[0, 1])).expect("both were seen");
    separate(&mut map, 1);
    let split = plan(&map, &previewed(&[0, 1])).expect_err("one of them has left");
    assert!(matches!(split, Error::PreviewOutdated(_)), "{split}");
}

#[test]
fn an_erasure_waits_for_whatever_could_split_its_people() {
    let mut map = four();
    let waits = |map: &IdentityMap, catalog: &Catalog, ordinal, split_through| {
        let planned = erase(map, catalog, &of(ordinal), LogIndex(split_through));
        matches!(planned, Err(Error::SplitPending))
    };
    let mut unmerging = Catalog::default();
    let unmerge = PendingUnmerge {
        holder: person(0),
        decided: LogIndex(1),
        origins: PeopleList::new([person(1)]),
    };
    unmerging.pending_unmerges.insert(person(1), unmerge);
    let waiting = [0, 1, 2].map(|ordinal| waits(&map, &unmerging, ordinal, 0));
    assert_eq!(waiting, [true, true, false]);
    let mut undoing = Catalog::default();
    undoing.pending_undos.insert(ProducerId(1), LogIndex(1));
    let reresolving = Catalog {
        reresolution: Some(Reresolution::default()),
        ..Catalog::default()
    };
    assert!(waits(&map, &undoing, 2, 0) && waits(&map, &reresolving, 2, 0));
    erase(&map, &undoing, &Erasure::default(), LogIndex::ZERO).expect("no person is named");

    let shared = ForestChange::Shared(SharedValue {
        identifier: hash(2),
        type_number: 1,
        stronger_type: 2,
        producer: 1,
    });
    apply(&mut map, |layer| layer.change(shared));
    let idle = Catalog::default();
    assert!(waits(&map, &idle, 2, 1) && !waits(&map, &idle, 3, 1));
    let planned = erase(&map, &idle, &of(2), LogIndex(2)).expect("too large to be split");
    assert_eq!(planned.layer.unbound().count(), 1);
    assert_eq!(planned.layer.suppressed().count(), 0, "others share it");
}

#[test]
fn identifiers_are_blocked_unless_another_person_has_them_and_can_be_lifted() {
    let mut map = four();
    let blocking = |value, suppression| Erasure {
        blocked: vec![hash(value)],
        suppression: Some(suppression),
        ..Erasure::default()
    };
    let in_use = plan(&map, &blocking(1, Suppression::Permanent)).expect_err("in use");
    std::assert_matches!(in_use, Error::IdentifierInUse(owner) if owner == person(1));
    for (requested, expected) in [(7, 7), (5, 7), (9, 9)] {
        carry_out(&mut map, &blocking(8, Suppression::Before(requested)));
        let expected = Suppression::Before(expected);
        assert_eq!(map.suppression(hash(8)), Some(expected));
    }
    assert!(!map.has_erased() && map.is_erased_identifier(hash(8)).expect("readable"));
    let restored = Erasure {
        owners_of: vec![hash(1), hash(8)],
        suppression: Some(Suppression::Permanent),
        ..Erasure::default()
    };
    carry_out(&mut map, &restored);
    assert!(map.forest().erased().people().eq([person(1)]));
    assert_eq!(map.suppression(hash(8)), Some(Suppression::Permanent));
    let lifted = lift_suppression(&[hash(8), hash(3)]).expect("a layer");
    push(&mut map, lifted);
    let suppressions = [1, 3, 8].map(|value| map.suppression(hash(value)));
    assert_eq!(suppressions, [Some(Suppression::Permanent), None, None]);
}

#[test]
fn former_holders_are_found_by_cut_merges_and_by_moved_identifiers() {
    let catalog = Catalog::default();
    let holders = |map: &IdentityMap, catalog: &Catalog, ordinal| {
        let planned = erase(map, catalog, &of(ordinal), LogIndex::ZERO).expect("planned");
        let mut map = map.clone();
        push(&mut map, planned.layer);
        let holders = map.forest().erased().former_holders();
        let holders = holders.map(|FormerHolder { person, until, .. }| (person.ordinal(), until.0));
        (planned.operation.floor.0, Vec::from_iter(holders))
    };
    let mut map = four();
    join(&mut map, 2, 1);
    join(&mut map, 1, 0);
    separate(&mut map, 2);
    assert_eq!(holders(&map, &catalog, 2), (6, vec![(0, 6), (1, 6)]));
    assert_eq!(holders(&map, &catalog, 0), (0, vec![]));

    let mut map = four();
    apply(&mut map, |layer| layer.attach(identifier(0, 3)));
    assert_eq!(holders(&map, &catalog, 3), (2, vec![(0, 2)]));
    // A reassigned phone number does not make its previous subscriber a former holder.
    apply(&mut map, |layer| layer.unbind_as_said(identifier(1, 1)));
    apply(&mut map, |layer| layer.attach(identifier(1, 2)));
    assert_eq!(holders(&map, &catalog, 2), (0, vec![]));
}

#[test]
fn a_purge_leaves_no_hash_and_revives_no_older_entry() {
    let dir = tempfile::tempdir().expect("a directory");
    let (dir, mut map) = (dir.path(), four());
    // Person 3 has taken one identifier over in a split, and got another one after an unbind.
    apply(&mut map, |layer| layer.attach(identifier(0, 3)));
    apply(&mut map, |layer| layer.unbind_as_said(identifier(1, 1)));
    apply(&mut map, |layer| layer.attach(identifier(1, 3)));
    map = reopen(dir, &write_checkpoint(dir, &map).expect("written"));
    let unsuppressed = |ordinal| Erasure {
        suppression: None,
        ..of(ordinal)
    };
    carry_out(&mut map, &unsuppressed(3));
    let through = map.index();
    let files = write_checkpoint(dir, &map).expect("written");
    map = reopen(dir, &files);
    assert!(!map.is_purged(through) && has_bytes(dir, &files, &hash(3).0));
    assert!(map.is_erased_identifier(hash(3)).expect("readable"));
    carry_out(&mut map, &unsuppressed(2));

    let files = write_purged_checkpoint(dir, &map, through).expect("written");
    let purged = reopen(dir, &files);
    assert_eq!(purged.forest(), map.forest());
    assert!(purged.is_purged(through) && !purged.is_purged(map.index()));
    for value in [0, 3] {
        assert!(!has_bytes(dir, &files, &hash(value).0[..8]), "{value}");
    }
    let now = [0, 1, 2, 3].map(|value| owner_at(&purged, value, map.index().0));
    assert_eq!(now, [None; 4]);
    assert_eq!(owner_at(&purged, 1, 2), Some(person(1)));
    assert!(purged.is_erased_identifier(hash(2)).expect("readable"));
    assert_eq!((files.identifiers, files.people), (3, 2));
}

#[test]
fn a_suppression_outlives_the_purge_and_keeps_earlier_rows_from_the_identifier() {
    let dir = tempfile::tempdir().expect("a directory");
    let (dir, mut map) = (dir.path(), four());
    let mut everybody = of(0);
    everybody.owners_of = (1..4).map(hash).collect();
    carry_out(&mut map, &everybody);
    let erased_at = map.index();
    let files = write_purged_checkpoint(dir, &map, erased_at).expect("written");
    let mut map = reopen(dir, &files);
    assert_eq!((files.identifiers, files.people), (0, 0));
    assert_eq!(map.suppression(hash(1)), Some(Suppression::Before(50)));
    let unbound = map.unbound_as_said(hash(1)).expect("readable");
    assert_eq!(unbound, Some(erased_at));
    map.advance(erased_at.next()).expect("moves on");
    let later = reopen(dir, &write_checkpoint(dir, &map).expect("written"));
    assert!(later.is_purged(erased_at) && later.is_erased(person(3)));
}
