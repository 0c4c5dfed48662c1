//! Pages that Parquet's encoder wrote, read directly.

use std::sync::Arc;

use arrow::array::{ArrayRef, Int64Array, RecordBatch};
use bytes::Bytes;
use parquet::arrow::ArrowWriter;
use parquet::basic::Encoding;
use parquet::file::properties::WriterProperties;
use parquet::file::reader::{FileReader, SerializedFileReader};
use rand::rngs::StdRng;
use rand::{RngExt, SeedableRng};

use super::delta::{DeltaValues, GROUP_VALUES};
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
        // The rows of guests precede those of all people.
        oneids[..length / 3].fill(1 << 22);
        oneids.sort_unstable();
        let page = DeltaValues::parse(encoded(&oneids)).and_then(OneIdPage::new);
        let page = page.expect("OneIDs");
        for oneid in base - 1..=base + people {
            let below = |bound| oneids.partition_point(|other| *other < bound);
            assert_eq!(page.rows_of(oneid), below(oneid)..below(oneid + 1));
        }
    }
}
