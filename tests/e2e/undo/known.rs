//! What `tagma load undo` says, and what it refuses.

use anyhow::{Context, Result, ensure};
use serde_json::Value;
use tagma_tests::harness::{Client, Server};

use super::files::DEFINITIONS;
use super::sight::look;

/// People, each known by a phone and a card.
const PEOPLE: u32 = 300;

#[test]
fn a_file_with_a_wrong_identifier_column_is_taken_back() -> Result<()> {
    let mut server = Server::start_with(&["--shards", "3", "--flush-rows", "100"])?;
    let (client, folder) = (server.client().clone(), server.folder().to_owned());
    let ask = |arguments: &[&str]| client.ask(arguments);
    let heading = "phone,card,mail,amount,code\n";
    server.apply(DEFINITIONS)?;
    let right = (0..PEOPLE).map(|n| format!("p{n},c{n},,{n},r1\n"));
    let right = server.file(
        "right.csv",
        &format!("{heading}{}", right.collect::<String>()),
    )?;
    ask(&["load", &right, "--table", "orders"])?;
    let before = look(&client, &folder)?;
    let index = ask(&["count", "TRUE"])?["index"].clone();

    // The card of the shop, not of the customer: ten people each become one. The last row is
    // nobody's.
    let wrong = (0..PEOPLE).map(|n| format!("p{n},shop{},,1,r1\n", n / 10));
    let wrong = format!(
        "{heading}{}p{PEOPLE},,,1,r1\n,,,1,r1\n",
        wrong.collect::<String>()
    );
    let wrong = server.file("wrong.csv", &wrong)?;
    let loaded = ask(&["load", &wrong, "--table", "orders"])?;
    ensure!(
        client.count("TRUE")? == u64::from(PEOPLE / 10 + 1),
        "{loaded}"
    );
    let id = id_of(&ask(&["load", "list"])?)?;
    let undone = ask(&["load", "undo", &id])?;
    let expected = [
        ("already_undone", false.into()),
        ("rows", (PEOPLE + 1).into()),
        ("rejected", 1.into()),
        ("people_gone", 1.into()),
        ("people_parted", (PEOPLE - PEOPLE / 10).into()),
        ("identifiers", (PEOPLE / 10 + 1).into()),
        ("people_kept", 0.into()),
    ];
    for (name, value) in expected {
        let value: Value = value;
        ensure!(undone[name] == value, "{name} is not {value}: {undone}");
    }
    ensure!(look(&client, &folder)? == before);
    ensure!(client.count_at("TRUE", index.as_u64().context("no index")?)? == u64::from(PEOPLE));

    told(&client, &id, &undone)?;

    // It is another load now, and people are one again.
    let anew = ask(&["load", &wrong, "--table", "orders"])?;
    ensure!(anew["loads"][0]["already_loaded"] == false, "{anew}");
    ensure!(client.count("TRUE")? == u64::from(PEOPLE / 10 + 1));
    server.process().kill()?;
    server.restart()?;
    let id = id_of(&ask(&["load", "list"])?)?;
    ask(&["load", "undo", &id])?;
    ensure!(look(&client, &folder)? == before);
    Ok(())
}

/// What is said of a load that is undone, and of one that there is not.
fn told(client: &Client, id: &str, undone: &Value) -> Result<()> {
    let listed = client.ask(&["load", "list"])?;
    ensure!(
        listed["loads"][0]["undone_index"] == undone["index"],
        "{listed}"
    );
    let again = client.ask(&["load", "undo", id])?;
    ensure!(again["already_undone"] == true, "{again}");
    ensure!(again["index"] == undone["index"], "{again}");
    let why = client.ask(&["identity", "explain", "phone:p7"])?;
    ensure!(
        why["identifiers"].as_array().map_or(0, Vec::len) == 2,
        "{why}"
    );
    let merges = why["merges"].as_array().context("no merges")?;
    ensure!(
        merges.iter().all(|merge| merge["undone_index"].is_u64()),
        "{why}"
    );
    client.fails_as(&["load", "undo", "99"], "not_found")?;
    Ok(())
}

fn id_of(listed: &Value) -> Result<String> {
    let id = listed["loads"][0]["id"].as_u64();
    Ok(id.context("no ID")?.to_string())
}
