//! A stream of rows in the order of OneIDs, taken person range by person range.

use arrow::array::RecordBatch;
use datafusion::execution::TaskContext;
use datafusion::logical_expr::Expr;
use futures::{StreamExt, TryStreamExt, stream};
use tagma_core::schema::Name;
use tagma_core::segment::{RowFigure, RowQuery, RowSource};
use tagma_core::time::Zone;

use super::batch::RowBatch;
use super::dictionary_cache::CodeResults;
use super::error::Error;
use super::filter::BatchFilter;
use super::in_order::depends_on_arrival;
use super::pruning::needed;
use crate::arrow_types::ONEID;
use crate::columns::numbers;
use crate::run::Bounds;
use crate::tables::{Counting, ShardTable, TableAt};

/// Rows that come in, and those that wait for their people's turn.
pub(super) struct Feed {
    rows: Counting,
    open: Option<RecordBatch>,
    /// The place of the table's declared time in the source, and its bounds in all of the rows.
    times: Option<(usize, Bounds)>,
}

impl Feed {
    pub(super) fn new(rows: Counting) -> Self {
        Self {
            rows,
            open: None,
            times: None,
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
        let streams = table.timed_streams(context, &names, &filters)?;
        let declared = source.table.time.as_ref();
        let mut columns = source.columns.iter();
        let place = columns.position(|column| !column.joined && Some(&column.name) == declared);
        let feed = |(rows, times): (Counting, Option<Bounds>)| Self {
            times: place.zip(times),
            ..Self::new(rows)
        };
        Ok(streams.into_iter().map(feed).collect())
    }

    /// One feed for each of its batches. None of them may have been requested yet.
    pub(super) async fn into_batches(mut self) -> Result<Vec<Self>, Error> {
        let mut feeds = Vec::new();
        while let Some(batch) = self.rows.try_next().await? {
            feeds.push(Self {
                rows: stream::empty().boxed(),
                open: Some(batch),
                times: self.times,
            });
        }
        Ok(feeds)
    }

    /// The filter of one of its batches.
    pub(super) fn filter<'b, 'p>(
        &self,
        batch: &'b RowBatch,
        codes: &'b mut CodeResults<'p>,
    ) -> BatchFilter<'b, 'p> {
        let mut filter = BatchFilter::new(batch, codes);
        if let Some((place, bounds)) = self.times {
            filter.set_time_bounds(place, bounds);
        }
        filter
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
            let from = rows_before(oneids, start);
            let to = rows_before(oneids, end);
            if from == 0 && to == oneids.len() && to > 0 {
                return Ok(Some(batch));
            }
            if to == 0 && !oneids.is_empty() {
                self.open = Some(batch);
                return Ok(None);
            }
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

/// The number of `oneids` below `bound`. It is mostly none or all, which needs no search.
fn rows_before(oneids: &[i64], bound: i64) -> usize {
    match oneids {
        [first, ..] if bound <= *first => 0,
        [.., last] if *last < bound => oneids.len(),
        _ => oneids.partition_point(|oneid| *oneid < bound),
    }
}

/// Whether a figure depends on the order in which rows with the same time arrived.
fn needs_arrival(figure: &RowFigure) -> bool {
    match figure {
        RowFigure::Exists => false,
        RowFigure::Aggregate(aggregate, _) => aggregate.needs_time(),
        RowFigure::Sequence(..) | RowFigure::FunnelStep { .. } | RowFigure::FunnelPart(_) => {
            depends_on_arrival(figure)
        }
        RowFigure::PathStep(..) => true,
    }
}
