//! Event analysis on a real server: known totals, corrections, and the people of every point.

mod duckdb;
mod metrics;
mod purchases;
pub(crate) mod result_rows;

use anyhow::{Context, Result, ensure};
use serde_json::{Value, json};
use tagma_tests::harness::{Client, Server};

const DEFINITIONS: &str = "
{identifier: id, normalize: trim}
---
table: orders
kind: keyed
key: [number]
key_scope: table
time: at
timezone: Europe/Berlin
identifiers: {id: id}
columns: {number: text, at: timestamp, store: text, amount: 'decimal(12,2)'}
---
{table: stores, kind: reference, key: [store], columns: {store: text, region: text}}
---
{table: members, kind: attributes, identifiers: {id: id}, columns: {joined: date, vip: bool}}
---
{tag: vip, source: members.vip}
";

/// Berlin's clocks went forward on 29 March 2026, a Sunday.
const ORDERS: &str = "id,number,at,store,amount
a,1,2026-03-15 23:59:59,north,7.00
a,2,2026-03-23 00:00:00,north,0.10
a,3,2026-03-29 23:59:59,south,0.20
b,4,2026-03-30 00:00:00,O'Hare,100.00
b,5,2026-03-31 12:00:00,north,
c,6,2026-03-31 23:59:59,,-0.05
c,7,2026-04-01 00:00:00,north,9.00
";

fn load(server: &Server, table: &str, text: &str) -> Result<Value> {
    let file = server.file(&format!("{table}-{}.csv", text.len()), text)?;
    // Some rows have a status that is in no class.
    server
        .client()
        .ask(&["load", &file, "--table", table, "--no-duplicate-check"])
}

fn list(value: &Value) -> Result<&[Value]> {
    Ok(value.as_array().context("a list")?)
}

/// All series of a result, each with its name.
fn series(result: &Value) -> Result<Vec<(&str, &Value)>> {
    let all = [&result["all"]].into_iter().chain(list(&result["groups"])?);
    let name = |one: &'_ Value| {
        if one["value"].is_null() {
            "kind"
        } else {
            "value"
        }
    };
    all.map(|one| Ok((one[name(one)].as_str().context("a name")?, one)))
        .collect()
}

/// Two weeks of orders as `series: first second = total`, one series per line.
fn weeks(client: &Client, flags: &str) -> Result<(Vec<String>, Value)> {
    let fixed = "events --table=orders --by=week --periods=2 --timezone=Europe/Berlin \
                 --as-of=2026-03-31T10:00:00Z";
    let arguments = Vec::from_iter(fixed.split(' ').chain(flags.split_whitespace()));
    let result = client.ask(&arguments)?;
    let mut lines = Vec::new();
    for (name, one) in series(&result)? {
        let Value::Object(range) = &one["current"] else {
            anyhow::bail!("no range in {one}");
        };
        let points = [&range["points"][0], &range["points"][1], &range["total"]];
        let [first, second, total] = points.map(|point| point["value"].as_str().unwrap_or("-"));
        lines.push(format!("{name}: {first} {second} = {total}"));
        for point in points
            .iter()
            .filter(|_| flags.contains("--people") && name != "no_match")
        {
            let segment = point["segment"].as_str().context("a segment")?;
            let people = client.count(segment)?.to_string();
            ensure!(point["value"] == people, "{people} people in {point}");
        }
    }
    Ok((lines, result))
}

fn check_measures(client: &Client) -> Result<()> {
    let (lines, result) = weeks(client, "--sum=amount --split=store --groups=1 --compare")?;
    let expected = [
        "all: 0.30 99.95 = 100.25",
        "O'Hare: 0.00 100.00 = 100.00",
        "other: 0.30 0.00 = 0.30",
        "no_value: 0.00 -0.05 = -0.05",
    ];
    assert_eq!(lines, expected);
    let (last, before) = (
        &result["all"]["current"]["points"][1],
        &result["all"]["previous"],
    );
    let found = json!([last["from"], last["to"], last["partial"], last["rows"]]);
    assert_eq!(found, json!(["2026-03-30", "2026-03-31", true, 3]));
    let total = &before["total"];
    let found = json!([total["from"], total["to"], total["value"]]);
    assert_eq!(found, json!(["2026-03-09", "2026-03-17", "7.00"]));

    let average = weeks(client, "--average=amount --in=vip")?.0;
    assert_eq!(average, ["all: 0.150000 - = 0.150000"]);
    let people = weeks(client, "--people --split=store --groups=1")?.0;
    let expected = [
        "all: 1 2 = 3",
        "north: 1 1 = 2",
        "other: 1 1 = 2",
        "no_value: 0 1 = 1",
    ];
    assert_eq!(people, expected);
    let people = weeks(client, "--people --split-tag=vip --groups=1")?.0;
    assert_eq!(people[1..3], ["false: 0 1 = 1", "other: 1 0 = 1"]);
    let regions = weeks(client, "--people --join=stores --on=store --split=region")?.0;
    assert_eq!(
        regions,
        ["all: 1 2 = 3", "eu: 1 1 = 2", "no_match: 0 2 = 2"]
    );

    // A date is the same day in every time zone.
    let joined = "events --table=members --time=joined --from=2026-01-31 --to=2026-01-31 \
                  --timezone=Pacific/Pago_Pago";
    let joined = client.run(joined)?;
    assert_eq!(joined["all"]["current"]["total"]["value"], "1");
    Ok(())
}

#[test]
fn totals_are_exact_and_follow_corrections_and_merges() -> Result<()> {
    let server = Server::start_with(&["--shards", "3"])?;
    let client = server.client();
    server.apply(DEFINITIONS)?;
    load(&server, "orders", ORDERS)?;
    load(&server, "stores", "store,region\nnorth,eu\nsouth,eu\n")?;
    let members = "id,joined,vip\na,2026-01-31,true\nb,2026-02-01,false\n";
    load(&server, "members", members)?;
    client.ask(&["tag", "run"])?;
    check_measures(client)?;

    let before = weeks(client, "")?.1["index"].to_string();
    let corrected = "id,number,at,store,amount\nc,4,2026-03-24 10:00:00,north,50.00\n";
    load(&server, "orders", corrected)?;
    client.ask(&["identity", "merge", "id:a", "id:c"])?;
    assert_eq!(
        weeks(client, "--sum=amount")?.0,
        ["all: 50.30 -0.05 = 50.25"]
    );
    assert_eq!(weeks(client, "--people")?.0, ["all: 1 2 = 2"]);
    let earlier = weeks(client, &format!("--sum=amount --at={before}"))?.0;
    assert_eq!(earlier, ["all: 0.30 99.95 = 100.25"]);

    for (flag, problem) in [
        ("--split=number", "identify single people or rows"),
        ("--sum=amont", "did you mean `amount`"),
        ("--sum=amount) FROM orders --", "is not a column"),
        ("--from=2020-01-01", "more than 400 periods"),
        ("--to=2026-02-30", "is not a date"),
    ] {
        client.fails_with(&["events", "--table=orders", flag], problem)?;
    }
    Ok(())
}
