//! Reads the rows that count as conversions.
//!
//! A goal's condition is in the segment language. The SQL is printed from its syntax tree, so an
//! author needs no `sql` permission and gains none.
//!
//! A date does not say whether a row precedes a message of the same day. Its arrival does: an order
//! that was loaded before a person entered a campaign is not a result of the campaign.

use arrow::{
    array::{Array, AsArray, RecordBatch},
    compute::cast,
    datatypes::{DataType, Date32Type, Float64Type, Int64Type, TimestampMicrosecondType},
};
use futures::{StreamExt, stream::BoxStream};
use tagma_core::{
    ErrorKind, Message, RowSeq,
    catalog::Catalog,
    message,
    schema::{Column, ColumnType, Name, RowSelection, TableSchema},
    segment::{Expr, Scalar},
    sql_text::quoted,
    time::{TimeError, Zone, local_date, local_midnight, print_date, print_timestamp, zone},
};
use tagma_delivery::{GoalRow, spec::Goal};

use super::{
    changes::GoalTimes,
    people::PeopleReader,
    table_rows::stored_column,
    values::{malformed, oneids},
};
use crate::error::{Error, Result};

/// The first and last microsecond that a timestamp literal can express in every time zone.
pub(super) const TIME_MIN: i64 = -62_135_000_000_000_000;
pub(super) const TIME_MAX: i64 = 253_402_000_000_000_000;

/// The stored column that has a row's arrival number.
pub(super) const SEQ: &str = "_seq";

impl PeopleReader {
    /// The rows of a goal whose event can have happened in `from..until`.
    pub(super) async fn goal_rows(
        &self,
        goal: &Goal,
        from: i64,
        until: i64,
    ) -> Result<BoxStream<'static, Result<Vec<GoalRow>>>> {
        let [from, until] = [from, until].map(|at| at.clamp(TIME_MIN, TIME_MAX));
        if let Some(event) = self.business_event(&goal.table) {
            return self.event_goal_rows(event, goal, from, until).await;
        }
        let mut table = self.people_table(&goal.table)?;
        let Some(time) = table.time.clone() else {
            let problem = message!(
                "no_time_column",
                "table `{table}` has no time column",
                table = table.name
            );
            return Err(invalid(problem));
        };
        let selection = self.goal_selection(&table.name, goal)?;
        let source = selection.sql_source().map_err(invalid)?;
        let keyword = goal.filter.as_ref().map_or("WHERE", |_| "AND");
        let value = value_sql(&table, goal)?;
        let is_dated = table.queried_type(&time) == Some(ColumnType::Date);
        let time = quoted(&time);
        let changed = GoalTimes::read(self, goal, from..until).await?;
        add_arrival_column(&mut table);
        if !is_dated {
            let [start, end] = [changed.span.start, changed.span.end].map(print_timestamp);
            let sql = format!(
                "SELECT oneid, {value} AS goal_value, CAST({time} AS TIMESTAMP) AS goal_time, \
                 {SEQ} AS goal_arrival {source} {keyword} {time} >= TIMESTAMP '{start}' AND \
                 {time} < TIMESTAMP '{end}'"
            );
            let batches = self.select(&table, &sql).await?;
            let pages = batches.map(move |batch| {
                let mut rows = timestamped_rows(&batch?, &changed)?;
                rows.retain(|row| row.time >= from && row.earliest < until);
                Ok(rows)
            });
            return Ok(pages.boxed());
        }
        let zone_name = table.timezone.as_ref().unwrap_or(&self.point.cluster_zone);
        let zone = zone(zone_name).map_err(time_error)?;
        let day = |time| local_date(time, zone).map(print_date).map_err(time_error);
        let sql = format!(
            "SELECT oneid, {value} AS goal_value, {time} AS goal_day, {SEQ} AS goal_arrival \
             {source} {keyword} {time} >= DATE '{}' AND {time} <= DATE '{}'",
            day(changed.span.start)?,
            day(changed.span.end)?
        );
        let (batches, catalog) = (self.select(&table, &sql).await?, self.context.catalog());
        let pages = batches.map(move |batch| {
            let mut rows = dated_rows(&batch?, &changed, zone, &catalog)?;
            rows.retain(|row| row.time >= from && row.earliest < until);
            Ok(rows)
        });
        Ok(pages.boxed())
    }

    /// The selection of a goal's rows. Unknown names and wrong types are reported as for a segment.
    pub(super) fn goal_selection(&self, table: &Name, goal: &Goal) -> Result<RowSelection> {
        let selection = RowSelection {
            filter: goal.filter.clone(),
            ..RowSelection::all_of(table.clone())
        };
        let rows = Box::new(selection.filtered().map_err(invalid)?);
        self.point
            .bind_saved(&[&Expr::Leaf(Scalar::Exists(rows))])?;
        let scope = self.point.catalog.event_scope(self.point.index);
        Ok(selection.with_whole_days(&scope))
    }
}

/// Adds `_seq` to a schema so that SQL can read it. Shards read the columns of a query's schema by
/// name, including hidden ones.
pub(super) fn add_arrival_column(table: &mut TableSchema) {
    table.columns.push(Column {
        name: Name::new(SEQ).expect("a valid name"),
        column_type: ColumnType::Int,
    });
}

pub(super) fn value_sql(table: &TableSchema, goal: &Goal) -> Result<String> {
    let Some(value) = &goal.value else {
        return Ok("0".to_owned());
    };
    let column = stored_column(table, value)?;
    match table.queried_type(&column) {
        Some(ColumnType::Int | ColumnType::Float | ColumnType::Decimal { .. }) => {
            Ok(quoted(&column))
        }
        _ => Err(invalid(message!(
            "not_numeric",
            "column `{column}` is not numeric",
            column
        ))),
    }
}

fn timestamped_rows(batch: &RecordBatch, changed: &GoalTimes) -> Result<Vec<GoalRow>> {
    let times = batch.column(2).as_primitive::<TimestampMicrosecondType>();
    decode(batch, changed, &|row| {
        Ok((times.value(row), times.value(row)))
    })
}

fn dated_rows(
    batch: &RecordBatch,
    changed: &GoalTimes,
    zone: Zone,
    catalog: &Catalog,
) -> Result<Vec<GoalRow>> {
    let days = batch.column(2).as_primitive::<Date32Type>();
    let arrivals = batch.column(3).as_primitive::<Int64Type>();
    decode(batch, changed, &|row| {
        dated_times(days.value(row), arrivals.value(row), zone, catalog)
    })
}

/// The earliest and the latest time of a row that has only a date.
pub(super) fn dated_times(
    day: i32,
    arrival: i64,
    zone: Zone,
    catalog: &Catalog,
) -> Result<(i64, i64)> {
    let start = local_midnight(day, zone).map_err(time_error)?;
    let end = local_midnight(day + 1, zone).map_err(time_error)?;
    let arrival = catalog.arrival_time(RowSeq(arrival).index());
    let arrival = arrival.map_or(end, |time| time.0);
    Ok((start, arrival.min(end - 1).max(start)))
}

/// Decodes the result of a goal's query. `times` returns the earliest and the latest time of a row
/// for which `changed` has no corrected time.
pub(super) fn decode(
    batch: &RecordBatch,
    changed: &GoalTimes,
    times: &dyn Fn(usize) -> Result<(i64, i64)>,
) -> Result<Vec<GoalRow>> {
    let values = cast(batch.column(1), &DataType::Float64).map_err(malformed)?;
    let values = values.as_primitive::<Float64Type>();
    let arrivals = batch.column(3).as_primitive::<Int64Type>();
    let rows = oneids(batch)?.into_iter().enumerate().map(|(row, oneid)| {
        let (earliest, time) = changed
            .of(arrivals.value(row))
            .map_or_else(|| times(row), Ok)?;
        let value = values.is_valid(row).then(|| values.value(row));
        Ok(GoalRow {
            oneid,
            time,
            earliest,
            value: value.unwrap_or(0.0),
            paid: 0.0,
            net: 0.0,
            is_refund: false,
        })
    });
    rows.collect()
}

pub(super) fn time_error(error: TimeError) -> Error {
    invalid(error.to_string())
}

pub(super) fn invalid(problem: impl Into<Message>) -> Error {
    let problem = problem.into();
    Error::new(
        ErrorKind::Invalid,
        message!("invalid_goal", "invalid goal: {problem}", problem),
    )
}
