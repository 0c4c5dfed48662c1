//! Repeated rows, a respelled value and a changed total stay on a table until they are settled.

use std::{fmt::Write, ops::Range};

use anyhow::Result;
use serde_json::{Value, json};
use tagma_tests::harness::Server;

use crate::streams::kafka_double::{KafkaDouble, KafkaRecord};

const COUNT: &str = "EXISTS (SELECT 1 FROM sales)";

/// The time of a receipt. Later receipts have later times.
fn time_of(receipt: u32) -> String {
    format!("2026-03-01 {:02}:{:02}:00", receipt / 60, receipt % 60)
}

/// Loads two equal lines per receipt. Odd receipts are paid in cash, and even ones by `method`.
fn load(server: &Server, receipts: Range<u32>, method: &str, flags: &[&str]) -> Result<Value> {
    let first = receipts.start;
    let mut text = "customer,at,method,amount\n".to_owned();
    for receipt in receipts {
        let method = if receipt % 2 == 0 { method } else { "cash" };
        for _ in 0..2 {
            writeln!(text, "k{receipt},{},{method},200", time_of(receipt))?;
        }
    }
    load_text(server, first, &text, flags)
}

/// Loads a row per receipt, in which the first customer has `value` and the others have `live`.
fn load_one_per_customer(
    server: &Server,
    receipts: Range<u32>,
    column: &str,
    value: &str,
    flags: &[&str],
) -> Result<Value> {
    let first = receipts.start;
    let mut text = format!("customer,at,{column}\n");
    for receipt in receipts {
        let value = if receipt == first { value } else { "live" };
        writeln!(text, "k{receipt},{},{value}", time_of(receipt))?;
    }
    load_text(server, first, &text, flags)
}

fn load_text(server: &Server, first: u32, text: &str, flags: &[&str]) -> Result<Value> {
    let path = server.file(&format!("from{first}.csv"), text)?;
    let mut arguments = vec!["load", &path, "--table=sales", "--id=customer"];
    arguments.extend_from_slice(flags);
    server.client().ask(&arguments)
}

fn with_first_export() -> Result<Server> {
    let server = Server::start_with(&["--shards=2"])?;
    load(&server, 0..30, "card", &["--time=at", "--create"])?;
    Ok(server)
}

fn problems(server: &Server) -> Result<Vec<Value>> {
    let shown = server.client().ask(&["table", "show", "sales"])?;
    Ok(shown["problems"].as_array().cloned().unwrap_or_default())
}

fn kinds(server: &Server) -> Result<Value> {
    let problems = problems(server)?;
    Ok(problems.iter().map(|one| one["kind"].clone()).collect())
}

fn count_mentions(server: &Server, text: &str) -> Result<bool> {
    let counted = server.client().ask(&["count", COUNT])?;
    Ok(counted.to_string().contains(text))
}

#[test]
fn an_overlap_is_reported_until_it_is_undone_or_settled() -> Result<()> {
    let mut server = with_first_export()?;
    load(&server, 30..60, "card", &[])?;
    assert_eq!(kinds(&server)?, json!([]));

    assert!(load(&server, 50..80, "card", &[]).is_err());
    load(&server, 50..80, "card", &["--append"])?;
    assert_eq!(kinds(&server)?, json!(["repeated_rows"]));
    let expected = "20 rows were received again, so they count twice";
    assert!(count_mentions(&server, expected)?);
    let cause = problems(&server)?[0]["load"].to_string();
    server.client().ask(&["load", "undo", &cause])?;
    assert!(!count_mentions(&server, "twice")?);

    load(&server, 50..80, "card", &["--append"])?;
    load(&server, 80..110, "card", &[])?;
    server.restart()?;
    assert!(count_mentions(&server, expected)?);
    let settle = ["table", "settle", "sales"];
    assert_eq!(server.client().ask(&settle)?["settled"], 1);
    assert_eq!(server.client().ask(&settle)?["settled"], 0);
    load(&server, 110..140, "card", &[])?;
    assert!(!count_mentions(&server, "twice")?);
    Ok(())
}

#[test]
fn a_respelled_value_ends_with_its_cause() -> Result<()> {
    let server = with_first_export()?;
    let loaded = load(&server, 30..60, "CARD", &[])?.to_string();
    let expected = "`method` was `card` in earlier rows, and is `CARD` in new ones";
    assert!(loaded.contains(expected), "{loaded}");
    load(&server, 60..90, "card", &[])?;
    assert_eq!(kinds(&server)?, json!([]));
    Ok(())
}

#[test]
fn lost_rows_are_reported_until_they_return_unless_they_were_confirmed() -> Result<()> {
    let server = Server::start_with(&["--shards=2"])?;
    let list = |rows: Range<u32>, flags: &[&str]| {
        let mut text = "customer,state\n".to_owned();
        text.extend(rows.clone().map(|number| format!("k{number},live\n")));
        load_text(&server, rows.start, &text, flags)
    };
    list(0..90, &["--create", "--kind=attributes"])?;
    list(5..90, &["--delete"])?;
    assert!(count_mentions(&server, "its rows fell from 90 to 5")?);
    list(2..92, &[])?;
    assert_eq!(kinds(&server)?, json!([]));
    list(1..6, &["--replace", "--allow-deletions"])?;
    assert_eq!(kinds(&server)?, json!([]));
    Ok(())
}

/// A load makes the leader check the earlier rows now, instead of in ten minutes.
#[test]
fn rows_that_a_stream_repeats_are_a_problem_too() -> Result<()> {
    let server = with_first_export()?;
    let broker = KafkaDouble::start("sales", 1)?;
    for receipt in (1..20).step_by(2) {
        let row = json!({
            "customer": format!("k{receipt}"),
            "at": time_of(receipt),
            "method": "cash",
            "amount": 200,
        });
        broker.send(0, KafkaRecord::new(row));
    }
    let report = broker.stream(server.client(), "--table=sales")?;
    assert_eq!(report["rows"], 10, "{report}");
    load(&server, 30..60, "card", &[])?;
    assert!(count_mentions(&server, "10 rows were received again")?);
    assert_eq!(problems(&server)?[0]["load"], Value::Null);
    Ok(())
}

#[test]
fn a_stream_that_repeats_itself_between_two_checks_is_a_problem() -> Result<()> {
    let server = with_first_export()?;
    let broker = KafkaDouble::start("sales", 1)?;
    for _ in 0..2 {
        for receipt in 100..110 {
            let row = json!({"customer": format!("k{receipt}"), "at": time_of(receipt)});
            broker.send(0, KafkaRecord::new(row));
        }
        let report = broker.stream(server.client(), "--table=sales")?;
        assert_eq!(report["rows"], 10, "{report}");
    }
    load(&server, 30..60, "card", &[])?;
    assert!(count_mentions(&server, "10 rows were received again")?);
    Ok(())
}

/// An erasure does not reach the record of a problem, so it must not hold one person's value.
#[test]
fn a_value_of_few_people_is_not_reported() -> Result<()> {
    let server = Server::start_with(&["--shards=2"])?;
    let create = ["--time=at", "--create"];
    load_one_per_customer(&server, 0..20, "method", "ann", &create)?;
    load_one_per_customer(&server, 20..40, "method", "Ann", &[])?;
    assert_eq!(kinds(&server)?, json!([]));
    Ok(())
}

#[test]
fn a_second_sensors_project_is_reported_until_it_is_settled() -> Result<()> {
    let server = Server::start_with(&["--shards=2"])?;
    let column = "sensors_project";
    let create = ["--time=at", "--create"];
    load_one_per_customer(&server, 0..10, column, "live", &create)?;
    assert_eq!(kinds(&server)?, json!([]));
    load_one_per_customer(&server, 10..20, column, "test", &[])?;
    assert!(count_mentions(&server, "several Sensors projects")?);
    server.client().ask(&["table", "settle", "sales"])?;
    load_one_per_customer(&server, 20..30, column, "test", &[])?;
    assert_eq!(kinds(&server)?, json!([]));
    Ok(())
}
