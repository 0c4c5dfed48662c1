//! Replaced tag manifests and list entries, redacted errors, and the records of purposes.

use super::*;

fn log_with_tags() -> Log {
    let mut log = Log::new();
    let level = PRIVACY_LEVEL;
    log.apply(Command::RaiseLevel { level });
    log.apply(Command::Apply(Box::new(ApplyDocuments {
        chain: 1,
        tags: vec![tag("a"), tag("b")],
        segments: vec![segment("s", Expr::All)],
        ..Default::default()
    })));
    log
}

fn open(log: &mut Log, tags: &[&str]) -> JobId {
    let tags = tags.iter().map(|tag| name(tag)).collect();
    log.apply(Command::OpenJob { tags, as_of: 0 });
    JobId(log.index)
}

fn with_rows(tag: &str, rows: u64) -> PublishedTag {
    let name = name(tag);
    PublishedTag { name, rows }
}

fn manifest(job: JobId) -> String {
    format!("tag/{}/manifest", job.0)
}

fn result(job: JobId, tags: Vec<PublishedTag>) -> PublishTags {
    PublishTags {
        tags,
        ..PublishTags::new(job, object(&manifest(job)))
    }
}

fn replace(job: JobId, old: JobId, tags: Vec<PublishedTag>) -> Command {
    Command::ReplaceObjects(Box::new(ObjectReplacement::TagManifest {
        job,
        old: manifest(old),
        new: object(&rewritten_manifest_key(job, "n")),
        tags,
    }))
}

fn stored(log: &Log, tag: &str) -> Vec<(JobId, u64)> {
    let versions = log.catalog.tags[tag].versions.iter();
    versions.map(|one| (one.stored_by(), one.rows)).collect()
}

fn is_needed(log: &Log, job: JobId) -> bool {
    Needed::new(&log.catalog, Term(1)).is_needed(&manifest(job))
}

#[test]
fn rollbacks_and_skipped_tags_cannot_keep_a_replaced_manifest() {
    let mut log = log_with_tags();
    let first = open(&mut log, &["a", "b"]);
    let both = |rows| vec![with_rows("a", rows), with_rows("b", rows)];
    log.apply(Command::PublishTags(result(first, both(5))));
    let rewrite = open(&mut log, &[]);
    let (name_a, version) = (name("a"), TagVersion(1));
    log.apply(Command::RollbackTag {
        name: name_a,
        version,
    });
    let run = open(&mut log, &["b"]);
    assert_eq!(log.apply(replace(rewrite, first, both(4))), Outcome::Done);
    assert_eq!(stored(&log, "a"), [(rewrite, 4), (rewrite, 4)]);
    assert!(is_needed(&log, first), "the open run may read it");
    assert!(log.catalog.jobs[&run].reads_up_to(LogIndex(first.0)));

    let mut skipping = result(run, Vec::new());
    skipping.skipped.insert(name("b"));
    log.apply(Command::PublishTags(skipping));
    assert_eq!(stored(&log, "b"), [(rewrite, 4), (rewrite, 4)]);
    assert!(!is_needed(&log, first) && is_needed(&log, rewrite));
    let newest = log.catalog.version_at("b", LogIndex(log.index));
    assert_eq!(newest.map(Published::computed_by), Some(first));
}

#[test]
fn a_rewrite_changes_only_its_tags_and_only_while_its_job_is_open() {
    let mut log = log_with_tags();
    let first = open(&mut log, &["a", "b"]);
    let tags = vec![with_rows("a", 5), with_rows("b", 5)];
    log.apply(Command::PublishTags(result(first, tags)));
    let lost = open(&mut log, &[]);
    log.apply(Command::FailJob {
        job: lost,
        reason: String::new(),
        end: JobEnd::Lost,
    });
    assert_eq!(log.catalog.ended_runs.len(), 1, "it is no tag run");
    let late = log.apply(replace(lost, first, vec![with_rows("a", 4)]));
    assert_eq!(refusal(late), ErrorKind::Conflict);
    let rewrite = open(&mut log, &[]);
    log.apply(replace(rewrite, first, vec![with_rows("a", 4)]));
    assert_eq!(stored(&log, "a"), [(rewrite, 4)]);
    assert_eq!(stored(&log, "b"), [(first, 5)]);
    assert!(is_needed(&log, first) && !is_needed(&log, lost));
}

#[test]
fn an_older_version_of_a_list_is_replaced_in_place() {
    let mut log = log_with_tags();
    let [old, newer, purged] = ["list/1/old", "list/1/newer", "list/1/purged"];
    for (replaces, key) in [(None, old), (Some(old.to_owned()), newer)] {
        let list = KeptList::new(object(key), 2, 2);
        let name = name("l");
        log.apply(Command::KeepList(Box::new(KeepList {
            name,
            replaces,
            list,
        })));
    }
    let replace = Command::ReplaceObjects(Box::new(ObjectReplacement::ListEntries {
        old: old.to_owned(),
        new: object(purged),
        identifiers: 1,
        people: 0,
    }));
    assert_eq!(log.apply(replace.clone()), Outcome::Done);
    assert_eq!(refusal(log.apply(replace)), ErrorKind::Conflict);
    let versions = log.catalog.lists["l"].values();
    let versions = versions.map(|list| (list.entries.key.as_str(), list.identifiers, list.people));
    assert_eq!(Vec::from_iter(versions), [(purged, 1, 0), (newer, 2, 2)]);
    assert!(!Needed::new(&log.catalog, Term(1)).is_needed(old));
}

#[test]
fn no_error_from_before_an_erasure_quotes_a_value() {
    let mut log = log_with_tags();
    let fail = |job, value: &str| Command::FailJob {
        job,
        reason: format!("cannot cast {value}"),
        end: JobEnd::Failed,
    };
    let (ended, failing) = (open(&mut log, &["a"]), open(&mut log, &["a"]));
    let tested = open(&mut log, &["b"]);
    log.apply(fail(ended, "marker"));
    assert!(format!("{:?}", log.catalog).contains("marker"));
    log.catalog.redact_tag_errors();
    log.apply(fail(failing, "marker"));
    let test = |found: &str, examples| FailedTest {
        test: "a test".to_owned(),
        found: found.to_owned(),
        examples,
    };
    let examples = vec![OneId::new(shard(1), 0)];
    let tests = vec![test("marker", examples), test("7 people", Vec::new())];
    let mut rejected = result(tested, Vec::new());
    rejected.failed.push(FailedTag {
        name: name("b"),
        reason: FailureReason::Tests(tests),
    });
    log.apply(Command::PublishTags(rejected));
    let later = open(&mut log, &["a"]);
    log.apply(fail(later, "fresh"));
    let all = format!("{:?}", log.catalog);
    assert!(!all.contains("marker") && all.contains("fresh") && all.contains("7 people"));
}

#[test]
fn the_segment_of_a_purpose_is_neither_deleted_nor_pruned() {
    let mut log = log_with_tags();
    let refusals = StoredRefusals {
        segment: Some(name("s")),
        ..StoredRefusals::default()
    };
    let change = Command::ChangeRecords(vec![refusals.to_change(Purpose::Sharing)]);
    assert_eq!(log.apply(change), Outcome::Done);
    let has = Purpose::ALL.map(|purpose| log.catalog.has_refusals(purpose));
    assert_eq!(has, [false, true]);
    let deleted = log.apply(Command::DeleteSegment { name: name("s") });
    assert_eq!(refusal(deleted), ErrorKind::Conflict);
    let mut nothing = ApplyDocuments::default();
    log.catalog.prune(&mut nothing);
    let removed = nothing.removed.iter().map(|gone| gone.name.as_str());
    assert_eq!(Vec::from_iter(removed), ["a", "b"]);
}
