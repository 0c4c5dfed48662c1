//! The cache returns the rows that a scan returns, whether or not it has room for them.

use std::collections::BTreeSet;
use std::sync::Arc;

use arrow::array::{
    ArrayRef, BinaryArray, BooleanArray, Decimal128Array, Int64Array, RecordBatch, StringArray,
};
use arrow::compute::{concat, concat_batches, filter_record_batch};
use tagma_blocks::{Column, Numbers};
use tagma_core::LogIndex;
use tagma_core::schema::TableKind;
use tagma_core::time::Zone;

use super::{ChangedRows, RowCache, RowCacheBudget};
use crate::columns::numbers;
use crate::tables::TableAt;
use crate::test_world::{MARCH, Row, World, block_on, person, row, table};

#[test]
fn extreme_values_and_nulls_survive_packing() {
    let wide = 10_i128.pow(38) - 1;
    let decimals = Decimal128Array::from(vec![Some(-wide), None, Some(-1), Some(wide)]);
    let bytes = [
        Some(vec![0_u8, 128, 255]),
        None,
        Some(Vec::new()),
        Some(vec![7]),
    ];
    let arrays: [ArrayRef; 6] = [
        Arc::new(BinaryArray::from_iter(bytes)),
        Arc::new(Int64Array::from(vec![i64::MAX, 0, i64::MIN, -1])),
        Arc::new(Int64Array::from(vec![
            None,
            Some(-1_000),
            Some(7_000),
            None,
        ])),
        Arc::new(Int64Array::new_null(4)),
        Arc::new(BooleanArray::from(vec![
            Some(true),
            None,
            Some(false),
            None,
        ])),
        Arc::new(decimals),
    ];
    for array in arrays {
        let found = repacked(&array, &[2, 3, 0, 1]);
        let expected = concat(&[&*array.slice(2, 2), &*array.slice(0, 2)]).expect("one type");
        assert_eq!(&found, &expected);
    }
}

/// These `rows` of `array`, as the cache packs and copies them.
fn repacked(array: &ArrayRef, rows: &[u32]) -> ArrayRef {
    let packed = Column::from_arrow(array).and_then(|column| column.packed());
    let found = packed.and_then(|column| column.take(rows)?.to_arrow());
    found.expect("a stored type")
}

fn assert_survives_packing(array: &ArrayRef) {
    let rows = Vec::from_iter(0..array.len() as u32);
    assert_eq!(&repacked(array, &rows), array);
}

#[test]
fn integers_of_every_width_and_step_survive_packing() {
    let scattered = |row: i64| row.wrapping_mul(0x1e37_79b9_7f4a_7c15);
    for shift in 0..64 {
        for step in [1, 1_000, 1_000_000] {
            let values = (0..200).map(|row| (scattered(row) >> shift).wrapping_mul(step));
            let array: ArrayRef = Arc::new(Int64Array::from_iter_values(values));
            assert_survives_packing(&array);
        }
    }
}

#[test]
fn strings_survive_packing_however_late_they_repeat() {
    for period in [7, 1_500, 4_000] {
        let string = |row: u32| (row != 7_000).then(|| format!("order {}", row / 2 % period));
        let array: ArrayRef = Arc::new((0..8_000).map(string).collect::<StringArray>());
        assert_survives_packing(&array);
    }
}

#[test]
fn a_value_is_found_however_unevenly_values_are_spread() {
    let spreads: [fn(i64) -> i64; 4] = [|_| 7, |n| n / 3 * 2, |n| n.pow(4), |n| -(500 - n).pow(4)];
    for spread in spreads {
        let values = Vec::from_iter((0..500).map(spread));
        let packed = Numbers::new(values.clone()).packed();
        for value in values.iter().flat_map(|value| value - 1..=value + 1) {
            let below = |end| values.partition_point(|other| *other < end);
            let expected = Vec::from_iter(below(value) as u32..below(value + 1) as u32);
            assert_eq!(packed.rows_with(&[value]), expected);
        }
        // Many values, some of them outside of the column's range.
        let near = values
            .iter()
            .step_by(9)
            .flat_map(|value| [value - 1, *value]);
        let wanted = Vec::from_iter(BTreeSet::from_iter(near.chain(-9..0).chain(900..909)));
        let expected = (0..500_u32).filter(|row| wanted.contains(&values[*row as usize]));
        assert_eq!(packed.rows_with(&wanted), Vec::from_iter(expected));
    }
}

/// Sections of several blocks, with a person whose rows span two of them.
fn world() -> World {
    let numbered = |number: u32| {
        let ordinal = if number.is_multiple_of(3) {
            900
        } else {
            number % 2_000
        };
        Row {
            row: number,
            at: (!number.is_multiple_of(11)).then_some(MARCH + i64::from(number % 50) * 1_000_000),
            amount: (!number.is_multiple_of(7)).then_some(i128::from(number) - 99),
            price: Some(f64::from(number) / 3.0),
            day: Some(number.cast_signed() % 40 - 20),
            ..row(
                ordinal,
                1 + u64::from(number % 4),
                ["a", "b"][number as usize % 5 / 4],
            )
        }
    };
    let moved = Row {
        from: Some(7),
        row: 50_000,
        ..row(1_234, 1, "c")
    };
    let old = Vec::from_iter((0..30_000).map(numbered));
    let (new, hot) = ([moved, row(17, 6, "a")], [row(5, 8, "b"), row(6, 9, "b")]);
    let mut world = World::new();
    world.add(table("events", TableKind::Events), 8, &hot, &[&old, &new]);
    world
}

fn cache(world: &World, limit: usize) -> RowCache {
    let budget = RowCacheBudget::with_limit(&world.runtime, limit);
    RowCache::new(world.runtime.clone(), budget)
}

#[test]
fn the_rows_of_some_people_are_those_of_a_scan_with_any_budget() {
    let world = world();
    let names = ["oneid", "ts", "event", "amount", "qty", "price", "day"];
    let columns = BTreeSet::from(names.map(str::to_owned));
    let exposed = |at: &TableAt| -> RecordBatch {
        let batches = block_on(at.exposed_rows(&world.runtime, Zone::UTC, &columns));
        let batches = batches.expect("readable");
        concat_batches(batches[0].schema_ref(), &batches).expect("one schema")
    };
    // A scan of runs returns one stream per section, so compare the rows as a set.
    let lines = |batch: &RecordBatch| {
        let line = |row| format!("{:?}", batch.slice(row, 1).columns());
        BTreeSet::from_iter((0..batch.num_rows()).map(line))
    };
    let people = [1, 5, 6, 17, 900, 1_234, 1_999, 5_000].map(|one| person(one).get());
    let all = exposed(&world.tables[0]);
    let oneids = numbers(&all, "oneid").expect("a column");
    let theirs = BooleanArray::from_unary(oneids, |oneid| people.contains(&oneid));
    let expected = filter_record_batch(&all, &theirs).expect("a filter");
    let expected = (expected.num_rows(), lines(&expected));
    assert!(expected.0 > 10_000);
    for limit in [0, 30_000, 8 << 20] {
        let cache = cache(&world, limit);
        let read = || block_on(cache.rows_of(&world.tables[0], &people, &columns));
        read().expect("readable");
        let found = exposed(&read().expect("readable").expect("few rows"));
        assert!((found.num_rows(), lines(&found)) == expected, "{limit}");
        let held = world.runtime.held_bytes().0;
        assert!(held <= limit && (held > 0) == (limit > 0), "{held}");
        cache.retain(&|_| false);
        assert_eq!(world.runtime.held_bytes().0, 0);
    }
}

#[test]
fn new_and_moved_rows_name_their_people() {
    let world = world();
    let (cache, at) = (cache(&world, 8 << 20), &world.tables[0]);
    let changed = |after, through, limit| {
        let rows = ChangedRows::between(at, LogIndex(after), LogIndex(through));
        let found = block_on(cache.people_of(at, &rows.expect("no dump"), limit));
        found.expect("readable").map(|found| found.oneids)
    };
    let people = |ordinals: &[u32]| Some(Vec::from_iter(ordinals.iter().map(|o| person(*o).get())));
    assert_eq!(changed(4, 8, 9), people(&[5, 17, 1_234]));
    assert_eq!(changed(6, 7, 9), people(&[1_234]));
    assert_eq!(changed(4, 5, 9), people(&[]));
    assert_eq!(changed(3, 4, 9), None);
}
