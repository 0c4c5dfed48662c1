//! Shards that skip a corrupt journal entry.

use super::*;

#[test]
fn a_skipped_entry_has_something_else_for_its_shards_and_every_holder_begins_anew() {
    let mut log = Log::new();
    log.apply(register("a", "", 1));
    log.apply(Command::AssignShards {
        owners: vec![(shard(1), NodeId(1), ShardEpoch(0))],
    });
    assert!(!log.apply(batch(1, 0, Vec::new())).is_refusal());
    let entry = LogIndex(log.index);
    let skip = |entry, number| {
        Command::SkipEntry(SkipEntry {
            entry,
            instead: vec![(shard(number), vec![7])],
        })
    };
    assert_eq!(
        refusal(log.apply(skip(LogIndex(1), 1))),
        ErrorKind::NotFound
    );
    assert_eq!(refusal(log.apply(skip(entry, 2))), ErrorKind::Conflict);
    assert_eq!(log.catalog.instead_of(entry, shard(1)), None);

    assert_eq!(log.apply(skip(entry, 1)), Outcome::Done);
    assert_eq!(log.catalog.instead_of(entry, shard(1)), Some(&[7][..]));
    assert_eq!(log.catalog.instead_of(entry, shard(2)), None);
    let now = &log.catalog.shards[&shard(1)];
    assert_eq!((now.owner, now.epoch), (Some(NodeId(1)), ShardEpoch(3)));

    let missing = |log: &Log, index| log.catalog.missing_at(index).collect::<Vec<_>>();
    assert_eq!(missing(&log, LogIndex(entry.0 - 1)), []);
    assert_eq!(missing(&log, entry), [(entry, 1)]);
    assert_eq!(log.apply(Command::SettleSkipped { entry }), Outcome::Done);
    assert_eq!(missing(&log, entry), []);
    assert_eq!(log.catalog.instead_of(entry, shard(1)), Some(&[7][..]));
}

#[test]
fn what_a_shard_has_in_its_files_is_not_skipped() {
    let mut log = Log::new();
    log.apply(batch(1, 0, Vec::new()));
    let entry = LogIndex(log.index);
    log.apply(Command::CommitManifest(CommitManifest {
        shard: shard(1),
        epoch: ShardEpoch(0),
        base: None,
        manifest: ManifestRef {
            object: object("m"),
            flushed: entry,
        },
    }));
    let skip = SkipEntry {
        entry,
        instead: vec![(shard(1), Vec::new())],
    };
    let refused = log.apply(Command::SkipEntry(skip));
    assert_eq!(refusal(refused), ErrorKind::Conflict);
}

#[test]
fn dropping_runs_reopens_the_shard_and_warns_from_their_first_entry() {
    let mut log = Log::new();
    log.apply(batch(1, 0, Vec::new()));
    let entry = LogIndex(log.index);
    let commit = CommitManifest {
        shard: shard(1),
        epoch: ShardEpoch(0),
        base: None,
        manifest: ManifestRef {
            object: object("m"),
            flushed: entry,
        },
    };
    let command = Command::DropRuns { commit, entry };
    assert_eq!(log.apply(command.clone()), Outcome::Done);
    assert_eq!(refusal(log.apply(command)), ErrorKind::Conflict);
    assert_eq!(log.catalog.shards[&shard(1)].epoch, ShardEpoch(2));
    assert_eq!(Vec::from_iter(log.catalog.missing_at(entry)), [(entry, 1)]);
}
