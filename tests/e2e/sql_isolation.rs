//! Ad hoc SQL fails no production work, and an admin can cancel it on any coordinator. Timings are
//! measured by `cargo xtask bench production`.

use anyhow::{Context, Result, ensure};
use futures::{StreamExt, TryStreamExt, future::ready, stream::BoxStream};
use serde_json::{Value, json};
use tagma_proto::{
    channel::connect,
    pb::sql::v1::{QueryRequest, QueryResponse, sql_service_client::SqlServiceClient},
};
use tagma_tests::harness::{Client, Cluster, Server, wait_for_value, wait_until};
use tonic::{Code, Status};

use crate::shop::{define, load};

/// A join that keeps a thread of the coordinator busy. Each build side is one small table, so it
/// never runs out of memory.
const RUNAWAY: &str = "SELECT count(*) FROM orders a, \
                       (SELECT b.amount + c.amount AS amount FROM orders b, \
                       (SELECT c.amount + d.amount AS amount FROM orders c, orders d) c) b \
                       WHERE a.amount + b.amount < 0";

const TAGS: &str = "
tag: live_orders
kind: int
live: true
sql: SELECT oneid, count(*) AS value FROM orders GROUP BY oneid
---
tag: place
kind: int
sql: SELECT oneid, rank() OVER (ORDER BY sum(amount)) AS value FROM orders GROUP BY oneid
";

type Rows = BoxStream<'static, Result<QueryResponse, Status>>;

/// Starts a query, and reads its schema. It times out rather than let a test hang.
async fn start(client: &Client, sql: &str) -> Result<Rows> {
    let request = QueryRequest {
        sql: sql.to_owned(),
        time_max_ms: 1_200_000,
        ..QueryRequest::default()
    };
    let mut queries = SqlServiceClient::new(connect(client.endpoint())?);
    let mut rows = queries.query(request).await?.into_inner().boxed();
    rows.try_next().await?;
    Ok(rows)
}

/// Opens cursors that hold 3 MB each, and then smaller ones, until the SQL memory is full.
async fn fill_memory(client: &Client) -> Result<Vec<Rows>> {
    let mut cursors = Vec::new();
    let mut rows = 96;
    while rows >= 6 {
        let sql = format!(
            "SELECT held.amount, c.city FROM \
             (SELECT a.amount FROM orders a, (SELECT amount FROM orders LIMIT {rows}) b) held, \
             orders c"
        );
        let mut cursor = start(client, &sql).await?;
        match cursor.try_next().await {
            Ok(_) => cursors.push(cursor),
            Err(status) if status.code() == Code::ResourceExhausted => rows /= 2,
            Err(status) => return Err(status.into()),
        }
        ensure!(cursors.len() < 60, "the cursors hold too little memory");
    }
    Ok(cursors)
}

fn queries(client: &Client) -> Result<Vec<Value>> {
    let listed = client.ask(&["cluster", "queries"])?;
    listed["queries"].as_array().cloned().context("no queries")
}

fn cancellation(query: &Value) -> [&str; 3] {
    [
        "cluster",
        "cancel-query",
        query["id"].as_str().unwrap_or_default(),
    ]
}

async fn check_canceled(rows: Rows) -> Result<()> {
    let ended = rows.try_for_each(|_| ready(Ok(()))).await;
    let status = ended.err().context("it ended without an error")?;
    ensure!(status.message().contains("an admin canceled"), "{status}");
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn unread_cursors_and_runaway_queries_fail_no_tag_run_or_lookup() -> Result<()> {
    let server = Server::start_with(&["--sql-memory", "96MiB", "--sql-at-once", "64"])?;
    let client = server.client();
    define(client, server.folder())?;
    server.apply(TAGS)?;
    client.until_done(&["tag", "run"])?;

    let runaways = [start(client, RUNAWAY).await?, start(client, RUNAWAY).await?];
    let cursors = fill_memory(client).await?;
    ensure!(cursors.len() >= 20, "only {} cursors", cursors.len());

    // The second file has 40 new people. The 400 earlier ones have five orders each before it.
    load(client, server.folder(), 1)?;
    let found = client.ask(&["lookup", "email:p11@example.com", "--tags", "live_orders"])?;
    assert_eq!(found["people"][0]["tags"]["live_orders"], "10");
    assert_eq!(client.count("live_orders > 5")?, 400);
    client.ask(&["profile", "email:p11@example.com"])?;
    client.ask(&["tag", "run"])?;
    assert_eq!(client.count("place > 0 AND frequency > 0")?, 440);

    let listed = wait_until("the cursors are suspended", || {
        let listed = queries(client)?;
        let running = listed
            .iter()
            .filter(|one| one["state"] != "suspended")
            .count();
        Ok((running == 2)
            .then_some(listed)
            .ok_or(format!("{running} run")))
    })?;
    assert_eq!(listed.len(), cursors.len() + 2);
    for query in &listed {
        client.ask(&cancellation(query))?;
    }
    wait_for_value("SQL has stopped, although no client has left", 0.0, || {
        server.metric("tagma_sql_queries_running")
    })?;
    for rows in runaways.into_iter().chain(cursors) {
        check_canceled(rows).await?;
    }
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn any_coordinator_lists_and_cancels_the_queries_of_the_others() -> Result<()> {
    let mut cluster = Cluster::start(3, 1)?;
    define(cluster.client(), cluster.folder())?;
    let analyst = cluster.client_of(2)?;
    analyst.until_done(&["sql", "SELECT count(*) FROM orders"])?;
    let rows = start(&analyst, &format!("{RUNAWAY} AND a.city <> 'secret'")).await?;
    let admin = cluster.client_of(1)?;
    let listed = queries(&admin)?;
    ensure!(listed.len() == 1, "{listed:?}");
    let query = &listed[0];
    ensure!(
        query["coordinator"] == 2 && query["state"] == "running",
        "{query}"
    );
    let sql = query["sql"].as_str().unwrap_or_default();
    ensure!(sql.ends_with("a.city <> ?"), "{sql}");
    admin.ask(&cancellation(query))?;
    check_canceled(rows).await?;
    assert_eq!(admin.refused(&cancellation(query))?.kind, "not_found");

    cluster.kill_coordinator(3)?;
    let partial = admin.ask(&["cluster", "queries"])?;
    assert_eq!(partial, json!({"queries": [], "missing_coordinators": [3]}));
    Ok(())
}
