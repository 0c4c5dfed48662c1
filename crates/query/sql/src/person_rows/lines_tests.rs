//! A person's lines of a business event, with their statuses, amounts and lookups.

use std::sync::Arc;

use tagma_core::business_event::{Definitions, EventRead, Lines, expand};
use tagma_core::document::{Document, parse_documents_with};
use tagma_core::id::RowSeq;
use tagma_core::row_changes::{RowChange, RowSet};
use tagma_core::schema::{TableKind, TableSchema};
use tagma_core::segment::bind_lines;
use tagma_core::{AsOf, LogIndex, Value};

use super::person_lines;
use crate::run::encode_run;
use crate::test_world::{Row, World, batch, block_on, name, options, person, row, table};

/// `qty` is the product's code, and a product's `kind` is its category.
const EVENT: &str = "
business_event: purchase
sources:
  - table: lines
    where: kind <> 'viewed'
    time: day
    amount: amount
    status: {value: kind, counted: [paid], cancelled: [closed]}
    refunds: {column: price}
    lookups: [{table: products, on: {qty: qty}}]
    properties: {category: products.kind}
";

/// 2026-03-01.
const FIRST_OF_MARCH: i32 = 20_513;

fn line(ordinal: u32, index: u64, status: &'static str, product: Option<i64>) -> Row {
    Row {
        qty: product,
        amount: Some(1_000 + i128::from(index)),
        day: Some(FIRST_OF_MARCH),
        ..row(ordinal, index, status)
    }
}

fn product(index: u64, code: i64, category: &'static str) -> Row {
    Row {
        qty: Some(code),
        ..row(0, index, category)
    }
}

fn seq(index: u64) -> i64 {
    RowSeq::new(LogIndex(index), 0).expect("inside").0
}

/// Product 1 changes its category twice, and product 3 is deleted.
fn shop(hot: &[Row], runs: &[&[Row]]) -> World {
    let mut world = World::new();
    let lines = TableSchema {
        timezone: Some("Asia/Shanghai".into()),
        ..table("lines", TableKind::Events)
    };
    world.add(lines, 100, hot, &[]);
    for (number, rows) in runs.iter().enumerate() {
        let schema = Arc::clone(&world.tables[0].schema);
        let options = options(&format!("lines-{number}"), usize::MAX);
        let run = encode_run(&schema, &[batch(&schema, rows)], &options);
        let run = Arc::new(world.put(run.expect("encodes")));
        world.tables[0].runs.push(run);
    }
    let products = TableSchema {
        key: vec![name("qty")],
        time: None,
        ..table("products", TableKind::Reference)
    };
    let stored = [
        product(1, 1, "old"),
        product(2, 2, "toys"),
        product(3, 3, "gone"),
        product(4, 4, "unsold"),
        product(5, 1, "food"),
    ];
    let changes = [product(6, 3, "marker"), product(101, 1, "future")];
    world.add(products, 100, &changes, &[&stored[..]]);
    let deletion = RowChange {
        deletions: RowSet::of(&[seq(6)]),
        ..RowChange::new(name("products"))
    };
    world.tables[1].hidden.apply(LogIndex(6), &deletion);
    world
}

/// Each line as text, in the order of arrival.
fn lines_of(world: &World, ordinal: u32, columns: &[&str]) -> Option<Vec<String>> {
    event_lines(world, EVENT, ordinal, columns)
}

fn event_lines(world: &World, event: &str, ordinal: u32, columns: &[&str]) -> Option<Vec<String>> {
    let tables = Vec::from_iter(world.tables.iter().map(|at| TableSchema::clone(&at.schema)));
    let mut documents = parse_documents_with(event, "shop.yaml", &tables).expect("an event");
    let Document::BusinessEvent(event) = documents.remove(0) else {
        panic!("not an event");
    };
    let scope = Definitions {
        tables: &tables,
        ..Definitions::default()
    };
    let expansion = expand(&event, &scope, &EventRead::new(columns, Lines::All)).expect("fits");
    let branch = &expansion.branches[0];
    let plan = bind_lines(branch, &expansion.columns, &scope, AsOf(0), "UTC").expect("binds");
    let lines = person_lines(&world.runtime, &world.tables, &plan, person(ordinal));
    let mut lines = block_on(lines).expect("readable")?;
    lines.sort_by(|left, right| left.last().cmp(&right.last()));
    let text = |line: &Vec<Value>| {
        let values = line[..columns.len()].iter().map(Value::to_text);
        Vec::from_iter(values).join(" ")
    };
    Some(Vec::from_iter(lines.iter().map(text)))
}

#[test]
fn a_persons_lines_have_the_products_that_are_in_effect() {
    let refunded = Row {
        price: Some(-0.5),
        ..line(1, 11, "paid", Some(1))
    };
    let first = [refunded, line(2, 12, "paid", Some(4))];
    let second = [
        line(1, 13, "closed", Some(2)),
        line(1, 14, "viewed", Some(2)),
        line(1, 15, "paid", Some(3)),
    ];
    let hot = [
        line(1, 16, "lost", Some(9)),
        line(1, 17, "paid", None),
        line(1, 101, "paid", Some(1)),
    ];
    let mut world = shop(&hot, &[&first[..], &second[..]]);
    let columns = ["net_amount", "category", "class"];
    let expected = [
        "9.610000000 food counted",
        "10.130000000 toys cancelled",
        "10.150000000 null counted",
        "10.160000000 null unclassified",
        "10.170000000 null counted",
    ];
    // The second read knows which runs have the person.
    for _ in 0..2 {
        assert_eq!(lines_of(&world, 1, &columns).expect("few"), expected);
    }
    assert_eq!(lines_of(&world, 3, &columns), Some(Vec::new()));
    // Midnight in the table's zone, and the amount at the scale that it shares with the refunds.
    let midnight = Value::Timestamp((i64::from(FIRST_OF_MARCH) * 24 - 8) * 3_600_000_000);
    let expected = format!("{} 10.120000000", midnight.to_text());
    assert_eq!(lines_of(&world, 2, &["ts", "amount"]), Some(vec![expected]));
    world.tables[1].index = LogIndex(4);
    let categories = lines_of(&world, 1, &["category"]).expect("few");
    assert_eq!(categories, ["old", "toys", "gone", "null", "null"]);
}

#[test]
fn too_many_lines_and_values_that_overflow_are_left_to_sql() {
    let many = (0..8_193).map(|row| Row {
        row,
        ..line(1, 11, "paid", Some(1))
    });
    let overflowing = Row {
        price: Some(1e30),
        ..line(2, 12, "paid", Some(1))
    };
    let world = shop(&[overflowing], &[&Vec::from_iter(many)[..]]);
    assert_eq!(lines_of(&world, 1, &["category"]), None);
    assert_eq!(lines_of(&world, 2, &["refund"]), None);
    assert_eq!(lines_of(&world, 2, &["category"]).expect("one"), ["food"]);
}

#[test]
fn a_lookup_goes_through_another() {
    let event = "
business_event: purchase
sources:
  - table: lines
    lookups:
      - {table: products, on: {qty: qty}}
      - {table: categories, on: {products.kind: kind}}
    properties: {aisle: categories.qty}
";
    // Toys have no category row, and product 9 does not exist.
    let products = [Some(1), Some(2), Some(9), None, Some(4)];
    let lines = (11..).zip(products);
    let lines = Vec::from_iter(lines.map(|(index, product)| line(1, index, "paid", product)));
    let mut world = shop(&lines, &[]);
    let categories = TableSchema {
        key: vec![name("kind")],
        time: None,
        ..table("categories", TableKind::Reference)
    };
    let rows = [product(1, 2, "unsold"), product(2, 7, "food")];
    world.add(categories, 100, &rows, &[]);
    let aisles = event_lines(&world, event, 1, &["aisle"]).expect("few");
    assert_eq!(aisles, ["7", "null", "null", "null", "2"]);
}
