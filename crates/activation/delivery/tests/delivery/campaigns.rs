//! Campaigns: entry, steps, merges, control, and crashes.

mod edits;
mod graph;

use std::time::Duration;

use serde_json::{Value as Json, json};
use tagma_core::{ErrorKind, Value};
use tagma_delivery::{
    Outcome,
    campaign::{CampaignInfo, CampaignSpec, CampaignState},
    task::TaskQuery,
};
use tokio::time::sleep;

use crate::{
    erasure::admin,
    host::{Cluster, Faults, address, oneid, until},
};

/// Long enough for `wait: 1d`, which ends on a whole minute.
pub(crate) const DAY: Duration = Duration::from_secs(86_400 + 60);
pub(crate) const SETTLE: Duration = Duration::from_secs(10);

/// People `0..count`, and the channel `main`.
pub(crate) async fn cluster_of(seed: u64, count: u32) -> Cluster {
    let cluster = Cluster::start(seed);
    cluster.people().add(0..count);
    cluster.channel("main", json!({})).await;
    cluster
}

pub(crate) fn send(text: &str) -> Json {
    json!({"send": {"channel": "main", "content": {"text": text}}})
}

/// By default: the campaign `c`, in which everyone is sent one message.
pub(crate) fn document(overrides: &Json) -> String {
    let mut document =
        json!({"campaign": "c", "audience": "true", "start": {"once": true}, "steps": [send("a")]});
    document
        .as_object_mut()
        .expect("an object")
        .extend(overrides.as_object().expect("an object").clone());
    document.to_string()
}

pub(crate) async fn control(cluster: &Cluster, action: &str) -> CampaignInfo {
    cluster
        .retry(async |engine| engine.control_campaign("ann", "c", action).await)
        .await
}

/// Saves and starts the campaign `c`, and lets it run for ten seconds.
pub(crate) async fn start(cluster: &Cluster, overrides: Json) {
    let json = document(&overrides);
    cluster
        .retry(async |engine| engine.save_campaign("ann", &json, 0).await)
        .await;
    control(cluster, "start").await;
    sleep(SETTLE).await;
}

pub(crate) fn info(cluster: &Cluster) -> CampaignInfo {
    cluster.engine().campaign("c").expect("the campaign exists")
}

/// The numbers of the people who received `text`, sorted, with repetitions.
pub(crate) fn recipients(cluster: &Cluster, text: &str) -> Vec<u32> {
    let service = cluster.service();
    let messages = service
        .received
        .iter()
        .filter(|(_, one)| one.content.text("text") == text);
    let mut people = Vec::from_iter(messages.map(|(_, one)| one.oneid.ordinal()));
    people.sort();
    people
}

/// The numbers of the people with a row of the campaign itself, sorted, with repetitions.
pub(crate) fn rows(cluster: &Cluster, event: &str, reason: &str) -> Vec<u32> {
    let state = cluster.state();
    let rows = state
        .rows
        .iter()
        .filter(|row| row.campaign == "c" && row.delivery.is_empty());
    let rows = rows.filter(|row| row.event == event && row.reason == reason);
    let mut people = Vec::from_iter(rows.map(|row| row.oneid.ordinal()));
    people.sort();
    people
}

#[test]
fn a_wrong_document_is_rejected_with_its_cause() {
    let leaf = json!({"channel": "x"});
    let nested = json!({"channel": "x", "fallback": {"channel": "x", "fallback": leaf}});
    let cases = [
        (json!({"campaign": "a/b"}), "not a valid name"),
        (json!({"audience": null}), "`audience` is required"),
        (json!({"start": {"once": false}}), "must be true"),
        (
            json!({"start": {"schedule": "61 * * * *"}}),
            "invalid `start`",
        ),
        (json!({"start": {"at": "tomorrow"}}), "invalid `start`"),
        (json!({"start": "once"}), "such as {once: true}"),
        (json!({"steps": [{"wait": 3}]}), "`wait`: invalid type"),
        (json!({"holdout": 100}), "below 100"),
        (json!({"reentry": "often"}), "`never` or a duration"),
        (json!({"steps": []}), "1 to 50 steps"),
        (
            json!({"steps": [send("a"), {"wait": "1d", "condition": "x"}]}),
            "step 2: write exactly",
        ),
        (
            json!({"steps": [{"send": nested}]}),
            "cannot have a fallback",
        ),
        (
            json!({"steps": [{"task": {"assignee": "a", "reason": "{{"}}]}),
            "invalid `reason`",
        ),
        (json!({"step": []}), "unknown field"),
    ];
    for (overrides, expected) in cases {
        let error = CampaignSpec::parse(&document(&overrides)).unwrap_err();
        assert!(error.to_string().contains(expected), "{overrides}: {error}");
    }
}

#[tokio::test(start_paused = true)]
async fn people_wait_and_leave_by_goal_exit_and_condition() {
    let cluster = cluster_of(0, 7).await;
    let mut only_vips = send("vip");
    only_vips["if"] = json!("vip");
    let steps = json!([send("a"), {"wait": "3d"}, {"condition": "NOT cold"}, only_vips, send("b")]);
    let before = (oneid(5), cluster.now() - 1, 1.0);
    start(
        &cluster,
        json!({"steps": steps, "exit": "done", "goal": {"table": "orders"}}),
    )
    .await;
    assert_eq!(recipients(&cluster, "a"), [0, 1, 2, 3, 4, 5, 6]);
    assert_eq!(
        (info(&cluster).steps[1].waiting, info(&cluster).active),
        (7, 7)
    );

    let after = (oneid(0), cluster.now(), 1.0);
    cluster.people().goal_events.extend([before, after]);
    for (number, tag) in [(1, "done"), (2, "cold"), (4, "vip")] {
        cluster.people().set(number, tag, Value::Bool(true));
    }
    cluster.people().delete(3);
    cluster.skip(2 * DAY).await;
    cluster.restart();
    sleep(SETTLE).await;
    assert_eq!(info(&cluster).active, 7);
    cluster.skip(DAY).await;
    assert_eq!(recipients(&cluster, "vip"), [4]);
    assert_eq!(recipients(&cluster, "b"), [4, 5, 6]);
    for (number, reason) in [(0, "goal"), (1, "exit"), (2, "condition")] {
        assert_eq!(rows(&cluster, "exited", reason), [number]);
    }
    let info = info(&cluster);
    assert_eq!(
        (info.state, info.entered, info.active),
        (CampaignState::Ended, 7, 0)
    );
    assert!(!cluster.view(&info.steps[0].deliveries[0]).state.is_active());
}

#[tokio::test(start_paused = true)]
async fn the_fallback_reaches_the_unreachable_but_not_the_opted_out() {
    let cluster = cluster_of(0, 4).await;
    cluster.channel("other", json!({"address": "second"})).await;
    (0..5).for_each(|number| {
        cluster
            .people()
            .set_text(number, "second", &address(100 + number))
    });
    cluster.service().rejected.insert(address(1));
    cluster.opt_out("main", &[address(2)]).await;
    let mut step = send("a");
    step["send"]["fallback"] = json!({"channel": "other", "content": {"text": "b"}});
    start(&cluster, json!({"steps": [step]})).await;
    assert_eq!(recipients(&cluster, "a"), [0, 3]);
    assert_eq!(recipients(&cluster, "b"), [1, 4]);
    assert_eq!(info(&cluster).state, CampaignState::Ended);
}

#[tokio::test(start_paused = true)]
async fn the_hold_out_gets_alerts_but_no_messages_or_tasks() {
    let cluster = cluster_of(0, 200).await;
    cluster.channel("staff", json!({"address": null})).await;
    let alert = json!({"alert": {"channel": "staff", "content": {"text": "alert"}}});
    let task = json!({"task": {"assignee": "consultant", "reason": "Call"}});
    start(
        &cluster,
        json!({"holdout": 25, "steps": [send("a"), task, alert]}),
    )
    .await;
    let (entered, held_out) = (
        rows(&cluster, "entered", ""),
        rows(&cluster, "held_out", ""),
    );
    assert!((30..70).contains(&held_out.len()) && entered.len() + held_out.len() == 200);
    assert_eq!(recipients(&cluster, "a"), entered);
    assert_eq!(rows(&cluster, "task_assigned", ""), entered);
    assert_eq!(recipients(&cluster, "alert"), Vec::from_iter(0..200));
}

#[tokio::test(start_paused = true)]
async fn a_schedule_follows_the_zone_and_the_reentry_rule() {
    // The clock starts on a Monday at noon, local time.
    let cluster = cluster_of(0, 1).await;
    start(
        &cluster,
        json!({"start": {"schedule": "0 12 * * *"}, "reentry": "2d"}),
    )
    .await;
    let mut counts = vec![recipients(&cluster, "a").len()];
    for days in [1, 1, 1, 10] {
        cluster.skip(days * Duration::from_secs(86_400)).await;
        counts.push(recipients(&cluster, "a").len());
    }
    assert_eq!(counts, [0, 1, 1, 2, 3]);

    let cluster = cluster_of(0, 1).await;
    start(&cluster, json!({"start": {"at": "2026-01-05 13:00"}})).await;
    assert_eq!(info(&cluster).entered, 0);
    cluster.skip(DAY / 24).await;
    assert_eq!(recipients(&cluster, "a"), [0]);
}

#[tokio::test(start_paused = true)]
async fn entering_a_segment_sends_within_three_seconds_and_once() {
    let cluster = cluster_of(0, 120).await;
    cluster.people().entered.push(oneid(0));
    cluster.people().set(1, "staff", Value::Bool(true));
    start(
        &cluster,
        json!({"start": {"enters": "risk"}, "audience": "NOT staff"}),
    )
    .await;
    for number in 2..120 {
        let entered_at = cluster.now();
        cluster.people().entered.extend([1, number, 2].map(oneid));
        until(|| recipients(&cluster, "a").contains(&number)).await;
        assert!(cluster.now() - entered_at < 3_000_000);
        let objects = cluster.records()["campaign-state/c"].objects.len();
        assert!(objects <= 24, "{objects} objects");
    }
    cluster.restart();
    cluster.people().entered.push(oneid(50));
    sleep(SETTLE).await;
    assert_eq!(recipients(&cluster, "a"), Vec::from_iter(2..120));
    assert_eq!(info(&cluster).entered, 118);
}

#[tokio::test(start_paused = true)]
async fn merged_people_take_each_step_once() {
    let cluster = cluster_of(0, 6).await;
    let task = json!({"task": {"assignee": "consultant", "reason": "Call"}});
    let steps = json!([{"wait": "1d"}, task, {"wait": "2d"}, send("a")]);
    start(
        &cluster,
        json!({"start": {"enters": "risk"}, "steps": steps}),
    )
    .await;
    cluster.people().entered.extend([0, 2, 3, 4].map(oneid));
    sleep(SETTLE).await;
    cluster.people().merge(3, 2);
    cluster.skip(DAY).await;
    // 1 is behind 0 and survives it; 5 is the survivor of someone who has entered before.
    cluster.people().entered.push(oneid(1));
    sleep(SETTLE).await;
    cluster.people().merge(0, 1);
    cluster.people().merge(4, 5);
    cluster.people().entered.push(oneid(5));
    for _ in 0..5 {
        cluster.skip(DAY).await;
    }
    assert_eq!(rows(&cluster, "task_assigned", ""), [0, 2, 4]);
    assert_eq!(recipients(&cluster, "a"), [1, 2, 5]);
    assert_eq!(rows(&cluster, "exited", "merged"), [1, 3]);
    assert_eq!((info(&cluster).entered, info(&cluster).active), (5, 0));
}

#[tokio::test(start_paused = true)]
async fn users_errors_and_restores_pause_a_campaign() {
    let cluster = cluster_of(0, 1).await;
    let wait = json!({"wait": "1d"});
    let steps = json!([
        wait,
        send("a"),
        wait,
        send("b"),
        wait,
        send("c"),
        wait,
        send("d")
    ]);
    start(&cluster, json!({"steps": steps})).await;
    control(&cluster, "pause").await;
    cluster.skip(DAY).await;
    for (text, problem) in [("a", ""), ("b", "disabled"), ("c", "restored")] {
        if problem == "disabled" {
            cluster.people().disabled.insert("ann".to_owned());
        } else if problem == "restored" {
            cluster.state().cluster_id += 1;
            cluster.restart();
        }
        cluster.skip(DAY).await;
        let paused = info(&cluster);
        assert!(paused.state == CampaignState::Paused && paused.problem.contains(problem));
        assert!(recipients(&cluster, text).is_empty());
        cluster.people().disabled.clear();
        assert_eq!(control(&cluster, "resume").await.problem, "");
        sleep(SETTLE).await;
        assert_eq!(recipients(&cluster, text), [0]);
    }

    let (engine, revision) = (cluster.engine(), info(&cluster).revision);
    let retitled = document(&json!({"steps": steps, "title": "New"}));
    let rejected = [
        engine
            .save_campaign("ann", &document(&json!({"holdout": 5})), revision)
            .await
            .map(drop),
        engine
            .save_campaign("ann", &retitled, revision - 1)
            .await
            .map(drop),
        cluster.delete_campaign("c"),
    ];
    assert_eq!(
        rejected.map(|result| result.unwrap_err().kind()),
        [ErrorKind::Conflict; 3]
    );
    assert_eq!(
        engine
            .save_campaign("ann", &retitled, revision)
            .await
            .unwrap()
            .title,
        "New"
    );
    control(&cluster, "end").await;
    cluster.skip(DAY).await;
    assert!(recipients(&cluster, "d").is_empty());
    assert!(engine.control_campaign("ann", "c", "resume").await.is_err());
    cluster.delete_campaign("c").unwrap();
    start(&cluster, json!({})).await;
    assert_eq!(recipients(&cluster, "a"), [0, 0]);
}

#[tokio::test(start_paused = true)]
async fn crashes_and_timeouts_repeat_and_lose_nothing() {
    for seed in 0..8 {
        let cluster = cluster_of(seed, 60).await;
        cluster.service().limits.repeat_window = Some(DAY);
        (0..60)
            .step_by(5)
            .for_each(|n| _ = cluster.service().rejected.insert(address(n)));
        cluster.channel("other", json!({"address": null})).await;
        let mut first = send("a");
        first["send"]["fallback"] = json!({"channel": "other", "content": {"text": "fallback"}});
        let task = json!({"task": {"assignee": "consultant", "reason": "Call"}});
        let steps = json!([first, {"wait": "2s"}, task, send("b")]);
        cluster.state().faults = Faults {
            crashes: 0.005,
            host_errors: 0.02,
            ..Faults::default()
        };
        start(
            &cluster,
            json!({"start": {"enters": "risk"}, "steps": steps}),
        )
        .await;
        for number in 0..60 {
            cluster.people().entered.push(oneid(number));
            sleep(Duration::from_millis(700)).await;
        }
        sleep(SETTLE).await;
        cluster.state().faults = Faults::default();
        sleep(6 * SETTLE).await;

        assert!(
            cluster.state().node.term > 5,
            "seed {seed}: too few crashes"
        );
        let everyone = Vec::from_iter(0..60);
        assert_eq!(rows(&cluster, "entered", ""), everyone, "seed {seed}");
        assert_eq!(rows(&cluster, "task_assigned", ""), everyone, "seed {seed}");
        let viewer = admin();
        let tasks = cluster
            .engine()
            .list_tasks(&viewer, &TaskQuery::default())
            .await
            .unwrap();
        assert_eq!((tasks.total, info(&cluster).active), (60, 0), "seed {seed}");
        let steps = info(&cluster).steps;
        let failed = check_ledger(&cluster, &steps[0].deliveries[0], "a", &everyone).await;
        assert!(!failed.is_empty(), "seed {seed}");
        check_ledger(&cluster, &steps[0].deliveries[1], "fallback", &failed).await;
        check_ledger(&cluster, &steps[3].deliveries[0], "b", &everyone).await;
    }
}

/// Checks that a delivery has each of `expected` once, that no one received it twice, and that only
/// failed and unknown messages are missing. Returns the people whose message failed.
async fn check_ledger(cluster: &Cluster, id: &str, text: &str, expected: &[u32]) -> Vec<u32> {
    let mut entries = cluster
        .engine()
        .ledger(id, 0, 1_000)
        .await
        .expect("a ledger");
    entries.sort_by_key(|entry| entry.oneid);
    assert_eq!(
        Vec::from_iter(entries.iter().map(|entry| entry.oneid.ordinal())),
        expected
    );
    let received = recipients(cluster, text);
    assert!(received.is_sorted_by(|a, b| a < b), "{text}: {received:?}");
    for entry in entries
        .iter()
        .filter(|entry| entry.outcome != Outcome::Unknown)
    {
        let has_arrived = received.contains(&entry.oneid.ordinal());
        assert_eq!(has_arrived, entry.outcome != Outcome::Failed, "{entry:?}");
    }
    entries.retain(|entry| entry.outcome == Outcome::Failed);
    entries.iter().map(|entry| entry.oneid.ordinal()).collect()
}

#[tokio::test(start_paused = true)]
async fn a_large_campaign_advances_in_windows_and_compacts_its_state() {
    let cluster = cluster_of(0, 45_000).await;
    let wait = json!({"wait": "1d"});
    start(
        &cluster,
        json!({"steps": [wait, wait, wait, wait, wait, wait]}),
    )
    .await;
    for step in 0..6 {
        assert_eq!(info(&cluster).steps[step].waiting, 45_000);
        assert!(cluster.records()["campaign-state/c"].objects.len() <= 12);
        if step == 4 {
            cluster.restart();
        }
        cluster.skip(DAY).await;
    }
    assert_eq!(info(&cluster).state, CampaignState::Ended);
}
