//! Generated joins, set operations, subqueries and windows equal DuckDB's, or are rejected.
//!
//! `TAGMA_SQL_SEEDS=7,100..200` chooses the queries. A seed always gives the same query.

use std::collections::BTreeMap;

use anyhow::{Context, Result};
use arrow::ipc::reader::StreamReader;
use futures::StreamExt;
use serde_json::{Value, json};
use tagma_proto::{
    channel::{GrpcChannel, connect},
    pb::sql::v1::{QueryRequest, sql_service_client::SqlServiceClient},
};
use tagma_tests::harness::{Peer, Server};

use crate::flight_sql::texts;

/// A rejection must say what to write instead.
const ADVICE: [&str; 2] = ["write it as a JOIN", "write NOT EXISTS or a JOIN"];

const CONCURRENT_QUERIES: usize = 3;

fn seeds() -> Result<Vec<usize>> {
    let chosen = std::env::var("TAGMA_SQL_SEEDS").unwrap_or_else(|_| "0..10000".to_owned());
    let mut seeds = Vec::new();
    for part in chosen.split(',') {
        match part.split_once("..") {
            Some((first, end)) => seeds.extend(first.parse::<usize>()?..end.parse()?),
            None => seeds.push(part.parse()?),
        }
    }
    Ok(seeds)
}

fn load(server: &Server, peer: &mut Peer) -> Result<()> {
    let client = server.client();
    let files = peer.call(&json!({"files": true}))?;
    for (table, rows) in files.as_object().context("tables")? {
        let definitions = format!(
            "{{identifier: id, normalize: trim}}\n---\n{{table: {table}, kind: events, \
             identifiers: {{id: id}}, columns: {{a: int, b: int, s: text}}}}"
        );
        server.apply(&definitions)?;
        let csv = rows.as_str().context("CSV")?;
        server.load(table, &format!("{table}.csv"), csv)?;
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

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Outcome {
    Equal,
    /// DuckDB rejects the query, or its result is large.
    NoReference,
    Rejected,
    /// An error without advice.
    Failed,
    Different,
}

#[allow(clippy::print_stdout, reason = "the test reports each failing seed")]
async fn compare(
    channel: &GrpcChannel,
    seed: usize,
    query: Result<Value>,
) -> Result<(Outcome, usize)> {
    let query = query?;
    let sql = query["sql"].as_str().context("SQL")?;
    let Some(expected) = query["rows"].as_array() else {
        return Ok((Outcome::NoReference, seed));
    };
    let outcome = match found(channel, sql).await.map_err(|error| error.to_string()) {
        Ok(rows) if rows == sorted(expected) => Outcome::Equal,
        Ok(_) => {
            println!("seed {seed} differs: {sql}");
            Outcome::Different
        }
        Err(error) if ADVICE.iter().any(|words| error.contains(words)) => Outcome::Rejected,
        Err(error) => {
            println!("seed {seed} fails with {error:.400}: {sql}");
            Outcome::Failed
        }
    };
    Ok((outcome, seed))
}

#[tokio::test(flavor = "multi_thread")]
async fn no_query_differs_silently_from_duckdb() -> Result<()> {
    let mut peer = or_skip!(Peer::generated_sql()?, Peer::NEEDS);
    let server = Server::start_with(&["--shards", "2"])?;
    load(&server, &mut peer)?;
    let channel = connect(server.client().endpoint())?;
    let seeds = seeds()?;
    let queries = seeds
        .iter()
        .map(|&seed| compare(&channel, seed, peer.call(&json!({ "seed": seed }))));
    let mut results = futures::stream::iter(queries).buffer_unordered(CONCURRENT_QUERIES);
    let mut outcomes: BTreeMap<Outcome, Vec<usize>> = BTreeMap::new();
    while let Some(result) = results.next().await {
        let (outcome, seed) = result?;
        outcomes.entry(outcome).or_default().push(seed);
    }
    for (outcome, own) in &outcomes {
        println!("{outcome:?}: {} of {} queries", own.len(), seeds.len());
    }
    assert_eq!(
        outcomes.get(&Outcome::Different),
        None,
        "these seeds differ"
    );
    assert_eq!(outcomes.get(&Outcome::Failed), None, "these seeds fail");
    let equal = outcomes.get(&Outcome::Equal).map_or(0, Vec::len);
    // At least 90 % are compared. A small sample may fall short of that by about three standard
    // deviations, each of which is 0.3 times the square root of its size.
    let total = seeds.len();
    let tolerance = if total < 1_000 { total.isqrt() } else { 0 };
    assert!(
        (equal + tolerance) * 10 >= total * 9,
        "only {equal} of {total} queries ran"
    );
    Ok(())
}
