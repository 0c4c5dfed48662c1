//! Shared scans of the forms over random order lines, against each tag's own query.

use std::collections::BTreeMap;

use rand::rngs::StdRng;
use rand::{RngExt, SeedableRng};
use tagma_core::schema::{KeyScope, TableKind, TableSchema};

use super::business_events::tag_over;
use super::shared::{TARGET, by_value, outlines, shared};
use crate::tag_run::{ScanKey, TagSpec};
use crate::test_world::{DAY, MARCH, Row, World, chain, name, row, table};

/// The last one is not in the catalogue. Two differ only after their first 16 bytes.
const PRODUCTS: [&str; 5] = ["a", "b", "a-very-long-name-1", "a-very-long-name-2", "gone"];

/// The order number is `qty`, and the product is `kind`.
const SOURCE: &str = "table: lines, occurrence: qty, amount: amount, where: price > 0, \
    lookups: [{table: products, on: {kind: kind}}], properties: {category: products.kind}";

const FORMS: [&str; 12] = [
    "aggregate: {table: purchase, function: count}",
    "aggregate: {table: purchase, days: 9, function: count}",
    "aggregate: {table: purchase, days: 20, function: sum, column: net_amount}",
    "aggregate: {table: purchase, function: avg, column: amount}",
    "aggregate: {table: purchase, function: max, column: amount}",
    "aggregate: {table: purchase, days: 9, function: min, column: net_amount}",
    "aggregate: {table: purchase, function: count_days}",
    "aggregate: {table: purchase, function: count_distinct, column: category}",
    "last: {table: purchase, value: days_since}",
    "preference: {table: purchase, column: category, amount: net_amount}",
    "preference: {table: purchase, days: 9, column: category}",
    "preference: {table: purchase, column: category, top: 2}",
];

/// Random lines in several windows, in runs and in memory. Two people have many orders, amounts
/// often tie, and every seventh person is not alive.
fn shop(kind: TableKind) -> World {
    let mut random = StdRng::seed_from_u64(79);
    let rows = (1..900_u32).map(|index| {
        let people = [1_u32, 80, 80][random.random_range(0..3)];
        let ordinal = 1 + random.random_range(0..people) + 65_500 * random.random_range(0..2_u32);
        let at = MARCH - random.random_range(-2..30_i64) * DAY + i64::from(index);
        let mut number = |end: i64| {
            let value = random.random_range(0..end);
            random.random_bool(0.9).then_some(value)
        };
        Row {
            event: number(5).map(|product| PRODUCTS[product as usize]),
            at: Some(at),
            amount: number(6).map(|amount| i128::from(amount) * 250 - 250),
            qty: number(if people == 1 { 40 } else { 4 }),
            price: number(9).map(|price| price as f64),
            ..row(ordinal, index.into(), "")
        }
    });
    let rows: Vec<Row> = rows.collect();
    let mut lines = table("lines", kind);
    if kind == TableKind::Keyed {
        lines.key = vec![name("at")];
        lines.key_scope = Some(KeyScope::Table);
    }
    let products = TableSchema {
        key: vec![name("kind")],
        time: None,
        ..table("products", TableKind::Reference)
    };
    let catalogue = (1..5).zip(PRODUCTS).map(|(index, own)| row(0, index, own));
    let mut world = World::new();
    world.people.alive = (0..TARGET.population).filter(|n| n % 7 != 0).collect();
    world.add(lines, 1_000, &rows[60..], &[&rows[..30], &rows[30..60]]);
    world.add(products, 1_000, &Vec::from_iter(catalogue), &[]);
    world
}

#[test]
fn forms_that_share_a_scan_have_the_values_of_their_own_queries() {
    let refunds = "refunds: {where: amount < 0}";
    let both = format!("{{name: web, {SOURCE}, {refunds}}}, {{name: store, {SOURCE}}}");
    let one = format!("{{{SOURCE}}}");
    for (kind, sources) in [(TableKind::Events, one), (TableKind::Keyed, both)] {
        let world = shop(kind);
        let tables = Vec::from_iter(world.tables.iter().map(|at| (*at.schema).clone()));
        let specs = FORMS.map(|form| {
            let tag = tag_over(tables.clone(), &sources, form).expect(form);
            world.spec(tag.kind, tag.executed_sql())
        });
        let mut scans: BTreeMap<ScanKey, Vec<TagSpec>> = BTreeMap::new();
        for (spec, outline) in specs.iter().zip(outlines(&world, &specs)) {
            if let Some(key) = outline.scan {
                scans.entry(key).or_default().push(spec.clone());
            }
        }
        assert!(scans.values().any(|specs| specs.len() > 1), "{sources}");
        for specs in scans.values() {
            let found = shared(&world, specs, usize::MAX);
            let found = found.unwrap_or_else(|error| panic!("{specs:?}: {}", chain(&error)));
            for (spec, section) in specs.iter().zip(found) {
                assert!(Ok(section) == by_value(&world, spec), "{}", spec.sql);
            }
        }
    }
}
