//! Open backups, the objects that they copy, and the catalog of a restored cluster.

use super::*;

fn manifest(log: &mut Log, number: u16, key: &str) {
    let manifest = ManifestRef {
        object: object(key),
        flushed: LogIndex(1),
    };
    let commit = CommitManifest {
        shard: shard(number),
        epoch: ShardEpoch(1),
        base: None,
        manifest,
    };
    assert_eq!(log.apply(Command::CommitManifest(commit)), Outcome::Done);
}

/// A log with two workers that hold both shards, rows, two published tags, a static list that was
/// replaced, a manifest and an identity checkpoint.
fn lived_in() -> Log {
    let mut log = Log::new();
    log.apply(register("a", "", 1));
    log.apply(register("b", "", 1));
    let placements = [1, 2].map(|number| ShardPlacement {
        shard: shard(number),
        owner: NodeId(1),
        replicas: vec![NodeId(2)],
        seen: LogIndex::ZERO,
    });
    let placements = placements.to_vec();
    log.apply(Command::PlaceShards { placements });
    log.define_tags(vec![tag("t"), tag("u")]);
    let job = log.open_job(&["t", "u"]);
    log.publish(job, "tag/1/manifest", &["t", "u"]);
    for (key, replaces) in [("list/1/a", None), ("list/1/b", Some("list/1/a"))] {
        let list = KeptList::new(object(key), 1, 0);
        let kept = log.apply(Command::KeepList(Box::new(KeepList {
            name: name("staff"),
            replaces: replaces.map(str::to_owned),
            list,
        })));
        assert!(!kept.is_refusal(), "{kept:?}");
    }
    manifest(&mut log, 2, "shard/2/manifest");
    let checkpoint = CheckpointRef {
        object: object("identity/1-a/checkpoint"),
        index: LogIndex(1),
        older: Vec::new(),
    };
    log.apply(Command::CommitCheckpoint { checkpoint });
    let taken = log.apply(batch(2, 0, vec![]));
    assert!(!taken.is_refusal(), "{taken:?}");
    log
}

#[test]
fn a_backup_that_has_ended_is_not_extended() {
    let mut log = Log::new();
    assert_eq!(
        log.apply(Command::OpenBackup { expires_at: 5 }),
        Outcome::Done
    );
    let backup = LogIndex(log.index);
    let extend = || Command::ExtendBackup {
        backup,
        expires_at: 9,
    };
    assert_eq!(log.apply(extend()), Outcome::Done);
    assert_eq!(log.catalog.backups.get(&backup), Some(&9));
    assert_eq!(log.apply(Command::CloseBackup { backup }), Outcome::Done);
    assert!(log.catalog.backups.is_empty());
    for late in [extend(), Command::CloseBackup { backup }] {
        assert_eq!(refusal(log.apply(late)), ErrorKind::NotFound);
    }
}

#[test]
fn every_object_that_something_readable_lies_in_is_named_once() {
    let log = lived_in();
    let named = log.catalog.named_objects();
    let told: Vec<(&str, &Names)> = named
        .iter()
        .map(|named| (named.object.key.as_str(), &named.names))
        .collect();
    let checkpoint = log.catalog.checkpoint.clone().expect("committed");
    let expected = [
        ("identity/1-a/checkpoint", &Names::MapFiles(checkpoint)),
        ("journal/1", &Names::Nothing),
        // The list's earlier version is still readable at older indexes.
        ("list/1/a", &Names::Nothing),
        ("list/1/b", &Names::Nothing),
        ("shard/2/manifest", &Names::Runs(shard(2))),
        ("tag/1/manifest", &Names::Packs),
    ];
    assert_eq!(told, expected);
}

#[test]
fn a_restored_cluster_has_everything_but_the_processes_of_the_old_one() {
    let mut log = lived_in();
    log.apply(Command::OpenBackup { expires_at: 5 });
    log.apply(Command::SeatCoordinator {
        node: 1,
        address: "a".into(),
        incarnation: 7,
    });
    let before = &log.catalog;
    let restored = before.restored("new");
    assert_eq!(restored.cluster_id(), "new");
    assert!(restored.workers.is_empty() && restored.backups.is_empty());
    assert!(
        restored.coordinators.is_empty(),
        "their numbers are the new ones'"
    );
    let mut shards = restored.shards.values();
    assert!(shards.all(|shard| shard.holders().next().is_none()));
    let epochs = |catalog: &Catalog| -> Vec<ShardEpoch> {
        catalog.shards.values().map(|shard| shard.epoch).collect()
    };
    assert_eq!(epochs(&restored), epochs(before), "the next owner's is new");
    assert_eq!(restored.named_objects(), before.named_objects());
    let same = Catalog {
        cluster: before.cluster.clone(),
        workers: before.workers.clone(),
        shards: before.shards.clone(),
        backups: before.backups.clone(),
        coordinators: before.coordinators.clone(),
        ..restored
    };
    assert_eq!(same, *before);
}
