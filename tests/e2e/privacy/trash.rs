//! A short limit, a wrong clock and a table's deletion are taken back, also across a kill. An
//! erasure is not.

use std::thread;

use anyhow::{Result, anyhow, ensure};
use serde_json::{Value, json};
use tagma_tests::harness::{Client, Server};

use super::{
    decode::marker,
    max_age::{VISITS, load, load_history, start_with_grace, visit, wait_for_removal},
};

const NOTES: &str = "table: notes\nkind: keyed\nidentifiers: {member: member}\nkey: [number]\n\
                     key_scope: table\ncolumns: {number: int, note: text}\n";

fn kill_and_restart(server: &mut Server) -> Result<()> {
    server.process().kill()?;
    server.restart()
}

fn numbers(client: &Client) -> Result<Value> {
    client.rows("SELECT number FROM notes ORDER BY number")
}

fn create_notes(server: &Server, notes: &[String]) -> Result<Value> {
    server.apply(NOTES)?;
    load(server, "notes", "member,number,note", notes)
}

#[test]
fn a_longer_limit_restores_rows_after_a_kill_but_no_erased_person() -> Result<()> {
    let mut server = start_with_grace()?;
    let client = server.client().clone();
    let history = load_history(&client, server.folder())?;
    client.run("tag run")?;
    client.run("max-age table visits 1s --yes")?;
    assert_eq!(client.count("EXISTS (SELECT 1 FROM visits)")?, 0);
    assert_eq!(client.count("spent_live > 0")?, 0);
    assert_eq!(client.run("trash list")?["items"][0]["table"], "visits");
    kill_and_restart(&mut server)?;
    client.run("max-age table visits 90d")?;
    history.check_oracle(&client, 0)?;

    let sql = "SELECT amount FROM visits WHERE amount > 5000";
    let large = [visit("gone", "", 20, 7_000), visit("m1", "", 20, 8_000)];
    load(&server, "visits", VISITS, &large)?;
    client.run("max-age table visits 4d --yes")?;
    assert_eq!(client.rows(sql)?, json!([]));
    client.run("privacy erase member:gone --yes")?;
    client.run("max-age table visits 90d")?;
    assert_eq!(client.rows(sql)?, json!([{"amount": 8_000}]));

    client.run("trash purge visits")?;
    wait_for_removal(&server, "old", "new")?;
    client.run("max-age table visits off")?;
    assert_eq!(
        client.rows("SELECT amount FROM visits WHERE amount = 1000")?,
        json!([])
    );
    Ok(())
}

#[test]
fn a_deleted_table_returns_after_its_name_was_reused_but_no_erased_person() -> Result<()> {
    let mut server = start_with_grace()?;
    let client = server.client().clone();
    let notes = [
        format!("ann,1,{}", marker("new")),
        format!("gone,2,{}", marker("erased")),
        "bob,3,".to_owned(),
    ];
    create_notes(&server, &notes)?;
    let first = client.run("table delete notes")?;
    assert_eq!(first["in_trash"], true);
    ensure!(numbers(&client).is_err(), "the table is still readable");
    assert_eq!(client.run("load list")?["loads"], json!([]));

    // The name is free, and the rows in the trash follow a merge and an erasure.
    create_notes(&server, &["cat,1,".to_owned(), "cat,9,".to_owned()])?;
    assert_eq!(numbers(&client)?, json!([{"number": 1}, {"number": 9}]));
    client.run("identity merge member:ann member:bob")?;
    client.run("privacy erase member:gone --yes")?;
    client.run("privacy purge --wait")?;
    wait_for_removal(&server, "erased", "new")?;
    kill_and_restart(&mut server)?;

    client.fails_with(&["trash", "restore", "notes"], "name is in use")?;
    client.run("table delete notes")?;
    client.fails_with(&["trash", "restore", "notes"], "--index")?;
    client.run(&format!("trash restore notes --index {}", first["index"]))?;
    for _ in 0..2 {
        assert_eq!(numbers(&client)?, json!([{"number": 1}, {"number": 3}]));
        assert_eq!(client.count("(SELECT count(*) FROM notes) = 2")?, 1);
        kill_and_restart(&mut server)?;
    }

    // Its table-wide keys are those of the restored rows.
    load(
        &server,
        "notes",
        "member,number,note",
        &["dan,3,".to_owned()],
    )?;
    assert_eq!(numbers(&client)?, json!([{"number": 1}, {"number": 3}]));
    assert_eq!(client.count("EXISTS (SELECT 1 FROM notes)")?, 2);
    client.run("trash purge notes")?;
    assert_eq!(client.run("trash list")?["items"], json!([]));
    assert_eq!(numbers(&client)?, json!([{"number": 1}, {"number": 3}]));
    Ok(())
}

#[test]
fn a_purge_removes_only_the_chosen_one_of_several_items_with_a_name() -> Result<()> {
    let server = start_with_grace()?;
    let client = server.client();
    create_notes(&server, &["ann,1,".to_owned()])?;
    let first = client.run("table delete notes")?;
    create_notes(&server, &["bob,2,".to_owned()])?;
    client.run("max-age table notes 4d --yes")?;
    let check_is_ambiguous = || client.fails_with(&["trash", "purge", "notes"], "several items");
    check_is_ambiguous()?;
    client.run("trash purge notes --expired-rows")?;
    let second = client.run("table delete notes")?;
    check_is_ambiguous()?;
    let first = &first["index"];
    let second = &second["index"];
    client.run(&format!("trash purge notes --index {second}"))?;
    client.run(&format!("trash restore notes --index {first}"))?;
    assert_eq!(numbers(client)?, json!([{"number": 1}]));
    Ok(())
}

#[test]
fn rows_tables_and_anonymous_people_are_removed_when_the_grace_period_ends() -> Result<()> {
    let server = start_with_grace()?;
    let client = server.client();
    let visits = [
        visit("m", "", 200, 1),
        visit("m", "", 1, 2),
        visit("", "d", 1, 4),
    ];
    load(&server, "visits", VISITS, &visits)?;
    create_notes(&server, &[format!("ann,1,{}", marker("note"))])?;
    client.run("table delete notes")?;
    client.run("max-age table visits 90d --yes")?;
    client.run("max-age set --anonymous 1s --anonymous-types device --yes")?;
    assert_eq!(client.count("TRUE")?, 3);
    client.run("max-age set --grace 1s --yes")?;
    wait_for_removal(&server, "old", "new")?;
    wait_for_removal(&server, "note", "new")?;
    // Only the member of the visits remains.
    client.wait_for_count("TRUE", 1)?;
    client.fails_with(&["trash", "restore", "notes"], "not in the trash")?;
    Ok(())
}

#[test]
fn a_clock_that_was_a_year_ahead_hides_no_row_after_its_correction() -> Result<()> {
    skip_without_crash_points!();
    let mut server = Server::start()?;
    let client = server.client().clone();
    let table = "identifier: member\n---\nidentifier: device\n---\n\
                 table: visits\nkind: events\nidentifiers: {member: member, device: device}\n\
                 time: at\nevent: action\ncolumns: {amount: int, note: text}\nmax_age: 90d\n";
    server.apply(table)?;
    load(&server, "visits", VISITS, &[visit("ann", "", 20, 1)])?;
    let visitors = "EXISTS (SELECT 1 FROM visits)";
    let sum = "aggregate: {table: visits, function: sum, column: amount, days: 30}";
    let early = format!("tag: early\nlive: true\n{sum}\n");
    server.apply(&early)?;

    let year_us = 365 * tagma_core::time::MICROS_PER_DAY;
    server.relaunch(Some(&format!("clock.ahead=return({year_us})")))?;
    server.wait_ready()?;
    client.wait_for_count(visitors, 0)?;
    client.until_done(&["tag", "run"])?;
    kill_and_restart(&mut server)?;
    client.wait_for_count(visitors, 1)?;
    client.wait_for_count("early > 0", 1)?;

    let report = load(&server, "visits", VISITS, &[visit("bob", "", 1, 2)])?;
    ensure!(report["expired_before"].is_null(), "{report}");
    let tags = format!("tag: spent\n{sum}\n---\ntag: spent_live\nlive: true\n{sum}\n");
    server.apply(&tags)?;
    client.until_done(&["tag", "run"])?;
    for _ in 0..2 {
        let total = client.rows("SELECT sum(amount) AS total FROM visits")?;
        assert_eq!(total, json!([{"total": 3}]));
        assert_eq!(client.count(visitors)?, 2);
        assert_eq!(client.count("spent > 0 AND spent_live > 0")?, 2);
        kill_and_restart(&mut server)?;
    }
    Ok(())
}

#[test]
fn merges_during_deletions_and_restores_lose_no_row() -> Result<()> {
    const PAIRS: u64 = 12;
    let mut server = start_with_grace()?;
    let client = server.client().clone();
    let notes = Vec::from_iter((0..2 * PAIRS).map(|n| format!("m{n},{n},")));
    create_notes(&server, &notes)?;
    thread::scope(|scope| {
        let merges = scope.spawn(|| {
            for n in 0..PAIRS {
                let other = n + PAIRS;
                client.run(&format!("identity merge member:m{n} member:m{other}"))?;
            }
            anyhow::Ok(())
        });
        while !merges.is_finished() {
            client.run("table delete notes")?;
            client.run("trash restore notes")?;
        }
        merges.join().map_err(|_| anyhow!("the merges panicked"))?
    })?;
    let all = Value::from_iter((0..2 * PAIRS).map(|n| json!({"number": n})));
    for _ in 0..2 {
        client.wait_for_count("(SELECT count(*) FROM notes) = 2", PAIRS)?;
        assert_eq!(numbers(&client)?, all);
        kill_and_restart(&mut server)?;
    }
    Ok(())
}
