//! Flight SQL: drivers get what `tagma sql` answers, of one state, and know what can be asked.

use anyhow::{Context, Result, bail};
use arrow::{
    array::{AsArray, RecordBatch},
    util::display::{ArrayFormatter, FormatOptions},
};
use arrow_flight::{
    FlightInfo,
    error::FlightError,
    sql::{
        CommandGetCrossReference, CommandGetDbSchemas, CommandGetPrimaryKeys, CommandGetTables,
        CommandGetXdbcTypeInfo, SqlInfo, client::FlightSqlServiceClient,
    },
};
use futures::{TryStreamExt, future::ready};
use serde_json::Value;
use tagma_proto::{
    channel::{GrpcChannel, connect},
    pb::sql::v1::{QueryRequest, sql_service_client::SqlServiceClient},
};
use tagma_tests::harness::{Client, Server};
use tonic::Code;

use crate::shop::define;

type Driver = FlightSqlServiceClient<GrpcChannel>;

const CITIES: &str = "SELECT city, count(*) AS n, count(DISTINCT oneid) AS p \
                      FROM public.orders GROUP BY city ORDER BY city";

#[tokio::test(flavor = "multi_thread")]
async fn drivers_get_what_tagma_sql_answers() -> Result<()> {
    let server = Server::start_with(&["--shards", "3"])?;
    let client = server.client();
    define(client, server.folder())?;
    let mut driver = Driver::new(connect(client.endpoint())?);
    driver.handshake("anybody", "").await?;
    let info = driver.execute(CITIES.to_owned(), None).await?;
    let announced = info.clone().try_decode_schema()?;
    let rows = fetched(&mut driver, info).await?;
    let index = announced.metadata()["tagma-at"].clone();
    let cities = answered(client, CITIES, &index)?;
    assert_eq!(texts(&rows)?, cities);
    let schema = rows.first().context("no rows")?.schema();
    assert_eq!(*schema, announced);
    // Prepared once, asked at the state of the first answer.
    driver.set_header("tagma-at", &index);
    let mut prepared = driver.prepare(CITIES.to_owned(), None).await?;
    assert_eq!(prepared.dataset_schema()?.fields().len(), 3);
    let info = prepared.execute().await?;
    assert_eq!(shown(&mut driver, info).await?, cities);
    prepared.close().await?;
    refusals(&mut driver).await
}

async fn refusals(driver: &mut Driver) -> Result<()> {
    for (sql, words) in [
        ("DELETE FROM orders", "only SELECT"),
        ("SELECT gone FROM orders", "gone"),
    ] {
        refused(driver, sql, words).await?;
    }
    driver.set_header("tagma-at", "newest");
    refused(driver, CITIES, "a log index").await
}

async fn refused(driver: &mut Driver, sql: &str, words: &str) -> Result<()> {
    match driver.execute(sql.to_owned(), None).await {
        Err(FlightError::Tonic(status)) => {
            assert_eq!(status.code(), Code::InvalidArgument, "{sql}: {status}");
            assert!(status.message().contains(words), "{sql}: {status}");
            Ok(())
        }
        other => bail!("{sql}: {other:?}"),
    }
}

/// Millions of rows: more than a line holds of which nobody reads on.
const PAIRS: &str = "SELECT a.city, a.amount, b.amount AS other FROM orders a, orders b";

const ENDLESS: &str = "SELECT count(*) FROM orders a, orders b, orders c, orders d \
                       WHERE a.amount + b.amount + c.amount + d.amount < 0";

#[tokio::test(flavor = "multi_thread")]
async fn drivers_share_the_places_of_queries() -> Result<()> {
    let server = Server::start_with(&["--sql-at-once", "1"])?;
    define(server.client(), server.folder())?;
    let mut driver = Driver::new(connect(server.client().endpoint())?);
    let mut queries = SqlServiceClient::new(connect(server.client().endpoint())?);
    let request = |sql: &str| QueryRequest {
        sql: sql.to_owned(),
        ..QueryRequest::default()
    };
    let running = queries.query(request(ENDLESS)).await?;
    match driver.execute(CITIES.to_owned(), None).await {
        Err(FlightError::Tonic(status)) => {
            assert_eq!(status.code(), Code::ResourceExhausted, "{status}");
        }
        other => bail!("planned beside the only query: {other:?}"),
    }
    drop(running);
    // Unread results hold no permit. With one permit, the third displaces the first.
    let mut unread = Vec::new();
    for _ in 0..3 {
        unread.push(queries.query(request(PAIRS)).await?.into_inner());
    }
    let info = driver.execute(CITIES.to_owned(), None).await?;
    assert_eq!(shown(&mut driver, info).await?.len(), 3);
    let displaced = unread.remove(0).try_for_each(|_| ready(Ok(()))).await;
    let status = displaced.err().context("it was read to its end")?;
    assert_eq!(status.code(), Code::ResourceExhausted, "{status}");
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn drivers_find_tables_and_columns() -> Result<()> {
    let server = Server::start()?;
    define(server.client(), server.folder())?;
    let mut driver = Driver::new(connect(server.client().endpoint())?);
    let info = driver.get_catalogs().await?;
    assert_eq!(shown(&mut driver, info).await?, [["tagma"]]);
    let all = CommandGetDbSchemas::default();
    let info = driver.get_db_schemas(all).await?;
    assert_eq!(shown(&mut driver, info).await?, [["tagma", "public"]]);
    let info = driver.get_table_types().await?;
    assert_eq!(shown(&mut driver, info).await?, [["TABLE"]]);
    let wanted = CommandGetTables {
        table_name_filter_pattern: Some("%o%".to_owned()),
        ..CommandGetTables::default()
    };
    let info = driver.get_tables(wanted).await?;
    let own = |table| ["tagma", "public", table, "TABLE"];
    let tables = [own("orders"), own("people")];
    assert_eq!(shown(&mut driver, info).await?, tables);
    let wanted = CommandGetTables {
        include_schema: true,
        ..CommandGetTables::default()
    };
    let info = driver.get_tables(wanted).await?;
    let tables = fetched(&mut driver, info).await?;
    let columns = tables[0]["table_schema"].as_binary::<i32>();
    assert!(columns.iter().flatten().all(|columns| !columns.is_empty()));
    let keys = CommandGetPrimaryKeys {
        table: "orders".to_owned(),
        ..CommandGetPrimaryKeys::default()
    };
    let info = driver.get_primary_keys(keys).await?;
    assert!(shown(&mut driver, info).await?.is_empty());
    let wanted = vec![
        SqlInfo::FlightSqlServerName,
        SqlInfo::FlightSqlServerReadOnly,
    ];
    let info = driver.get_sql_info(wanted).await?;
    let told = fetched(&mut driver, info).await?;
    assert_eq!(told.iter().map(RecordBatch::num_rows).sum::<usize>(), 2);
    jdbc_metadata(&mut driver).await?;
    information_schema(&mut driver).await
}

async fn jdbc_metadata(driver: &mut Driver) -> Result<()> {
    let info = driver
        .get_cross_reference(CommandGetCrossReference::default())
        .await?;
    assert!(shown(driver, info).await?.is_empty());
    for (data_type, count) in [(None, 7), (Some(-5), 1)] {
        let info = driver
            .get_xdbc_type_info(CommandGetXdbcTypeInfo { data_type })
            .await?;
        let types = shown(driver, info).await?;
        assert_eq!(types.len(), count);
        for row in types {
            driver
                .execute(format!("SELECT CAST(NULL AS {})", row[0]), None)
                .await?;
        }
    }
    // The JDBC driver reads all properties, and casts each to a fixed Java type.
    let info = driver.get_sql_info(Vec::new()).await?;
    let properties = shown(driver, info).await?;
    for code in 500..=576 {
        let expected = match code {
            504 | 513 | 514 | 529..=531 => "string_value",
            508..=512 => "string_list",
            517 => "int32_to_int32_list_map",
            541..=555 | 557..=562 => "bigint_value",
            503 | 505 | 507 | 522 | 525 | 526 | 528 | 533..=535 | 538 | 540 | 564 | 567..=571 => {
                "int32_bitmask"
            }
            _ => "bool_value",
        };
        let row = properties.iter().find(|row| row[0] == code.to_string());
        assert!(
            row.is_some_and(|row| row[1].contains(expected)),
            "{code}: {row:?}"
        );
    }
    Ok(())
}

async fn information_schema(driver: &mut Driver) -> Result<()> {
    for (sql, expected) in [
        (
            "SELECT version()",
            concat!("Tagma ", env!("CARGO_PKG_VERSION")),
        ),
        (
            "SELECT * FROM tagma.INFORMATION_SCHEMA.SCHEMATA",
            "tagma|public",
        ),
        (
            "SELECT information_schema.tables.table_name FROM information_schema.tables \
             WHERE table_schema = current_schema() AND table_name LIKE '%o%' ORDER BY 1",
            "orders|people",
        ),
        (
            "SELECT c.column_name, data_type, numeric_precision, is_nullable \
             FROM information_schema.columns c JOIN information_schema.tables t \
             USING (table_name) WHERE t.table_name = 'people' AND ordinal_position = 1",
            "oneid|BIGINT|64|NO",
        ),
        (
            "SELECT count(*) FROM information_schema.key_column_usage",
            "0",
        ),
        (
            "SELECT DISTINCT schema_name FROM orders, information_schema.schemata",
            "public",
        ),
    ] {
        let info = driver.execute(sql.to_owned(), None).await.context(sql)?;
        assert_eq!(
            shown(driver, info).await?.concat().join("|"),
            expected,
            "{sql}"
        );
    }
    refused(
        driver,
        "SELECT * FROM information_schema.df_settings",
        "has schemata",
    )
    .await
}

async fn fetched(driver: &mut Driver, info: FlightInfo) -> Result<Vec<RecordBatch>> {
    let mut rows = Vec::new();
    for endpoint in info.endpoint {
        let ticket = endpoint.ticket.context("no ticket")?;
        let part: Vec<RecordBatch> = driver.do_get(ticket).await?.try_collect().await?;
        rows.extend(part);
    }
    Ok(rows)
}

async fn shown(driver: &mut Driver, info: FlightInfo) -> Result<Vec<Vec<String>>> {
    texts(&fetched(driver, info).await?)
}

/// The rows as text, in their order.
pub(crate) fn texts(batches: &[RecordBatch]) -> Result<Vec<Vec<String>>> {
    let options = FormatOptions::default();
    let mut rows = Vec::new();
    for batch in batches {
        let columns = batch.columns().iter();
        let columns = columns.map(|column| ArrayFormatter::try_new(column.as_ref(), &options));
        let columns = columns.collect::<Result<Vec<_>, _>>()?;
        for row in 0..batch.num_rows() {
            let values = columns.iter().map(|column| column.value(row).to_string());
            rows.push(values.collect());
        }
    }
    Ok(rows)
}

/// The same of `tagma sql`.
fn answered(client: &Client, sql: &str, index: &str) -> Result<Vec<Vec<String>>> {
    let answer = client.ask(&["sql", sql, "--at", index])?;
    let rows = answer["rows"].as_array().context("no rows")?;
    let text = |value: &Value| match value.as_str() {
        Some(text) => text.to_owned(),
        None => value.to_string(),
    };
    let rows = rows.iter().map(|row| {
        let values = ["city", "n", "p"].map(|name| text(&row[name]));
        values.to_vec()
    });
    Ok(rows.collect())
}
