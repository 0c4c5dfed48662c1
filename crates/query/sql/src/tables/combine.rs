//! Which of the visible rows are in effect: those that have left, were undone or are hidden are
//! removed first, and the table's kind combines the rest.

use std::sync::Arc;

use arrow::array::{BooleanArray, RecordBatch};
use arrow::compute::filter_record_batch;
use arrow::error::ArrowError;
use datafusion::common::Result;
use datafusion::execution::SendableRecordBatchStream;
use datafusion::execution::memory_pool::MemoryPool;
use datafusion::physical_plan::stream::RecordBatchStreamAdapter;
use futures::stream::BoxStream;
use futures::{StreamExt, TryStreamExt};
use tagma_core::row_changes::{RowCutoff, RowSet};
use tagma_core::schema::{Name, TableKind, TableSchema};
use tagma_core::{LogIndex, OneId};
use tagma_engine::OrdinalSet;

use super::departed::Departed;
use super::erased::Erased;
use super::expired::unexpired_versions;
use super::hidden::HiddenSeqs;
use super::latest::latest_per_column;
use super::newest::{VersionedKey, newest_of_key};
use super::rewind::TimeLimit;
use super::table_at::TableAt;
use crate::arrow_types::{ONEID, SEQ};
use crate::columns;

/// Stored rows that count, in the order of OneIDs.
pub(crate) type Counting = BoxStream<'static, Result<RecordBatch>>;

/// How the rows of a table combine.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) enum Combine {
    /// Every row counts.
    Each,
    /// One row a person, each column its latest value.
    Latest,
    /// One row a person and key.
    Newest(VersionedKey),
}

impl Combine {
    pub(super) fn of(table: &TableSchema) -> Self {
        match VersionedKey::of(table) {
            Some(key) => Self::Newest(key),
            None if table.kind == TableKind::Attributes => Self::Latest,
            None => Self::Each,
        }
    }

    /// The rows that count out of `rows`, visible ones in the order of the table.
    pub(super) fn counting(
        &self,
        rows: SendableRecordBatchStream,
        absent: &Absent,
        pool: &Arc<dyn MemoryPool>,
    ) -> Result<Counting> {
        let rows = absent.clone().left_out(rows);
        let deletions = absent.deletions.clone();
        let rows = match self {
            // The keys are table-wide, so every deletion marker is hidden as outranked.
            Self::Each if absent.has_key => unexpired_versions(rows.boxed(), absent.cutoff.clone()),
            Self::Each if deletions.is_empty() => rows.boxed(),
            Self::Each => rows
                .map(move |batch| -> Result<_> { Ok(without(&batch?, &deletions)?) })
                .boxed(),
            Self::Latest => latest_per_column(rows, deletions, absent.time.clone()).boxed(),
            Self::Newest(key) => {
                let newest = newest_of_key(rows, key, deletions, pool)?.boxed();
                unexpired_versions(newest, absent.cutoff.clone())
            }
        };
        Ok(match absent.time_limit.clone() {
            Some(limit) => limit.apply(rows),
            None => rows,
        })
    }
}

fn without(batch: &RecordBatch, rows: &RowSet) -> Result<RecordBatch, ArrowError> {
    let listed = rows.contains_each(columns::numbers(batch, SEQ)?.values());
    let others = Vec::from_iter(listed.into_iter().map(|is_listed| !is_listed));
    filter_record_batch(batch, &BooleanArray::from(others))
}

/// Rows that are stored, and not there at an index.
#[derive(Debug, Clone)]
pub(super) struct Absent {
    /// Rows that are elsewhere from some index on.
    departed: Arc<Departed>,
    erased: Arc<Erased>,
    table: Name,
    has_key: bool,
    /// `None` for the rows of a scan, which has omitted these already.
    hidden: Option<HiddenSeqs>,
    /// Deletion markers, which are present until rows are combined.
    pub(super) deletions: RowSet,
    /// Expired rows, which a table with a key also has until then.
    cutoff: Option<Arc<RowCutoff>>,
    /// Omits later rows, which are present until then too.
    time_limit: Option<TimeLimit>,
    /// The table's time column.
    time: Option<Name>,
    index: LogIndex,
    /// The only people whose rows are there; `None`: all people.
    row_scope: Option<Arc<OrdinalSet>>,
}

impl Absent {
    /// For rows as they are stored.
    pub(super) fn of(at: &TableAt, row_scope: Option<Arc<OrdinalSet>>) -> Self {
        Self {
            hidden: Some(HiddenSeqs::of(at)),
            ..Self::after_scan(at, row_scope)
        }
    }

    /// For the rows that a scan returns.
    pub(super) fn after_scan(at: &TableAt, row_scope: Option<Arc<OrdinalSet>>) -> Self {
        Self {
            row_scope,
            departed: Arc::clone(&at.departed),
            erased: Arc::clone(&at.erased),
            table: at.schema.name.clone(),
            has_key: at.schema.kind.has_key(),
            hidden: None,
            deletions: at.hidden.deletions().clone(),
            cutoff: at.hidden.cutoff().cloned(),
            time_limit: TimeLimit::of(at).filter(|limit| !limit.is_rank),
            time: at.schema.time.clone(),
            index: at.index,
        }
    }

    fn left_out(self, rows: SendableRecordBatchStream) -> SendableRecordBatchStream {
        let has_all = self.departed.is_empty() && !self.erased.hides_rows();
        if has_all && self.hidden.is_none() && self.row_scope.is_none() {
            return rows;
        }
        let schema = rows.schema();
        let staying = rows.and_then(move |batch| {
            let staying = self.staying(batch);
            std::future::ready(staying.map_err(Into::into))
        });
        Box::pin(RecordBatchStreamAdapter::new(schema, staying))
    }

    fn in_scope(&self, batch: RecordBatch) -> Result<RecordBatch, ArrowError> {
        let Some(people) = &self.row_scope else {
            return Ok(batch);
        };
        let is_in = |raw| OneId::from_i64(raw).is_some_and(|id| people.contains(id.ordinal()));
        let visible = BooleanArray::from_unary(columns::numbers(&batch, ONEID)?, is_in);
        filter_record_batch(&batch, &visible)
    }

    pub(super) fn staying(&self, batch: RecordBatch) -> Result<RecordBatch, ArrowError> {
        let batch = self.erased.staying(self.table.as_str(), batch)?;
        let mut batch = self.in_scope(batch)?;
        if let Some(hidden) = &self.hidden {
            batch = hidden.staying(batch)?;
        }
        // Its columns were not read.
        if self.departed.is_empty() {
            return Ok(batch);
        }
        self.departed.staying(batch, self.index)
    }
}
