//! Documents of child tables and of tables with guests.

use super::*;
use crate::schema::{ColumnType, ParentLink, TableKind, TableSchema};

/// A parent table's document of seven lines, followed by the separator `---`.
const ORDERS: &str = "table: orders
kind: keyed
key: [shop, number]
key_scope: table
time: at
identifiers: {member: customer}
columns: {shop: text, number: int, at: date, products: text, note: text}
---
";

/// A child of `orders` whose `parent` is on line 11.
fn items(parent: &str, rest: &str) -> String {
    format!("{ORDERS}table: items\nkey: [item]\nparent: {{{parent}}}\n{rest}")
}

fn last_table(text: &str) -> TableSchema {
    match parse_documents(text, "a.yaml").expect("valid").pop() {
        Some(Document::Table(table)) => table,
        other => panic!("{other:?} is not a table"),
    }
}

fn columns(table: &TableSchema) -> Vec<&str> {
    table.columns.iter().map(|one| one.name.as_str()).collect()
}

/// The line and the message ID of each fault.
fn faults(text: &str) -> Vec<String> {
    let error = parse_documents(text, "a.yaml").expect_err("invalid");
    let describe = |fault: Fault| {
        let diagnostic = fault.diagnostic.expect("a message ID");
        format!("{} {}", fault.line, diagnostic.id)
    };
    error.faults.into_iter().map(describe).collect()
}

#[test]
fn a_child_lists_its_parents_key_in_order_and_takes_its_time() {
    let text = items("table: orders, on: {purchase: number, store: shop}", "");
    let child = last_table(&text);
    let key = child.parent_key().expect("a stored child");
    assert_eq!([key[0].as_str(), key[1].as_str()], ["store", "purchase"]);
    assert!(child.has_table_keys());
    assert_eq!(
        columns(&child),
        ["purchase", "store", "item", "_parent_time", "_arrival"]
    );
    assert_eq!(child.columns[0].column_type, ColumnType::Int);
    assert_eq!(child.time_type(), Some(ColumnType::Date));
}

#[test]
fn an_array_table_has_its_parents_time_and_key() {
    let array = "table: products\nparent: {table: orders, array: products}\ncolumns: {sku: text}";
    let table = last_table(&format!("{ORDERS}{array}"));
    assert_eq!(table.kind, TableKind::Events);
    assert_eq!(columns(&table), ["at", "shop", "number", "position", "sku"]);
    let link = &table.parent.as_ref().expect("a child").link;
    std::assert_matches!(link, ParentLink::Array(array) if array.as_str() == "products");
    let stored = table.stored_tables();
    assert_eq!(columns(stored[0]), ["shop", "number", "at", "products"]);
    let mut again = table.clone();
    again.inherit_from(&last_table(ORDERS.trim_end_matches("---\n")));
    assert_eq!(again, table);
}

#[test]
fn children_and_guests_read_back_from_their_documents() {
    let documents = [
        "table: items\nkey: [item]\nparent: {table: orders, on: {purchase: number, store: shop}}",
        "table: products\nparent: {table: orders, array: products}\ncolumns: {sku: text}",
        "table: till\nkind: events\nidentifiers: {a: b}\ncolumns: {n: int}\nguests: {by: n}",
    ];
    for document in documents {
        let table = last_table(&format!("{ORDERS}{document}"));
        let written = table.to_document().to_yaml();
        assert_eq!(last_table(&format!("{ORDERS}{written}")), table);
    }
}

#[test]
fn a_parent_without_a_unique_key_is_rejected_at_its_line() {
    let text = items("table: orders, on: [store, purchase]", "");
    let text = text.replace("key_scope: table", "key_scope: person");
    assert_eq!(faults(&text), ["11 parent_needs_unique_key"]);
}

#[test]
fn a_second_level_is_rejected_at_its_line() {
    let notes = "---\ntable: notes\nkey: [note]\nparent: {table: items, on: item}";
    let text = items("table: orders, on: [store, purchase]", notes);
    assert_eq!(faults(&text), ["15 parent_has_parent"]);
}

#[test]
fn a_cycle_is_rejected_at_its_line() {
    let child = |name, parent| {
        format!("table: {name}\nkey: [id]\nparent: {{table: {parent}, on: owner}}\n")
    };
    assert_eq!(faults(&child("a", "a")), ["3 parent_cycle"]);
    let both = format!("{}---\n{}", child("a", "b"), child("b", "a"));
    assert_eq!(faults(&both), ["3 parent_cycle", "7 parent_cycle"]);
}

#[test]
fn a_link_must_be_exactly_the_parents_key() {
    let cases = [
        ("on: {store: shop}", ""),
        ("on: {store: shop, purchase: note}", ""),
        ("on: {store: shop, purchase: number, extra: note}", ""),
        ("on: [store]", ""),
        ("on: [store, purchase]", "columns: {purchase: text}"),
    ];
    for (on, rest) in cases {
        let text = items(&format!("table: orders, {on}"), rest);
        assert_eq!(faults(&text), ["11 parent_key_mismatch"], "{on}");
    }
}

#[test]
fn a_child_cannot_declare_what_its_parent_decides() {
    let on = "table: orders, on: [store, purchase]";
    for rest in ["identifiers: {a: b}", "time: at", "guests: {by: item}"] {
        assert_eq!(faults(&items(on, rest)), ["12 child_key_not_allowed"]);
    }
    let internal = items(on, "columns: {_arrival: int}");
    assert_eq!(faults(&internal), ["12 reserved_column"]);
}

#[test]
fn guests_need_events_or_table_wide_keys() {
    let text = "table: t\nkind: keyed\nkey: [id]\nidentifiers: {a: b}\nguests: {by: id}";
    assert_eq!(faults(text), ["5 guests_need_table_keys"]);
}
