//! Members who were merged by mistake stay apart and whole once they are separated, and deleting
//! one of a person's accounts keeps the others.

use std::{
    ops::Range,
    time::{Duration, Instant},
};

use anyhow::{Context, Result, ensure};
use rand::{RngExt, SeedableRng, rngs::StdRng, seq::SliceRandom};
use serde_json::{Value, json};
use tagma_tests::{
    findings::{command, test_seed},
    harness::{Server, has_crash_points, wait_for_ok},
};

/// Independent random histories on one server.
const COUPLES: Range<u32> = 0..12;

const DEFINITIONS: &str = "
{identifier: member, priority: 1}
---
{identifier: phone, normalize: trim, priority: 2}
---
{identifier: device, priority: 3}
---
table: visits
kind: events
identifiers: {member: member, phone: phone, device: device}
columns: {truth: text}
---
table: accounts
kind: attributes
identifiers: {member: member, phone: phone}
columns: {level: text, city: text}
";

const VISITS: &str = "member,phone,device,truth";

fn ask(server: &Server, command: &str) -> Result<Value> {
    server.client().run(command)
}

/// Runs a command whose last argument is a file with this text.
fn with_file(server: &Server, command: &str, name: &str, text: &str) -> Result<Value> {
    let path = server.file(name, text)?;
    ask(server, &format!("{command} {path}"))
}

fn load(server: &Server, target: &str, header: &str, rows: &str) -> Result<Value> {
    with_file(
        server,
        &format!("load --table {target}"),
        "rows.csv",
        &format!("{header}\n{rows}\n"),
    )
}

fn start() -> Result<Server> {
    let server = Server::start()?;
    with_file(&server, "apply -f", "shop.yaml", DEFINITIONS)?;
    Ok(server)
}

/// Checks that each member is one person, who has all of their rows and no others.
fn check(server: &Server, rows: &[String]) -> Result<()> {
    let found = server.client().rows(
        "SELECT min(truth) AS a, max(truth) AS b, count(*) AS n FROM visits GROUP BY oneid \
         ORDER BY a",
    )?;
    let mut members = Vec::from_iter(rows.iter().filter_map(|row| row.rsplit(',').next()));
    members.sort_unstable();
    let members = members.chunk_by(|one, other| one == other);
    let expected = members.map(|own| json!({"a": own[0], "b": own[0], "n": own.len()}));
    let expected = Value::from_iter(expected);
    ensure!(found == expected, "{found} instead of {expected}");
    Ok(())
}

fn separate_couples(seed: u64) -> Result<()> {
    let server = start()?;
    let mut random = StdRng::seed_from_u64(seed);
    // Early visits, sign-ups, the wrong merges, and the rows while they last.
    let mut files: [Vec<String>; 4] = Default::default();
    for couple in COUPLES {
        let members = [format!("ann{couple}"), format!("bob{couple}")];
        let phone = format!("p-{}", members[random.random_range(0..2)]);
        for who in members {
            files[1].push(format!("{who},p-{who},,{who}"));
            files[2].push(format!("{who},{phone},,{who}"));
            for device in 0..random.random_range(1..4) {
                let file = if random.random_bool(0.5) { 0 } else { 3 };
                files[file].push(format!(",,{who}-{device},{who}"));
                let given = if random.random_bool(0.5) {
                    phone.as_str()
                } else {
                    ""
                };
                files[3].push(format!("{who},{given},{who}-{device},{who}"));
            }
        }
    }
    files[3].shuffle(&mut random);
    for rows in &files {
        load(&server, "visits", VISITS, &rows.join("\n"))?;
    }
    ensure!(server.client().count("TRUE")? == u64::from(COUPLES.end));
    for couple in COUPLES {
        ask(&server, &format!("identity unmerge member:bob{couple}"))?;
    }
    let mut rows = files.concat();
    check(&server, &rows).context("after the unmerges")?;
    ensure!(ask(&server, "identity repair --dry-run")?["pairs"] == json!([]));
    rows.shuffle(&mut random);
    load(&server, "visits", VISITS, &rows.join("\n"))?;
    rows.extend_from_within(..);
    check(&server, &rows).context("after the next dump")?;
    for erased in ["ann2", "bob3"] {
        ask(&server, &format!("privacy erase --yes member:{erased}"))?;
        rows.retain(|row| !row.ends_with(erased));
    }
    check(&server, &rows).context("after the erasures")
}

#[test]
fn separated_members_keep_their_own_rows() -> Result<()> {
    let seed = test_seed();
    let repeat = command("e2e", "separated_members_keep_their_own_rows", seed);
    separate_couples(seed).with_context(|| format!("repeat with: {repeat}"))
}

#[test]
fn the_leader_completes_an_interrupted_unmerge() -> Result<()> {
    if !has_crash_points()? {
        return Ok(());
    }
    let mut server = Server::launch(Some("reresolve.before_change=return"))?;
    server.wait_ready()?;
    with_file(&server, "apply -f", "shop.yaml", DEFINITIONS)?;
    let rows = [
        "ann,p,,ann",
        "bob,q,,bob",
        ",,tablet,bob",
        "bob,p,,bob",
        "bob,p,tablet,bob",
    ];
    for row in rows {
        load(&server, "visits", VISITS, row)?;
    }
    let client = server.client().clone();
    let unmerge = ["identity", "unmerge", "member:bob"];
    let unmerged = client.try_ask(&unmerge, || Ok(server.process().ended()?.is_some()))?;
    ensure!(unmerged.is_none(), "the server did not crash");
    server.process().wait()?;
    server.restart()?;
    let rows = rows.map(str::to_owned);
    wait_for_ok("each member has their own rows", || check(&server, &rows))
}

#[test]
fn an_identifier_that_changed_hands_stays_after_a_repair_and_a_restart() -> Result<()> {
    let mut server = start()?;
    let before = [
        "ann,p,tablet,ann",
        "bob,q,,bob",
        ",,laptop,ann",
        "bob,p,,bob",
        "ann,,laptop,ann",
    ];
    for row in before {
        load(&server, "visits", VISITS, row)?;
    }
    ask(&server, "identity unmerge member:bob")?;
    // Ann gives her tablet to Bob.
    ask(&server, "identity unbind device:tablet")?;
    let after = [",,tablet,bob", "bob,,tablet,bob"];
    for row in after {
        load(&server, "visits", VISITS, row)?;
    }
    let rows = Vec::from_iter(before.into_iter().chain(after).map(str::to_owned));
    ensure!(ask(&server, "identity repair")?["pairs"] == json!([]));
    check(&server, &rows)?;
    server.restart()?;
    // The leader looks for interrupted unmerges every two seconds.
    let restarted = Instant::now();
    while restarted.elapsed() < Duration::from_secs(5) {
        check(&server, &rows)?;
    }
    Ok(())
}

#[test]
fn a_repair_gives_a_digest_to_the_owner_of_its_plain_value() -> Result<()> {
    /// The MD5 of `abc`.
    const DIGEST: &str = "900150983cd24fb0d6963f7d28e17f72";
    let server = start()?;
    let market = "{identifier: hashed, normalize: md5, priority: 2}\n---\n\
        {table: market, kind: events, identifiers: {member: m, hashed: h}, columns: {n: int}}";
    with_file(&server, "apply -f", "market.yaml", market)?;
    load(&server, "visits", VISITS, "ann,abc,,ann")?;
    load(
        &server,
        "market",
        "m,h,n",
        &format!("bob,{DIGEST},1\n,{DIGEST},2"),
    )?;
    ask(&server, "identity merge member:ann member:bob")?;
    let people = ask(&server, "identity unmerge member:bob")?;
    let form = "{identifier: hashed, normalize: md5, hash_of: phone}";
    with_file(&server, "apply -f", "form.yaml", form)?;
    for (command, state, owner) in [
        ("identity repair --dry-run", json!("needs_repair"), "oneid"),
        ("identity repair", json!("repaired"), "holder"),
        ("identity repair", Value::Null, "holder"),
    ] {
        assert_eq!(ask(&server, command)?["pairs"][0]["state"], state);
        assert_eq!(
            server
                .client()
                .rows("SELECT oneid FROM market ORDER BY n")?,
            json!([{"oneid": people["oneid"]}, {"oneid": people[owner]}])
        );
    }
    Ok(())
}

#[test]
fn a_replacement_counts_the_people_who_have_an_account_left() -> Result<()> {
    let server = start()?;
    let header = "member,phone,level";
    let rows = "ann,p1,a\nann2,p1,a\nbob,p2,b\nbob2,p2,b\ncat,p3,c\ndan,p4,d";
    load(&server, "accounts", header, rows)?;
    load(
        &server,
        "accounts --delete",
        "member,phone",
        "ann2,p1\nbob2,p2\ncat,p3",
    )?;
    let loaded = load(&server, "accounts --replace", header, "ann,p1,a\ndan,p4,d")?;
    let replacement = &loaded["replacement"];
    assert!(
        replacement["deleted"] == 1 && replacement["total"] == 3,
        "{loaded}"
    );
    Ok(())
}

#[test]
fn deleting_an_account_removes_only_what_it_supplied() -> Result<()> {
    let server = start()?;
    let tag = "{tag: level, live: true, source: accounts.level}";
    with_file(&server, "apply -f", "tag.yaml", tag)?;
    ask(&server, "tag run")?;
    // The spare account has the latest values, in more rows than one batch holds.
    let rows = format!(
        "ann,p1,gold,\nspare,p1,,Rome{}",
        "\nspare,p2,basic,".repeat(20_000)
    );
    load(&server, "accounts", "member,phone,level,city", &rows)?;
    let values = || server.client().rows("SELECT level, city FROM accounts");
    assert_eq!(values()?, json!([{"level": "basic", "city": "Rome"}]));
    load(&server, "accounts --delete", "member,phone", "spare,p1")?;
    assert_eq!(values()?, json!([{"level": "gold", "city": null}]));
    let found = ask(&server, "lookup member:ann --tags level")?;
    assert_eq!(found["people"][0]["tags"]["level"], "gold");
    // Without a member number, a deletion names the person.
    load(&server, "accounts --delete", "member,phone", ",p2")?;
    assert_eq!(values()?, json!([]));
    Ok(())
}
