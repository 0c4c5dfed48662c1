//! Finds the rows of some people that are dated in the future, for an erasure (ADR 101).
//!
//! Versions are not combined, so the dates in the statistics of sections and pages skip nearly all
//! of a table that records the past.

use std::sync::Arc;

use arrow::array::{AsArray, BooleanArray, RecordBatch};
use arrow::compute::{cast, filter_record_batch};
use arrow::datatypes::{DataType, Int64Type};
use arrow::error::ArrowError;
use datafusion::common::ScalarValue;
use datafusion::logical_expr::{Expr, ident, lit};
use futures::stream::{self, BoxStream};
use futures::{StreamExt, TryStreamExt};
use tagma_core::row_changes::{HiddenRows, KeyScan, RowSet};
use tagma_core::schema::{Column, ColumnType, TableKind, TableSchema};

use super::context::scan_context;
use super::error::Error;
use super::shard_table::ShardTable;
use super::table_at::TableAt;
use crate::arrow_types::{ONEID, SEQ};
use crate::columns::numbers;
use crate::runtime::SqlRuntime;

/// Selects the rows and columns of the result.
struct PlannedFilter {
    people: RowSet,
    from: i64,
    earliest: i64,
    /// `oneid`, the dating column, and the event column if there is one.
    columns: Vec<String>,
}

/// The result of a key scan for `ScannedRows::Planned`.
pub(super) fn scan_planned(
    runtime: &SqlRuntime,
    mut table: TableAt,
    scan: &KeyScan,
    people: RowSet,
    earliest: i64,
) -> Result<BoxStream<'static, Result<RecordBatch, Error>>, Error> {
    let bounds = people.iter().next().zip(people.iter().last());
    let Some((dating, (first, last))) = scan.table.dating_column().zip(bounds) else {
        return Ok(stream::empty().boxed());
    };
    table.schema = Arc::new(TableSchema {
        kind: TableKind::Events,
        ..scan.table.clone()
    });
    (table.hidden, table.erased) = (HiddenRows::default(), Arc::default());
    let runs = &mut table.runs;
    runs.retain(|run| run.seq().is_some_and(|seq| seq.max >= scan.from));
    // A scan sorts the rows that are in memory.
    for batch in &mut table.hot {
        let is_own = people.contains_each(numbers(batch, ONEID)?.values());
        *batch = filter_record_batch(batch, &BooleanArray::from(is_own))?;
    }
    let mut columns = vec![ONEID.to_owned(), dating.name.to_string()];
    columns.extend(scan.table.event.iter().map(ToString::to_string));
    let names = Vec::from_iter(columns.iter().map(String::as_str).chain([SEQ]));
    let filters = [
        ident(ONEID).between(lit(first), lit(last)),
        is_from(dating, earliest),
    ];
    let zone = table.zone;
    let parts = ShardTable::new(table, zone).streams(&scan_context(runtime), &names, &filters)?;
    let filter = PlannedFilter {
        people,
        from: scan.from,
        earliest,
        columns,
    };
    let rows = stream::iter(parts).flatten().map_err(Error::from);
    let rows = rows
        .try_filter_map(move |batch| std::future::ready(filter.apply(&batch).map_err(Error::from)));
    Ok(rows.boxed())
}

fn is_from(column: &Column, earliest: i64) -> Expr {
    let earliest = match column.column_type {
        ColumnType::Date => ScalarValue::Date32(i32::try_from(earliest).ok()),
        _ => ScalarValue::TimestampMicrosecond(Some(earliest), Some("UTC".into())),
    };
    ident(column.name.as_str()).gt_eq(lit(earliest))
}

impl PlannedFilter {
    fn apply(&self, batch: &RecordBatch) -> Result<Option<RecordBatch>, ArrowError> {
        let schema = batch.schema_ref();
        let positions = self.columns.iter().map(|name| schema.index_of(name));
        let rows = batch.project(&positions.collect::<Result<Vec<_>, _>>()?)?;
        let dates = cast(rows.column(1), &DataType::Int64)?;
        let (oneids, seqs) = (numbers(batch, ONEID)?, numbers(batch, SEQ)?);
        let dates = dates.as_primitive::<Int64Type>().iter().enumerate();
        let wanted = Vec::from_iter(dates.map(|(row, date)| {
            date >= Some(self.earliest)
                && seqs.value(row) >= self.from
                && self.people.contains(oneids.value(row))
        }));
        let rows = filter_record_batch(&rows, &BooleanArray::from(wanted))?;
        Ok((rows.num_rows() > 0).then_some(rows))
    }
}
