//! Runs for past days: which version is current, which one a day reads, and what is retained.

use super::*;
use crate::{id::AsOf, time::MICROS_PER_DAY};

fn log_with_tag() -> Log {
    let mut log = Log::new();
    log.apply(Command::Apply(Box::new(ApplyDocuments {
        chain: 1,
        tags: vec![tag("t")],
        ..Default::default()
    })));
    log
}

fn day(date: i32) -> PastDay {
    let midnight = |date| AsOf(i64::from(date) * MICROS_PER_DAY);
    PastDay {
        date,
        start: midnight(date),
        end: midnight(date + 1),
    }
}

fn open(log: &mut Log, date: i32) -> JobId {
    log.apply(Command::OpenPastJob(OpenPastJob {
        tags: vec![name("t")],
        as_of: day(date).start,
        day: day(date),
    }));
    JobId(log.index)
}

/// Publishes a version for `date`, which `rows` identifies. Returns the key of its manifest.
fn run(log: &mut Log, date: i32, rows: u64) -> String {
    let job = open(log, date);
    let key = format!("tag/{}/manifest", job.0);
    let name = name("t");
    log.apply(Command::PublishTags(PublishTags {
        tags: vec![PublishedTag { name, rows }],
        ..PublishTags::new(job, object(&key))
    }));
    key
}

fn rows_on(log: &Log, date: i32) -> Option<u64> {
    let mut catalog = log.catalog.clone();
    catalog.select_versions(&log.catalog.versions_on(catalog.applied, day(date)));
    let rows = catalog.version_at("t", catalog.applied).map(|one| one.rows);
    assert_eq!(catalog.require_day([&name("t")]).is_ok(), rows.is_some());
    rows
}

#[test]
fn an_earlier_day_replaces_only_itself() {
    let mut log = log_with_tag();
    for (date, rows) in [(3, 30), (9, 90), (5, 50), (3, 31), (5, 51), (9, 91)] {
        run(&mut log, date, rows);
    }
    let days = [2, 3, 4, 5, 8, 9, 10].map(|date| rows_on(&log, date).unwrap_or(0));
    assert_eq!(days, [0, 31, 31, 51, 51, 91, 91]);
    let current = log.catalog.version_at("t", log.catalog.applied);
    assert_eq!(current.map(|one| one.version), Some(TagVersion(3)));

    let job = open(&mut log, 4);
    log.apply(Command::FailJob {
        job,
        reason: "broken".to_owned(),
        end: JobEnd::Failed,
    });
    assert_eq!(log.catalog.tags["t"].failures.len(), 1);
    assert_eq!(log.catalog.failing_at("t", log.catalog.applied), None);
}

#[test]
fn the_day_before_a_backfill_can_have_either_kind_of_version() {
    let mut log = log_with_tag();
    for date in [3, 9, 4, 5] {
        run(&mut log, date, 1);
    }
    let tag = &log.catalog.tags["t"];
    let index = log.catalog.applied;
    let numbers = [1, 2].map(|days| tag.number_before(day(5), days, index).0);
    assert_eq!(numbers, [19_700_105, 1]);
}

#[test]
fn the_last_backfills_of_the_latest_days_are_retained() {
    let mut log = log_with_tag();
    let keys = [9, 5, 6, 6, 4].map(|date| run(&mut log, date, 1));
    let needed = |log: &Log| {
        let needed = Needed::new(&log.catalog, Term(1));
        keys.each_ref().map(|key| needed.is_needed(key))
    };
    assert_eq!(needed(&log), [true; 5]);
    let to = LogIndex(log.index);
    log.apply(Command::AdvanceFloor { to });
    assert_eq!(needed(&log), [true, true, false, true, false]);
}

#[test]
fn a_tag_reads_itself_from_before_the_period_of_its_run() {
    let mut log = log_with_tag();
    run(&mut log, 1, 10);
    run(&mut log, 2, 20);
    let own_rows = |schedule: &str, date| {
        let tag = TagDefinition {
            schedule: Some(schedule.to_owned()),
            ..tag("t")
        };
        let noon = AsOf(day(date).start.0 + MICROS_PER_DAY / 2);
        match log.catalog.version_before(&tag, log.catalog.applied, noon) {
            DayVersion::Kept(version) => version.rows,
            _ => 0,
        }
    };
    assert_eq!(
        [1, 2, 3].map(|date| own_rows("0 2 * * *", date)),
        [0, 10, 20]
    );
    assert_eq!(own_rows("0 * * * *", 2), 20);
}
