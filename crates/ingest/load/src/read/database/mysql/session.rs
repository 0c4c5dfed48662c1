//! Streams a query's rows from one read-only snapshot, in a repeatable order.

use mysql_async::{Conn, Value, prelude::Queryable};
use sqlparser::{dialect::MySqlDialect, keywords::Keyword};
use tagma_client::Failure;
use tagma_core::schema::ColumnType;

use super::{
    columns::{ResultColumn, write_text},
    connect::{Connector, failed},
    cursor::{Page, select_page},
};
use crate::read::database::{Fetched, Query, export::Output, query::not_a_select};

/// The session's time zone is left to the query, which may call `CURDATE()`.
const BEGIN: [&str; 4] = [
    "SET NAMES utf8mb4",
    // A server-wide limit would truncate the result without an error.
    "SET SESSION sql_select_limit = 18446744073709551615",
    "SET SESSION TRANSACTION ISOLATION LEVEL REPEATABLE READ, READ ONLY",
    "START TRANSACTION WITH CONSISTENT SNAPSHOT",
];

pub(in crate::read::database) async fn export(
    connector: &Connector,
    query: &Query,
    output: &mut Output<'_>,
) -> Result<Fetched, Failure> {
    let query = &match &query.table {
        Some(table) => query.with_quoted_table(table.quoted('`')),
        None => query.clone(),
    };
    let mut connection = connector.connect().await?;
    for statement in BEGIN {
        connection.query_drop(statement).await.map_err(failed)?;
    }
    if let Some(zone) = &connector.timezone {
        let set = format!("SET time_zone = _utf8mb4 X'{}'", hex::encode(zone));
        connection.query_drop(set).await.map_err(failed)?;
    }
    let statement = connection.prep(query.text.as_str()).await.map_err(failed)?;
    if statement.num_params() > 0 || statement.num_columns() == 0 {
        return Err(not_a_select());
    }
    let columns: Vec<ResultColumn> = statement.columns().iter().map(ResultColumn::new).collect();
    let names: Vec<String> = columns.iter().map(|column| column.name.clone()).collect();
    let mut page = None;
    if let Some(cursor) = &query.cursor {
        let column = &columns[cursor.position(&names)?];
        page = Some(select_page(&mut connection, query, cursor, column).await?);
    }
    let select = select(query, &columns, page.as_ref());
    copy(&mut connection, select, &columns, output).await?;
    connection.disconnect().await.map_err(failed)?;
    Ok(Fetched {
        names,
        types: columns.iter().map(|own| Some(own.column_type)).collect(),
        has_rows: output.has_rows(),
        survey: page.map(|page| page.survey).unwrap_or_default(),
    })
}

/// The statement that returns the rows, converted and ordered.
fn select(query: &Query, columns: &[ResultColumn], page: Option<&Page>) -> String {
    let has = |clause| query.has_clause(clause, &MySqlDialect {});
    let value = |column: &ResultColumn| column.conversion().unwrap_or_else(|| column.reference());
    let values: Vec<String> = columns.iter().map(value).collect();
    let list = values.join(", ");
    let start = format!("SELECT {list} FROM {} AS q", query.relation());
    if page.is_none() && has(Keyword::ORDER) {
        return if columns.iter().all(|column| column.conversion().is_none()) {
            query.text.clone()
        } else if has(Keyword::LIMIT) || has(Keyword::FETCH) {
            start
        } else {
            // MariaDB ignores the order of a derived table that has no limit.
            let (text, all) = (&query.text, i64::MAX);
            format!("SELECT {list} FROM (\n{text}\nLIMIT {all}) AS q")
        };
    }
    // Sorting by the values would leave ties: collations ignore case, and long strings are cut.
    let bytes = columns.iter().zip(&values).map(|(column, value)| {
        let is_float = column.column_type == ColumnType::Float;
        let widened = if is_float { " + 0e0" } else { "" };
        format!("IFNULL(HEX(CAST({value}{widened} AS BINARY)), 'n')")
    });
    let hash = format!(
        "SHA2(CONCAT_WS(',', {}), 256)",
        bytes.collect::<Vec<_>>().join(", ")
    );
    match page {
        Some(Page { condition, key, .. }) => {
            format!("{start} WHERE {condition} ORDER BY {key}, {hash}")
        }
        None if columns[0].is_exact_number() => format!("{start} ORDER BY 1, {hash}"),
        None => format!("{start} ORDER BY {hash}"),
    }
}

async fn copy(
    connection: &mut Conn,
    select: String,
    columns: &[ResultColumn],
    output: &mut Output<'_>,
) -> Result<(), Failure> {
    let mut line = Vec::new();
    for column in columns {
        write_text(column.name.as_bytes(), &mut line);
        line.push(b',');
    }
    end_line(&mut line, output)?;
    let mut rows = connection.exec_iter(select, ()).await.map_err(failed)?;
    while let Some(row) = rows.next().await.map_err(failed)? {
        for (position, column) in columns.iter().enumerate() {
            let written = column.write(row.as_ref(position).unwrap_or(&Value::NULL), &mut line);
            written.map_err(|error| Failure::internal("cannot format a value", error))?;
            line.push(b',');
        }
        end_line(&mut line, output)?;
    }
    Ok(())
}

/// Writes and clears a line that ends with a comma.
fn end_line(line: &mut Vec<u8>, output: &mut Output<'_>) -> Result<(), Failure> {
    line.pop();
    line.push(b'\n');
    output.write(line)?;
    line.clear();
    Ok(())
}
