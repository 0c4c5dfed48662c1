//! What becomes of letters when their table has changed, and of their load.

use std::fs;

use anyhow::{Context, Result, ensure};
use serde_json::Value;
use tagma_tests::harness::{Client, Server};

use super::{NARROW, WIDE, letters};

/// Rows and letters that a replay tells.
fn replay(client: &Client, flags: &[&str]) -> Result<(Value, Value)> {
    let done = client.ask(&[&["dead-letter", "replay"], flags].concat())?;
    Ok((done["rows"].clone(), done["staying"].clone()))
}

fn reasons(client: &Client) -> Result<Vec<String>> {
    let letters = letters(client, &["--table", "orders"])?;
    let reason = |letter: &Value| letter["reason"].as_str().map(str::to_owned);
    let reasons: Option<Vec<String>> = letters.iter().map(reason).collect();
    reasons.context("a letter without reason")
}

#[test]
fn letters_go_to_their_table_once_it_takes_them() -> Result<()> {
    let mut server = Server::start_with(&["--shards", "2", "--flush-rows", "3"])?;
    server.apply(NARROW)?;
    let client = server.client().clone();
    let rows = "phone,amount\np1,10\np2,2.50\np3,a lot\n,5\np4,1,2\np5,\n";
    let file = server.file("a.csv", rows)?;
    client.load_even_if_rejected(&["load", &file, "--table", "orders"])?;
    let before = reasons(&client)?;
    ensure!(before.len() == 4, "{before:?}");
    ensure!(replay(&client, &[])? == (0.into(), 4.into()));
    ensure!(
        reasons(&client)? == before,
        "by the same rules for the same reasons"
    );

    server.apply(WIDE)?;
    let index = client.ask(&["count", "TRUE"])?["index"].to_string();
    ensure!(replay(&client, &["--reason", "NOT FINITE"])? == (0.into(), 0.into()));
    ensure!(replay(&client, &["--table", "members"])? == (0.into(), 0.into()));
    let filter = ["--load", "1", "--reason", "NOT A 64-BIT INTEGER"];
    ensure!(replay(&client, &filter)? == (1.into(), 1.into()));
    for _ in 0..2 {
        let after = reasons(&client)?;
        ensure!(after.len() == 3, "{after:?}");
        ensure!(
            after[0].contains("`a lot` is not a decimal number"),
            "{after:?}"
        );
        ensure!(after[1..] == before[2..], "{after:?}");
        ensure!(replay(&client, &[])? == (0.into(), 3.into()));
        server.process().kill()?;
        server.restart()?;
    }
    let then = letters(&client, &["--at", &index])?;
    ensure!(
        then.len() == 4,
        "an earlier index stays as it was: {then:?}"
    );
    client.ask(&["tag", "run"])?;
    ensure!(client.count("orders = 1")? == 3 && client.count("TRUE")? == 3);
    of_their_load(&client, &file)
}

#[test]
fn a_chinese_row_of_another_encoding_is_replayed_and_no_other_is_guessed_at() -> Result<()> {
    let server = Server::start_with(&["--shards", "2"])?;
    let client = server.client();
    let mut rows = "phone,city\np1,北京\np2,杭州\np3,南京\np4,a\np5,b\n"
        .as_bytes()
        .to_vec();
    // 上海 in GB18030, and Zürich in Latin-1, which is valid GB18030, too.
    rows.extend_from_slice(b"p6,\xc9\xcf\xba\xa3\np7,Z\xfcrich\n");
    let file = server.folder().join("cities.csv");
    fs::write(&file, rows)?;
    let table = "table: cities\nkind: events\nidentifiers: {phone: phone}\ncolumns: {city: text}";
    server.apply(&format!(
        "identifier: phone\nnormalize: trim\n---\n{table}\n"
    ))?;
    client.load_even_if_rejected(&["load", &file.to_string_lossy(), "--table", "cities"])?;
    ensure!(client.count("TRUE")? == 5);
    ensure!(replay(client, &[])? == (1.into(), 1.into()));
    ensure!(client.count("EXISTS (SELECT 1 FROM cities WHERE city = '上海')")? == 1);
    ensure!(client.count("TRUE")? == 6);
    Ok(())
}

/// Whose rows they are, until the load is undone.
fn of_their_load(client: &Client, file: &str) -> Result<()> {
    let why = client.ask(&["identity", "explain", "phone:p2"])?;
    let told = &why["identifiers"][0];
    ensure!(told["source_row"] == 2 && told["source"] == file, "{why}");
    let again = client.ask(&["load", file, "--table", "orders"])?;
    let load = &again["loads"][0];
    ensure!(load["already_loaded"] == true, "{again}");
    ensure!(load["rows"] == 3 && load["rejected"] == 3, "{again}");
    let undone = client.ask(&["load", "undo", "1"])?;
    ensure!(
        undone["rows"] == 3 && undone["people_gone"] == 3,
        "{undone}"
    );
    ensure!(client.count("TRUE")? == 0);
    ensure!(reasons(client)?.is_empty());
    ensure!(replay(client, &[])? == (0.into(), 0.into()));
    Ok(())
}

#[test]
fn a_row_keeps_its_place_in_the_order_of_arrival() -> Result<()> {
    let server = Server::start()?;
    server.apply(NARROW)?;
    let client = server.client();
    for (name, rows) in [
        ("first.csv", "phone,level\np1,1.5\np2,2.5\np3,3\n"),
        ("second.csv", "phone,level\np1,2\n"),
    ] {
        let file = server.file(name, rows)?;
        client.load_even_if_rejected(&["load", &file, "--table", "members"])?;
    }
    server.apply(WIDE)?;
    ensure!(replay(client, &[])? == (2.into(), 0.into()));
    client.ask(&["tag", "run"])?;
    ensure!(client.count("level = 2")? == 1, "what came later counts");
    ensure!(client.count("level = 2.5")? == 1 && client.count("TRUE")? == 3);
    Ok(())
}
