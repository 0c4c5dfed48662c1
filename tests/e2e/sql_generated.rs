//! Generated joins, set operations, subqueries and windows equal DuckDB's, or are rejected.
//!
//! `TAGMA_SQL_SEEDS=FIRST..END` chooses other queries.

use std::fs;

use anyhow::{Context, Result};
use arrow::ipc::reader::StreamReader;
use serde_json::{Value, json};
use tagma_proto::{
    channel::{GrpcChannel, connect},
    pb::sql::v1::{QueryRequest, sql_service_client::SqlServiceClient},
};
use tagma_tests::harness::{Peer, Server};

use crate::flight_sql::texts;

fn load(server: &Server, peer: &mut Peer) -> Result<()> {
    let client = server.client();
    let path = |name: &str| server.folder().join(name).display().to_string();
    let files = peer.call(&json!({"files": true}))?;
    for (table, rows) in files.as_object().context("tables")? {
        let definitions = format!(
            "{{identifier: id, normalize: trim}}\n---\n{{table: {table}, kind: events, \
             identifiers: {{id: id}}, columns: {{a: int, b: int, s: text}}}}"
        );
        fs::write(path("table.yaml"), definitions)?;
        client.ask(&["apply", "-f", &path("table.yaml")])?;
        let file = path(&format!("{table}.csv"));
        fs::write(&file, rows.as_str().context("CSV")?)?;
        client.ask(&["load", &file, "--table", table])?;
    }
    let members = client.ask(&["sql", "SELECT oneid FROM members ORDER BY a"])?;
    let members = members["rows"].as_array().context("rows")?;
    let oneids = Vec::from_iter(members.iter().map(|row| &row["oneid"]));
    peer.call(&json!({ "oneids": oneids }))?;
    Ok(())
}

/// Tagma's sorted rows. NULL is the empty string, which no table has.
async fn found(channel: &GrpcChannel, sql: &str) -> Result<Vec<Vec<String>>> {
    let request = QueryRequest {
        sql: sql.to_owned(),
        ..QueryRequest::default()
    };
    let mut api = SqlServiceClient::new(channel.clone());
    let mut messages = api.query(request).await?.into_inner();
    let mut rows = Vec::new();
    while let Some(message) = messages.message().await? {
        let batches = StreamReader::try_new(&message.rows_ipc[..], None)?;
        rows.extend(texts(&batches.collect::<Result<Vec<_>, _>>()?)?);
    }
    rows.sort();
    Ok(rows)
}

/// DuckDB's rows in the same form.
fn sorted(rows: &[Value]) -> Vec<Vec<String>> {
    let text = |cell: &Value| match cell {
        Value::Null => String::new(),
        Value::String(text) => text.clone(),
        other => other.to_string(),
    };
    let rows = rows.iter().filter_map(Value::as_array);
    let mut rows = Vec::from_iter(rows.map(|row| Vec::from_iter(row.iter().map(text))));
    rows.sort();
    rows
}

#[tokio::test(flavor = "multi_thread")]
async fn no_query_differs_silently_from_duckdb() -> Result<()> {
    let Some(mut peer) = Peer::generated_sql()? else {
        println!("skipped: needs {}", Peer::NEEDS);
        return Ok(());
    };
    let server = Server::start_with(&["--shards", "2"])?;
    load(&server, &mut peer)?;
    let channel = connect(server.client().endpoint())?;
    let seeds = std::env::var("TAGMA_SQL_SEEDS").unwrap_or_else(|_| "0..10000".to_owned());
    let (first, end) = seeds.split_once("..").context("FIRST..END")?;
    let seeds = first.parse::<usize>()?..end.parse()?;
    let mut compared = 0;
    let mut different = Vec::new();
    for seed in seeds.clone() {
        let query = peer.call(&json!({ "seed": seed }))?;
        let sql = query["sql"].as_str().context("SQL")?;
        let Some(expected) = query["rows"].as_array() else {
            continue;
        };
        let Ok(rows) = found(&channel, sql).await else {
            continue;
        };
        compared += 1;
        if rows != sorted(expected) {
            println!("seed {seed}: {sql}");
            different.push(seed);
        }
    }
    println!("compared {compared} of {} queries", seeds.len());
    assert!(different.is_empty(), "these seeds differ: {different:?}");
    assert!(
        compared * 10 >= seeds.len() * 9,
        "only {compared} of {} queries ran",
        seeds.len()
    );
    Ok(())
}
