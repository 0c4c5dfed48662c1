//! Changes of the data that tags read, and tag versions that share the values of an earlier one.

use std::collections::BTreeSet;

use super::*;
use crate::catalog::{
    ANALYSIS_LEVEL, InputChanges, Needed, ReusedValues, TAG_REUSE_LEVEL, TableRows,
};

fn log_with_tag() -> Log {
    let mut log = Log::new();
    let level = TAG_REUSE_LEVEL;
    log.apply(Command::RaiseLevel { level });
    log.define_tags(vec![tag("t")]);
    log
}

fn run(log: &mut Log, is_skipped: bool) -> (JobId, Outcome) {
    let (tags, as_of) = (vec![name("t")], log.index.cast_signed());
    log.apply(Command::OpenJob { tags, as_of });
    let job = JobId(log.index);
    let computed = PublishedTag {
        name: name("t"),
        rows: 5,
    };
    let publish = Command::PublishTags(PublishTags {
        tags: Vec::from_iter((!is_skipped).then_some(computed)),
        skipped: BTreeSet::from_iter(is_skipped.then(|| name("t"))),
        ..PublishTags::new(job, object(&format!("tag/{}/manifest", job.0)))
    });
    (job, log.apply(publish))
}

#[test]
fn a_skipped_tag_gets_a_version_that_keeps_the_stored_values_alive() {
    let mut log = log_with_tag();
    assert_eq!(refusal(run(&mut log, true).1), ErrorKind::Invalid);
    let mut log = log_with_tag();
    let (first, _) = run(&mut log, false);
    run(&mut log, true);
    run(&mut log, true);
    let (last, _) = run(&mut log, true);
    let newest = log.catalog.version_at("t", LogIndex(log.index));
    let newest = newest.expect("a version").clone();
    let reused = ReusedValues {
        version: TagVersion(1),
        job: first,
    };
    assert_eq!((newest.version, newest.rows), (TagVersion(4), 5));
    assert_eq!(
        (newest.reused, newest.source_index.0),
        (Some(reused), last.0)
    );
    assert_eq!(log.catalog.published_by(last), [&newest]);

    let state = log.catalog.tags.get_mut("t").expect("the tag");
    state.versions = [newest.clone()].into_iter().collect();
    let needed = Needed::new(&log.catalog, Term(1));
    assert!(needed.is_needed(&newest.manifest.key));
    assert!(!needed.is_needed(&format!("tag/{}/manifest", last.0)));
}

#[test]
fn rows_change_their_table_and_new_people_change_everything() {
    let mut log = log_with_tag();
    let before = LogIndex(log.index);
    let is_changed = |log: &Log, table| log.catalog.input_changes.any_after(before, [&name(table)]);
    let Command::Batch(mut rows) = batch(2, 0, Vec::new()) else {
        panic!("a batch");
    };
    rows.created.clear();
    rows.tables = vec![TableRows {
        table: name("orders"),
        rows: 1,
        bytes: 1,
        has_deletions: false,
    }];
    log.apply(Command::Batch(rows));
    assert!(is_changed(&log, "orders") && !is_changed(&log, "visits"));
    log.apply(batch(3, 0, Vec::new()));
    assert!(is_changed(&log, "orders") && is_changed(&log, "visits"));
}

#[test]
fn from_level_6_new_people_and_upgrades_do_not_change_other_tables() {
    let mut log = log_with_tag();
    let before = LogIndex(log.index);
    let level = ANALYSIS_LEVEL;
    log.apply(Command::RaiseLevel { level });
    assert!(!log.catalog.input_changes.any_after(before, []));
    log.apply(batch(2, 0, Vec::new()));
    let changes = &log.catalog.input_changes;
    assert!(changes.last_of_rows([&name("visits")]) <= before);
    assert_eq!(changes.last_of_people(), LogIndex(log.index));
    assert!(changes.any_after(before, []));
}

#[test]
fn golden_bytes_of_input_changes_and_reused_values() {
    let changes: &[u8] = b"\x01\x82\xaaeverything\x05\xa6tables\x81\xa1t\x07";
    let decoded: InputChanges = codec::decode(changes, "changes").expect("valid");
    assert!(decoded.any_after(LogIndex(6), [&name("t")]));
    assert!(!decoded.any_after(LogIndex(5), [&name("u")]));
    assert_eq!(codec::encode(&decoded), changes);
    let reused = ReusedValues {
        version: TagVersion(1),
        job: JobId(9),
    };
    assert_eq!(
        codec::encode(&reused),
        b"\x01\x82\xa7version\x01\xa3job\x09"
    );
}
