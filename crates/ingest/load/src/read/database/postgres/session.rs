//! Copies a query's rows in one transaction, which leaves nothing behind in a pooled session.

use futures::{TryStreamExt, pin_mut};
use tagma_client::Failure;
use tokio_postgres::{Client, Column, Error, error::ErrorPosition, types::Type};

use super::{
    columns::{ResultTypes, copy_statement, literal},
    connect::{Connector, failed, failed_at, first_value},
    cursor::select_page,
};
use crate::read::database::{Fetched, Query, Survey, export::Output, query::not_a_select};

/// One read-only snapshot, and output formats that do not depend on the server's settings.
const BEGIN: &str = "BEGIN ISOLATION LEVEL REPEATABLE READ READ ONLY; \
                     SET LOCAL datestyle TO 'ISO'; SET LOCAL intervalstyle TO 'postgres'; \
                     SET LOCAL extra_float_digits TO 3; SET LOCAL bytea_output TO 'hex'";

pub(in crate::read::database) async fn export(
    connector: &Connector,
    query: &Query,
    output: &mut Output<'_>,
) -> Result<Fetched, Failure> {
    let client = connector.connect().await?;
    client.batch_execute(BEGIN).await.map_err(failed)?;
    if let Some(zone) = &connector.timezone {
        let set = format!("SET LOCAL timezone TO {}", literal(zone));
        client.batch_execute(&set).await.map_err(failed)?;
    }
    deallocate(&client).await?;
    let query = quote_table(&client, query).await?;
    let fetched = copy(&client, &query, output).await?;
    deallocate(&client).await?;
    client.batch_execute("COMMIT").await.map_err(failed)?;
    Ok(fetched)
}

/// Quotes the query's table. `Member` means `member`, as in SQL, if that table exists, and
/// otherwise `"Member"`.
async fn quote_table(client: &Client, query: &Query) -> Result<Query, Failure> {
    let Some(table) = &query.table else {
        return Ok(query.clone());
    };
    let exact = table.quoted('"');
    let folded = table.folded().quoted('"');
    if folded != exact {
        let lookup = format!("SELECT pg_catalog.to_regclass({})", literal(&folded));
        if first_value(client, &lookup).await?.is_some() {
            return Ok(query.with_quoted_table(folded));
        }
    }
    Ok(query.with_quoted_table(exact))
}

/// Removes prepared statements that have the driver's names: `s0`, `s1` and so on. They outlive a
/// transaction, and a pooler gives the session to another process, which counts from 0 again.
/// `DEALLOCATE ALL` would also remove the pooler's own statements.
async fn deallocate(client: &Client) -> Result<(), Failure> {
    let list = "SELECT string_agg('DEALLOCATE ' || name, ';') \
                FROM pg_catalog.pg_prepared_statements WHERE name ~ '^s[0-9]+$'";
    match first_value(client, list).await? {
        Some(statements) => client.batch_execute(&statements).await.map_err(failed),
        None => Ok(()),
    }
}

async fn copy(client: &Client, query: &Query, output: &mut Output<'_>) -> Result<Fetched, Failure> {
    let statement = client.prepare(&query.text).await.map_err(invalid_query)?;
    let columns = statement.columns();
    if !statement.params().is_empty() || columns.is_empty() {
        return Err(not_a_select());
    }
    let names: Vec<String> = columns.iter().map(|own| own.name().to_owned()).collect();
    let mut types = ResultTypes::new(columns, money_scale(client, columns).await?);
    let (mut page, mut survey) = (None, Survey::default());
    if let Some(cursor) = &query.cursor {
        let selected = select_page(client, query, cursor, columns, &mut survey);
        page = Some(selected.await?);
    }
    let copy = copy_statement(query, columns, page.as_ref());
    let rows = client.copy_out(&copy).await.map_err(failed)?;
    pin_mut!(rows);
    // The protocol has one message per row.
    let mut is_header = true;
    while let Some(row) = rows.try_next().await.map_err(failed)? {
        if !std::mem::take(&mut is_header) {
            types.observe(&row);
        }
        output.write(&row)?;
    }
    Ok(Fetched {
        names,
        types: types.types,
        has_rows: output.has_rows(),
        survey,
    })
}

/// The decimal places of `money`, which depend on the database's locale.
async fn money_scale(client: &Client, columns: &[Column]) -> Result<u8, Failure> {
    if columns.iter().all(|column| *column.type_() != Type::MONEY) {
        return Ok(0);
    }
    let scale = first_value(client, "SELECT scale(0::money::numeric)").await?;
    Ok(scale.and_then(|scale| scale.parse().ok()).unwrap_or(2))
}

fn invalid_query(error: Error) -> Failure {
    match error.as_db_error().and_then(|server| server.position()) {
        Some(ErrorPosition::Original(at)) => failed_at(&error, &format!(" at character {at}")),
        _ => failed(error),
    }
}
