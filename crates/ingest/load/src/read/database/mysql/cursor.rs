//! Finds the rows of a query that a cursor selects.

use std::time::Duration;

use mysql_async::{Conn, Row, Value, prelude::Queryable};
use tagma_client::Failure;
use tagma_core::schema::ColumnType;

use super::{
    columns::{Representation, ResultColumn},
    connect::failed,
};
use crate::read::database::{Cursor, Query, Reread, Selection, Survey};

/// The selected rows, in terms of the derived table `q`.
pub(super) struct Page {
    pub(super) condition: String,
    pub(super) survey: Survey,
}

pub(super) async fn select_page(
    connection: &mut Conn,
    query: &Query,
    cursor: &Cursor,
    column: &ResultColumn,
) -> Result<Page, Failure> {
    let mut finder = Finder {
        connection,
        relation: query.relation(),
        column,
        survey: Survey::default(),
    };
    let after = cursor.after.as_deref();
    let condition = match &cursor.selection {
        Selection::Page { rows, delay } => finder.next_page(after, *rows, *delay).await?,
        Selection::Reread(reread) => finder.reread(after, reread).await?,
        Selection::All => "TRUE".to_owned(),
    };
    Ok(Page {
        condition,
        survey: finder.survey,
    })
}

/// Runs the queries that find the bounds of a selection. Its methods return conditions.
struct Finder<'a> {
    connection: &'a mut Conn,
    relation: String,
    column: &'a ResultColumn,
    survey: Survey,
}

impl Finder<'_> {
    async fn next_page(
        &mut self,
        after: Option<&str>,
        rows: u64,
        delay: Duration,
    ) -> Result<String, Failure> {
        let column = self.column;
        let mut unread = has_value(column)?;
        if let Some(after) = after {
            unread += &bound(column, ">", after)?;
        }
        let (old, reference) = (old_enough(delay, column), column.reference());
        let rest = format!("{unread} AND {old} ORDER BY {reference} LIMIT {rows}");
        self.survey.last = self.maximum(&rest).await?;
        Ok(match &self.survey.last {
            Some(last) => format!("{unread}{}", bound(column, "<=", last)?),
            None => "FALSE".to_owned(),
        })
    }

    async fn reread(&mut self, after: Option<&str>, reread: &Reread) -> Result<String, Failure> {
        let column = self.column;
        let (reference, has_value) = (column.reference(), has_value(column)?);
        let is_time = matches!(column.column_type, ColumnType::Date | ColumnType::Timestamp);
        let (seconds, rows) = reread.overlap.limits(is_time)?;
        let mut is_null = format!("{reference} IS NULL");
        if is_time {
            // The comparison finds zero dates with an index.
            is_null += &format!(" OR {reference} < '1971-01-01' AND ({has_value}) IS NOT TRUE");
            let future = format!("{reference} > NOW() + INTERVAL 65 MINUTE");
            self.survey.future = self.count(&future).await?;
        }
        self.survey.nulls = self.count(&is_null).await?;
        let mut overlap = "FALSE".to_owned();
        if let Some(after) = after {
            overlap = has_value + &bound(column, "<=", after)?;
            if let Some(floor) = &reread.floor {
                overlap += &bound(column, ">", floor)?;
            }
            if let Some(seconds) = seconds {
                overlap += &within(column, seconds, after)?;
            }
            if let Some(rows) = rows {
                let rest = format!("{overlap} ORDER BY {reference} DESC LIMIT {rows}, 1");
                if let Some(excess) = self.maximum(&rest).await? {
                    overlap += &bound(column, ">", &excess)?;
                }
            }
        }
        if reread.includes_nulls && self.survey.nulls > 0 {
            return Ok(format!("{overlap} OR {is_null}"));
        }
        Ok(overlap)
    }

    /// The maximum position among the rows that `rest`, the text after `WHERE`, selects.
    async fn maximum(&mut self, rest: &str) -> Result<Option<String>, Failure> {
        let (key, relation) = (key(self.column), &self.relation);
        let rows = format!("SELECT {key} AS k FROM {relation} AS q WHERE {rest}");
        self.text(format!("SELECT CAST(MAX(k) AS CHAR) FROM ({rows}) AS p"))
            .await
    }

    async fn count(&mut self, condition: &str) -> Result<u64, Failure> {
        let relation = &self.relation;
        let sql = format!("SELECT CAST(COUNT(*) AS CHAR) FROM {relation} AS q WHERE {condition}");
        let count = self.text(sql).await?.unwrap_or_default().parse::<u64>();
        count.map_err(|error| Failure::internal("cannot read a count", error))
    }

    async fn text(&mut self, sql: String) -> Result<Option<String>, Failure> {
        let row: Option<Row> = self.connection.exec_first(sql, ()).await.map_err(failed)?;
        Ok(match row.as_ref().and_then(|row| row.as_ref(0)) {
            Some(Value::Bytes(text)) => Some(String::from_utf8_lossy(text).into_owned()),
            _ => None,
        })
    }
}

/// The condition, with its ` AND`, for times less than `seconds` before `position`, which
/// [`bound`] has accepted.
fn within(column: &ResultColumn, seconds: u64, position: &str) -> Result<String, Failure> {
    let reference = column.reference();
    match position.parse::<f64>() {
        Ok(unix) => bound(column, ">", &(unix - seconds as f64).max(0.0).to_string()),
        Err(_) => Ok(format!(
            " AND {reference} > '{position}' - INTERVAL {seconds} SECOND"
        )),
    }
}

fn key(column: &ResultColumn) -> String {
    match column.representation {
        Representation::Instant => format!("UNIX_TIMESTAMP({})", column.reference()),
        _ => column.reference(),
    }
}

/// The condition for rows whose time has passed.
fn old_enough(delay: Duration, column: &ResultColumn) -> String {
    let (key, delay) = (key(column), delay.as_millis().div_ceil(1_000));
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
        // A position that a user has given.
        _ if is_instant && is_time && !is_number => Ok(format!(
            " AND {} {operator} '{position}'",
            column.reference()
        )),
        ColumnType::Date | ColumnType::Timestamp if is_time && !is_number => {
            Ok(format!("{start} '{position}'"))
        }
        _ => Err(Failure::invalid(format!(
            "the position does not match the type of the cursor column `{}`",
            column.name
        ))),
    }
}
