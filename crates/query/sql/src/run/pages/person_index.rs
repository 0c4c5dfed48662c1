//! Finds the rows of one person in the sections of a run.
//!
//! A profile looks into every section of a table, and most have no row of the person. The pages of
//! `oneid` that were searched stay in memory, still encoded, so that such a section costs two
//! binary searches. A page is much smaller than a checksummed block, so the other pages of its row
//! group are read with it while the cache has room. Each further miss in a section also reads as
//! many pages as are already known, so that a few requests index all of it.

use std::ops::Range;
use std::sync::OnceLock;
use std::sync::atomic::{AtomicUsize, Ordering::Relaxed};

use bytes::Bytes;
use parquet::basic::Encoding;
use parquet::column::page::Page;
use parquet::errors::Result;
use parquet::file::metadata::{ColumnChunkMetaData, ParquetMetaData};
use parquet::file::page_index::column_index::ColumnIndexMetaData;
use zstd::bulk::Decompressor;

use super::delta::DeltaValues;
use super::oneids::OneIdPage;
use super::rows::read_page;
use crate::arrow_types::ONEID;
use crate::run::{Bounds, RunMeta, SectionFile};

/// The most pages of other row groups that one request reads ahead in a section.
const PAGES_AHEAD_MAX: usize = 128;

/// What has been read of the column `oneid` of one run.
#[derive(Debug)]
pub(in crate::run) struct PersonIndex {
    /// By section, its pages; `None` if it has no page index.
    sections: Vec<OnceLock<Option<Vec<IndexedPage>>>>,
    memory_bytes: AtomicUsize,
}

#[derive(Debug)]
struct IndexedPage {
    oneids: Bounds,
    /// Its first row in the section.
    first_row: usize,
    /// Its row group and column.
    chunk: (usize, usize),
    /// Its bytes in the section.
    bytes: Range<u64>,
    /// `None` if it has another encoding.
    content: OnceLock<Option<OneIdPage>>,
}

impl PersonIndex {
    pub(in crate::run) fn new(run: &RunMeta) -> Self {
        let sections = Vec::from_iter(run.sections.iter().map(|_| OnceLock::new()));
        Self {
            memory_bytes: size_of_val(sections.as_slice()).into(),
            sections,
        }
    }

    pub(in crate::run) fn memory_bytes(&self) -> usize {
        self.memory_bytes.load(Relaxed)
    }

    /// The person's rows in a section, if the pages that decide them are in memory.
    pub(in crate::run) fn rows(&self, section: usize, oneid: i64) -> Option<Range<usize>> {
        let rows_in = |page: &IndexedPage| {
            let rows = page.content.get()?.as_ref()?.rows_of(oneid);
            Some(page.first_row + rows.start..page.first_row + rows.end)
        };
        match pages_with(self.sections[section].get()?.as_ref()?, oneid) {
            [] => Some(0..0),
            [only] => rows_in(only),
            [first, .., last] => Some(rows_in(first)?.start..rows_in(last)?.end),
        }
    }

    /// Reads what [`Self::rows`] needs of the section in `file`. With `reads_ahead`, it also
    /// reads the rest of those row groups, and after the first call others too.
    pub(in crate::run) async fn load(
        &self,
        file: &mut SectionFile,
        section: usize,
        oneid: i64,
        reads_ahead: bool,
    ) -> Result<()> {
        let footer = file.metadata().await?;
        let pages = self.sections[section].get_or_init(|| {
            let pages = indexed_pages(footer.metadata())?;
            let bytes = size_of_val(pages.as_slice());
            self.memory_bytes.fetch_add(bytes, Relaxed);
            Some(pages)
        });
        let missing = missing_pages(pages.as_deref().unwrap_or_default(), oneid, reads_ahead);
        let ranges = Vec::from_iter(missing.iter().map(|page| page.bytes.clone()));
        let read = file.point_read(&ranges).await?;
        let mut zstd = None;
        for (page, bytes) in missing.into_iter().zip(read) {
            let column = footer
                .metadata()
                .row_group(page.chunk.0)
                .column(page.chunk.1);
            let content = oneid_page(bytes, column, &mut zstd)?;
            let bytes = content.as_ref().map_or(0, OneIdPage::memory_bytes);
            if page.content.set(content).is_ok() {
                self.memory_bytes.fetch_add(bytes, Relaxed);
            }
        }
        Ok(())
    }
}

/// The unread pages in which the rows of `oneid` begin and end, and those to read ahead.
fn missing_pages(pages: &[IndexedPage], oneid: i64, reads_ahead: bool) -> Vec<&IndexedPage> {
    let own = pages_with(pages, oneid);
    let is_needed = |page: &&IndexedPage| {
        let mut ends = own.first().into_iter().chain(own.last());
        ends.any(|end| end.chunk == page.chunk && (reads_ahead || end.bytes == page.bytes))
    };
    let unread = pages.iter().filter(|page| page.content.get().is_none());
    let (mut missing, others): (Vec<_>, Vec<_>) = unread.partition(is_needed);
    if reads_ahead && !missing.is_empty() {
        let known = pages.len() - missing.len() - others.len();
        missing.extend(others.into_iter().take(known.min(PAGES_AHEAD_MAX)));
    }
    missing
}

/// The consecutive pages whose bounds include `oneid`.
fn pages_with(pages: &[IndexedPage], oneid: i64) -> &[IndexedPage] {
    let pages = &pages[pages.partition_point(|page| page.oneids.max < oneid)..];
    let count = pages.iter().take_while(|page| page.oneids.min <= oneid);
    &pages[..count.count()]
}

fn indexed_pages(parquet: &ParquetMetaData) -> Option<Vec<IndexedPage>> {
    let mut columns = parquet.file_metadata().schema_descr().columns().iter();
    let column = columns.position(|own| own.name() == ONEID && own.max_def_level() == 0)?;
    let (mut pages, mut first_row) = (Vec::new(), 0);
    for (group, meta) in parquet.row_groups().iter().enumerate() {
        let bounds = parquet.column_index()?.get(group)?.get(column)?;
        let ColumnIndexMetaData::INT64(bounds) = bounds else {
            return None;
        };
        let offsets = parquet.offset_index()?.get(group)?.get(column)?;
        for (page, location) in offsets.page_locations().iter().enumerate() {
            let start = location.offset as u64;
            pages.push(IndexedPage {
                oneids: Bounds {
                    min: *bounds.min_value(page)?,
                    max: *bounds.max_value(page)?,
                },
                first_row: first_row + location.first_row_index as usize,
                chunk: (group, column),
                bytes: start..start + location.compressed_page_size as u64,
                content: OnceLock::new(),
            });
        }
        first_row += meta.num_rows() as usize;
    }
    Some(pages)
}

fn oneid_page(
    bytes: Bytes,
    column: &ColumnChunkMetaData,
    zstd: &mut Option<Decompressor<'static>>,
) -> Result<Option<OneIdPage>> {
    Ok(match read_page(bytes, column, zstd)? {
        Some(Page::DataPage {
            buf,
            encoding: Encoding::DELTA_BINARY_PACKED,
            ..
        }) => {
            // An uncompressed page is a slice of the blocks that were read, and would keep them.
            DeltaValues::parse(Bytes::copy_from_slice(&buf)).and_then(OneIdPage::new)
        }
        _ => None,
    })
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use arrow::array::{ArrayRef, Int64Array, RecordBatch};
    use parquet::arrow::ArrowWriter;
    use parquet::file::properties::WriterProperties;
    use tagma_core::OneId;
    use tagma_core::schema::TableKind;

    use super::*;
    use crate::run::properties::PAGE_ROWS;
    use crate::test_world::{World, block_on, row, shard, table};

    #[test]
    fn reading_ahead_finds_the_people_of_other_pages() {
        let last = 3 * PAGE_ROWS;
        let rows = Vec::from_iter((0..=last).map(|person| row(person as u32, 1, "pay")));
        let mut world = World::new();
        world.add(table("t", TableKind::Events), 9, &[], &[&rows[..]]);
        let run = &world.tables[0].runs[0];
        let oneid = |person: usize| OneId::new(shard(), person as u32).get();
        for reads_ahead in [false, true] {
            let index = PersonIndex::new(run);
            let mut file = SectionFile::new(world.runtime.reader().clone(), Arc::clone(run), 0);
            block_on(index.load(&mut file, 0, oneid(5), reads_ahead)).expect("read");
            assert_eq!(index.rows(0, oneid(5)), Some(5..6));
            assert_eq!(
                index.rows(0, oneid(last)),
                reads_ahead.then_some(last..last + 1)
            );
        }
    }

    #[test]
    fn each_miss_reads_ahead_as_many_pages_as_are_known() {
        let page = |number: usize| IndexedPage {
            oneids: Bounds {
                min: number as i64,
                max: number as i64,
            },
            first_row: number,
            chunk: (number / 2, 0),
            bytes: number as u64..number as u64 + 1,
            content: OnceLock::new(),
        };
        let pages = Vec::from_iter((0..20).map(page));
        let read = |oneid: i64| {
            let missing = missing_pages(&pages, oneid, true);
            let mark = |page: &IndexedPage| page.content.set(None).map(|()| page.first_row).ok();
            Vec::from_iter(missing.into_iter().filter_map(mark))
        };
        assert_eq!(read(11), [10, 11]);
        assert!(read(10).is_empty());
        assert_eq!(read(18), [18, 19, 0, 1]);
        assert_eq!(read(2), [2, 3, 4, 5, 6, 7, 8, 9]);
        assert_eq!(missing_pages(&pages, 12, false).len(), 1);
    }

    #[test]
    fn an_uncompressed_page_does_not_keep_the_blocks_around_it() {
        let oneids: ArrayRef = Arc::new(Int64Array::from_iter_values(0..100));
        let batch = RecordBatch::try_from_iter([(ONEID, oneids)]).expect("a batch");
        let properties = WriterProperties::builder()
            .set_dictionary_enabled(false)
            .set_encoding(Encoding::DELTA_BINARY_PACKED);
        let mut file = Vec::<u8>::new();
        let writer = ArrowWriter::try_new(&mut file, batch.schema(), Some(properties.build()));
        let mut writer = writer.expect("a writer");
        writer.write(&batch).expect("written");
        let footer = writer.close().expect("a footer");
        let (blocks, column) = (Bytes::from(file), footer.row_group(0).column(0));
        let (start, length) = column.byte_range();
        let bytes = blocks.slice(start as usize..(start + length) as usize);
        let page = oneid_page(bytes, column, &mut None).expect("readable");
        let page = page.expect("delta-packed");
        assert!(blocks.is_unique());
        assert_eq!(page.rows_of(7), 7..8);
    }
}
