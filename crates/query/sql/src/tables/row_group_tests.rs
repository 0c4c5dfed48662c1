//! Scans give the same rows however the pages of a row group are selected and decoded.

use std::collections::BTreeSet;
use std::ops::Range;
use std::sync::Arc;

use arrow::array::{Array, AsArray, RecordBatch};
use arrow::compute::cast;
use arrow::datatypes::{DataType, Decimal128Type};
use datafusion::logical_expr::{Expr, col, lit};
use futures::{StreamExt, TryStreamExt, stream};
use tagma_core::schema::{KeyScope, TableKind};
use tagma_core::time::Zone;

use super::context::scan_context;
use super::shard_table::ShardTable;
use crate::columns::numbers;
use crate::test_world::{Row, World, block_on, name, person, row, table};

/// Each person has three rows, and `qty` is the number of a row.
const ROWS: i64 = 36_000;

/// A row's `qty`, `kind` and `amount`.
type Line = (i64, Option<String>, Option<i128>);

fn kind(number: i64) -> Option<&'static str> {
    // Only the second run has the last text.
    let kinds = [None, Some("paid"), Some(""), Some("void")];
    kinds[(number % (3 + number % 2)) as usize]
}

fn amount(number: i64) -> Option<i128> {
    (number % 5 != 0).then_some(i128::from(number) * 7 - 900)
}

fn world() -> World {
    let rows = (0..ROWS).map(|number| Row {
        row: number as u32 % 1_000,
        qty: Some(number),
        event: kind(number),
        amount: amount(number),
        ..row(number as u32 / 3, 1 + number as u64 / 1_000, "")
    });
    let (even, odd): (Vec<Row>, Vec<Row>) = rows.partition(|own| own.row % 2 == 0);
    let mut schema = table("t", TableKind::Keyed);
    schema.key = vec![name("qty")];
    schema.key_scope = Some(KeyScope::Table);
    let mut world = World::new();
    world.add(schema, 99, &[], &[&even, &odd]);
    world
}

fn scan(world: &World, is_compact: bool, names: &[&str], filters: &[Expr]) -> Vec<RecordBatch> {
    let mut table = ShardTable::new(world.tables[0].clone(), Zone::UTC);
    if is_compact {
        table = table.with_dictionaries();
    }
    let streams = table.streams(&scan_context(&world.runtime), names, filters);
    let rows = stream::iter(streams.expect("opens")).flatten();
    block_on(rows.try_collect()).expect("reads")
}

fn assert_lines(world: &World, is_compact: bool, people: &Range<u32>) {
    let last = person(people.end - 1).get();
    let filter = col("oneid").between(lit(person(people.start).get()), lit(last));
    let mut found: BTreeSet<Line> = BTreeSet::new();
    for batch in scan(world, is_compact, &["amount", "qty", "kind"], &[filter]) {
        let is_coded = *batch["kind"].data_type() != DataType::Utf8;
        // A few rows are read without their dictionary.
        assert!(is_coded == is_compact || (is_compact && people.len() == 1));
        let kinds = cast(&batch["kind"], &DataType::Utf8).expect("texts");
        let amounts = cast(&batch["amount"], &DataType::Decimal128(12, 2)).expect("decimals");
        let kinds = kinds.as_string::<i32>().iter();
        let rest = kinds.zip(amounts.as_primitive::<Decimal128Type>());
        let numbers = numbers(&batch, "qty").expect("a column").values();
        for (number, (kind, amount)) in numbers.iter().zip(rest) {
            assert!(found.insert((*number, kind.map(str::to_owned), amount)));
        }
    }
    let wanted = 3 * i64::from(people.start)..3 * i64::from(people.end);
    found.retain(|line| wanted.contains(&line.0));
    let line = |number| (number, kind(number).map(str::to_owned), amount(number));
    assert!(found.into_iter().eq(wanted.map(line)), "{people:?}");
}

#[test]
fn a_scan_among_a_few_people_returns_exactly_their_rows() {
    let world = world();
    // The rows of 5,461 are on two pages of the second run, and 12,000 has none.
    let ordinals = [0, 1, 700, 5_461, 11_999, 12_000];
    let people: Arc<[i64]> = Arc::from(ordinals.map(|ordinal| person(ordinal).get()));
    let table = ShardTable::new(world.tables[0].clone(), Zone::UTC).among(Some(people));
    let streams = table.streams(&scan_context(&world.runtime), &["qty"], &[]);
    let rows = stream::iter(streams.expect("opens")).flatten();
    let batches: Vec<RecordBatch> = block_on(rows.try_collect()).expect("reads");
    let mut found: Vec<i64> = Vec::new();
    for batch in &batches {
        found.extend_from_slice(numbers(batch, "qty").expect("a column").values());
    }
    found.sort_unstable();
    let expected = (0..ROWS).filter(|number| ordinals.contains(&(*number as u32 / 3)));
    assert_eq!(found, Vec::from_iter(expected));
}

#[test]
fn all_pages_some_pages_and_one_person_have_the_stored_values() {
    let world = world();
    for is_compact in [false, true] {
        for people in [0..12_000, 11_500..12_000, 7_000..7_001] {
            assert_lines(&world, is_compact, &people);
        }
    }
}
