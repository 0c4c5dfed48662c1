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
        let mut table = self.people_table(&goal.table)?;
        let Some(time) = table.time.clone() else {
            let problem = message!(
                "no_time_column",
                "table `{table}` has no time column",
                table = table.name
            );
            return Err(invalid(problem));
        };
        let selection = RowSelection {
            table: table.name.clone(),
            events: Vec::new(),
            filter: goal.filter.clone(),
            days: None,
        };
        // Binding reports unknown names and wrong types as it does for a segment.
        let rows = Box::new(selection.filtered().map_err(invalid)?);
        let exists = Expr::Leaf(Scalar::Exists(rows));
        self.point.bind_saved(&[&exists])?;

        let source = selection.sql_source().map_err(invalid)?;
        let keyword = goal.filter.as_ref().map_or("WHERE", |_| "AND");
        let value = value_sql(&table, goal)?;
        let [from, until] = [from, until].map(|at| at.clamp(TIME_MIN, TIME_MAX));
        let is_dated = table.queried_type(&time) == Some(ColumnType::Date);
        let time = quoted(&time);
        if !is_dated {
            let [from, until] = [from, until].map(print_timestamp);
            let sql = format!(
                "SELECT oneid, {value} AS goal_value, CAST({time} AS TIMESTAMP) AS goal_time \
                 {source} {keyword} {time} >= TIMESTAMP '{from}' AND {time} < TIMESTAMP '{until}'"
            );
            let batches = self.select(&table, &sql).await?;
            return Ok(batches.map(|batch| timestamped_rows(&batch?)).boxed());
        }
        let zone_name = table.timezone.as_ref().unwrap_or(&self.point.cluster_zone);
        let zone = zone(zone_name).map_err(time_error)?;
        let day = |time| local_date(time, zone).map(print_date).map_err(time_error);
        let sql = format!(
            "SELECT oneid, {value} AS goal_value, {time} AS goal_day, {SEQ} AS goal_arrival \
             {source} {keyword} {time} >= DATE '{}' AND {time} <= DATE '{}'",
            day(from)?,
            day(until)?
        );
        // Shards read the columns of the schema in the query by name, including hidden ones.
        table.columns.push(Column {
            name: Name::new(SEQ).expect("a valid name"),
            column_type: ColumnType::Int,
        });
        let (batches, catalog) = (self.select(&table, &sql).await?, self.context.catalog());
        let pages = batches.map(move |batch| {
            let mut rows = dated_rows(&batch?, zone, &catalog)?;
            rows.retain(|row| row.time >= from && row.earliest < until);
            Ok(rows)
        });
        Ok(pages.boxed())
    }
}

fn value_sql(table: &TableSchema, goal: &Goal) -> Result<String> {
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

fn timestamped_rows(batch: &RecordBatch) -> Result<Vec<GoalRow>> {
    let times = batch.column(2).as_primitive::<TimestampMicrosecondType>();
    decode(batch, &|row| Ok((times.value(row), times.value(row))))
}

fn dated_rows(batch: &RecordBatch, zone: Zone, catalog: &Catalog) -> Result<Vec<GoalRow>> {
    let days = batch.column(2).as_primitive::<Date32Type>();
    let arrivals = batch.column(3).as_primitive::<Int64Type>();
    decode(batch, &|row| {
        let midnight = |day| local_midnight(day, zone).map_err(time_error);
        let (start, end) = (midnight(days.value(row))?, midnight(days.value(row) + 1)?);
        let arrival = catalog.arrival_time(RowSeq(arrivals.value(row)).index());
        let arrival = arrival.map_or(end, |time| time.0);
        Ok((start, arrival.min(end - 1).max(start)))
    })
}

/// `times` returns the earliest and the latest time of a row.
fn decode(
    batch: &RecordBatch,
    times: &dyn Fn(usize) -> Result<(i64, i64)>,
) -> Result<Vec<GoalRow>> {
    let values = cast(batch.column(1), &DataType::Float64).map_err(malformed)?;
    let values = values.as_primitive::<Float64Type>();
    let rows = oneids(batch)?.into_iter().enumerate().map(|(row, oneid)| {
        let (earliest, time) = times(row)?;
        let value = values.is_valid(row).then(|| values.value(row));
        Ok(GoalRow {
            oneid,
            time,
            earliest,
            value: value.unwrap_or(0.0),
        })
    });
    rows.collect()
}

fn time_error(error: TimeError) -> Error {
    invalid(error.to_string())
}

fn invalid(problem: impl Into<Message>) -> Error {
    let problem = problem.into();
    Error::new(
        ErrorKind::Invalid,
        message!("invalid_goal", "invalid goal: {problem}", problem),
    )
}
