//! Reads some columns of one row group from its pages.

use std::sync::Arc;

use arrow::array::RecordBatch;
use arrow::datatypes::DataType;
use arrow::error::ArrowError;
use parquet::arrow::ProjectionMask;
use parquet::arrow::arrow_reader::{ArrowReaderMetadata, RowSelection, RowSelectionPolicy};
use parquet::arrow::async_reader::ParquetRecordBatchStreamBuilder;
use parquet::errors::Result;

use super::pages::GroupPages;
use crate::run::{BlockReader, RunMeta, SectionFile, with_compact_types};

/// The columns that a scan reads of a section.
pub(super) struct SectionColumns {
    pub(super) reader: BlockReader,
    pub(super) run: Arc<RunMeta>,
    pub(super) section: usize,
    pub(super) footer: ArrowReaderMetadata,
    /// In the section's schema, ascending.
    pub(super) positions: Vec<usize>,
    /// Whether they may have the types of [`with_compact_types`].
    pub(super) is_compact: bool,
    pub(super) batch_rows: usize,
}

/// The unread rows of a row group, with the columns of [`SectionColumns::positions`].
pub(super) type GroupRows = Box<dyn Iterator<Item = Result<RecordBatch, ArrowError>> + Send>;

impl SectionColumns {
    /// Fetches the pages. They are decoded as the rows are read.
    pub(super) async fn open(self: Arc<Self>, pages: GroupPages) -> Result<GroupRows> {
        let mut file = SectionFile::new(self.reader.clone(), Arc::clone(&self.run), self.section);
        if let Some(few) = self.few_rows(&mut file, &pages).await? {
            return Ok(Box::new(std::iter::once(Ok(few))));
        }
        let footer = self.typed_footer()?;
        let mask = ProjectionMask::roots(footer.parquet_schema(), self.positions.clone());
        let mut builder = ParquetRecordBatchStreamBuilder::new_with_metadata(file, footer)
            .with_batch_size(self.batch_rows)
            .with_projection(mask)
            .with_row_groups(vec![pages.group])
            .with_row_selection_policy(RowSelectionPolicy::Selectors);
        if pages.is_partial() {
            let rows = pages.rows.iter().cloned();
            let selection = RowSelection::from_consecutive_ranges(rows, pages.total);
            builder = builder.with_row_selection(selection);
        }
        let mut row_groups = Box::new(builder.build()?);
        let decoder = row_groups.next_row_group().await?;
        Ok(Box::new(decoder.into_iter().flatten()))
    }

    /// The needed rows, if they are so few that no decoder is worth building.
    async fn few_rows(
        &self,
        file: &mut SectionFile,
        pages: &GroupPages,
    ) -> Result<Option<RecordBatch>> {
        let [rows] = pages.rows.as_slice() else {
            return Ok(None);
        };
        if !pages.is_partial() || rows.len() > self.batch_rows {
            return Ok(None);
        }
        let mut names = Vec::with_capacity(self.positions.len());
        for position in &self.positions {
            names.push(self.footer.schema().field(*position).name().as_str());
        }
        let start = pages.first + rows.start;
        file.few_rows(start..start + rows.len(), Some(&names)).await
    }

    /// The footer with the types in which the columns are decoded.
    fn typed_footer(&self) -> Result<ArrowReaderMetadata> {
        let fields = self
            .positions
            .iter()
            .map(|at| self.footer.schema().field(*at));
        let compact = fields.filter(|field| {
            self.is_compact
                && matches!(field.data_type(), DataType::Utf8 | DataType::Decimal128(..))
        });
        let compact = compact.map(|field| (field.name().clone(), field.data_type().clone()));
        with_compact_types(self.footer.clone(), &Vec::from_iter(compact))
    }
}
