//! Deleted tags, and later tags that reuse their names.

use super::{definitions::rule_of, *};
use crate::catalog::Needed;

fn delete(log: &mut Log, text: &str) -> Outcome {
    log.apply(Command::DeleteTag {
        name: name(text),
        checked: log.catalog.defined,
    })
}

fn publish(log: &mut Log, job: JobId, text: &str) -> Outcome {
    log.publish(job, &format!("tag/{}/manifest", job.0), &[text])
}

/// The number and kind of the version of tag `t` that is read at `index`.
fn read(log: &Log, index: LogIndex) -> Option<(u64, TagKind)> {
    let published = log.catalog.version_at("t", index)?;
    Some((published.version.0, published.definition.kind))
}

#[test]
fn a_tag_that_something_reads_stays_and_the_refusal_names_the_readers() {
    let mut log = Log::new();
    let reads = |text: &str| Expr::Leaf(crate::segment::Scalar::Tag(name(text)));
    let shown = TagDefinition {
        display: [("en".to_owned(), "Spent".to_owned())].into(),
        ..tag("t")
    };
    let ruled = TagDefinition {
        sql: String::new(),
        rules: vec![rule_of("t", reads("t"))],
        ..tag("ruled")
    };
    let itself = TagDefinition {
        rules: vec![rule_of("alone", reads("alone"))],
        ..tag("alone")
    };
    let documents = ApplyDocuments {
        tags: vec![shown, ruled, itself],
        segments: vec![
            segment("plain", reads("t")),
            segment("by_display", reads("spent")),
        ],
        ..Default::default()
    };
    assert!(!log.define(documents).is_refusal());
    let Outcome::Refused(refused) = delete(&mut log, "t") else {
        panic!("deleted");
    };
    assert_eq!(refused.kind, ErrorKind::Conflict);
    let told = "tag `t` is used by by_display, plain, tag ruled";
    assert_eq!(refused.message, told);
    assert_eq!(delete(&mut log, "alone"), Outcome::Done);
    assert_eq!(refusal(delete(&mut log, "alone")), ErrorKind::NotFound);
}

#[test]
fn a_deletion_and_definitions_that_were_checked_at_the_same_time_refuse_each_other() {
    let mut log = Log::new();
    log.define_tags(vec![tag("t"), tag("other")]);
    let checked = log.catalog.defined;
    log.define_tags(vec![tag("reader")]);
    let late = Command::DeleteTag {
        name: name("t"),
        checked,
    };
    assert_eq!(refusal(log.apply(late)), ErrorKind::Conflict);

    let checked = Some(log.catalog.applied);
    assert_eq!(delete(&mut log, "t"), Outcome::Done);
    let documents = |log: &Log, checked| {
        Command::Apply(Box::new(ApplyDocuments {
            chain: log.catalog.chain + 1,
            tags: vec![tag("another")],
            checked,
            ..Default::default()
        }))
    };
    let late = documents(&log, checked);
    assert_eq!(refusal(log.apply(late)), ErrorKind::Conflict);
    let again = documents(&log, Some(log.catalog.applied));
    assert!(!log.apply(again).is_refusal());
}

#[test]
fn a_deleted_tag_is_read_where_it_was_and_the_next_of_its_name_has_nothing_of_it() {
    let mut log = Log::new();
    log.define_tags(vec![tag("t")]);
    for _ in 0..2 {
        let job = log.open_job(&["t"]);
        publish(&mut log, job, "t");
    }
    let old = log.catalog.applied;
    assert_eq!(delete(&mut log, "t"), Outcome::Done);
    let between = log.catalog.applied;
    let back = |version| Command::RollbackTag {
        name: name("t"),
        version: TagVersion(version),
    };
    assert_eq!(refusal(log.apply(back(1))), ErrorKind::NotFound);
    let other = TagDefinition {
        kind: TagKind::Category,
        ..tag("t")
    };
    log.define_tags(vec![other]);
    let unpublished = log.catalog.applied;
    assert_eq!(refusal(log.apply(back(1))), ErrorKind::NotFound);
    let job = log.open_job(&["t"]);
    let published = publish(&mut log, job, "t");
    assert_eq!(
        published,
        Outcome::Published(vec![(name("t"), TagVersion(1))])
    );
    let new = log.catalog.applied;
    let seen = [old, between, unpublished, new].map(|index| read(&log, index));
    let expected = [
        Some((2, TagKind::Int)),
        None,
        None,
        Some((1, TagKind::Category)),
    ];
    assert_eq!(seen, expected);

    // Advancing the floor drops the deletion marker and everything before it.
    log.apply(Command::AdvanceFloor { to: new });
    assert_eq!(read(&log, new), Some((1, TagKind::Category)));
    assert_eq!(log.catalog.tags["t"].versions.len(), 1);
}

#[test]
fn nothing_is_left_of_a_deleted_tag_once_nobody_can_read_it() {
    let mut log = Log::new();
    log.define_tags(vec![tag("t")]);
    let job = log.open_job(&["t"]);
    publish(&mut log, job, "t");
    let old = log.catalog.applied;
    delete(&mut log, "t");
    let key = format!("tag/{}/manifest", job.0);
    let is_needed = |log: &Log| Needed::new(&log.catalog, Term(1)).is_needed(&key);
    log.apply(Command::AdvanceFloor { to: old });
    assert!(is_needed(&log) && read(&log, old).is_some());
    let now = log.catalog.applied;
    log.apply(Command::AdvanceFloor { to: now });
    assert!(!is_needed(&log) && log.catalog.tags.is_empty());
}

#[test]
fn a_run_that_outlives_its_tag_gives_nothing_to_nobody_and_to_the_next_of_its_name() {
    let mut log = Log::new();
    let scheduled = |text: &str| TagDefinition {
        schedule: Some("@daily".to_owned()),
        ..tag(text)
    };
    log.define_tags(vec![scheduled("t")]);
    let [to_nobody, failing, to_the_next, to_fail_later] = [(); 4].map(|()| log.open_job(&["t"]));
    let fail = |job| Command::FailJob {
        job,
        reason: "two values".into(),
        end: JobEnd::Failed,
    };
    delete(&mut log, "t");
    assert!(log.catalog.tags["t"].due.is_none());
    let nothing = Outcome::Published(Vec::new());
    assert_eq!(publish(&mut log, to_nobody, "t"), nothing);
    assert_eq!(log.apply(fail(failing)), Outcome::Done);
    log.define_tags(vec![tag("t")]);
    assert_eq!(publish(&mut log, to_the_next, "t"), nothing);
    assert_eq!(log.apply(fail(to_fail_later)), Outcome::Done);
    let state = &log.catalog.tags["t"];
    assert!(state.versions.is_empty() && state.failures.is_empty());
    assert!(log.catalog.jobs.is_empty());
}
