//! A campaign's steps as a graph: validation, branches, splits, dates, tags, counts and merges.

use std::time::Duration;

use serde_json::{Value as Json, json};
use tagma_core::{ToMessage, Value, time::parse_date};
use tagma_delivery::{
    bucket,
    campaign::{CampaignSpec, CampaignState, StepProgress},
};

use crate::{
    campaigns::{DAY, cluster_of, document, info, recipients, rows, send, start},
    host::{Cluster, oneid},
};

const HOUR: Duration = Duration::from_secs(3_600);

/// `step` with the keys of `more`.
pub(super) fn with(mut step: Json, more: &Json) -> Json {
    let keys = more.as_object().unwrap().clone();
    step.as_object_mut().unwrap().extend(keys);
    step
}

/// A message whose ID is its text.
pub(super) fn message(id: &str, next: &str) -> Json {
    with(send(id), &json!({"id": id, "next": next}))
}

/// `ID reached/waiting/exited EDGE=COUNT…` for each step.
pub(super) fn counts(steps: &[StepProgress]) -> Vec<String> {
    Vec::from_iter(steps.iter().map(|step| {
        let edges = step.edges.iter();
        let edges = Vec::from_iter(edges.map(|edge| format!("{}={}", edge.name, edge.people)));
        let (id, edges) = (&step.id, edges.join(" "));
        format!(
            "{id} {}/{}/{} {edges}",
            step.reached, step.waiting, step.exited
        )
    }))
}

#[test]
fn a_wrong_graph_is_rejected_with_the_step() {
    let named = |step: Json| with(step, &json!({"id": "x"}));
    let arm = |name: &str| json!({"name": name, "then": "end"});
    let click = |id: &str| json!({"wait_for": {"click": id, "timeout": "1d", "then": "end"}});
    let keyed = json!({"table": "t", "key": "k", "timeout": "1d", "then": "end"});
    let on_event = json!({"name": "n", "event": "v > 1", "then": "end"});
    let hours = json!({"tag": "t", "before": "2h", "time": "10:00"});
    let cases = [
        (json!([message("a", "x"), message("x", "a")]), "a cycle"),
        (json!([message("x", "x")]), "a cycle"),
        (
            json!([message("a", "end"), named(send("b"))]),
            "unreachable",
        ),
        (json!([message("x", "y")]), "no step with the ID `y`"),
        (json!([named(send("a")), named(send("b"))]), "has this ID"),
        (json!([named(click("a")), message("a", "end")]), "before"),
        (
            json!([message("a", "x"), named(click("a"))]),
            "no tracked link",
        ),
        (
            json!([named(json!({"wait_for": keyed}))]),
            "only if `start`",
        ),
        (json!([named(send("{{ event.a }}"))]), "only if `start`"),
        (
            json!([named(json!({"branch": [on_event]}))]),
            "only if `start`",
        ),
        (json!([named(json!({"branch": [arm("n")]}))]), "needs `if`"),
        (json!([named(json!({"split": [arm("A")]}))]), "2 to 20 arms"),
        (
            json!([named(json!({"split": [arm("A"), arm("A")]}))]),
            "its own",
        ),
        (
            json!([named(json!({"wait_until": {"time": "25:00"}}))]),
            "HH:MM",
        ),
        (
            json!([named(json!({"wait_until": {"yearly": true}}))]),
            "a `tag`",
        ),
        (json!([named(json!({"wait_until": hours}))]), "whole days"),
    ];
    for (steps, expected) in cases {
        let error = CampaignSpec::parse(&document(&json!({"steps": steps}))).unwrap_err();
        let message = error.to_message();
        assert!(
            message.starts_with("step x: ") && message.contains(expected),
            "{error}"
        );
        assert_eq!(message.diagnostic.arguments["step"], "x");
    }
}

#[tokio::test(start_paused = true)]
async fn what_the_cluster_lacks_is_rejected_with_the_step() {
    let cluster = cluster_of(0, 1).await;
    let engine = cluster.engine();
    for (step, expected) in [
        (json!({"send": {"channel": "fax"}}), "fax"),
        (send("{{ coupon('spring') }}"), "spring"),
        (json!({"set_tag": {"tag": "city", "value": "x"}}), "city"),
    ] {
        let json = document(&json!({"steps": [send("a"), with(step, &json!({"id": "x"}))]}));
        let error = engine.plan_campaign("ann", &json).await.unwrap_err();
        let error = error.to_string();
        assert!(
            error.starts_with("step x: ") && error.contains(expected),
            "{error}"
        );
    }
}

#[tokio::test(start_paused = true)]
async fn people_follow_the_first_matching_branch_and_are_counted() {
    let cluster = cluster_of(0, 6).await;
    for (number, tag) in [(0, "vip"), (1, "vip"), (1, "new"), (2, "new"), (3, "done")] {
        cluster.people().set(number, tag, Value::Bool(true));
    }
    let branches = json!([
        {"name": "it's vip", "if": "vip", "then": "gift"},
        {"name": "new", "if": "new", "then": "hello"}
    ]);
    // The last step is listed before one that leads to it.
    let steps = json!([
        {"id": "who", "branch": branches, "next": "rest"},
        message("last", "end"),
        message("gift", "rest"),
        message("hello", "last"),
        {"id": "rest", "wait": "1d", "next": "last"}
    ]);
    start(&cluster, json!({"steps": steps, "exit": "done"})).await;
    let steps = info(&cluster).steps;
    let expected = [
        "who 6/0/1 it's vip=2 new=1 next=2",
        "last 1/0/0 next=1",
        "gift 2/0/0 next=2",
        "hello 1/0/0 next=1",
        "rest 4/4/0 next=0",
    ];
    assert_eq!(counts(&steps), expected);
    let ending = "(event = 'advanced' AND step = 1 AND reason = 'it''s vip'))";
    assert!(steps[0].edges[0].expr.ends_with(ending));
    assert_eq!(rows(&cluster, "advanced", "it's vip"), [0, 1]);
    cluster.restart();
    cluster.skip(DAY).await;
    assert_eq!(recipients(&cluster, "gift"), [0, 1]);
    assert_eq!(recipients(&cluster, "hello"), [2]);
    assert_eq!(recipients(&cluster, "last"), [0, 1, 2, 4, 5]);
    assert_eq!(info(&cluster).state, CampaignState::Ended);
}

#[tokio::test(start_paused = true)]
async fn a_split_follows_its_hash_and_its_weights() {
    let cluster = cluster_of(0, 1_000).await;
    let arms = json!([
        {"name": "A", "weight": 1, "then": "a"},
        {"name": "B", "weight": 3, "then": "b"}
    ]);
    let steps = json!([{"split": arms}, message("a", "end"), message("b", "end")]);
    start(&cluster, json!({"steps": steps})).await;
    let salt = format!("c_{}/1", info(&cluster).started.unwrap() / 1_000_000);
    let is_first = |number: &u32| bucket(&salt, oneid(*number), 4) == 0;
    let (first, second): (Vec<u32>, Vec<u32>) = (0..1_000).partition(is_first);
    assert!((200..300).contains(&first.len()));
    assert_eq!(recipients(&cluster, "a"), first);
    assert_eq!(recipients(&cluster, "b"), second);
}

fn set_date(cluster: &Cluster, number: u32, date: &str) {
    let date = Value::Date(parse_date(date).unwrap());
    cluster.people().set(number, "due", date);
}

#[tokio::test(start_paused = true)]
async fn a_wait_for_a_date_follows_changes_of_the_date() {
    // It is noon on 5 January 2026.
    let cluster = cluster_of(0, 7).await;
    (0..4).for_each(|number| set_date(&cluster, number, "2026-01-09"));
    set_date(&cluster, 4, "2026-01-06");
    set_date(&cluster, 5, "2026-01-05");
    let wait = json!({"tag": "due", "before": "1d", "time": "10:00", "missing": "none"});
    let steps = json!([{"wait_until": wait}, message("a", "end"), message("none", "end")]);
    start(&cluster, json!({"steps": steps})).await;
    assert_eq!(recipients(&cluster, "a"), [4]);
    assert_eq!(recipients(&cluster, "none"), [5, 6]);
    set_date(&cluster, 1, "2026-01-07");
    set_date(&cluster, 2, "2026-01-10");
    cluster.people().set(3, "due", Value::Null);
    for (hours, expected) in [
        (21, &[4][..]),
        (1, &[1, 4]),
        (47, &[1, 4]),
        (1, &[0, 1, 4]),
        (24, &[0, 1, 2, 4]),
    ] {
        cluster.skip(hours * HOUR).await;
        assert_eq!(
            recipients(&cluster, "a"),
            expected,
            "after {hours} more hours"
        );
    }
    assert_eq!(recipients(&cluster, "none"), [3, 5, 6]);
}

#[tokio::test(start_paused = true)]
async fn the_next_step_sees_a_tag_that_is_set_once_for_the_treated() {
    let cluster = cluster_of(0, 40).await;
    cluster.people().manual_tags.insert("called".to_owned());
    let steps = json!([
        {"set_tag": {"tag": "called", "value": true}},
        {"branch": [{"name": "yes", "if": "called", "then": "end"}]}
    ]);
    start(&cluster, json!({"steps": steps, "holdout": 50})).await;
    let treated = rows(&cluster, "entered", "");
    assert!((1..40).contains(&treated.len()));
    assert_eq!(rows(&cluster, "advanced", "yes"), treated);
    let writes = cluster.people().tag_writes.clone();
    let written = Vec::from_iter(writes.iter().map(|write| write.0.ordinal()));
    assert_eq!(written, treated);
}

#[tokio::test(start_paused = true)]
async fn people_who_are_merged_on_different_branches_take_a_shared_step_once() {
    let cluster = cluster_of(0, 2).await;
    cluster.people().set(0, "vip", Value::Bool(true));
    let task = json!({"assignee": "staff", "reason": "call"});
    let steps = json!([
        {"branch": [{"name": "vip", "if": "vip", "then": "slow"}], "next": "call"},
        {"id": "call", "task": task},
        {"wait": "2d"},
        message("last", "end"),
        {"id": "slow", "wait": "1d", "next": "call"}
    ]);
    start(&cluster, json!({"steps": steps})).await;
    cluster.people().merge(1, 0);
    cluster.skip(DAY).await;
    cluster.skip(2 * DAY).await;
    assert_eq!(rows(&cluster, "task_assigned", ""), [1]);
    assert_eq!(rows(&cluster, "exited", "merged"), [0]);
    assert_eq!(recipients(&cluster, "last"), [0]);
}

#[tokio::test(start_paused = true)]
async fn a_reminder_that_waits_past_its_date_expires() {
    // It is noon on 5 January 2026, and one message leaves every three days.
    let cluster = cluster_of(0, 2).await;
    let slow = json!({"rate": [{"people": 1, "per": "3d"}]});
    cluster.channel("main", slow).await;
    (0..2).for_each(|number| set_date(&cluster, number, "2026-01-07"));
    let before = json!({"wait_until": {"tag": "due", "before": "1d"}});
    let later = message("b", "end");
    let steps = json!([before, message("a", "pause"), {"id": "pause", "wait": "5d"}, later]);
    start(&cluster, json!({"steps": steps})).await;
    for _ in 0..12 {
        cluster.skip(24 * HOUR).await;
    }
    assert_eq!(recipients(&cluster, "a"), [0]);
    assert_eq!(recipients(&cluster, "b"), [0, 1]);
}
