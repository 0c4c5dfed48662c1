//! A topic that was recreated, or truncated by an unclean election, never loses messages silently.

use std::ops::Range;

use anyhow::{Result, ensure};
use serde_json::json;
use tagma_tests::harness::{Client, Server, wait_for_value, wait_until};

use super::kafka_double::{KafkaDouble, KafkaRecord};
use super::visits::{declare, producer};

fn visits(numbers: Range<u64>) -> impl Iterator<Item = KafkaRecord> {
    numbers.map(|n| KafkaRecord::new(json!({"who": "C1", "n": n})))
}

/// Waits until the table has each of the rows before `end` once, and no other.
fn has_rows(client: &Client, end: u64) -> Result<()> {
    let sql = "SELECT count(*) AS total, count(DISTINCT n) AS kinds, max(n) AS last FROM visits";
    let expected = json!({"total": end, "kinds": end, "last": end - 1});
    wait_for_value(&format!("the table has {end} rows"), expected, || {
        Ok(client.ask(&["sql", sql])?["rows"][0].clone())
    })
}

#[test]
fn the_command_stops_and_continues_at_the_first_unread_message_if_allowed() -> Result<()> {
    let server = Server::start()?;
    declare(&server)?;
    let (client, broker) = (server.client(), KafkaDouble::start("visits", 2)?);
    let read = || broker.stream(client, "--table=visits");
    let fails_with = |words: &str| {
        let error = read()?;
        ensure!(
            error.as_str().is_some_and(|text| text.contains(words)),
            "{error}"
        );
        Ok(())
    };
    let follow = |end, words: &str| {
        fails_with(words)?;
        let report = broker.stream(client, "--table=visits --allow-rewind")?;
        assert!(report["warnings"].to_string().contains(words), "{report}");
        assert_eq!(read()?["rows"], 0);
        has_rows(client, end)
    };
    // A broker without IDs is upgraded, and then has a clean election.
    broker.set_old(true);
    visits(0..60).for_each(|record| broker.send(0, record));
    assert_eq!(read()?["rows"], 60);
    broker.set_old(false);
    broker.elect(60, visits(60..70));
    assert_eq!(read()?["rows"], 10);
    assert_eq!(
        producer(client, "kafka/main/visits/0/visits")?["position"],
        "70"
    );

    // Each time, the log is first longer than the stored offset, and then shorter.
    broker.elect(65, visits(70..90));
    follow(90, "lost offsets 65 to 69")?;
    broker.elect(50, visits(90..95));
    follow(95, "lost offsets 50 to 84")?;
    broker.recreate(visits(95..195));
    follow(195, "deleted and recreated")?;
    broker.recreate(visits(195..200));
    follow(200, "deleted and recreated")?;

    broker.set_old(true);
    broker.recreate(visits(200..202));
    fails_with("use a different --cluster name")
}

#[test]
fn a_running_connector_fails_until_it_is_reset_or_allowed_to_rewind() -> Result<()> {
    let server = Server::start_with(&["--channel-hosts=127.0.0.1"])?;
    declare(&server)?;
    let (client, broker) = (server.client(), KafkaDouble::start("visits", 1)?);
    let define = |allows: bool| {
        let kafka =
            json!({"brokers": [broker.address()], "topic": "visits", "allow_rewind": allows});
        server.apply(&format!("connector: c\ntable: visits\nkafka: {kafka}\n"))
    };
    let fails_with = |words: &str| {
        wait_until("the connector fails", || {
            let shown = client.ask(&["connector", "show", "c"])?;
            let has_failed = shown["state"] == "failed" && shown.to_string().contains(words);
            Ok(has_failed.then_some(()).ok_or(shown.to_string()))
        })
    };
    visits(0..10).for_each(|record| broker.send(0, record));
    define(false)?;
    has_rows(client, 10)?;
    assert_eq!(client.ask(&["connector", "show", "c"])?["position"], "0:10");

    broker.recreate(visits(10..30));
    fails_with("deleted and recreated")?;
    client.ask(&["connector", "reset", "c", "--allow-duplicates"])?;
    has_rows(client, 30)?;

    broker.elect(15, visits(30..40));
    fails_with("`allow_rewind: true` to keep the table's rows and continue at offset 15")?;
    define(true)?;
    has_rows(client, 40)?;
    broker.elect(16, visits(40..42));
    has_rows(client, 42)?;
    broker.recreate(visits(42..100));
    has_rows(client, 100)
}
