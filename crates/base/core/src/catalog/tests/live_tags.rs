//! Live tags: the version keys by which workers read them, and when a run is due.

use std::collections::{BTreeMap, BTreeSet};

use super::{definitions::rule_of, *};
use crate::{
    id::AsOf,
    live::{InputVersion, VersionKey},
    segment::parse,
};

const DAY: i64 = 24 * 60 * 60 * 1_000_000;

fn live(text: &str) -> TagDefinition {
    TagDefinition {
        live: true,
        history: 9,
        ..tag(text)
    }
}

fn names(text: &str) -> BTreeSet<Name> {
    text.split_whitespace().map(name).collect()
}

fn reading(inputs: &str) -> LiveDependencies {
    let tags = names(inputs).into_iter().map(|tag| (tag, TagKind::Int));
    LiveDependencies {
        tags: tags.collect(),
        ..LiveDependencies::default()
    }
}

fn ticking() -> LiveDependencies {
    let clock = LiveClock {
        now: AsOf(DAY - 1),
        next_tick: AsOf(DAY),
    };
    LiveDependencies {
        clock: Some(clock),
        ..LiveDependencies::default()
    }
}

fn define(log: &mut Log, tags: Vec<TagDefinition>, segments: Vec<SegmentDefinition>) {
    let outcome = log.define(ApplyDocuments {
        tags,
        segments,
        ..Default::default()
    });
    assert!(!outcome.is_refusal(), "{outcome:?}");
}

fn log_with(tags: Vec<TagDefinition>) -> Log {
    let mut log = Log::new();
    log.apply(Command::RaiseLevel { level: 6 });
    define(&mut log, tags, Vec::new());
    log
}

/// Runs and publishes the `plain` and `live` tags together. Returns how a live tag that reads one
/// of them refers to the new version.
fn run(log: &mut Log, plain: &str, live: &[(&str, LiveDependencies)]) -> InputVersion {
    let live = live.iter().map(|(tag, reads)| (name(tag), reads.clone()));
    let live: BTreeMap<Name, LiveDependencies> = live.collect();
    let tags = Vec::from_iter(names(plain).into_iter().chain(live.keys().cloned()));
    let published = tags.iter().cloned();
    let published = published.map(|name| PublishedTag { name, rows: 1 });
    let published = published.collect();
    log.apply(Command::OpenJob { tags, as_of: 0 });
    let manifest = format!("tag/{}/manifest", log.index);
    let outcome = log.apply(Command::PublishTags(PublishTags {
        tags: published,
        live,
        ..PublishTags::new(JobId(log.index), object(&manifest))
    }));
    assert!(!outcome.is_refusal(), "{outcome:?}");
    let since = LogIndex(log.index);
    InputVersion { manifest, since }
}

fn key(log: &Log, tag: &str, index: LogIndex) -> VersionKey {
    VersionKey::parse(&log.catalog.newest_key(tag, index))
}

#[test]
fn a_key_names_the_versions_of_all_inputs_at_its_index() {
    let mut log = log_with(vec![tag("城市"), tag("never"), live("mid"), live("top")]);
    let first = run(&mut log, "城市", &[]);
    let mid = ("mid", reading("城市 never"));
    let base = run(&mut log, "", &[mid, ("top", reading("mid"))]);
    assert_eq!(log.catalog.due_live_tags(0), names(""));
    let second = run(&mut log, "城市", &[]);
    for (index, city) in [(base.since, &first), (second.since, &second)] {
        let inputs = [
            (name("城市"), city.clone()),
            (name("never"), InputVersion::default()),
            (name("mid"), base.clone()),
        ];
        let expected = VersionKey {
            manifest: base.manifest.clone(),
            inputs: inputs.into(),
        };
        assert_eq!(key(&log, "top", index), expected);
    }
    assert_eq!(log.catalog.newest_key("城市", base.since), first.manifest);
    assert_eq!(log.catalog.due_live_tags(0), names("mid top"));
}

#[test]
fn a_version_whose_input_was_replaced_is_read_as_published_until_it_runs() {
    let mut log = log_with(vec![tag("input"), live("mid"), live("top")]);
    let readers = [("mid", reading("input")), ("top", reading("mid"))];
    run(&mut log, "input", &readers);
    let date = TagDefinition {
        kind: TagKind::Date,
        ..tag("input")
    };
    assert_eq!(key(&log, "top", LogIndex(log.index)).inputs.len(), 2);
    let (name, checked) = (name("input"), log.catalog.defined);
    assert!(!log.apply(Command::DeleteTag { name, checked }).is_refusal());
    assert_eq!(key(&log, "mid", LogIndex(log.index)).inputs.len(), 0);
    define(&mut log, vec![date], Vec::new());
    let index = run(&mut log, "input", &[]).since;
    assert_eq!(key(&log, "mid", index).inputs.len(), 0);
    assert_eq!(key(&log, "top", index).inputs.len(), 0);
    assert_eq!(log.catalog.due_live_tags(0), names("mid"));
}

#[test]
fn only_tags_that_read_the_clock_tick_and_their_readers_run_with_them() {
    let mut log = log_with(vec![live("window"), live("total"), live("stage")]);
    assert_eq!(log.catalog.due_live_tags(0), names("window total stage"));
    let stage = ("stage", reading("window total"));
    let tags = [("window", ticking()), ("total", reading("")), stage];
    run(&mut log, "", &tags);
    assert_eq!(log.catalog.due_live_tags(DAY - 1), names(""));
    let due = log.catalog.due_live_tags(DAY);
    assert_eq!(due, names("window"));
    let all = log.catalog.with_live_readers(due, DAY, &|_| false);
    assert_eq!(all, names("window stage"));
    let (tags, as_of) = (vec![name("window")], DAY);
    log.apply(Command::OpenJob { tags, as_of });
    assert_eq!(log.catalog.due_live_tags(DAY), names(""), "it is running");
}

#[test]
fn a_tag_is_due_when_it_computes_something_else_or_its_run_is_old() {
    let when = "segment('big')";
    let rule = rule_of(when, parse(when).expect("valid"));
    let ruled = TagDefinition {
        sql: String::new(),
        rules: vec![rule],
        ..live("t")
    };
    let big = |text: &str| vec![segment("big", parse(text).expect("valid"))];
    let mut log = log_with(vec![tag("spent"), live("t")]);
    let is_due_once = |log: &mut Log| {
        let is_due = log.catalog.due_live_tags(0) == names("t");
        run(log, "", &[("t", reading(""))]);
        is_due && log.catalog.due_live_tags(0).is_empty()
    };
    assert!(is_due_once(&mut log), "it has never run");
    let owned = TagDefinition {
        owner: Some("growth".to_owned()),
        ..live("t")
    };
    define(&mut log, vec![owned], big("spent > 1"));
    assert!(!is_due_once(&mut log), "its values are the same");
    define(&mut log, vec![ruled], Vec::new());
    assert!(is_due_once(&mut log), "it has rules now");
    define(&mut log, Vec::new(), big("spent > 2"));
    assert!(is_due_once(&mut log), "its segment has changed");
    let to = LogIndex(log.index);
    log.apply(Command::AdvanceFloor { to });
    assert!(is_due_once(&mut log), "its run is below the floor");
}

#[test]
fn a_rollback_lasts_until_a_redefinition_or_with_a_clock_until_midnight() {
    let mut log = log_with(vec![live("window"), live("total")]);
    let tags = [("window", ticking()), ("total", reading(""))];
    let with_sql = |sql: &str| {
        Vec::from(["window", "total"].map(|tag| TagDefinition {
            sql: sql.to_owned(),
            ..live(tag)
        }))
    };
    run(&mut log, "", &tags);
    define(&mut log, with_sql("SELECT 2"), Vec::new());
    run(&mut log, "", &tags);
    for name in names("window total") {
        let version = TagVersion(1);
        log.apply(Command::RollbackTag { name, version });
    }
    assert_eq!(log.catalog.due_live_tags(DAY - 1), names(""));
    assert_eq!(log.catalog.due_live_tags(DAY), names("window"));
    define(&mut log, with_sql("SELECT 3"), Vec::new());
    assert_eq!(log.catalog.due_live_tags(0), names("window total"));
}
