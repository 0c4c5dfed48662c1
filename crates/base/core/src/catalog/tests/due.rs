//! Scheduled runs fire once per tag and time, whichever leader fires them.

use std::collections::{BTreeMap, BTreeSet};

use super::{arrival_times::entry_at, runs::result_of, *};
use crate::schedule::{DueRun, agenda, awaited, first_free, next_due};

/// A cluster whose clock is its log: each entry is stamped one second later.
struct World(Log);

const SECOND: i64 = 1_000_000;

impl World {
    /// A cluster with these tags, each scheduled every ten seconds.
    fn new(tags: &[&str]) -> Self {
        let mut world = Self(Log::new());
        let tags = tags.iter().map(|name| TagDefinition {
            schedule: Some("*/10 * * * * *".into()),
            ..tag(name)
        });
        let documents = ApplyDocuments {
            chain: 1,
            tags: tags.collect(),
            ..Default::default()
        };
        world.at(1, Command::Apply(Box::new(documents)));
        world
    }

    fn at(&mut self, second: i64, command: Command) -> Outcome {
        let log = &mut self.0;
        log.index += 1;
        let entry = entry_at(second * SECOND, command);
        log.catalog.apply(LogIndex(log.index), Term(1), &entry)
    }

    /// The runs due at `second`, each as (scheduled second, tags, missed runs of the first tag).
    fn due(&self, second: i64) -> Vec<(i64, Vec<&str>, u32)> {
        let told = |run: DueRun| {
            let names = run.tags.iter().map(|due| {
                let known = self.0.catalog.tags.get_key_value(&due.name);
                known.map_or("", |(name, _)| name.as_str())
            });
            (run.as_of.0 / SECOND, names.collect(), run.tags[0].missed)
        };
        let runs = agenda(&self.0.catalog, second * SECOND);
        runs.into_iter().map(told).collect()
    }

    fn fire(&mut self, second: i64, as_of: i64, tags: &[&str]) -> Outcome {
        let tags = tags.iter().map(|tag| DueTag {
            name: name(tag),
            missed: 0,
        });
        let command = Command::FireTags {
            as_of: as_of * SECOND,
            tags: tags.collect(),
        };
        self.at(second, command)
    }

    fn job(&mut self, second: i64, as_of: i64, tags: &[&str]) -> JobId {
        match self.fire(second, as_of, tags) {
            Outcome::Job(job) => job,
            other => panic!("{other:?}"),
        }
    }

    fn fail(&mut self, second: i64, job: JobId, end: JobEnd) {
        let reason = "why".to_owned();
        let failed = self.at(second, Command::FailJob { job, reason, end });
        assert_eq!(failed, Outcome::Done);
    }

    fn publish(&mut self, second: i64, job: JobId, tags: &[&str]) {
        let publish = result_of(job, "m", tags);
        let published = self.at(second, Command::PublishTags(publish));
        assert!(!published.is_refusal(), "{published:?}");
    }
}

#[test]
fn an_instant_is_fired_once() {
    let mut world = World::new(&["a", "b"]);
    assert!(
        world.due(9).is_empty(),
        "nothing was due since it is defined"
    );
    assert_eq!(world.due(12), [(10, vec!["a", "b"], 0)]);
    let job = world.job(12, 10, &["a", "b"]);
    assert!(world.due(25).is_empty(), "it goes on");
    assert_eq!(refusal(world.fire(25, 20, &["a"])), ErrorKind::Conflict);
    world.publish(25, job, &["a", "b"]);
    assert_eq!(refusal(world.fire(26, 10, &["a"])), ErrorKind::Conflict);
    let version = world.0.catalog.version_at("a", LogIndex(world.0.index));
    assert_eq!(version.map(|version| version.as_of.0), Some(10 * SECOND));
    // Second 20 passed during the run, so its run is late but not missed.
    assert_eq!(world.due(26), [(20, vec!["a", "b"], 0)]);
    let next = next_due(&world.0.catalog, "a", 26 * SECOND);
    assert_eq!(next.map(|next| next.0), Some(30 * SECOND));
}

#[test]
fn of_what_was_missed_the_newest_runs() {
    let mut world = World::new(&["a"]);
    assert_eq!(world.due(65), [(60, vec!["a"], 5)]);
    let job = world.job(65, 60, &["a"]);
    world.fail(66, job, JobEnd::Lost);
    assert_eq!(
        world.due(75),
        [(70, vec!["a"], 1)],
        "the one that broke off"
    );
}

#[test]
fn what_broke_off_is_fired_again_for_the_same_instant_and_given_up_one_day() {
    let mut world = World::new(&["a"]);
    let job = world.job(10, 10, &["a"]);
    world.fail(11, job, JobEnd::Lost);
    assert!(world.due(11).is_empty(), "after a pause");
    assert_eq!(world.due(12), [(10, vec!["a"], 0)]);
    for _ in 0..5 {
        let job = world.job(12, 10, &["a"]);
        world.fail(12, job, JobEnd::Lost);
    }
    assert_eq!(refusal(world.fire(13, 10, &["a"])), ErrorKind::Conflict);
    let failing = world.0.catalog.failing_at("a", LogIndex(world.0.index));
    assert!(failing.is_some(), "it says so");
}

#[test]
fn who_reads_a_tag_waits_while_a_run_of_it_that_broke_off_is_to_come_again() {
    let mut world = World::new(&["input", "reader"]);
    let reads = BTreeMap::from([(name("reader"), BTreeSet::from([name("input")]))]);
    let next = |world: &World, second: i64| {
        let due = agenda(&world.0.catalog, second * SECOND);
        let place = first_free(&due, &awaited(&world.0.catalog, &due), &reads)?;
        Some(due[place].tags.len())
    };
    let job = world.job(10, 10, &["input"]);
    assert_eq!(next(&world, 10), None, "it runs");
    world.fail(11, job, JobEnd::Lost);
    assert_eq!(next(&world, 11), None, "it pauses");
    assert_eq!(next(&world, 12), Some(2), "together with its reader");
}

#[test]
fn tags_that_fail_together_run_one_by_one() {
    let mut world = World::new(&["a", "b"]);
    let job = world.job(10, 10, &["a", "b"]);
    world.fail(11, job, JobEnd::Failed);
    assert_eq!(world.due(12), [(10, vec!["a"], 0), (10, vec!["b"], 0)]);
    let job = world.job(12, 10, &["a"]);
    world.fail(12, job, JobEnd::Failed);
    let job = world.job(12, 10, &["b"]);
    world.publish(12, job, &["b"]);
    assert!(world.due(13).is_empty());
    let catalog = &world.0.catalog;
    assert!(catalog.failing_at("a", catalog.applied).is_some());
    assert!(catalog.failing_at("b", catalog.applied).is_none());
    // At the next scheduled time, the tags run together again.
    assert_eq!(world.due(20), [(20, vec!["a", "b"], 0)]);
}

#[test]
fn another_schedule_begins_anew_and_none_is_none() {
    let mut world = World::new(&["a"]);
    let define = |schedule: Option<&str>, chain| {
        let tags = vec![TagDefinition {
            schedule: schedule.map(str::to_owned),
            ..tag("a")
        }];
        let documents = ApplyDocuments {
            chain,
            tags,
            ..Default::default()
        };
        Command::Apply(Box::new(documents))
    };
    world.at(35, define(Some("0 * * * * *"), 2));
    assert!(world.due(50).is_empty());
    assert_eq!(world.due(61), [(60, vec!["a"], 0)]);
    world.at(62, define(None, 3));
    assert!(world.due(200).is_empty());
    assert_eq!(next_due(&world.0.catalog, "a", 0), None);
}

#[test]
fn a_cancelled_run_is_not_begun_again_and_blames_nobody() {
    let mut world = World::new(&["a"]);
    let job = world.job(10, 10, &["a"]);
    world.fail(12, job, JobEnd::Cancelled);
    assert!(world.due(19).is_empty());
    assert_eq!(world.due(20), [(20, vec!["a"], 0)]);
    let catalog = &world.0.catalog;
    assert!(catalog.failing_at("a", catalog.applied).is_none());
    let ended = catalog.ended_runs.last().expect("it is remembered");
    assert_eq!((ended.job, &ended.end), (job, &RunEnd::Cancelled));
    assert_eq!((ended.opened, ended.ended), (10 * SECOND, 12 * SECOND));
    assert!(ended.is_due && ended.tags == [name("a")]);
}

#[test]
fn schedules_and_retries_return_to_a_corrected_clock() {
    const YEAR: i64 = 365 * 86_400;
    let mut world = World::new(&["a"]);
    let level = crate::catalog::GRACE_PERIOD_LEVEL;
    world.at(2, Command::RaiseLevel { level });
    let ahead = world.job(YEAR, YEAR, &["a"]);
    world.publish(YEAR, ahead, &["a"]);
    assert!(world.due(-YEAR).is_empty(), "a clock before the whole log");

    assert_eq!(world.due(25), [(20, vec!["a"], 0)]);
    let lost = world.job(25, 20, &["a"]);
    world.fail(25, lost, JobEnd::Lost);
    assert_eq!(world.due(26), [(20, vec!["a"], 0)]);
    let retried = world.job(26, 20, &["a"]);
    world.publish(26, retried, &["a"]);
    assert!(world.due(29).is_empty());
    assert_eq!(world.due(30), [(30, vec!["a"], 0)]);
}
