//! A compacted topic whose producer uses a Schema Registry.

use anyhow::Result;
use serde_json::json;
use tagma_tests::harness::Server;

use super::kafka_double::{KafkaDouble, KafkaRecord};
use super::visits::declare;

const TABLES: &str = "
{table: deleting, kind: keyed, key: [id], key_scope: table, version: n, identifiers: {crm_id: who},
  columns: {id: int, n: int}}
---
{table: keeping, kind: keyed, key: [id], key_scope: table, identifiers: {crm_id: who},
  columns: {id: int, n: int}}
";

/// The magic byte and the schema ID 42.
const FRAME: &str = "\0\0\0\0*";

#[test]
fn framed_json_is_read_and_tombstones_delete_unless_that_is_turned_off() -> Result<()> {
    let server = Server::start()?;
    declare(&server)?;
    let client = server.client();
    let broker = KafkaDouble::start("orders", 1)?;
    server.apply(TABLES)?;
    let order = |id: u64| {
        let row = json!({"id": id, "who": "C1", "n": 1});
        KafkaRecord::new(format!("{FRAME}{row}"))
    };
    (1..=4).for_each(|id| broker.send(0, order(id)));
    let framed = format!("{FRAME}{}", json!({"id": 2}));
    for key in ["1", framed.as_str(), "3", "\0\0\0\0\0\0\0\u{4}"] {
        let key = Some(key.to_owned());
        broker.send(0, KafkaRecord { key, value: None });
    }
    broker.send(0, order(3));

    let ids = |table: &str| -> Result<serde_json::Value> {
        let sql = format!("SELECT id FROM {table} ORDER BY id");
        client.rows(&sql)
    };
    let report = broker.stream(client, "--table=deleting")?;
    assert_eq!(report["rejected"], 1, "the binary key: {report}");
    assert_eq!(ids("deleting")?, json!([{"id": 3}, {"id": 4}]));
    let report = broker.stream(client, "--table=keeping --skip-tombstones")?;
    assert_eq!(report["skipped"], 4, "{report}");
    assert_eq!(ids("keeping")?.as_array().map(Vec::len), Some(4));
    let error = broker.stream(client, "--table=visits --tombstones-delete")?;
    assert!(error.to_string().contains("events table"), "{error}");
    Ok(())
}
