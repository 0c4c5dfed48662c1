//! Tests of erasures that are ordered among writes and merges.

use tagma_core::{
    ErrorKind, LogIndex, OneId, ShardId,
    catalog::{Command, PRIVACY_LEVEL, RequestId},
    journal::decode_section,
};
use tagma_journal::ErasureTarget;
use tagma_store::Store;

use super::{
    desk::Desk,
    people::{change, leaving, merged, person},
};
use crate::{
    identity::Checkpoints,
    journal::JournalCache,
    sequencer::{Erasure, IdentityRepair, MergedRows, NamedPerson, PeopleChange},
};

fn erasure(person: OneId) -> PeopleChange {
    let erasure = Erasure {
        people: vec![ErasureTarget {
            person,
            previewed: None,
        }],
        dead_letters: vec![9, 7],
        ..Erasure::default()
    };
    PeopleChange::Erase {
        erasure: Box::new(erasure),
        split_through: LogIndex::ZERO,
    }
}

async fn raise_level(desk: &Desk) {
    let level = PRIVACY_LEVEL;
    desk.node.propose(Command::RaiseLevel { level }).await;
}

#[tokio::test]
async fn an_erasure_overtakes_a_merge_and_reaches_every_shard() {
    let desk = Desk::open().await;
    let decided = merged(&desk).await;
    raise_level(&desk).await;
    let erased = change(&desk, "erase", erasure(person(2))).await;
    assert_eq!(change(&desk, "erase", erasure(person(2))).await, erased);
    let index = erased.expect("erased").index;
    let catalog = desk.node.raft.catalog();
    assert!(catalog.pending_merges.is_empty());
    assert_eq!((catalog.erasures.last, catalog.erasures.people), (index, 1));

    let store = Store::open_local(&Desk::objects(&desk.node)).expect("a store");
    let (journal, entry) = (JournalCache::new(store), &catalog.journal[&index]);
    assert_eq!(entry.sections.len(), catalog.shards.len());
    for (_, part) in &entry.sections {
        let bytes = journal.section(entry, part).await.expect("stored");
        let erased = decode_section(&bytes).expect("a section").erased;
        let erased = erased.expect("an erasure");
        assert!(erased.people.iter().eq([1, 2].map(|n| person(n).get())));
        assert!(erased.rows.iter().eq([7, 9]));
    }

    // The rows of the merge were read before the erasure.
    let landing = MergedRows {
        people: vec![person(2)],
        ..leaving(decided)
    };
    let landed = desk.handle.land(landing).await.expect("it moves nothing");
    assert!(
        desk.node.raft.catalog().journal[&landed]
            .sections
            .is_empty()
    );
    let written = desk.handle.write(desk.prepare(2, &["100"])).await;
    assert_eq!(written.expect("not suppressed").created, 1);
    desk.close().await;
}

#[tokio::test]
async fn an_erasure_behind_a_write_barrier_is_purged_from_the_map_files() {
    let desk = Desk::open().await;
    raise_level(&desk).await;
    let written = desk.handle.write(desk.prepare(1, &["100", "200"])).await;
    assert_eq!(written.expect("taken").created, 2);
    let barrier = desk.handle.still().await.expect("a barrier");
    let erased = barrier.settle(IdentityRepair::Change(erasure(person(1))));
    let through = erased.await.expect("erased");
    let unknown = OneId::new(ShardId::new(1).expect("a shard"), 5);
    let merge = |other| {
        let named = NamedPerson::OneId;
        let merge = PeopleChange::Merge(named(other), named(person(2)));
        desk.handle.change(merge, RequestId(other.to_string()))
    };
    for other in [person(1), unknown] {
        let error = merge(other).await.expect_err("no such person");
        assert_eq!(error.kind(), ErrorKind::NotFound, "{error}");
    }

    let (raft, directory) = (&desk.node.raft, &desk.directory);
    directory.reached(through).await.expect("it follows");
    let store = Store::open_local(&Desk::objects(&desk.node)).expect("a store");
    let folder = desk.node.folder.path().join("purged");
    let checkpoints = Checkpoints::new(folder, store, directory.key().fingerprint());
    let purged = checkpoints.purge(raft, directory, through).await;
    assert!(purged.expect("published") > Some(0));
    let again = checkpoints.purge(raft, directory, through).await;
    assert_eq!(again, Ok(None), "it waits for the switch");
    let published = raft.catalog().checkpoint.clone().expect("published");
    let map = checkpoints.map_of(&published).await.expect("opens");
    assert!(map.is_purged(through) && map.is_erased(person(1)));
    assert_eq!(map.len(), 1);
    desk.close().await;
}
