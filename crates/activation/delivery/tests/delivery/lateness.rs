//! Late data and late messages: `catch_up`, `expires`, and tasks that the goal has overtaken.

use serde_json::json;
use tagma_delivery::Action;
use tokio::time::sleep;

use crate::{
    campaigns::{DAY, SETTLE, cluster_of, info, recipients, send, start},
    erasure::tasks,
    host::{Cluster, oneid},
};

/// Two people whose day of waiting for a visit is over, and the time of their entry.
async fn past_the_timeout() -> (Cluster, i64) {
    let cluster = cluster_of(0, 3).await;
    let wait = json!({"table": "visits", "timeout": "1d", "catch_up": "3d", "then": "end"});
    let steps = json!([{"wait_for": wait}, send("missed")]);
    start(
        &cluster,
        json!({"start": {"event": {"table": "bookings"}}, "steps": steps}),
    )
    .await;
    for number in [0, 1] {
        cluster.add_event(number, "bookings", json!({}));
    }
    sleep(SETTLE).await;
    let entered = cluster.now();
    cluster.skip(2 * DAY).await;
    assert!(recipients(&cluster, "missed").is_empty());
    (cluster, entered)
}

#[tokio::test(start_paused = true)]
async fn a_timeout_waits_until_the_table_has_a_later_row() {
    let (cluster, entered) = past_the_timeout().await;
    cluster.people().add_event(0, "visits", entered, json!({}));
    cluster.restart();
    sleep(10 * SETTLE).await;
    assert!(recipients(&cluster, "missed").is_empty());
    cluster.add_event(2, "visits", json!({}));
    sleep(10 * SETTLE).await;
    assert_eq!(recipients(&cluster, "missed"), [1]);
}

#[tokio::test(start_paused = true)]
async fn a_silent_table_delays_a_timeout_only_up_to_the_limit() {
    let (cluster, _) = past_the_timeout().await;
    cluster.skip(3 * DAY).await;
    assert_eq!(recipients(&cluster, "missed"), [0, 1]);
}

#[tokio::test(start_paused = true)]
async fn a_stalled_stream_postpones_a_timeout_until_it_returns_or_for_two_days() {
    for returns in [true, false] {
        let cluster = cluster_of(0, 2).await;
        let wait = json!({"table": "visits", "timeout": "1d", "then": "end"});
        let steps = json!([{"wait_for": wait}, send("missed")]);
        start(&cluster, json!({"steps": steps})).await;
        let stalled_at = cluster.now();
        cluster.people().silent_since = Some(stalled_at);
        cluster.skip(DAY + DAY / 2).await;
        assert!(recipients(&cluster, "missed").is_empty());
        if returns {
            cluster.add_event(0, "visits", json!({}));
            cluster.people().silent_since = None;
        }
        cluster.skip(if returns { DAY / 24 } else { DAY }).await;
        let expected = Vec::from_iter(u32::from(returns)..2);
        assert_eq!(recipients(&cluster, "missed"), expected);
    }
}

#[tokio::test(start_paused = true)]
async fn each_message_of_a_step_expires_on_its_own_also_after_a_restart() {
    let cluster = cluster_of(0, 2).await;
    let mut step = send("today only");
    step["send"]["expires"] = json!("1d");
    start(
        &cluster,
        json!({"start": {"event": {"table": "bookings"}}, "steps": [step]}),
    )
    .await;
    let id = &info(&cluster).steps[0].deliveries[0];
    cluster
        .engine()
        .control_delivery(id, Action::Pause)
        .await
        .unwrap();
    cluster.add_event(0, "bookings", json!({}));
    sleep(SETTLE).await;
    cluster.restart();
    cluster.skip(2 * DAY).await;
    cluster.add_event(1, "bookings", json!({}));
    sleep(SETTLE).await;
    cluster
        .engine()
        .control_delivery(id, Action::Resume)
        .await
        .unwrap();
    sleep(SETTLE).await;
    assert_eq!(recipients(&cluster, "today only"), [1]);
    let mut rows = cluster.state().rows.clone();
    rows.retain(|row| row.event == "skipped" && row.reason == "expired");
    assert_eq!(Vec::from_iter(rows.iter().map(|row| row.oneid)), [oneid(0)]);
}

#[tokio::test(start_paused = true)]
async fn a_task_is_completed_while_its_person_has_reached_the_goal() {
    let cluster = cluster_of(0, 2).await;
    let steps = json!([{"task": {"assignee": "owner", "reason": "Call"}}]);
    start(
        &cluster,
        json!({"goal": {"table": "orders"}, "steps": steps}),
    )
    .await;
    let outcomes = async |completed| {
        let listed = tasks(&cluster, completed).await.into_iter();
        Vec::from_iter(listed.map(|task| format!("{}:{}", task.oneid.ordinal(), task.outcome)))
    };
    let order = (oneid(0), cluster.now(), 1.0);
    cluster.people().goal_events.push(order);
    assert_eq!(outcomes(false).await, ["1:"]);
    assert_eq!(outcomes(true).await, ["0:goal"]);
    cluster.people().goal_events.clear();
    assert_eq!(outcomes(false).await, ["0:", "1:"]);
}
