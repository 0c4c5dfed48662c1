//! Rows that are read straight from pages equal those of Parquet's general reader.

use std::sync::Arc;

use arrow::array::{
    ArrayRef, BinaryArray, BooleanArray, Date32Array, Decimal128Array, Float64Array, Int64Array,
    RecordBatch, StringArray, TimestampMicrosecondArray,
};
use arrow::compute::concat_batches;
use futures::TryStreamExt;
use object_store::ObjectStoreExt;
use parquet::arrow::ParquetRecordBatchStreamBuilder;
use rand::rngs::StdRng;
use rand::{RngExt, SeedableRng};
use tagma_core::journal::IDENTITIES;
use tagma_core::schema::{Column, ColumnType, TableKind, TableSchema};

use crate::run::properties::{PAGE_ROWS, ROW_GROUP_ROWS};
use crate::run::{SectionFile, encode_run, merge_runs};
use crate::test_world::{World, batch, block_on, name, options, row, table};

const ROWS: usize = ROW_GROUP_ROWS + 300;

/// Stretches of nulls, of one value, of few values and of values that overflow a dictionary.
fn numbers(random: &mut StdRng) -> Vec<Option<i64>> {
    let mut numbers = Vec::with_capacity(ROWS);
    while numbers.len() < ROWS {
        let (kind, length) = (random.random_range(0..6), random.random_range(1..12_000));
        numbers.extend((0..length).map(|_| match kind {
            0 => None,
            1 => Some(-7),
            2 => random.random_bool(0.7).then(|| random.random_range(-9..9)),
            _ => random.random_bool(0.99).then(|| random.random::<i64>()),
        }));
    }
    numbers.truncate(ROWS);
    numbers
}

fn random_array(random: &mut StdRng, column_type: ColumnType) -> ArrayRef {
    let numbers = numbers(random).into_iter();
    match column_type {
        ColumnType::Bool => {
            let bools = numbers.map(|n| n.map(|n| n % 2 == 0));
            Arc::new(BooleanArray::from(Vec::from_iter(bools)))
        }
        ColumnType::Int => Arc::new(Int64Array::from(Vec::from_iter(numbers))),
        ColumnType::Float => {
            let floats = numbers.map(|n| n.map(|n| n as f64 / 8.0));
            Arc::new(Float64Array::from(Vec::from_iter(floats)))
        }
        ColumnType::Decimal { precision, scale } => {
            let unscaled = |n: i64| i128::from(n) * 1_000_003 % 10_i128.pow(precision.into());
            let array = Decimal128Array::from(Vec::from_iter(numbers.map(|n| n.map(unscaled))));
            let array = array.with_precision_and_scale(precision, scale.cast_signed());
            Arc::new(array.expect("a decimal type"))
        }
        ColumnType::Text => {
            let texts = numbers.map(|n| n.map(|n| format!("值{n}")));
            Arc::new(StringArray::from(Vec::from_iter(texts)))
        }
        ColumnType::Date => {
            let days = numbers.map(|n| n.map(|n| n as i32));
            Arc::new(Date32Array::from(Vec::from_iter(days)))
        }
        ColumnType::Timestamp => {
            let times = numbers.map(|n| n.map(|n| n >> 12));
            Arc::new(TimestampMicrosecondArray::from(Vec::from_iter(times)).with_timezone("UTC"))
        }
    }
}

/// A table with every type, and its rows. `_from` and `_origin` are null in all of them.
fn random_table(random: &mut StdRng, table_name: &str) -> (TableSchema, RecordBatch) {
    let mut table = table(table_name, TableKind::Events);
    (table.event, table.time) = (None, None);
    let scale = 2;
    let decimal = |precision| ColumnType::Decimal { precision, scale };
    let more = [
        ("flag", ColumnType::Bool),
        ("value", ColumnType::Text),
        ("narrow", decimal(9)),
        ("wide", decimal(24)),
    ];
    table
        .columns
        .extend(more.map(|(own, column_type)| Column::new(name(own), column_type)));
    let rows = || 0..ROWS as i64;
    let ids = numbers(random).into_iter();
    let ids: BinaryArray = ids.map(|n| n.map(i64::to_be_bytes)).collect();
    let oneids = Int64Array::from_iter_values(rows().map(|row| row / 3));
    let mut columns = vec![
        ("oneid", Arc::new(oneids) as ArrayRef),
        (
            "_seq",
            Arc::new(Int64Array::from_iter_values(rows())) as ArrayRef,
        ),
        ("_ids", Arc::new(ids) as ArrayRef),
    ];
    for column in &table.columns {
        let array = random_array(random, column.column_type);
        columns.push((column.name.as_str(), array));
    }
    let batch = RecordBatch::try_from_iter(columns).expect("rows");
    (table, batch)
}

async fn all_rows(file: SectionFile) -> RecordBatch {
    let reader = ParquetRecordBatchStreamBuilder::new(file).await;
    let reader = reader.expect("a footer").build().expect("a reader");
    let batches: Vec<RecordBatch> = reader.try_collect().await.expect("rows");
    concat_batches(&batches[0].schema(), &batches).expect("one schema")
}

#[test]
fn a_block_of_a_store_in_memory_is_cached_by_its_second_point_read() {
    for (reads, is_cached) in [(1, false), (2, true)] {
        let (world, table) = (World::new(), table("events", TableKind::Events));
        let rows = batch(&table, &[row(1, 1, "pay")]);
        let run = encode_run(&table, &[rows], &options("run", usize::MAX));
        let run = world.put(run.expect("a run"));
        let reader = world.runtime.reader().for_point_reads();
        for _ in 0..reads {
            block_on(reader.read(&run, 0..4)).expect("readable");
        }
        block_on(world.store.delete(&"run".into())).expect("deleted");
        assert_eq!(block_on(reader.read(&run, 0..4)).is_ok(), is_cached);
    }
}

#[test]
fn few_rows_equal_those_of_the_general_reader() {
    let (world, mut random) = (World::new(), StdRng::seed_from_u64(3));
    // Built-in tables and superseded runs have other encodings and another compression.
    for table_name in ["events", IDENTITIES, "history"] {
        let (table, rows) = random_table(&mut random, table_name);
        let run = encode_run(&table, &[rows], &options(table_name, usize::MAX));
        let mut run = world.put(run.expect("a run"));
        if table_name == "history" {
            run.superseded_at = Some(tagma_core::LogIndex(1));
            let options = options("rewritten", usize::MAX);
            let merged = block_on(merge_runs(
                &table,
                &[Arc::new(run)],
                world.runtime.reader(),
                &options,
            ));
            run = world.put(merged.expect("a run"));
        }
        let run = Arc::new(run);
        let file = || SectionFile::new(world.runtime.reader().clone(), Arc::clone(&run), 0);
        let all = block_on(all_rows(file()));
        let boundaries = (PAGE_ROWS..ROWS).step_by(PAGE_ROWS);
        let mut ranges = vec![0..1, 0..40, ROWS - 256..ROWS];
        ranges.extend(boundaries.map(|row| row - 2..row + 2));
        for _ in 0..100 {
            let start = random.random_range(0..ROWS - 70);
            ranges.push(start..start + random.random_range(1..70_usize));
        }
        for rows in ranges {
            let found = block_on(file().few_rows(rows.clone(), None)).expect("readable");
            let expected = all.slice(rows.start, rows.len());
            assert_eq!(found, Some(expected), "{table_name}, {rows:?}");
        }
        let names: &[&str] = &["absent", "_seq"];
        let found = block_on(file().few_rows(5..9, Some(names))).expect("readable");
        assert_eq!(found, all.slice(5, 4).project(&[1]).ok());
        let many = block_on(file().few_rows(0..257, None));
        assert_eq!(many.expect("readable"), None);
    }
}
