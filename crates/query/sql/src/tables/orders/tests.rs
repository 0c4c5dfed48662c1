//! One shop, stored in each way that an order can have lines, against a loop over its orders.

use std::sync::Arc;

use arrow::array::{ArrayRef, AsArray, Int64Array, RecordBatch, StringArray, new_null_array};
use arrow::compute::cast;
use arrow::datatypes::{DataType, Decimal128Type};
use datafusion::logical_expr::{col, lit};
use futures::TryStreamExt;
use rand::rngs::StdRng;
use rand::{RngExt, SeedableRng};
use tagma_core::LogIndex;
use tagma_core::business_event::Definitions;
use tagma_core::document::{Document, parse_documents, parse_documents_with};
use tagma_core::id::RowSeq;
use tagma_core::schema::{TableKind, TableSchema};

use super::columns::plain;
use super::operator::time_filter;
use super::{DerivedOrder, DerivedRead, derived_rows};
use crate::arrow_types::{ONEID, SEQ, stored_schema};
use crate::columns::numbers;
use crate::run::{Bounds, encode_run};
use crate::tables::{TableAt, scan_context};
use crate::test_world::{DAY, MARCH, World, block_on, name, options, person, table};

const TABLES: &str = "table: orders
kind: keyed
key: [id]
key_scope: table
time: at
identifiers: {member: customer}
columns: {id: text, at: timestamp, state: text, total: 'decimal(12,2)'}
---
table: items
key: [item]
parent: {table: orders, on: {id: id}}
columns: {item: int, id: text, qty: int, price: 'decimal(12,2)'}
---
table: flat
kind: events
time: at
identifiers: {member: customer}
columns:
  id: text
  at: timestamp
  state: text
  total: decimal(12,2)
  qty: int
  price: decimal(12,2)
  products: text
---
table: elements
parent: {table: flat, array: products}
columns: {qty: int, price: 'decimal(12,2)'}
";

const LINE_COLUMNS: [&str; 8] = [
    ONEID,
    "at",
    "id",
    "state",
    "_line_qty",
    "_amount",
    "_order_amount",
    "_is_adjustment",
];

const WINDOWS: DerivedOrder = DerivedOrder::Chunks;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Form {
    Child,
    Flat,
    Array,
}

struct Order {
    oneid: i64,
    id: String,
    at: i64,
    /// The source omits `void` orders.
    state: &'static str,
    total: Option<i64>,
    lines: Vec<Line>,
}

/// The source omits lines without a quantity.
#[derive(Clone, Copy)]
struct Line {
    qty: i64,
    price: i64,
}

/// The values of a stored row as text, by column. Numbers are whole, and times are microseconds.
#[derive(Clone, Default)]
pub(crate) struct StoredRow(Vec<(&'static str, String)>);

impl StoredRow {
    pub(crate) fn with(mut self, column: &'static str, value: impl ToString) -> Self {
        self.0.insert(0, (column, value.to_string()));
        self
    }

    fn with_line(self, line: Line) -> Self {
        self.with("qty", line.qty).with("price", line.price)
    }

    pub(crate) fn get(&self, column: &str) -> Option<&str> {
        let found = self.0.iter().find(|(own, _)| *own == column);
        found.map(|(_, value)| value.as_str())
    }
}

impl Order {
    fn row(&self) -> StoredRow {
        let row = StoredRow::default().with(ONEID, self.oneid);
        let row = row.with("id", &self.id).with("state", self.state);
        let row = row.with("at", self.at).with("_parent_time", self.at);
        match self.total {
            Some(total) => row.with("total", total),
            None => row,
        }
    }

    /// Its rows in the derived table, with [`LINE_COLUMNS`].
    fn expected(&self) -> Vec<String> {
        let lines = Vec::from_iter(self.lines.iter().filter(|line| line.qty > 0));
        let sum: i64 = lines.iter().map(|line| line.qty * line.price).sum();
        let text = |value: Option<i64>| value.map_or("null".to_owned(), |own| own.to_string());
        let whole = text(self.total.or((!lines.is_empty()).then_some(sum)));
        let start = format!("{} {} {} {}", self.oneid, self.at, self.id, self.state);
        let mut rows = Vec::new();
        for line in &lines {
            let amount = line.qty * line.price;
            rows.push(format!("{start} {} {amount} {whole} 0", line.qty));
        }
        let difference = self.total.map(|total| total - sum);
        if lines.is_empty() || difference.is_some_and(|difference| difference != 0) {
            rows.push(format!("{start} null {} {whole} 1", text(difference)));
        }
        rows
    }
}

/// Few people in three chunks, so that some have more orders than are compared one by one.
fn random_orders(rng: &mut StdRng) -> Vec<Order> {
    let people: [u32; 8] = [0, 0, 0, 1, 2, 65_535, 65_536, 200_000];
    let mut orders = Vec::new();
    for number in 0..60 {
        let mut lines = Vec::new();
        for _ in 0..rng.random_range(0..4_u32) {
            lines.push(Line {
                qty: rng.random_range(0..3),
                price: rng.random_range(1..50),
            });
        }
        let sum: i64 = lines.iter().map(|line| line.qty * line.price).sum();
        orders.push(Order {
            oneid: person(people[rng.random_range(0..people.len())]).get(),
            id: format!("order-{number}"),
            at: MARCH + rng.random_range(0..5_i64) * 20 * DAY,
            state: ["paid", "open", "void"][rng.random_range(0..3_usize)],
            total: [None, Some(sum), Some(sum + 7)][rng.random_range(0..3_usize)],
            lines,
        });
    }
    orders
}

pub(crate) fn batch(table: &TableSchema, rows: &[StoredRow]) -> RecordBatch {
    let schema = stored_schema(table);
    let mut columns: Vec<ArrayRef> = Vec::new();
    for field in schema.fields() {
        let texts = rows.iter().map(|row| row.get(field.name()));
        columns.push(match field.data_type() {
            DataType::Utf8 => Arc::new(texts.collect::<StringArray>()),
            DataType::Binary => new_null_array(&DataType::Binary, rows.len()),
            other => {
                let values = texts.map(|text| text.map(|own| own.parse::<i64>().unwrap()));
                cast(&values.collect::<Int64Array>(), other).unwrap()
            }
        });
    }
    RecordBatch::try_new(schema, columns).unwrap()
}

pub(crate) struct Shop {
    pub(crate) world: World,
    pub(crate) tables: Vec<TableSchema>,
}

impl Shop {
    /// Its first table only serves as a template.
    pub(crate) fn new() -> Self {
        let mut world = World::new();
        world.add(table("template", TableKind::Events), 100, &[], &[]);
        let mut tables = Vec::new();
        for document in parse_documents(TABLES, "shop.yaml").unwrap() {
            if let Document::Table(table) = document {
                tables.push(table);
            }
        }
        Self { world, tables }
    }

    /// Deals the rows out to `runs` runs and to memory.
    pub(crate) fn store(&mut self, name: &str, rows: Vec<StoredRow>, runs: usize) {
        let schema = self.tables.iter().find(|own| own.name.as_str() == name);
        let schema = schema.unwrap().clone();
        let mut parts = vec![Vec::new(); runs + 1];
        for (number, row) in rows.into_iter().enumerate() {
            let seq = RowSeq::new(LogIndex(1), number as u32).unwrap().0;
            parts[number % (runs + 1)].push(row.with(SEQ, seq));
        }
        let mut at = self.world.tables[0].clone();
        at.hot = vec![batch(&schema, &parts[runs])];
        for (number, rows) in parts[..runs].iter().enumerate() {
            let options = options(&format!("{name}-{number}"), usize::MAX);
            let run = encode_run(&schema, &[batch(&schema, rows)], &options);
            at.runs.push(Arc::new(self.world.put(run.unwrap())));
        }
        at.schema = Arc::new(schema);
        self.world.tables.push(at);
    }

    /// The derived table of an event whose only source has these keys.
    pub(crate) fn derived(&self, source: &str) -> TableAt {
        let text = format!("business_event: purchase\nsources:\n  - {{{source}}}\n");
        let documents = parse_documents_with(&text, "event.yaml", &self.tables).unwrap();
        let Document::BusinessEvent(event) = &documents[0] else {
            panic!("not an event");
        };
        let scope = Definitions {
            tables: &self.tables,
            ..Definitions::default()
        };
        TableAt {
            schema: Arc::new(event.derived_tables(&scope).unwrap().remove(0)),
            hot: Vec::new(),
            inputs: self.world.tables[1..].to_vec(),
            ..self.world.tables[0].clone()
        }
    }

    /// Stores `orders`, with rows that must not count, and returns the derived table.
    fn with_orders(&mut self, orders: &[Order], form: Form, runs: usize) -> TableAt {
        let mut rows = Vec::new();
        let mut items = Vec::new();
        let extra = Line { qty: 9, price: 9 };
        for order in orders {
            let later = order.row().with("at", order.at + 30 * DAY);
            match form {
                Form::Child => {
                    rows.push(order.row());
                    items.extend(order.lines.iter().map(|own| order.row().with_line(*own)));
                    let stray = order.row().with_line(extra);
                    items.push(stray.clone().with(ONEID, order.oneid + 1));
                    items.push(stray.clone().with("_parent_time", order.at + 1));
                    items.push(stray.with("id", "unknown"));
                }
                Form::Flat => {
                    rows.extend(order.lines.iter().map(|own| later.clone().with_line(*own)));
                    rows.push(order.row());
                }
                Form::Array => {
                    let json =
                        |own: &Line| format!(r#"{{"qty":{},"price":{}}}"#, own.qty, own.price);
                    let elements = Vec::from_iter(order.lines.iter().map(json)).join(",");
                    rows.push(later.with("products", format!("[{}]", json(&extra))));
                    rows.push(order.row().with("products", format!("[{elements}]")));
                }
            }
        }
        let source = match form {
            Form::Child => "table: orders, lines: {table: items,",
            Form::Flat => "table: flat, occurrence: id, lines: {",
            Form::Array => "table: flat, occurrence: id, lines: {table: elements,",
        };
        if form == Form::Child {
            self.store("orders", rows, runs);
            self.store("items", items, runs);
        } else {
            self.store("flat", rows, runs);
        }
        let rest = "where: qty > 0, amount: price * qty}, total: total, where: state <> 'void'";
        self.derived(&format!("{source} {rest}"))
    }

    /// The batches of a scan, and the most memory that it had reserved.
    fn scan(&self, read: DerivedRead<'_>) -> (Vec<RecordBatch>, usize) {
        let context = scan_context(&self.world.runtime);
        block_on(async {
            let mut rows = derived_rows(read, &context).unwrap();
            let mut batches = Vec::new();
            let mut peak = 0;
            while let Some(batch) = rows.try_next().await.unwrap() {
                peak = context.memory_pool().reserved().max(peak);
                batches.push(batch);
            }
            (batches, peak)
        })
    }
}

/// Table `t` has an order on each 30th day from March on, each in a run of its own. Its only line
/// has the order's number, 1 to 6, as `_line_qty`.
pub(crate) fn monthly_orders() -> World {
    let orders = Vec::from_iter((1..=6).map(|qty| Order {
        oneid: person(0).get(),
        id: format!("order-{qty}"),
        at: MARCH + (qty - 1) * 30 * DAY,
        state: "paid",
        total: None,
        lines: vec![Line { qty, price: 1 }],
    }));
    let mut shop = Shop::new();
    let mut at = shop.with_orders(&orders, Form::Child, 6);
    Arc::make_mut(&mut at.schema).name = name("t");
    shop.world.tables = vec![at];
    shop.world
}

/// A read of `columns` and then `_seq`.
fn read<'a>(at: &'a TableAt, columns: &[&str], order: DerivedOrder) -> DerivedRead<'a> {
    let schema = stored_schema(&at.schema);
    let names = columns.iter().chain(&[SEQ]);
    let positions = Vec::from_iter(names.map(|name| schema.index_of(name).unwrap()));
    DerivedRead {
        at,
        schema: Arc::new(schema.project(&positions).unwrap()),
        oneids: None,
        times: None,
        filters: Vec::new(),
        order,
    }
}

/// Each row without its `_seq`, as [`StoredRow`] writes values.
fn texts(batches: &[RecordBatch]) -> Vec<String> {
    let mut rows = Vec::new();
    for batch in batches {
        let mut own: Vec<Vec<String>> = vec![Vec::new(); batch.num_rows()];
        for column in &batch.columns()[..batch.num_columns() - 1] {
            let mut column = plain(column).unwrap();
            if *column.data_type() != DataType::Utf8 {
                column = cast(&column, &DataType::Int64).unwrap();
            }
            let column = cast(&column, &DataType::Utf8).unwrap();
            for (row, text) in own.iter_mut().zip(column.as_string::<i32>()) {
                row.push(text.unwrap_or("null").to_owned());
            }
        }
        rows.extend(own.iter().map(|row| row.join(" ")));
    }
    rows
}

fn sorted(mut rows: Vec<String>) -> Vec<String> {
    rows.sort();
    rows
}

fn expected(orders: &[Order], is_wanted: impl Fn(&Order) -> bool) -> Vec<String> {
    let counted = orders
        .iter()
        .filter(|own| own.state != "void" && is_wanted(own));
    sorted(counted.flat_map(Order::expected).collect())
}

fn check_scans(shop: &Shop, at: &TableAt, orders: &[Order], context: &str) {
    let all = expected(orders, |_| true);
    let (batches, _) = shop.scan(read(at, &LINE_COLUMNS, DerivedOrder::Chunks));
    assert_eq!(sorted(texts(&batches)), all, "{context}");
    let mut chunks = Vec::new();
    for batch in &batches {
        let oneids = numbers(batch, ONEID).unwrap().values();
        assert!(oneids.is_sorted(), "{context}");
        assert_eq!(oneids[0] >> 16, oneids[oneids.len() - 1] >> 16, "{context}");
        chunks.push(oneids[0] >> 16);
    }
    assert!(chunks.is_sorted(), "{context}");
    let (batches, _) = shop.scan(read(at, &LINE_COLUMNS, DerivedOrder::Table));
    let rows = texts(&batches);
    // OneIDs have one length, and so do times.
    let order = rows
        .iter()
        .map(|row| Vec::from_iter(row.split(' ').take(2)));
    assert!(order.is_sorted(), "{context}");
    assert_eq!(sorted(rows), all, "{context}");
    let oneids = person(1).get()..=person(65_536).get();
    let times = MARCH + 20 * DAY..=MARCH + 45 * DAY;
    let bounds = |range: &std::ops::RangeInclusive<i64>| Bounds {
        min: *range.start(),
        max: *range.end(),
    };
    let (batches, _) = shop.scan(DerivedRead {
        oneids: Some(bounds(&oneids)),
        times: Some(bounds(&times)),
        ..read(at, &LINE_COLUMNS, DerivedOrder::Table)
    });
    let is_within = |own: &Order| oneids.contains(&own.oneid) && times.contains(&own.at);
    assert_eq!(
        sorted(texts(&batches)),
        expected(orders, is_within),
        "{context}"
    );
}

#[test]
fn the_order_scan_equals_a_nested_loop() {
    for seed in 0..4_u64 {
        let orders = random_orders(&mut StdRng::seed_from_u64(seed));
        for form in [Form::Child, Form::Flat, Form::Array] {
            let mut shop = Shop::new();
            let at = shop.with_orders(&orders, form, seed as usize);
            check_scans(&shop, &at, &orders, &format!("seed {seed}, {form:?}"));
        }
    }
}

#[test]
fn memory_does_not_grow_with_the_lines() {
    let peak = |people: u32| {
        let order = |ordinal: u32| Order {
            // A window is at most a chunk, which then has 256 of them.
            oneid: person(ordinal * 256).get(),
            id: format!("{ordinal:05}"),
            at: MARCH,
            state: "paid",
            total: Some(9),
            lines: vec![Line { qty: 1, price: 1 }; 3],
        };
        let orders = Vec::from_iter((0..people).map(order));
        let mut shop = Shop::new();
        let at = shop.with_orders(&orders, Form::Child, 0);
        let (batches, peak) = shop.scan(read(&at, &LINE_COLUMNS, WINDOWS));
        let rows: usize = batches.iter().map(RecordBatch::num_rows).sum();
        assert_eq!(rows, orders.len() * 4);
        peak
    };
    // Both have several batches of lines. Only the second fills a batch of orders.
    let few = peak(3_000);
    let many = peak(12_000);
    assert!(few > 0 && many < few * 2, "{few} and {many} bytes");
}

#[test]
fn a_reloaded_order_counts_once_on_its_first_day() {
    let oneid = person(1).get();
    let page = |day: i64| {
        StoredRow::default()
            .with(ONEID, oneid)
            .with("at", day * DAY)
    };
    let rows = vec![
        page(3).with("id", "a").with("total", 20),
        page(1).with("id", "a"),
        page(2).with("id", "a").with("total", 30),
        page(4).with("total", 5),
        page(4).with("total", 6),
    ];
    let mut shop = Shop::new();
    shop.store("flat", rows, 1);
    let at = shop.derived("table: flat, occurrence: id, total: total");
    let (batches, _) = shop.scan(read(&at, &[ONEID, "at", "id", "_amount"], WINDOWS));
    let expected = [
        format!("{oneid} {DAY} a 30"),
        format!("{oneid} {} null 5", 4 * DAY),
        format!("{oneid} {} null 6", 4 * DAY),
    ];
    assert_eq!(sorted(texts(&batches)), sorted(expected.to_vec()));
}

#[test]
fn the_lines_of_an_order_without_a_number_are_one_occurrence() {
    let row = StoredRow::default().with(ONEID, person(1).get());
    let row = row.with("at", DAY).with("total", 9).with("price", 2);
    let row = row.with("products", r#"[{"price":2},{"price":3}]"#);
    for (table, lines) in [("", 2), ("table: elements, ", 3)] {
        let mut shop = Shop::new();
        shop.store("flat", vec![row.clone(); 2], 1);
        let at = shop.derived(&format!(
            "table: flat, occurrence: id, total: total, lines: {{{table}amount: price}}"
        ));
        let (batches, _) = shop.scan(read(&at, &[ONEID, "id"], WINDOWS));
        let keys = sorted(texts(&batches));
        let orders = keys.chunk_by(|left, right| left == right);
        assert_eq!(Vec::from_iter(orders.map(<[_]>::len)), [lines; 2]);
        assert!(keys.iter().all(|key| !key.ends_with("null")), "{keys:?}");
    }
}

#[test]
fn the_lines_of_an_order_without_a_decimal_key_are_one_occurrence() {
    let row = StoredRow::default().with(ONEID, person(1).get());
    let row = row.with("at", DAY).with("price", 5);
    let row = row.with("products", r#"[{"price":2},{"price":3}]"#);
    let mut shop = Shop::new();
    shop.store("flat", vec![row; 2], 1);
    // `total` is the table's decimal column that these rows lack.
    let at = shop.derived(
        "table: flat, occurrence: total, total: price, lines: {table: elements, amount: price}",
    );
    let (batches, _) = shop.scan(read(&at, &[ONEID, "total"], WINDOWS));
    let mut keys: Vec<Option<i128>> = Vec::new();
    for batch in &batches {
        let column = plain(batch.column(1)).unwrap();
        keys.extend(column.as_primitive::<Decimal128Type>());
    }
    keys.sort_unstable();
    let orders = keys.chunk_by(|left, right| left.is_some() && left == right);
    assert_eq!(Vec::from_iter(orders.map(<[_]>::len)), [2, 2]);
}

#[test]
fn a_line_has_the_amount_of_its_persons_whole_order() {
    let line = |ordinal: u32, day: i64, id: &str, price: i64| {
        let row = StoredRow::default().with(ONEID, person(ordinal).get());
        row.with("at", day * DAY)
            .with("id", id)
            .with("price", price)
    };
    let rows = vec![
        line(1, 1, "a", 10),
        line(1, 90, "a", 5),
        line(1, 90, "b", 2),
        line(2, 90, "a", 100),
    ];
    let mut shop = Shop::new();
    shop.store("flat", rows, 1);
    let at = shop.derived("table: flat, occurrence: id, amount: price");
    let (batches, _) = shop.scan(read(&at, &[ONEID, "price", "_own_amount"], WINDOWS));
    let first = person(1).get();
    let expected = [
        format!("{first} 10 15"),
        format!("{first} 2 2"),
        format!("{first} 5 15"),
        format!("{} 100 100", first + 1),
    ];
    assert_eq!(sorted(texts(&batches)), expected);
}

#[test]
fn rows_outside_the_times_are_skipped_within_a_section_and_still_give_facts() {
    let line = |ordinal: u32, day: i64, price: i64| {
        let row = StoredRow::default().with(ONEID, person(ordinal).get());
        row.with("id", "a")
            .with("at", day * DAY)
            .with("price", price)
    };
    let rows = vec![
        line(1, 1, 10),
        line(2, 1, 7),
        line(1, 90, 5),
        line(3, 91, 2),
    ];
    let mut shop = Shop::new();
    shop.store("flat", rows, 1);
    let at = shop.derived("table: flat, occurrence: id, amount: price");
    let (batches, _) = shop.scan(DerivedRead {
        times: Some(Bounds {
            min: 2 * DAY,
            max: 90 * DAY,
        }),
        ..read(&at, &["price", "_own_amount", ONEID], WINDOWS)
    });
    assert_eq!(texts(&batches), [format!("5 15 {}", person(1).get())]);
}

#[test]
fn a_filter_skips_rows_but_not_the_facts_of_the_others() {
    let oneid = person(1).get();
    let line = |day: i64, price: i64| {
        let row = StoredRow::default().with(ONEID, oneid).with("id", "a");
        row.with("at", day * DAY).with("price", price)
    };
    let mut shop = Shop::new();
    // Each of the first two lines is in a run of its own.
    shop.store("flat", vec![line(1, 10), line(90, 5), line(91, 2)], 2);
    let at = shop.derived("table: flat, occurrence: id, amount: price");
    let recent = Bounds {
        min: 90 * DAY,
        max: i64::MAX,
    };
    let time = at.schema.time.as_ref().unwrap();
    let (batches, _) = shop.scan(DerivedRead {
        filters: vec![
            time_filter(&at.schema, time, recent),
            col("_own_present").eq(lit(true)),
        ],
        ..read(&at, &[ONEID, "price", "_own_amount"], WINDOWS)
    });
    let expected = [format!("{oneid} 2 17"), format!("{oneid} 5 17")];
    assert_eq!(sorted(texts(&batches)), expected);
}
