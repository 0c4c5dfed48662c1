//! Blocks give the results that DataFusion does, over small random tables with NULLs.

use std::sync::Arc;

use arrow::array::{Int64Array, RecordBatch};
use rand::rngs::StdRng;
use rand::{RngExt, SeedableRng};
use tagma_core::id::{DETACHED, Owners, WAITING, guest_slot};
use tagma_core::journal::ErasedData;
use tagma_core::row_changes::RowSet;
use tagma_core::schema::{KeyScope, Parent, ParentLink, TableKind, TableSchema, TagKind};
use tagma_core::{LogIndex, Value};

use super::grammar::random_query;
use super::harness::{Engine, SMALL_BATCHES, assert_same, run};
use crate::blocks::BlockCache;
use crate::runtime::Extension;
use crate::tables::{TableAt, TableHistory};
use crate::test_world::{DAY, MARCH, Row, World, batch, name, person, row, shard, table, zone};

const KINDS: [&str; 5] = ["pay", "view", "cart", "", "refund"];

/// The distance between people, so that a chunk has about ten.
const PEOPLE_STEP: u32 = 7_000;

/// Rows of one heavy user and of 50 others, in the week in which Havana skips a midnight.
fn random_rows(random: &mut StdRng, count: u32) -> Vec<Row> {
    let one = |number: u32| {
        let ordinal = random.random_range(0..58_u32).saturating_sub(7) * PEOPLE_STEP;
        let index = random.random_range(1..100);
        let mut some = |end: i64| {
            let value = random.random_range(0..end);
            random.random_bool(0.85).then_some(value)
        };
        Row {
            row: number,
            event: some(5).map(|kind| KINDS[kind as usize]),
            at: some(30).map(|step| MARCH + 4 * DAY + step * DAY / 48 * 9),
            qty: some(7).map(|qty| qty - 2),
            amount: some(12).map(|amount| i128::from(amount) * 125 - 250),
            price: some(5).map(|price| [0.0, -0.0, 1.5, -2.25, 1e9][price as usize]),
            day: some(4).map(|day| 20_518 + day as i32),
            ..row(ordinal, index, "")
        }
    };
    (0..count).map(one).collect()
}

/// Adds a table with two runs and rows in memory, of which a tenth are not visible yet.
fn add(world: &mut World, schema: TableSchema, rows: &[Row]) {
    let parts = Vec::from_iter(rows.chunks(rows.len().div_ceil(3)));
    world.add(schema, 90, parts[0], &parts[1..]);
}

/// Gives `rows` of the last table to `owners`, and adds the table that shows them.
fn add_unowned(world: &mut World, owners: Owners, rows: &[Row], oneid: impl Fn(&Row) -> i64) {
    let stored = world.tables.last_mut().expect("a table");
    let rows_of_people = batch(&stored.schema, rows);
    let mut columns = rows_of_people.columns().to_vec();
    columns[0] = Arc::new(Int64Array::from_iter_values(rows.iter().map(oneid)));
    let rows = RecordBatch::try_new(rows_of_people.schema(), columns);
    stored.hot.push(rows.expect("the same columns"));
    let unowned = TableAt {
        schema: Arc::new(stored.schema.unowned(owners).expect("a name")),
        hot: Vec::new(),
        runs: Vec::new(),
        inputs: vec![stored.clone()],
        ..stored.clone()
    };
    world.tables.push(unowned);
}

/// Orders `o` with the number `qty`, which some lack as after a conversion, and their lines `l`.
fn add_orders(world: &mut World, random: &mut StdRng) {
    let keyed = |table_name: &str, key: &[&str]| TableSchema {
        key: key.iter().map(|column| name(column)).collect(),
        key_scope: Some(KeyScope::Table),
        ..table(table_name, TableKind::Keyed)
    };
    let mut orders = random_rows(random, 90);
    for order in &mut orders {
        order.qty = order.qty.and(Some(i64::from(order.row) - 2));
    }
    let (orders, of_guests) = orders.split_at(70);
    add(world, keyed("o", &["qty"]), orders);
    let slot = |order: &Row| guest_slot(u64::from(order.row % 7) << 15);
    add_unowned(world, Owners::Guests, of_guests, slot);
    let mut lines = random_rows(random, 120);
    for line in &mut lines {
        let order = &orders[random.random_range(0..orders.len())];
        line.ordinal = order.ordinal;
        line.qty = Some(i64::from(order.row) - 2);
    }
    let parent = Some(Parent {
        table: name("o"),
        link: ParentLink::Key(vec![name("qty")]),
    });
    let child = keyed("l", &["qty", "price"]);
    add(world, TableSchema { parent, ..child }, &lines[..90]);
    let place = |line: &Row| [WAITING, DETACHED][line.row as usize % 2];
    add_unowned(world, Owners::Waiting, &lines[90..], place);
}

/// Events `t`, attributes `a`, products `p`, orders and people. An odd seed lets blocks be kept.
fn random_world(seed: u64) -> World {
    let random = &mut StdRng::seed_from_u64(seed);
    let mut world = World::new();
    world.zone = zone("America/Havana");
    add(
        &mut world,
        table("t", TableKind::Events),
        &random_rows(random, 160),
    );
    add(
        &mut world,
        table("a", TableKind::Attributes),
        &random_rows(random, 60),
    );
    add_orders(&mut world, random);
    let mut products = random_rows(random, 4);
    for (product, kind) in products.iter_mut().zip(KINDS) {
        product.ordinal = 0;
        product.event = Some(kind);
    }
    let schema = TableSchema {
        key: vec![name("kind")],
        ..table("p", TableKind::Reference)
    };
    add(&mut world, schema, &products);
    let history = (seed % 2 == 1).then_some(TableHistory {
        shard: shard(),
        floor: LogIndex::ZERO,
        deleted: LogIndex::ZERO,
    });
    for table in &mut world.tables {
        table.history = history;
        table
            .inputs
            .iter_mut()
            .for_each(|own| own.history = history);
    }
    let profiles = random_rows(random, 60);
    let tag = |value: fn(&Row) -> Option<Value>| {
        let values = profiles
            .iter()
            .filter_map(|one| Some((one.ordinal, value(one)?)));
        Some(values.collect())
    };
    let cities = tag(|one| Some(Value::Text(one.event?.into())));
    let spent = tag(|one| Some(Value::Int(one.qty?.into())));
    world.people.alive = (0..55).map(|number| number * PEOPLE_STEP).collect();
    world.people.tags = [
        (name("city"), (TagKind::Category, cities)),
        (name("spent"), (TagKind::Int, spent)),
    ]
    .into();
    world
}

#[test]
fn random_queries_give_the_results_of_datafusion() {
    let mut rows = 0;
    for seed in 0..4 {
        let world = random_world(seed);
        let random = &mut StdRng::seed_from_u64(seed);
        for _ in 0..25 {
            let sql = random_query(random);
            rows += assert_same(&world, &sql, Engine::Blocks);
        }
    }
    assert!(rows > 4_000, "{rows}");
}

#[test]
fn kept_blocks_give_them_after_a_load_at_an_earlier_index_in_a_scope_and_after_an_erasure() {
    let changes: [fn(&mut World); 6] = [
        |world| read_at(world, 99),
        |world| {
            let mut rows = random_rows(&mut StdRng::seed_from_u64(0), 6);
            rows.iter_mut().for_each(|one| one.index = 100);
            for table in &mut world.tables[..2] {
                table.hot.push(batch(&table.schema, &rows));
            }
            read_at(world, 100);
        },
        |world| read_at(world, 99),
        |world| {
            let people = (0..55).step_by(2).map(|number| number * PEOPLE_STEP);
            world.people.scope = Some(Arc::new(people.collect()));
        },
        |world| world.people.scope = None,
        |world| {
            let erased = ErasedData {
                people: RowSet::of(&[person(0).get()]),
                rows: RowSet::default(),
            };
            for table in &mut world.tables {
                Arc::make_mut(&mut table.erased).add(shard(), LogIndex(101), erased.clone());
            }
            read_at(world, 101);
        },
    ];
    let mut world = random_world(1);
    let random = &mut StdRng::seed_from_u64(4);
    let everything = "SELECT oneid, count(DISTINCT kind), count(ts), sum(amount), sum(qty), \
        max(price), max(day) FROM t GROUP BY oneid";
    let mut results = Vec::new();
    for change in changes {
        change(&mut world);
        for _ in 0..5 {
            assert_same(&world, &random_query(random), Engine::Blocks);
        }
        // An event table is kept from its second scan on.
        assert_same(&world, everything, Engine::Blocks);
        let rows = run(&world, everything, Some(SMALL_BATCHES)).1;
        results.push(rows.expect(everything));
        assert!(world.runtime.extension::<BlockCache>().bytes() > 0);
    }
    assert!(results.windows(2).all(|pair| pair[0] != pair[1]));
    assert!(results[0] == results[2] && results[0] == results[4]);
}

fn read_at(world: &mut World, index: u64) {
    for table in &mut world.tables {
        table.index = LogIndex(index);
        for input in &mut table.inputs {
            input.index = LogIndex(index);
        }
    }
}

#[test]
fn rows_with_equal_keys_count_in_the_order_of_their_arrival() {
    let calls = "first_value(qty ORDER BY ts) AS b, last_value(qty ORDER BY ts) AS c, \
        last_value(qty ORDER BY day) AS d, last_value(qty ORDER BY day) IGNORE NULLS AS e, \
        first_value(kind ORDER BY ts) IGNORE NULLS AS f";
    let over = "OVER (PARTITION BY oneid ORDER BY ts)";
    for world in [0, 1].map(random_world) {
        for sql in [
            format!("SELECT oneid, {calls} FROM t GROUP BY oneid"),
            format!("SELECT oneid, {calls} FROM o GROUP BY oneid"),
            format!("SELECT oneid, qty, row_number() {over}, lag(kind) {over} FROM t"),
        ] {
            assert_same(&world, &sql, Engine::Blocks);
        }
    }
}

#[test]
fn rows_of_different_owners_are_not_taken_for_one_owners() {
    let world = random_world(0);
    let guests = "(SELECT oneid, qty FROM o UNION ALL SELECT NULL, qty FROM _guests_o) r";
    let unmatched = "(SELECT y.oneid FROM t x LEFT JOIN a y ON x.oneid = y.oneid) r";
    for sql in [
        "SELECT qty, count(*) OVER (PARTITION BY qty) FROM o",
        "SELECT qty, count(*) OVER (PARTITION BY qty) FROM _waiting_l",
        &format!("SELECT qty, count(*) OVER (PARTITION BY oneid) FROM {guests}"),
        &format!("SELECT oneid, count(*) OVER (PARTITION BY oneid) FROM {unmatched}"),
        "SELECT x.oneid, y.oneid FROM o x JOIN o y ON x.qty IS NOT DISTINCT FROM y.qty",
        "SELECT x.oneid, y.oneid FROM o x JOIN a y ON x.qty = y.qty",
        "SELECT x.oneid, y.oneid FROM t x FULL JOIN a y ON x.oneid = y.oneid",
        "SELECT p.kind, t.oneid FROM p LEFT JOIN t ON p.kind = t.kind AND t.qty = p.qty",
        "SELECT oneid FROM l WHERE qty NOT IN (SELECT qty FROM o WHERE kind = 'pay')",
        "SELECT oneid, count(*) FROM (SELECT oneid FROM t LIMIT 99) r GROUP BY oneid",
    ] {
        assert_same(&world, sql, Engine::DataFusion);
    }
}

#[test]
fn a_date_is_cast_to_its_first_instant_where_midnight_is_skipped() {
    let times = "max(CAST(day AS TIMESTAMP)), max(TRY_CAST(day AS TIMESTAMP)), \
        max(CAST(DATE '2026-03-08' AS TIMESTAMP)), max(CAST(CAST(day AS TEXT) AS TIMESTAMP)), \
        max(TRY_CAST(CAST(day AS TEXT) AS TIMESTAMP))";
    let sql = format!("SELECT oneid, {times} FROM t WHERE day = '2026-03-08' GROUP BY oneid");
    for batch_rows in [None, Some(SMALL_BATCHES)] {
        let rows = run(&random_world(0), &sql, batch_rows).1.expect(&sql);
        assert_eq!(rows[0][1..], ["2026-03-08T01:00:00-04:00"; 5]);
    }
}

#[test]
fn instants_move_by_local_days_whether_or_not_the_clocks_change() {
    let calls = "max(ts + INTERVAL '2 days'), min(ts - INTERVAL '30 days')";
    let sql = format!("SELECT oneid, {calls} FROM t GROUP BY oneid");
    for name in ["America/Havana", "Asia/Shanghai"] {
        let mut world = random_world(0);
        world.zone = zone(name);
        assert_same(&world, &sql, Engine::Blocks);
    }
}

#[test]
fn days_are_counted_between_any_two_times() {
    let later = "ts + INTERVAL '30 hours'";
    let calls = format!(
        "sum(datediff(ts, day)), sum(datediff({later}, ts)), sum(days_between(ts, {later})), \
         sum(datediff('day', day, ts)), sum(datediff('week', ts, {later}))"
    );
    let sql = format!("SELECT oneid, {calls} FROM t GROUP BY oneid");
    assert_same(&random_world(0), &sql, Engine::Blocks);
}

#[test]
fn a_condition_on_the_local_day_skips_no_row_that_satisfies_it() {
    // Each row is a run of its own, which a scan can skip. They are near the start of 2026.
    let one = |step: u32| Row {
        row: step,
        at: Some(MARCH - 59 * DAY + (i64::from(step) - 14) * DAY / 2),
        ..row(1, 1, "pay")
    };
    let rows = Vec::from_iter((0..28).map(one));
    let mut world = World::new();
    world.add(
        table("t", TableKind::Events),
        9,
        &[],
        &Vec::from_iter(rows.chunks(1)),
    );
    for zone_name in ["Pacific/Kiritimati", "Pacific/Pago_Pago"] {
        world.zone = zone(zone_name);
        for test in [
            "to_date(ts) ? DATE '2026-01-02'",
            "year(ts) ? 2026",
            "year(ts) ? 2025",
            "date_trunc('month', ts) ? DATE '2025-12-01'",
            "datediff(@as_of, ts) ? 60",
            "-2 ? days_between(TIMESTAMP '2026-01-01 23:00:00', ts)",
        ] {
            for condition in ["=", "<=", ">"].map(|op| test.replace('?', op)) {
                let count = |rest: &str| {
                    let sql = format!("SELECT oneid, count(*) {rest} GROUP BY oneid");
                    let rows = run(&world, &sql, Some(SMALL_BATCHES)).1.expect(&sql);
                    rows.first().map_or("0".to_owned(), |row| row[1].clone())
                };
                let expected = count(&format!("FILTER (WHERE {condition}) FROM t"));
                let found = count(&format!("FROM t WHERE {condition}"));
                assert_eq!(found, expected, "{condition} in {zone_name}");
            }
        }
    }
}

#[test]
fn lists_keep_or_omit_nulls() {
    let calls = "array_agg(DISTINCT y.oneid), array_agg(y.kind ORDER BY x.qty DESC), \
        array_agg(y.ts) IGNORE NULLS, collect_list(DISTINCT y.amount) FILTER (WHERE x.qty > 2), \
        array_agg(DISTINCT y.qty ORDER BY y.qty DESC), \
        array_agg(x.qty > 0) FILTER (WHERE x.qty > 3)";
    let joined = "t x LEFT JOIN l y ON x.oneid = y.oneid AND x.kind = y.kind";
    let sql = format!("SELECT x.oneid, {calls} FROM {joined} GROUP BY x.oneid");
    assert_same(&random_world(1), &sql, Engine::Blocks);
}

#[test]
fn groups_without_rows_are_empty() {
    let world = random_world(0);
    let calls = "max(price) FILTER (WHERE price > 1), bit_xor(qty) FILTER (WHERE qty > 3)";
    let filtered = format!("SELECT oneid, {calls} FROM t GROUP BY oneid");
    assert_same(&world, &filtered, Engine::Blocks);
    for sql in [
        "SELECT oneid, count(DISTINCT qty), max(price) FROM t WHERE kind = 'x' GROUP BY oneid",
        "SELECT rank() OVER (PARTITION BY oneid ORDER BY qty) FROM t WHERE kind = 'x'",
        "SELECT qty, count(*) FROM t WHERE kind = 'x' GROUP BY qty",
    ] {
        assert_eq!(assert_same(&world, sql, Engine::Blocks), 0);
    }
}

#[test]
fn an_expression_that_is_used_twice_at_each_level_is_computed_once() {
    let name = "__common_expr_1";
    let mut sql = format!("WITH c0 AS (SELECT oneid, amount > 0 AS {name} FROM t)");
    for level in 0..30 {
        let next = level + 1;
        let doubled = format!("({name} IS NULL) = {name} AS {name}");
        sql += &format!(", c{next} AS (SELECT oneid, {doubled} FROM c{level})");
    }
    sql += &format!(" SELECT oneid, bool_or({name}) FROM c30 GROUP BY oneid");
    let (engine, rows) = run(&random_world(0), &sql, Some(SMALL_BATCHES));
    assert!(engine == Engine::Blocks && rows.is_ok_and(|rows| !rows.is_empty()));
}
