//! Enter and leave events, against librdkafka's mock cluster and consumer.

use std::collections::BTreeSet;

use ring::digest::{SHA256, digest};
use serde_json::{Value, json};
use tagma_channels::{ChannelError, keep_kafka_partitioner};

use crate::{
    python::Script,
    support::{change, open},
};

#[tokio::test]
async fn the_events_of_an_address_arrive_in_order() {
    let Some((mut cluster, brokers)) = Script::start("kafka_cluster.py", "audiences") else {
        return;
    };
    let missing = open(
        "kafka",
        json!({"brokers": brokers, "topic": "missing"}),
        &[],
    );
    std::assert_matches!(missing.test().await, Err(ChannelError::Fatal(_)));

    let settings = json!({"brokers": brokers, "topic": "audiences"});
    let channel = open("kafka", settings.clone(), &[]);
    channel.test().await.unwrap();
    let addresses: Vec<_> = (0..100).map(|number| format!("c{number}")).collect();
    let addresses: Vec<_> = addresses.iter().map(String::as_str).collect();
    let mut first = change("k1", &addresses, &[]);
    first.add[7].tags = Some(r#"{"tier":"gold"}"#.into());
    channel.change_set("vip", &first).await.unwrap();
    // As after a leader change.
    let reopened = open("kafka", settings, &[]);
    let mut last = change("k2", &[], &addresses[7..57]);
    last.time_us = 1_700_000_000_000_000;
    reopened.change_set("vip", &last).await.unwrap();

    let records = cluster.received();
    assert_eq!(records.len(), 150);
    let partitions: BTreeSet<_> = records.iter().map(|r| r["partition"].as_u64()).collect();
    assert!(partitions.len() > 1);
    let history: Vec<_> = records
        .iter()
        .filter(|record| record["key"] == "c7")
        .collect();
    assert_eq!(history[0]["event"], "entered");
    assert_eq!(history[0]["tags"], json!({"tier": "gold"}));
    let expected = json!({
        "partition": history[0]["partition"], "key": "c7", "id": "k2-0", "set": "vip",
        "event": "left", "oneid": "4294967296", "address": "c7", "time": "2023-11-14T22:13:20Z",
        "murmur2": history[0]["murmur2"],
    });
    assert_eq!(*history[1], expected);

    // A stored channel without `partitioner` keeps SHA-256. The mock cluster has 4 partitions.
    for record in &records {
        let hash = digest(&SHA256, record["key"].as_str().unwrap().as_bytes());
        assert_eq!(record["partition"], hash.as_ref()[3] % 4, "{record}");
    }
}

#[tokio::test]
async fn murmur2_agrees_with_librdkafka_and_a_retry_repeats_its_records() {
    let Some((mut cluster, brokers)) = Script::start("kafka_cluster.py", "audiences") else {
        return;
    };
    let settings = json!({"brokers": brokers, "topic": "audiences", "partitioner": "murmur2"});
    let addresses: Vec<_> = (0..60).map(|n| format!("会员{}", n * n * n)).collect();
    let addresses: Vec<_> = addresses.iter().map(String::as_str).collect();
    let change = change("k", &addresses[..40], &addresses[40..]);
    for _ in 0..2 {
        let channel = open("kafka", settings.clone(), &[]);
        channel.change_set("vip", &change).await.unwrap();
    }
    let records = cluster.received();
    assert_eq!(records.len(), 120);
    for record in &records {
        assert_eq!(record["partition"], record["murmur2"], "{record}");
    }
    let ids: BTreeSet<_> = records.iter().map(|record| record["id"].as_str()).collect();
    let distinct: BTreeSet<_> = records.iter().map(Value::to_string).collect();
    assert_eq!((ids.len(), distinct.len()), (60, 60));
}

#[test]
fn only_a_new_channel_gets_the_default_partitioner() {
    let with = |name: &str| json!({"partitioner": name});
    for (kind, new, stored, expected) in [
        ("kafka", json!({}), Value::Null, with("murmur2")),
        ("kafka", with(""), Value::Null, with("murmur2")),
        ("kafka", with("sha256"), Value::Null, with("sha256")),
        ("kafka", json!({}), json!({}), json!({})),
        ("kafka", with(""), json!({}), json!({})),
        ("kafka", json!({}), with("murmur2"), with("murmur2")),
        ("kafka", json!({}), with("sha256"), with("sha256")),
        ("kafka", with("murmur2"), json!({}), with("murmur2")),
        ("files", json!({}), Value::Null, json!({})),
    ] {
        let mut settings = new.as_object().unwrap().clone();
        keep_kafka_partitioner(kind, &mut settings, stored.as_object());
        assert_eq!(Value::Object(settings), expected, "{new} after {stored}");
    }
}
