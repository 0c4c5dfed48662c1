//! How long the journal, tag versions and commit times are retained.

use super::*;

#[test]
fn the_journal_is_kept_until_every_shard_and_the_identity_map_have_it() {
    let mut log = Log::new();
    log.apply(register("a", "", 1));
    let owners = vec![
        (shard(1), NodeId(1), ShardEpoch(0)),
        (shard(2), NodeId(1), ShardEpoch(0)),
    ];
    log.apply(Command::AssignShards { owners });
    log.apply(batch(1, 0, vec![]));
    let flushed = LogIndex(log.index);
    for number in [1, 2] {
        assert_eq!(log.catalog.journal.len(), 1);
        let manifest = ManifestRef {
            object: object("m"),
            flushed,
        };
        log.apply(Command::CommitManifest(CommitManifest {
            shard: shard(number),
            epoch: ShardEpoch(1),
            base: None,
            manifest,
        }));
    }
    assert_eq!(log.catalog.journal.len(), 1);
    let checkpoint = CheckpointRef {
        object: object("i"),
        index: flushed,
        older: Vec::new(),
    };
    assert_eq!(
        log.apply(Command::CommitCheckpoint { checkpoint }),
        Outcome::Done
    );
    assert!(log.catalog.journal.is_empty());
    assert_eq!(log.catalog.trimmed, flushed);
}

#[cfg(feature = "failpoints")]
#[test]
fn known_bug_an_unread_journal_trimmed_is_found() {
    let test = the_journal_is_kept_until_every_shard_and_the_identity_map_have_it;
    crate::known_bug::is_found("bug.trims_unread_journal", test);
}

#[test]
fn a_checkpoint_reads_only_what_the_one_before_it_does() {
    let mut log = Log::new();
    let mut commit = |name: &str, older: &[&str]| {
        let checkpoint = CheckpointRef {
            object: object(&format!("identity/{name}/checkpoint")),
            index: LogIndex(log.index),
            older: older.iter().map(|old| format!("identity/{old}")).collect(),
        };
        log.apply(Command::CommitCheckpoint { checkpoint }) == Outcome::Done
    };
    assert!(
        !commit("0-x", &["0-never"]),
        "a folder that nobody has read"
    );
    assert!(commit("1-a", &[]));
    assert!(commit("2-b", &["1-a"]));
    assert!(commit("3-c", &["1-a"]));
    assert!(!commit("4-d", &["2-b"]), "its objects may be deleted");
    assert!(commit("5-e", &["3-c", "1-a"]));
}

#[test]
fn a_version_that_a_pin_reads_outlives_newer_ones_and_the_floor() {
    let mut log = Log::new();
    let one = TagDefinition {
        history: 1,
        ..tag("t")
    };
    log.define_tags(vec![one]);
    let run = |log: &mut Log| {
        let job = log.open_job(&["t"]);
        log.publish(job, "m", &["t"]);
    };
    run(&mut log);
    let pinned = LogIndex(log.index);
    log.apply(Command::Pin {
        index: pinned,
        owner: "me".into(),
        expires_at: i64::MAX,
    });
    run(&mut log);
    log.apply(Command::AdvanceFloor {
        to: LogIndex(log.index),
    });
    run(&mut log);
    assert!(log.catalog.is_readable(pinned));
    let read = log
        .catalog
        .version_at("t", pinned)
        .map(|published| published.version);
    assert_eq!(read, Some(TagVersion(1)));
    assert_eq!(
        log.catalog.commit_time(pinned).map(|at| at.0),
        Some(1_000 * pinned.0 as i64)
    );
}

#[cfg(feature = "failpoints")]
#[test]
fn known_bug_a_pinned_version_forgotten_is_found() {
    let test = a_version_that_a_pin_reads_outlives_newer_ones_and_the_floor;
    crate::known_bug::is_found("bug.forgets_what_is_pinned", test);
}

#[test]
fn the_floor_keeps_its_own_commit_time() {
    let mut log = Log::new();
    for _ in 0..5 {
        log.apply(Command::Barrier);
    }
    let floor = LogIndex(log.index - 2);
    log.apply(Command::AdvanceFloor { to: floor });
    assert_eq!(
        log.catalog.commit_time(floor).map(|at| at.0),
        Some(1_000 * floor.0 as i64)
    );
    assert_eq!(log.catalog.commit_time(LogIndex(1)), None);
}

#[test]
fn history_that_a_saved_segment_reads_does_not_expire() {
    let mut log = Log::new();
    let expr = crate::segment::parse("at_version(t, 2) = previous(t, 2)").expect("valid");
    let documents = ApplyDocuments {
        chain: 1,
        tags: vec![TagDefinition {
            history: 1,
            ..tag("t")
        }],
        segments: vec![segment("s", expr)],
        ..Default::default()
    };
    log.catalog.level = 5;
    log.apply(Command::Apply(Box::new(documents)));
    let retained = |log: &mut Log| {
        log.apply(Command::AdvanceFloor {
            to: LogIndex(log.index),
        });
        Vec::from_iter(
            log.catalog.tags[&name("t")]
                .versions
                .iter()
                .map(|one| one.version.0),
        )
    };
    for _ in 0..7 {
        retained(&mut log);
        let job = log.open_job(&["t"]);
        log.publish(job, "m", &["t"]);
    }
    assert_eq!(retained(&mut log), [2, 5, 6, 7]);
    log.apply(Command::DeleteSegment { name: name("s") });
    assert_eq!(retained(&mut log), [7]);
}
