//! `min` and `max` of the time over a run for each month, against a plain list of rows.

use std::sync::Arc;
use std::time::Duration;

use arrow::array::AsArray;
use arrow::datatypes::TimestampMicrosecondType;
use datafusion::common::Result;
use datafusion::physical_plan::{collect, displayable};
use tagma_core::AsOf;
use tagma_core::schema::{KeyScope, TableKind};

use super::orders::tests::monthly_orders;
use crate::guard::read_query;
use crate::limits::Stop;
use crate::planning::written_plan;
use crate::runtime::on_deep_stack;
use crate::session::{SessionSpec, bounded, build_session};
use crate::test_world::{DAY, MARCH, Row, World, block_on, name, row, shard, table};

/// Six months of `size` rows each, from March on. `qty` is the month.
fn months(size: u32) -> Vec<Row> {
    let one = |number: u32| {
        let month = i64::from(number / size);
        let days = 30 * month + i64::from(number * 7 % 29);
        Row {
            row: number,
            at: Some(MARCH + days * DAY + i64::from(number)),
            qty: Some(month),
            day: Some(number as i32),
            ..row(number % 10, 1, ["pay", "view"][number as usize % 2])
        }
    };
    (0..6 * size).map(one).collect()
}

/// Keyed table `t` with a run for each month, and reference table `r` with the kind `pay`.
fn world_of(rows: &[Row]) -> World {
    let mut lines = table("t", TableKind::Keyed);
    lines.key = vec![name("day")];
    lines.key_scope = Some(KeyScope::Table);
    let mut kinds = table("r", TableKind::Reference);
    kinds.key = vec![name("kind")];
    let mut world = World::new();
    world.add(lines, 9, &[], &Vec::from_iter(rows.chunks(rows.len() / 6)));
    world.add(kinds, 9, &[row(0, 1, "pay")], &[]);
    world
}

/// The physical plan as text, and the times in the only row of the result.
fn run(world: &World, sql: &str) -> (String, Result<Vec<Option<i64>>>) {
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
        let state = context.state();
        let plan = state.create_physical_plan(&written).await.expect("plans");
        let text = displayable(plan.as_ref()).indent(false).to_string();
        let batches = collect(bounded(plan, &stop).expect("a plan"), state.task_ctx()).await;
        (text, batches)
    };
    let (text, batches) = block_on(async { on_deep_stack(running).await }).expect("no panic");
    let times = batches.map(|batches| {
        let columns = batches.iter().flat_map(|batch| batch.columns());
        let times = columns.flat_map(|own| own.as_primitive::<TimestampMicrosecondType>().iter());
        Vec::from_iter(times)
    });
    (text, times)
}

fn bounds(rows: &[Row], matches: fn(&Row) -> bool) -> [Option<i64>; 2] {
    let times = rows.iter().filter(|row| matches(row));
    let times = Vec::from_iter(times.filter_map(|row| row.at));
    [times.iter().min().copied(), times.iter().max().copied()]
}

#[test]
fn bounds_are_those_of_the_rows_that_pass_filters_and_joins() {
    let rows = months(20);
    let world = world_of(&rows);
    type Matches = fn(&Row) -> bool;
    let cases: [(&str, Matches); 5] = [
        ("t", |_| true),
        ("t WHERE qty IN (1, 3) AND kind = 'view'", |row| {
            matches!(row.qty, Some(1 | 3)) && row.event == Some("view")
        }),
        ("t WHERE kind = 'none'", |_| false),
        (
            "(SELECT t.ts FROM t JOIN r ON t.kind = r.kind) AS paid",
            |row| row.event == Some("pay"),
        ),
        (
            "(SELECT ts FROM t WHERE qty = 2 UNION ALL SELECT ts FROM t WHERE qty = 4) AS two",
            |row| matches!(row.qty, Some(2 | 4)),
        ),
    ];
    for (from, matches) in cases {
        let (plan, found) = run(&world, &format!("SELECT min(ts), max(ts) FROM {from}"));
        assert!(plan.contains("TimeBoundsExec"), "{plan}");
        assert_eq!(found.expect(from), bounds(&rows, matches), "{from}");
    }
    for sql in [
        "SELECT min(ts), max(ts) FILTER (WHERE qty = 2) FROM t",
        "SELECT min(ts), max(ts) FROM (SELECT ts FROM t ORDER BY day LIMIT 50) AS earliest",
    ] {
        let (plan, _) = run(&world, sql);
        assert!(!plan.contains("TimeBoundsExec"), "{plan}");
    }
}

#[test]
fn the_months_between_the_bounds_and_outside_a_range_are_not_read() {
    let rows = months(20);
    let mut world = world_of(&rows);
    for month in &mut world.tables[0].runs[2..5] {
        Arc::make_mut(month).key = "missing".to_owned();
    }
    let (_, found) = run(&world, "SELECT min(ts), max(ts) FROM t");
    assert_eq!(found.expect("reads two runs"), bounds(&rows, |_| true));
    let (_, found) = run(&world, "SELECT min(ts), max(ts) FROM t WHERE qty = 3");
    assert!(found.is_err());

    world.as_of = MARCH + 170 * DAY + DAY / 2;
    let recent = "SELECT min(ts), max(ts) FROM (SELECT t.ts AS ts, r.qty FROM t \
                  LEFT JOIN r ON t.kind = r.kind) AS lines \
                  WHERE ts >= today() - INTERVAL '9 days' AND ts < now()";
    let days = |row: &Row| (161..171).contains(&((row.at.unwrap_or(0) - MARCH) / DAY));
    let (_, found) = run(&world, recent);
    assert_eq!(found.expect("reads one run"), bounds(&rows, days));
}

#[test]
fn orders_between_the_bounds_are_not_joined_to_their_lines() {
    let mut world = monthly_orders();
    let time_of = |order: i64| Some(MARCH + (order - 1) * 30 * DAY);
    for (condition, expected) in [
        ("_line_qty BETWEEN 2 AND 4", [time_of(2), time_of(4)]),
        ("_line_qty IN (1, 5)", [time_of(1), time_of(5)]),
        ("_line_qty IS NULL", [None, None]),
    ] {
        let sql = format!("SELECT min(at), max(at) FROM t WHERE {condition}");
        assert_eq!(run(&world, &sql).1.expect(condition), expected);
    }
    let orders = &mut world.tables[0].inputs[0];
    Arc::make_mut(&mut orders.runs[3]).key = "missing".to_owned();
    let (_, found) = run(&world, "SELECT min(at), max(at) FROM t");
    assert_eq!(found.expect("reads two runs"), [time_of(1), time_of(6)]);
}
