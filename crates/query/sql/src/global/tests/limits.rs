//! What runs too long ends in time, what grows too big is refused, and nothing stays behind.

use std::sync::Arc;
use std::time::Duration;

use object_store::memory::InMemory;
use tagma_core::ErrorKind;

use super::cluster::{Person, asked, asked_within, people, texts};
use crate::session::{SqlRuntime, SqlRuntimeOptions};
use crate::test_world::chain;

fn many(times: usize) -> Vec<Person> {
    people().into_iter().cycle().take(60 * times).collect()
}

struct Bounds {
    memory: usize,
    spill: u64,
    seconds: u64,
}

/// Asks within bounds; afterwards nothing may be held.
fn within(
    bounds: Bounds,
    times: usize,
    sql: &str,
) -> Result<Vec<Vec<String>>, (ErrorKind, String)> {
    let folder = tempfile::tempdir().expect("a folder");
    let options = SqlRuntimeOptions {
        memory_bytes: bounds.memory,
        spill_dir: folder.path().to_path_buf(),
        spill_bytes: bounds.spill,
        cached_blocks: 4,
        time_limit: Duration::from_secs(bounds.seconds),
    };
    let runtime = SqlRuntime::new(&options, Arc::new(InMemory::new())).expect("a runtime");
    let long = Duration::from_secs(3_600);
    let answer = asked_within(&runtime, &many(times), 3, (sql, None), long);
    assert_eq!(runtime.held_bytes(), (0, 0), "{sql} holds something");
    let answer = answer.map(|batches| texts(&batches));
    answer.map_err(|error| (error.kind(), chain(&error)))
}

const ROOMY: Bounds = Bounds {
    memory: 256 << 20,
    spill: 256 << 20,
    seconds: 2,
};

/// Left alone, these queries run for hours.
#[test]
fn what_runs_too_long_is_stopped() {
    let long = |letter: &str| {
        let long = letter.repeat(5_000);
        // A function of the kind alone would be computed once for each kind.
        format!("replace(replace(concat(kind, amount), 'a', '{long}'), 'i', '{long}')")
    };
    let distance = format!(
        "SELECT max(levenshtein({}, {})) FROM events",
        long("x"),
        long("y")
    );
    for sql in [
        distance.as_str(),
        // Sorted anew for each row.
        "SELECT max(q) FROM (SELECT quantile(amount, 0.5) OVER \
         (ORDER BY ts ROWS UNBOUNDED PRECEDING) AS q FROM events)",
        // No pair of rows ever fits: the join never comes up for air.
        "SELECT count(*) FROM events a JOIN events b ON a.amount + b.amount < 0 - a.qty \
         JOIN events c ON b.amount + c.amount < 0 - a.qty",
        "SELECT count(*) FROM events a, events b, events c, events d",
        "SELECT count(*) FROM events a JOIN events b ON a.kind = b.kind \
         AND a.amount + b.amount < 0 - a.qty * b.qty",
    ] {
        let error = within(ROOMY, 300, sql).expect_err(sql);
        assert_eq!(error.0, ErrorKind::Timeout, "{sql}: {}", error.1);
        assert!(
            error.1.contains("ran longer than 2 s"),
            "{sql}: {}",
            error.1
        );
    }
}

#[test]
fn rows_that_are_too_many_for_one_block_give_the_same_result() {
    let sql = "SELECT oneid, kind, ts, amount, rank() OVER (ORDER BY amount DESC) FROM events \
               ORDER BY oneid, ts";
    let rows_with = |memory| {
        let bounds = Bounds {
            memory,
            seconds: 120,
            ..ROOMY
        };
        within(bounds, 2_000, sql).expect(sql)
    };
    let small = 48 << 20;
    let rows = rows_with(small);
    // A block takes at most an eighth of the memory, and a row has more than 32 bytes.
    assert!(32 * rows.len() > small / 8, "{}", rows.len());
    assert!(rows == rows_with(1 << 30));
}

#[test]
fn what_grows_too_big_is_refused() {
    for sql in [
        "SELECT ntile(9) OVER (ORDER BY amount) AS n, kind, ts, price FROM events",
        "SELECT a.amount FROM events a JOIN events b ON a.amount = b.amount ORDER BY 1",
        "SELECT quantile(amount, 0.5) FROM events",
        &nested(
            "concat(k, k, k, k, k, k, k, k, k, k)",
            9,
            "SELECT max(k) FROM",
        ),
        &nested(
            "k || k || k || k || k || k || k || k",
            9,
            "SELECT max(k) FROM",
        ),
    ] {
        let tight = Bounds {
            memory: 512 << 10,
            spill: 0,
            seconds: 60,
        };
        let error = within(tight, 500, sql).expect_err(sql);
        assert_eq!(error.0, ErrorKind::Exhausted, "{sql}: {}", error.1);
        let mentions = error.1.matches("--sql-memory").count();
        assert_eq!(mentions, 1, "{sql}: {}", error.1);
    }
}

/// `expression` over itself, `times` times.
fn nested(expression: &str, times: usize, outermost: &str) -> String {
    let innermost = "(SELECT kind AS k FROM events) AS t".to_owned();
    let nested = (0..times).fold(innermost, |inner, _| {
        format!("(SELECT {expression} AS k FROM {inner}) AS t")
    });
    format!("{outermost} {nested}")
}

#[test]
fn a_condition_that_doubles_while_it_is_planned_is_refused() {
    let sum = nested("k + k", 40, "SELECT count(*) FROM").replace("kind", "qty");
    let error = within(ROOMY, 1, &format!("{sum} WHERE k > 0")).expect_err("2^40 parts");
    assert_eq!(error.0, ErrorKind::Exhausted, "{}", error.1);
    assert!(
        error
            .1
            .contains("too large after its computed columns are expanded"),
        "{}",
        error.1
    );
}

#[test]
fn a_result_with_many_columns_has_shorter_batches() {
    let columns = Vec::from_iter((1..=70).map(|number| format!("spent + {number} AS c{number}")));
    let sql = format!("SELECT {} FROM people", columns.join(", "));
    let batches = asked(&many(100), 1, (&sql, None)).expect("rows");
    let rows = Vec::from_iter(batches.iter().map(|batch| batch.num_rows()));
    assert_eq!(rows.iter().sum::<usize>(), 6_000);
    assert!(rows.iter().all(|rows| *rows <= 2_048), "{rows:?}");
}
