//! Keyed order lines, read through a business event with statuses and lookups, against a
//! computation line by line. Each run has dictionaries of its own, and some lines are in memory.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;
use std::sync::Arc;

use arrow::array::{
    Array, ArrayRef, Int64Array, RecordBatch, StringArray, TimestampMicrosecondArray,
    new_null_array,
};
use arrow::datatypes::{DataType, FieldRef};
use futures::TryStreamExt;
use rand::rngs::StdRng;
use rand::{RngExt, SeedableRng};
use tagma_core::business_event::{BusinessEvent, Definitions, Lines};
use tagma_core::document::{Document, parse_documents_with};
use tagma_core::id::RowSeq;
use tagma_core::insight::{EventFigure, EventSpec, EventSplit, SeriesKind};
use tagma_core::row_changes::{RowChange, RowSet};
use tagma_core::schema::{Column, ColumnType, KeyScope, TableKind, TableSchema};
use tagma_core::segment::{
    ColumnRef, Expr, NodeKind, Plan, RowColumn, Scalar, bind, bind_branches, parse,
};
use tagma_core::time::Zone;
use tagma_core::{AsOf, LogIndex, Value};
use tagma_engine::alive::LiveBitmap;

use super::tests::members_of_plan;
use super::{ShardRows, subqueries_of_people, tally_events};
use crate::arrow_types::{ONEID, SEQ, stored_schema};
use crate::run::encode_run;
use crate::tables::{ShardTable, TableAt, scan_context};
use crate::test_world::{DAY, MARCH, World, block_on, name, options, person, shard, table};

/// Two chunks.
const PEOPLE: u32 = 70_000;
/// The person with hundreds of orders.
const WHOLESALER: u32 = 1;
/// Lines also name later products and stores, which are missing.
const PRODUCTS: i64 = 300;
const STORES: i64 = 4;

const EVENT: &str = "
business_event: purchase
sources:
  - table: lines
    occurrence: receipt
    status: {value: state, counted: [paid, sent, null], cancelled: [closed]}
    lookups:
      - {table: products, on: {sku: sku}}
      - {table: stores, on: {store: id}}
      - {table: offers, on: {sku: sku, store: store}}
    properties:
      category: products.category
      weight: products.weight
      city: stores.city
      offer: offers.offer
      sku: sku
";

/// A condition, and what it means.
type Case = (&'static str, fn(&Line) -> bool);

const CASES: [Case; 11] = [
    ("TRUE", |_| true),
    ("category = 'c1'", |line| line.category() == Some(1)),
    ("category IS NULL", |line| line.category().is_none()),
    ("category NOT IN ('c1', 'c2')", |line| {
        matches!(line.category(), Some(0 | 3 | 4))
    }),
    ("status <> 'paid'", |line| line.state == Some("sent")),
    ("lower(sku) LIKE 'p%7'", |line| {
        line.product.is_some_and(|product| product % 10 == 7)
    }),
    ("(category = 'c2' OR city = 'city1')", |line| {
        line.category() == Some(2) || line.store == Some(1)
    }),
    ("city IS NULL", |line| {
        line.store.is_none_or(|store| store >= STORES)
    }),
    ("offer IS NOT NULL", |line| {
        let pair = line.product.zip(line.store);
        pair.is_some_and(|(product, store)| product < PRODUCTS && store == product % STORES)
    }),
    ("weight >= 200", |line| {
        (Some(200)..Some(PRODUCTS)).contains(&line.product)
    }),
    ("coalesce(category, status) = 'paid'", |line| {
        line.category().is_none() && line.state == Some("paid")
    }),
];

struct Line {
    /// Its key, its arrival, and its seconds after the start of March.
    number: i64,
    ordinal: u32,
    receipt: Option<String>,
    state: Option<&'static str>,
    product: Option<i64>,
    store: Option<i64>,
}

impl Line {
    fn is_outranked(&self) -> bool {
        self.number % 7 == 0
    }

    fn counts(&self) -> bool {
        !self.is_outranked() && matches!(self.state, Some("paid" | "sent") | None)
    }

    fn category(&self) -> Option<i64> {
        category(self.product.filter(|product| *product < PRODUCTS)?)
    }
}

fn category(product: i64) -> Option<i64> {
    (product % 11 != 0).then_some(product % 5)
}

fn random_lines() -> Vec<Line> {
    let mut random = StdRng::seed_from_u64(1);
    let states = ["paid", "paid", "sent", "closed", "unlisted"];
    let line = |number: i64| {
        let (ordinal, orders): (u32, u32) = if random.random_bool(0.05) {
            (WHOLESALER, 300)
        } else {
            let chunk: u32 = random.random_range(0..2);
            (chunk * 65_000 + random.random_range(0..1_500_u32), 5)
        };
        // Long enough to outgrow the dictionary of the largest run. People share some of them.
        let receipt = format!("{}-{:060}", ordinal % 1_000, random.random_range(0..orders));
        let state = states[random.random_range(0..states.len())];
        let product = random.random_range(0..PRODUCTS + 30);
        let store = random.random_range(0..=STORES);
        let has_product = random.random_bool(0.95) && !(22_000..23_000).contains(&number);
        Line {
            number,
            ordinal,
            receipt: random.random_bool(0.95).then_some(receipt),
            state: random.random_bool(0.9).then_some(state),
            product: has_product.then_some(product),
            store: random.random_bool(0.9).then_some(store),
        }
    };
    (0..26_000).map(line).collect()
}

fn seq(number: i64) -> i64 {
    RowSeq::new(LogIndex(1), number as u32).expect("inside").0
}

fn ints(values: impl Iterator<Item = Option<i64>>) -> ArrayRef {
    Arc::new(Int64Array::from_iter(values))
}

fn labels(prefix: &str, numbers: impl Iterator<Item = Option<i64>>) -> ArrayRef {
    let labels = numbers.map(|number| number.map(|number| format!("{prefix}{number}")));
    Arc::new(StringArray::from_iter(labels))
}

/// Its first column is its key.
fn schema(table_name: &str, kind: TableKind, columns: &[(&str, ColumnType)]) -> TableSchema {
    let column = |(own, column_type): &(&str, ColumnType)| Column::new(name(own), *column_type);
    let is_keyed = kind == TableKind::Keyed;
    TableSchema {
        columns: columns.iter().map(column).collect(),
        key: vec![name(columns[0].0)],
        key_scope: is_keyed.then_some(KeyScope::Table),
        time: is_keyed.then(|| name("at")),
        timezone: Some("UTC".into()),
        ..table(table_name, kind)
    }
}

/// The other stored columns are NULL.
fn stored(schema: &TableSchema, columns: &[(&str, ArrayRef)]) -> RecordBatch {
    let schema = stored_schema(schema);
    let column = |field: &FieldRef| match columns.iter().find(|own| own.0 == field.name().as_str())
    {
        Some((_, array)) => Arc::clone(array),
        None => new_null_array(field.data_type(), columns[0].1.len()),
    };
    let arrays = Vec::from_iter(schema.fields().iter().map(column));
    RecordBatch::try_new(schema, arrays).expect("rows of the table")
}

fn stored_lines(schema: &TableSchema, lines: &[Line]) -> RecordBatch {
    let each = |value: fn(&Line) -> Option<i64>| ints(lines.iter().map(value));
    let receipts = StringArray::from_iter(lines.iter().map(|line| line.receipt.as_deref()));
    let states = StringArray::from_iter(lines.iter().map(|line| line.state));
    let times = lines.iter().map(|line| MARCH + line.number * 1_000_000);
    let times = TimestampMicrosecondArray::from_iter_values(times).with_timezone("UTC");
    let columns = [
        (ONEID, each(|line| Some(person(line.ordinal).get()))),
        (SEQ, each(|line| Some(seq(line.number)))),
        ("line", each(|line| Some(line.number))),
        ("receipt", Arc::new(receipts) as ArrayRef),
        ("state", Arc::new(states) as ArrayRef),
        ("sku", labels("P", lines.iter().map(|line| line.product))),
        ("store", each(|line| line.store)),
        ("at", Arc::new(times) as ArrayRef),
    ];
    stored(schema, &columns)
}

fn add_table(world: &mut World, schema: TableSchema, hot: RecordBatch, runs: &[RecordBatch]) {
    let mut metas = Vec::new();
    for (number, rows) in runs.iter().enumerate() {
        let wanted = options(&format!("{}-{number}", schema.name), usize::MAX);
        let run = encode_run(&schema, std::slice::from_ref(rows), &wanted);
        metas.push(Arc::new(world.put(run.expect("encodes"))));
    }
    world.tables.push(TableAt {
        hot: vec![hot],
        runs: metas,
        ..TableAt::new(Arc::new(schema), Zone::UTC, LogIndex(10))
    });
}

fn add_reference(world: &mut World, table_name: &str, mut columns: Vec<(&str, ArrayRef)>) {
    let declared = columns.iter().map(|(own, array)| match array.data_type() {
        DataType::Utf8 => (*own, ColumnType::Text),
        _ => (*own, ColumnType::Int),
    });
    let schema = schema(table_name, TableKind::Reference, &Vec::from_iter(declared));
    let rows = 0..columns[0].1.len() as i64;
    columns.push((ONEID, ints(rows.clone().map(|_| Some(0)))));
    columns.push((SEQ, ints(rows.map(|row| Some(seq(row))))));
    let rows = stored(&schema, &columns);
    add_table(world, schema, rows, &[]);
}

struct Shop {
    world: World,
    lines: Vec<Line>,
    tables: Vec<TableSchema>,
    events: Vec<BusinessEvent>,
}

impl Shop {
    fn new() -> Self {
        let mut world = World::new();
        let lines = random_lines();
        let columns = [
            ("line", ColumnType::Int),
            ("receipt", ColumnType::Text),
            ("state", ColumnType::Text),
            ("sku", ColumnType::Text),
            ("store", ColumnType::Int),
            ("at", ColumnType::Timestamp),
        ];
        let keyed = schema("lines", TableKind::Keyed, &columns);
        // The third run has no product at all.
        let runs = [0..20_000, 20_000..22_000, 22_000..23_000, 23_000..24_000];
        let runs = runs.map(|rows: Range<usize>| stored_lines(&keyed, &lines[rows]));
        let hot = stored_lines(&keyed, &lines[24_000..]);
        add_table(&mut world, keyed, hot, &runs);
        let outranked = lines.iter().filter(|line| line.is_outranked());
        let change = RowChange {
            outranked: RowSet::of(&Vec::from_iter(outranked.map(|line| seq(line.number)))),
            ..RowChange::new(name("lines"))
        };
        world.tables[0].hidden.apply(LogIndex(2), &change);
        let products = vec![
            ("sku", labels("P", (0..PRODUCTS).map(Some))),
            ("category", labels("c", (0..PRODUCTS).map(category))),
            ("weight", ints((0..PRODUCTS).map(Some))),
        ];
        add_reference(&mut world, "products", products);
        let stores = vec![
            ("id", ints((0..STORES).rev().map(Some))),
            ("city", labels("city", (0..STORES).rev().map(Some))),
        ];
        add_reference(&mut world, "stores", stores);
        let offers = vec![
            ("sku", labels("P", (0..PRODUCTS).map(Some))),
            ("store", ints((0..PRODUCTS).map(|own| Some(own % STORES)))),
            ("offer", labels("offer", (0..PRODUCTS).map(Some))),
        ];
        add_reference(&mut world, "offers", offers);
        let offers = Arc::make_mut(&mut world.tables[3].schema);
        offers.key.push(name("store"));
        let tables = Vec::from_iter(world.tables.iter().map(|at| TableSchema::clone(&at.schema)));
        let mut documents = parse_documents_with(EVENT, "shop.yaml", &tables).expect("an event");
        let Document::BusinessEvent(event) = documents.remove(0) else {
            panic!("not an event");
        };
        Self {
            world,
            lines,
            tables,
            events: vec![*event],
        }
    }

    fn scope(&self) -> Definitions<'_> {
        Definitions {
            tables: &self.tables,
            events: &self.events,
            ..Definitions::default()
        }
    }

    fn plan(&self, text: &str) -> Plan {
        let tree = parse(text).expect(text);
        let bound = bind(&tree, &self.scope(), AsOf(self.world.as_of), "UTC");
        bound.expect(text).0
    }

    fn members(&self, text: &str) -> Vec<u32> {
        members_of_plan(&self.world, &self.plan(text), PEOPLE, 1).expect(text)
    }

    fn rows(&self) -> ShardRows {
        ShardRows {
            shard: shard(),
            ordinals: PEOPLE,
            tables: self.world.tables.clone(),
        }
    }

    /// By ordinal, the number of orders with a counted line that satisfies `holds`.
    fn orders(&self, holds: &dyn Fn(&Line) -> bool) -> BTreeMap<u32, usize> {
        let mut orders = BTreeMap::<u32, BTreeSet<_>>::new();
        for line in self.lines.iter().filter(|own| own.counts() && holds(own)) {
            let order = line.receipt.as_deref().ok_or(line.number);
            orders.entry(line.ordinal).or_default().insert(order);
        }
        let counts = orders.iter().map(|(ordinal, own)| (*ordinal, own.len()));
        counts.collect()
    }
}

fn count_of(condition: &str) -> String {
    format!("(SELECT metric(purchase.count) FROM purchase WHERE {condition})")
}

#[test]
fn runs_keep_their_dictionaries_unless_a_column_outgrew_them() {
    let world = Shop::new().world;
    let names = ["state", "receipt"];
    let table = ShardTable::new(world.tables[0].clone(), Zone::UTC).with_dictionaries();
    let streams = table.streams(&scan_context(&world.runtime), &names, &[]);
    let mut coded = Vec::new();
    for stream in streams.expect("streams") {
        let batches: Vec<RecordBatch> = block_on(stream.try_collect()).expect("rows");
        coded.push(names.map(|own| *batches[0][own].data_type() != DataType::Utf8));
    }
    coded.sort_unstable();
    let (hot, large, small) = ([false, false], [true, false], [true, true]);
    assert_eq!(coded, [hot, large, small, small, small]);
}

#[test]
fn subqueries_that_share_conditions_count_each_order_once() {
    let shop = Shop::new();
    for (condition, holds) in CASES {
        let all = shop.orders(&holds);
        let recent = shop.orders(&|line| holds(line) && line.number >= 5 * 3_600);
        let most = all[&WHOLESALER];
        let segment = format!(
            "{} IN (1, 3, {most}) OR {} = 2",
            count_of(condition),
            count_of(&format!("{condition} AND ts >= '2026-03-01 05:00'")),
        );
        let expected = all.keys().copied().filter(|ordinal| {
            [1, 3, most].contains(&all[ordinal]) || recent.get(ordinal) == Some(&2)
        });
        let expected = Vec::from_iter(expected);
        assert_eq!(shop.members(&segment), expected, "{condition}");
    }
}

#[test]
fn a_subquery_counts_people_whom_the_checks_of_another_exclude() {
    let shop = Shop::new();
    let first = count_of("weight * 2 < 0");
    let second = count_of("TRUE");
    let mut orders = shop.orders(&|_| true);
    orders.retain(|_, count| *count == 1);
    let found = shop.members(&format!("{first} > 0 OR {second} = 1"));
    assert_eq!(found, Vec::from_iter(orders.into_keys()));
}

#[test]
fn a_few_people_have_the_same_counts() {
    let shop = Shop::new();
    let rows = shop.rows();
    // At first, their lines are fewer than the products.
    let people = Vec::from_iter((2..100).chain(65_500..65_600));
    for (condition, holds) in CASES {
        let plan = shop.plan(&format!("{} > 1", count_of(condition)));
        let found = subqueries_of_people(&shop.world.runtime, &rows, &plan.rows, &people);
        let orders = shop.orders(&holds);
        for (ordinal, results) in people.iter().zip(block_on(found).expect(condition)) {
            let count = orders.get(ordinal).copied().unwrap_or(0);
            let expected = Ok(Value::Int(count as i128));
            assert_eq!(results[0], expected, "{condition}: {ordinal}");
        }
    }
}

#[test]
fn a_query_with_lookups_has_the_same_members_in_parts() {
    let shop = Shop::new();
    let text = "(SELECT count(DISTINCT category) FROM purchase) = 2";
    let found = members_of_plan(&shop.world, &shop.plan(text), PEOPLE, 2).expect(text);
    let mut categories = BTreeMap::<u32, BTreeSet<i64>>::new();
    for line in shop.lines.iter().filter(|line| line.counts()) {
        let own = categories.entry(line.ordinal).or_default();
        own.extend(line.category());
    }
    categories.retain(|_, own| own.len() == 2);
    assert_eq!(found, Vec::from_iter(categories.into_keys()));
}

#[test]
fn runs_outside_a_recent_range_are_not_read() {
    let mut shop = Shop::new();
    // It has the lines up to 05:33:19, and now is 12:00.
    Arc::make_mut(&mut shop.world.tables[0].runs[0]).key = "missing".to_owned();
    let recent = shop.orders(&|line| line.number >= 6 * 3_600 && line.category() == Some(1));
    let expected = Vec::from_iter(recent.into_keys());
    for range in [
        "ts >= now() - INTERVAL '6 hours' AND ts < today() + INTERVAL '1 day'",
        "now() - INTERVAL '6 hours' <= ts",
    ] {
        let count = count_of(&format!("category = 'c1' AND {range}"));
        assert_eq!(shop.members(&format!("{count} >= 1")), expected, "{range}");
    }
}

#[test]
fn lines_stay_without_any_product() {
    let mut shop = Shop::new();
    shop.world.tables[1].hot.clear();
    let found = shop.members("EXISTS (SELECT 1 FROM purchase WHERE category IS NULL)");
    assert_eq!(found, Vec::from_iter(shop.orders(&|_| true).into_keys()));
}

#[test]
fn an_order_fills_one_step_of_a_funnel() {
    let shop = Shop::new();
    let steps = ["category <> 'c0'"; 3].join(", ");
    let found = shop.members(&format!("funnel_step(86400, purchase, {steps}) = 3"));
    let mut orders = shop.orders(&|line| line.category() > Some(0));
    orders.retain(|_, count| *count >= 3);
    assert!(orders.len() > 100);
    assert_eq!(found, Vec::from_iter(orders.into_keys()));
}

#[test]
fn an_analysis_counts_the_orders_of_each_category() {
    let shop = Shop::new();
    let Ok(Expr::Leaf(Scalar::Exists(lines))) = parse("EXISTS (SELECT 1 FROM purchase)") else {
        panic!("not a subquery");
    };
    let split = [Scalar::Column(ColumnRef {
        table: None,
        name: name("category"),
    })];
    let as_of = AsOf(shop.world.as_of);
    let branches = bind_branches(
        &lines,
        &split,
        Lines::Counted,
        true,
        &shop.scope(),
        as_of,
        "UTC",
    );
    let mut branch = branches.expect("binds").remove(0);
    let NodeKind::Column(place) = branch.values[0].kind else {
        panic!("not a column");
    };
    let matched = branch.rows.sources[0].place(RowColumn {
        joined: true,
        lookup: Some(0),
        name: name("sku"),
        column_type: ColumnType::Text,
    });
    let spec = EventSpec {
        matched: Some(matched),
        rows: branch.rows,
        time: branch.time,
        split: Some(EventSplit::Column(place)),
        ranges: vec![vec![MARCH, MARCH + DAY]],
        figures: vec![EventFigure::Occurrences],
        ..EventSpec::default()
    };
    let mut alive = LiveBitmap::new();
    let applied = alive.apply(LogIndex(1), Some(0..PEOPLE), []);
    applied.expect("in order");
    let audience = alive.at(LogIndex(1)).expect("readable");
    let rows = shop.rows();
    let tags = Vec::new();
    let tally = tally_events(&shop.world.runtime, &rows, &spec, &audience, &tags, 0..2);
    let tally = block_on(tally).expect("a tally");
    let check = |kind: SeriesKind, holds: &dyn Fn(&Line) -> bool| {
        let orders: usize = shop.orders(holds).values().sum();
        // Each layer has the period and its total.
        assert_eq!(tally.series(&kind)[2].sum, orders as i128, "{kind:?}");
    };
    check(SeriesKind::All, &|_| true);
    let is_matched = |line: &Line| line.product.is_some_and(|product| product < PRODUCTS);
    check(SeriesKind::NoMatch, &|line| !is_matched(line));
    check(SeriesKind::NoValue, &|line| {
        is_matched(line) && line.category().is_none()
    });
    for number in 0..5 {
        let kind = SeriesKind::Value(Value::Text(format!("c{number}")));
        check(kind, &|line| line.category() == Some(number));
    }
}
