//! When schedules are due, and the order of due runs.

use std::collections::{BTreeMap, BTreeSet};

use super::*;
use crate::{
    catalog::DueTag,
    id::AsOf,
    schema::Name,
    time::{TimestampText, parse_timestamp, print_timestamp, zone},
};

fn at(text: &str) -> i64 {
    match parse_timestamp(text) {
        Ok(TimestampText::Instant(at)) => at,
        other => panic!("{text}: {other:?}"),
    }
}

/// The next `count` scheduled instants after `start`, in the zone `place`.
fn after(schedule: &str, place: &str, start: &str, count: usize) -> Vec<String> {
    let schedule = Schedule::new(schedule, zone(place).expect("a zone")).expect("a schedule");
    let mut last = at(start);
    let next = std::iter::repeat_with(|| {
        let next = schedule.next_after(last).expect("there is always one");
        assert_eq!(schedule.last_until(next), Some(next));
        assert_eq!(schedule.last_until(next + 999_999), Some(next));
        last = next;
        print_timestamp(next)
    });
    next.take(count).collect()
}

#[test]
fn instants_follow_the_calendar_of_the_zone() {
    let daily = after("0 3 * * *", "Asia/Shanghai", "2026-03-01T19:00:00Z", 2);
    assert_eq!(daily, ["2026-03-02T19:00:00Z", "2026-03-03T19:00:00Z"]);
    let seconds = after("*/20 * * * * *", "UTC", "2026-03-01T00:00:30Z", 2);
    assert_eq!(seconds, ["2026-03-01T00:00:40Z", "2026-03-01T00:01:00Z"]);
    let monthly = after("@monthly", "UTC", "2026-01-31T12:00:00Z", 1);
    assert_eq!(monthly, ["2026-02-01T00:00:00Z"]);
}

#[test]
fn a_time_of_day_is_due_once_a_day_whatever_the_clocks_do() {
    // Clocks go from 02:00 to 03:00 on 29 March, and from 03:00 back to 02:00 on 25 October.
    let spring = after("30 2 * * *", "Europe/Berlin", "2026-03-28T12:00:00Z", 2);
    assert_eq!(spring, ["2026-03-29T01:00:00Z", "2026-03-30T00:30:00Z"]);
    let autumn = after("30 2 * * *", "Europe/Berlin", "2026-10-24T12:00:00Z", 2);
    assert_eq!(autumn, ["2026-10-25T00:30:00Z", "2026-10-26T01:30:00Z"]);
}

#[test]
fn what_never_comes_is_no_schedule() {
    let utc = zone("UTC").expect("a zone");
    for text in [
        "",
        "soon",
        "0 3 * *",
        "0 25 * * *",
        "0 0 30 2 *",
        "0 0 3 * * * 2026",
    ] {
        assert!(Schedule::new(text, utc).is_err(), "{text}");
    }
}

fn run(as_of: i64, tags: &[&str]) -> DueRun {
    let tags = tags.iter().map(|tag| DueTag {
        name: Name::new(tag).expect("a name"),
        missed: 0,
    });
    DueRun {
        as_of: AsOf(as_of),
        tags: tags.collect(),
    }
}

#[test]
fn runs_wait_for_what_they_read() {
    let name = |text: &str| Name::new(text).expect("a name");
    let reads = BTreeMap::from([
        (name("a"), BTreeSet::from([name("b")])),
        (name("b"), BTreeSet::from([name("c")])),
        (name("x"), BTreeSet::from([name("y")])),
        (name("y"), BTreeSet::from([name("x")])),
    ]);
    let first = |due: &[DueRun], running: &[&str]| {
        let running: BTreeSet<Name> = running.iter().map(|tag| name(tag)).collect();
        first_free(due, &running, &reads)
    };
    assert_eq!(first(&[], &[]), None);
    // For the same instant, c runs before b, and b before a.
    let apart = [run(5, &["a"]), run(5, &["b"]), run(5, &["c"])];
    assert_eq!(first(&apart, &[]), Some(2));
    assert_eq!(first(&apart[..2], &["c"]), None);
    assert_eq!(first(&apart[..2], &[]), Some(1));
    // A run orders its own tags, and never waits for a run of a later instant.
    assert_eq!(first(&[run(5, &["a", "b", "c"])], &[]), Some(0));
    assert_eq!(first(&[run(5, &["a"]), run(6, &["b"])], &["z"]), Some(0));
    // Two tags that read each other's previous version.
    let circle = [run(5, &["x"]), run(5, &["y"])];
    assert_eq!(first(&circle, &["z"]), None);
    assert_eq!(first(&circle, &[]), Some(0));
}
