//! After an error, or without enough memory, DataFusion continues with the remaining people.

use std::sync::Arc;
use std::time::Duration;

use object_store::ObjectStore;
use tagma_core::ErrorKind;

use super::harness::{Engine, SMALL_BATCHES, assert_same, run};
use crate::errors::kind_of;
use crate::session::{SqlRuntime, SqlRuntimeOptions};
use crate::tables::BATCH_ROWS;
use crate::test_world::{Row, World, row};

/// 300 people with two events each, whose kind is a number unless `change` says otherwise.
fn people_with(change: impl Fn(&mut Row)) -> World {
    let mut rows = Vec::new();
    for number in 0..600 {
        let mut one = Row {
            row: number,
            qty: Some(i64::from(number % 5)),
            ..row(number / 2 * 1_000, 1, ["7", "8", "9"][number as usize % 3])
        };
        change(&mut one);
        rows.push(one);
    }
    World::events(&rows)
}

fn limit_memory(world: &mut World, memory_bytes: usize) {
    let options = SqlRuntimeOptions {
        memory_bytes,
        spill_dir: world.spill.path().join("limited"),
        spill_bytes: 0,
        cached_blocks: 4,
        time_limit: Duration::MAX,
    };
    let store = Arc::clone(&world.store) as Arc<dyn ObjectStore>;
    world.runtime = SqlRuntime::new(&options, store).expect("a runtime");
}

#[test]
fn an_error_in_a_branch_that_is_not_taken_neither_loses_nor_repeats_anyone() {
    let number = "CASE WHEN qty >= 0 THEN CAST(kind AS BIGINT) END";
    // In the first frame, in a later one, and in the last.
    for failing in [0, 301, 599] {
        let world = people_with(|one| {
            if one.row == failing {
                one.event = Some("x");
                one.qty = None;
            }
        });
        for sql in [
            format!("SELECT oneid, sum({number}) FROM events GROUP BY oneid ORDER BY oneid"),
            format!("SELECT qty, count(DISTINCT oneid), sum({number}) FROM events GROUP BY qty"),
            format!(
                "SELECT qty, sum({number}) OVER (PARTITION BY oneid) FROM events e \
                 WHERE EXISTS (SELECT 1 FROM events f WHERE f.oneid = e.oneid AND f.qty > 1 \
                 OR f.oneid = e.oneid AND f.qty IS NULL)"
            ),
        ] {
            assert!(assert_same(&world, &sql, Engine::Fallback) > 0);
        }
    }
}

#[test]
fn numbers_beyond_64_bits_stay_exact() {
    let world = people_with(|one| {
        if one.row > 400 {
            one.qty = Some([i64::MAX, i64::MAX - 1, i64::MIN][one.row as usize % 3]);
        }
    });
    let sums = "SELECT oneid, sum(qty), avg(qty), min(qty * 2) FROM events GROUP BY oneid";
    assert_same(&world, sums, Engine::Blocks);
    let running = "SELECT oneid, sum(qty) OVER (PARTITION BY oneid ORDER BY qty) FROM events";
    assert_same(&world, running, Engine::Fallback);
    let joined = "SELECT a.oneid, b.qty FROM events a \
        JOIN events b ON a.oneid = b.oneid AND a.qty * 2 = b.qty + b.qty";
    assert_same(&world, joined, Engine::Fallback);
}

#[test]
fn the_error_of_a_value_is_that_of_datafusion() {
    let world = people_with(|one| {
        one.price = Some(if one.row > 400 { 6e28 } else { 1.0 });
        one.amount = Some(one.row.into());
    });
    for value in [
        "sum(price)",
        "CAST(sum(amount) AS DECIMAL(3, 2))",
        "max(CAST(kind AS DATE))",
    ] {
        let sql = format!("SELECT oneid, {value} FROM events GROUP BY oneid");
        let (engine, found) = run(&world, &sql, Some(SMALL_BATCHES));
        let errors = [found, run(&world, &sql, None).1].map(|own| own.expect_err(&sql));
        assert_eq!(errors[0].to_string(), errors[1].to_string());
        assert_eq!(engine, Engine::Fallback, "{sql}");
    }
}

#[test]
fn many_results_need_little_memory() {
    let one = |ordinal| Row {
        qty: Some(1),
        ..row(ordinal, 1, "pay")
    };
    let mut world = World::events(&Vec::from_iter((0..5_000).map(one)));
    let sums = Vec::from_iter((0..40).map(|n| format!("sum(qty + {n}) AS s{n}"))).join(", ");
    // The results take 3 MB.
    let sql = format!("SELECT oneid, {sums} FROM events GROUP BY oneid");
    for (bytes, expected) in [(2 << 20, Engine::Blocks), (64 << 10, Engine::Fallback)] {
        limit_memory(&mut world, bytes);
        let (engine, rows) = run(&world, &sql, Some(256));
        assert_eq!((engine, rows.expect("fits").len()), (expected, 5_000));
    }
}

#[test]
fn the_values_of_one_person_count_against_the_memory_pool() {
    let one = |number: u32| Row {
        row: number,
        qty: Some(number.into()),
        ..row(2, 1, "pay")
    };
    let mut world = World::events(&Vec::from_iter((0..5_000).map(one)));
    limit_memory(&mut world, 4 << 20);
    for (length, fits) in [(1, true), (2_000, false)] {
        for text in [
            format!("CAST(qty AS TEXT) || repeat('x', {length})"),
            // It is computed once for each kind, and then copied for each row.
            format!("repeat(kind, {length})"),
        ] {
            let sql = format!(
                "SELECT code, row_number() OVER (PARTITION BY oneid ORDER BY code) \
                 FROM (SELECT oneid, {text} AS code FROM events) codes"
            );
            let failure = run(&world, &sql, Some(BATCH_ROWS)).1.err();
            let kind = failure.map(|error| kind_of(&error));
            assert_eq!(kind, (!fits).then_some(ErrorKind::Exhausted), "{sql}");
        }
    }
}

#[test]
fn a_list_of_a_person_is_not_copied_for_all_their_rows_at_once() {
    let one = |number: u32| Row {
        row: number,
        qty: Some(number.into()),
        ..row(2, 1, "pay")
    };
    let world = World::events(&Vec::from_iter((0..2_500).map(one)));
    let lists = "SELECT oneid, array_agg(qty) AS list FROM events GROUP BY oneid";
    let sql = format!(
        "SELECT e.oneid, sum(list[qty + 1]) FROM events e JOIN ({lists}) l ON e.oneid = l.oneid \
         GROUP BY e.oneid"
    );
    let (engine, rows) = run(&world, &sql, Some(256));
    assert_eq!(rows.expect(&sql)[0][1], (0..2_500).sum::<u32>().to_string());
    assert_eq!(engine, Engine::Fallback);
}
