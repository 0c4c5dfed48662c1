//! Tag runs are published once or not at all.

use std::collections::{BTreeMap, BTreeSet};

use super::*;

/// The result of a run that has computed one row of each of `tags`.
pub(super) fn result_of(job: JobId, manifest: &str, tags: &[&str]) -> PublishTags {
    let published = tags.iter().map(|tag| PublishedTag {
        name: name(tag),
        rows: 1,
    });
    PublishTags {
        tags: published.collect(),
        ..PublishTags::new(job, object(manifest))
    }
}

impl Log {
    /// Starts a run of `tags`, as of 7.
    pub(super) fn open_job(&mut self, tags: &[&str]) -> JobId {
        let tags = tags.iter().map(|tag| name(tag)).collect();
        match self.apply(Command::OpenJob { tags, as_of: 7 }) {
            Outcome::Job(job) => job,
            other => panic!("{other:?}"),
        }
    }

    pub(super) fn publish(&mut self, job: JobId, manifest: &str, tags: &[&str]) -> Outcome {
        self.apply(Command::PublishTags(result_of(job, manifest, tags)))
    }
}

#[test]
fn a_run_is_published_once_on_all_shards_or_not_at_all() {
    let mut log = Log::new();
    log.define_tags(vec![tag("t")]);
    let publish = |job| Command::PublishTags(result_of(job, "tag/1", &["t"]));
    let job = log.open_job(&["t"]);
    assert_eq!(log.catalog.oldest_kept(), LogIndex(0));
    let published = log.apply(publish(job));
    assert_eq!(
        published,
        Outcome::Published(vec![(name("t"), TagVersion(1))])
    );
    assert_eq!(refusal(log.apply(publish(job))), ErrorKind::Conflict);
    let failed = log.open_job(&["t"]);
    log.apply(Command::FailJob {
        job: failed,
        reason: "no".into(),
        end: JobEnd::Lost,
    });
    assert_eq!(refusal(log.apply(publish(failed))), ErrorKind::Conflict);
    let again = log.open_job(&["t"]);
    log.apply(publish(again));
    let at = log.catalog.version_at("t", LogIndex(log.index - 1));
    assert_eq!(at.map(|published| published.version), Some(TagVersion(1)));
    let back = Command::RollbackTag {
        name: name("t"),
        version: TagVersion(1),
    };
    let rolled = log.apply(back);
    assert_eq!(rolled, Outcome::Published(vec![(name("t"), TagVersion(3))]));
}

#[cfg(feature = "failpoints")]
#[test]
fn known_bug_a_run_published_twice_is_found() {
    let test = a_run_is_published_once_on_all_shards_or_not_at_all;
    crate::known_bug::is_found("bug.publishes_twice", test);
}

#[test]
fn what_a_run_has_published_is_told_by_its_job() {
    let mut log = Log::new();
    log.define_tags(vec![tag("t")]);
    let job = log.open_job(&["t"]);
    assert!(log.catalog.published_by(job).is_empty());
    log.publish(job, "tag/1", &["t"]);
    // A rollback republishes the values as a new version, which belongs to no run.
    log.apply(Command::RollbackTag {
        name: name("t"),
        version: TagVersion(1),
    });
    let versions = log.catalog.published_by(job);
    assert_eq!(versions.len(), 1);
    assert_eq!((versions[0].version, versions[0].rows), (TagVersion(1), 1));
}

/// `keeping` is `keep_last`, `reader` reads it, `second` reads `reader`, and `other` reads no tag.
const KEEPING: [&str; 4] = ["keeping", "reader", "second", "other"];

fn with_keeping() -> Log {
    let mut log = Log::new();
    let keeping = TagDefinition {
        on_missing: crate::schema::OnMissing::KeepLast,
        ..tag("keeping")
    };
    log.define_tags(vec![keeping, tag("reader"), tag("second"), tag("other")]);
    log.apply(Command::RaiseLevel { level: 1 });
    log
}

fn publish(log: &mut Log, job: JobId, tags: &[&str]) -> Vec<(String, u64)> {
    let reads = [("reader", "keeping"), ("second", "reader")];
    let reads = reads.map(|(tag, input)| (name(tag), BTreeSet::from([name(input)])));
    let outcome = log.apply(Command::PublishTags(PublishTags {
        reads: BTreeMap::from(reads),
        ..result_of(job, "tag/1", tags)
    }));
    let Outcome::Published(versions) = outcome else {
        panic!("{outcome:?}");
    };
    let versions = versions.into_iter();
    versions.map(|(tag, v)| (tag.to_string(), v.0)).collect()
}

fn version(tag: &str, number: u64) -> (String, u64) {
    (tag.to_owned(), number)
}

#[test]
fn a_replaced_version_fails_who_keeps_its_values_and_who_reads_them_and_nobody_else() {
    let mut log = with_keeping();
    let slow = log.open_job(&KEEPING);
    let quick = log.open_job(&["keeping"]);
    let first = publish(&mut log, quick, &["keeping"]);
    assert_eq!(first, [version("keeping", 1)]);
    assert_eq!(publish(&mut log, slow, &KEEPING), [version("other", 1)]);
    let reasons = ["keeping", "reader", "second"].map(|tag| {
        let failures = &log.catalog.tags[tag].failures;
        failures.last().map(|failure| failure.reason.clone())
    });
    let expected = [
        FailureReason::Overtaken(TagVersion(1)),
        FailureReason::Input(name("keeping")),
        FailureReason::Input(name("reader")),
    ];
    assert_eq!(reasons, expected.map(Some));
    let now = LogIndex(log.index);
    assert!(
        log.catalog.failing_at("keeping", now).is_none(),
        "the version that came between is good"
    );
    assert!(log.catalog.failing_at("reader", now).is_some());
    let next = log.open_job(&KEEPING);
    let versions = [("keeping", 2), ("reader", 1), ("second", 1), ("other", 2)];
    let versions = versions.map(|(tag, number)| version(tag, number));
    assert_eq!(publish(&mut log, next, &KEEPING), versions);
}

#[test]
fn a_run_with_an_overtaken_tag_is_refused_while_a_coordinator_is_older() {
    let mut log = with_keeping();
    log.catalog.level = 0;
    let [slow, quick] = [(); 2].map(|()| log.open_job(&KEEPING));
    assert_eq!(publish(&mut log, quick, &KEEPING).len(), KEEPING.len());
    let refused = log.publish(slow, "m", &KEEPING);
    assert_eq!(refusal(refused), ErrorKind::Conflict);
}

#[test]
fn a_run_whose_only_tag_was_overtaken_has_said_what_became_of_it() {
    let mut log = with_keeping();
    let [slow, quick] = [(); 2].map(|()| log.open_job(&["keeping"]));
    publish(&mut log, quick, &["keeping"]);
    assert!(publish(&mut log, slow, &["keeping"]).is_empty());
    assert!(log.catalog.is_concluded(slow));
}

#[test]
fn a_tag_whose_values_are_not_taken_keeps_its_version_and_says_why() {
    let mut log = Log::new();
    log.define_tags(vec![tag("good"), tag("bad")]);
    let run = |log: &mut Log, good: &[&str], bad: &[&str]| {
        let job = log.open_job(&["good", "bad"]);
        let failed = bad.iter().map(|tag| FailedTag {
            name: name(tag),
            reason: FailureReason::Input(name("other")),
        });
        let publish = PublishTags {
            failed: failed.collect(),
            ..result_of(job, "tag/1", good)
        };
        (job, log.apply(Command::PublishTags(publish)))
    };
    let version = |tag, number| (name(tag), TagVersion(number));
    let (_, first) = run(&mut log, &["good", "bad"], &[]);
    assert_eq!(
        first,
        Outcome::Published(vec![version("good", 1), version("bad", 1)])
    );
    let (job, second) = run(&mut log, &["good"], &["bad"]);
    assert_eq!(second, Outcome::Published(vec![version("good", 2)]));
    assert_eq!(log.catalog.tags["bad"].versions.len(), 1);
    let failing = |log: &Log, tag| log.catalog.failing_at(tag, LogIndex(log.index)).cloned();
    let failure = failing(&log, "bad").expect("it fails");
    assert_eq!(
        (failure.index, failure.job, failure.as_of.0),
        (LogIndex(log.index), job, 7)
    );
    assert!(failing(&log, "good").is_none());
    assert!(log.catalog.is_concluded(job));
    // A run must report a result for each of its tags.
    let (job, unfinished) = run(&mut log, &["good"], &[]);
    assert_eq!(refusal(unfinished), ErrorKind::Invalid);
    log.apply(Command::FailJob {
        job,
        reason: "two tags".into(),
        end: JobEnd::Failed,
    });
    assert_eq!(
        log.catalog.tags["bad"].failures.len(),
        1,
        "whose fault it is is unknown"
    );
    run(&mut log, &["good", "bad"], &[]);
    assert!(failing(&log, "bad").is_none());
}

#[test]
fn a_run_of_one_tag_that_fails_is_its_failure() {
    let mut log = Log::new();
    log.define_tags(vec![tag("bad")]);
    let job = log.open_job(&["bad"]);
    log.apply(Command::FailJob {
        job,
        reason: "two values".into(),
        end: JobEnd::Failed,
    });
    let failure = log.catalog.failing_at("bad", LogIndex(log.index));
    let reason = failure.map(|failure| &failure.reason);
    assert_eq!(reason, Some(&FailureReason::Error("two values".into())));
}
