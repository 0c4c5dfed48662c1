//! Scans a column chunk of delta-packed INT64 values without nulls, such as OneIDs and times.
//!
//! A windowed scan takes a few hundred values at a time. Parquet's general reader decodes their
//! definition levels, and unpacks the values at both ends of each read one by one.

use std::ops::Range;

use parquet::basic::{Encoding, Type};
use parquet::column::page::{Page, PageReader};
use parquet::errors::{ParquetError, Result};
use parquet::file::metadata::ColumnChunkMetaData;

use super::delta::{DeltaValues, GROUP_VALUES};
use super::values::length_prefixed;

/// A position in a column chunk.
pub(crate) struct DeltaChunk {
    pages: Box<dyn PageReader>,
    has_levels: bool,
    page: Option<DeltaValues>,
    next_group: usize,
    /// The last group of the page that was decoded, or its first value in every place.
    decoded: [i64; GROUP_VALUES],
    /// The part of `decoded` that has not been returned.
    unread: Range<usize>,
}

impl DeltaChunk {
    /// Whether the metadata shows that this reader can decode every page.
    pub(crate) fn can_read(column: &ColumnChunkMetaData) -> bool {
        let is_known = |one| matches!(one, Encoding::RLE | Encoding::DELTA_BINARY_PACKED);
        column.column_type() == Type::INT64
            && column.statistics().and_then(|own| own.null_count_opt()) == Some(0)
            && column.encodings().all(is_known)
    }

    /// `pages` are those of a `column` that it [can read](Self::can_read).
    pub(crate) fn new(pages: Box<dyn PageReader>, column: &ColumnChunkMetaData) -> Self {
        Self {
            pages,
            has_levels: column.column_descr().max_def_level() > 0,
            page: None,
            next_group: 0,
            decoded: [0; GROUP_VALUES],
            unread: 0..0,
        }
    }

    /// Appends the next `rows` values.
    pub(crate) fn read(&mut self, rows: usize, values: &mut Vec<i64>) -> Result<()> {
        let end = values.len() + rows;
        while values.len() < end {
            if self.unread.is_empty() {
                self.decode_next()?;
            }
            let count = self.unread.len().min(end - values.len());
            values.extend_from_slice(&self.decoded[self.unread.start..][..count]);
            self.unread.start += count;
        }
        Ok(())
    }

    fn decode_next(&mut self) -> Result<()> {
        let group = self.next_group;
        if let Some(page) = self.page.as_ref().filter(|page| group < page.groups()) {
            page.decode(group, self.decoded[GROUP_VALUES - 1], &mut self.decoded);
            self.unread = 0..GROUP_VALUES.min(page.count - 1 - group * GROUP_VALUES);
            self.next_group += 1;
            return Ok(());
        }
        let next = self.pages.get_next_page()?;
        let Some(page) = next.and_then(|page| self.parse(&page)) else {
            let reason = "a page of delta-packed integers is missing or malformed";
            return Err(ParquetError::General(reason.into()));
        };
        self.decoded.fill(page.first);
        self.unread = 0..page.count.min(1);
        self.next_group = 0;
        self.page = Some(page);
        Ok(())
    }

    fn parse(&self, page: &Page) -> Option<DeltaValues> {
        let Page::DataPage { buf, .. } = page else {
            return None;
        };
        let mut rest = &buf[..];
        if self.has_levels {
            length_prefixed(&mut rest)?;
        }
        let values = DeltaValues::parse(buf.slice(buf.len() - rest.len()..))?;
        (values.count == page.num_values() as usize).then_some(values)
    }
}
