//! Scans a column chunk of delta-packed INT64 values without nulls, such as OneIDs and times.
//!
//! A windowed scan takes a few hundred values at a time. Parquet's general reader decodes their
//! definition levels, and unpacks the values at both ends of each read one by one. A chunk of
//! amounts starts with a few dictionary-encoded pages, before its writer abandons the dictionary.

use std::ops::Range;
use std::vec;

use parquet::basic::{Encoding, Type};
use parquet::column::page::{Page, PageReader};
use parquet::errors::{ParquetError, Result};
use parquet::file::metadata::ColumnChunkMetaData;

use super::delta::{DeltaValues, GROUP_VALUES};
use super::values::{hybrid_values, length_prefixed};

/// A position in a column chunk.
pub(crate) struct DeltaChunk {
    pages: Box<dyn PageReader>,
    has_levels: bool,
    dictionary: Vec<i64>,
    /// The positions in `dictionary` of the current page that have not been returned.
    codes: vec::IntoIter<usize>,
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
        let is_known = |one| match one {
            Encoding::RLE | Encoding::DELTA_BINARY_PACKED => true,
            Encoding::PLAIN | Encoding::RLE_DICTIONARY => column.dictionary_page_offset().is_some(),
            _ => false,
        };
        let is_delta = |one| one == Encoding::DELTA_BINARY_PACKED;
        column.column_type() == Type::INT64
            && column.statistics().and_then(|own| own.null_count_opt()) == Some(0)
            && column.encodings().all(is_known)
            && column.encodings().any(is_delta)
    }

    /// `pages` are those of a `column` that it [can read](Self::can_read).
    pub(crate) fn new(pages: Box<dyn PageReader>, column: &ColumnChunkMetaData) -> Self {
        Self {
            pages,
            has_levels: column.column_descr().max_def_level() > 0,
            dictionary: Vec::new(),
            codes: vec::IntoIter::default(),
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
            if !self.codes.as_slice().is_empty() {
                let codes = self.codes.by_ref().take(end - values.len());
                values.extend(codes.map(|code| self.dictionary[code]));
            } else if self.unread.is_empty() {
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
        next.and_then(|page| self.start_page(&page)).ok_or_else(|| {
            let reason = "a page of delta-packed integers is missing or malformed";
            ParquetError::General(reason.into())
        })
    }

    fn start_page(&mut self, page: &Page) -> Option<()> {
        let (buf, count) = (page.buffer(), page.num_values() as usize);
        let mut rest = &buf[..];
        if self.has_levels && page.is_data_page() {
            length_prefixed(&mut rest)?;
        }
        match (page, page.encoding()) {
            (Page::DictionaryPage { .. }, Encoding::PLAIN) => {
                let entries = rest.as_chunks().0.iter();
                self.dictionary = entries.map(|bytes| i64::from_le_bytes(*bytes)).collect();
            }
            (Page::DataPage { .. }, Encoding::RLE_DICTIONARY) => {
                let (width, runs) = rest.split_first()?;
                let (_, codes) = hybrid_values(runs, usize::from(*width), 0..count)?;
                let are_known = codes.iter().all(|code| *code < self.dictionary.len());
                self.codes = are_known.then_some(codes)?.into_iter();
            }
            (Page::DataPage { .. }, Encoding::DELTA_BINARY_PACKED) => {
                let values = DeltaValues::parse(buf.slice(buf.len() - rest.len()..));
                let values = values.filter(|values| values.count == count)?;
                self.decoded.fill(values.first);
                (self.unread, self.next_group) = (0..count.min(1), 0);
                self.page = Some(values);
            }
            _ => return None,
        }
        Some(())
    }
}
