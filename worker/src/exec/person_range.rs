//! Finds the rows of one person in a section, from its page index and the `oneid` column alone.
//!
//! A profile looks into every section of a table, and most have no row of the person. Decoding a
//! page only as far as that person costs a fraction of setting up an Arrow reader with a filter.

use std::ops::Range;
use std::sync::Arc;

use bytes::Bytes;
use parquet::arrow::async_reader::AsyncFileReader;
use parquet::column::reader::ColumnReaderImpl;
use parquet::data_type::Int64Type;
use parquet::errors::Result;
use parquet::file::metadata::{ColumnChunkMetaData, ParquetMetaData};
use parquet::file::page_index::column_index::ColumnIndexMetaData;
use parquet::file::page_index::offset_index::PageLocation;
use parquet::file::serialized_reader::SerializedPageReader;
use tagma_sql::run::SectionFile;

/// OneIDs that are decoded at a time.
const STEP_ROWS: usize = 512;

/// A page of `oneid`.
struct Page<'a> {
    column: &'a ColumnChunkMetaData,
    location: &'a PageLocation,
    /// Its first row in the section.
    first_row: usize,
}

/// The person's row numbers in the section, which may be empty. `None` if the section has no page
/// index, or its pages need a dictionary.
///
/// # Errors
/// The section cannot be read, or is corrupt.
pub(super) async fn person_range(
    file: &mut SectionFile,
    parquet: &ParquetMetaData,
    oneid: i64,
) -> Result<Option<Range<usize>>> {
    let Some(pages) = pages_with(parquet, oneid) else {
        return Ok(None);
    };
    Ok(Some(match pages.as_slice() {
        [] => 0..0,
        [only] => only.rows(file, oneid).await?,
        [first, .., last] => {
            first.rows(file, oneid).await?.start..last.rows(file, oneid).await?.end
        }
    }))
}

/// The consecutive pages whose bounds include `oneid`.
fn pages_with(parquet: &ParquetMetaData, oneid: i64) -> Option<Vec<Page<'_>>> {
    let mut columns = parquet.file_metadata().schema_descr().columns().iter();
    let number = columns.position(|own| own.name() == "oneid" && own.max_def_level() == 0)?;
    let (mut pages, mut first_row) = (Vec::new(), 0);
    for (at, group) in parquet.row_groups().iter().enumerate() {
        let (column, bounds) = (group.column(number), parquet.column_index()?.get(at)?);
        let (ColumnIndexMetaData::INT64(bounds), None) =
            (bounds.get(number)?, column.dictionary_page_offset())
        else {
            return None;
        };
        let offsets = parquet.offset_index()?.get(at)?.get(number)?;
        for (page, location) in offsets.page_locations().iter().enumerate() {
            if (*bounds.min_value(page)?..=*bounds.max_value(page)?).contains(&oneid) {
                pages.push(Page {
                    column,
                    location,
                    first_row: first_row + location.first_row_index as usize,
                });
            }
        }
        first_row += group.num_rows() as usize;
    }
    Some(pages)
}

impl Page<'_> {
    async fn rows(&self, file: &mut SectionFile, oneid: i64) -> Result<Range<usize>> {
        let start = self.location.offset as u64;
        let end = start + self.location.compressed_page_size as u64;
        self.search(file.get_bytes(start..end).await?, oneid)
    }

    /// Reads the page as a column chunk of its own.
    fn search(&self, bytes: Bytes, oneid: i64) -> Result<Range<usize>> {
        let chunk = ColumnChunkMetaData::builder(self.column.column_descr_ptr())
            .set_compression(self.column.compression())
            .set_total_compressed_size(bytes.len() as i64)
            .build()?;
        let pages = Box::new(SerializedPageReader::new(Arc::new(bytes), &chunk, 0, None)?);
        let mut reader = ColumnReaderImpl::<Int64Type>::new(chunk.column_descr_ptr(), pages);
        let (mut rows, mut oneids) = (self.first_row..self.first_row, Vec::new());
        loop {
            oneids.clear();
            reader.read_records(STEP_ROWS, None, None, &mut oneids)?;
            rows.start += oneids.partition_point(|other| *other < oneid);
            rows.end += oneids.partition_point(|other| *other <= oneid);
            if oneids.last().is_none_or(|last| *last > oneid) {
                return Ok(rows);
            }
        }
    }
}
