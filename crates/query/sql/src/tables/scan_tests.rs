//! Scans of large sections against a plain list of rows, and errors of the store.

use std::sync::Arc;

use arrow::array::RecordBatch;
use arrow::compute::concat_batches;
use datafusion::common::ScalarValue;
use datafusion::execution::SessionStateBuilder;
use datafusion::logical_expr::{Expr, col, lit};
use futures::TryStreamExt;
use object_store::ObjectStore;
use object_store::local::LocalFileSystem;
use object_store::memory::InMemory;
use rand::rngs::StdRng;
use rand::{RngExt, SeedableRng};
use tagma_core::ErrorKind;
use tagma_core::schema::{TableKind, TagKind};
use tagma_core::time::Zone;

use super::context::scan_context;
use super::early_filter::EarlyFilter;
use super::exposure::Exposure;
use super::scan::{BATCH_ROWS, StoredRows};
use crate::columns::numbers;
use crate::test_world::{MARCH, Row, World, block_on, person, row, table};

/// `qty` of the merged rows that a scan with `filter` returns.
fn scanned(world: &World, filter: Expr) -> Vec<i64> {
    let at = &world.tables[0];
    let stored = StoredRows::new(
        at,
        &Exposure::new(&at.schema, at.zone, Zone::UTC),
        &[filter],
    );
    merged_numbers(world, &stored)
}

/// `qty` of the merged rows of `stored`.
fn merged_numbers(world: &World, stored: &Arc<StoredRows>) -> Vec<i64> {
    let columns = ["oneid", "qty"].map(|name| stored.schema.index_of(name).expect("a column"));
    let context = scan_context(&world.runtime);
    let rows = stored.merged(&columns, &context).expect("opens");
    let schema = rows.schema();
    let batches: Vec<RecordBatch> = block_on(rows.try_collect()).expect("reads");
    assert!(batches.iter().all(|batch| batch.num_rows() <= BATCH_ROWS));
    let all = concat_batches(&schema, &batches).expect("one schema");
    numbers(&all, "qty").expect("a column").values().to_vec()
}

#[test]
fn merged_rows_are_in_order_and_only_pages_without_a_match_are_skipped() {
    let mut random = StdRng::seed_from_u64(1);
    let one = |number: u32| {
        // One person has more rows than a batch in each run.
        let ordinal = if number.is_multiple_of(3) {
            500
        } else {
            random.random_range(0..40_000)
        };
        Row {
            row: number % 1_000,
            qty: Some(number.into()),
            at: random
                .random_bool(0.9)
                .then(|| MARCH + random.random_range(0..99)),
            day: (ordinal > 20_000).then_some(ordinal as i32),
            ..row(ordinal, 1 + u64::from(number / 1_000), "pay")
        }
    };
    let mut rows: Vec<Row> = (0..170_000).map(one).collect();
    let mut world = World::new();
    // The first run has two row groups, and the second has rows after the index.
    let runs = [&rows[1_000..140_000], &rows[140_000..]];
    world.add(table("t", TableKind::Events), 168, &rows[..1_000], &runs);
    rows.retain(|row| row.index <= 168);
    rows.sort_by_key(|row| (row.ordinal, row.at.is_none(), row.at, row.qty));
    let all: Vec<i64> = rows.iter().filter_map(|row| row.qty).collect();
    assert!(scanned(&world, lit(true)) == all);

    let oneid = |ordinal| lit(person(ordinal).get());
    let day = |day| lit(ScalarValue::Date32(Some(day)));
    type Matches = fn(&Row) -> bool;
    let cases: [(Expr, Matches); 5] = [
        (col("oneid").eq(oneid(39_999)), |row| row.ordinal == 39_999),
        (oneid(500).gt(col("oneid")), |row| row.ordinal < 500),
        (col("oneid").between(oneid(35_000), oneid(38_000)), |row| {
            (35_000..=38_000).contains(&row.ordinal)
        }),
        (col("day").lt_eq(day(21_000)), |row| {
            row.day.is_some_and(|day| day <= 21_000)
        }),
        (
            col("day")
                .eq(day(30_000))
                .or(col("day").in_list(vec![day(31_000)], false)),
            |row| matches!(row.day, Some(30_000 | 31_000)),
        ),
    ];
    for (filter, matches) in cases {
        let matching = rows.iter().filter(|row| matches(row));
        let expected: Vec<i64> = matching.filter_map(|row| row.qty).collect();
        let mut found = scanned(&world, filter.clone());
        assert!(
            found.len() < all.len() / 3,
            "{filter}: {} rows",
            found.len()
        );
        let wanted = std::collections::BTreeSet::from_iter(&expected);
        found.retain(|qty| wanted.contains(qty));
        assert!(found == expected, "{filter}");
    }
    let either = col("oneid").eq(oneid(7)).or(col("day").eq(day(30_000)));
    assert!(scanned(&world, either) == all);
}

#[test]
fn a_search_for_null_skips_only_row_groups_without_one() {
    let one = |number: u32| Row {
        row: number,
        qty: Some(number.into()),
        at: (number != 4).then_some(MARCH),
        day: (number != 1).then_some(7),
        ..row(number, 1, "pay")
    };
    let rows: Vec<Row> = (0..6).map(one).collect();
    let mut world = World::new();
    let runs = [&rows[..3], &rows[3..]];
    world.add(table("t", TableKind::Events), 1, &[], &runs);
    assert_eq!(scanned(&world, col("day").is_null()), [0, 1, 2]);
    assert_eq!(scanned(&world, col("ts").is_null()), [3, 4, 5]);
    assert!(scanned(&world, col("qty").is_null()).is_empty());
    let either = col("day").is_null().or(col("ts").is_null());
    assert_eq!(scanned(&world, either), [0, 1, 2, 3, 4, 5]);
}

#[test]
fn an_early_filter_keeps_the_matches_the_last_rows_and_a_batch_with_an_error() {
    let one = |number: u32| Row {
        row: number,
        qty: Some(number.into()),
        ..row(number, 1, "pay")
    };
    let (even, odd): (Vec<Row>, Vec<Row>) = (0..10).map(one).partition(|own| own.row % 2 == 0);
    let mut world = World::new();
    world.add(table("t", TableKind::Events), 1, &[], &[&even, &odd]);
    let at = &world.tables[0];
    let exposure = Exposure::new(&at.schema, at.zone, Zone::UTC);
    let state = SessionStateBuilder::new().build();
    let filtered = |filter: Expr| {
        let filter = EarlyFilter::new(&state, &exposure, &[filter]);
        let stored = StoredRows::new(at, &exposure, &[]).with_early_filter(filter);
        merged_numbers(&world, &stored)
    };
    assert_eq!(filtered(col("qty").eq(lit(3_i64))), [3, 8, 9]);
    let unknown = lit(ScalarValue::Int64(None));
    assert_eq!(filtered(col("qty").gt(unknown)), [8, 9]);
    let divided = (lit(10_i64) / col("qty")).eq(lit(3_i64));
    assert_eq!(filtered(divided), [0, 2, 3, 4, 6, 8, 9]);
}

#[test]
fn monthly_runs_of_different_sizes_are_merged_in_order() {
    let mut random = StdRng::seed_from_u64(2);
    let mut rows: Vec<Row> = Vec::new();
    let mut ranges = Vec::new();
    // The runs are not in the order of their months, and the last one is in a month of another.
    for (month, count) in [(3, 9_000), (0, 4_000), (2, 30), (1, 6_000), (0, 500)] {
        ranges.push(rows.len()..rows.len() + count);
        for _ in 0..count {
            let number = rows.len() as u32;
            let index = 1 + u64::from(number / 1_000);
            rows.push(Row {
                row: number % 1_000,
                qty: Some(number.into()),
                at: Some(MARCH + month * 10 + random.random_range(0..10_i64)),
                ..row(random.random_range(0..3_000), index, "pay")
            });
        }
    }
    let runs: [&[Row]; 5] = std::array::from_fn(|run| &rows[ranges[run].clone()]);
    let mut world = World::new();
    world.add(table("t", TableKind::Events), 99, &[], &runs);
    rows.sort_by_key(|row| (row.ordinal, row.at, row.qty));
    let expected = Vec::from_iter(rows.iter().filter_map(|row| row.qty));
    assert!(scanned(&world, lit(true)) == expected);
}

#[test]
fn rows_outside_the_wanted_times_are_not_merged() {
    let one = |number: u32| Row {
        row: number,
        qty: Some(number.into()),
        at: (number != 12).then(|| MARCH + i64::from(number % 10)),
        ..row(number * 7 % 5, 1, "pay")
    };
    let mut rows: Vec<Row> = (0..60).map(one).collect();
    let mut world = World::new();
    let runs = [&rows[10..30], &rows[30..]];
    world.add(table("t", TableKind::Events), 9, &rows[..10], &runs);
    let time = |offset: i64| {
        let zone = Some("UTC".into());
        lit(ScalarValue::TimestampMicrosecond(
            Some(MARCH + offset),
            zone,
        ))
    };
    let found = scanned(&world, col("ts").gt_eq(time(2)).and(col("ts").lt(time(8))));
    rows.retain(|row| (Some(MARCH + 2)..Some(MARCH + 8)).contains(&row.at));
    rows.sort_by_key(|row| (row.ordinal, row.at, row.qty));
    assert_eq!(found, Vec::from_iter(rows.iter().filter_map(|row| row.qty)));
}

#[test]
fn a_scan_of_one_person_decodes_only_that_persons_rows() {
    let one = |ordinal: u32| Row {
        row: ordinal,
        qty: Some(ordinal.into()),
        ..row(ordinal, 1, "pay")
    };
    let odd = [1, 3, 5].map(one);
    let even = [2, 4].map(one);
    let mut world = World::new();
    world.add(
        table("t", TableKind::Events),
        9,
        &[],
        &[&odd[..], &even[..]],
    );
    let of = |ordinal| col("oneid").eq(lit(person(ordinal).get()));
    assert_eq!(scanned(&world, of(3)), [3]);
    assert_eq!(scanned(&world, of(4)), [4]);
}

#[test]
fn runs_of_consecutive_people_are_read_in_order_and_one_at_a_time() {
    // Each person has two rows, and one person is in two runs.
    let one = |number: u32| Row {
        row: number % 1_000,
        qty: Some(number.into()),
        ..row(number / 2, 1 + u64::from(number / 1_000), "pay")
    };
    let rows: Vec<Row> = (0..36_000).map(one).collect();
    let mut world = World::new();
    let runs = [27_000..36_000, 9_001..18_000, 0..9_001, 18_000..27_000].map(|range| &rows[range]);
    world.add(table("t", TableKind::Events), 99, &[], &runs);
    assert!(scanned(&world, lit(true)) == Vec::from_iter(0..36_000_i64));

    let at = &mut world.tables[0];
    Arc::make_mut(&mut at.runs[0]).key = "missing".to_owned();
    let stored = StoredRows::new(at, &Exposure::new(&at.schema, at.zone, Zone::UTC), &[]);
    let context = scan_context(&world.runtime);
    let mut batches = stored.merged(&[], &context).expect("opens");
    block_on(async {
        assert!(
            batches
                .try_next()
                .await
                .expect("the last run is not open")
                .is_some()
        );
        assert!(batches.try_collect::<Vec<_>>().await.is_err());
    });
}

#[test]
fn an_unavailable_store_is_not_reported_as_corrupt() {
    let mut world = World::new();
    let rows = [row(1, 1, "pay")];
    world.add(table("t", TableKind::Events), 9, &[], &[&rows]);
    let runtime = world.runtime.clone();
    let mut kind_with = |store: Arc<dyn ObjectStore>| {
        world.runtime = runtime.beside(store, 4);
        let sql = "SELECT oneid, count(*) AS value FROM t GROUP BY oneid";
        world.run(TagKind::Int, sql).expect_err("no rows").kind()
    };
    // Any path below a file is an error of the operating system.
    let file = tempfile::NamedTempFile::new().expect("a file");
    let broken = LocalFileSystem::new_with_prefix(file.path()).expect("it is there");
    assert_eq!(kind_with(Arc::new(broken)), ErrorKind::Unavailable);
    assert_eq!(kind_with(Arc::new(InMemory::new())), ErrorKind::Corrupt);
}
