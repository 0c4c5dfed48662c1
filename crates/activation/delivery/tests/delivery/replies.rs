//! Replies: their effect on consent, the decisions of staff, repetitions, expiry and erasure.

use serde_json::json;
use tagma_channels::{Callback, TextReply};
use tagma_core::{ErrorKind, Value, catalog::SAFE_DEFAULTS_LEVEL};
use tagma_delivery::channel::{ReplyDecision, ReplyQuery, ReplyView, ReplyViewer};

use crate::{
    campaigns::DAY,
    consent::reached,
    erasure::purge,
    host::{Cluster, address, oneid},
    sends::slow_cluster,
};

/// An empty `id` stands for a service that sends none.
async fn receive(cluster: &Cluster, sender: String, text: &str, id: &str) {
    let reply = TextReply::new(sender, text, Some(id.to_owned()));
    cluster.service().events.push(reply.into());
    let engine = cluster.engine();
    let received = engine.receive_callback("main", &Callback::default()).await;
    received.unwrap();
}

async fn listed(cluster: &Cluster, viewer: &ReplyViewer, query: &ReplyQuery) -> Vec<ReplyView> {
    let list = cluster.engine().list_replies(viewer, query).await;
    list.unwrap().replies
}

async fn all(cluster: &Cluster) -> Vec<ReplyView> {
    listed(cluster, &ReplyViewer::default(), &ReplyQuery::default()).await
}

fn texts(replies: &[ReplyView]) -> Vec<&str> {
    Vec::from_iter(replies.iter().map(|reply| reply.text.as_str()))
}

async fn decide(cluster: &Cluster, text: &str, refuses: bool) -> Result<(), ErrorKind> {
    let replies = all(cluster).await;
    let reply = replies.iter().find(|reply| reply.text == text).unwrap();
    let engine = cluster.engine();
    let viewer = ReplyViewer::default();
    let decided = engine.decide_reply(&viewer, &reply.id, refuses).await;
    decided.map_err(|error| error.kind())
}

#[tokio::test(start_paused = true)]
async fn during_the_upgrade_only_a_negative_reply_stops_marketing() {
    let cluster = slow_cluster(2).await;
    cluster.people().feature_level = Some(SAFE_DEFAULTS_LEVEL - 1);
    receive(&cluster, address(0), "Not interested", "").await;
    receive(&cluster, address(1), "Maria", "").await;
    assert_eq!(reached(&cluster).await, [address(1)]);
}

#[tokio::test(start_paused = true)]
async fn an_unclear_reply_pauses_marketing_until_staff_decide() {
    let cluster = slow_cluster(4).await;
    receive(&cluster, address(0), "Not again", "").await;
    receive(&cluster, address(0), "Ugh", "").await;
    receive(&cluster, address(1), "Enough already", "").await;
    receive(&cluster, address(2), "Stop texting me", "").await;
    receive(&cluster, address(3), "Thanks!", "").await;
    cluster.restart();
    let replies = all(&cluster).await;
    let pending_first = [
        "Enough already",
        "Ugh",
        "Not again",
        "Thanks!",
        "Stop texting me",
    ];
    assert_eq!(texts(&replies), pending_first);
    assert!(replies[0].address.contains("****"), "{replies:?}");
    assert_eq!(reached(&cluster).await, [address(3)]);

    assert_eq!(decide(&cluster, "Ugh", false).await, Ok(()));
    assert_eq!(reached(&cluster).await, [address(3)]);
    assert_eq!(decide(&cluster, "Not again", false).await, Ok(()));
    assert_eq!(decide(&cluster, "Enough already", true).await, Ok(()));
    assert_eq!(decide(&cluster, "Thanks!", true).await, Ok(()));
    for text in ["Enough already", "Stop texting me"] {
        assert_eq!(
            decide(&cluster, text, false).await,
            Err(ErrorKind::Conflict)
        );
    }
    cluster.restart();
    assert_eq!(reached(&cluster).await, [address(0)]);
}

#[tokio::test(start_paused = true)]
async fn a_repeated_callback_changes_nothing() {
    let cluster = slow_cluster(3).await;
    for (text, id) in [("Ugh", "1"), ("START", "2"), ("STOP", "3"), ("START", "2")] {
        receive(&cluster, address(0), text, id).await;
    }
    receive(&cluster, address(1), "Not again", "").await;
    assert_eq!(decide(&cluster, "Not again", false).await, Ok(()));
    cluster.restart();
    receive(&cluster, address(1), "Not again", "").await;
    for text in ["stop", "stop", "start"] {
        receive(&cluster, address(2), text, "").await;
    }
    let replies = all(&cluster).await;
    assert_eq!(
        texts(&replies),
        ["start", "stop", "Not again", "STOP", "START", "Ugh"]
    );
    assert_eq!(replies[5].decision, Some(ReplyDecision::Superseded));
    assert_eq!(reached(&cluster).await, [address(1), address(2)]);

    receive(&cluster, address(2), "stop", "").await;
    assert_eq!(reached(&cluster).await, [address(1)]);
}

#[tokio::test(start_paused = true)]
async fn replies_expire_and_a_pause_outlasts_them() {
    let cluster = slow_cluster(2).await;
    receive(&cluster, address(0), "Not again", "").await;
    receive(&cluster, address(1), "Thanks", "").await;
    cluster.skip(91 * DAY).await;
    assert_eq!(texts(&all(&cluster).await), ["Not again"]);
    cluster.skip(275 * DAY).await;
    assert_eq!(all(&cluster).await, []);
    assert_eq!(reached(&cluster).await, [address(1)]);
}

#[tokio::test(start_paused = true)]
async fn a_reply_is_exported_and_erased_with_its_person() {
    let cluster = slow_cluster(2).await;
    receive(&cluster, address(0), "Where is my order?", "").await;
    receive(&cluster, address(1), "Thanks", "").await;
    receive(&cluster, "stranger@example.com".to_owned(), "Hello", "").await;
    let data = cluster.engine().person_data(oneid(0)).await.unwrap();
    assert_eq!(data["replies"][0]["text"], "Where is my order?");
    assert_eq!(data["replies"].as_array().unwrap().len(), 1);

    let erasure = cluster.people().erase(0);
    purge(&cluster, erasure, false).await;
    cluster.restart();
    assert_eq!(texts(&all(&cluster).await), ["Thanks"]);
}

#[tokio::test(start_paused = true)]
async fn a_row_scope_hides_the_replies_of_other_people() {
    let cluster = slow_cluster(2).await;
    cluster.channel("main", json!({"address": null})).await;
    cluster.people().set(0, "north", Value::Bool(true));
    let scope = ("amy".to_owned(), "north".to_owned());
    cluster.people().scopes.extend([scope]);
    receive(&cluster, oneid(0).to_string(), "Not again", "").await;
    receive(&cluster, oneid(1).to_string(), "Ugh", "").await;
    receive(&cluster, "stranger".to_owned(), "Hello", "").await;
    let amy = ReplyViewer {
        author: "amy".to_owned(),
        is_scoped: true,
    };
    let replies = listed(&cluster, &amy, &ReplyQuery::default()).await;
    assert_eq!(texts(&replies), ["Not again"]);
    let hidden = all(&cluster).await.remove(0);
    assert_eq!(hidden.oneid, Some(oneid(1)));
    let decided = cluster.engine().decide_reply(&amy, &hidden.id, false).await;
    assert_eq!(decided.unwrap_err().kind(), ErrorKind::NotFound);
}
