//! Reads the rows that count as conversions.
//!
//! A goal's condition is in the segment language. The SQL is printed from its syntax tree, so an
//! author needs no `sql` permission and gains none.

use arrow::{
    array::{Array, AsArray, RecordBatch},
    compute::cast,
    datatypes::{DataType, Float64Type, TimestampMicrosecondType},
};
use futures::{StreamExt, stream::BoxStream};
use tagma_core::{
    ErrorKind, OneId,
    schema::{ColumnType, RowSelection, TableSchema},
    segment::{Expr, Scalar},
    sql_text::quoted,
    time::print_timestamp,
};
use tagma_delivery::spec::Goal;

use super::{
    people::PeopleReader,
    table_rows::stored_column,
    values::{malformed, oneids},
};
use crate::error::{Error, Result};

/// The first and last microsecond that a timestamp literal can express in every time zone.
const TIME_MIN: i64 = -62_135_000_000_000_000;
const TIME_MAX: i64 = 253_402_000_000_000_000;

/// A person, the time of the row, and its value or 0.
type GoalRow = (OneId, i64, f64);

impl PeopleReader {
    /// The rows of a goal whose time is in `from..until`.
    pub(super) async fn goal_rows(
        &self,
        goal: &Goal,
        from: i64,
        until: i64,
    ) -> Result<BoxStream<'static, Result<Vec<GoalRow>>>> {
        let table = self.people_table(&goal.table)?;
        let Some(time) = &table.time else {
            let problem = format!("table `{}` has no time column", table.name);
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
        // The alias `ts` also converts a date, unless a column has that name.
        let time = table.column("ts").map_or("ts".to_owned(), |_| quoted(time));
        let [from, until] = [from, until].map(|at| print_timestamp(at.clamp(TIME_MIN, TIME_MAX)));
        let sql = format!(
            "SELECT oneid, CAST({time} AS TIMESTAMP) AS goal_time, {value} AS goal_value {source} \
             {keyword} {time} >= TIMESTAMP '{from}' AND {time} < TIMESTAMP '{until}'"
        );
        let batches = self.select(&table, &sql).await?;
        Ok(batches.map(|batch| decode(&batch?)).boxed())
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
        _ => Err(invalid(format!("column `{column}` is not numeric"))),
    }
}

fn decode(batch: &RecordBatch) -> Result<Vec<GoalRow>> {
    let times = batch.column(1).as_primitive::<TimestampMicrosecondType>();
    let values = cast(batch.column(2), &DataType::Float64).map_err(malformed)?;
    let values = values.as_primitive::<Float64Type>();
    let rows = oneids(batch)?.into_iter().enumerate().map(|(row, oneid)| {
        let value = values.is_valid(row).then(|| values.value(row));
        (oneid, times.value(row), value.unwrap_or(0.0))
    });
    Ok(rows.collect())
}

fn invalid(problem: String) -> Error {
    Error::new(ErrorKind::Invalid, format!("invalid goal: {problem}"))
}
