//! Enter and leave events, against librdkafka's mock cluster and consumer.

use std::collections::BTreeSet;

use serde_json::json;
use tagma_channels::ChannelError;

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
    assert!(matches!(missing.test().await, Err(ChannelError::Fatal(_))));

    let settings = json!({"brokers": brokers, "topic": "audiences"});
    let channel = open("kafka", settings.clone(), &[]);
    channel.test().await.unwrap();
    let addresses: Vec<_> = (0..100).map(|number| format!("c{number}")).collect();
    let addresses: Vec<_> = addresses.iter().map(String::as_str).collect();
    channel
        .change_set("vip", &change("k1", &addresses, &[]))
        .await
        .unwrap();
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
    let expected = json!({
        "partition": history[0]["partition"], "key": "c7", "id": "k2-0", "set": "vip",
        "event": "left", "oneid": "4294967296", "address": "c7", "time": "2023-11-14T22:13:20Z",
    });
    assert_eq!(*history[1], expected);
}
