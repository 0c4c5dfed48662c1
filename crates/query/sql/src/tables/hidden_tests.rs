//! Scans of outranked, replaced and undone rows against a plain list, also with cached masks.

use std::ops::Range;
use std::sync::Arc;

use arrow::array::RecordBatch;
use datafusion::logical_expr::{Expr, col, lit};
use futures::{StreamExt, TryStreamExt, stream};
use tagma_core::LogIndex;
use tagma_core::catalog::ProducerId;
use tagma_core::id::RowSeq;
use tagma_core::journal::Retraction;
use tagma_core::row_changes::{RowChange, RowSet};
use tagma_core::schema::{KeyScope, TableKind};
use tagma_core::time::Zone;

use super::context::scan_context;
use super::shard_table::ShardTable;
use crate::arrow_types::SEQ;
use crate::columns::numbers;
use crate::test_world::{Row, World, block_on, name, person, row, table};

/// Rows are numbered in the order of their arrival, and `qty` is that number.
const ROWS: i64 = 41_000;
const FIRST_RUN: usize = 30_000;

fn ordinal(number: i64) -> u32 {
    (number * 7_919 % 9_000) as u32
}

/// Entries 1 to 41 have 1,000 rows each.
fn arrival(number: i64) -> u64 {
    1 + number as u64 / 1_000
}

fn seq(number: i64) -> i64 {
    let seq = RowSeq::new(LogIndex(arrival(number)), number as u32 % 1_000);
    seq.expect("in range").0
}

fn outranking(is_outranked: fn(&i64) -> bool) -> RowChange {
    let seqs = Vec::from_iter((0..ROWS).filter(is_outranked).map(seq));
    RowChange {
        outranked: RowSet::of(&seqs),
        is_complete: true,
        ..RowChange::new(name("t"))
    }
}

/// What the entries of [`world`] mean.
fn is_in_effect(number: i64, index: u64) -> bool {
    let is_outranked = match index {
        0..35 => false,
        35..50 => number % 3 == 0 && number < 20_000,
        50..60 => number % 3 == 0 && number != 9,
        _ => number % 3 == 0,
    };
    let is_undone = index >= 70 && (31_000..32_000).contains(&number);
    let is_replaced = index >= 80 && number < 5_000;
    arrival(number) <= index && !is_outranked && !is_undone && !is_replaced
}

/// Two runs, and some rows in memory.
fn world() -> World {
    let rows = Vec::from_iter((0..ROWS).map(|number| Row {
        row: number as u32 % 1_000,
        qty: Some(number),
        ..row(ordinal(number), arrival(number), "pay")
    }));
    let mut schema = table("t", TableKind::Keyed);
    schema.key = vec![name("qty")];
    schema.key_scope = Some(KeyScope::Table);
    let mut world = World::new();
    let runs = [&rows[..FIRST_RUN], &rows[FIRST_RUN..40_000]];
    world.add(schema, 99, &rows[40_000..], &runs);
    let at = &mut world.tables[0];
    let replacement = RowChange {
        replaced_before: Some(seq(5_000)),
        ..RowChange::new(name("t"))
    };
    for (index, change) in [
        (35, outranking(|number| number % 3 == 0 && *number < 20_000)),
        (50, outranking(|number| number % 3 == 0 && *number != 9)),
        (60, outranking(|number| number % 3 == 0)),
        (80, replacement),
    ] {
        at.hidden.apply(LogIndex(index), &change);
    }
    let undo = Retraction {
        load: ProducerId(1),
        rows: vec![(seq(31_000), seq(32_000))],
    };
    Arc::make_mut(&mut at.retracted).retract(LogIndex(70), undo);
    world
}

/// The sorted numbers of the rows that a scan returns. It must not return `_seq`.
fn scanned(world: &World, filters: &[Expr]) -> Vec<i64> {
    let table = ShardTable::new(world.tables[0].clone(), Zone::UTC).with_dictionaries();
    let streams = table.streams(&scan_context(&world.runtime), &["qty"], filters);
    let rows = stream::iter(streams.expect("opens")).flatten();
    let batches: Vec<RecordBatch> = block_on(rows.try_collect()).expect("reads");
    let mut found: Vec<i64> = Vec::new();
    for batch in &batches {
        assert!(batch.column_by_name(SEQ).is_none());
        found.extend_from_slice(numbers(batch, "qty").expect("a column").values());
    }
    found.sort_unstable();
    found
}

#[test]
fn every_index_has_its_own_rows_whichever_was_scanned_before() {
    let mut world = world();
    let of_people = |people: &Range<u32>| {
        let last = person(people.end - 1).get();
        col("oneid").between(lit(person(people.start).get()), lit(last))
    };
    // Indexes 50 and 60 differ in one row.
    for index in [25, 36, 36, 50, 50, 60, 50, 70, 80, 60] {
        world.tables[0].index = LogIndex(index);
        // All pages, some pages, and one person.
        for people in [0..9_000, 3_000..8_000, ordinal(9)..ordinal(9) + 1] {
            let is_wanted = |number: &i64| people.contains(&ordinal(*number));
            let expected = (0..ROWS).filter(|number| is_in_effect(*number, index));
            let expected = Vec::from_iter(expected.filter(is_wanted));
            let mut found = scanned(&world, &[of_people(&people)]);
            if people.len() > 1 {
                found.retain(is_wanted);
            }
            assert!(found == expected, "index {index}, people {people:?}");
        }
    }
}

#[test]
fn a_mask_is_cached_until_the_outranked_rows_of_its_section_change() {
    let mut world = world();
    world.tables[0].index = LogIndex(60);
    let at = &world.tables[0];
    let all_rows = 0..FIRST_RUN;
    let hidden_rows = |change: RowChange| {
        let rows = std::slice::from_ref(&all_rows);
        let reader = world.runtime.reader();
        let mask = reader.row_mask(&at.runs[0], 0, rows, &change.outranked)?;
        Some(mask.len() - mask.count_set_bits())
    };
    assert_eq!(hidden_rows(outranking(|number| number % 3 == 0)), None);
    scanned(&world, &[]);
    let same = outranking(|number| number % 3 == 0);
    let later = outranking(|number| number % 3 == 0 || *number == 35_000);
    let inside = outranking(|number| number % 3 == 0 || *number == 29_999);
    let found = [same, later, inside].map(hidden_rows);
    assert_eq!(found, [Some(10_000), Some(10_000), None]);
}
