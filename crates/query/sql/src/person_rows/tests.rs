//! Small shards asked by text: everybody at once and one by one.

use std::sync::Arc;

use tagma_core::catalog::ProducerId;
use tagma_core::id::RowSeq;
use tagma_core::journal::Retraction;
use tagma_core::schema::{TableKind, TableSchema};
use tagma_core::segment::scalar::EvalError;
use tagma_core::segment::{Plan, Scope, bind, parse};
use tagma_core::{AsOf, LogIndex, Value};
use tagma_engine::alive::LiveBitmap;
use tagma_engine::eval::{Evaluator, Program, RowLeaves, ShardView};

use super::{Error, ShardRows, ask_person, find_people_in_parts};
use crate::tables::Retracted;
use crate::test_world::{DAY, MARCH, Row, World, block_on, chain, row, shard, table};

/// People in the shard.
pub(super) const PEOPLE: u32 = 4;

struct Tables(Vec<TableSchema>);

impl Scope for Tables {
    fn table(&self, name: &str) -> Option<TableSchema> {
        self.0.iter().find(|t| t.name.as_str() == name).cloned()
    }

    fn table_names(&self) -> Vec<String> {
        self.0.iter().map(|t| t.name.to_string()).collect()
    }
}

pub(super) fn plan(world: &World, text: &str) -> Plan {
    let tables = world.tables.iter().map(|at| TableSchema::clone(&at.schema));
    let scope = Tables(tables.collect());
    let tree = parse(text).unwrap_or_else(|error| panic!("{text}: {error}"));
    let bound = bind(&tree, &scope, AsOf(world.as_of), "UTC");
    bound.unwrap_or_else(|error| panic!("{text}: {error}")).0
}

fn rows(world: &World) -> ShardRows {
    ShardRows {
        shard: shard(),
        ordinals: PEOPLE,
        tables: world.tables.clone(),
    }
}

/// The answer to the first subquery of a text for each person.
pub(super) fn answers(world: &World, query: &str) -> Vec<Result<Value, EvalError>> {
    let plan = plan(world, &format!("{query} IS NULL"));
    let rows = rows(world);
    let answer = |person| {
        let asked = ask_person(&world.runtime, &rows, &plan.rows, person);
        let mut asked = block_on(asked).unwrap_or_else(|e| panic!("{query}: {}", chain(&e)));
        asked.remove(0)
    };
    (0..PEOPLE).map(answer).collect()
}

/// Who is in a segment, found for everybody at once.
pub(super) fn members(world: &World, text: &str) -> Result<Vec<u32>, Error> {
    members_among(world, text, PEOPLE, 1)
}

/// The same in a shard of `ordinals` people, which is read in `parts`.
pub(super) fn members_among(
    world: &World,
    text: &str,
    ordinals: u32,
    parts: u32,
) -> Result<Vec<u32>, Error> {
    members_of_plan(world, &plan(world, text), ordinals, parts)
}

/// The same for a segment that is already bound.
pub(super) fn members_of_plan(
    world: &World,
    plan: &Plan,
    ordinals: u32,
    parts: u32,
) -> Result<Vec<u32>, Error> {
    let mut alive = LiveBitmap::new();
    alive
        .apply(LogIndex(1), Some(0..ordinals), [])
        .expect("in order");
    let alive = alive.at(LogIndex(1)).expect("readable");
    let leaves = RowLeaves::of(std::slice::from_ref(&plan.root));
    let people = (&alive, &Vec::new());
    let rows = ShardRows {
        ordinals,
        ..rows(world)
    };
    let found = find_people_in_parts(&world.runtime, &rows, &plan.rows, people, leaves, parts);
    let program = Program::compile(plan, &[])?.with_rows(Arc::new(block_on(found)?))?;
    let view = ShardView {
        shard: shard(),
        alive,
        population: ordinals,
        program: Arc::new(program),
    };
    let members = Evaluator::new(&view).members(0..view.chunks())?;
    Ok(members.iter().collect())
}

pub(super) fn int(value: i128) -> Result<Value, EvalError> {
    Ok(Value::Int(value))
}

fn event(ordinal: u32, index: u64, event: &'static str, price: f64) -> Row {
    Row {
        price: Some(price),
        qty: Some(i64::from(ordinal) + 1),
        at: Some(MARCH + index as i64 * DAY),
        ..row(ordinal, index, event)
    }
}

fn shop() -> World {
    let mut world = World::new();
    let stored = [
        event(0, 1, "pay", 0.1),
        event(0, 2, "pay", 0.2),
        event(1, 3, "view", 1.5),
        event(1, 4, "pay", 2.5),
    ];
    let later = [
        event(0, 6, "view", 0.3),
        event(2, 7, "pay", -0.000_000_000_5),
    ];
    world.add(
        table("events", TableKind::Events),
        1_000,
        &later,
        &[&stored[..2], &stored[2..]],
    );
    world
}

#[test]
fn floats_are_rounded_before_they_are_added() {
    let world = shop();
    let decimal = |unscaled, scale| Ok(Value::Decimal { unscaled, scale });
    assert_eq!(
        answers(&world, "(SELECT sum(price) FROM events)"),
        [
            decimal(600_000_000, 9),
            decimal(4_000_000_000, 9),
            decimal(-1, 9),
            decimal(0, 9)
        ]
    );
    assert_eq!(
        answers(
            &world,
            "(SELECT avg(price) FROM events WHERE event = 'pay')"
        ),
        [
            decimal(1_500_000_000_000, 13),
            decimal(25_000_000_000_000, 13),
            decimal(-10_000, 13),
            Ok(Value::Null)
        ]
    );
}

#[test]
fn rows_of_runs_and_memory_count_alike() {
    let world = shop();
    let pay = "(SELECT count(*) FROM events WHERE event = 'pay')";
    assert_eq!(answers(&world, pay), [int(2), int(1), int(1), int(0)]);
    let last = answers(&world, "(SELECT last(event) FROM events)");
    let text = |text: &str| Ok(Value::Text(text.to_owned()));
    assert_eq!(
        last,
        [text("view"), text("pay"), text("pay"), Ok(Value::Null)]
    );
    for (segment, expected) in [
        (format!("{pay} >= 1"), vec![0, 1, 2]),
        (format!("{pay} < 2"), vec![1, 2, 3]),
        (format!("NOT {pay} < 2 OR {pay} = 0"), vec![0, 3]),
        (
            "NOT EXISTS (SELECT 1 FROM events WHERE price > 0.25)".to_owned(),
            vec![2, 3],
        ),
        (
            "EXISTS (SELECT 1 FROM events WHERE ts < '2026-03-04')".to_owned(),
            vec![0],
        ),
    ] {
        assert_eq!(
            members(&world, &segment).expect("answers"),
            expected,
            "{segment}"
        );
    }
}

#[test]
fn rows_of_an_undone_load_are_nobodys() {
    let mut world = shop();
    let row = |index| {
        let seq = RowSeq::new(LogIndex(index), 0).expect("inside").0;
        (seq, seq + 1)
    };
    // One in a run, one in memory.
    let undone = Retraction {
        load: ProducerId(1),
        rows: vec![row(2), row(7)],
    };
    let mut retracted = Retracted::default();
    retracted.retract(LogIndex(900), undone);
    world.tables[0].retracted = Arc::new(retracted);
    let count = "(SELECT count(*) FROM events)";
    assert_eq!(answers(&world, count), [int(2), int(2), int(0), int(0)]);
    let found = members(&world, &format!("{count} > 0"));
    assert_eq!(found.expect("answers"), [0, 1]);
    world.tables[0].index = LogIndex(899);
    assert_eq!(answers(&world, count), [int(3), int(2), int(1), int(0)]);
}

#[test]
fn an_error_is_that_of_a_person_who_is_asked_about() {
    let mut world = shop();
    let mut huge = event(1, 8, "pay", 1e300);
    huge.at = None;
    world.tables.clear();
    world.add(
        table("events", TableKind::Events),
        1_000,
        &[event(0, 1, "pay", 1.0), huge],
        &[],
    );
    let sum = answers(&world, "(SELECT sum(price) FROM events)");
    assert!(sum[0].is_ok() && sum[1].is_err() && sum[2].is_ok());
    let error = members(&world, "(SELECT sum(price) FROM events) > 1").expect_err("too long");
    assert!(chain(&error).contains("1e300"), "{}", chain(&error));
    // What is certain is asked first: the row is not looked at.
    let guarded = "EXISTS (SELECT 1 FROM events WHERE price > 0.5 AND ts IS NOT NULL)";
    assert_eq!(members(&world, guarded).expect("answers"), [0]);
}

#[test]
fn a_table_that_was_not_given_is_named() {
    let world = shop();
    let plan = plan(&world, "EXISTS (SELECT 1 FROM events)");
    let rows = ShardRows {
        tables: Vec::new(),
        ..rows(&world)
    };
    let error = block_on(ask_person(&world.runtime, &rows, &plan.rows, 0)).expect_err("no table");
    std::assert_matches!(error, Error::NoTable(name) if name.as_str() == "events");
}
