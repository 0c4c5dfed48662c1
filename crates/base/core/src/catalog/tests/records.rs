//! Records: conditional changes, the lifetime of their objects, and their bytes.

use super::*;
use crate::access::{Grant, Permission, Role};

fn put(key: &str, expected: Expected, body: &str) -> RecordChange {
    RecordChange::put(key, expected, body.to_owned())
}

fn with_objects(key: &str, objects: ObjectChange) -> RecordChange {
    RecordChange {
        key: key.to_owned(),
        expected: Expected::Any,
        action: RecordAction::Put {
            body: None,
            objects,
        },
    }
}

fn commit(log: &mut Log, changes: &[RecordChange]) -> Outcome {
    log.apply(Command::ChangeRecords(changes.to_vec()))
}

#[test]
fn a_failed_expectation_changes_no_record() {
    let mut log = Log::new();
    commit(&mut log, &[put("a", Expected::Absent, "1")]);
    let (before, revision) = (log.catalog.records.clone(), LogIndex(log.index));
    for wrong in [
        put("a", Expected::Absent, "2"),
        put("a", Expected::Revision(LogIndex(1)), "2"),
        RecordChange::delete("missing", Expected::Revision(revision)),
        with_objects("missing", ObjectChange::Append(Vec::new())),
    ] {
        let outcome = commit(&mut log, &[put("b", Expected::Any, "1"), wrong]);
        assert_eq!(refusal(outcome), ErrorKind::Conflict);
        assert_eq!(log.catalog.records, before);
    }
    let twice = ["2", "3"].map(|body| put("a", Expected::Revision(revision), body));
    assert_eq!(commit(&mut log, &twice), Outcome::Done);
    let record = &log.catalog.records["a"];
    assert_eq!((&*record.body, record.revision), ("3", LogIndex(log.index)));
}

#[test]
fn an_object_is_garbage_once_it_is_dropped_or_its_term_is_over() {
    let mut log = Log::new();
    let keys = ["kept", "moved", "dropped", "uncommitted"].map(|n| format!("delivery/1/{n}"));
    let [kept, moved, dropped, _] = keys.clone().map(|key| object(&key));
    let all = ObjectChange::Append(vec![kept.clone(), moved.clone(), dropped]);
    let [a, b] = ["a", "b"].map(|key| put(key, Expected::Absent, "{}"));
    commit(&mut log, &[a, b, with_objects("a", all)]);
    let compact = [
        with_objects("a", ObjectChange::Replace(vec![kept.clone()])),
        with_objects("b", ObjectChange::Append(vec![moved.clone()])),
    ];
    commit(&mut log, &compact);
    let needed = |log: &Log, term| {
        let needed = Needed::new(&log.catalog, Term(term));
        keys.each_ref().map(|key| needed.is_needed(key))
    };
    assert_eq!(needed(&log, 1), [true, true, false, true]);
    assert_eq!(needed(&log, 2), [true, true, false, false]);
    let backed_up = log.catalog.named_objects().into_iter();
    let backed_up: Vec<ObjectRef> = backed_up.map(|named| named.object).collect();
    assert_eq!(backed_up, [kept, moved]);

    commit(&mut log, &[RecordChange::delete("b", Expected::Any)]);
    assert_eq!(needed(&log, 1), [true, false, false, true]);
    log.catalog.stamp += 24 * 60 * 60 * 1_000_000;
    commit(&mut log, &[put("a", Expected::Any, "{}")]);
    assert!(log.catalog.dropped_objects.is_empty());
}

#[test]
fn a_policy_rejects_documents_that_were_checked_before_it() {
    let mut log = Log::new();
    let earlier = LogIndex(log.index);
    let policy = Command::ChangeRecords(vec![put("policy/p", Expected::Any, "{}")]);
    log.apply(policy);
    assert_eq!(log.catalog.outcomes_table, None);
    for (checked, is_rejected) in [(earlier, true), (LogIndex(log.index), false)] {
        let documents = ApplyDocuments {
            checked: Some(checked),
            tags: vec![TagDefinition {
                status: crate::schema::TagStatus::Deprecated,
                ..tag("vip")
            }],
            ..ApplyDocuments::default()
        };
        let outcome = log.define(documents);
        assert_eq!(outcome.is_refusal(), is_rejected);
    }
}

#[test]
fn a_committed_record_is_applied_whatever_its_level() {
    let mut log = Log::new();
    let body = "{}";
    let change = put("reply/a", Expected::Absent, body);
    assert!(change.level() > log.catalog.level);
    assert_eq!(commit(&mut log, &[change]), Outcome::Done);
    assert_eq!(&*log.catalog.records["reply/a"].body, body);
}

#[test]
fn documents_in_records_are_applied_with_definitions_or_not_at_all() {
    let mut log = Log::new();
    let apply = |log: &mut Log, segments, record| {
        let documents = ApplyDocuments {
            segments,
            records: vec![record],
            ..ApplyDocuments::default()
        };
        log.define(documents)
    };
    let sms = |expected, body| put("channel/sms", expected, body);
    let delete = RecordChange::delete("channel/sms", Expected::Any);
    for (record, change) in [
        (sms(Expected::Absent, "1"), ChangeKind::Added),
        (sms(Expected::Any, "1"), ChangeKind::Unchanged),
        (sms(Expected::Any, "2"), ChangeKind::Changed),
        (delete, ChangeKind::Removed),
    ] {
        let reported = Change {
            document: "channel".to_owned(),
            name: name("sms"),
            change,
        };
        let outcome = apply(&mut log, Vec::new(), record);
        assert_eq!(outcome, Outcome::Applied(vec![reported]));
        let is_new_revision = log.catalog.defined == LogIndex(log.index);
        assert_eq!(is_new_revision, change != ChangeKind::Unchanged);
    }
    let outdated = sms(Expected::Revision(LogIndex(2)), "3");
    let outcome = apply(&mut log, vec![segment("all", Expr::All)], outdated);
    assert_eq!(refusal(outcome), ErrorKind::Conflict);
    assert!(log.catalog.segments.is_empty());
}

#[test]
fn a_grant_that_denies_export_delivers_only_by_an_explicit_permit() {
    let mut grant = Grant::of(Role::Marketer);
    assert!(grant.allows(Permission::Deliver));
    grant.deny.insert(Permission::Export);
    assert!(!grant.allows(Permission::Deliver));
    grant.permit.insert(Permission::Deliver);
    assert!(grant.allows(Permission::Deliver));
}

#[test]
fn golden_bytes_of_records_and_their_changes() {
    let changes = vec![
        put("a", Expected::Absent, "{}"),
        with_objects("a", ObjectChange::Replace(vec![object("o")])),
        RecordChange::delete("b", Expected::Revision(LogIndex(5))),
    ];
    let command = Command::ChangeRecords(changes);
    let golden: &[u8] = b"\x01\x81\xadChangeRecords\x93\
        \x83\xa3key\xa1a\xa8expected\xa6Absent\xa6action\x81\xa3Put\x82\xa4body\xa2{}\
        \xa7objects\x81\xa6Append\x90\
        \x83\xa3key\xa1a\xa8expected\xa3Any\xa6action\x81\xa3Put\x82\xa4body\xc0\
        \xa7objects\x81\xa7Replace\x91\x82\xa3key\xa1o\xa5bytes\x01\
        \x83\xa3key\xa1b\xa8expected\x81\xa8Revision\x05\xa6action\xa6Delete";
    assert_eq!(codec::encode(&command), golden);
    assert_eq!(codec::decode(golden, "command").ok(), Some(command));

    let record = Record {
        revision: LogIndex(5),
        body: "{}".into(),
        objects: [object("o")].into_iter().collect(),
    };
    let golden: &[u8] = b"\x01\x83\xa8revision\x05\xa4body\xa2{}\
        \xa7objects\x91\x82\xa3key\xa1o\xa5bytes\x01";
    assert_eq!(codec::encode(&record), golden);
    assert_eq!(codec::decode(golden, "record").ok(), Some(record));
}
