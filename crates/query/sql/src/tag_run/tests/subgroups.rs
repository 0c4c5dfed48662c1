//! Shared scans of tags that group by order or category, against each tag's own query.

use std::collections::BTreeMap;
use std::time::Duration;

use datafusion::physical_plan::displayable;
use rand::rngs::StdRng;
use rand::{Rng, SeedableRng};
use tagma_core::schema::{KeyScope, TableKind, TableSchema, TagKind};

use super::business_events::tag_over;
use super::shared::{TARGET, by_value, outlines, shared};
use crate::session::{Stop, build_session, on_deep_stack};
use crate::tag_run::shared_plan::{SharedRows, shared_plan};
use crate::tag_run::{ScanKey, TagSpec};
use crate::test_world::{DAY, MARCH, Row, World, block_on, chain, name, row, table};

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

/// Checks [`FORMS`] over an event with `sources`, and returns the number of their scans.
fn checked_scans(world: &World, sources: &str) -> usize {
    let tables = Vec::from_iter(world.tables.iter().map(|at| (*at.schema).clone()));
    let specs = FORMS.map(|form| {
        let tag = tag_over(tables.clone(), sources, form).expect(form);
        world.spec(tag.kind, tag.executed_sql())
    });
    let mut scans: BTreeMap<ScanKey, Vec<TagSpec>> = BTreeMap::new();
    for (spec, outline) in specs.iter().zip(outlines(world, &specs)) {
        let groups_by_key = spec.sql.contains("GROUP BY oneid, ");
        assert_eq!(outline.has_subgroups, groups_by_key, "{}", spec.sql);
        let key = outline.scan.expect(&spec.sql);
        scans.entry(key).or_default().push(spec.clone());
    }
    for specs in scans.values() {
        assert_shared(world, specs);
    }
    scans.len()
}

/// The last tag also has a scan of its own, into which its conditions move.
fn assert_shared(world: &World, specs: &[TagSpec]) {
    let expected = Vec::from_iter(
        specs
            .iter()
            .map(|spec| by_value(world, spec).expect("valid")),
    );
    for first in [0, specs.len() - 1] {
        let found = shared(world, &specs[first..], usize::MAX);
        let found = found.unwrap_or_else(|error| panic!("{specs:?}: {}", chain(&error)));
        for (position, section) in (first..).zip(&found) {
            assert!(*section == expected[position], "{}", specs[position].sql);
        }
    }
}

#[test]
fn the_forms_of_keyed_order_lines_share_one_scan() {
    let world = shop(TableKind::Keyed);
    assert_eq!(checked_scans(&world, &format!("{{{SOURCE}}}")), 1);
}

#[test]
fn the_forms_of_an_event_table_share_a_scan_with_and_without_the_lookup() {
    let world = shop(TableKind::Events);
    assert_eq!(checked_scans(&world, &format!("{{{SOURCE}}}")), 2);
}

#[test]
fn the_forms_of_two_sources_share_a_scan_with_and_without_refund_lines() {
    let world = shop(TableKind::Keyed);
    let refunds = "refunds: {where: amount < 0}";
    let sources = format!("{{name: web, {SOURCE}, {refunds}}}, {{name: store, {SOURCE}}}");
    assert!(checked_scans(&world, &sources) <= 2);
}

#[test]
fn lines_stay_in_windows_if_the_catalogue_is_larger() {
    let mut world = shop(TableKind::Keyed);
    let lines = &mut world.tables[0];
    lines.runs.clear();
    lines.hot = vec![lines.hot[0].slice(0, 3)];
    let tables = Vec::from_iter(world.tables.iter().map(|at| (*at.schema).clone()));
    let form = "aggregate: {table: purchase, function: count_distinct, column: category}";
    let tag = tag_over(tables, &format!("{{{SOURCE}}}"), form).expect("valid");
    let specs = [world.spec(tag.kind, tag.executed_sql())];
    let session = world.shard_at().session(world.zone);
    let stop = Stop::after(Duration::MAX);
    let context = build_session(&world.runtime, &session, &stop).expect("a session");
    let planning = async move {
        let planned = shared_plan(&context.state(), &specs).await.expect("plans");
        let SharedRows::Query(plan) = planned.rows else {
            panic!("a count has no subgroups");
        };
        displayable(plan.as_ref()).indent(false).to_string()
    };
    let plan = block_on(async { on_deep_stack(planning).await }).expect("no panic");
    assert!(plan.contains("LookupExec"), "{plan}");
}

#[test]
fn a_ranking_with_ties_is_left_to_its_own_query() {
    let world = shop(TableKind::Events);
    let ranked = |order: &str| {
        let sql = format!(
            "SELECT oneid, qty AS value FROM (SELECT oneid, qty, row_number() OVER (PARTITION BY \
             oneid ORDER BY {order}) AS place FROM (SELECT oneid, qty, count(*) AS n FROM lines \
             GROUP BY oneid, qty) counted) ranked WHERE place = 1"
        );
        [world.spec(TagKind::Int, &sql)]
    };
    assert_shared(&world, &ranked("n DESC, qty DESC NULLS LAST"));
    let error = shared(&world, &ranked("n DESC"), usize::MAX).expect_err("ties");
    assert!(chain(&error).contains("has ties"), "{}", chain(&error));
}
