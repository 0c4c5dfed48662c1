//! All that is known of one person, at one index, and what templates show of it.

use std::process::Command;

use anyhow::{Result, ensure};
use serde_json::{Value, json};
use tagma_tests::harness::{Server, binary};

const DEFINITIONS: &str = "\
identifier: phone
normalize: none
priority: 1
---
identifier: card
normalize: none
priority: 2
---
table: visits
kind: events
time: at
identifiers: {phone: phone, card: card}
columns: {at: timestamp, shop: text, amount: int}
---
tag: spent
kind: int
level: base
category: value
sql: SELECT oneid, sum(amount) AS value FROM visits GROUP BY oneid
---
segment: buyers
expr: spent > 0
---
segment: huge
expr: spent * 1000000000000000000000000000000 > 0
";

const TEMPLATES: &str = "\
template: everybody
sections: [{heading: All, tags: [spent], tables: [visits]}]
---
template: rich
priority: 5
when: spent >= 1000000000
sections: [{heading: Value, tags: [spent], segments: [buyers]}]
";

const OTHER_TABLES: &str = "\
{table: members, kind: attributes, identifiers: {phone: phone}, columns: {city: text}}
---
{table: orders, kind: keyed, key: [number], identifiers: {phone: phone}, columns: {number: text}}
---
{table: shops, kind: reference, key: [shop], columns: {shop: text}}
";

/// p1 has come three times, as two people at first; p2 has spent very much.
const VISITS: [&str; 2] = [
    "p1,,2026-01-01 08:00:00,first,1\n,c1,2026-03-01 08:00:00,last,2\n\
     p2,,2026-02-02 08:00:00,jewels,1000000000\n",
    "p1,c1,2026-02-01 08:00:00,middle,3\n",
];

fn start() -> Result<Server> {
    let server = Server::start()?;
    server.apply(DEFINITIONS)?;
    let client = server.client();
    for (number, rows) in VISITS.iter().enumerate() {
        let text = format!("phone,card,at,shop,amount\n{rows}");
        server.load("visits", &format!("visits-{number}.csv"), &text)?;
    }
    client.ask(&["tag", "run"])?;
    Ok(server)
}

/// The shops of the newest rows.
fn shops(profile: &Value) -> Vec<&str> {
    let rows = profile["tables"][0]["rows"].as_array();
    let rows = rows.into_iter().flatten();
    let shops = rows.map(|row| row["values"]["shop"].as_str().unwrap_or_default());
    shops.collect()
}

#[test]
fn a_profile_is_what_was_known_at_one_index() -> Result<()> {
    let server = start()?;
    let client = server.client();
    let profile = client.ask(&["profile", "card:c1"])?;
    ensure!(shops(&profile) == ["last", "middle", "first"], "{profile}");
    let known = profile["identifiers"].as_array().map(Vec::len);
    ensure!(known == Some(2), "{profile}");
    ensure!(profile["merges"].as_array().map(Vec::len) == Some(1));
    let spent = &profile["tags"][0];
    ensure!(spent["value"] == "6" && spent["version"] == 1, "{profile}");
    let names = |profile: &Value| profile["segments"].as_array().map(Vec::len);
    ensure!(names(&profile) == Some(2), "{profile}");
    let fewer = client.ask(&["profile", "phone:p1", "--rows", "2"])?;
    ensure!(shops(&fewer) == ["last", "middle"], "{fewer}");

    // What one segment cannot answer fails nothing else.
    let rich = client.ask(&["profile", "phone:p2"])?;
    ensure!(rich["segments"][0]["name"] == "buyers", "{rich}");
    ensure!(rich["failed_segments"][0]["name"] == "huge", "{rich}");

    let index = profile["index"].to_string();
    server.apply("segment: all\nexpr: TRUE\n")?;
    let before = client.ask(&["profile", "phone:p1", "--at", &index])?;
    ensure!(names(&before) == Some(2), "{before}");
    let nobody = client.refused(&["profile", "phone:p3"])?;
    ensure!(nobody.kind == "not_found", "{nobody:?}");
    // An unused ordinal, and a shard that does not exist and must not be waited for.
    for oneid in [(1_i64 << 32) + 999, 99 << 32] {
        let person = format!("oneid:{oneid}");
        client
            .with_timeout("12s")
            .fails_with(&["profile", &person], "no person has OneID")?;
    }
    Ok(())
}

/// The messages of `tagma profile` for p1.
fn notes(server: &Server) -> Result<String> {
    let output = Command::new(binary()?)
        .args(["profile", "phone:p1"])
        .args(["--endpoint", server.client().endpoint()])
        .output()?;
    let notes = String::from_utf8(output.stderr)?;
    ensure!(output.status.success(), "{notes}");
    Ok(notes)
}

#[test]
fn a_profile_without_a_template_names_the_tables_that_it_omits() -> Result<()> {
    let server = start()?;
    let client = server.client();
    let complete = notes(&server)?;
    ensure!(!complete.contains("tables are shown"), "{complete}");

    server.apply(OTHER_TABLES)?;
    server.load("orders", "orders.csv", "phone,number\np1,n1\np2,n2\n")?;
    let partial = notes(&server)?;
    let expected = "only `events` tables are shown, not `orders`, `members`.";
    ensure!(partial.contains(expected), "{partial}");
    let mut lines = partial.lines();
    let proposed = lines.find_map(|line| line.split_once("tagma sql '")?.1.strip_suffix('\''));
    let found = client.ask(&["sql", proposed.unwrap_or_default()])?;
    ensure!(found["rows"].as_array().map(Vec::len) == Some(1), "{found}");
    ensure!(found["rows"][0]["number"] == "n1", "{found}");

    server.apply(TEMPLATES)?;
    let chosen = notes(&server)?;
    ensure!(!chosen.contains("tables are shown"), "{chosen}");
    Ok(())
}

#[test]
fn the_first_template_that_fits_says_what_is_shown() -> Result<()> {
    let server = start()?;
    let client = server.client();
    server.apply(TEMPLATES)?;
    let rich = client.ask(&["profile", "phone:p2"])?;
    ensure!(rich["template"] == "rich", "{rich}");
    ensure!(rich["tables"] == json!([]), "{rich}");
    ensure!(rich.get("failed_segments").is_none(), "{rich}");
    let other = client.ask(&["profile", "phone:p1"])?;
    ensure!(other["template"] == "everybody", "{other}");
    ensure!(other["segments"] == json!([]), "{other}");
    let chosen = client.ask(&["profile", "phone:p1", "--template", "rich"])?;
    ensure!(chosen["sections"][0]["heading"] == "Value", "{chosen}");
    client.fails_with(&["profile", "phone:p1", "--template", "rihc"], "`rich`")?;

    client.fails_with(&["delete", "segment", "buyers"], "template rich")?;
    client.ask(&["delete", "template", "rich"])?;
    client.ask(&["delete", "segment", "buyers"])?;
    let left = client.ask(&["get", "template"])?;
    ensure!(left["templates"][0]["name"] == "everybody", "{left}");
    let path = server.file(
        "wrong.yaml",
        "template: t\nsections: [{heading: a, tags: [spend]}]\n",
    )?;
    client.fails_with(&["apply", "-f", &path], "did you mean `spent`")?;
    Ok(())
}
