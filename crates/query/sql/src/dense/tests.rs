//! The dense operator against DataFusion's own aggregation.

use std::sync::Arc;
use std::time::Duration;

use arrow::array::RecordBatch;
use arrow::compute::concat_batches;
use datafusion::common::Result;
use datafusion::execution::SessionStateBuilder;
use datafusion::physical_optimizer::optimizer::PhysicalOptimizer;
use datafusion::physical_plan::{collect, displayable};
use object_store::ObjectStore;
use rand::rngs::StdRng;
use rand::{Rng, SeedableRng};
use tagma_core::catalog::ProducerId;
use tagma_core::id::RowSeq;
use tagma_core::journal::Retraction;
use tagma_core::schema::TableKind;
use tagma_core::{AsOf, ErrorKind, LogIndex};

use crate::guard::read_query;
use crate::session::{
    SessionSpec, SqlRuntime, SqlRuntimeOptions, Stop, bounded, build_session, kind_of,
    on_deep_stack, written_plan,
};
use crate::test_world::{DAY, MARCH, Row, World, block_on, row, shard, table};

const EVENTS: [&str; 4] = ["pay", "view", "cart", "refund"];

/// Rows of a few heavy users, of many neighbors, and of people who are far apart.
pub(super) fn random_rows(random: &mut StdRng, count: usize) -> Vec<Row> {
    let prices = [0.0, -0.0, 1.5, -2.25, 1e9];
    let one = |number: usize| {
        let people = [3, 3_000, 3_000, 150_000][random.random_range(0..4)];
        let event = EVENTS[random.random_range(0..EVENTS.len())];
        let index = random.random_range(1..100);
        let mut made = row(random.random_range(0..people), index, event);
        made.row = number as u32;
        made.event = made.event.filter(|_| random.random_bool(0.95));
        made.from = random
            .random_bool(0.05)
            .then(|| random.random_range(1..100));
        let mut some = |low: i64, high: i64| {
            let value = random.random_range(low..high);
            random.random_bool(0.8).then_some(value)
        };
        made.at = some(0, 20).map(|days| MARCH + days * DAY);
        made.qty = some(-2, 5);
        made.amount = some(-9_999, 9_999).map(i128::from);
        made.price = some(0, 5).map(|number| prices[number as usize]);
        made.day = some(20_000, 20_009).map(|day| day as i32);
        made
    };
    (0..count).map(one).collect()
}

/// Table `t`, with hot rows and three runs, read at `index`.
pub(super) fn world_of(kind: TableKind, index: u64, rows: &[Row]) -> World {
    let mut world = World::new();
    let parts: Vec<&[Row]> = rows.chunks(rows.len().div_ceil(4)).collect();
    world.add(table("t", kind), index, parts[0], &parts[1..]);
    world
}

pub(super) fn with_memory(world: &World, memory_bytes: usize) -> SqlRuntime {
    let options = SqlRuntimeOptions {
        memory_bytes,
        spill_dir: world.spill.path().join("limited"),
        spill_bytes: 0,
        cached_blocks: 64,
        time_limit: Duration::MAX,
    };
    let store = Arc::clone(&world.store) as Arc<dyn ObjectStore>;
    SqlRuntime::new(&options, store).expect("a runtime")
}

/// The physical plan as text, and the result.
pub(super) fn run(world: &World, sql: &str, is_dense: bool) -> (String, Result<RecordBatch>) {
    let spec = SessionSpec {
        shard: shard(),
        as_of: AsOf(world.as_of),
        zone: world.zone,
        tables: world.tables.clone(),
        people: Arc::new(world.people.clone()),
    };
    let stop = Stop::after(Duration::MAX);
    let context = build_session(&world.runtime, &spec, &stop).expect("a session");
    let query = read_query(sql).expect(sql);
    let running = async move {
        let written = written_plan(&context, query).await.expect("plans");
        let mut state = context.state();
        if !is_dense {
            state = SessionStateBuilder::new_from_existing(state)
                .with_physical_optimizer_rules(PhysicalOptimizer::new().rules)
                .build();
        }
        let plan = state.create_physical_plan(&written).await.expect("plans");
        let text = displayable(plan.as_ref()).indent(false).to_string();
        let schema = plan.schema();
        let batches = collect(bounded(plan, &stop).expect("a plan"), state.task_ctx()).await;
        (
            text,
            batches.and_then(|all| Ok(concat_batches(&schema, &all)?)),
        )
    };
    block_on(async { on_deep_stack(running).await }).expect("no panic")
}

/// Compares both operators, including the order of rows; returns the plan with the rule.
pub(super) fn assert_same(world: &World, sql: &str) -> String {
    let (plan, dense) = run(world, sql, true);
    let (general_plan, general) = run(world, sql, false);
    assert!(!general_plan.contains("Dense"), "{general_plan}");
    let (dense, general) = (dense.expect(sql), general.expect(sql));
    assert!(general.num_rows() > 0, "{sql}");
    assert_eq!(dense.schema(), general.schema(), "{sql}");
    for (number, column) in general.columns().iter().enumerate() {
        assert!(dense.column(number) == column, "column {number}: {sql}");
    }
    assert_eq!(world.runtime.held_bytes().0, 0);
    plan
}

pub(super) fn by_person(aggregates: &[String], rest: &str) -> String {
    let named = aggregates.iter().enumerate();
    let named: Vec<String> = named.map(|(n, one)| format!("{one} AS a{n}")).collect();
    let named = named.join(", ");
    format!("SELECT oneid, {named} FROM t {rest} GROUP BY oneid")
}

fn calls() -> Vec<String> {
    let calls = "count(*); count(qty); sum(qty); sum(amount); sum(price); avg(amount); \
        sum(qty * amount); min(ts); max(day); min(amount); min(qty); bool_or(qty > 1); \
        bool_and(amount > 0); bit_xor(qty); bit_and(qty)";
    calls.split("; ").map(str::to_owned).collect()
}

const FILTERS: [&str; 12] = [
    "kind = 'pay' AND qty = 1",
    "qty = 2 AND event = 'pay'",
    "kind = 'view' AND qty = 1 AND ts >= '2026-03-10'",
    "kind IN ('pay', 'cart', 'pay')",
    "kind IN ('pay', 'a', 'b', 'refund', NULL) AND qty IN (-1, 0, 3, 4, 9)",
    "kind NOT IN ('pay', 'a', 'b', 'refund')",
    "kind = 'pay' OR qty = 1",
    "kind IN ('pay', 'view') AND amount > 0 AND kind IN ('view', 'cart')",
    "kind = 'unknown'",
    "amount > 50",
    "kind IS NULL",
    "3 = qty",
];

#[test]
fn results_equal_those_of_the_general_operator() {
    for (seed, kind, index) in [
        (1, TableKind::Events, 1_000),
        (2, TableKind::Events, 60),
        (3, TableKind::Attributes, 80),
    ] {
        let rows = random_rows(&mut StdRng::seed_from_u64(seed), 20_000);
        let mut world = world_of(kind, index, &rows);
        if seed == 2 {
            let rows = vec![(
                RowSeq::end_of(LogIndex(9)).0,
                RowSeq::end_of(LogIndex(20)).0,
            )];
            let load = ProducerId(1);
            Arc::make_mut(&mut world.tables[0].retracted)
                .retract(LogIndex(50), Retraction { load, rows });
        }
        for rest in ["", "WHERE kind = 'pay' AND ts >= '2026-03-05' AND qty <> 0"] {
            let plan = assert_same(&world, &by_person(&calls(), rest));
            assert!(plan.contains("DenseAggregateExec"), "{plan}");
            assert_eq!(plan.contains("order=Windows"), kind == TableKind::Events);
        }
        let ungrouped = "SELECT count(*), sum(amount), max(ts) FROM t WHERE qty > 0";
        let plan = assert_same(&world, ungrouped);
        assert_eq!(plan.contains("order=Windows"), kind == TableKind::Events);
    }
}

#[test]
fn filters_and_case_are_shared_and_routed() {
    let rows = random_rows(&mut StdRng::seed_from_u64(4), 6_000);
    let world = world_of(TableKind::Events, 90, &rows);
    let (mut filtered, mut cases) = (Vec::new(), Vec::new());
    for filter in FILTERS {
        filtered.extend(
            calls()
                .iter()
                .map(|call| format!("{call} FILTER (WHERE {filter})")),
        );
        for call in [
            "sum(CASE WHEN ? THEN amount END)",
            "sum(CASE WHEN ? THEN amount ELSE 0 END)",
            "sum(CASE WHEN ? THEN 1 ELSE 0 END)",
            "sum(CASE WHEN ? THEN qty ELSE 0 END) FILTER (WHERE amount > 0)",
            "avg(CASE WHEN ? THEN qty ELSE 0 END)",
            "count(CASE WHEN ? THEN qty END) FILTER (WHERE amount > 0)",
            "max(CASE WHEN ? THEN qty ELSE NULL END)",
        ] {
            cases.push(call.replace('?', filter));
        }
    }
    for aggregates in filtered.chunks(90).chain(cases.chunks(42)) {
        let plan = assert_same(&world, &by_person(aggregates, ""));
        assert!(plan.contains("DenseAggregateExec"), "{plan}");
        assert!(!plan.contains("routed=0"), "{plan}");
    }
    let plan = assert_same(&world, &by_person(&filtered[..75], ""));
    assert!(plan.contains("selections=5, routed=5"), "{plan}");
}

#[test]
fn other_shapes_keep_their_order_or_their_operator() {
    let rows = random_rows(&mut StdRng::seed_from_u64(5), 3_000);
    let world = world_of(TableKind::Events, 1_000, &rows);
    for (sql, is_dense, is_merged) in [
        ("SELECT DISTINCT oneid FROM t", true, false),
        (
            "SELECT p, sum(q) FROM (SELECT qty + 1 AS q, oneid AS p FROM t) GROUP BY p",
            true,
            false,
        ),
        (
            "SELECT oneid, min(price), max(price) FROM t GROUP BY oneid",
            true,
            true,
        ),
        (
            "SELECT oneid, max(kind), sum(qty) FROM t GROUP BY oneid",
            false,
            true,
        ),
        (
            "SELECT oneid, count(DISTINCT qty), count(*) FROM t GROUP BY oneid",
            true,
            false,
        ),
        (
            "SELECT oneid, count(DISTINCT price), count(*) FROM t GROUP BY oneid",
            false,
            true,
        ),
        (
            "SELECT oneid, count(*) FROM (SELECT oneid FROM t LIMIT 99) GROUP BY oneid",
            false,
            true,
        ),
        (
            "SELECT qty AS oneid, count(*) FROM t GROUP BY qty",
            false,
            true,
        ),
    ] {
        let plan = assert_same(&world, sql);
        assert_eq!(plan.contains("DenseAggregateExec"), is_dense, "{plan}");
        assert_eq!(plan.contains("order=Table"), is_merged, "{plan}");
    }
}

#[test]
fn scans_below_an_ungrouped_aggregate_are_merged_only_if_their_order_matters() {
    let rows = random_rows(&mut StdRng::seed_from_u64(14), 3_000);
    let world = world_of(TableKind::Events, 90, &rows);
    let lines = "(SELECT t.amount, products.category FROM t \
        LEFT JOIN (VALUES (1, 'a'), (2, 'b')) products(sku, category) ON t.qty = products.sku)";
    let both = "(SELECT qty FROM t WHERE kind = 'pay' UNION ALL SELECT qty FROM t WHERE qty > 2)";
    let by_qty = "(SELECT qty, sum(amount) AS total FROM t GROUP BY qty)";
    let by_oneid = "(SELECT oneid, max(kind) AS own FROM t GROUP BY oneid)";
    for (columns, from, is_merged) in [
        ("sum(amount), count(category), min(category)", lines, false),
        ("count(DISTINCT category), count(*)", lines, false),
        ("sum(qty), count(*)", both, false),
        ("max(total), count(*)", by_qty, false),
        ("count(own)", by_oneid, true),
        ("min(price), count(*)", "t", true),
        ("sum(qty)", "(SELECT qty FROM t LIMIT 99)", true),
    ] {
        let plan = assert_same(&world, &format!("SELECT {columns} FROM {from} AS q"));
        assert_eq!(plan.contains("order=Table"), is_merged, "{plan}");
    }
}

#[test]
fn columns_named_like_common_subexpressions_do_not_grow_the_plan() {
    let rows = random_rows(&mut StdRng::seed_from_u64(6), 100);
    let world = world_of(TableKind::Events, 1_000, &rows);
    let name = "__common_expr_1";
    let mut sql = format!("WITH c0 AS (SELECT oneid, amount > 0 AS {name} FROM t)");
    for level in 0..30 {
        let next = level + 1;
        let doubled = format!("({name} IS NULL) = {name} AS {name}");
        sql += &format!(", c{next} AS (SELECT oneid, {doubled} FROM c{level})");
    }
    sql += &format!(" SELECT oneid, bool_or({name}) FROM c30 GROUP BY oneid");
    assert_same(&world, &sql);
}

#[test]
fn a_sum_that_overflows_is_the_same_error() {
    let mut rows = vec![row(1, 1, "pay"); 4];
    for one in &mut rows {
        one.price = Some(3e28);
    }
    let world = world_of(TableKind::Events, 9, &rows);
    let sql = "SELECT oneid, sum(price) FROM t GROUP BY oneid";
    let errors = [true, false].map(|is_dense| run(&world, sql, is_dense).1.expect_err(sql));
    assert_eq!(errors[0].to_string(), errors[1].to_string());
}

#[test]
fn the_window_fits_the_memory_pool() {
    let one = |ordinal| Row {
        qty: Some(1),
        ..row(ordinal, 1, "pay")
    };
    let mut world = World::events(&Vec::from_iter((0..20_000).map(one)));
    let sums = (0..40).map(|n| format!("sum(qty + {n}) AS s{n}"));
    let sums = Vec::from_iter(sums).join(", ");
    // The results take 13 MB.
    let sql = format!("SELECT oneid, {sums} FROM events GROUP BY oneid");
    world.runtime = with_memory(&world, 512 << 10);
    assert_eq!(run(&world, &sql, true).1.expect("fits").num_rows(), 20_000);
    world.runtime = with_memory(&world, 8 << 10);
    let error = run(&world, &sql, true).1.expect_err("does not fit");
    assert_eq!(kind_of(&error), ErrorKind::Exhausted);
    assert_eq!(world.runtime.held_bytes().0, 0);
}

#[test]
fn groups_of_booleans_equal_those_of_the_general_operator() {
    let rows = random_rows(&mut StdRng::seed_from_u64(9), 20_000);
    let world = world_of(TableKind::Events, 1_000, &rows);
    let keys = [
        "qty > 1",
        "amount > 0",
        "kind = 'pay'",
        "day IS NULL",
        "price > 1",
        "qty = 0",
    ];
    let aggregates = format!(
        "{}, sum(qty) FILTER (WHERE amount > 50)",
        calls().join(", ")
    );
    for count in 2..=keys.len() {
        let keys = keys[..count].join(", ");
        let sql = format!("SELECT {keys}, {aggregates} FROM t GROUP BY {keys} ORDER BY {keys}");
        let plan = assert_same(&world, &sql);
        assert_eq!(plan.contains("FlagAggregateExec"), count <= 5, "{plan}");
    }
    let classes = |rest| {
        let people = by_person(&["count(*) > 1".into(), "sum(amount) > 0".into()], rest);
        format!("SELECT a0, a1, count(*) FROM ({people}) GROUP BY a0, a1 ORDER BY a0, a1")
    };
    assert!(assert_same(&world, &classes("")).contains("FlagAggregateExec"));
    let (_, empty) = run(&world, &classes("WHERE kind = 'unknown'"), true);
    assert_eq!(empty.expect("runs").num_rows(), 0);
}

#[test]
fn a_person_with_only_nulls_in_a_later_batch_has_a_null_result() {
    let one = |ordinal| Row {
        qty: (ordinal != 19_000).then_some(1),
        ..row(ordinal, 1, "pay")
    };
    let world = world_of(TableKind::Events, 9, &Vec::from_iter((0..20_000).map(one)));
    let calls = ["max(qty)", "bit_and(qty)", "bool_or(qty > 0)", "sum(qty)"];
    assert_same(&world, &by_person(&calls.map(str::to_owned), ""));
}

#[test]
fn a_scan_selects_one_event_from_hot_rows_and_every_kind_of_section() {
    let mut rows = random_rows(&mut StdRng::seed_from_u64(10), 20_000);
    // Too few for a section of their own.
    for (number, one) in rows.iter_mut().step_by(2_000).enumerate() {
        one.event = row(0, 1, ["rare", "other"][number % 2]).event;
    }
    for (kind, index) in [
        (TableKind::Events, 1_000),
        (TableKind::Events, 60),
        (TableKind::Attributes, 80),
    ] {
        let world = world_of(kind, index, &rows);
        for rest in [
            "WHERE kind = 'pay'",
            "WHERE 'rare' = kind",
            "WHERE kind <> 'pay'",
        ] {
            let is_absorbed = kind == TableKind::Events;
            let is_one_event = is_absorbed && !rest.contains("<>");
            let mut queries = vec![format!("SELECT count(*) FROM t {rest}")];
            if kind == TableKind::Events {
                queries
                    .extend([calls(), vec!["count(kind)".into()]].map(|own| by_person(&own, rest)));
            }
            for sql in queries {
                let plan = assert_same(&world, &sql);
                assert_eq!(plan.contains("FilterExec"), !is_absorbed, "{plan}");
                assert_eq!(plan.contains("event="), is_one_event, "{plan}");
            }
        }
    }
}

#[test]
fn direct_aggregates_equal_those_of_the_general_operator() {
    let calls = "count(*); count(qty); count(kind); count(NULL); sum(qty); sum(amount); min(ts); \
        max(ts); min(day); max(day); min(amount); max(amount); min(qty); max(qty)";
    let calls = Vec::from_iter(calls.split("; ").map(str::to_owned));
    for (seed, kind) in [(11, TableKind::Events), (12, TableKind::Attributes)] {
        let mut rows = random_rows(&mut StdRng::seed_from_u64(seed), 20_000);
        // Sums leave 64 bits in both directions, and some come back.
        for (number, one) in rows.iter_mut().step_by(3).enumerate() {
            one.qty = Some([i64::MAX, i64::MIN, i64::MAX - 1][number % 3]);
        }
        let world = world_of(kind, 80, &rows);
        for rest in ["", "WHERE kind = 'pay'", "WHERE qty > 0 AND amount < 0"] {
            let plan = assert_same(&world, &by_person(&calls, rest));
            assert!(plan.contains(", direct"), "{plan}");
        }
    }
}

#[test]
fn a_sum_that_is_cast_to_fewer_digits_fits_or_is_the_same_error() {
    let one = |(ordinal, amount)| Row {
        amount,
        ..row(ordinal, 1, "pay")
    };
    let amounts = [
        (1, Some(9_999)),
        (2, None),
        (3, Some(-9_999)),
        (3, Some(-1)),
    ];
    let world = world_of(TableKind::Events, 9, &amounts.map(one));
    let cast = |cast: &str, digits: u8| {
        by_person(
            &[format!("{cast}(sum(amount) AS DECIMAL({digits}, 2))")],
            "",
        )
    };
    assert_same(&world, &cast("CAST", 5));
    assert_same(&world, &cast("TRY_CAST", 4));
    let sql = cast("CAST", 4);
    let errors = [true, false].map(|is_dense| run(&world, &sql, is_dense).1.expect_err(&sql));
    assert_eq!(errors[0].to_string(), errors[1].to_string());
}

#[test]
fn integers_of_several_row_groups_equal_those_of_the_general_reader() {
    let mut rows = random_rows(&mut StdRng::seed_from_u64(13), 180_000);
    // One section has two row groups, with pages of all encodings, with and without NULLs.
    for (number, one) in rows.iter_mut().enumerate().take(140_000) {
        (one.event, one.from) = (row(0, 1, "pay").event, None);
        one.amount = Some(number as i128 * 7_919 % 1_000_003);
        one.day = one.day.map(|day| day + number as i32 % 20_000);
    }
    let (large, others) = rows.split_at(140_000);
    let calls = "count(*); count(qty); sum(qty); sum(amount); min(ts); max(ts); min(day); max(day)";
    let calls = Vec::from_iter(calls.split("; ").map(str::to_owned));
    for hot in [&others[..0], &others[..1_000]] {
        let mut world = World::new();
        let runs = [large, &others[1_000..9_000], &others[9_000..]];
        world.add(table("t", TableKind::Events), 1_000, hot, &runs);
        for rest in ["", "WHERE kind = 'pay'", "WHERE qty > 0"] {
            assert_same(&world, &by_person(&calls, rest));
        }
        assert_same(&world, "SELECT count(ts), sum(amount), max(day) FROM t");
    }
}
