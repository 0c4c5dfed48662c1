//! The shop's changes as Debezium messages in a Kafka topic.

use anyhow::{Result, ensure};
use tagma_core::time::print_local_timestamp;
use tagma_tests::harness::Client;

use super::history::Order;
use crate::streams::{
    envelopes::{RowChange, SourceTable, SourceType, debezium},
    kafka_double::KafkaDouble,
};

const SALES: SourceTable<'static> = SourceTable {
    is_postgres: false,
    name: "sales",
    columns: &[
        ("id", SourceType::Int),
        ("member_no", SourceType::Text),
        ("at", SourceType::DateTime),
        ("status", SourceType::Text),
    ],
};

/// Publishes the changes, and streams the topic to its end.
pub(super) fn stream(broker: &KafkaDouble, client: &Client, changes: &[Order]) -> Result<()> {
    for order in changes {
        let row = |status| {
            let values = [
                order.id.to_string(),
                format!("M{}", order.person),
                print_local_timestamp(order.placed_at),
                format!("{status:?}"),
            ];
            values.map(Some).to_vec()
        };
        let change = RowChange {
            number: (order.version * 1_000 + order.id) as u64,
            before: order.previous.map(row),
            after: Some(row(order.status)),
        };
        for record in debezium(&SALES, &change)? {
            broker.publish(record);
        }
    }
    let report = broker.stream(client, "--table=sales --envelope=debezium")?;
    ensure!(report["rejected"] == 0, "{report}");
    Ok(())
}
