//! Filters and groups across people on blocks, over sections and rows in memory.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use datafusion::physical_plan::displayable;
use tagma_core::schema::{KeyScope, TableKind};
use tagma_core::{AsOf, LogIndex};

use super::cluster::{asked_of, chance, texts};
use crate::global::Question;
use crate::global::plan::{optimised, physical_for};
use crate::global::plan_cache::shared_plan;
use crate::global::split::Splitter;
use crate::lowering::Consumer;
use crate::runtime::on_deep_stack;
use crate::session::{SessionSpec, Stop, build_session};
use crate::tag_run::ShardAt;
use crate::test_world::{
    DAY, FakePeople, MARCH, Row, World, batch, block_on, name, row, shard, table,
};

const KINDS: [&str; 6] = ["", "cart", "done", "paid", "shipped", "void"];

/// Each quarter of the rows has other strings, and so another dictionary.
fn lines() -> Vec<Row> {
    let line = |number: u32| {
        let mut one = row(chance(number, 300), u64::from(number / 10) + 1, "");
        one.row = number;
        let kind = KINDS[(number / 500 + chance(number + 1_000, 3)) as usize];
        one.event = (chance(number + 2_000, 10) > 0).then_some(kind);
        one.at = Some(MARCH + i64::from(chance(number + 3_000, 20)) * DAY);
        one.qty = (chance(number + 4_000, 5) > 0).then(|| i64::from(chance(number + 5_000, 9)));
        one.amount = Some(i128::from(chance(number + 6_000, 1_000)));
        one
    };
    (0..2_000).map(line).collect()
}

fn world_of(rows: &[Row]) -> World {
    let mut schema = table("t", TableKind::Events);
    schema.event = None;
    let parts = Vec::from_iter(rows.chunks(500));
    let mut world = World::new();
    world.add(schema, 1_000, parts[0], &parts[1..]);
    world
}

fn question(world: &World, sql: &str) -> Question {
    Question {
        sql: sql.to_owned(),
        zone: world.zone,
        as_of: AsOf(world.as_of),
        tables: vec![world.tables[0].schema.as_ref().clone()],
        tags: Vec::new(),
        tag: None,
        comments: Default::default(),
    }
}

/// Asserts that all of a shard's part runs on the blocks of so many `scans`.
fn assert_on_blocks(world: &World, sql: &str, scans: usize) {
    let spec = SessionSpec {
        shard: shard(),
        as_of: AsOf(world.as_of),
        zone: world.zone,
        tables: world.tables.clone(),
        people: Arc::new(world.people.clone()),
    };
    let stop = Stop::after(Duration::MAX);
    let context = build_session(&world.runtime, &spec, &stop).expect("a session");
    let question = question(world, sql);
    let planning = async move {
        let whole = optimised(&context, &question).await.expect("plans");
        let mut splitter = Splitter {
            query: 0,
            scalars: None,
            children: crate::global::ChildRows::WithParents,
            gather: None,
            parts: Vec::new(),
        };
        splitter.rest(whole).expect("splits");
        let part = splitter.parts.remove(0).plan;
        let consumer = Consumer {
            adds_groups: true,
            ignores_order: true,
            reads_codes: false,
        };
        let plan = physical_for(&context, part, &stop, consumer).await;
        let plan = plan.expect("plans");
        displayable(plan.as_ref()).indent(false).to_string()
    };
    let plan = block_on(async { on_deep_stack(planning).await }).expect("no panic");
    assert_eq!(plan, format!("Stoppable\n  BlockExec: scans={scans}\n"));
}

/// For each kind, NULL first: the number of rows, and the sum of their quantities.
fn totals<'r>(rows: impl Iterator<Item = &'r Row>) -> Vec<Vec<String>> {
    let mut groups: BTreeMap<Option<&str>, (usize, i64)> = BTreeMap::new();
    for one in rows {
        let (count, sum) = groups.entry(one.event).or_default();
        *count += 1;
        *sum += one.qty.unwrap_or(0);
    }
    let groups = groups.into_iter().map(|(kind, (count, sum))| {
        let kind = kind.unwrap_or("NULL").to_owned();
        vec![kind, count.to_string(), sum.to_string()]
    });
    groups.collect()
}

fn by_kind(from: &str) -> String {
    format!(
        "SELECT kind, count(*), sum(units) FROM ({from}) AS q GROUP BY kind \
         ORDER BY kind NULLS FIRST"
    )
}

fn assert_totals(world: &World, sql: &str, expected: &[Vec<String>]) {
    let rows = asked_of(&world.runtime, question(world, sql), vec![world.shard_at()]);
    assert_eq!(texts(&rows.expect(sql)), expected, "{sql}");
}

const LINES: &str = "SELECT kind, coalesce(qty, 0) AS units FROM t";

type Matches = fn(&Row) -> bool;

/// Compares filtered groups with those of `rows`, which are the visible rows of `world`.
fn assert_filtered_groups(world: &World, rows: &[Row]) {
    let cases: [(&str, Matches); 7] = [
        ("kind IN ('paid', 'done') AND ts >= '2026-03-05'", |one| {
            matches!(one.event, Some("paid" | "done")) && one.at >= Some(MARCH + 4 * DAY)
        }),
        ("kind IS NULL OR kind < 'd'", |one| one.event < Some("d")),
        ("kind NOT IN ('a', 'b', 'cart', 'void')", |one| {
            !matches!(one.event, None | Some("cart" | "void"))
        }),
        ("qty > 2 AND qty <= 6", |one| matches!(one.qty, Some(3..=6))),
        (
            "ts >= '2026-03-05' AND qty < 4 AND ts < '2026-03-09'",
            |one| {
                let days = Some(MARCH + 4 * DAY)..Some(MARCH + 8 * DAY);
                days.contains(&one.at) && one.qty.is_some_and(|qty| qty < 4)
            },
        ),
        ("qty <> 3", |one| one.qty.is_some_and(|qty| qty != 3)),
        ("kind = 'none' OR kind = 'nothing'", |_| false),
    ];
    for (condition, matches) in cases {
        let sql = by_kind(&format!("{LINES} WHERE {condition}"));
        assert_on_blocks(world, &sql, 1);
        assert_totals(world, &sql, &totals(rows.iter().filter(|one| matches(one))));
    }
}

#[test]
fn filtered_groups_by_codes_equal_those_of_the_rows() {
    let rows = lines();
    assert_filtered_groups(&world_of(&rows), &rows);
}

#[test]
fn the_differing_dictionaries_of_a_keyed_table_give_the_same_groups() {
    let mut rows = lines();
    for one in &mut rows {
        // The second run has other strings than the rest.
        let first = if one.row / 400 == 2 { 3 } else { 0 };
        let kind = KINDS[first + chance(one.row, 3) as usize];
        one.event = one.event.and(Some(kind));
        one.qty = Some(i64::from(one.row));
    }
    let mut schema = table("t", TableKind::Keyed);
    schema.key = vec![name("qty")];
    schema.key_scope = Some(KeyScope::Table);
    let parts = Vec::from_iter(rows.chunks(400));
    let mut world = World::new();
    // The end of the last run is not visible yet.
    world.add(schema, 190, parts[0], &parts[1..]);
    rows.retain(|one| one.index <= 190);

    let sql = by_kind(LINES);
    assert_totals(&world, &sql, &totals(rows.iter()));
    assert_filtered_groups(&world, &rows);
    let sql = "SELECT sum(qty) FROM t WHERE kind IN ('cart', 'void') AND amount >= 5.00";
    let matches =
        |one: &&Row| matches!(one.event, Some("cart" | "void")) && one.amount >= Some(500);
    let sum: i64 = rows.iter().filter(matches).filter_map(|one| one.qty).sum();
    assert_totals(&world, sql, &[vec![sum.to_string()]]);
}

#[test]
fn a_union_is_grouped_by_codes() {
    let rows = lines();
    let world = world_of(&rows);
    let sql = by_kind(&format!("{LINES} UNION ALL {LINES} WHERE qty > 4"));
    assert_on_blocks(&world, &sql, 2);
    let again = rows.iter().filter(|one| one.qty > Some(4));
    assert_totals(&world, &sql, &totals(rows.iter().chain(again)));
}

/// A row scope of the first hundred people, for queries that do not read `people`.
pub(super) fn first_hundred() -> Arc<FakePeople> {
    Arc::new(FakePeople {
        scope: Some(Arc::new((0..100).collect())),
        ..FakePeople::default()
    })
}

#[test]
fn a_cached_plan_reads_only_the_rows_of_its_execution() {
    let rows = lines();
    let world = world_of(&rows);
    let branch = format!("{LINES} WHERE qty > 4");
    for branches in [1, 2] {
        let sql = by_kind(&vec![branch.as_str(); branches].join(" UNION ALL "));
        let asked = question(&world, &sql);
        let mut scoped = world.shard_at();
        scoped.people = first_hundred();
        let mut earlier = world.shard_at();
        earlier.tables[0].index = LogIndex(120);
        let cases: [(ShardAt, Matches); 4] = [
            (scoped.clone(), |one| one.ordinal < 100),
            (world.shard_at(), |_| true),
            (earlier, |one| one.index <= 120),
            (scoped, |one| one.ordinal < 100),
        ];
        for (shard, is_visible) in cases {
            let found = asked_of(&world.runtime, asked.clone(), vec![shard]).expect(&sql);
            let all = rows.iter().cycle().take(branches * rows.len());
            let matching = all.filter(|one| one.qty > Some(4) && is_visible(one));
            assert_eq!(texts(&found), totals(matching), "{sql}");
            let shared = block_on(shared_plan(&world.runtime, &asked)).expect("cached");
            assert_eq!(shared.split_parts(), 1, "{sql}");
        }
    }
    // No cached plan refers to the table that it was made for.
    assert_eq!(Arc::strong_count(&world.tables[0].departed), 1);
}

#[test]
fn a_condition_that_computes_runs_on_blocks_too() {
    let rows = lines();
    let world = world_of(&rows);
    let sql = by_kind(&format!("{LINES} WHERE length(kind) = 4 AND qty > 1"));
    assert_on_blocks(&world, &sql, 1);
    let matches = |one: &&Row| one.event.is_some_and(|kind| kind.len() == 4) && one.qty > Some(1);
    assert_totals(&world, &sql, &totals(rows.iter().filter(matches)));
}

#[test]
fn totals_of_a_keyed_table_count_its_sections_and_its_large_and_small_hot_batches() {
    let line = |number: u32| Row {
        row: number % 100,
        qty: Some(number.into()),
        amount: (number % 7 != 3).then_some(i128::from(number % 50) * 100),
        ..row(
            chance(number, 900),
            u64::from(number / 100) + 1,
            KINDS[number as usize % 6],
        )
    };
    let rows = Vec::from_iter((0..12_000).map(line));
    let mut schema = table("t", TableKind::Keyed);
    schema.key = vec![name("qty")];
    schema.key_scope = Some(KeyScope::Table);
    let small = Vec::from_iter(rows[11_900..].chunks(30).map(|own| batch(&schema, own)));
    let mut world = World::new();
    let runs = [&rows[..1_000], &rows[1_000..2_000]];
    world.add(schema, 120, &rows[2_000..11_900], &runs);
    world.tables[0].hot.extend(small);

    let cases: [(&str, Matches); 2] = [
        ("", |_| true),
        ("WHERE kind = 'paid'", |one| one.event == Some("paid")),
    ];
    for index in [120, 15, 25, 119] {
        world.tables[0].index = LogIndex(index);
        for (condition, matches) in cases {
            let counted = || rows.iter().filter(|one| one.index <= index && matches(one));
            let cents: i128 = counted().filter_map(|one| one.amount).sum();
            let expected = vec![counted().count().to_string(), format!("{}.00", cents / 100)];
            let sql = format!("SELECT count(*), sum(amount) FROM t {condition}");
            assert_totals(&world, &sql, &[expected]);
        }
    }
}
