//! The job that moves child rows: a new leader finishes its work, and an erasure loses no line.

use anyhow::{Context, Result, ensure};
use serde_json::{Value, json};
use tagma_store::CRASH_POINTS;
use tagma_tests::harness::{Client, Server, wait_until};

const DEFINITIONS: &str = "identifier: member
normalize: none
---
table: orders
kind: keyed
key: [order_id]
key_scope: table
identifiers: {member: member}
columns: {order_id: int, buyer: text}
---
table: items
key: [item_id]
parent: {table: orders, on: {order_id: order_id}}
columns: {item_id: int, order_id: int}
---
table: visits
kind: events
time: at
identifiers: {member: member}
columns: {at: timestamp}
";

/// Items 1 and 2 are of order 1, item 3 is of order 2, and item 4 of order 3.
const ITEMS: &str = "item_id,order_id\n1,1\n2,1\n3,2\n4,3\n";

/// A file of orders, each with its number and its buyer.
fn orders(server: &Server, name: &str, orders: &[(u32, &str)]) -> Result<String> {
    let mut text = "order_id,member,buyer\n".to_owned();
    for (order, buyer) in orders {
        text += &format!("{order},{buyer},{buyer}\n");
    }
    server.file(name, &text)
}

fn start() -> Result<Server> {
    let server = Server::start_with(&["--shards", "2"])?;
    server.apply(DEFINITIONS)?;
    Ok(server)
}

/// Each visible item, with the buyer among whose rows it is stored.
fn owners(client: &Client) -> Result<String> {
    let sql = "SELECT i.item_id, o.buyer FROM items i \
               LEFT JOIN (SELECT DISTINCT oneid, buyer FROM orders) o ON o.oneid = i.oneid \
               ORDER BY i.item_id";
    let answer = client.ask(&["sql", sql])?;
    let rows = answer["rows"].as_array().context("no rows")?;
    let owner = |row: &Value| {
        format!(
            "{}:{}",
            row["item_id"],
            row["buyer"].as_str().unwrap_or("?")
        )
    };
    Ok(Vec::from_iter(rows.iter().map(owner)).join(" "))
}

#[test]
fn a_new_leader_places_the_children_that_its_predecessor_left() -> Result<()> {
    skip_without_crash_points!();
    let mut server = start()?;
    let first = orders(&server, "first.csv", &[(1, "ann")])?;
    server
        .client()
        .ask(&["load", &first, "--table", "orders"])?;
    let items = server.file("items.csv", ITEMS)?;
    let second = orders(&server, "second.csv", &[(2, "bob")])?;
    let third = orders(&server, "third.csv", &[(1, "bob"), (3, "cat")])?;
    let mut points = Vec::new();
    let mut step = |server: &mut Server, point: &'static str, command: &[&str], expected: &str| {
        points.push(point);
        server.crash_during(point, command)?;
        // No request waits for the job.
        wait_until(&format!("the children are placed after {point}"), || {
            let found = owners(server.client())?;
            Ok(if found == expected {
                Ok(())
            } else {
                Err(found)
            })
        })?;
        server.client().ask(command)?;
        assert_eq!(owners(server.client())?, expected, "{point}");
        anyhow::Ok(())
    };
    let load = ["load", &items, "--table", "items"];
    step(&mut server, "children.after_hints", &load, "1:ann 2:ann")?;
    let load = ["load", &second, "--table", "orders"];
    step(
        &mut server,
        "children.after_scan",
        &load,
        "1:ann 2:ann 3:bob",
    )?;
    let load = ["load", &third, "--table", "orders"];
    step(
        &mut server,
        "children.after_copy",
        &load,
        "1:bob 2:bob 3:bob 4:cat",
    )?;
    let listed = server.client().ask(&["load", "list"])?;
    let id = listed["loads"][0]["id"].as_u64().context("no ID")?;
    // Cat is removed, which makes the key map's origins outdated.
    let undo = ["load", "undo", &id.to_string()];
    step(
        &mut server,
        "children.after_refresh",
        &undo,
        "1:ann 2:ann 3:bob",
    )?;
    for point in CRASH_POINTS
        .iter()
        .filter(|name| name.starts_with("children."))
    {
        ensure!(points.contains(point), "{point} was not tested");
    }
    // The item of the undone order has waited.
    let fourth = orders(&server, "fourth.csv", &[(3, "dan")])?;
    server
        .client()
        .ask(&["load", &fourth, "--table", "orders"])?;
    assert_eq!(owners(server.client())?, "1:ann 2:ann 3:bob 4:dan");
    Ok(())
}

#[test]
fn a_purge_keeps_the_children_that_were_moving_to_another_person() -> Result<()> {
    skip_without_crash_points!();
    let mut server = start()?;
    let client = server.client().clone();
    let first = orders(&server, "first.csv", &[(1, "ann"), (2, "ann")])?;
    client.ask(&["load", &first, "--table", "orders"])?;
    server.load("items", "items.csv", ITEMS)?;
    server.process().stop()?;
    server.relaunch(Some("job.fails=return(children)"))?;
    server.wait_ready()?;
    // A load of an unrelated table does not wait for the job.
    server.load(
        "visits",
        "visits.csv",
        "member,at\nbob,2025-01-10T08:00:00Z\n",
    )?;
    // This load waits for the job, so it is ended once its row is there.
    let moved = orders(&server, "moved.csv", &[(1, "bob")])?;
    let ended = client.try_ask(&["load", &moved, "--table", "orders"], || {
        let found = client.ask(&["sql", "SELECT order_id FROM orders WHERE buyer = 'bob'"])?;
        Ok(found["rows"] == json!([{"order_id": 1}]))
    })?;
    assert_eq!(ended, None);
    assert_eq!(owners(&client)?, "1:ann 2:ann 3:ann");
    let by_key = "SELECT i.item_id FROM items i JOIN orders o ON i.order_id = o.order_id \
                  WHERE o.buyer = 'bob' ORDER BY 1";
    let joined = client.ask(&["sql", by_key])?;
    assert_eq!(joined["rows"], json!([{"item_id": 1}, {"item_id": 2}]));
    client.ask(&["privacy", "erase", "member:ann", "--yes"])?;
    client.ask(&["privacy", "purge"])?;
    server.restart()?;
    client.ask(&["privacy", "purge", "--wait"])?;
    assert_eq!(owners(&client)?, "1:bob 2:bob");

    // A dump brings back no item of Ann's order, also not for a later order with that number.
    server.load("items", "dump.csv", &format!("{ITEMS}5,2\n6,1\n"))?;
    let later = orders(&server, "later.csv", &[(2, "cat"), (3, "cat")])?;
    client.ask(&["load", &later, "--table", "orders"])?;
    assert_eq!(owners(&client)?, "1:bob 2:bob 4:cat 6:bob");

    let exported = client.ask(&["privacy", "export", "member:cat"])?;
    let expected = json!([{"item_id": "4", "order_id": "3"}]);
    assert_eq!(exported["tables"]["items"], expected);
    Ok(())
}

const PARENT: &str = "identifier: member
priority: 1
---
identifier: device
priority: 2
---
table: orders
kind: keyed
key: [order_id]
key_scope: table
identifiers: {member: member, device: device}
columns: {order_id: int, buyer: text}
";

const CHILD: &str = "table: items
key: [item_id]
parent: {table: orders, on: {order_id: order_id}}
columns: {item_id: int, order_id: int}
";

/// Order 2 names the device that links Bob to Ann.
const LINKED_ORDERS: &str =
    "order_id,member,device,buyer\n1,ann,till,ann\n2,bob,till,bob\n3,cat,pad,cat\n";

const BLOCKED_TILL: &str = "identifier: device\npriority: 2\nblocked: [till]\n";

#[test]
fn children_follow_their_parents_through_a_re_resolution_and_a_restart() -> Result<()> {
    let mut server = Server::start_with(&["--shards", "2"])?;
    server.apply(PARENT)?;
    server.load("orders", "rows.csv", LINKED_ORDERS)?;
    // The parent's key map has no places yet, so it is read again.
    server.apply(CHILD)?;
    server.load("items", "rows.csv", ITEMS)?;
    assert_eq!(server.client().count("TRUE")?, 2);

    server.apply(BLOCKED_TILL)?;
    server.client().ask(&["identity", "re-resolve"])?;
    assert_eq!(server.client().count("TRUE")?, 3);
    assert_eq!(owners(server.client())?, "1:ann 2:ann 3:bob 4:cat");
    server.load("items", "rows.csv", "item_id,order_id\n5,2\n")?;
    assert_eq!(owners(server.client())?, "1:ann 2:ann 3:bob 4:cat 5:bob");

    server.process().stop()?;
    server.restart()?;
    server.load("items", "rows.csv", "item_id,order_id\n6,2\n7,1\n")?;
    assert_eq!(
        owners(server.client())?,
        "1:ann 2:ann 3:bob 4:cat 5:bob 6:bob 7:ann"
    );
    Ok(())
}

#[test]
fn the_first_children_get_the_places_that_a_re_resolution_gave_their_parents() -> Result<()> {
    let server = Server::start_with(&["--shards", "2"])?;
    let client = server.client();
    server.apply(&format!("{PARENT}---\n{CHILD}"))?;
    server.load("orders", "rows.csv", LINKED_ORDERS)?;
    server.apply(BLOCKED_TILL)?;
    client.ask(&["identity", "re-resolve"])?;
    // Bob's order was Ann's until now.
    client.ask(&["privacy", "erase", "member:ann", "--yes"])?;
    let loaded = server.load("items", "rows.csv", ITEMS)?;
    assert_eq!(loaded["loads"][0]["suppressed"], 2);
    assert_eq!(owners(client)?, "3:bob 4:cat");
    Ok(())
}
