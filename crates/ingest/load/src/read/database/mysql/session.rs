//! Streams a query's rows from one read-only snapshot, in a repeatable order.

use mysql_async::{Conn, Value, prelude::Queryable};
use sqlparser::{dialect::MySqlDialect, keywords::Keyword};
use tagma_client::Failure;

use super::{
    columns::{ResultColumn, write_text},
    connect::{Connector, failed, setup_failed},
    cursor::select_page,
    order::RowOrder,
};
use crate::read::database::{
    Fetched, Query, export::Output, query::not_a_select, sorter::KeyedLine,
};

/// The session's time zone is left to the query, which may call `CURDATE()`.
const BEGIN: [&str; 4] = [
    "SET NAMES utf8mb4",
    // A server-wide limit would truncate the result without an error.
    "SET SESSION sql_select_limit = 18446744073709551615",
    "SET SESSION TRANSACTION ISOLATION LEVEL REPEATABLE READ, READ ONLY",
    "START TRANSACTION WITH CONSISTENT SNAPSHOT",
];

/// A limit that no result reaches.
const ALL_ROWS: &str = "LIMIT 9223372036854775807";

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
    let is_set_up = connector.sets_up_session;
    if is_set_up {
        for statement in BEGIN {
            let done = connection.query_drop(statement).await;
            done.map_err(|error| setup_failed(statement, error))?;
        }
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
    let mut cursor_position = None;
    if let Some(cursor) = &query.cursor {
        let position = cursor.position(&names)?;
        page = Some(select_page(&mut connection, query, cursor, &columns[position]).await?);
        cursor_position = Some(position);
    }
    let has_own_order = page.is_none() && query.has_clause(Keyword::ORDER, &MySqlDialect {});
    let order = (!has_own_order).then(|| RowOrder::new(&columns, cursor_position, is_set_up));
    let mut select = match &order {
        Some(order) => select_from(&query.relation(), &columns, &order.expressions),
        None => select_in_own_order(query, &columns, is_set_up),
    };
    if let Some(page) = &page {
        select += &format!(" WHERE {}", page.condition);
    }
    if !is_set_up {
        // It overrides the server's `sql_select_limit`.
        select += &format!(" {ALL_ROWS}");
    }
    copy(&mut connection, select, &columns, order.as_ref(), output).await?;
    connection.disconnect().await.map_err(failed)?;
    Ok(Fetched {
        names,
        types: columns.iter().map(|own| Some(own.column_type)).collect(),
        has_rows: output.has_rows(),
        survey: page.map(|page| page.survey).unwrap_or_default(),
    })
}

/// The statement that returns the converted columns, followed by `expressions`.
fn select_from(relation: &str, columns: &[ResultColumn], expressions: &[String]) -> String {
    let mut list: Vec<String> = columns.iter().map(ResultColumn::selected).collect();
    list.extend_from_slice(expressions);
    format!("SELECT {} FROM {relation} AS q", list.join(", "))
}

/// The statement for a query with `ORDER BY`. Outside a read-only transaction, the query is always
/// a derived table, which no `DELETE` can be.
fn select_in_own_order(query: &Query, columns: &[ResultColumn], is_read_only: bool) -> String {
    let has = |clause| query.has_clause(clause, &MySqlDialect {});
    if is_read_only && columns.iter().all(|column| column.conversion().is_none()) {
        query.text.clone()
    } else if has(Keyword::LIMIT) || has(Keyword::FETCH) {
        select_from(&query.relation(), columns, &[])
    } else {
        // MariaDB ignores the order of a derived table that has no limit.
        select_from(&format!("(\n{}\n{ALL_ROWS})", query.text), columns, &[])
    }
}

/// Writes the rows, in the server's order if there is no `order`.
async fn copy(
    connection: &mut Conn,
    select: String,
    columns: &[ResultColumn],
    order: Option<&RowOrder>,
    output: &mut Output<'_>,
) -> Result<(), Failure> {
    let unformatted = |error: std::io::Error| Failure::internal("cannot format a value", error);
    let mut line = Vec::new();
    for column in columns {
        write_text(column.name.as_bytes(), &mut line);
        line.push(b',');
    }
    end_line(&mut line);
    output.write(&line)?;
    let mut rows = connection.exec_iter(select, ()).await.map_err(failed)?;
    while let Some(row) = rows.next().await.map_err(failed)? {
        line.clear();
        for (position, column) in columns.iter().enumerate() {
            let written = column.write(row.as_ref(position).unwrap_or(&Value::NULL), &mut line);
            written.map_err(unformatted)?;
            line.push(b',');
        }
        end_line(&mut line);
        match order {
            Some(order) => output.write_sorted(KeyedLine {
                key: order.key(columns, &row).map_err(unformatted)?,
                text: line.clone(),
            })?,
            None => output.write(&line)?,
        }
    }
    Ok(())
}

/// Replaces the last comma of a line with its end.
fn end_line(line: &mut Vec<u8>) {
    line.pop();
    line.push(b'\n');
}
