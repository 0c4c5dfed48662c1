//! How DataFusion's scan of Parquet gets the bytes and the footer of a section.
//!
//! Its own reader keeps only the text of an error that it meets in a footer, by which a store that
//! is away for a moment could not be told from a damaged object. This one keeps the error.

use std::fmt;
use std::ops::Range;
use std::sync::Arc;

use bytes::Bytes;
use datafusion::common::Result;
use datafusion::datasource::listing::PartitionedFile;
use datafusion::datasource::physical_plan::parquet::ParquetFileReaderFactory;
use datafusion::datasource::physical_plan::parquet::metadata::DFParquetMetadata;
use datafusion::execution::cache::cache_manager::FileMetadataCache;
use datafusion::physical_plan::metrics::ExecutionPlanMetricsSet;
use futures::future::BoxFuture;
use futures::{FutureExt, TryFutureExt};
use object_store::{ObjectMeta, ObjectStore, ObjectStoreExt};
use parquet::arrow::arrow_reader::ArrowReaderOptions;
use parquet::arrow::async_reader::AsyncFileReader;
use parquet::errors::{ParquetError, Result as ParquetResult};
use parquet::file::metadata::ParquetMetaData;

/// Makes a reader for each section of a scan.
#[derive(Clone)]
pub(super) struct SectionReaders {
    /// Serves sections as objects.
    pub(super) store: Arc<dyn ObjectStore>,
    /// Footers that were read before.
    pub(super) footers: Arc<FileMetadataCache>,
}

struct SectionReader {
    from: SectionReaders,
    section: ObjectMeta,
    footer_bytes: Option<usize>,
}

impl fmt::Debug for SectionReaders {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "readers of {}", self.store)
    }
}

impl ParquetFileReaderFactory for SectionReaders {
    fn create_reader(
        &self,
        _partition: usize,
        file: PartitionedFile,
        footer_bytes: Option<usize>,
        _metrics: &ExecutionPlanMetricsSet,
    ) -> Result<Box<dyn AsyncFileReader + Send>> {
        Ok(Box::new(SectionReader {
            from: self.clone(),
            section: file.object_meta,
            footer_bytes,
        }))
    }
}

impl AsyncFileReader for SectionReader {
    fn get_bytes(&mut self, range: Range<u64>) -> BoxFuture<'_, ParquetResult<Bytes>> {
        let read = self.from.store.get_range(&self.section.location, range);
        read.map_err(kept).boxed()
    }

    fn get_byte_ranges(
        &mut self,
        ranges: Vec<Range<u64>>,
    ) -> BoxFuture<'_, ParquetResult<Vec<Bytes>>> {
        let (store, path) = (&self.from.store, &self.section.location);
        async move { store.get_ranges(path, &ranges).await.map_err(kept) }.boxed()
    }

    fn get_metadata<'a>(
        &'a mut self,
        options: Option<&'a ArrowReaderOptions>,
    ) -> BoxFuture<'a, ParquetResult<Arc<ParquetMetaData>>> {
        let footer = DFParquetMetadata::new(self.from.store.as_ref(), &self.section)
            .with_file_metadata_cache(Some(Arc::clone(&self.from.footers)))
            .with_metadata_size_hint(self.footer_bytes)
            .with_page_index_policy(options.map(ArrowReaderOptions::column_index_policy));
        async move { footer.fetch_metadata().await.map_err(kept) }.boxed()
    }
}

fn kept(error: impl std::error::Error + Send + Sync + 'static) -> ParquetError {
    ParquetError::External(Box::new(error))
}

#[cfg(test)]
mod tests {
    use object_store::local::LocalFileSystem;
    use object_store::memory::InMemory;
    use tagma_core::ErrorKind;
    use tagma_core::schema::{TableKind, TagKind};

    use super::*;
    use crate::test_world::{World, row, table};

    #[test]
    fn a_store_that_does_not_deliver_a_footer_has_lost_nothing() {
        let mut world = World::new();
        world.add(
            table("t", TableKind::Events),
            9,
            &[],
            &[&[row(1, 1, "pay")]],
        );
        let runtime = world.runtime.clone();
        let mut kind_with = |store: Arc<dyn ObjectStore>| {
            world.runtime = runtime.beside(store, 4);
            let sql = "SELECT oneid, count(*) AS value FROM t GROUP BY oneid";
            world.run(TagKind::Int, sql).expect_err("no rows").kind()
        };
        // Whatever is looked for below a file is an error of the system.
        let file = tempfile::NamedTempFile::new().expect("a file");
        let broken = LocalFileSystem::new_with_prefix(file.path()).expect("it is there");
        assert_eq!(kind_with(Arc::new(broken)), ErrorKind::Unavailable);
        assert_eq!(kind_with(Arc::new(InMemory::new())), ErrorKind::Corrupt);
    }
}
