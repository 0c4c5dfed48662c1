//! Kept lists and frozen segments, as a marketer meets them.

use std::fmt::Write;
use std::fs;

use anyhow::{Result, ensure};
use serde_json::Value;
use tagma_tests::harness::{Client, Server};

use crate::known_orders::{TAGS, tables};

/// People with a phone each; more than one question tells.
const PEOPLE: u64 = 12_000;

fn start() -> Result<Server> {
    let server = Server::start()?;
    let types = tables(&[("phone", ""), ("card", "")]);
    server.apply(&format!("{types}---\n{TAGS}"))?;
    let mut rows = "phone,card,amount\n".to_owned();
    for number in 0..PEOPLE {
        writeln!(rows, "p{number},,{number}")?;
    }
    server.load("orders", "orders.csv", &rows)?;
    server.client().ask(&["tag", "run"])?;
    Ok(server)
}

fn load(server: &Server, name: &str, row: &str) -> Result<()> {
    server.load("orders", name, &format!("phone,card,amount\n{row}\n"))?;
    Ok(())
}

#[test]
fn a_list_of_many_people_follows_who_they_are() -> Result<()> {
    let server = start()?;
    let client = server.client();
    let mut text = "name,mobile,no\n".to_owned();
    for number in 0..PEOPLE - 500 {
        writeln!(text, "n{number},p{number},")?;
    }
    text.push_str("later,,c1\nnobody,0000,\n");
    let file = server.file("staff.csv", &text)?;
    let from = ["--file", &file, "--id", "phone=mobile", "--id", "card=no"];
    let made = client.ask(&[&["list", "create", "staff"][..], &from].concat())?;
    ensure!(made["people"] == PEOPLE - 500, "{made}");
    ensure!(
        made["identifiers"] == PEOPLE - 499 && made["rejected"] == 1,
        "{made}"
    );
    let staff = "list('staff')";
    let before = made["index"].as_u64().unwrap_or_default();

    // Somebody who is no member gets an identifier that stands in the list.
    load(&server, "later.csv", "p11999,c1,1")?;
    ensure!(client.count(staff)? == PEOPLE - 499);
    ensure!(client.count("NOT list('staff')")? == 499);
    ensure!(client.count_at(staff, before)? == PEOPLE - 500);
    ensure!(client.count("total >= 100 AND list('staff')")? == PEOPLE - 599);
    let inside = client.ask(&["contains", staff, "--person", "phone:p11999"])?;
    ensure!(inside["contains"] == true, "{inside}");
    // A member and somebody else become one, and count once.
    client.ask(&["identity", "merge", "phone:p0", "phone:p11998"])?;
    ensure!(client.count(staff)? == PEOPLE - 499);
    let why = client.ask(&[
        "explain",
        "list('staff') OR total < 0",
        "--person",
        "phone:p11998",
    ])?;
    ensure!(why["leaves"][0]["holds"] == true, "{why}");
    Ok(())
}

#[test]
fn names_are_checked_and_used_lists_stay() -> Result<()> {
    let server = start()?;
    let client = server.client();
    client.ask(&["list", "create", "staff", "phone:p1", "phone:p2"])?;
    client.fails_with(&["count", "list('stuff')"], "did you mean `staff`")?;
    client.fails_as(&["list", "create", "staff", "phone:p1"], "already_exists")?;
    server.apply("segment: customers\nexpr: NOT list('staff')\n")?;
    ensure!(client.count("segment('customers')")? == PEOPLE - 2);
    client.fails_with(&["list", "delete", "staff"], "customers")?;
    client.ask(&["delete", "segment", "customers"])?;
    client.ask(&["list", "delete", "staff"])?;
    ensure!(client.ask(&["list", "list"])?["lists"] == serde_json::json!([]));
    rules(&server, client)
}

/// Conditions of rules name lists, too.
fn rules(server: &Server, client: &Client) -> Result<()> {
    client.ask(&["list", "create", "vip", "phone:p7"])?;
    let rule = "{when: \"list('vip')\", value: best}";
    server.apply(&format!("tag: level\nkind: category\nrules:\n- {rule}\n"))?;
    client.ask(&["tag", "run", "level"])?;
    ensure!(client.count("level = 'best'")? == 1);
    client.fails_with(&["list", "delete", "vip"], "tag level")?;
    Ok(())
}

#[test]
fn a_frozen_segment_stays_as_it_was() -> Result<()> {
    let server = start()?;
    let client = server.client();
    let frozen = client.ask(&["segment", "freeze", "total >= 11000", "--as", "best"])?;
    ensure!(frozen["oneids"] == 1_000, "{frozen}");
    ensure!(frozen["frozen"]["expr"] == "total >= 11000", "{frozen}");
    load(&server, "more.csv", "p1,,50000")?;
    client.ask(&["tag", "run"])?;
    ensure!(client.count("total >= 11000")? == 1_001);
    ensure!(client.count("list('best')")? == 1_000);
    // p1 came first, so it stays: the member is in the list as p1 now.
    client.ask(&["identity", "merge", "phone:p1", "phone:p11500"])?;
    ensure!(client.count("list('best')")? == 1_000);
    let inside = client.ask(&["contains", "list('best')", "--person", "phone:p1"])?;
    ensure!(inside["contains"] == true, "{inside}");
    client.fails_as(&["list", "add", "best", "phone:p2"], "conflict")?;
    Ok(())
}

#[test]
fn who_enters_and_who_leaves_is_told_between_segments_and_between_moments() -> Result<()> {
    let server = start()?;
    let client = server.client();
    let sizes = |found: &Value| {
        let keys = ["before", "after", "entered", "left", "stayed"];
        keys.map(|key| found[key].as_u64().unwrap_or(u64::MAX))
    };
    let found = client.ask(&["segment", "diff", "total >= 9000", "total < 11000"])?;
    ensure!(
        sizes(&found) == [3_000, 11_000, 9_000, 1_000, 2_000],
        "{found}"
    );

    let days = ["--as-of", "2026-05-01", "--as-of", "2026-06-01"];
    let found = client.ask(&[&["segment", "diff", "total >= 9000"][..], &days].concat())?;
    ensure!(found["before_index"] == found["after_index"], "{found}");
    ensure!(found["before_as_of"] != found["after_as_of"], "{found}");

    let index = client.ask(&["count", "TRUE"])?["index"].to_string();
    load(&server, "more.csv", "p1,,50000")?;
    client.ask(&["identity", "merge", "phone:p11990", "phone:p2"])?;
    client.ask(&["tag", "run"])?;
    let [entered, left] = ["entered.csv", "left.csv"].map(|name| {
        let path = server.folder().join(name);
        path.to_string_lossy().into_owned()
    });
    let high = "total >= 9000";
    let files = [
        "--entered",
        &entered,
        "--left",
        &left,
        "--identifiers",
        "phone",
    ];
    let found = client.ask(&[&["segment", "diff", high, "--at", &index][..], &files].concat())?;
    // p11990 is p2 now, whose sum is high enough; p1 is new.
    ensure!(sizes(&found) == [3_000, 3_001, 1, 0, 3_000], "{found}");
    let entered = fs::read_to_string(entered)?;
    ensure!(
        entered.lines().count() == 2 && entered.contains(",p1\r\n"),
        "{entered}"
    );
    ensure!(fs::read_to_string(left)?.lines().count() == 1);

    let people = [
        "--person",
        "phone:p1",
        "--person",
        "phone:p99999",
        "--person",
        "phone:p5",
    ];
    let many = client.ask(&[&["contains", high, "total < 9000"][..], &people].concat())?;
    let expected = serde_json::json!([[true, false], [], [false, true]]);
    let found = many["people"].as_array().map(|people| {
        let contains = people.iter().map(|person| person["contains"].clone());
        Value::Array(contains.collect())
    });
    ensure!(found == Some(expected), "{many}");
    Ok(())
}

#[test]
fn a_thousand_people_are_asked_about_a_hundred_segments_at_once_and_no_more() -> Result<()> {
    let server = start()?;
    let client = server.client();
    let exprs: Vec<String> = (1..=101).map(|n| format!("total < {}", n * 10)).collect();
    let people: Vec<String> = (0..=1_000)
        .map(|n| format!("--person=phone:p{n}"))
        .collect();
    let asked = |segments: usize, persons: usize| -> Vec<&str> {
        let (exprs, people) = (exprs[..segments].iter(), people[..persons].iter());
        let given = exprs.chain(people).map(String::as_str);
        ["contains"].into_iter().chain(given).collect()
    };
    let many = client.ask(&asked(100, 1_000))?;
    for person in 0..1_000 {
        let contains = (1..=100).map(|n| person < n * 10);
        let expected: Vec<bool> = contains.collect();
        let found = &many["people"][person];
        ensure!(found["contains"] == serde_json::json!(expected), "{found}");
    }
    for (segments, persons, what) in [(101, 2, "expressions"), (2, 1_001, "people")] {
        let refused = client.refused(&asked(segments, persons))?;
        ensure!(refused.kind == "invalid", "{refused:?}");
        ensure!(refused.message.contains(what), "{refused:?}");
    }
    Ok(())
}

#[test]
fn a_cursor_brings_exactly_the_rest() -> Result<()> {
    let server = start()?;
    let client = server.client();
    let write = |name: &str, cursor: &[&str]| -> Result<(Value, Vec<String>)> {
        let path = server.folder().join(name);
        let out = path.to_string_lossy();
        let members = [
            "members",
            "total < 1000",
            "--identifiers",
            "phone",
            "--out",
            &out,
        ];
        let written = client.ask(&[&members[..], cursor].concat())?;
        let lines = fs::read_to_string(&path)?;
        Ok((written, lines.lines().map(str::to_owned).collect()))
    };
    let (all, people) = write("all.jsonl", &[])?;
    ensure!(all["count"] == 1_000 && people.len() == 1_000, "{all}");
    let last: Value = serde_json::from_str(&people[299])?;
    let (after, index) = (last["oneid"].to_string(), all["index"].to_string());
    load(&server, "later.csv", "p1,,5000")?;
    let cursor = ["--after", &after, "--at", &index];
    let (rest, others) = write("rest.jsonl", &cursor)?;
    ensure!(rest["count"] == 700, "{rest}");
    ensure!(others == people[300..], "they are the same people");
    Ok(())
}

#[test]
fn what_is_wrong_with_one_name_is_told_of_that_name() -> Result<()> {
    let server = start()?;
    let client = server.client();
    let saved = "segment: small\nexpr: total < 10\n---\nsegment: large\nexpr: total >= 10\n";
    server.apply(saved)?;
    let of = [
        "segment",
        "of",
        "phone:p5",
        "phone:138****1234",
        "phone:p99999",
    ];
    let found = client.ask(&of)?;
    ensure!(
        found["people"][0]["segments"] == serde_json::json!(["small"]),
        "{found}"
    );
    let problem = found["people"][1]["problem"].as_str().unwrap_or_default();
    ensure!(problem.contains("masked"), "{found}");
    ensure!(found["people"][2]["oneid"] == Value::Null, "{found}");
    // Nobody is known by a type that there is not: that is no answer about people.
    let misspelt = ["segment", "of", "phone:p5", "fone:p5"];
    let refused = client.refused(&misspelt)?;
    ensure!(refused.kind == "not_found", "{refused:?}");
    ensure!(refused.message.contains("phone"), "{refused:?}");
    Ok(())
}

#[test]
fn a_watched_segment_tells_everybody_who_moves_once() -> Result<()> {
    let mut server = start()?;
    let client = server.client().clone();
    let document = "segment: rich\nstanding: true\n";
    let first = "expr: (SELECT sum(amount) FROM orders) >= 11990\n";
    let applied = server.apply(&format!("{document}{first}"))?;
    let until = applied["index"].to_string();
    let everybody = client.ask(&["segment", "watch", "rich", "--until", &until])?;
    ensure!(
        everybody["entered"].as_array().map(Vec::len) == Some(10),
        "{everybody}"
    );
    let since = everybody["index"].to_string();
    let as_of = everybody["as_of"].as_str().unwrap_or_default().to_owned();

    // One comes in, one goes; and the process that told of the others is gone.
    load(&server, "in.csv", "p5,,20000")?;
    load(&server, "out.csv", "p11999,,-500")?;
    let until = client.ask(&["count", "TRUE"])?["index"].to_string();
    server.process().kill()?;
    server.restart()?;
    let from = [
        "--since",
        &since,
        "--since-as-of",
        &as_of,
        "--until",
        &until,
    ];
    let moved = client.ask(&[&["segment", "watch", "rich"][..], &from].concat())?;
    let oneid = |person: &str| -> Result<Value> {
        let found = client.ask(&["identity", "resolve", person])?;
        Ok(Value::Array(vec![found["oneid"].clone()]))
    };
    ensure!(moved["entered"] == oneid("phone:p5")?, "{moved}");
    ensure!(moved["left"] == oneid("phone:p11999")?, "{moved}");
    client.fails_as(&["segment", "watch", "poor"], "not_found")?;
    Ok(())
}
