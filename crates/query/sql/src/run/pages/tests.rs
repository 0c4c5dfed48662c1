//! Pages that Parquet's encoder wrote, read directly.

use std::sync::Arc;

use arrow::array::{ArrayRef, Int64Array, RecordBatch};
use bytes::Bytes;
use parquet::arrow::ArrowWriter;
use parquet::basic::Encoding;
use parquet::file::properties::WriterProperties;
use parquet::file::reader::{FileReader, SerializedFileReader};
use rand::rngs::StdRng;
use rand::{Rng, SeedableRng};

use super::delta::{DeltaValues, GROUP_VALUES};
use super::delta_chunk::DeltaChunk;
use super::oneids::OneIdPage;

const LENGTHS: [usize; 9] = [1, 2, 32, 33, 34, 65, 257, 258, 1_000];

/// A file with one delta-packed column, in pages of `page_rows`.
fn file(values: Int64Array, is_nullable: bool, page_rows: usize) -> SerializedFileReader<Bytes> {
    file_with_dictionary(values, is_nullable, page_rows, 0)
}

/// As [`file`], but its first pages are dictionary-encoded, up to `dictionary_bytes`.
fn file_with_dictionary(
    values: Int64Array,
    is_nullable: bool,
    page_rows: usize,
    dictionary_bytes: usize,
) -> SerializedFileReader<Bytes> {
    let column: ArrayRef = Arc::new(values);
    let batch = RecordBatch::try_from_iter_with_nullable([("n", column, is_nullable)]);
    let batch = batch.expect("a batch");
    let properties = WriterProperties::builder()
        .set_dictionary_enabled(dictionary_bytes > 0)
        .set_dictionary_page_size_limit(dictionary_bytes.max(1))
        .set_write_batch_size(page_rows)
        .set_data_page_row_count_limit(page_rows)
        .set_encoding(Encoding::DELTA_BINARY_PACKED);
    let writer = ArrowWriter::try_new(Vec::new(), batch.schema(), Some(properties.build()));
    let mut writer = writer.expect("a writer");
    writer.write(&batch).expect("written");
    let file = Bytes::from(writer.into_inner().expect("a file"));
    SerializedFileReader::new(file).expect("a reader")
}

/// The content of a delta-packed page.
fn encoded(values: &[i64]) -> Bytes {
    let file = file(values.to_vec().into(), false, values.len());
    let group = file.get_row_group(0).expect("a row group");
    let mut pages = group.get_column_page_reader(0).expect("a column");
    let page = pages.next().expect("a page").expect("readable");
    page.buffer().clone()
}

#[test]
fn deltas_of_every_width_are_decoded() {
    let mut random = StdRng::seed_from_u64(1);
    for (shift, length) in (0..64).flat_map(|shift| LENGTHS.map(|length| (shift, length))) {
        let expected = Vec::from_iter((0..length).map(|_| random.random::<i64>() >> shift));
        let page = DeltaValues::parse(encoded(&expected)).expect("delta-packed");
        let (mut found, mut group) = (vec![page.first], [page.first; GROUP_VALUES]);
        for number in 0..page.groups() {
            page.decode(number, group[GROUP_VALUES - 1], &mut group);
            found.extend(group);
        }
        assert_eq!(found[..page.count], expected, "{shift}, {length}");
        assert_eq!(page.length, encoded(&expected).len(), "{shift}, {length}");
        let last = page.values(length / 2..length).expect("within the page");
        assert_eq!(last, expected[length / 2..], "{shift}, {length}");
    }
}

#[test]
fn a_truncated_page_is_rejected() {
    let page = encoded(&Vec::from_iter((0..257).map(|n| n * n)));
    for length in 0..page.len() {
        assert!(DeltaValues::parse(page.slice(..length)).is_none());
    }
}

#[test]
fn a_page_of_oneids_has_each_persons_rows() {
    let mut random = StdRng::seed_from_u64(2);
    for (people, length) in [1, 9, 300, 5_000]
        .into_iter()
        .flat_map(|n| LENGTHS.map(|l| (n, l)))
    {
        let base = 3_i64 << 32;
        let mut oneids = Vec::from_iter((0..length).map(|_| base + random.random_range(0..people)));
        oneids.sort_unstable();
        let page = DeltaValues::parse(encoded(&oneids)).and_then(OneIdPage::new);
        let page = page.expect("OneIDs");
        for oneid in base - 1..=base + people {
            let below = |bound| oneids.partition_point(|other| *other < bound);
            assert_eq!(page.rows_of(oneid), below(oneid)..below(oneid + 1));
        }
    }
}

#[test]
fn a_chunk_is_read_in_pieces_of_any_size_across_its_pages() {
    let mut random = StdRng::seed_from_u64(3);
    let mut expected = Vec::from_iter((0..2_001).map(|n| random.random::<i64>() >> (n / 32)));
    expected[100..150].fill(7);
    let kinds = |rows| [0, 8, 2_400].map(|bytes| [(rows, false, bytes), (rows, true, bytes)]);
    for (page_rows, is_nullable, dictionary) in LENGTHS.into_iter().flat_map(kinds).flatten() {
        let values = expected.clone().into();
        let file = file_with_dictionary(values, is_nullable, page_rows, dictionary);
        let group = file.get_row_group(0).expect("a row group");
        let column = group.metadata().column(0);
        assert!(DeltaChunk::can_read(column));
        assert_eq!(column.dictionary_page_offset().is_some(), dictionary > 0);
        let mut chunk = DeltaChunk::new(group.get_column_page_reader(0).expect("pages"), column);
        let mut found = Vec::new();
        while found.len() < expected.len() {
            let rows = (expected.len() - found.len()).min(random.random_range(0..100));
            chunk.read(rows, &mut found).expect("values");
        }
        assert_eq!(found, expected, "{page_rows}, {is_nullable}");
        assert!(chunk.read(1, &mut found).is_err());
    }
    let with_null = file(vec![Some(1_i64), None].into(), true, 2);
    assert!(!DeltaChunk::can_read(
        with_null.metadata().row_group(0).column(0)
    ));
}
