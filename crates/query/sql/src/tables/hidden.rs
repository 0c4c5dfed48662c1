//! Omits the rows that are outranked, replaced or undone, where they are decoded.
//!
//! These rows are known by `_seq`. A section without one in its range of `_seq` costs nothing. For
//! outranked rows, a scan records a bitmap by position, so that later scans need not read `_seq`.

use std::ops::Range;
use std::sync::Arc;

use arrow::array::{BooleanArray, BooleanBufferBuilder, RecordBatch};
use arrow::buffer::BooleanBuffer;
use arrow::compute::filter_record_batch;
use arrow::error::ArrowError;
use tagma_core::LogIndex;
use tagma_core::row_changes::HiddenAt;

use super::retracted::Retracted;
use super::scan::BATCH_ROWS;
use super::section_rows::SectionScan;
use super::table_at::TableAt;
use crate::arrow_types::SEQ;
use crate::columns::numbers;
use crate::run::{BlockReader, Bounds};

/// The rows of a table that are outranked, replaced or undone at its index.
#[derive(Debug, Clone)]
pub(super) struct HiddenSeqs {
    hidden: HiddenAt,
    retracted: Arc<Retracted>,
    index: LogIndex,
}

impl HiddenSeqs {
    pub(super) fn of(at: &TableAt) -> Self {
        Self {
            hidden: at.hidden_at(),
            retracted: Arc::clone(&at.retracted),
            index: at.index,
        }
    }

    /// Whether one of them has a `_seq` within the bounds.
    pub(super) fn overlaps(&self, seq: Bounds) -> bool {
        self.has_range_in(seq) || self.hidden.outranked().overlaps(seq.min, seq.max)
    }

    /// The same for only the replaced and the undone rows.
    fn has_range_in(&self, seq: Bounds) -> bool {
        let mut undone = self.retracted.undone_at(self.index);
        seq.min < self.hidden.replaced_before || undone.any(|load| load.overlaps(seq.min, seq.max))
    }

    /// For each row of `batch`, which needs `_seq`, whether it is not one of them.
    fn shown(&self, batch: &RecordBatch) -> Result<BooleanBuffer, ArrowError> {
        let seqs: &[i64] = numbers(batch, SEQ)?.values();
        let mut shown = self.hidden.shows_each(seqs);
        if !self.retracted.is_empty()
            && let Some((first, last)) = seqs.iter().min().zip(seqs.iter().max())
        {
            let undone = self.retracted.undone_at(self.index);
            for load in undone.filter(|load| load.overlaps(*first, *last)) {
                let rows = shown.iter_mut().zip(seqs);
                rows.for_each(|(is_shown, seq)| *is_shown &= !load.has(*seq));
            }
        }
        Ok(BooleanBuffer::collect_bool(shown.len(), |row| shown[row]))
    }

    /// The other rows of `batch`, which needs `_seq`.
    pub(super) fn staying(&self, batch: RecordBatch) -> Result<RecordBatch, ArrowError> {
        if self.hidden.is_empty() && self.retracted.is_empty() {
            return Ok(batch);
        }
        filter_record_batch(&batch, &BooleanArray::new(self.shown(&batch)?, None))
    }
}

/// How the scan of a section finds its rows that are not hidden.
pub(super) enum SectionMask {
    /// None is hidden.
    All,
    /// A bit for each row that has not been decoded yet.
    Known(BooleanBuffer),
    /// Each row's `_seq` is looked up.
    Tested,
    /// The same, and the results are cached once they are complete.
    Recorded(Box<MaskRecording>),
}

/// The bits of the rows that have been decoded so far.
pub(super) struct MaskRecording {
    reader: BlockReader,
    /// All rows that the scan decodes, and their number.
    rows: Vec<Range<usize>>,
    total: usize,
    shown: BooleanBufferBuilder,
}

impl SectionMask {
    /// For a scan that decodes these `rows` of its section.
    pub(super) fn new(scan: &SectionScan, reader: &BlockReader, rows: Vec<Range<usize>>) -> Self {
        let hidden = &scan.stored.hidden;
        let seq = scan.run.sections[scan.section].seq;
        if !hidden.overlaps(seq) {
            return Self::All;
        }
        let total: usize = rows.iter().map(Range::len).sum();
        // Testing a few rows costs less than validating their mask, and that of listed people
        // would serve no other scan.
        if total <= BATCH_ROWS || scan.few_people().is_some() || hidden.has_range_in(seq) {
            return Self::Tested;
        }
        match reader.row_mask(&scan.run, scan.section, &rows, hidden.hidden.outranked()) {
            Some(shown) if shown.has_false() => Self::Known(shown),
            Some(_) => Self::All,
            None => Self::Recorded(Box::new(MaskRecording {
                reader: reader.clone(),
                rows,
                total,
                shown: BooleanBufferBuilder::new(total),
            })),
        }
    }

    /// Whether [`Self::advance`] reads `_seq`.
    pub(super) fn needs_seq(&self) -> bool {
        matches!(self, Self::Tested | Self::Recorded(_))
    }

    /// Which rows of the scan's next decoded batch are not hidden; `None`: all.
    pub(super) fn advance(
        &mut self,
        scan: &SectionScan,
        batch: &RecordBatch,
    ) -> Result<Option<BooleanBuffer>, ArrowError> {
        let hidden = &scan.stored.hidden;
        let rows = batch.num_rows();
        match self {
            Self::All => Ok(None),
            Self::Known(unread) => {
                let shown = unread.slice(0, rows);
                *unread = unread.slice(rows, unread.len() - rows);
                Ok(Some(shown))
            }
            Self::Tested => hidden.shown(batch).map(Some),
            Self::Recorded(recording) => {
                let shown = hidden.shown(batch)?;
                recording.append(scan, &shown);
                Ok(Some(shown))
            }
        }
    }
}

impl MaskRecording {
    fn append(&mut self, scan: &SectionScan, shown: &BooleanBuffer) {
        self.shown.append_buffer(shown);
        if self.shown.len() == self.total {
            let outranked = scan.stored.hidden.hidden.outranked();
            let mask = self.shown.finish();
            self.reader
                .cache_row_mask(&scan.run, scan.section, &self.rows, outranked, mask);
        }
    }
}
