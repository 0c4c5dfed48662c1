//! The frequency caps across channels.

use serde_json::{Value as Json, json};
use tagma_core::{
    ErrorKind,
    catalog::{Expected, RecordChange},
};
use tagma_delivery::DeliveryPolicy;

use crate::{
    campaigns::{self, DAY, recipients},
    checks::summary,
    expiry::retain,
    host::{Cluster, Faults, address, oneid},
};

const CHANNELS: [&str; 3] = ["main", "push", "receipts"];

async fn cluster_of(seed: u64, people: u32) -> Cluster {
    let cluster = Cluster::start(seed);
    cluster.people().add(0..people);
    for channel in CHANNELS {
        cluster.channel(channel, json!({"batch_size": 4})).await;
    }
    cluster
}

async fn set_caps(cluster: &Cluster, messages: u32, exempt: &[&str]) {
    let json = json!({"caps": [{"messages": messages, "per": "7d"}], "exempt_channels": exempt});
    let policy = DeliveryPolicy::from_json(&json.to_string()).unwrap();
    let engine = cluster.engine();
    engine.set_delivery_policy(policy, None).await.unwrap();
}

/// The outcomes of a send to everyone.
async fn send(cluster: &Cluster, channel: &str) -> String {
    let id = cluster.deliver(json!({"channel": channel})).await;
    summary(&cluster.finished(&id).await)
}

#[tokio::test(start_paused = true)]
async fn earlier_messages_count_through_merges_restarts_and_expiry() {
    let cluster = cluster_of(0, 3).await;
    cluster.service().rejected.insert(address(2));
    send(&cluster, "main").await;
    cluster.service().rejected.clear();
    set_caps(&cluster, 1, &[]).await;
    let spec = Cluster::spec(json!({"channel": "push"}));
    let plan = cluster.engine().plan_delivery("", &spec).await.unwrap();
    assert_eq!(
        (plan.recipients, &*plan.removed[0].reason),
        (1, "frequency_cap")
    );
    assert_eq!(
        send(&cluster, "push").await,
        "accepted 1, skipped/frequency_cap 2"
    );

    retain(&cluster, "1d", None);
    cluster.delete_channel("main").await.unwrap();
    cluster.people().add([3, 4]);
    cluster.people().merge(0, 3);
    cluster.skip(6 * DAY).await;
    cluster.restart();
    assert_eq!(
        send(&cluster, "receipts").await,
        "accepted 1, skipped/frequency_cap 3"
    );
    cluster.skip(DAY).await;
    assert_eq!(
        send(&cluster, "push").await,
        "accepted 3, skipped/frequency_cap 1"
    );
}

#[tokio::test(start_paused = true)]
async fn exempt_channels_alerts_and_sandboxes_neither_count_nor_wait() {
    let cluster = cluster_of(0, 2).await;
    cluster.channel("staff", json!({"address": null})).await;
    let settings = json!({"url": "https://hooks.example.com/", "secret": "env:TAGMA_SECRET_A"});
    cluster
        .channel("real", json!({"kind": "webhook", "settings": settings}))
        .await;
    set_caps(&cluster, 1, &["receipts"]).await;
    assert_eq!(send(&cluster, "receipts").await, "accepted 2");
    let alert = |text: &str| json!({"alert": {"channel": "staff", "content": {"text": text}}});
    let steps: [Json; 4] = [
        alert("a"),
        json!({"wait": "1s"}),
        campaigns::send("b"),
        alert("c"),
    ];
    campaigns::start(&cluster, json!({"steps": steps})).await;
    for text in ["a", "b", "c"] {
        assert_eq!(recipients(&cluster, text), [0, 1], "{text}");
    }
    for (channel, expected) in [
        ("push", "skipped/frequency_cap 2"),
        ("receipts", "accepted 2"),
        ("real", "accepted 2"),
        ("real", "skipped/frequency_cap 2"),
    ] {
        assert_eq!(send(&cluster, channel).await, expected, "{channel}");
    }
    // Each person has had one message on `main`, and two on `receipts`.
    set_caps(&cluster, 4, &[]).await;
    assert_eq!(send(&cluster, "push").await, "accepted 2");
    assert_eq!(send(&cluster, "push").await, "skipped/frequency_cap 2");
    let engine = cluster.engine();
    let removed = engine.set_delivery_policy(DeliveryPolicy::default(), None);
    removed.await.unwrap();
    assert_eq!(send(&cluster, "push").await, "accepted 2");
}

#[tokio::test(start_paused = true)]
async fn concurrent_sends_on_different_channels_keep_one_cap_under_faults() {
    for seed in 0..30 {
        println!("seed {seed}");
        let cluster = cluster_of(seed, 60).await;
        set_caps(&cluster, 2, &[]).await;
        cluster.state().faults = Faults {
            crashes: 0.005,
            host_errors: if seed % 2 == 0 { 0.0 } else { 0.01 },
            ..Faults::default()
        };
        let mut ids = Vec::new();
        for channel in CHANNELS.into_iter().chain(["main"]) {
            ids.push(cluster.deliver(json!({"channel": channel})).await);
        }
        let mut possible = [0; 60];
        for id in &ids {
            cluster.finished(id).await;
            let ledger = cluster.retry(async |engine| engine.ledger(id, 0, 60).await);
            for (count, entry) in possible.iter_mut().zip(ledger.await) {
                *count += usize::from(entry.outcome.may_arrive());
            }
        }
        let service = cluster.service();
        for (number, possible) in (0..).zip(possible) {
            let own = service.received.iter();
            assert!(own.filter(|one| one.1.oneid == oneid(number)).count() <= possible);
            // A message that is given up after an error can have displaced another.
            assert!(
                possible == 2 || (possible == 1 && seed % 2 == 1),
                "{number}"
            );
        }
    }
}

#[tokio::test(start_paused = true)]
async fn a_wrong_or_outdated_policy_is_rejected() {
    let cluster = cluster_of(0, 0).await;
    for (json, expected) in [
        (r#"{"caps": [{"messages": 0, "per": "1d"}]}"#, "at least 1"),
        (
            r#"{"caps": [{"messages": 1, "per": "week"}]}"#,
            "not a duration",
        ),
        (r#"{"cap": []}"#, "unknown field `cap`"),
    ] {
        let error = DeliveryPolicy::from_json(json).unwrap_err();
        assert!(error.to_string().contains(expected), "{error}");
    }
    let engine = cluster.engine();
    let policy = DeliveryPolicy::from_json(r#"{"exempt_channels": ["nope"]}"#).unwrap();
    let error = engine.set_delivery_policy(policy, None).await.unwrap_err();
    assert_eq!(error.kind(), ErrorKind::NotFound);
    set_caps(&cluster, 1, &[]).await;
    let outdated = engine.set_delivery_policy(DeliveryPolicy::default(), Some(0));
    assert_eq!(outdated.await.unwrap_err().kind(), ErrorKind::Conflict);
    assert_eq!(engine.delivery_policy().unwrap().caps.len(), 1);
}

#[tokio::test(start_paused = true)]
async fn what_was_launched_before_a_restore_warns_of_incomplete_caps() {
    let cluster = cluster_of(0, 1).await;
    set_caps(&cluster, 1, &[]).await;
    let steps = json!([{"wait": "1d"}, campaigns::send("a"), campaigns::send("b")]);
    campaigns::start(&cluster, json!({"steps": steps})).await;
    let paused = campaigns::control(&cluster, "pause").await;
    let step = cluster.view(&paused.steps[1].deliveries[0]);
    let engine = cluster.engine();
    assert!(engine.campaign_caps_warnings(&paused).is_empty());

    let body = json!({"restored_at": cluster.now()}).to_string();
    let key = "sent-after-backup/restore";
    cluster.commit(&[RecordChange::put(key, Expected::Any, body)]);
    let warnings = engine.campaign_caps_warnings(&paused);
    assert_eq!(warnings.len(), 1, "{warnings:?}");
    assert!(warnings[0].contains("channel `main`"), "{warnings:?}");
    assert!(engine.delivery_caps_warning(&step).is_some());
    cluster.skip(8 * DAY).await;
    assert!(engine.campaign_caps_warnings(&paused).is_empty());
}
