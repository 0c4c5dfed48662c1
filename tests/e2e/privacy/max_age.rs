//! Rows and anonymous people expire, and the people who remain stay linked.

use std::{collections::BTreeMap, fs, path::Path};

use anyhow::{Context, Result, ensure};
use chrono::{DateTime, Duration, Utc};
use rand::{RngExt, SeedableRng, rngs::StdRng};
use serde_json::{Value, json};
use tagma_core::schema::{TableKind, TagKind};
use tagma_tests::harness::{Client, Server, wait_until};

use super::{
    decode::{find_markers, marker},
    oracle::Remaining,
};

/// The windows must outlast a query on a busy machine, which fails if its objects are deleted.
pub(super) const FLAGS: &str = "--shards 2 --flush-interval 50ms --keep-journal 200ms \
    --clean-interval 200ms --clean-window 5s --clean-shard-interval 200ms \
    --clean-shard-window 5s";

pub(super) const DEFINITIONS: &str = "identifier: member
priority: 1
---
identifier: device
priority: 2
---
table: visits
kind: events
identifiers: {member: member, device: device}
time: at
event: action
columns: {amount: int, note: text}
---
table: bookings
kind: keyed
identifiers: {member: member}
key: [number]
version: revision
time: day
columns: {number: text, revision: int, day: date, note: text}
---
table: cards
kind: attributes
identifiers: {device: device}
columns: {note: text}
---
tag: spent
refresh: manual
kind: int
sql: SELECT oneid, sum(amount) AS value FROM visits GROUP BY oneid
---
tag: spent_live
kind: int
live: true
sql: SELECT oneid, sum(amount) AS value FROM visits GROUP BY oneid
---
tag: recent
kind: int
sql: SELECT oneid, count(*) AS value FROM visits WHERE ts >= now() - INTERVAL '90 days' GROUP BY 1
---
tag: booked
kind: int
sql: SELECT oneid, count(*) AS value FROM bookings WHERE day > now() - INTERVAL '9 days' GROUP BY 1
---
segment: this_month
expr: EXISTS (SELECT 1 FROM visits WHERE at >= now() - INTERVAL '30 days')
---
segment: this_year
expr: EXISTS (SELECT 1 FROM visits WHERE at >= now() - INTERVAL '365 days')
";

pub(super) const VISITS: &str = "member,device,at,action,amount,note";
const MEMBERS: usize = 20;

/// Without a grace period, rows leave the store as soon as they expire.
pub(super) fn start() -> Result<Server> {
    let server = start_with_grace()?;
    server.client().run("max-age set --grace off --yes")?;
    Ok(server)
}

pub(super) fn start_with_grace() -> Result<Server> {
    let server = Server::start_with(&Vec::from_iter(FLAGS.split_whitespace()))?;
    server.apply(DEFINITIONS)?;
    Ok(server)
}

/// Returns the load's report.
pub(super) fn load(server: &Server, table: &str, header: &str, rows: &[String]) -> Result<Value> {
    let report = server.load(
        table,
        "rows.csv",
        &format!("{header}\n{}\n", rows.join("\n")),
    )?;
    Ok(report["loads"][0].clone())
}

pub(super) fn last_load(client: &Client) -> Result<String> {
    Ok(client.run("load list")?["loads"][0]["id"].to_string())
}

fn ago(days: i64) -> String {
    let time = Utc::now() - Duration::days(days);
    time.format("%Y-%m-%dT%H:%M:%SZ").to_string()
}

pub(super) fn visit(member: &str, device: &str, days: i64, amount: i64) -> String {
    let note = marker(if days > 90 { "old" } else { "new" });
    format!("{member},{device},{},buy,{amount},{note}", ago(days))
}

fn is_one_person(client: &Client, member: &str, device: &str) -> Result<bool> {
    let member = client.run(&format!("profile member:{member}"))?["oneid"].clone();
    let device = client.run(&format!("profile device:{device}"))?["oneid"].clone();
    Ok(!member.is_null() && member == device)
}

/// Waits until the server stores the marker `kept` and not the marker `gone`.
pub(super) fn wait_for_removal(server: &Server, gone: &str, kept: &str) -> Result<()> {
    wait_until("expired values are removed", || {
        let found = find_markers(&server.data().join("objects"))?;
        ensure!(found.contains_key(kept), "{found:?}");
        Ok(found.get(gone).map_or(Ok(()), |at| Err(format!("{at:?}"))))
    })
}

/// The visits of [`load_history`].
pub(super) struct History {
    /// The index of their load.
    index: u64,
    /// The number of rows that are older than 90 days, and of all rows.
    sizes: [usize; 2],
    /// The member, time and amount of the other rows.
    remaining: Vec<(usize, i64, i64)>,
}

impl History {
    /// The amount of each member's remaining rows.
    fn spent(&self) -> BTreeMap<usize, i64> {
        let mut spent = BTreeMap::new();
        for (member, _, amount) in &self.remaining {
            *spent.entry(*member).or_default() += amount;
        }
        spent
    }

    /// Compares the current index and that of the load with the oracle.
    pub(super) fn check_oracle(&self, client: &Client, seed: u64) -> Result<()> {
        use tagma_core::Value::{Int, Text, Timestamp};
        let now = client.until_done(&["count", "TRUE", "--linearizable"])?["index"].as_u64();
        for index in [now.context("no index")?, self.index] {
            let members = (0..MEMBERS).map(|n| format!("m{n}")).collect();
            let mut remaining = Remaining::new(client, index, members)?;
            let rows = self.remaining.iter().map(|(n, time, amount)| {
                let values = vec![Timestamp(*time), Text("buy".into()), Int((*amount).into())];
                (format!("m{n}"), values)
            });
            let (int, time) = (TagKind::Int, TagKind::Timestamp);
            let columns = [("at", time), ("action", TagKind::Text), ("amount", int)];
            remaining.table(("visits", TableKind::Events), &columns, rows.collect());
            if index != self.index {
                let spent = self.spent().into_iter();
                let spent = spent.map(|(n, sum)| (format!("m{n}"), Int(sum.into())));
                remaining.tag("spent_live", int, spent.collect());
            }
            remaining.check(seed + index)?;
        }
        Ok(())
    }
}

/// Loads visits in which only expired rows link a member to a device.
pub(super) fn load_history(client: &Client, folder: &Path) -> Result<History> {
    let mut random = StdRng::seed_from_u64(7);
    let (mut rows, mut remaining) = (Vec::new(), Vec::new());
    for number in 0..MEMBERS {
        let (member, device) = (format!("m{number}"), format!("d{number}"));
        rows.push(visit(&member, &device, 400, 1_000));
        for _ in 0..number % 5 * 2 {
            let days = [1, 20, 89, 91, 200][random.random_range(0..5)];
            let amount = random.random_range(1..100);
            let row = if random.random_bool(0.5) {
                visit(&member, "", days, amount)
            } else {
                visit("", &device, days, amount)
            };
            if days <= 90 {
                let time = DateTime::parse_from_rfc3339(row.split(',').nth(2).unwrap_or(""))?;
                remaining.push((number, time.timestamp_micros(), amount));
            }
            rows.push(row);
        }
    }
    let path = folder.join("history.csv");
    fs::write(&path, format!("{VISITS}\n{}\n", rows.join("\n")))?;
    let loaded = client.until_done(&["load", &path.to_string_lossy(), "--table", "visits"])?;
    fs::remove_file(path)?;
    let merged = client.until_done(&["count", "TRUE", "--linearizable"])?["index"].as_u64();
    ensure!(loaded["loads"][0]["rows"] == rows.len(), "{loaded}");
    Ok(History {
        index: merged.context("an index")?,
        sizes: [rows.len() - remaining.len(), rows.len()],
        remaining,
    })
}

fn check_counts(client: &Client, spent: &BTreeMap<usize, i64>, old_index: u64) -> Result<()> {
    assert_eq!(client.count("TRUE")?, MEMBERS as u64);
    for least in [1, 100, 200] {
        let expected = spent.values().filter(|sum| **sum >= least).count() as u64;
        let by_rows = format!("(SELECT sum(amount) FROM visits WHERE action = 'buy') >= {least}");
        assert_eq!(client.count(&by_rows)?, expected);
        assert_eq!(client.count_at(&by_rows, old_index)?, expected);
        assert_eq!(client.count(&format!("spent_live >= {least}"))?, expected);
    }
    let total = client.ask(&["sql", "SELECT sum(amount) AS total FROM visits"])?;
    assert_eq!(total["rows"][0]["total"], spent.values().sum::<i64>());
    for number in [0, 7, 19] {
        assert!(is_one_person(
            client,
            &format!("m{number}"),
            &format!("d{number}")
        )?);
    }
    Ok(())
}

/// A limit of one device takes the second one from `m7`, and lifting it gives that back.
fn check_re_resolution(server: &Server) -> Result<()> {
    let client = server.client();
    for (limit, has_spare) in [("limit: {per_person: 1}\n", false), ("", true)] {
        let rule = format!("identifier: device\npriority: 2\n{limit}");
        server.apply(&rule)?;
        assert_eq!(client.run("identity re-resolve")?["people_changed"], 1);
        let spare = client.attempt(&["profile", "device:spare"])?;
        assert_eq!(spare.is_ok(), has_spare);
    }
    Ok(())
}

#[test]
fn after_rows_expire_people_stay_joined_and_counts_are_those_of_the_remaining_rows() -> Result<()> {
    let mut server = start()?;
    let client = server.client().clone();
    let history = load_history(&client, server.folder())?;
    let (spent, old_index, [expired, rows]) = (history.spent(), history.index, history.sizes);
    load(&server, "visits", VISITS, &[visit("m7", "spare", 300, 0)])?;
    let everyone = Vec::from_iter((0..MEMBERS).map(|n| visit(&format!("m{n}"), "", 100, 0)));
    load(&server, "visits", VISITS, &everyone)?;
    let harmless = last_load(&client)?;
    let wrong = [visit("m1", "d2", 300, 0)];
    load(&server, "visits", VISITS, &wrong)?;
    let wrong = last_load(&client)?;
    client.run("tag run")?;
    assert_eq!(client.count("spent_live >= 1000")?, MEMBERS as u64 - 1);

    let planned = client.run("max-age table visits 90d --dry-run")?["warnings"].to_string();
    let deleted = format!("deletes {} of the {} rows", expired + 22, rows + 22);
    for part in [&deleted, "rows: spent, spent_live\"", "rows: this_year\""] {
        ensure!(planned.contains(part), "{part}: {planned}");
    }
    client.fails_with(&["max-age", "table", "visits", "90d"], "--yes")?;
    assert_eq!(client.count("segment('this_year')")?, MEMBERS as u64 - 1);
    client.run("max-age table visits 90d --yes")?;
    assert_eq!(client.run("table show visits")?["max_age"], "90d");
    assert_eq!(client.count("spent_live >= 1000")?, 0);
    wait_for_removal(&server, "old", "new")?;

    // Only expired rows show which links a load has made, and which others remain.
    client.run(&format!("load undo {wrong}"))?;
    check_counts(&client, &spent, old_index)?;
    history.check_oracle(&client, 0)?;
    client.run(&format!("load undo {harmless}"))?;
    check_re_resolution(&server)?;
    let late = load(&server, "visits", VISITS, &[visit("m3", "", 95, 5_000)])?.to_string();
    ensure!(
        late.contains("do not appear") && late.contains("expired_before"),
        "{late}"
    );
    server.restart()?;
    check_counts(&client, &spent, old_index)?;
    history.check_oracle(&client, 1_000)?;
    client.run("tag run")?;
    assert_eq!(client.count("spent > 0")?, spent.len() as u64);

    // A longer limit revives nothing, and admits history that is loaded again.
    client.run("max-age table visits 500d")?;
    check_counts(&client, &spent, old_index)?;
    load(&server, "visits", VISITS, &[visit("m3", "", 96, 7_000)])?;
    let only_reloaded = "spent_live >= 7000 AND spent_live < 8000";
    assert_eq!(client.count(only_reloaded)?, 1);
    Ok(())
}

#[test]
fn an_expired_version_brings_no_older_one_back() -> Result<()> {
    let server = start()?;
    let (client, header) = (server.client(), "member,number,revision,day,note");
    let booking = |number: &str, revision: u32, days: i64| {
        let note = marker(if days > 30 { "old" } else { "new" });
        format!("m,{number},{revision},{},{note}", &ago(days)[..10])
    };
    let first = [
        booking("corrected", 1, 5),
        booking("postponed", 1, 50),
        booking(&marker("old"), 1, 50),
    ];
    load(&server, "bookings", header, &first)?;
    let second = [booking("corrected", 2, 40), booking("postponed", 2, 3)];
    load(&server, "bookings", header, &second)?;
    let second = last_load(client)?;
    let warnings = client.run("max-age table bookings 30d --yes")?["warnings"].to_string();
    ensure!(warnings.contains("deletes 2 of the 3 rows"), "{warnings}");
    ensure!(!warnings.contains("booked"), "{warnings}");
    let numbers = || client.rows("SELECT number FROM bookings");
    assert_eq!(numbers()?, json!([{"number": "postponed"}]));
    wait_for_removal(&server, "old", "new")?;
    assert_eq!(numbers()?, json!([{"number": "postponed"}]));
    client.run(&format!("load undo {second}"))?;
    assert_eq!(numbers()?, json!([{"number": "corrected"}]));

    // A dump need not have the keys that have expired.
    let dump = format!("{header}\n{}\n", booking("corrected", 3, 5));
    let dump = server.file("dump.csv", &dump)?;
    client.ask(&["load", &dump, "--table", "bookings", "--replace"])?;
    assert_eq!(numbers()?, json!([{"number": "corrected"}]));
    Ok(())
}

#[test]
fn an_undo_revives_no_version_that_another_persons_expired_row_replaced() -> Result<()> {
    let server = start()?;
    let (client, header) = (server.client(), "member,number,revision,day,note");
    client.run("table convert bookings --key-scope table")?;
    let (recent, old) = (&ago(5)[..10], &ago(50)[..10]);
    for row in [
        format!("m,moved,1,{recent},"),
        format!("n,moved,2,{old},{}", marker("old")),
        format!("m,changed,1,{recent},{}", marker("new")),
        format!("n,changed,2,{recent},"),
    ] {
        load(&server, "bookings", header, &[row])?;
    }
    client.run("max-age table bookings 30d --yes")?;
    wait_for_removal(&server, "old", "new")?;
    client.run(&format!("load undo {}", last_load(client)?))?;
    let rows = client.ask(&["sql", "SELECT number, revision FROM bookings"])?;
    assert_eq!(rows["rows"], json!([{"number": "changed", "revision": 1}]));
    Ok(())
}

#[test]
fn undated_rows_dead_letters_and_anonymous_people_expire_by_arrival() -> Result<()> {
    let server = start()?;
    let client = server.client();
    let visits = [
        visit("m", "known", 1, 1),
        visit("", "gone", 1, 2),
        visit("", "back", 1, 4),
    ];
    load(&server, "visits", VISITS, &visits)?;
    let cards = format!("device,note\nknown,{0}\n,{0}\n", marker("card"));
    let cards = server.file("cards.csv", &cards)?;
    client.load_even_if_rejected(&["load", &cards, "--table", "cards"])?;
    let letters = || -> Result<bool> {
        let listed = client.run("dead-letter list")?.to_string();
        Ok(listed.contains(&marker("card")))
    };
    assert!(letters()?);
    for (command, problem) in [
        ("table cards 6m --yes", "invalid maximum age"),
        ("set --anonymous 9d --yes", "identifier types"),
        (
            "set --anonymous 9d --anonymous-types devise --yes",
            "`device`",
        ),
        ("set --tasks 9d", "--yes"),
    ] {
        let arguments = Vec::from_iter(["max-age"].into_iter().chain(command.split(' ')));
        let refused = client.refused(&arguments)?.message;
        ensure!(refused.contains(problem), "{command}: {refused}");
    }
    client.run("max-age table cards 1s --yes")?;
    wait_for_removal(&server, "card", "new")?;
    assert_eq!(client.count("EXISTS (SELECT 1 FROM cards)")?, 0);
    assert!(!letters()?);
    let id = last_load(client)?;
    client.fails_with(&["load", "undo", &id], "older than the maximum age")?;

    let anonymous = "max-age set --anonymous-types device --anonymous";
    let expiring = |age: &str| client.run(&format!("{anonymous} {age} --dry-run"));
    assert_eq!(expiring("1h")?["expiring_people"], 0);
    assert_eq!(expiring("1s")?["expiring_people"], 2);
    load(&server, "visits", VISITS, &[visit("n", "back", 1, 8)])?;
    client.run(&format!("{anonymous} 1s --yes"))?;
    wait_until("the anonymous person is erased", || {
        let people = client.count("TRUE")?;
        Ok((people == 2)
            .then_some(())
            .ok_or(format!("{people} people")))
    })?;
    assert_eq!(client.run("max-age show")?["anonymous"], "1s");
    client.run("max-age set --anonymous off")?;
    let total = client.ask(&["sql", "SELECT sum(amount) AS total FROM visits"])?;
    assert_eq!(total["rows"][0]["total"], 1 + 4 + 8);
    assert!(is_one_person(client, "m", "known")?);
    // Nothing is suppressed: the device starts a new person.
    load(&server, "visits", VISITS, &[visit("", "gone", 2, 16)])?;
    assert_eq!(client.count("(SELECT sum(amount) FROM visits) = 16")?, 1);
    Ok(())
}

#[test]
fn a_document_cannot_delete_rows_unannounced() -> Result<()> {
    let server = start()?;
    let client = server.client();
    let document = |keys: &str| {
        let table = "table: notes, kind: events, identifiers: {member: member}";
        let text = format!("{{{table}, columns: {{at: timestamp}}, {keys}}}");
        server.file("notes.yaml", &text)
    };
    client.ask(&["apply", "-f", &document("max_age: 400d")?])?;
    for (keys, advice) in [
        ("max_age: 30d", "confirm the shorter limit"),
        ("max_age: 400d, time: at", "remove `max_age`"),
    ] {
        client.fails_with(&["apply", "-f", &document(keys)?], advice)?;
    }
    assert_eq!(client.run("table show notes")?["max_age"], "400d");
    client.run("max-age table notes 30d --yes")?;
    assert_eq!(client.run("table show notes")?["max_age"], "30d");
    Ok(())
}
