//! Unusual waves of entries: which are held, and admitting or discarding them.

use std::{ops::Range, time::Duration};

use serde_json::{Value as Json, json};
use tagma_core::{ErrorKind, Value, time::MICROS_PER_DAY};
use tagma_delivery::{InputChange, LoadShare, WaveCause, campaign::CampaignState};
use tokio::time::sleep;

use crate::{
    campaigns::{DAY, SETTLE, cluster_of, control, document, info, recipients, rows, send, start},
    host::{Cluster, Faults, oneid},
};

const IN_SEGMENT: &str = "segment('s')";

fn triggered() -> Json {
    json!({"start": {"enters": "s"}})
}

fn join(cluster: &Cluster, numbers: Range<u32>) {
    let mut people = cluster.people();
    for number in numbers {
        people.add([number]);
        people.set(number, IN_SEGMENT, Value::Bool(true));
        people.entered.push(oneid(number));
    }
}

async fn arrive(cluster: &Cluster, numbers: Range<u32>) {
    join(cluster, numbers);
    sleep(SETTLE).await;
}

fn set_change(cluster: &Cluster, change: Option<(WaveCause, bool)>) {
    cluster.people().input_change = change.map(|(cause, is_mixed)| InputChange { cause, is_mixed });
}

/// The number of entries, and the number and cause of those that are held.
fn state(cluster: &Cluster) -> (u64, Option<(u64, WaveCause)>) {
    let info = info(cluster);
    let held = info.held_entries.map(|held| (held.people, held.cause));
    (info.entered, held)
}

async fn decide(cluster: &Cluster, admit: bool) {
    cluster
        .retry(async |engine| engine.decide_held_entries("c", admit, None).await)
        .await;
    sleep(SETTLE).await;
}

#[tokio::test(start_paused = true)]
async fn a_wave_after_a_change_is_held_while_others_enter() {
    for cause in [
        WaveCause::Redefinition,
        WaveCause::Rollback,
        WaveCause::Undo,
    ] {
        let cluster = cluster_of(0, 0).await;
        start(&cluster, triggered()).await;
        set_change(&cluster, Some((cause, false)));
        arrive(&cluster, 0..40).await;
        set_change(&cluster, None);
        arrive(&cluster, 100..150).await;
        cluster.restart();
        cluster.skip(DAY).await;
        assert_eq!(state(&cluster), (50, Some((40, cause))));
        assert_eq!(recipients(&cluster, "a"), Vec::from_iter(100..150));
        assert_eq!(rows(&cluster, "entry_held", cause.name()).len(), 40);
        assert!(info(&cluster).problem.contains("40 people are held"));

        let engine = cluster.engine();
        let outdated = engine.decide_held_entries("c", true, Some(39)).await;
        assert_eq!(outdated.unwrap_err().kind(), ErrorKind::Conflict);
        control(&cluster, "pause").await;
        let paused = engine.decide_held_entries("c", true, Some(40)).await;
        assert_eq!(paused.unwrap_err().kind(), ErrorKind::Conflict);
        control(&cluster, "resume").await;

        // One has left the segment, and one has entered it again.
        cluster.people().set(0, IN_SEGMENT, Value::Bool(false));
        arrive(&cluster, 1..2).await;
        let admit = cause != WaveCause::Rollback;
        for _ in 0..2 {
            decide(&cluster, admit).await;
        }
        let expected = (1..if admit { 40 } else { 2 }).chain(100..150);
        assert_eq!(recipients(&cluster, "a"), Vec::from_iter(expected));
        assert!(state(&cluster).1.is_none() && info(&cluster).problem.is_empty());
        let records = cluster.records();
        assert!(!records.keys().any(|key| key.starts_with("held-entries/")));
    }
}

#[tokio::test(start_paused = true)]
async fn the_limit_follows_the_usual_traffic() {
    let cluster = cluster_of(0, 0).await;
    let keys = json!({"start": {"enters": "s"}, "steps": [{"condition": "true"}]});
    start(&cluster, keys).await;
    let mut next = 0;
    let mut night = async |people: u32| {
        cluster.skip(DAY).await;
        next += people;
        arrive(&cluster, next - people..next).await;
        state(&cluster).1
    };
    // The first large night needs one confirmation. Later ones do not, even after an undo.
    assert_eq!(night(1_200).await, Some((1_200, WaveCause::Volume)));
    decide(&cluster, true).await;
    assert_eq!(night(1_500).await, None);
    set_change(&cluster, Some((WaveCause::Undo, true)));
    assert_eq!(night(1_400).await, None);
    assert_eq!(night(2_000).await, Some((2_000, WaveCause::Undo)));
    set_change(&cluster, None);
    // An admitted wave with a known cause does not raise the limit.
    decide(&cluster, true).await;
    assert_eq!(night(4_600).await, Some((4_600, WaveCause::Volume)));
    decide(&cluster, false).await;
    // Old peaks are forgotten.
    assert_eq!(night(20).await, None);
    cluster.skip(36 * DAY).await;
    assert_eq!(night(190).await, None);
    assert_eq!(night(600).await, Some((600, WaveCause::Volume)));
}

#[tokio::test(start_paused = true)]
async fn a_load_is_held_if_it_is_large_for_the_business_and_live_events_are_not() {
    let cluster = cluster_of(0, 2_000).await;
    let keys = json!({"start": {"enters": "s"}, "steps": [{"condition": "true"}]});
    start(&cluster, keys).await;
    let mut next = 0;
    let mut batch = async |load: Option<u64>, people: u32| {
        cluster.people().load = load.map(|load| load_of_orders(load, 0, people));
        next += people;
        arrive(&cluster, next - people..next).await;
        state(&cluster)
    };
    // Of 2,000 people, a load may bring in 100, also if it comes in parts.
    assert_eq!(batch(Some(1), 60).await, (60, None));
    assert_eq!(batch(Some(1), 60).await, (60, Some((60, WaveCause::Bulk))));
    decide(&cluster, false).await;
    cluster.skip(DAY).await;
    assert_eq!(batch(Some(2), 90).await, (150, None));
    cluster.skip(DAY).await;
    let held = Some((300, WaveCause::Bulk));
    assert_eq!(batch(Some(3), 300).await, (150, held));
    assert_eq!(batch(None, 400).await, (550, held));
    // What a user has admitted is usual.
    decide(&cluster, true).await;
    cluster.skip(DAY).await;
    assert_eq!(batch(Some(4), 300).await, (1_150, None));
}

fn load_of_orders(load: u64, first_arrival: usize, entries: u32) -> LoadShare {
    LoadShare {
        load,
        entries: entries.into(),
        rows: u64::MAX,
        table: "orders".to_owned(),
        first_arrival: first_arrival as i64,
    }
}

/// A file with the same number of orders on each of some days.
#[derive(Debug, Clone)]
struct Orders {
    days_ago: Range<i64>,
    per_day: u32,
    /// The number of hours over which a day's orders are spread.
    hours: i64,
}

fn orders(days_ago: Range<i64>, per_day: u32, hours: i64) -> Orders {
    Orders {
        days_ago,
        per_day,
        hours,
    }
}

/// Loads the orders, each of another person. Returns the numbers of those people.
fn load_orders(cluster: &Cluster, file: &Orders) -> Range<u32> {
    let now = cluster.now();
    let mut people = cluster.people();
    let first = people.events.len();
    for days_ago in file.days_ago.clone() {
        for order in 0..i64::from(file.per_day) {
            let age = days_ago * MICROS_PER_DAY + order % file.hours * MICROS_PER_DAY / 24;
            let number = people.events.len() as u32;
            people.add([number]);
            people.add_event(number, "orders", now - age, json!({}));
        }
    }
    let numbers = first as u32..people.events.len() as u32;
    people.load = Some(load_of_orders(
        first as u64 + 1,
        first,
        numbers.len() as u32,
    ));
    numbers
}

#[tokio::test(start_paused = true)]
async fn a_new_campaign_judges_a_load_by_the_times_of_its_rows() {
    let month = || orders(8..38, 70, 8);
    let none = || orders(0..0, 0, 1);
    let cases = [
        ("a night", month(), orders(0..1, 70, 1), false),
        ("a weekend", month(), orders(1..4, 90, 8), false),
        ("a week", month(), orders(1..8, 200, 1), false),
        ("a sale", month(), orders(0..1, 400, 8), false),
        (
            "a young shop",
            orders(1..3, 60, 1),
            orders(0..1, 150, 1),
            false,
        ),
        ("a first day", none(), orders(0..1, 150, 8), false),
        ("the time of an export", month(), orders(0..1, 400, 1), true),
        ("a larger shop", month(), orders(0..1, 500, 8), true),
        ("history", month(), orders(0..30, 30, 8), true),
        ("older history", month(), orders(20..30, 30, 8), true),
        (
            "a first file without times",
            none(),
            orders(0..1, 150, 1),
            true,
        ),
        (
            "a second one",
            orders(1..2, 900, 1),
            orders(0..1, 150, 1),
            true,
        ),
    ];
    let on_order = json!({"event": {"table": "orders", "max_age": "30d"}});
    for (name, history, file, is_held) in cases {
        for trigger in [on_order.clone(), json!({"enters": "s"})] {
            let cluster = cluster_of(0, 0).await;
            load_orders(&cluster, &history);
            let keys = json!({"start": trigger, "steps": [{"condition": "true"}]});
            start(&cluster, keys).await;
            let buyers = load_orders(&cluster, &file);
            let people = buyers.len() as u64;
            join(&cluster, buyers);
            let engine = cluster.engine();
            engine.await_entries(&engine.open_campaigns(), people).await;
            let (entered, held) = state(&cluster);
            let held = held.map_or(0, |held| held.0);
            let expected = if is_held { (0, people) } else { (people, 0) };
            assert_eq!((entered, held), expected, "{name}, {trigger}");
        }
    }
}

#[tokio::test(start_paused = true)]
async fn a_person_whom_an_undo_removed_keeps_their_entry() {
    let cluster = cluster_of(0, 0).await;
    let steps = json!([send("first"), {"wait": "2d"}, send("second")]);
    start(&cluster, json!({"start": {"enters": "s"}, "steps": steps})).await;
    arrive(&cluster, 0..1).await;
    cluster.skip(3 * DAY).await;
    arrive(&cluster, 1..2).await;
    cluster.skip(DAY).await;
    // 0 has finished and returns as 10. 1 is waiting and returns as 11. 12 is new.
    let removed = [0, 1].map(|number| (oneid(number + 10), vec![oneid(number)]));
    cluster.people().removed = removed.into();
    arrive(&cluster, 10..13).await;
    cluster.skip(DAY + DAY / 2).await;
    assert_eq!(recipients(&cluster, "first"), [0, 1, 12]);
    assert_eq!(recipients(&cluster, "second"), [0, 11]);
    assert_eq!(info(&cluster).entered, 3);

    // An explanation has the messages to the earlier OneID too.
    let engine = cluster.engine();
    let campaign = info(&cluster);
    for (number, messages, is_reloaded) in [(10, 2, true), (11, 2, true), (12, 1, false)] {
        let facts = engine.explain_campaign("ann", &campaign, oneid(number));
        let facts = facts.await.unwrap();
        let count = |text: &str| facts.iter().filter(|fact| fact.1.contains(text)).count();
        assert_eq!(count("was sent a message on `main`"), messages, "{facts:?}");
        assert_eq!(count("had entered before") == 1, is_reloaded, "{facts:?}");
        assert_eq!(count("has not entered"), 0, "{facts:?}");
    }
}

#[tokio::test(start_paused = true)]
async fn a_wave_in_parts_is_held_above_the_limit_and_single_entries_continue() {
    let cluster = cluster_of(0, 0).await;
    start(&cluster, triggered()).await;
    for part in 0..6 {
        arrive(&cluster, part * 250..(part + 1) * 250).await;
    }
    arrive(&cluster, 5_000..5_002).await;
    assert_eq!(state(&cluster), (1_002, Some((500, WaveCause::Volume))));

    // The document's own limit can be set while the campaign runs.
    let json = document(&json!({"start": {"enters": "s"}, "confirm_above": 1_300}));
    let (engine, revision) = (cluster.engine(), info(&cluster).revision);
    engine.save_campaign("ann", &json, revision).await.unwrap();
    arrive(&cluster, 2_000..2_298).await;
    arrive(&cluster, 5_002..5_003).await;
    assert_eq!(state(&cluster), (1_300, Some((501, WaveCause::Volume))));
    assert_eq!(control(&cluster, "end").await.held_entries, None);
}

#[tokio::test(start_paused = true)]
async fn a_schedule_takes_its_backlog_and_then_holds_unusual_runs() {
    let cluster = cluster_of(0, 3_000).await;
    let keys = json!({"start": {"schedule": "0 13 * * *"}, "steps": [{"condition": "true"}]});
    start(&cluster, keys).await;
    let mut next = 3_000;
    let mut run = async |people: u32| {
        next += people;
        cluster.people().add(next - people..next);
        cluster.skip(DAY).await;
        state(&cluster)
    };
    assert_eq!(run(0).await, (3_000, None));
    assert_eq!(run(200).await, (3_200, None));
    set_change(&cluster, Some((WaveCause::Redefinition, false)));
    assert_eq!(run(210).await, (3_410, None));
    let held = Some((400, WaveCause::Redefinition));
    assert_eq!(run(400).await, (3_410, held));
    set_change(&cluster, None);
    assert_eq!(run(200).await, (3_610, held));
    decide(&cluster, true).await;
    assert_eq!(run(2_000).await, (4_010, Some((2_000, WaveCause::Volume))));
}

#[tokio::test(start_paused = true)]
async fn the_backlog_of_a_schedule_does_not_hide_a_redefinition() {
    let cluster = cluster_of(0, 3_000).await;
    let keys = json!({"start": {"schedule": "0 13 * * *"}, "steps": [{"condition": "true"}]});
    start(&cluster, keys).await;
    cluster.skip(DAY).await;
    set_change(&cluster, Some((WaveCause::Redefinition, false)));
    cluster.people().add(3_000..5_000);
    cluster.skip(DAY).await;
    let held = Some((2_000, WaveCause::Redefinition));
    assert_eq!(state(&cluster), (3_000, held));
}

#[tokio::test(start_paused = true)]
async fn a_rollback_that_joins_a_held_peak_is_reported() {
    let cluster = cluster_of(0, 0).await;
    start(&cluster, triggered()).await;
    arrive(&cluster, 0..1_200).await;
    assert_eq!(state(&cluster), (0, Some((1_200, WaveCause::Volume))));
    set_change(&cluster, Some((WaveCause::Rollback, false)));
    arrive(&cluster, 1_200..1_300).await;
    assert_eq!(state(&cluster), (0, Some((1_300, WaveCause::Rollback))));
}

#[tokio::test(start_paused = true)]
async fn a_single_audience_is_held_only_above_its_own_limit() {
    let cluster = cluster_of(0, 30).await;
    start(&cluster, json!({"confirm_above": 29})).await;
    assert_eq!(state(&cluster), (0, Some((30, WaveCause::Volume))));
    decide(&cluster, true).await;
    assert_eq!(recipients(&cluster, "a").len(), 30);
    assert_eq!(info(&cluster).state, CampaignState::Ended);
}

#[tokio::test(start_paused = true)]
async fn a_wave_survives_crashes() {
    for seed in 0..6 {
        let cluster = cluster_of(seed, 0).await;
        start(&cluster, triggered()).await;
        set_change(&cluster, Some((WaveCause::Rollback, false)));
        arrive(&cluster, 0..30).await;

        cluster.state().faults = Faults {
            crashes: 0.02,
            host_errors: 0.05,
            ..Faults::default()
        };
        arrive(&cluster, 30..60).await;
        sleep(Duration::from_secs(60)).await;
        assert_eq!(state(&cluster), (0, Some((60, WaveCause::Rollback))));
        decide(&cluster, true).await;
        cluster.state().faults = Faults::default();
        sleep(SETTLE).await;
        let everyone = Vec::from_iter(0..60);
        assert_eq!(rows(&cluster, "entry_held", "rollback"), everyone);
        assert_eq!(rows(&cluster, "entered", ""), everyone, "seed {seed}");
    }
}
