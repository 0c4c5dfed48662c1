//! Shard assignment, and which manifests are accepted.

use super::*;

#[test]
fn a_manifest_is_taken_under_the_current_epoch_and_base_only() {
    let mut log = Log::new();
    for worker in ["a", "b"] {
        log.apply(register(worker, "", 1));
    }
    let assign = |owner, epoch| Command::AssignShards {
        owners: vec![(shard(1), NodeId(owner), ShardEpoch(epoch))],
    };
    log.apply(assign(1, 0));
    let commit = |epoch, base: Option<&str>, key: &str, flushed| {
        Command::CommitManifest(CommitManifest {
            shard: shard(1),
            epoch: ShardEpoch(epoch),
            base: base.map(str::to_owned),
            manifest: ManifestRef {
                object: object(key),
                flushed: LogIndex(flushed),
            },
        })
    };
    assert_eq!(log.apply(commit(1, None, "m1", 2)), Outcome::Done);
    log.apply(assign(2, 1));
    log.apply(assign(1, 0));
    assert_eq!(log.catalog.shards[&shard(1)].owner, Some(NodeId(2)));
    assert_eq!(
        refusal(log.apply(commit(1, Some("m1"), "m2", 3))),
        ErrorKind::Conflict
    );
    assert_eq!(
        refusal(log.apply(commit(2, None, "m2", 3))),
        ErrorKind::Conflict
    );
    assert_eq!(
        refusal(log.apply(commit(2, Some("m1"), "m2", 1))),
        ErrorKind::Invalid
    );
    assert_eq!(
        refusal(log.apply(commit(2, Some("m1"), "m2", 99))),
        ErrorKind::Invalid
    );
    assert_eq!(log.apply(commit(2, Some("m1"), "m2", 4)), Outcome::Done);
}

#[cfg(feature = "failpoints")]
#[test]
fn known_bug_a_manifest_of_an_old_epoch_taken_is_found() {
    let test = a_manifest_is_taken_under_the_current_epoch_and_base_only;
    crate::known_bug::is_found("bug.takes_old_epochs", test);
}

#[test]
fn only_an_owner_who_changes_gets_a_new_epoch() {
    let mut log = Log::new();
    for worker in ["a", "b"] {
        log.apply(register(worker, "", 1));
    }
    let mut place = |owner, replicas: &[u64], seen| {
        let placement = ShardPlacement {
            shard: shard(1),
            owner: NodeId(owner),
            replicas: replicas.iter().map(|id| NodeId(*id)).collect(),
            seen: LogIndex(seen),
        };
        let placements = vec![placement];
        assert_eq!(
            log.apply(Command::PlaceShards { placements }),
            Outcome::Done
        );
        let now = log.catalog.shards[&shard(1)].clone();
        let replicas: Vec<u64> = now.replicas.iter().map(|id| id.0).collect();
        (now.owner.map(|id| id.0), replicas, now.epoch.0, now.since.0)
    };
    assert_eq!(place(1, &[], 0), (Some(1), vec![], 1, 4));
    assert_eq!(place(1, &[2, 2, 1], 4), (Some(1), vec![2], 1, 5));
    assert_eq!(place(2, &[1], 5), (Some(2), vec![1], 2, 6));
    let stale = place(1, &[], 5);
    assert_eq!(stale, (Some(2), vec![1], 2, 6), "it was placed since");
    let unknown = place(3, &[], 6);
    assert_eq!(unknown, (Some(2), vec![1], 2, 6), "there is no worker 3");
}

#[test]
fn a_worker_is_removed_once_it_holds_nothing_and_never_comes_back() {
    let mut log = Log::new();
    log.apply(register("a", "", 1));
    log.apply(register("b", "", 1));
    let owners = vec![(shard(1), NodeId(1), ShardEpoch(0))];
    log.apply(Command::AssignShards { owners });
    let remove = |worker| Command::RemoveWorker {
        worker: NodeId(worker),
    };
    assert_eq!(refusal(log.apply(remove(1))), ErrorKind::Conflict);
    assert_eq!(refusal(log.apply(remove(3))), ErrorKind::NotFound);
    assert_eq!(log.apply(remove(2)), Outcome::Done);
    assert_eq!(refusal(log.apply(register("b", "", 1))), ErrorKind::Invalid);
    let drain = |worker| Command::DrainWorker {
        worker: NodeId(worker),
        draining: true,
    };
    assert_eq!(refusal(log.apply(drain(2))), ErrorKind::NotFound);
    assert_eq!(log.apply(drain(1)), Outcome::Done);
    assert_eq!(log.apply(register("a", "z", 3)), Outcome::Worker(NodeId(1)));
    let worker = log.catalog.worker(NodeId(1)).expect("known");
    assert_eq!(
        (worker.zone.as_str(), worker.capacity, worker.state),
        ("z", 3, WorkerState::Draining),
        "a restart does not end it"
    );
    assert_eq!(
        log.apply(register("c", "", 1)),
        Outcome::Worker(NodeId(3)),
        "no number is given twice"
    );
    assert!(log.catalog.worker_named("b").is_none());
}
