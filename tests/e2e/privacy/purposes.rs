//! Refusals of personalization and sharing: who refuses, and what leaves those people out.

use std::fmt::Write;

use anyhow::Result;
use ring::digest::{SHA256, digest};
use serde_json::{Value, json};
use tagma_tests::harness::Server;

use super::tag_values::ask;

const PEOPLE: u32 = 400;

const DEFINITIONS: &str = r#"
{tag: n, kind: int, source: members.n}
---
{tag: city, kind: category, source: members.city}
---
{segment: fans, expr: n < 100}
---
{segment: objectors, expr: n >= 390}
---
{tag: score, lookalike: {source: "segment('fans')", tags: [city], include_source: true}}
---
{tag: next, recommend: {table: orders, column: item, include_bought: true, top: 5}}
"#;

/// Everybody buys tea, and only the people from 390 on buy caviar.
fn shop() -> Result<Server> {
    let server = Server::start_with(&["--shards", "2"])?;
    let (mut members, mut orders) = ("id,n,city\n".to_owned(), "id,at,item\n".to_owned());
    for n in 0..PEOPLE {
        let city = if n < 80 || n % 7 == 0 { "a" } else { "b" };
        writeln!(members, "c{n},{n},{city}")?;
        writeln!(orders, "c{n},2025-01-01,tea")?;
        if n >= 390 {
            writeln!(orders, "c{n},2025-01-01,caviar")?;
        }
    }
    for (table, text, flag) in [
        ("members", members, "--kind=attributes"),
        ("orders", orders, "--time=at"),
    ] {
        let path = server.file(&format!("{table}.csv"), &text)?;
        let load = format!("load {path} --table {table} --id=id --create {flag}");
        ask(&server, &load)?;
    }
    server.apply(DEFINITIONS)?;
    ask(&server, "tag run")?;
    Ok(server)
}

/// The numbers of people who refuse personalization and sharing.
fn refusing(server: &Server) -> Result<Value> {
    let purposes = ask(server, "privacy purposes")?["purposes"].take();
    Ok(json!([purposes[0]["people"], purposes[1]["people"]]))
}

fn refuses_sharing(server: &Server, id: &str) -> Result<bool> {
    let found = ask(server, &format!("privacy purposes id:{id}"))?;
    Ok(found["purposes"][1]["refused"] == true)
}

fn models_leave_them_out(server: &Server) -> Result<()> {
    let (client, caviar) = (server.client(), "has_any(next, 'caviar')");
    let scored = "score IS NOT NULL OR next IS NOT NULL";
    assert_eq!((client.count(scored)?, client.count(caviar)?), (400, 400));
    ask(server, "privacy refuse personalization id:c1 id:c200")?;
    ask(server, "privacy derive personalization objectors")?;
    assert_eq!(refusing(server)?, json!([12, 0]));
    // Without a run, and only from the models' tags.
    server.client().wait_for_count(scored, 388)?;
    assert_eq!(client.count("city IS NOT NULL")?, 400);

    let report = ask(server, "lookalike segment('fans') --tags city")?;
    assert_eq!(report["candidates"], 289, "{report}");
    let explained = ["lookalike", "n < 100", "--tags=city", "--person=id:c200"];
    assert!(client.refused(&explained)?.message.contains("refuses"));
    ask(server, "tag run")?;
    assert_eq!((client.count(scored)?, client.count(caviar)?), (388, 0));
    ask(server, "privacy allow personalization id:c1 id:c399")?;
    ask(server, "tag run")?;
    assert_eq!(client.count(scored)?, 389);

    client.fails_with(
        &["delete", "segment", "objectors"],
        "purpose personalization",
    )?;
    ask(server, "privacy derive personalization --none")?;
    assert_eq!(refusing(server)?, json!([1, 0]));
    Ok(())
}

fn partners_leave_them_out(server: &Server) -> Result<()> {
    let mut hashes = String::new();
    for n in 0..100 {
        for byte in digest(&SHA256, format!("c{n}").as_bytes()).as_ref() {
            write!(hashes, "{byte:02x}")?;
        }
        hashes.push('\n');
    }
    let hashes = server.file("gym.csv", &hashes)?;
    ask(server, "list create calls id:c2 id:c3")?;
    ask(server, "privacy refuse sharing --list calls")?;
    let imported = ask(server, &format!("partner import gym {hashes} --id id"))?;
    assert_eq!(imported["partner"]["matched"], 98);
    ask(server, "privacy refuse sharing id:c4")?;
    assert_eq!(ask(server, "partner show gym")?["count"], 97);
    assert_eq!(server.client().count("list('gym')")?, 97);
    assert_eq!(server.client().count("list('calls')")?, 2);
    Ok(())
}

fn refusals_follow_people(server: &Server) -> Result<()> {
    // A refusal from before a merge is only that person's; one from during it is of both.
    ask(server, "privacy refuse sharing id:c301")?;
    ask(server, "identity merge id:c300 id:c301")?;
    ask(server, "identity merge id:c310 id:c311")?;
    ask(server, "privacy refuse sharing id:c310")?;
    assert!(refuses_sharing(server, "c300")?);
    ask(server, "identity unmerge id:c301")?;
    ask(server, "identity unmerge id:c311")?;
    for (id, refuses) in [
        ("c300", false),
        ("c301", true),
        ("c310", true),
        ("c311", true),
    ] {
        assert_eq!(refuses_sharing(server, id)?, refuses, "{id}");
    }

    // It waits for an unknown identifier, and survives an erasure.
    let early = ask(server, "privacy refuse sharing id:new")?;
    assert_eq!(json!([early["people"], early["unknown"]]), json!([0, 1]));
    ask(
        server,
        "privacy erase id:c301 --yes --suppress none --purge",
    )?;
    let rows = server.file("new.csv", "id,n,city\nnew,1,a\nc301,2,a\n")?;
    ask(server, &format!("load {rows} --table members"))?;
    assert!(refuses_sharing(server, "new")? && refuses_sharing(server, "c301")?);

    let before = refusing(server)?;
    for entry in ["oneid:4294999999", "fax:1"] {
        let request = ["privacy", "refuse", "sharing", "id:c50", entry];
        server.client().fails_with(&request, "entry 2")?;
    }
    assert_eq!(json!([before, refusing(server)?]), json!([[1, 7], [1, 7]]));
    Ok(())
}

#[test]
fn people_who_refuse_a_purpose_are_left_out_of_it() -> Result<()> {
    let mut server = shop()?;
    assert_eq!(refusing(&server)?, json!([0, 0]));
    models_leave_them_out(&server)?;
    partners_leave_them_out(&server)?;
    refusals_follow_people(&server)?;
    server.restart()?;
    assert_eq!(refusing(&server)?, json!([1, 7]));
    Ok(())
}
