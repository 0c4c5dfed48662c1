//! Date parts and anniversaries in segments, and the warning about overlapping funnel steps.

use anyhow::{Result, ensure};
use serde_json::{Value, json};
use tagma_tests::harness::{Client, Server};

const MEMBERS: &str = "member,birthday,month
a,1990-01-02,1
b,1985-12-30,2
c,1988-02-29,3
d,0001-01-01,4
e,9999-12-31,5
f,,6
";

/// In Shanghai: Saturday 00:30, Saturday 10:00, Monday 09:00, and 1 January 10000.
const EVENTS: &str = "member,at,name
a,2026-02-27T16:30:00Z,pay
a,2026-02-28T02:00:00Z,pay
b,2026-03-02T01:00:00Z,pay
e,9999-12-31T23:59:59Z,view
";

const DEFINITIONS: &str = "
tag: birthday
kind: date
source: members.birthday
---
tag: month
kind: int
source: members.month
---
tag: last_seen
kind: timestamp
sql: SELECT oneid, max(ts) AS value FROM events GROUP BY oneid
---
tag: greeting
kind: category
rules:
  - when: days_until_anniversary(birthday) = 0
    value: today
  - when: days_until_anniversary(birthday) <= 3
    value: soon
---
segment: day
timezone: UTC
standing: true
expr: days_until_anniversary(birthday) = 0
";

/// 01:00 on 30 December in Shanghai, and still 29 December in UTC.
const YEAR_END: &str = "2026-12-29T17:00:00Z";

/// An expression and the members who match it at `YEAR_END`.
const CASES: [(&str, &str); 16] = [
    ("month(birthday) = month(today())", "be"),
    ("month(birthday) <> 12", "acd"),
    ("NOT month(birthday) = 12", "acdf"),
    ("extract(day FROM birthday) BETWEEN 29 AND 30", "bc"),
    ("date_part('year', birthday) IN (1, 9999)", "de"),
    ("quarter(birthday) < quarter(now())", "acd"),
    ("month(birthday) = month", "a"),
    ("days_until_anniversary(birthday) = 0", "b"),
    ("days_until_anniversary(birthday) <= 2", "bde"),
    ("greeting = 'today'", "b"),
    ("greeting = 'soon'", "ade"),
    ("segment('day')", ""),
    ("day_of_week(last_seen) = 1", "b"),
    ("year(last_seen) = 10000", "e"),
    ("EXISTS (SELECT 1 FROM events WHERE hour(ts) = 0)", "a"),
    ("(SELECT count(DISTINCT day(ts)) FROM events) = 1", "abe"),
];

#[test]
fn calendar_conditions_and_funnel_warnings() -> Result<()> {
    let server = Server::start_at(YEAR_END, &["--timezone", "Asia/Shanghai", "--shards", "2"])?;
    let client = server.client();
    let load = |path: &str, flags: &str| {
        let mut arguments = vec!["load", path, "--id", "member", "--create"];
        arguments.extend(flags.split(' '));
        client.ask(&arguments)
    };
    let members = server.file("members.csv", MEMBERS)?;
    load(&members, "--table members --kind attributes")?;
    let events = server.file("events.csv", EVENTS)?;
    load(&events, "--table events --time at --event name")?;
    server.apply(DEFINITIONS)?;
    client.ask(&["tag", "run", "--as-of", YEAR_END])?;

    for (expr, expected) in CASES {
        check_members(client, expr, YEAR_END, expected)?;
    }
    for (as_of, expected) in [
        ("2026-12-30T00:00:00Z", "b"),
        ("2027-02-28T00:00:00Z", "c"),
        ("2027-03-01T00:00:00Z", ""),
        ("2028-02-28T00:00:00Z", ""),
        ("2028-02-29T00:00:00Z", "c"),
    ] {
        check_members(client, "segment('day')", as_of, expected)?;
    }
    let expr = "extract(month FROM birthday) = 2";
    let explained = client.ask(&["explain", expr, "--person", "member:c"])?;
    let leaf = &explained["leaves"][0];
    ensure!(leaf["expr"] == "month(birthday) = 2", "{explained}");
    ensure!(leaf["holds"] == true, "{explained}");
    ensure!(leaf["values"][0]["value"] == "1988-02-29", "{explained}");
    check_funnels(client)
}

/// Checks that exactly these members match. The tag `month` numbers them from 1.
fn check_members(client: &Client, expr: &str, as_of: &str, members: &str) -> Result<()> {
    let numbers = members.bytes().map(|name| format!(", {}", name - b'a' + 1));
    let listed = format!("month IN (0{})", numbers.collect::<String>());
    let both = format!("({expr}) AND {listed}");
    for query in [expr, &both] {
        let counted = client.ask(&["count", query, "--as-of", as_of])?;
        ensure!(
            counted["count"] == members.len(),
            "{query} at {as_of}: {counted}"
        );
    }
    Ok(())
}

fn check_funnels(client: &Client) -> Result<()> {
    let funnel = |first: &str, flags: &[&str]| {
        let steps = ["funnel", first, "event = 'pay'"];
        let source = ["--table", "events", "--window", "30d"];
        client.ask(&[&steps[..], &source, flags].concat())
    };
    let counts = |answer: &Value| json!([answer["steps"][0]["count"], answer["steps"][1]["count"]]);

    for flags in [&[][..], &["--mode", "once"]] {
        let repeated = funnel("event = 'pay'", flags)?;
        ensure!(counts(&repeated) == json!([2, 1]), "{repeated}");
        ensure!(repeated["warnings"].is_null(), "{repeated}");
    }
    let expr = "funnel_step(INTERVAL '30 days', events, event = 'pay', event = 'pay') = 2";
    ensure!(client.count(expr)? == 1);
    Ok(())
}
