//! What people did in which order, from the command line: funnels, who comes back, sequences.

use std::fs;

use anyhow::{Result, ensure};
use serde_json::{Value, json};
use tagma_tests::harness::{Client, Server};

/// Four people over three weeks, which begin on 1, 8 and 15 June 2026.
const EVENTS: &str = "user,at,what,city
a,2026-06-01 10:00:00,view,Wuhan
a,2026-06-01 10:05:00,cart,Wuhan
a,2026-06-02 09:00:00,pay,Wuhan
a,2026-06-09 09:00:00,view,Wuhan
b,2026-06-01 10:00:00,view,Beijing
b,2026-06-01 11:00:00,ping,Beijing
b,2026-06-01 12:00:00,cart,Beijing
b,2026-06-16 12:00:00,pay,Beijing
c,2026-06-08 10:00:00,cart,Wuhan
c,2026-06-08 11:00:00,view,Wuhan
d,2026-06-03 10:00:00,ping,Wuhan
";

const LOAD: [&str; 11] = [
    "--table",
    "events",
    "--kind",
    "events",
    "--create",
    "--id",
    "user=user",
    "--time",
    "at",
    "--event",
    "what",
];

const TAG: &str = "tag: city
kind: category
level: base
sql: SELECT oneid, max(city) AS value FROM events GROUP BY oneid
";

const FUNNEL: [&str; 8] = [
    "funnel",
    "event = 'view'",
    "event = 'cart'",
    "event = 'pay'",
    "--table",
    "events",
    "--window",
    "7d",
];

#[test]
fn people_are_told_by_what_they_did_in_order() -> Result<()> {
    // Rows lie in runs and in memory.
    let server = Server::start_with(&["--shards", "2", "--flush-rows", "3"])?;
    let client = server.client();
    let events = server.file("events.csv", EVENTS)?;
    client.ask(&[&["load", &events][..], &LOAD].concat())?;
    server.apply(TAG)?;
    client.ask(&["tag", "run", "city"])?;
    funnels(client)?;
    retention(client)?;
    sequences(client)?;
    funnel_across_tables(&server)
}

/// `a` books before viewing, `b` in the same second as the view, and `d` never views.
const BOOKINGS: &str = "user,at,what
a,2026-06-01 09:00:00,book
b,2026-06-01 10:00:00,book
c,2026-06-09 10:00:00,book
d,2026-06-04 10:00:00,book
";

fn funnel_across_tables(server: &Server) -> Result<()> {
    let (client, file) = (server.client(), server.folder().join("bookings.csv"));
    fs::write(&file, BOOKINGS)?;
    let load = ["load", &file.to_string_lossy(), "--table", "bookings"];
    client.ask(&[&load[..], &LOAD[2..]].concat())?;
    let booked = "EXISTS (SELECT 1 FROM bookings)";
    let funnel = ["funnel", "event = 'view'", booked, "event = 'cart'"];
    let found = client.ask(&[&funnel[..], &FUNNEL[4..]].concat())?;
    ensure!(steps(&found) == [3, 2, 1], "{found}");
    for step in found["steps"].as_array().into_iter().flatten() {
        let segment = step["segment"].as_str().unwrap_or_default();
        ensure!(step["count"] == client.count(segment)?, "{step}");
    }
    let found = client.ask(&[&FUNNEL[..], &["--exclude", booked]].concat())?;
    ensure!(steps(&found) == [3, 1, 1], "{found}");
    Ok(())
}

fn steps(found: &Value) -> Vec<u64> {
    let steps = found["steps"].as_array().into_iter().flatten();
    steps.filter_map(|step| step["count"].as_u64()).collect()
}

fn funnels(client: &Client) -> Result<()> {
    let funnel = |more: &[&str]| client.ask(&[&FUNNEL[..], more].concat());
    let found = funnel(&["--by", "city"])?;
    ensure!(found["count"] == 4 && steps(&found) == [3, 2, 1], "{found}");
    let groups = &found["tags"][0]["groups"];
    let people = |city: &str| {
        let group = groups
            .as_array()
            .into_iter()
            .flatten()
            .find(|group| group["value"] == city);
        group.map_or(Value::Null, |group| group["steps"].clone())
    };
    ensure!(people("Wuhan") == json!([2, 1, 1]), "{groups}");
    ensure!(people("Beijing") == json!([1, 1, 0]), "{groups}");
    // Each bar is a set.
    for step in found["steps"].as_array().into_iter().flatten() {
        let segment = step["segment"].as_str().unwrap_or_default();
        ensure!(step["count"] == client.count(segment)?, "{step}");
    }
    ensure!(steps(&funnel(&["--gap", "1h"])?) == [3, 1, 0]);
    ensure!(steps(&funnel(&["--mode", "strict-order"])?) == [3, 1, 1]);
    ensure!(steps(&funnel(&["--exclude", "event = 'ping'"])?) == [3, 1, 1]);
    ensure!(steps(&funnel(&["--in", "city = 'Beijing'"])?) == [1, 1, 0]);
    client.fails_with(
        &["funnel", "city = 'a'", "--table", "evnts", "--window", "1d"],
        "events",
    )?;
    Ok(())
}

fn retention(client: &Client) -> Result<()> {
    let asked = [
        "retention",
        "--table",
        "events",
        "--first",
        "event = 'view'",
        "--again",
        "event <> 'ping'",
        "--periods",
        "3",
        "--as-of",
        "2026-06-17",
    ];
    let found = client.ask(&asked)?;
    let cohorts = found["cohorts"].as_array().into_iter().flatten();
    let cohorts = cohorts.map(|cohort| json!([cohort["day"], cohort["count"], cohort["returned"]]));
    let expected = json!([
        ["2026-06-01", 2, [2, 1, 1]],
        ["2026-06-08", 2, [2, 0]],
        ["2026-06-15", 0, [0]],
    ]);
    ensure!(Value::Array(cohorts.collect()) == expected, "{found}");
    Ok(())
}

fn sequences(client: &Client) -> Result<()> {
    let count = |pattern: &str| {
        let conditions = "event = 'view', event = 'cart', event = 'pay'";
        client.count(&format!("sequence('{pattern}', events, {conditions})"))
    };
    ensure!(count("(?1)(?2)(?3)")? == 2 && count("(?1)(?t<=300)(?2)")? == 1);
    ensure!(count("(?2)(?1)")? == 1 && count("(?1).*(?1)")? == 1);
    Ok(())
}
