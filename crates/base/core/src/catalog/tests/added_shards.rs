//! Adding shards: what is rejected, and which journal entries the new shards read.

use super::*;

pub(super) fn declare(count: u16) -> Command {
    Command::Scale(ScalingChange::DeclareShards(count))
}

fn manifest(flushed: u64) -> ManifestRef {
    ManifestRef {
        object: object("manifest"),
        flushed: LogIndex(flushed),
    }
}

pub(super) fn add(chain: u64, numbers: &[u16], flushed: u64) -> Command {
    let shards = numbers.iter().map(|number| NewShard {
        shard: shard(*number),
        epoch: ShardEpoch(0),
        manifest: Some(manifest(flushed)),
    });
    let shards = shards.collect();
    Command::Scale(ScalingChange::AddShards(AddShards { chain, shards }))
}

#[test]
fn only_the_next_declared_shards_are_added_and_older_batches_are_rejected() {
    let mut log = Log::new();
    for count in [0, 1, 1_027] {
        assert_eq!(refusal(log.apply(declare(count))), ErrorKind::Invalid);
    }
    log.apply(declare(4));
    for command in [
        add(2, &[3], 0),
        add(1, &[], 0),
        add(1, &[4], 0),
        add(1, &[3, 4, 5], 0),
    ] {
        assert_eq!(refusal(log.apply(command)), ErrorKind::Conflict);
    }
    assert_eq!(log.apply(add(1, &[3, 4], 0)), Outcome::Done);
    assert_eq!(log.catalog.shards_at(LogIndex(log.index - 1)).len(), 2);
    assert_eq!(log.catalog.shards_at(LogIndex(log.index)).len(), 4);
    assert_eq!(
        refusal(log.apply(batch(1, 0, Vec::new()))),
        ErrorKind::Conflict
    );
}

#[test]
fn the_journal_after_the_copied_manifest_is_kept_for_the_new_shard() {
    let mut log = Log::new();
    log.apply(batch(1, 0, Vec::new()));
    log.apply(batch(2, 3, Vec::new()));
    log.apply(declare(3));
    for shard in ShardId::all(2) {
        let commit = CommitManifest {
            shard,
            epoch: ShardEpoch(0),
            base: None,
            manifest: manifest(3),
        };
        assert_eq!(log.apply(Command::CommitManifest(commit)), Outcome::Done);
    }
    let checkpoint = CheckpointRef {
        object: object("identity"),
        index: LogIndex(3),
        older: Vec::new(),
    };
    log.apply(Command::CommitCheckpoint { checkpoint });
    assert_eq!(log.apply(add(3, &[3], 2)), Outcome::Done);
    assert_eq!(log.catalog.trimmed, LogIndex(2));
    let sections = &log.catalog.journal[&LogIndex(3)].sections;
    assert_eq!(sections[1], (shard(3), sections[0].1));
}
