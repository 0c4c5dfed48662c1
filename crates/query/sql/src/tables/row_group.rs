//! Reads some columns of one row group: from the cache of decoded columns, or from its pages.

use std::collections::VecDeque;
use std::ops::Range;
use std::sync::Arc;
use std::time::Instant;

use arrow::array::{Array, ArrayRef};
use arrow::datatypes::DataType;
use parquet::arrow::ProjectionMask;
use parquet::arrow::arrow_reader::{
    ArrowReaderMetadata, ParquetRecordBatchReader, RowSelection, RowSelectionPolicy,
};
use parquet::arrow::async_reader::ParquetRecordBatchStreamBuilder;
use parquet::errors::Result;
use tagma_core::schema::Name;

use super::pages::GroupPages;
use crate::limits::Metered;
use crate::run::{
    BlockReader, CacheAccess, GroupKey, Need, RunMeta, SectionFile, with_compact_types,
};

/// Columns that would take more together are decoded in batches, and not cached.
const CACHED_GROUP_BYTES_MAX: usize = 32 << 20;

/// A scan that needs one row in so many decodes the whole row group.
const WHOLE_GROUP_SHARE: usize = 4;

/// The columns that a scan reads of a section.
pub(super) struct SectionColumns {
    pub(super) reader: BlockReader,
    pub(super) table: Name,
    pub(super) run: Arc<RunMeta>,
    pub(super) section: usize,
    pub(super) footer: ArrowReaderMetadata,
    /// In the section's schema, ascending.
    pub(super) positions: Vec<usize>,
    /// Whether they have the types of [`with_compact_types`]. Cached columns always do.
    pub(super) is_compact: bool,
    pub(super) cache: Option<CacheAccess>,
    pub(super) batch_rows: usize,
}

/// The unread rows of a row group.
pub(super) struct GroupRows {
    /// For each column that is read, all its rows, or `None` if `decoder` has it.
    whole: Vec<Option<ArrayRef>>,
    /// The rows of `whole`. With a decoder, there is one range or no such column.
    ranges: VecDeque<Range<usize>>,
    decoder: Option<ParquetRecordBatchReader>,
    batch_rows: usize,
    /// An unread query keeps `whole` in memory after the cache has evicted it.
    _metered: Option<Metered>,
}

impl SectionColumns {
    /// Fetches what is not cached.
    pub(super) async fn open(self: Arc<Self>, pages: GroupPages) -> Result<GroupRows> {
        let mut whole = match &self.cache {
            Some(cache) => self.cached(cache, &pages).await?,
            None => vec![None; self.positions.len()],
        };
        let mut ranges = VecDeque::from(pages.rows.clone());
        let mut decoder = None;
        if whole.iter().any(Option::is_none) {
            if let Some(few) = self.few_rows(&whole, &pages).await? {
                whole = few.into_iter().map(Some).collect();
                ranges[0] = 0..pages.needed_rows();
            } else {
                // A decoded batch can span several ranges, which a slice cannot.
                if ranges.len() > 1 {
                    whole.fill(None);
                }
                let missing = self.missing(&whole);
                let footer = self.typed_footer()?;
                let opening = self.decoder(footer, missing, &pages, self.batch_rows);
                decoder = opening.await?;
            }
        }
        let bytes = whole.iter().flatten().map(Array::get_buffer_memory_size);
        Ok(GroupRows {
            _metered: self.reader.meter().map(|meter| meter.count(bytes.sum())),
            whole,
            ranges,
            decoder,
            batch_rows: self.batch_rows,
        })
    }

    /// The needed rows of all columns, if they are so few that no decoder is worth building.
    async fn few_rows(
        &self,
        whole: &[Option<ArrayRef>],
        pages: &GroupPages,
    ) -> Result<Option<Vec<ArrayRef>>> {
        let ([rows], true) = (pages.rows.as_slice(), pages.is_partial()) else {
            return Ok(None);
        };
        let name = |position: usize| self.footer.schema().field(position).name().as_str();
        let names = Vec::from_iter(self.missing(whole).into_iter().map(name));
        let start = pages.first + rows.start;
        let mut file = self.file();
        let Some(batch) = file
            .few_rows(start..start + rows.len(), Some(&names))
            .await?
        else {
            return Ok(None);
        };
        Ok(zipped(whole, rows.clone(), batch.into_parts().1))
    }

    fn file(&self) -> SectionFile {
        SectionFile::new(self.reader.clone(), Arc::clone(&self.run), self.section)
    }

    /// The cached columns, after the missing ones have been added if the cache admits them.
    async fn cached(
        &self,
        cache: &CacheAccess,
        pages: &GroupPages,
    ) -> Result<Vec<Option<ArrayRef>>> {
        let key = GroupKey::new(&self.run, self.section, pages.group);
        let mut whole = cache.get(&key, &self.positions, Instant::now());
        let missing = self.missing(&whole);
        let need = if pages.needed_rows() * WHOLE_GROUP_SHARE >= pages.total {
            Need::Most
        } else {
            Need::Few
        };
        if missing.is_empty() || !cache.is_worth_caching(&key, need, Instant::now()) {
            return Ok(whole);
        }
        let footer = self.typed_footer()?;
        let bytes = |position: &usize| decoded_bytes(&footer, pages.group, *position);
        let bytes: usize = missing.iter().map(bytes).sum();
        if bytes > CACHED_GROUP_BYTES_MAX || !cache.admits(bytes, need, Instant::now()) {
            return Ok(whole);
        }
        let all = pages.whole();
        let decoder = self.decoder(footer, missing, &all, all.total).await?;
        let Some(batch) = decoder.and_then(|mut decoder| decoder.next()) else {
            return Ok(whole);
        };
        let (schema, columns, _) = batch?.into_parts();
        let slots = whole.iter_mut().zip(&self.positions);
        let slots = slots.filter(|(slot, _)| slot.is_none());
        for ((slot, position), (field, column)) in slots.zip(schema.fields().iter().zip(columns)) {
            let name = (self.table.as_str(), field.name().as_str());
            *slot = Some(cache.insert((&key, *position), name, column, Instant::now()));
        }
        Ok(whole)
    }

    fn missing(&self, whole: &[Option<ArrayRef>]) -> Vec<usize> {
        let columns = self.positions.iter().zip(whole);
        let missing = columns.filter(|(_, column)| column.is_none());
        missing.map(|(position, _)| *position).collect()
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

    async fn decoder(
        &self,
        footer: ArrowReaderMetadata,
        positions: Vec<usize>,
        pages: &GroupPages,
        batch_rows: usize,
    ) -> Result<Option<ParquetRecordBatchReader>> {
        let mask = ProjectionMask::roots(footer.parquet_schema(), positions);
        let mut builder = ParquetRecordBatchStreamBuilder::new_with_metadata(self.file(), footer)
            .with_batch_size(batch_rows)
            .with_projection(mask)
            .with_row_groups(vec![pages.group])
            .with_row_selection_policy(RowSelectionPolicy::Selectors);
        if pages.is_partial() {
            let rows = pages.rows.iter().cloned();
            let selection = RowSelection::from_consecutive_ranges(rows, pages.total);
            builder = builder.with_row_selection(selection);
        }
        let mut row_groups = Box::new(builder.build()?);
        row_groups.next_row_group().await
    }
}

/// An estimate of the memory of a column chunk once it is decoded.
fn decoded_bytes(footer: &ArrowReaderMetadata, group: usize, position: usize) -> usize {
    let group = footer.metadata().row_group(group);
    let chunk = group.column(position);
    let rows = group.num_rows() as usize;
    let pages = chunk.uncompressed_size();
    let data_type = footer.schema().field(position).data_type();
    if let Some(width) = data_type.primitive_width() {
        return rows * width;
    }
    let texts = match data_type {
        DataType::Dictionary(..) => pages,
        _ => chunk.unencoded_byte_array_data_bytes().unwrap_or(pages),
    };
    rows * size_of::<i32>() + texts as usize
}

impl GroupRows {
    /// The next rows of each column, in the order of [`SectionColumns::positions`].
    pub(super) fn next(&mut self) -> Result<Option<Vec<ArrayRef>>> {
        let first = self.ranges.front().cloned().unwrap_or_default();
        let (decoded, rows) = match &mut self.decoder {
            Some(decoder) => match decoder.next().transpose()? {
                Some(batch) => {
                    let (_, columns, rows) = batch.into_parts();
                    (columns, rows)
                }
                None => return Ok(None),
            },
            None if first.is_empty() => return Ok(None),
            None => (Vec::new(), first.len().min(self.batch_rows)),
        };
        self.ranges.pop_front();
        if rows < first.len() {
            self.ranges.push_front(first.start + rows..first.end);
        }
        Ok(zipped(
            &self.whole,
            first.start..first.start + rows,
            decoded,
        ))
    }
}

/// These `rows` of the columns in `whole`, and the `decoded` ones in the place of the others.
fn zipped(
    whole: &[Option<ArrayRef>],
    rows: Range<usize>,
    decoded: Vec<ArrayRef>,
) -> Option<Vec<ArrayRef>> {
    let mut decoded = decoded.into_iter();
    let column = |whole: &Option<ArrayRef>| match whole {
        Some(whole) => Some(whole.slice(rows.start, rows.len())),
        None => decoded.next(),
    };
    whole.iter().map(column).collect()
}
