//! Distinct counts and row numbers by person against DataFusion's own operators.

use arrow::array::AsArray;
use arrow::datatypes::Int64Type;
use rand::SeedableRng;
use rand::rngs::StdRng;
use tagma_core::ErrorKind;
use tagma_core::schema::TableKind;

use super::tests::{assert_same, by_person, random_rows, run, with_memory, world_of};
use crate::session::kind_of;
use crate::test_world::{Row, World, row};

/// The number of orders, as tag forms count it.
const ORDERS: &str = "count(DISTINCT kind) + count(*) - count(kind)";

/// The view of a business event with a lookup.
const LINES: &str = "SELECT t.oneid, t.kind, t.amount, products.category FROM t \
    LEFT JOIN (VALUES (1, 'a'), (2, 'b'), (3, 'a')) products(sku, category) \
    ON t.qty = products.sku";

fn random_world(seed: u64) -> World {
    let rows = random_rows(&mut StdRng::seed_from_u64(seed), 10_000);
    world_of(TableKind::Events, 90, &rows)
}

/// Three people, of whom the second has `rows` different quantities, each of them twice.
fn large_person(rows: u32) -> World {
    let one = |number: u32| Row {
        row: number,
        qty: Some(i64::from(number * 7_919 % rows)),
        ..row(2, 1, "pay")
    };
    let mut all = Vec::from_iter((0..2 * rows).map(one));
    all.extend([row(1, 2, "pay"), row(3, 3, "pay")]);
    world_of(TableKind::Events, 9, &all)
}

#[test]
fn distinct_counts_equal_those_of_the_general_operator() {
    let world = random_world(21);
    let unfiltered = "count(*); count(DISTINCT kind); count(DISTINCT qty); count(DISTINCT amount); \
        count(DISTINCT ts); count(DISTINCT CAST(ts AS DATE)); sum(amount)";
    let filtered = "count(DISTINCT kind) FILTER (WHERE qty > 0); count(*); \
        count(DISTINCT day) FILTER (WHERE kind = 'pay'); \
        count(DISTINCT day) FILTER (WHERE kind = 'unknown'); \
        count(DISTINCT CASE WHEN amount > 0 THEN qty END)";
    let numbered = "count(DISTINCT repeat(kind, 5)); count(DISTINCT amount); count(amount); \
        count(DISTINCT ts); count(DISTINCT CAST(ts AS DATE))";
    // The first list has too many keys to number.
    for (list, is_merged) in [(unfiltered, true), (filtered, false), (numbered, false)] {
        let calls = Vec::from_iter(list.split("; ").map(str::to_owned));
        for rest in ["", "WHERE qty <> 1"] {
            let plan = assert_same(&world, &by_person(&calls, rest));
            assert!(plan.contains("DenseAggregateExec"), "{plan}");
            assert_eq!(plan.contains("order=Table"), is_merged, "{plan}");
            assert_eq!(plan.contains(", direct"), list == numbered, "{plan}");
        }
    }
    let of_no_rows = by_person(&[ORDERS.to_owned()], "WHERE kind = 'unknown'");
    let (_, rows) = run(&world, &of_no_rows, true);
    assert_eq!(rows.expect("runs").num_rows(), 0);
}

#[test]
fn orders_are_counted_over_lookups_and_several_sources() {
    let mut world = random_world(22);
    // DataFusion's operator, the reference, keeps two hash sets for every person.
    world.runtime = with_memory(&world, 512 << 20);
    let receipts = "SELECT oneid, 'shop' AS kind, amount, 'c' AS category FROM t WHERE qty = 0";
    for lines in [LINES.to_owned(), format!("{LINES} UNION ALL {receipts}")] {
        for order in ["", "ORDER BY oneid", "ORDER BY oneid DESC"] {
            let sql = format!(
                "SELECT oneid, {ORDERS} AS n, count(DISTINCT category) AS c, sum(amount) AS m \
                 FROM ({lines}) lines GROUP BY oneid {order}"
            );
            // Without an order, only the totals can be compared.
            let totals = format!("SELECT count(*), sum(n * c), sum(m) FROM ({sql}) totals");
            let plan = assert_same(&world, if order.is_empty() { &totals } else { &sql });
            assert!(
                plan.contains("DenseAggregateExec") || order.ends_with("DESC"),
                "{plan}"
            );
        }
    }
}

#[test]
fn sums_over_several_sources_equal_those_of_the_general_operator() {
    let world = random_world(24);
    let receipts = "SELECT oneid, 'shop' AS kind, amount, 'c' AS category FROM t WHERE qty = 0";
    for calls in [
        "sum(amount) AS m, count(*) AS n",
        "sum(amount) FILTER (WHERE category = 'a') AS m, count(kind) AS n",
    ] {
        let sql = format!(
            "SELECT oneid, {calls} FROM ({LINES} UNION ALL {receipts}) lines \
             GROUP BY oneid ORDER BY oneid"
        );
        let plan = assert_same(&world, &sql);
        assert!(plan.contains("DenseAggregateExec"), "{plan}");
        assert!(plan.contains("LookupExec"), "{plan}");
        assert!(!plan.contains("order=Table"), "{plan}");
    }
}

#[test]
fn a_lookup_with_repeated_keys_multiplies_rows() {
    let rows = random_rows(&mut StdRng::seed_from_u64(25), 300);
    let world = world_of(TableKind::Events, 90, &rows);
    let lines = LINES.replace("(3, 'a')", "(2, 'c')");
    let sql = format!(
        "SELECT oneid, count(category) AS n, sum(amount) AS m FROM ({lines}) lines \
         GROUP BY oneid ORDER BY oneid"
    );
    let plan = assert_same(&world, &sql);
    assert!(plan.contains("LookupExec"), "{plan}");
}

#[test]
fn merged_rows_take_over_after_the_last_person_that_was_returned() {
    // Numbering fails in the second window, on a row that the filter rejects.
    let rows = [row(1, 1, "7"), row(100_000, 2, "x"), row(100_000, 3, "8")];
    let world = world_of(TableKind::Events, 9, &rows);
    let distinct = "count(DISTINCT CAST(kind AS BIGINT)) FILTER (WHERE kind <> 'x')";
    let sql = by_person(&[distinct, "count(*)"].map(str::to_owned), "");
    let (plan, found) = run(&world, &sql, true);
    assert!(plan.contains("order=Windows"), "{plan}");
    let found = found.expect("runs");
    let counts = |at: usize| {
        found
            .column(at)
            .as_primitive::<Int64Type>()
            .values()
            .to_vec()
    };
    assert_eq!(counts(1), [1, 1]);
    assert_eq!(counts(2), [1, 2]);
    assert_eq!(world.runtime.held_bytes().0, 0);
}

#[test]
fn the_rows_of_one_person_may_span_batches() {
    let world = large_person(10_000);
    let counts = ["count(DISTINCT qty)", "count(*)"].map(str::to_owned);
    let plan = assert_same(&world, &by_person(&counts, ""));
    assert!(plan.contains("DenseAggregateExec"), "{plan}");
    let ranked = "SELECT oneid, qty, row_number() OVER (PARTITION BY oneid ORDER BY qty DESC) \
        FROM t";
    let plan = assert_same(&world, ranked);
    assert!(plan.contains("RowNumberExec: sort_keys=1"), "{plan}");
}

#[test]
fn row_numbers_continue_after_a_person_who_is_too_large_to_sort_in_place() {
    // The second person has 8 MB. The first is returned before that is known.
    let world = large_person(10_000);
    let ranked = "SELECT oneid, code, row_number() OVER (PARTITION BY oneid ORDER BY code DESC) \
        FROM (SELECT oneid, CAST(qty AS TEXT) || repeat('x', 400) AS code FROM t) codes";
    let plan = assert_same(&world, ranked);
    assert!(plan.contains("RowNumberExec: sort_keys=1"), "{plan}");
}

#[test]
fn the_values_of_one_person_count_against_the_memory_pool() {
    let mut world = large_person(5_000);
    world.runtime = with_memory(&world, 4 << 20);
    for (length, fits) in [(1, true), (1_000, false)] {
        let text = format!("CAST(qty AS TEXT) || repeat('x', {length})");
        let count = by_person(&[format!("count(DISTINCT {text})"), "count(*)".into()], "");
        let ranked = format!(
            "SELECT code, row_number() OVER (PARTITION BY oneid ORDER BY code) \
             FROM (SELECT oneid, {text} AS code FROM t) codes"
        );
        for sql in [count, ranked] {
            let failure = run(&world, &sql, true).1.err().map(|error| kind_of(&error));
            assert_eq!(failure, (!fits).then_some(ErrorKind::Exhausted), "{sql}");
            assert_eq!(world.runtime.held_bytes().0, 0);
        }
    }
}

#[test]
fn row_numbers_equal_those_of_the_general_operator() {
    let world = random_world(23);
    // The SQL of a `preference` tag.
    let preferred = |lines: &str| {
        format!(
            "SELECT oneid, choice, place FROM (SELECT oneid, choice, row_number() OVER \
             (PARTITION BY oneid ORDER BY score DESC, choice) AS place FROM (SELECT oneid, \
             category AS choice, coalesce(sum(amount), 0) AS score FROM ({lines}) lines \
             GROUP BY oneid, category) scored) ranked WHERE place <= 2 ORDER BY oneid, place"
        )
    };
    let plan = assert_same(&world, &preferred(LINES));
    assert!(plan.contains("RowNumberExec: sort_keys=2"), "{plan}");
    assert_same(&world, &preferred(&format!("{LINES} UNION ALL {LINES}")));
    let window = |call: &str, by: &str, rest: &str| {
        let call = format!("{call} OVER (PARTITION BY {by} ORDER BY ts) AS n");
        format!("SELECT {by}, ts, {call} FROM t {rest} ORDER BY {by}, n")
    };
    for (call, by, is_replaced) in [
        ("row_number()", "oneid", true),
        ("rank()", "oneid", false),
        ("row_number()", "qty", false),
    ] {
        let plan = assert_same(&world, &window(call, by, ""));
        assert_eq!(plan.contains("RowNumberExec"), is_replaced, "{plan}");
    }
    let of_no_rows = window("row_number()", "oneid", "WHERE kind = 'unknown'");
    let (_, rows) = run(&world, &of_no_rows, true);
    assert_eq!(rows.expect("runs").num_rows(), 0);
}
