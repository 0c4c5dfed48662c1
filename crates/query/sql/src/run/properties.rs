//! How the sections of a run are written as Parquet.

use parquet::basic::{Compression, Encoding, ZstdLevel};
use parquet::file::properties::{EnabledStatistics, WriterProperties};
use parquet::schema::types::ColumnPath;
use tagma_core::journal::BUILT_IN;
use tagma_core::schema::{ColumnType, TableSchema};

use super::order::sort_columns;
use crate::arrow_types::{IDS, ONEID, SEQ};

/// Rows of a row group.
pub(super) const ROW_GROUP_ROWS: usize = 131_072;

/// Rows of a page: the least that is decoded to read one person.
pub(super) const PAGE_ROWS: usize = 8_192;

/// Rows of a page of superseded rows, of which each person has many.
const HISTORY_PAGE_ROWS: usize = 32_768;

/// Bytes of a column's dictionary from which on its values are written as they are. Numbers of
/// orders and the like never repeat, and each is looked up until then.
const DICTIONARY_BYTES: usize = 256 * 1024;

/// The same for integers, which are delta-packed beyond it: that is smaller than a large
/// dictionary and its codes.
const INTEGER_DICTIONARY_BYTES: usize = 32 * 1024;

/// The maximum precision of a decimal that Parquet stores as an integer.
const INTEGER_DECIMAL_DIGITS: u8 = 18;

/// The column of identifier values in built-in tables; they rarely repeat.
const IDENTIFIER_VALUE: &str = "value";

/// The columns that order the rows are delta-packed without a dictionary (measured: a third of
/// the time to scan them); the rest is left to Parquet's dictionaries. LZ4 decodes fastest.
/// Identifiers are the same in one row of a person after the other: each is stored as what it has
/// more than the one before. Built-in tables are large and rarely scanned, so they use Zstandard.
pub(super) fn writer_properties(table: &TableSchema) -> WriterProperties {
    let mut builder = WriterProperties::builder()
        .set_created_by("tagma".into())
        .set_compression(Compression::LZ4_RAW)
        .set_statistics_enabled(EnabledStatistics::Page)
        .set_dictionary_page_size_limit(DICTIONARY_BYTES)
        .set_data_page_row_count_limit(PAGE_ROWS)
        .set_max_row_group_row_count(Some(ROW_GROUP_ROWS));
    for column in table.columns.iter().filter(|c| is_integer(c.column_type)) {
        let path = ColumnPath::from(column.name.as_str());
        builder = builder
            .set_column_dictionary_page_size_limit(path.clone(), INTEGER_DICTIONARY_BYTES)
            .set_column_encoding(path, Encoding::DELTA_BINARY_PACKED);
    }
    if BUILT_IN.contains(&table.name.as_str()) {
        let value = ColumnPath::from(IDENTIFIER_VALUE);
        builder = builder
            .set_compression(Compression::ZSTD(ZstdLevel::default()))
            .set_column_dictionary_enabled(value.clone(), false)
            .set_column_encoding(value, Encoding::DELTA_BYTE_ARRAY);
    }
    for (name, _) in sort_columns(table) {
        let path = ColumnPath::from(name);
        builder = builder
            .set_column_dictionary_enabled(path.clone(), false)
            .set_column_encoding(path, Encoding::DELTA_BINARY_PACKED);
    }
    for text in unordered_texts(table) {
        builder = builder.set_column_statistics_enabled(text, EnabledStatistics::None);
    }
    let ids = ColumnPath::from(IDS);
    builder
        .set_column_dictionary_enabled(ids.clone(), false)
        .set_column_encoding(ids.clone(), Encoding::DELTA_BYTE_ARRAY)
        .set_column_statistics_enabled(ids, EnabledStatistics::None)
        .build()
}

/// For superseded rows (ADR 131). The copies of a row are adjacent, so their dictionary codes
/// repeat. `_seq` jumps from dump to dump, which makes its deltas wide, but each of its bytes
/// follows a pattern that Zstandard finds.
pub(super) fn history_properties(table: &TableSchema) -> WriterProperties {
    let mut builder = WriterProperties::builder()
        .set_created_by("tagma".into())
        .set_compression(Compression::ZSTD(ZstdLevel::default()))
        .set_statistics_enabled(EnabledStatistics::Page)
        .set_dictionary_page_size_limit(DICTIONARY_BYTES)
        .set_data_page_row_count_limit(HISTORY_PAGE_ROWS)
        .set_max_row_group_row_count(Some(ROW_GROUP_ROWS));
    for (name, encoding) in [
        (ONEID, Encoding::DELTA_BINARY_PACKED),
        (SEQ, Encoding::BYTE_STREAM_SPLIT),
    ] {
        builder = builder
            .set_column_dictionary_enabled(ColumnPath::from(name), false)
            .set_column_encoding(ColumnPath::from(name), encoding);
    }
    for text in unordered_texts(table).chain([ColumnPath::from(IDS)]) {
        builder = builder.set_column_statistics_enabled(text, EnabledStatistics::None);
    }
    builder.build()
}

/// Whether Parquet stores the type as INT32 or INT64.
fn is_integer(column_type: ColumnType) -> bool {
    match column_type {
        ColumnType::Int | ColumnType::Date | ColumnType::Timestamp => true,
        ColumnType::Decimal { precision, .. } => precision <= INTEGER_DECIMAL_DIGITS,
        ColumnType::Bool | ColumnType::Float | ColumnType::Text => false,
    }
}

/// Columns of text whose least and greatest value would rule out no page, at two comparisons a
/// value: rows lie by person, and only sections by event.
fn unordered_texts(table: &TableSchema) -> impl Iterator<Item = ColumnPath> + '_ {
    let columns = table.columns.iter();
    let texts = columns.filter(|column| column.column_type == ColumnType::Text);
    let unordered = texts.filter(|column| table.event.as_ref() != Some(&column.name));
    unordered.map(|column| ColumnPath::from(column.name.as_str()))
}
