//! Sends and campaigns that start while the tags of their audience are being refreshed.

use serde_json::json;
use tagma_delivery::Action;
use tokio::time::sleep;

use crate::{
    campaigns::{SETTLE, cluster_of, info, recipients, send, start},
    checks::summary,
};

#[tokio::test(start_paused = true)]
async fn a_send_takes_its_audience_after_the_refresh() {
    let cluster = cluster_of(0, 3).await;
    cluster.people().is_refreshing = true;
    let id = cluster.deliver(json!({})).await;
    sleep(SETTLE).await;
    assert!(cluster.view(&id).problem.contains("to be refreshed"));
    assert!(cluster.service().calls.is_empty());
    cluster.people().add([10, 11]);
    cluster.people().is_refreshing = false;
    sleep(SETTLE).await;
    assert_eq!(summary(&cluster.view(&id)), "accepted 5");
}

#[tokio::test(start_paused = true)]
async fn a_campaign_takes_its_audience_after_the_refresh() {
    let cluster = cluster_of(0, 3).await;
    cluster.people().is_refreshing = true;
    start(&cluster, json!({})).await;
    sleep(SETTLE).await;
    assert_eq!(info(&cluster).entered, 0);
    cluster.people().add([10]);
    cluster.people().is_refreshing = false;
    sleep(SETTLE).await;
    assert_eq!(recipients(&cluster, "a"), [0, 1, 2, 10]);
}

#[tokio::test(start_paused = true)]
async fn the_condition_after_a_wait_for_an_event_waits_for_the_refresh() {
    let cluster = cluster_of(0, 1).await;
    let wait = json!({"table": "orders", "timeout": "1d", "then": "2"});
    let mut thanks = send("thanks");
    thanks["if"] = json!("TRUE");
    let steps = json!([{"wait_for": wait, "next": "end"}, thanks]);
    start(&cluster, json!({"steps": steps})).await;
    sleep(SETTLE).await;
    cluster.people().is_refreshing = true;
    cluster.add_event(0, "orders", json!({}));
    sleep(SETTLE).await;
    assert_eq!(info(&cluster).steps[0].waiting, 1);
    cluster.people().is_refreshing = false;
    sleep(SETTLE).await;
    assert_eq!(recipients(&cluster, "thanks"), [0]);
}

#[tokio::test(start_paused = true)]
async fn a_failed_run_pauses_until_the_user_resumes() {
    let cluster = cluster_of(0, 3).await;
    cluster.people().failed_tag = Some("tier".to_owned());
    let id = cluster.deliver(json!({})).await;
    start(&cluster, json!({})).await;
    sleep(SETTLE).await;
    assert!(cluster.view(&id).problem.contains("`tier` failed"));
    assert!(info(&cluster).problem.contains("`tier` failed"));
    assert!(cluster.service().calls.is_empty());
    let engine = cluster.engine();
    engine.control_delivery(&id, Action::Resume).await.unwrap();
    engine.control_campaign("ann", "c", "resume").await.unwrap();
    sleep(SETTLE).await;
    assert_eq!(summary(&cluster.view(&id)), "accepted 3");
    assert_eq!(info(&cluster).entered, 3);
}
