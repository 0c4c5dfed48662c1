//! Queries on a server without authentication: rows, parameters, cancellation and shutdown.

use std::{
    fmt::Write as _,
    io::Write as _,
    net::SocketAddr,
    time::{Duration, UNIX_EPOCH},
};

use anyhow::{Result, ensure};
use tagma_tests::harness::{Server, free_address, wait_until};
use tokio_postgres::{Client, NoTls, types::Type};

use super::{
    client::{RawClient, check_same_rows, connect, query, rows, sqlstate},
    messages,
};

const ORDERS: u64 = 3_000;

/// 2026-01-01T00:00:00.5Z
const FIRST_ORDER: Duration = Duration::from_millis(1_767_225_600_500);

const ENDLESS: &str = "SELECT count(*) FROM orders a, orders b, orders c, orders d \
                       WHERE a.n + b.n + c.n + d.n < 0";

fn table(more_columns: &str) -> String {
    format!(
        "identifier: customer\nnormalize: none\npriority: 1\n---\n\
         table: orders\nkind: events\ntime: at\nidentifiers: {{customer: customer}}\n\
         columns: {{n: int, amount: 'decimal(12,2)', ratio: float, paid: bool, day: date, \
         at: timestamp, note: text{more_columns}}}\n"
    )
}

fn apply(server: &Server, documents: &str) -> Result<()> {
    server.apply(documents)?;
    server
        .client()
        .ask(&["count", "TRUE", "--linearizable"])
        .map(drop)
}

fn load(server: &Server, numbers: std::ops::Range<u64>) -> Result<()> {
    let name = format!("orders-{}.csv", numbers.start);
    let mut text = "customer,n,amount,ratio,paid,day,at,note\n".to_owned();
    for n in numbers {
        let (cents, ratio, paid) = (n % 100, n as f64 / 7.0, n % 3 == 0);
        let (day, minute, note) = (n % 28 + 1, n % 60, ["", "上海", "it's"][n as usize % 3]);
        let (customer, at) = (n % 500, format!("2026-01-01T00:{minute:02}:00.5Z"));
        writeln!(
            text,
            "c{customer},{n},-{n}.{cents:02},{ratio},{paid},2026-02-{day:02},{at},{note}"
        )?;
    }
    server.load("orders", &name, &text).map(drop)
}

#[tokio::test(flavor = "multi_thread")]
async fn a_session_returns_the_rows_of_tagma_sql_and_follows_the_protocol() -> Result<()> {
    let address = free_address()?;
    let flag = format!("--postgres={address}");
    let mut server = Server::start_with(&["--shards=3", "--timezone=Asia/Shanghai", &flag])?;
    apply(&server, &table(""))?;
    load(&server, 0..ORDERS)?;
    let client = connect(address, "ann", "").await?;
    client.batch_execute("SET TIME ZONE 'UTC'").await?;
    for sql in [
        "SELECT * FROM orders ORDER BY n",
        "SELECT note, count(*) AS n, sum(amount) AS total FROM orders GROUP BY note ORDER BY note",
        "SELECT oneid, row_number() OVER (ORDER BY oneid) AS place FROM people ORDER BY oneid",
    ] {
        check_same_rows(
            &rows(&client, sql).await?,
            &server.client().ask(&["sql", sql])?,
        )?;
    }
    check_binary_values(&client).await?;
    messages::check_session(address)?;
    messages::check_portals(address)?;
    messages::check_malformed_input(address)?;
    check_cancellation(&server, address, &client).await?;
    check_changes(&server, &client).await?;

    let mut idle = RawClient::start(address)?;
    server.process().stop()?;
    assert_eq!(idle.exchange(b"")?, "E(57P01) closed");
    Ok(())
}

/// This driver sends and reads every value in the binary format.
async fn check_binary_values(client: &Client) -> Result<()> {
    let sql = "SELECT n, ratio, paid, note, at, string_to_array(note, '''') AS parts FROM orders \
               WHERE n = ANY($1) AND note = $2 AND paid = $3 AND at >= $4 AND ratio < $5";
    let statement = client.prepare(sql).await?;
    let types = [
        Type::INT8_ARRAY,
        Type::TEXT,
        Type::BOOL,
        Type::TIMESTAMPTZ,
        Type::FLOAT8,
    ];
    assert_eq!(statement.params(), types);
    let (numbers, at) = (
        vec![2_i64, 4, 5, 2999],
        UNIX_EPOCH + FIRST_ORDER + Duration::from_secs(300),
    );
    let row = client
        .query_one(&statement, &[&numbers, &"it's", &false, &at, &9.5_f64])
        .await?;
    let found = (
        row.get(0),
        row.get(1),
        row.get(2),
        row.get(3),
        row.get(4),
        row.get(5),
    );
    assert_eq!(
        found,
        (5_i64, 5.0_f64 / 7.0, false, "it's", at, vec!["it", "s"])
    );
    let sql = "SELECT count(*) FROM orders WHERE n < $1 AND note IS NOT DISTINCT FROM $2";
    let null: Option<&str> = None;
    let counted = client
        .query_typed(sql, &[(&30_i16, Type::INT2), (&null, Type::VARCHAR)])
        .await?;
    assert_eq!(counted[0].get::<_, i64>(0), 10);
    Ok(())
}

async fn check_cancellation(server: &Server, address: SocketAddr, client: &Client) -> Result<()> {
    let until_running = |is_expected: bool| {
        wait_until("queries start or end", || {
            let running = server.metric("tagma_sql_queries_running")?;
            Ok(((running > 0.0) == is_expected)
                .then_some(())
                .ok_or(running.to_string()))
        })
    };
    until_running(false)?;
    let cancel = async {
        until_running(true)?;
        let socket = tokio::net::TcpStream::connect(address).await?;
        anyhow::Ok(
            client
                .cancel_token()
                .cancel_query_raw(socket, NoTls)
                .await?,
        )
    };
    let (outcome, canceled) = tokio::join!(biased; client.simple_query(ENDLESS), cancel);
    canceled?;
    assert_eq!(sqlstate(outcome)?, "57014");
    until_running(false)?;

    let limited = format!("SET statement_timeout = 50; {ENDLESS}");
    assert_eq!(sqlstate(client.simple_query(&limited).await)?, "57014");
    until_running(false)?;
    client.batch_execute("SET statement_timeout = 0").await?;

    let mut leaving = RawClient::start(address)?;
    leaving.0.write_all(&query(ENDLESS))?;
    until_running(true)?;
    drop(leaving);
    until_running(false)
}

/// A repeatable transaction keeps its snapshot, and a prepared statement notices a new column.
async fn check_changes(server: &Server, client: &Client) -> Result<()> {
    let count = async || {
        let row = client.query_one("SELECT count(*) FROM orders", &[]).await?;
        anyhow::Ok(u64::try_from(row.get::<_, i64>(0))?)
    };
    client
        .batch_execute("BEGIN ISOLATION LEVEL REPEATABLE READ")
        .await?;
    assert_eq!(count().await?, ORDERS);
    load(server, ORDERS..ORDERS + 1)?;
    assert_eq!(count().await?, ORDERS);
    client.batch_execute("COMMIT").await?;
    assert_eq!(count().await?, ORDERS + 1);

    let statement = client.prepare("SELECT * FROM orders LIMIT 1").await?;
    ensure!(client.query(&statement, &[]).await?.len() == 1);
    apply(server, &table(", coupon: text"))?;
    assert_eq!(sqlstate(client.query(&statement, &[]).await)?, "0A000");
    Ok(())
}
