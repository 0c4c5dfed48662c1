//! A table whose rows replace each other, as it was before a time that its rows record.
//!
//! Versions that are dated later are dropped before the others are combined. A version that a
//! replacing dump or a table-wide key hides counts again only if its key has such a later version,
//! so rows that the source has removed stay removed.
//!
//! A run for a past day reads a table up to a value of its time column. That is such a rewind if
//! the time ranks the versions. Otherwise the later rows are dropped after they are combined.

use std::collections::HashSet;
use std::sync::Arc;

use arrow::array::{AsArray, BooleanArray, RecordBatch};
use arrow::compute::{cast, filter_record_batch, is_null, or_kleene};
use arrow::datatypes::{DataType, Int64Type};
use arrow::error::ArrowError;
use arrow::row::{RowConverter, SortField};
use datafusion::common::DataFusionError;
use datafusion::execution::SendableRecordBatchStream;
use datafusion::physical_plan::stream::RecordBatchStreamAdapter;
use futures::{StreamExt, TryStreamExt, stream};
use tagma_core::row_changes::HiddenAt;
use tagma_core::schema::{ColumnType, Name};
use tagma_core::time::local_date;

use super::combine::Counting;
use super::table_at::TableAt;
use crate::arrow_types::{ONEID, SEQ};
use crate::columns::numbers;
use crate::run::{RunMeta, SectionMeta, WholePeople};

/// The rows that a table with `rows_until` has.
#[derive(Debug, Clone)]
pub(super) struct TimeLimit {
    pub(super) time: ColumnLimit,
    /// A row with a later time, such as a booked appointment, counts if its version is dated early
    /// enough: it existed then.
    pub(super) version: Option<ColumnLimit>,
    /// Whether the time ranks the versions, so that a [`Rewind`] applies the limit.
    pub(super) is_rank: bool,
}

/// A date or timestamp column, and its first value that is too late, in days or microseconds.
#[derive(Debug, Clone)]
pub(super) struct ColumnLimit {
    pub(super) column: Name,
    pub(super) before: i64,
}

impl ColumnLimit {
    /// For each row, whether its value is early enough; NULL without a value.
    fn is_early(&self, rows: &RecordBatch) -> Result<BooleanArray, ArrowError> {
        let values = rows.column(rows.schema_ref().index_of(self.column.as_str())?);
        let values = cast(values, &DataType::Int64)?;
        let values = values.as_primitive::<Int64Type>();
        Ok(BooleanArray::from_unary(values, |value| {
            value < self.before
        }))
    }
}

impl TimeLimit {
    /// `None` if `at` has all its rows. The inputs of a derived table have their own limits.
    pub(super) fn of(at: &TableAt) -> Option<Self> {
        let table = &at.schema;
        let until = table.rows_until.filter(|_| table.derivation.is_none())?;
        let limit = |column: &Name| {
            let last = match table.column(column.as_str())?.column_type {
                ColumnType::Date => local_date(until.0, at.zone).ok()?.into(),
                ColumnType::Timestamp => until.0,
                _ => return None,
            };
            Some(ColumnLimit {
                column: column.clone(),
                before: last + 1,
            })
        };
        Some(Self {
            time: limit(table.time.as_ref()?)?,
            version: table.version.as_ref().and_then(limit),
            is_rank: table.rank_column() == table.time.as_ref(),
        })
    }

    /// The combined `rows` that are early enough, or that have no time.
    pub(super) fn apply(self, rows: Counting) -> Counting {
        let earlier = rows.map(move |batch| -> datafusion::common::Result<RecordBatch> {
            let batch = batch?;
            let is_early = self.time.is_early(&batch)?;
            let mut kept = or_kleene(&is_early, &is_null(&is_early)?)?;
            if let Some(version) = &self.version {
                kept = or_kleene(&kept, &version.is_early(&batch)?)?;
            }
            Ok(filter_record_batch(&batch, &kept)?)
        });
        earlier.boxed()
    }
}

impl TableAt {
    /// Whether a section may have a row that is too late for the table's `rows_until`.
    pub(crate) fn has_later_rows(&self, section: &SectionMeta) -> bool {
        let limit = TimeLimit::of(self);
        limit.is_some_and(|limit| {
            section
                .time
                .is_none_or(|time| time.max >= limit.time.before)
        })
    }

    /// Whether a scan may omit rows because of [`Self::before`] or the table's `rows_until`.
    pub(crate) fn is_read_in_past(&self) -> bool {
        let mut sections = self.runs.iter().flat_map(|run| &run.sections);
        self.before.is_some()
            || (self.schema.rows_until.is_some()
                && (!self.hot.is_empty() || sections.any(|section| self.has_later_rows(section))))
    }
}

/// Selects the versions of a table that existed before a time.
#[derive(Debug, Clone)]
pub(super) struct Rewind {
    /// The table's rank column.
    dated_by: String,
    /// In that column's unit: microseconds, or days.
    before: i64,
    /// `oneid` and the table's key.
    key: Vec<String>,
    hidden: HiddenAt,
}

impl Rewind {
    /// Makes `at` show every stored version. `None` if the table has no rank column.
    pub(super) fn of(at: &mut TableAt, before: i64) -> Option<Self> {
        let key = at.schema.key.iter().map(ToString::to_string);
        let rewind = Self {
            dated_by: at.schema.rank_column()?.to_string(),
            before,
            key: key.chain([ONEID.to_owned()]).collect(),
            hidden: at.hidden_at(),
        };
        at.hidden = at.hidden.with_every_version();
        for run in at.runs.iter_mut().filter(|run| run.superseded_at.is_some()) {
            *run = Arc::new(RunMeta {
                superseded_at: None,
                ..RunMeta::clone(run)
            });
        }
        Some(rewind)
    }

    /// The earlier versions among `rows`, which are in the table's order.
    pub(super) fn apply(&self, rows: SendableRecordBatchStream) -> SendableRecordBatchStream {
        let (schema, rewind, mut people) = (rows.schema(), self.clone(), WholePeople::default());
        let with_end = rows.map_ok(Some).chain(stream::iter([Ok(None)]));
        let earlier = with_end.try_filter_map(move |batch| {
            let complete = people.push(batch);
            let kept = complete.and_then(|rows| rows.map(|rows| rewind.earlier(&rows)).transpose());
            std::future::ready(kept.map_err(DataFusionError::from))
        });
        Box::pin(RecordBatchStreamAdapter::new(schema, earlier))
    }

    /// `rows` are all rows of their people. A row without a date is the oldest.
    fn earlier(&self, rows: &RecordBatch) -> Result<RecordBatch, ArrowError> {
        let column = |name: &String| {
            let position = rows.schema_ref().index_of(name)?;
            Ok::<_, ArrowError>(Arc::clone(rows.column(position)))
        };
        let dates = cast(&column(&self.dated_by)?, &DataType::Int64)?;
        let dates = dates.as_primitive::<Int64Type>().iter();
        let mut kept = Vec::from_iter(dates.map(|date| date < Some(self.before)));
        if !self.hidden.is_empty() {
            let is_shown = self.hidden.shows_each(numbers(rows, SEQ)?.values());
            let key = self.key.iter().map(column).collect::<Result<Vec<_>, _>>()?;
            let types = key
                .iter()
                .map(|one| SortField::new(one.data_type().clone()));
            let keys = RowConverter::new(types.collect())?.convert_columns(&key)?;
            let later = (0..kept.len()).filter(|row| is_shown[*row] && !kept[*row]);
            let changed: HashSet<_> = later.map(|row| keys.row(row)).collect();
            for (row, is_kept) in kept.iter_mut().enumerate() {
                *is_kept &= is_shown[row] || changed.contains(&keys.row(row));
            }
        }
        filter_record_batch(rows, &BooleanArray::from(kept))
    }
}
