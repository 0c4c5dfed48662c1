//! One section as a Parquet file, read through the verified reader.

use std::ops::Range;
use std::sync::Arc;

use bytes::Bytes;
use futures::future::BoxFuture;
use futures::{FutureExt, TryFutureExt};
use parquet::arrow::arrow_reader::{ArrowReaderMetadata, ArrowReaderOptions};
use parquet::arrow::async_reader::AsyncFileReader;
use parquet::errors::{ParquetError, Result};
use parquet::file::metadata::{PageIndexPolicy, ParquetMetaData, ParquetMetaDataReader};

use super::error::Error;
use super::meta::{RunMeta, SectionMeta};
use super::pages::PersonIndex;
use super::verified::BlockReader;

/// The bytes of one section.
#[derive(Debug)]
pub struct SectionFile {
    reader: BlockReader,
    run: Arc<RunMeta>,
    section: usize,
}

impl SectionFile {
    /// Section number `section` of a run.
    pub fn new(reader: BlockReader, run: Arc<RunMeta>, section: usize) -> Self {
        Self {
            reader,
            run,
            section,
        }
    }

    /// Key of the object that it lies in.
    pub fn key(&self) -> &str {
        &self.run.key
    }

    /// What the manifest records about it.
    pub fn meta(&self) -> &SectionMeta {
        &self.run.sections[self.section]
    }

    /// The footer with its column and offset indexes, from the reader's cache if it is there.
    ///
    /// # Errors
    /// The section cannot be read, or is corrupt.
    #[tagma_macros::boxed]
    pub async fn metadata(&mut self) -> Result<ArrowReaderMetadata> {
        if let Some(footer) = self.reader.footer(&self.run, self.section) {
            return Ok(footer);
        }
        let length = self.run.sections[self.section].length;
        let loader = ParquetMetaDataReader::new().with_page_index_policy(PageIndexPolicy::Optional);
        let parquet = loader.load_and_finish(&mut *self, length).await?;
        let footer = ArrowReaderMetadata::try_new(Arc::new(parquet), ArrowReaderOptions::new())?;
        self.reader
            .cache_footer(&self.run, self.section, footer.clone());
        Ok(footer)
    }

    /// The person's row numbers in the section, which may be empty. `None` if the section has no
    /// page index, or its OneIDs are not delta-packed.
    ///
    /// # Errors
    /// The section cannot be read, or is corrupt.
    #[tagma_macros::boxed]
    pub async fn person_rows(&mut self, oneid: i64) -> Result<Option<Range<usize>>> {
        let index = self.reader.person_index(&self.run);
        self.indexed_rows(&index, oneid).await
    }

    /// As [`Self::person_rows`], for those of the ascending `oneids` that have rows.
    pub(crate) async fn people_rows(
        &mut self,
        oneids: &[i64],
    ) -> Result<Option<Vec<Range<usize>>>> {
        let index = self.reader.person_index(&self.run);
        let mut all = Vec::new();
        for oneid in oneids {
            let Some(rows) = self.indexed_rows(&index, *oneid).await? else {
                return Ok(None);
            };
            if !rows.is_empty() {
                all.push(rows);
            }
        }
        Ok(Some(all))
    }

    async fn indexed_rows(
        &mut self,
        index: &Arc<PersonIndex>,
        oneid: i64,
    ) -> Result<Option<Range<usize>>> {
        let section = self.section;
        if let Some(rows) = index.rows(section, oneid) {
            return Ok(Some(rows));
        }
        let reads_ahead = self.reader.has_room_for_person_indexes();
        index.load(self, section, oneid, reads_ahead).await?;
        self.reader.cache_person_index(&self.run, index);
        Ok(index.rows(section, oneid))
    }

    /// Ranges of the section, for a request about one person.
    pub(super) async fn point_read(&self, ranges: &[Range<u64>]) -> Result<Vec<Bytes>> {
        let places = Vec::from_iter(ranges.iter().map(|range| self.place(range.clone())));
        let reader = self.reader.for_point_reads();
        let read = reader.read_ranges(&self.run, &places).await;
        read.map_err(external)
    }

    /// Where bytes of the section lie in its run.
    fn place(&self, range: Range<u64>) -> Range<u64> {
        let start = self.run.sections[self.section].offset;
        start + range.start..start + range.end
    }
}

impl AsyncFileReader for SectionFile {
    fn get_bytes(&mut self, range: Range<u64>) -> BoxFuture<'_, Result<Bytes>> {
        let read = self.reader.read(&self.run, self.place(range));
        read.map_err(external).boxed()
    }

    fn get_byte_ranges(&mut self, ranges: Vec<Range<u64>>) -> BoxFuture<'_, Result<Vec<Bytes>>> {
        let places: Vec<_> = ranges.into_iter().map(|range| self.place(range)).collect();
        let read = async move { self.reader.read_ranges(&self.run, &places).await };
        read.map_err(external).boxed()
    }

    fn get_metadata<'a>(
        &'a mut self,
        options: Option<&'a ArrowReaderOptions>,
    ) -> BoxFuture<'a, Result<Arc<ParquetMetaData>>> {
        let length = self.run.sections[self.section].length;
        let pages = options.map_or(
            PageIndexPolicy::Skip,
            ArrowReaderOptions::offset_index_policy,
        );
        let load = async move {
            let reader = ParquetMetaDataReader::new().with_offset_index_policy(pages);
            reader.load_and_finish(self, length).await.map(Arc::new)
        };
        load.boxed()
    }
}

fn external(error: Error) -> ParquetError {
    ParquetError::External(Box::new(error))
}
