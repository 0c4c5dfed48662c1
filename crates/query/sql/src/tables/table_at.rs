//! `TableAt`: the rows of one table of one shard, and the index at which they are read.

use std::sync::Arc;

use arrow::array::{BooleanArray, RecordBatch};
use arrow::compute::filter_record_batch;
use arrow::error::ArrowError;
use tagma_core::id::RowSeq;
use tagma_core::row_changes::{HiddenAt, HiddenRows};
use tagma_core::schema::{TableKind, TableSchema};
use tagma_core::time::Zone;
use tagma_core::{LogIndex, OneId};

use super::departed::Departed;
use super::erased::Erased;
use super::retracted::Retracted;
use crate::arrow_types::ONEID;
use crate::columns;
use crate::run::{RunMeta, SectionMeta};

/// A table of a shard as of an index: what a worker hands over, immutable and cheap to clone.
///
/// Hot rows and runs may hold rows that are newer than the index; no row may be in two of them.
#[derive(Debug, Clone)]
pub struct TableAt {
    /// The table. It may have table-wide keys only if the catalog has the same ones at `index`.
    pub schema: Arc<TableSchema>,
    /// The zone in which a date of the time column becomes an instant.
    pub zone: Zone,
    /// Rows with a greater arrival, or visible from a greater index, do not exist.
    pub index: LogIndex,
    /// Rows in memory, in any order, with the columns of `stored_schema`.
    pub hot: Vec<RecordBatch>,
    /// Flushed runs.
    pub runs: Vec<Arc<RunMeta>>,
    /// Rows that are elsewhere from some index on.
    pub departed: Arc<Departed>,
    /// Rows that are nobody's from some index on.
    pub retracted: Arc<Retracted>,
    /// People and rows that exist at no index.
    pub erased: Arc<Erased>,
    /// Rows that are replaced or outranked, and deletion markers.
    pub hidden: HiddenRows,
}

impl TableAt {
    /// The rows that are hidden at the index. A table that is read as `events` has every version.
    pub(super) fn hidden_at(&self) -> HiddenAt {
        match self.schema.kind {
            TableKind::Events => HiddenAt::default(),
            _ => self.hidden.at(self.index),
        }
    }

    /// Whether `_ids` decides which rows are in effect, because a deletion can name an account.
    pub fn needs_identifiers(&self) -> bool {
        self.schema.kind == TableKind::Attributes && !self.hidden.deletions().is_empty()
    }

    /// The schema by which all stored rows can be read: as wide as the widest run.
    pub(super) fn reading_schema(&self) -> TableSchema {
        let stored = self.runs.iter().flat_map(|run| &run.decimals);
        self.schema.widened_by(stored)
    }

    /// The same table with those hot rows alone that are a person's: sorting them is what a
    /// question about one person would cost.
    ///
    /// # Errors
    /// `SchemaError` where hot rows have no OneIDs.
    pub(crate) fn of_person(&self, person: OneId) -> Result<Self, ArrowError> {
        let mut hot = Vec::new();
        for batch in &self.hot {
            let oneids = columns::numbers(batch, ONEID)?;
            let own = BooleanArray::from_unary(oneids, |oneid| oneid == person.get());
            if own.true_count() > 0 {
                hot.push(filter_record_batch(batch, &own)?);
            }
        }
        Ok(Self {
            hot,
            ..self.clone()
        })
    }

    /// The first `_seq` that is not visible.
    pub(super) fn end(&self) -> RowSeq {
        RowSeq::end_of(self.index)
    }

    /// The greatest `_from` that is visible.
    pub(super) fn last_from(&self) -> i64 {
        self.index.0.cast_signed()
    }

    /// Whether there may be a row to read.
    pub fn may_have_rows(&self) -> bool {
        let sections = self.runs.iter().flat_map(|run| &run.sections);
        !self.hot.is_empty() || sections.into_iter().any(|section| self.may_show(section))
    }

    /// Whether a section may hold a visible row.
    pub(super) fn may_show(&self, section: &SectionMeta) -> bool {
        let is_replaced = self.schema.kind != TableKind::Events
            && section.seq.max < self.hidden.replaced_before(self.index);
        section.seq.min < self.end().0 && !is_replaced
    }

    /// Whether every row of a section is visible.
    pub(crate) fn shows_all(&self, section: &SectionMeta) -> bool {
        section.seq.max < self.end().0
            && !self.omits_expired(section)
            && section.from.is_none_or(|from| from.max <= self.last_from())
    }
}
