//! Finds the next page of a query that has a cursor.

use mysql_async::{Conn, Row, Value, prelude::Queryable};
use tagma_client::Failure;
use tagma_core::schema::ColumnType;

use super::{
    columns::{Representation, ResultColumn},
    connect::failed,
};
use crate::read::database::{Cursor, Query};

/// The rows of one page, in terms of the derived table `q`.
pub(super) struct Page {
    pub(super) condition: String,
    /// The expression that orders the rows.
    pub(super) key: String,
    /// Its last value; `None` if there are no rows.
    pub(super) last: Option<String>,
}

pub(super) async fn next_page(
    connection: &mut Conn,
    query: &Query,
    cursor: &Cursor,
    column: &ResultColumn,
) -> Result<Page, Failure> {
    let (reference, key) = (column.reference(), key(column));
    let mut unread = has_value(column)?;
    if let Some(after) = &cursor.after {
        unread += &bound(column, ">", after)?;
    }
    let end = format!(
        "SELECT CAST(MAX(k) AS CHAR) FROM (SELECT {key} AS k FROM {} AS q \
         WHERE {unread} AND {} ORDER BY {reference} LIMIT {}) AS p",
        query.relation(),
        old_enough(cursor, column),
        cursor.page_rows
    );
    let row: Option<Row> = connection.exec_first(end, ()).await.map_err(failed)?;
    let last = match row.as_ref().and_then(|row| row.as_ref(0)) {
        Some(Value::Bytes(text)) => Some(String::from_utf8_lossy(text).into_owned()),
        _ => None,
    };
    let condition = match &last {
        Some(last) => format!("{unread}{}", bound(column, "<=", last)?),
        None => "FALSE".to_owned(),
    };
    Ok(Page {
        condition,
        key,
        last,
    })
}

fn key(column: &ResultColumn) -> String {
    match column.representation {
        Representation::Instant => format!("UNIX_TIMESTAMP({})", column.reference()),
        _ => column.reference(),
    }
}

/// The condition for rows whose time has passed.
fn old_enough(cursor: &Cursor, column: &ResultColumn) -> String {
    let (key, delay) = (key(column), cursor.delay.as_millis().div_ceil(1_000));
    let now = format!("UNIX_TIMESTAMP() - {delay}");
    // When clocks are put back, an hour of local time repeats. Its rows wait for the second pass.
    let limit = format!(
        "{now} - 7200 * (FROM_UNIXTIME({now} + 3600) - INTERVAL 2 HOUR \
         < FROM_UNIXTIME({now} - 3600))"
    );
    match (column.column_type, column.representation) {
        (_, Representation::Instant) => format!("{key} < {limit}"),
        (ColumnType::Timestamp, _) => format!("{key} < FROM_UNIXTIME({limit})"),
        (ColumnType::Date, _) => format!("{key} < DATE(FROM_UNIXTIME({limit}))"),
        _ => "TRUE".to_owned(),
    }
}

/// The condition for rows that have a cursor value. A zero date is NULL.
fn has_value(column: &ResultColumn) -> Result<String, Failure> {
    use ColumnType::{Date, Decimal, Int, Text, Timestamp};
    use Representation::{Instant, Plain};
    let key = key(column);
    Ok(match (column.column_type, column.representation) {
        (_, Instant) => format!("{key} > 0"),
        (Date | Timestamp, _) => format!("{key} >= '0001-01-01'"),
        (Int | Decimal { .. } | Text, Plain) => format!("{key} IS NOT NULL"),
        _ => {
            return Err(Failure::invalid(format!(
                "the cursor column `{}` must be an integer, decimal, date, timestamp or string",
                column.name
            )));
        }
    })
}

/// ` AND key OPERATOR position`, with a literal that does not depend on `sql_mode`.
fn bound(column: &ResultColumn, operator: &str, position: &str) -> Result<String, Failure> {
    let start = format!(" AND {} {operator}", key(column));
    let is_number = position.parse::<f64>().is_ok_and(f64::is_finite);
    let is_time = position
        .chars()
        .all(|c| c.is_ascii_digit() || "-:. ".contains(c));
    let is_instant = column.representation == Representation::Instant;
    match column.column_type {
        ColumnType::Text => Ok(format!("{start} _utf8mb4 X'{}'", hex::encode(position))),
        // The second, looser condition can use an index, and allows for a change of the clocks.
        _ if is_instant && is_number => Ok(format!(
            "{start} {position} AND {} {operator} FROM_UNIXTIME({position}) {} INTERVAL 3 HOUR",
            column.reference(),
            if operator == ">" { '-' } else { '+' }
        )),
        _ if column.is_exact_number() && is_number => Ok(format!("{start} {position}")),
        ColumnType::Date | ColumnType::Timestamp if is_time && !is_number && !is_instant => {
            Ok(format!("{start} '{position}'"))
        }
        _ => Err(Failure::invalid(format!(
            "the stored position does not match the type of the cursor column `{}`",
            column.name
        ))),
    }
}
