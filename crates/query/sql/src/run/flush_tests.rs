//! Flushes that are large enough for the direct encoders, read back by Parquet's own reader.

use std::sync::Arc;

use arrow::array::{AsArray, BinaryArray, RecordBatch};
use arrow::compute::{cast, concat_batches};
use arrow::datatypes::{DataType, Int64Type};
use bytes::Bytes;
use parquet::arrow::arrow_reader::{ArrowReaderOptions, ParquetRecordBatchReaderBuilder};
use parquet::basic::Compression;
use parquet::file::metadata::{PageIndexPolicy, ParquetMetaData};
use parquet::file::page_index::column_index::ColumnIndexMetaData;
use rand::rngs::StdRng;
use rand::{RngExt, SeedableRng};
use tagma_core::schema::{TableKind, TableSchema};

use super::properties::{PAGE_ROWS, ROW_GROUP_ROWS};
use super::tests::plainly_encoded;
use super::{EncodedRun, SectionMeta, encode_run};
use crate::test_world::{Row, batch, options, row, table};

/// `people` of 0 gives each row a new person. Times have up to `time_bits` bits.
fn random_rows(table: &TableSchema, count: usize, people: u32, time_bits: u32) -> RecordBatch {
    let mut random = StdRng::seed_from_u64(count as u64);
    let rows = Vec::from_iter((0..count as u32).map(|number| {
        let (ordinal, event) = match (people, random.random_range(0..100)) {
            (0, _) => (number, "view"),
            (_, 0) => (random.random_range(0..people), "rare"),
            (_, 1..5) => (random.random_range(0..people), "坐"),
            _ => (random.random_range(0..people), "view"),
        };
        Row {
            row: number % 5_000,
            at: Some(random.random::<i64>() >> (64 - time_bits)),
            amount: Some(random.random_range(-9_000..9_000)),
            qty: random.random_bool(0.8).then(|| random.random()),
            day: Some(random.random_range(0..20_000)),
            ..row(ordinal, u64::from(1 + number / 5_000), event)
        }
    }));
    let all = batch(table, &rows);
    let mut columns = all.columns().to_vec();
    let marks = rows.iter().map(|row| (row.ordinal * 3).to_be_bytes());
    let position = all.schema().index_of("_ids").expect("a column");
    columns[position] = Arc::new(BinaryArray::from_iter_values(marks));
    RecordBatch::try_new(all.schema(), columns).expect("the same types")
}

fn bytes_at(run: &EncodedRun, offset: u64, length: u64) -> Bytes {
    Bytes::copy_from_slice(&run.bytes[offset as usize..][..length as usize])
}

fn read(run: &EncodedRun, section: &SectionMeta) -> (RecordBatch, Arc<ParquetMetaData>) {
    let bytes = bytes_at(run, section.offset, section.length);
    let options = ArrowReaderOptions::new().with_page_index_policy(PageIndexPolicy::Optional);
    let reader = ParquetRecordBatchReaderBuilder::try_new_with_options(bytes, options);
    let reader = reader.expect("a Parquet file");
    let (schema, footer) = (Arc::clone(reader.schema()), Arc::clone(reader.metadata()));
    let batches = reader.build().expect("a reader");
    let batches = batches.collect::<Result<Vec<_>, _>>().expect("decodes");
    let rows = concat_batches(&schema, &batches).expect("one schema");
    (rows, footer)
}

/// Checks the statistics of a sort column's row groups and pages against its values.
fn check_bounds(rows: &RecordBatch, footer: &ParquetMetaData, name: &str) {
    let column = rows.schema().index_of(name).expect("a column");
    let values = cast(rows.column(column), &DataType::Int64).expect("integers");
    let groups = values.as_primitive::<Int64Type>().values();
    for (group, values) in groups.chunks(ROW_GROUP_ROWS).enumerate() {
        let statistics = footer.row_group(group).column(column).statistics();
        let least = statistics.and_then(|own| own.min_bytes_opt());
        let expected = values.iter().min().expect("a row").to_le_bytes();
        assert_eq!(least, Some(expected.as_slice()));
        let index = &footer.column_index().expect("an index")[group][column];
        let ColumnIndexMetaData::INT64(index) = index else {
            panic!("column `{name}` has no page index");
        };
        for (page, values) in values.chunks(PAGE_ROWS).enumerate() {
            assert_eq!(index.min_value(page), values.iter().min());
            assert_eq!(index.max_value(page), values.iter().max());
        }
    }
}

#[test]
fn a_large_flush_has_the_rows_and_indexes_that_the_general_writer_gives() {
    for (kind, count, people, time_bits) in [
        (TableKind::Events, ROW_GROUP_ROWS + 20_000, 40_000, 43),
        (TableKind::Events, PAGE_ROWS + 1, 0, 1),
        (TableKind::Attributes, 1_025, 3, 64),
        (TableKind::Attributes, 2 * PAGE_ROWS + 66, 0, 63),
    ] {
        let table = table("t", kind);
        let all = random_rows(&table, count, people, time_bits);
        let batches = [(0, 700), (700, 0), (700, count - 700)].map(|(at, n)| all.slice(at, n));
        let options = options("run", 2_000);
        let run = encode_run(&table, &batches, &options).expect("encodes");
        let expected = plainly_encoded(&table, &all, &options);
        assert_eq!(run.meta.sections.len(), expected.meta.sections.len());
        for (own, other) in run.meta.sections.iter().zip(&expected.meta.sections) {
            let (rows, footer) = read(&run, own);
            assert!(rows == read(&expected, other).0, "{count} rows");
            let facts = |s: &SectionMeta| (s.event.clone(), s.rows, s.oneid, s.time, s.seq, s.from);
            assert_eq!(facts(own), facts(other));
            let timeline = |run: &EncodedRun, section: &SectionMeta| {
                let timeline = section.timeline?;
                Some(bytes_at(run, timeline.offset, timeline.length))
            };
            assert!(timeline(&run, own) == timeline(&expected, other));
            for name in ["oneid", "_seq", "at"] {
                check_bounds(&rows, &footer, name);
            }
            for name in ["oneid", "_seq", "at", "_ids"] {
                let column = rows.schema().index_of(name).expect("a column");
                let compression = footer.row_group(0).column(column).compression();
                assert_eq!(compression, Compression::UNCOMPRESSED, "encoded directly");
            }
        }
    }
}
