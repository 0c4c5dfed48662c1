//! SQL that a use case writes for itself. It sees what the caller sees, but needs no `sql`
//! permission, so the text must never come from the caller unquoted.

use std::time::Duration;

use arrow::{
    array::{Array, AsArray, RecordBatch},
    datatypes::{DataType, Date32Type, Float64Type, Int64Type, TimeUnit, TimestampMicrosecondType},
    util::display::array_value_to_string,
};
use futures::TryStreamExt;
use tagma_core::{
    ErrorKind, Value,
    schema::{Name, TableSchema},
    segment::nearest,
    sql_text::string_literal,
};

use super::{
    global_sql::{SqlSnapshot, failed},
    point::ReadPoint,
    selections::sql_row_scope,
};
use crate::{
    error::{Error, Result},
    service::Context,
};

/// A query over at most this many stored rows is cheap enough for any request to wait for.
pub(in crate::service) const SMALL_ROWS_MAX: u64 = 200_000;

/// A result row. Values other than 64-bit integers, dates and timestamps are [`Value::Text`].
pub(in crate::service) type Row = Vec<Value>;

/// Runs a query with a small result, within the caller's row scope.
///
/// # Errors
/// Those of the SQL and of the workers; Exhausted if too many queries are running.
pub(in crate::service) async fn select(
    context: &Context,
    point: &ReadPoint,
    sql: &str,
) -> Result<Vec<Row>> {
    let at = (point.index, point.as_of);
    let snapshot = SqlSnapshot::at(&point.catalog, at, &point.cluster_zone);
    select_in(context, point, snapshot, sql).await
}

/// As [`select`], but the `derived` tables replace those of the saved business events. With
/// `reads_guests`, it is like [`select_with_guests`].
///
/// # Errors
/// As [`select`].
pub(in crate::service) async fn select_over(
    context: &Context,
    point: &ReadPoint,
    derived: Vec<TableSchema>,
    reads_guests: bool,
    sql: &str,
) -> Result<Vec<Row>> {
    let at = (point.index, point.as_of);
    let mut snapshot = SqlSnapshot::at(&point.catalog, at, &point.cluster_zone);
    snapshot.declare(derived);
    snapshot.reads_guests = reads_guests;
    select_in(context, point, snapshot, sql).await
}

/// [`select`] that also reads the rows of guests, with a NULL `oneid`, unless there is a row scope.
///
/// # Errors
/// As [`select`].
pub(in crate::service) async fn select_with_guests(
    context: &Context,
    point: &ReadPoint,
    sql: &str,
) -> Result<Vec<Row>> {
    let at = (point.index, point.as_of);
    let mut snapshot = SqlSnapshot::at(&point.catalog, at, &point.cluster_zone);
    snapshot.reads_guests = true;
    select_in(context, point, snapshot, sql).await
}

/// As [`select_with_guests`], but returns Arrow batches, which keep the column types.
///
/// # Errors
/// As [`select`].
#[tagma_macros::boxed]
pub(in crate::service) async fn batches_with_guests(
    context: &Context,
    point: &ReadPoint,
    sql: &str,
) -> Result<Vec<RecordBatch>> {
    let at = (point.index, point.as_of);
    let mut snapshot = SqlSnapshot::at(&point.catalog, at, &point.cluster_zone);
    snapshot.reads_guests = true;
    let _permit = context.gates.insights.enter().await?;
    snapshot.within = sql_row_scope(context, point).await?;
    let query = (sql, point.zone.as_str(), None);
    let answer = snapshot.ask(context, query, Duration::MAX).await?;
    answer.rows.map_err(failed).try_collect().await
}

/// As [`select`], but over a `snapshot` of `point` that the caller has adjusted, for example to
/// read other versions of tags.
///
/// # Errors
/// As [`select`].
pub(in crate::service) async fn select_in(
    context: &Context,
    point: &ReadPoint,
    mut snapshot: SqlSnapshot,
    sql: &str,
) -> Result<Vec<Row>> {
    let _permit = context.gates.insights.enter().await?;
    snapshot.within = sql_row_scope(context, point).await?;
    select_unscoped(context, point, &snapshot, sql).await
}

/// Runs a query without adding the row scope, which would keep shards from skipping stored rows.
/// The caller holds a permit, and `snapshot` or `sql` selects only people who are in the scope.
///
/// # Errors
/// Those of the SQL and of the workers.
#[tagma_macros::boxed]
pub(in crate::service) async fn select_unscoped(
    context: &Context,
    point: &ReadPoint,
    snapshot: &SqlSnapshot,
    sql: &str,
) -> Result<Vec<Row>> {
    let query = (sql, point.zone.as_str(), None);
    let answer = snapshot.ask(context, query, Duration::MAX).await?;
    let batches: Vec<RecordBatch> = answer.rows.map_err(failed).try_collect().await?;
    let mut rows = Vec::new();
    for batch in &batches {
        for row in 0..batch.num_rows() {
            let values = batch.columns().iter().map(|column| value(column, row));
            rows.push(values.collect::<Result<Row>>()?);
        }
    }
    Ok(rows)
}

/// Converts one cell of an Arrow column to a value, as described for [`Row`].
pub(in crate::service) fn value(column: &dyn Array, row: usize) -> Result<Value> {
    if column.is_null(row) {
        return Ok(Value::Null);
    }
    Ok(match column.data_type() {
        DataType::Int64 => Value::Int(column.as_primitive::<Int64Type>().value(row).into()),
        DataType::Float64 => {
            Value::Text(column.as_primitive::<Float64Type>().value(row).to_string())
        }
        DataType::Date32 => Value::Date(column.as_primitive::<Date32Type>().value(row)),
        DataType::Timestamp(TimeUnit::Microsecond, _) => {
            Value::Timestamp(column.as_primitive::<TimestampMicrosecondType>().value(row))
        }
        _ => {
            let text = array_value_to_string(column, row);
            Value::Text(text.map_err(|error| Error::wrap(ErrorKind::Internal, &error))?)
        }
    })
}

impl ReadPoint {
    /// A table that the caller has named.
    ///
    /// # Errors
    /// NotFound, with the nearest name.
    pub(in crate::service) fn named_table(&self, name: &str) -> Result<TableSchema> {
        self.table(&name.to_lowercase()).ok_or_else(|| {
            let known = self.catalog.table_names_at(self.index).into_iter();
            let near = nearest(name, known.map(Name::as_str));
            Error::unknown("table", name, near)
        })
    }
}

/// A value as SQL. Everything but an integer is a string, which its context converts.
pub(in crate::service) fn literal(value: &Value) -> String {
    match value {
        Value::Null => "NULL".to_owned(),
        Value::Int(number) => number.to_string(),
        other => string_literal(&other.to_text()),
    }
}
