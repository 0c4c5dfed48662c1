//! A Kafka channel and its broker's permissions and size limit.

use std::sync::Arc;

use serde_json::json;
use tagma_channels::{Channel, ChannelError, Environment, Member, SetChange};
use tagma_core::id::OneId;

use super::broker::{Broker, TOPIC};

/// Bits of Kafka's authorized operations.
const WRITE: i32 = 1 << 4;
const DESCRIBE: i32 = 1 << 8;

fn open(broker: &Broker) -> Arc<dyn Channel> {
    let settings = json!({"brokers": broker.address.to_string(), "topic": TOPIC});
    let environment = Environment::loopback(&[]);
    tagma_channels::open("kafka", settings.as_object().unwrap(), &environment).unwrap()
}

#[tokio::test]
async fn the_test_fails_only_if_the_broker_says_that_the_user_cannot_write() {
    for (operations, passes) in [
        (Some(DESCRIBE), false),
        (Some(DESCRIBE | WRITE), true),
        (Some(i32::MIN), true),
        (None, true),
    ] {
        let broker = Broker::start();
        broker.log.lock().operations = operations;
        let outcome = open(&broker).test().await;
        assert_eq!(outcome.is_ok(), passes, "{operations:?}: {outcome:?}");
        std::assert_matches!(outcome, Ok(()) | Err(ChannelError::Fatal(_)));
        assert!(broker.log.lock().records.is_empty());
    }
}

#[tokio::test]
async fn a_change_is_split_to_fit_the_topic_and_keeps_its_order() {
    let member = |n: i64| Member {
        oneid: OneId::from_i64((1 << 32) + n).unwrap(),
        address: "one partition".to_owned(),
        staff: None,
        tags: Some(json!({"note": "x".repeat(50_000)}).to_string().into()),
    };
    let change = SetChange {
        key: "k".to_owned(),
        time_us: 1_700_000_000_000_000,
        add: (0..30).map(member).collect(),
        remove: Vec::new(),
    };
    // Kafka's default, a smaller limit, and one below a single record.
    for (bytes_max, count) in [(1_048_588, 30), (120_000, 30), (10_000, 0)] {
        let broker = Broker::start();
        broker.log.lock().bytes_max = Some(bytes_max);
        let outcome = open(&broker).change_set("vip", &change).await;
        assert_eq!(outcome.is_ok(), count > 0, "{bytes_max}: {outcome:?}");
        let records = std::mem::take(&mut broker.log.lock().records);
        let ids = Vec::from_iter(records.iter().map(|record| record["id"].clone()));
        let expected = Vec::from_iter((0..count).map(|n| json!(format!("k-{n}"))));
        assert_eq!(ids, expected);
    }
}
