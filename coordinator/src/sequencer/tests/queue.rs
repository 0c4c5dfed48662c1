//! Tests of requests that are queued while the sequencer cannot serve them.

use std::{path::Path, sync::Arc, time::Duration};

use futures::{FutureExt, future::join_all};
use tagma_core::{
    ErrorKind, ErrorReason, LogIndex,
    catalog::{ApplyDocuments, Command, RequestId},
};
use tagma_identity::HashKey;
use tagma_store::Store;
use tokio_util::sync::CancellationToken;

use super::desk::Desk;
use crate::{
    identity::Directory,
    journal::JournalCache,
    raft::{RaftNode, TestCluster},
    sequencer::{Sequencer, SequencerHandle, handle::QUEUE_REQUESTS},
    testing::{Alone, documents},
};

/// A sequencer whose identity map never advances, so that it never starts to serve requests.
fn held_up(node: &Alone) -> (Sequencer, SequencerHandle) {
    held_up_on(&node.raft, &Desk::objects(node))
}

fn held_up_on(raft: &RaftNode, objects: &Path) -> (Sequencer, SequencerHandle) {
    let store = Store::open_local(objects).expect("a store");
    let key = HashKey::from_bytes(&[5; 32]).expect("a key");
    let directory = Arc::new(Directory::new(key, None));
    let journal = Arc::new(JournalCache::new(store.clone()));
    Sequencer::new(raft.clone(), store, directory, journal)
}

fn request(number: usize) -> RequestId {
    RequestId(format!("request-{number}"))
}

#[tokio::test]
async fn a_full_queue_refuses_with_a_hint() {
    let node = Alone::start().await;
    let (_sequencer, handle) = held_up(&node);
    let define = |number| handle.define(ApplyDocuments::default(), request(number));
    let mut waiting: Vec<_> = (0..QUEUE_REQUESTS).map(|n| define(n).boxed()).collect();
    for request in &mut waiting {
        assert!(request.now_or_never().is_none(), "it waits");
    }
    let error = define(QUEUE_REQUESTS).await.expect_err("full");
    assert_eq!(error.kind(), ErrorKind::Exhausted, "{error}");
    assert!(error.retry_after().is_some_and(|ms| ms > 0));
    assert_eq!(error.reason(), Some(ErrorReason::QueueFull));
    // A write barrier, as for a leadership transfer, waits for queue space instead of failing.
    assert!(handle.still().now_or_never().is_none(), "it waits for room");
}

#[tokio::test]
async fn who_waits_for_a_leader_that_is_gone_is_told() {
    let node = Alone::start().await;
    let (sequencer, handle) = held_up(&node);
    let stop = CancellationToken::new();
    let before = node.raft.catalog().applied;
    let task = tokio::spawn(sequencer.run(stop.clone()));
    // Once its barrier entry is applied, the sequencer waits for the map, and requests queue up.
    node.until(|catalog| catalog.applied > LogIndex(before.0))
        .await;
    let requests = (0..3).map(|number| {
        let handle = handle.clone();
        async move {
            let documents = ApplyDocuments::default();
            handle.define(documents, request(number)).await
        }
    });
    let requests = tokio::spawn(join_all(requests.collect::<Vec<_>>()));
    node.raft.shutdown().await.expect("stops");
    for answer in requests.await.expect("all are answered") {
        assert_eq!(answer.expect_err("no leader").kind(), ErrorKind::NotLeader);
    }
    stop.cancel();
    task.await.expect("ends");
}

#[tokio::test]
async fn a_new_leader_takes_nothing_before_its_map_has_what_came_before() {
    let node = Alone::start().await;
    let (sequencer, handle) = held_up(&node);
    let stop = CancellationToken::new();
    let before = node.raft.catalog().applied;
    let task = tokio::spawn(sequencer.run(stop.clone()));
    node.until(|catalog| catalog.applied > before).await;
    // Commit other entries for far longer than a definition would take.
    let others = async {
        for _ in 0..20 {
            node.propose(Command::Barrier).await;
        }
    };
    tokio::select! {
        _ = handle.define(documents("identifier: mail\n"), request(0)) => {
            panic!("it was answered by a leader that does not know who is who");
        }
        () = others => {}
    }
    assert!(node.raft.catalog().identifiers.is_empty());
    stop.cancel();
    task.await.expect("ends");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_leader_whose_identity_map_has_stalled_transfers_the_leadership() {
    let cluster = TestCluster::started().await;
    let (first, term) = cluster.leader().await;
    let objects = tempfile::tempdir().expect("a directory");
    let (mut sequencer, _handle) = held_up_on(&cluster.nodes[&first], objects.path());
    sequencer.map_stall_timeout = Duration::from_millis(50);
    let stop = CancellationToken::new();
    let task = tokio::spawn(sequencer.run(stop.clone()));
    let (_, later) = cluster.leader_other_than(first).await;
    assert!(later > term);
    stop.cancel();
    task.await.expect("ends");
}

#[cfg(feature = "failpoints")]
#[test]
fn known_bug_people_resolved_by_an_old_map_is_found() {
    let test = a_new_leader_takes_nothing_before_its_map_has_what_came_before;
    tagma_core::known_bug::is_found("bug.resolves_by_an_old_map", test);
}
