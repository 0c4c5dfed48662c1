//! An erased person stays erased through merges, unmerges, undo and re-resolution.

use anyhow::{Context, Result};
use serde_json::Value;
use tagma_tests::harness::{Server, words};

use super::tag_values::ask;

const RULES: &str = "
{identifier: member, priority: 1, unique: true}
---
{identifier: device, priority: 2}
---
table: visits
kind: events
identifiers: {member: member, device: device}
columns: {page: text}
";

/// Loads rows of `member,device,page`, and returns the load's report.
fn load(server: &Server, name: &str, rows: &str) -> Result<Value> {
    let path = server.file(name, &format!("member,device,page\n{rows}"))?;
    Ok(ask(server, &format!("load {path} --table visits"))?["loads"][0].take())
}

/// The error kind of a command that must fail.
fn rejection(server: &Server, command: &str) -> Result<String> {
    Ok(server.client().refused(&words(command))?.kind)
}

/// The pages of all visits, after checking that no person has the erased device `d1`.
fn stored(server: &Server) -> Result<String> {
    let device = rejection(server, "identity resolve device:d1")?;
    assert_eq!(device, "not_found");
    let sql = "SELECT page AS v FROM visits ORDER BY v";
    let answer = server.client().ask(&["sql", "--linearizable", sql])?;
    let rows = answer["rows"].as_array().context("no rows")?.iter();
    Ok(Vec::from_iter(rows.filter_map(|row| row["v"].as_str())).join(" "))
}

#[test]
fn no_identity_operation_brings_an_erased_person_back() -> Result<()> {
    let server = Server::start_with(&["--shards", "2"])?;
    let client = server.client();
    server.apply(RULES)?;
    let first = load(&server, "1.csv", "ann,,p1\n,d1,p2\nbob,,p3\n,d2,p4\n")?;
    let before = first["index"].as_u64().context("no index")?;
    let oneid =
        |name| anyhow::Ok(ask(&server, &format!("identity explain {name}"))?["oneid"].take());
    let [ann, alias] = [oneid("member:ann")?, oneid("device:d1")?];
    let [ann, alias] = [ann, alias].map(|id| format!("oneid:{}", id.to_string().replace('"', "")));
    load(&server, "2.csv", "ann,d1,p5\n")?;
    let login = ask(&server, "load list")?["loads"][0].take();
    assert!(login["file"].to_string().contains("2.csv"), "{login}");
    // `member` is unique, so this row stays with Bob and loses the device.
    load(&server, "3.csv", "bob,d1,p6\n")?;

    ask(&server, "privacy erase --yes member:ann")?;
    assert_eq!(client.count_at("TRUE", before)?, 2);
    for command in [
        format!("identity explain device:d1 --at {before}"),
        format!("identity explain {alias} --at {before}"),
        format!("identity unmerge {alias}"),
        format!("identity merge {ann} member:bob"),
    ] {
        assert_eq!(rejection(&server, &command)?, "not_found", "{command}");
    }
    ask(&server, &format!("load undo {}", login["id"]))?;
    ask(&server, "identity re-resolve")?;
    assert_eq!(stored(&server)?, "p3 p4 p6");
    assert_eq!(client.count_at("TRUE", before)?, 2);

    // While they were merged, the rows of `d2` were Bob's.
    ask(&server, "identity merge member:bob device:d2")?;
    let merged = ask(&server, "count TRUE --linearizable")?["index"].take();
    ask(&server, "identity unmerge device:d2")?;
    ask(&server, "privacy erase --yes device:d2")?;
    let at_merge = format!("count TRUE --at {merged}");
    assert_eq!(rejection(&server, &at_merge)?, "expired");
    let explained = ask(&server, "identity explain member:bob")?.to_string();
    assert!(!explained.contains("d2"), "{explained}");

    ask(&server, "privacy purge --wait")?;
    ask(&server, "identity re-resolve")?;
    assert_eq!(stored(&server)?, "p3 p6");
    assert_eq!(client.count("TRUE")?, 1);
    Ok(())
}

#[test]
fn erasing_a_reassigned_identifier_spares_its_previous_owner() -> Result<()> {
    let outside = tempfile::tempdir()?;
    let place = outside.path().display();
    let server = Server::start()?;
    server.apply(RULES)?;
    load(&server, "1.csv", "ann,d1,p1\n,d2,p2\n")?;
    let backup = ask(&server, &format!("backup create {place}"))?["index"].take();
    load(&server, "2.csv", "cat,,p3\n")?;
    let unrelated = ask(&server, "load list")?["loads"][0]["id"].take();
    ask(&server, &format!("load undo {unrelated}"))?;
    ask(&server, "identity unbind device:d1")?;
    ask(&server, "identity unbind device:d2")?;
    let unowned = rejection(&server, "privacy erase --yes device:d2")?;
    assert_eq!(unowned, "not_found");
    load(&server, "3.csv", "bob,d1,p4\n")?;
    ask(&server, "privacy erase --yes member:bob")?;
    assert_eq!(stored(&server)?, "p1 p2");

    // The later backup brings the erasure log with it.
    ask(&server, &format!("backup create {place}"))?;
    let key = server.data().join("identity.key");
    // Ann has Bob's device in the backup, so the operator is asked. No answer erases her.
    let flags = ["--restore-conflicts", "erase"];
    let restored = Server::start_configured(&flags, Vec::new(), None, |data| {
        let into = format!("--key {} --data {}", key.display(), data.display());
        let command = format!("backup restore {place} --at {backup} {into}");
        ask(&server, &command).map(drop)
    })?;
    assert_eq!(restored.client().count("TRUE")?, 2);
    ask(&restored, "profile member:ann").map(drop)
}
