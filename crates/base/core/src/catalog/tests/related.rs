//! Parent tables, child tables and guests: what is inherited, and what cannot change.

use std::collections::{BTreeMap, BTreeSet};

use super::*;
use crate::{
    access::Label,
    document::declared_tables,
    schema::{MaxAge, Sensitivity},
};

const ORDERS: &str = "table: orders
kind: keyed
key: [number]
key_scope: table
time: at
identifiers: {member: customer}
columns: {number: int, at: date, products: text}
";

const ITEMS: &str = "table: items
key: [item]
parent: {table: orders, on: purchase}
columns: {purchase: int}
";

const PRODUCTS: &str = "table: products
parent: {table: orders, array: products}
columns: {sku: text}
";

fn documents(log: &Log, tables: &[&str]) -> ApplyDocuments {
    let member = IdentifierType::new(0, name("member"), Normalizer::Trim);
    ApplyDocuments {
        chain: log.catalog.chain + 1,
        identifiers: vec![member],
        tables: tables.iter().copied().flat_map(declared_tables).collect(),
        ..ApplyDocuments::default()
    }
}

/// Applies the table documents. Returns the message ID of the rejection, if there is one.
fn define(log: &mut Log, tables: &[&str]) -> Option<String> {
    let documents = documents(log, tables);
    match log.apply(Command::Apply(Box::new(documents))) {
        Outcome::Refused(refusal) => Some(refusal.diagnostic.expect("a message ID").id),
        _ => None,
    }
}

fn shop(orders: &str) -> Log {
    let mut log = Log::new();
    log.catalog.level = RELATED_TABLES_LEVEL;
    assert_eq!(define(&mut log, &[ITEMS, PRODUCTS, orders]), None);
    log
}

fn table<'l>(log: &'l Log, name: &str) -> &'l TableSchema {
    let found = log.catalog.table_at(name, log.catalog.applied);
    found.expect("defined")
}

#[test]
fn a_child_follows_the_maximum_age_of_its_parent() {
    let mut log = shop(ORDERS);
    assert_eq!(table(&log, "items").max_age, None);
    let limited = format!("{ORDERS}max_age: 730d");
    let due = log.catalog.due_cutoffs(&declared_tables(&limited), &[], 0);
    let due = Vec::from_iter(due.iter().map(|(table, _)| table.as_str()));
    assert_eq!(due, ["orders", "items"]);
    assert_eq!(define(&mut log, &[&limited]), None);
    let age: MaxAge = "730d".parse().expect("an age");
    assert_eq!(table(&log, "items").max_age, Some(age));
}

#[test]
fn a_parent_keeps_its_key_and_a_child_its_parent() {
    let mut log = shop(ORDERS);
    let changes = [
        ("key_scope: table", "key_scope: person"),
        ("number: int", "number: text"),
    ];
    for (old, new) in changes {
        let id = define(&mut log, &[&ORDERS.replace(old, new)]);
        assert_eq!(id.as_deref(), Some("table_has_children"));
    }
    let id = define(&mut log, &[&ITEMS.replace("on: purchase", "on: item")]);
    assert_eq!(id.as_deref(), Some("parent_is_fixed"));
    let orphan = ITEMS.replace("items", "notes").replace("orders", "absent");
    assert!(define(&mut log, &[&orphan]).is_some());
}

#[test]
fn a_table_can_get_its_unique_key_together_with_its_first_child() {
    let mut log = Log::new();
    log.catalog.level = RELATED_TABLES_LEVEL;
    let before = ORDERS.replace("key_scope: table\n", "");
    assert_eq!(define(&mut log, &[&before]), None);
    assert!(define(&mut log, &[ITEMS]).is_some());
    assert_eq!(define(&mut log, &[ITEMS, ORDERS]), None);
}

#[test]
fn guests_keep_their_shards_and_are_fixed_once_there_are_rows() {
    let with_guests = format!("{ORDERS}guests: {{by: number}}");
    let mut log = shop(&with_guests);
    log.catalog.cluster.as_mut().expect("created").shard_count = 4;
    let written = RowCount { rows: 1, bytes: 1 };
    log.catalog.table_rows.insert(name("orders"), written);
    assert_eq!(define(&mut log, &[&with_guests]), None);
    let guests = log.catalog.guests_of(&name("items"), log.catalog.applied);
    assert_eq!(guests.map(|guests| guests.shards), Some(2));
    let id = define(&mut log, &[ORDERS]);
    assert_eq!(id.as_deref(), Some("guests_are_fixed"));
}

#[test]
fn derived_tables_are_found_by_name_and_read_stored_ones() {
    let mut log = shop(&format!("{ORDERS}guests: {{by: number}}"));
    let index = log.catalog.applied;
    let derived = log.catalog.derived_tables_at(index);
    let names = Vec::from_iter(derived.iter().map(|table| table.name.as_str()));
    let expected = [
        "_guests_items",
        "_guests_orders",
        "_guests_products",
        "_waiting_items",
    ];
    assert_eq!(names, expected);
    for table in &derived {
        let found = log.catalog.derived_table_at(table.name.as_str(), index);
        assert_eq!(found.as_ref(), Some(table));
    }
    assert_eq!(log.catalog.derived_table_at("_waiting_orders", index), None);
    let stored = (log.catalog).stored_table_names(&name("_guests_products"), index);
    assert_eq!(stored, BTreeSet::from([name("orders")]));
    let taken = ORDERS.replace("orders", "_waiting_items");
    let id = define(&mut log, &[&taken]);
    assert_eq!(id.as_deref(), Some("derived_name_taken"));
}

#[test]
fn a_child_is_hidden_with_what_it_repeats_of_its_parent() {
    let visible = |column: &str| {
        let log = shop(&format!("{ORDERS}sensitivity: {{{column}: sensitive}}"));
        let lineage = Lineage::of(&log.catalog, &BTreeMap::new());
        let hidden = lineage.above(Label::of(Sensitivity::default()));
        Vec::from_iter(log.catalog.hiding(&hidden).tables.keys().cloned())
    };
    assert!(visible("number").is_empty());
    assert!(visible("at").is_empty());
    assert_eq!(visible("products"), [name("items"), name("orders")]);
}
