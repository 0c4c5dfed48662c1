//! A stream of rows in the order of OneIDs, taken person range by person range.

use arrow::array::RecordBatch;
use datafusion::execution::TaskContext;
use datafusion::logical_expr::Expr;
use futures::TryStreamExt;
use tagma_core::schema::Name;
use tagma_core::segment::{RowFigure, RowQuery, RowSource};
use tagma_core::time::Zone;

use super::dictionary_cache::CodeResults;
use super::error::Error;
use super::pruning::needed;
use crate::arrow_types::ONEID;
use crate::columns::numbers;
use crate::tables::{Counting, ShardTable, TableAt};

/// Rows that come in, and those that wait for their people's turn.
pub(super) struct Feed<'p> {
    rows: Counting,
    open: Option<RecordBatch>,
    pub(super) codes: CodeResults<'p>,
}

impl Feed<'_> {
    pub(super) fn new(rows: Counting) -> Self {
        Self {
            rows,
            open: None,
            codes: CodeResults::default(),
        }
    }

    /// Scans the rows of `at` that `queries` may need. `own` bounds the people whose rows will be
    /// requested.
    pub(super) fn scan(
        context: &TaskContext,
        source: &RowSource,
        queries: &[&RowQuery],
        at: TableAt,
        own: Option<Expr>,
    ) -> Result<Vec<Self>, Error> {
        // A source has no queries if conditions exclude its branch of a business event.
        if queries.is_empty() || !at.may_have_rows() {
            return Ok(Vec::new());
        }
        let time = source.time_column().map(|column| &column.name);
        let names = Vec::from_iter(source.stored_columns().chain(time).map(Name::as_str));
        let filters = Vec::from_iter(needed(source, queries).into_iter().chain(own));
        let mut table = ShardTable::new(at, Zone::UTC).with_dictionaries();
        if !queries.iter().any(|query| needs_arrival(&query.figure)) {
            table = table.without_sort_columns();
        }
        let streams = table.streams(context, &names, &filters)?;
        Ok(streams.into_iter().map(Self::new).collect())
    }

    /// Some more rows of people from `start` to before `end`; `None` where there are no more.
    /// Ranges ascend; rows before `start` are dropped.
    pub(super) async fn next(
        &mut self,
        start: i64,
        end: i64,
    ) -> Result<Option<RecordBatch>, Error> {
        loop {
            let batch = match self.open.take() {
                Some(batch) => batch,
                None => match self.rows.try_next().await? {
                    Some(batch) => batch,
                    None => return Ok(None),
                },
            };
            let oneids = numbers(&batch, ONEID)?.values();
            let from = oneids.partition_point(|oneid| *oneid < start);
            let to = oneids.partition_point(|oneid| *oneid < end);
            if to < oneids.len() {
                self.open = Some(batch.slice(to, oneids.len() - to));
            }
            if from < to {
                return Ok(Some(batch.slice(from, to - from)));
            }
            if self.open.is_some() {
                return Ok(None);
            }
        }
    }
}

/// Whether a figure depends on the order in which rows with the same time arrived.
fn needs_arrival(figure: &RowFigure) -> bool {
    match figure {
        RowFigure::Exists => false,
        RowFigure::Aggregate(aggregate, _) => aggregate.needs_time(),
        RowFigure::Sequence(..)
        | RowFigure::FunnelStep { .. }
        | RowFigure::FunnelPart(_)
        | RowFigure::PathStep(..) => true,
    }
}
