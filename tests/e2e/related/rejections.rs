//! `tagma apply` rejects a wrong relation at its line, wherever the other tables are defined.

use anyhow::{Context, Result, ensure};

use super::shop::{ITEMS, ORDERS, Shop, TABLES, expect_no_text};

/// Its keys are unique only within a person.
const CARTS: &str = "
table: carts
kind: keyed
key: [cart_id]
time: at
identifiers: {member: member}
columns: {cart_id: int, at: date}
";

/// A part of each error, and a document in which `# wrong` marks the error's line.
const MISTAKES: [(&str, &str); 9] = [
    (
        "`carts` cannot be a parent without a unique key",
        "table: notes
key: [id]
parent: {table: carts, on: {cart_id: cart_id}} # wrong
columns: {id: int, cart_id: int}",
    ),
    (
        "only one level is supported",
        "table: notes
key: [id]
parent: {table: items, on: {item_id: item_id}} # wrong
columns: {id: int, item_id: int}",
    ),
    (
        "form a cycle",
        "table: notes
key: [id]
parent: {table: replies, on: {reply: id}} # wrong
columns: {id: int, reply: int}
---
table: replies
key: [id]
parent: {table: notes, on: {note: id}}
columns: {id: int, note: int}",
    ),
    (
        "of the same type for each key column of `orders`",
        "table: notes
key: [id]
parent: {table: orders, on: {order_id: order_id}} # wrong
columns: {id: int, order_id: text}",
    ),
    (
        "a child table cannot have `identifiers`",
        "table: notes
key: [id]
parent: {table: orders, on: {order_id: order_id}}
identifiers: {member: member} # wrong
columns: {id: int, order_id: int}",
    ),
    (
        "can have `guests`",
        "table: notes
kind: attributes
identifiers: {member: member}
guests: {by: id} # wrong
columns: {id: int}",
    ),
    (
        "use `lines.amount`",
        "business_event: purchase
sources:
  - table: orders
    amount: total # wrong
    lines: {table: items, amount: price}",
    ),
    (
        "`items` is not a child of `carts`",
        "business_event: purchase
sources:
  - table: carts
    occurrence: cart_id
    lines: {table: items, amount: price} # wrong",
    ),
    (
        "cannot yield to `web`",
        "business_event: purchase
sources:
  - table: orders
    occurrence: order_id
    yields_to: web # wrong",
    ),
];

/// Applies each mistake in a file that starts with `prefix`.
fn check_mistakes(shop: &Shop, prefix: &str) -> Result<()> {
    for (part, document) in MISTAKES {
        let text = format!("{prefix}{document}\n");
        let position = text.lines().position(|line| line.ends_with("# wrong"));
        let place = format!("wrong.yaml:{}:", position.context("no mark")? + 1);
        let file = shop.file("wrong.yaml", &text)?;
        let error = shop.client.refused(&["apply", "-f", &file])?;
        let mut faults = error.message.lines();
        let is_reported = faults.any(|fault| fault.contains(&place) && fault.contains(part));
        ensure!(
            error.kind == "invalid" && is_reported,
            "{place} {part}: {error:?}"
        );
    }
    Ok(())
}

#[test]
fn a_wrong_relation_to_a_table_of_the_same_file_is_rejected_at_its_line() -> Result<()> {
    let shop = Shop::empty()?;
    check_mistakes(&shop, &format!("{TABLES}---{CARTS}---\n"))?;
    expect_no_text(&shop.run("table list")?, "carts")
}

#[test]
fn a_wrong_relation_to_a_table_of_the_catalog_is_rejected_at_its_line() -> Result<()> {
    let shop = Shop::start(&[TABLES, CARTS])?;
    check_mistakes(&shop, "")?;
    expect_no_text(&shop.run("table list")?, "notes")
}

#[test]
fn a_parent_and_its_child_cannot_be_separated() -> Result<()> {
    let shop = Shop::start(&[TABLES])?;
    shop.load_orders(ORDERS)?;
    shop.load_items(ITEMS)?;
    let parent = "parent: {table: orders, on: {order_id: order_id}}";
    let own_person = "kind: keyed\nkey_scope: table\nidentifiers: {member: member}";
    let file = shop.file("changed.yaml", &TABLES.replace(parent, own_person))?;
    shop.client.fails_with(
        &["apply", "-f", &file],
        "cannot be added, changed or removed",
    )?;
    assert_eq!(shop.items()?, "1, 2, 3, 4, 5");
    Ok(())
}
