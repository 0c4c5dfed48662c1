//! A person's export and erasure reach the expired rows and the deleted child tables in the trash.

use anyhow::{Result, ensure};
use serde_json::{Value, json};
use tagma_tests::harness::{Client, Server};

use super::{
    decode::marker,
    max_age::{VISITS, load, start_with_grace, visit, wait_for_removal},
};

const SHOP: &str = "table: orders
kind: keyed
identifiers: {member: member}
key: [order_id]
key_scope: table
columns: {order_id: int}
---
table: items
key: [item_id]
parent: {table: orders, on: {order_id: order_id}}
columns: {item_id: int, order_id: int, note: text}
";

fn export(client: &Client, member: &str) -> Result<Value> {
    client.run(&format!("privacy export member:{member}"))
}

fn export_has(client: &Client, member: &str, label: &str) -> Result<bool> {
    Ok(export(client, member)?.to_string().contains(&marker(label)))
}

/// The amounts of a member's exported visits, newest first.
fn exported_amounts(client: &Client, member: &str) -> Result<Value> {
    let exported = export(client, member)?;
    let rows = exported["tables"]["visits"].as_array();
    let amounts = rows.into_iter().flatten().map(|row| row["amount"].clone());
    Ok(amounts.collect())
}

fn load_orders(server: &Server, rows: &[&str]) -> Result<Value> {
    load(server, "orders", "member,order_id", &[rows.join("\n")])
}

#[test]
fn an_export_has_expired_rows_until_they_leave_the_trash() -> Result<()> {
    let server = start_with_grace()?;
    let client = server.client();
    let visits = [
        visit("ann", "", 200, 1),
        visit("ann", "", 20, 2),
        visit("ann", "", 1, 4),
    ];
    load(&server, "visits", VISITS, &visits)?;
    client.run("max-age table visits 90d --yes")?;
    assert_eq!(exported_amounts(client, "ann")?, json!(["4", "2", "1"]));
    client.run("trash purge visits")?;
    client.run("max-age table visits 4d --yes")?;
    assert_eq!(exported_amounts(client, "ann")?, json!(["4", "2"]));
    let profile = client.run("profile member:ann")?.to_string();
    assert_eq!(profile.matches(&marker("new")).count(), 1, "{profile}");
    client.run("trash purge visits")?;
    assert_eq!(exported_amounts(client, "ann")?, json!(["4"]));
    Ok(())
}

#[test]
fn a_dead_letter_in_its_grace_period_is_exported_and_erased() -> Result<()> {
    let server = start_with_grace()?;
    let client = server.client();
    let rejected = format!("ann,,never,buy,1,{}", marker("letter"));
    let visits = [visit("ann", "", 1, 1), rejected];
    load(&server, "visits", VISITS, &visits)?;
    // This row has no time and arrives later, so the dead letter has expired when it has.
    load(&server, "cards", "device,note", &["d,card".to_owned()])?;
    client.run("max-age table cards 1s --yes")?;
    client.wait_for_count("EXISTS (SELECT 1 FROM cards)", 0)?;
    client.run("max-age table visits 1s --yes")?;
    assert!(export_has(client, "ann", "letter")?);
    client.run("privacy erase member:ann --suppress none --yes")?;
    client.run("max-age table visits off")?;
    let letters = client.run("dead-letter list")?.to_string();
    ensure!(!letters.contains(&marker("letter")), "{letters}");
    Ok(())
}

#[test]
fn deleted_lines_are_exported_and_erased_with_the_new_owner_of_their_order() -> Result<()> {
    let server = start_with_grace()?;
    let client = server.client();
    server.apply(SHOP)?;
    load_orders(&server, &["ann,1", "ann,2", "ann,3", "ann,4"])?;
    let items = [
        format!("1,1,{}", marker("erased")),
        format!("2,2,{}", marker("erased")),
        format!("3,3,{}", marker("kept")),
        format!("4,4,{}", marker("kept")),
    ];
    load(&server, "items", "item_id,order_id,note", &items)?;
    client.run("table delete items")?;
    load_orders(&server, &["bob,1", "cat,2", "bob,3"])?;
    let exported_items = |member: &str| {
        let tables = export(client, member)?["tables"].take();
        let tables = tables.as_object().into_iter().flatten();
        let items = tables.filter(|(name, _)| name.starts_with("items_deleted_at_"));
        let items = items.filter_map(|(_, rows)| rows.as_array()).flatten();
        let mut ids = Vec::from_iter(items.map(|row| row["item_id"].to_string()));
        ids.sort();
        anyhow::Ok(ids.concat().replace('"', ""))
    };
    assert_eq!(exported_items("bob")?, "13");
    assert_eq!(exported_items("ann")?, "4");
    // The line of this order stays, because the order has left the erased person.
    load_orders(&server, &["dan,3"])?;
    client.run("privacy erase member:bob --suppress none --yes")?;

    // The parent is in the trash too, and another table has its name.
    let orders = client.run("table delete orders")?;
    let successor = SHOP.split("---").next().unwrap_or_default();
    server.apply(successor)?;
    load_orders(&server, &["dan,2", "cat,4"])?;
    client.run("privacy erase member:cat --yes")?;
    assert!(!export_has(client, "ann", "erased")?);
    assert!(export_has(client, "ann", "kept")?);
    client.run("privacy purge --wait")?;
    wait_for_removal(&server, "erased", "kept")?;

    client.run("table delete orders")?;
    let index = &orders["index"];
    client.run(&format!("trash restore orders --index {index}"))?;
    client.run("trash restore items")?;
    let found = client.ask(&["sql", "SELECT item_id FROM items ORDER BY item_id"])?;
    assert_eq!(found["rows"], json!([{"item_id": 3}, {"item_id": 4}]));
    Ok(())
}
