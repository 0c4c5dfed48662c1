//! Rules that are tightened and loosened, by hand.

use anyhow::{Result, ensure};
use serde_json::json;

use super::preview::{FREE, change, start};
use crate::undo::sight::look;

const HEADING: &str = "phone,card,mail,amount,code\n";

#[test]
fn a_limit_that_is_tightened_splits_and_one_that_is_loosened_merges() -> Result<()> {
    let mut server = start(&["--shards", "3", "--flush-rows", "20"], FREE)?;
    let (client, folder) = (server.client().clone(), server.folder().to_owned());
    // Ten households: two cards that share a mail each. And ten people of their own.
    let rows = (0..20).map(|n| format!(",c{n},m{},{n},r1\n", n / 2));
    let own = (20..30).map(|n| format!("p{n},c{n},,{n},r1\n"));
    let text = format!("{HEADING}{}", rows.chain(own).collect::<String>());
    server.load("orders", "orders.csv", &text)?;
    ensure!(client.count("TRUE")? == 20);
    let before = look(&client, &folder)?;

    let done = change(&client, &folder, ["", "unique: true", ""])?;
    let expected = json!([0, 10, 10, 10, 10, 0]);
    let names = ["merged", "split", "created", "changed", "unchanged", "kept"];
    let counts = names.map(|name| done[format!("people_{name}")].clone());
    ensure!(json!(counts) == expected, "{done}");
    ensure!(client.count("TRUE")? == 30);
    // The mail stays with who had it first.
    let first = client.ask(&["identity", "resolve", "card:c4"])?;
    ensure!(
        first["identifiers"].as_array().map_or(0, Vec::len) == 2,
        "{first}"
    );
    let other = client.ask(&["identity", "resolve", "card:c5"])?;
    ensure!(
        other["identifiers"].as_array().map_or(0, Vec::len) == 1,
        "{other}"
    );
    server.process().kill()?;
    server.restart()?;

    let done = change(&client, &folder, ["", "limit: {per_person: 2}", ""])?;
    ensure!(
        done["people_merged"] == 10 && done["people_split"] == 0,
        "{done}"
    );
    ensure!(look(&client, &folder)? == before);
    Ok(())
}

#[test]
fn a_value_that_is_blocked_holds_nobody_together_any_more() -> Result<()> {
    let server = start(&["--shards", "2"], FREE)?;
    let (client, folder) = (server.client(), server.folder());
    let rows: String = (0..8).map(|n| format!("shop,c{n},,{n},r1\n")).collect();
    server.load("orders", "orders.csv", &format!("{HEADING}{rows}"))?;
    ensure!(client.count("TRUE")? == 1);
    let before = look(client, folder)?;
    for said in ["blocked: [shop]", "blocked_patterns: ['sh.*']"] {
        let done = change(client, folder, [said, "", ""])?;
        ensure!(
            done["people_split"] == 1 && client.count("TRUE")? == 8,
            "{done}"
        );
        client.fails_as(&["identity", "resolve", "phone:shop"], "invalid")?;
        change(client, folder, FREE)?;
        ensure!(look(client, folder)? == before, "{said}");
    }
    Ok(())
}

#[test]
fn how_a_type_is_normalised_cannot_change_and_the_plan_says_so() -> Result<()> {
    let server = start(&["--shards", "1"], FREE)?;
    let path = server.file(
        "lower.yaml",
        "identifier: mail\nnormalize: email\npriority: 3\n",
    )?;
    for verb in ["plan", "apply"] {
        let refused = server.client().refused(&[verb, "-f", &path])?;
        ensure!(refused.kind == "conflict", "{verb}: {refused:?}");
        ensure!(
            refused.message.contains("declare a new identifier type"),
            "{refused:?}"
        );
    }
    Ok(())
}
