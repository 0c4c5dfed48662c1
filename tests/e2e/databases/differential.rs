//! The port and a real PostgreSQL return the same values and types for `differential.txt`.

use std::error::Error;

use anyhow::{Context, Result, ensure};
use tagma_tests::harness::{Server, free_address};
use tokio_postgres::types::{FromSql, ToSql, Type};
use tokio_postgres::{Client, NoTls, SimpleQueryMessage};

use super::Postgres;
use crate::postgres_catalog::replay::Text;

const DEFINITIONS: &str = "{identifier: email, normalize: lower}
---
{table: o, kind: events, identifiers: {email: email}, columns: {id: int, t: timestamp, d: date,
  amount: 'decimal(12,2)', n: int, w: float, city: text, paid: bool}}";

const TABLE: &str = "CREATE TABLE o (email text, id int8, t timestamptz, d date, \
    amount numeric(12,2), n int8, w float8, city text, paid bool)";

/// Some times are next to midnight, or to a change of the clocks in New York.
const ROWS: &str = "email,id,t,d,amount,n,w,city,paid
a@example.com,1,2026-01-05T10:00:30.5Z,2026-01-31,19.99,1,0.5,Shanghai,true
a@example.com,2,2026-01-31T23:30:00Z,2024-02-29,250.00,3,2.5,xi an 12,false
b@example.com,3,2026-03-08T02:30:00Z,2026-03-08,-75.50,2,-1.25,Shanghai,true
b@example.com,4,2026-03-08T07:00:00Z,1988-12-31,120.50,7,3,苏州,true
c@example.com,5,2026-11-01T05:30:00Z,2026-11-01,60.25,0,0.00001,a_b%c,false
d@example.com,6,2026-11-01T06:30:00Z,2027-01-01,0.00,-5,1234567.125,Suzhou-7,true
d@example.com,7,2025-12-31T17:00:00Z,2026-01-01,300.00,3,0.1,Shanghai,
e@example.com,8,,,,,,,
";

/// Numbers are equal to 13 digits, or to the last of Tagma's 20 places.
const RELATIVE_ERROR_MAX: f64 = 1e-13;
const ERROR_MAX: f64 = 1e-20;

#[derive(Debug)]
struct Rows {
    types: Vec<Type>,
    values: Vec<Vec<Option<String>>>,
}

/// A value in the binary format.
struct Binary(String);

impl FromSql<'_> for Binary {
    fn from_sql(_: &Type, raw: &[u8]) -> Result<Self, Box<dyn Error + Sync + Send>> {
        Ok(Self(raw.escape_ascii().to_string()))
    }

    fn accepts(_: &Type) -> bool {
        true
    }
}

async fn connect(url: &str) -> Result<Client> {
    let (client, connection) = tokio_postgres::connect(url, NoTls).await?;
    tokio::spawn(connection);
    Ok(client)
}

async fn run(client: &Client, case: &str) -> Result<Rows> {
    let mut parts = case.split(" <- ");
    let mut sql = parts.next().context("no SQL")?.to_owned();
    if !sql.starts_with("SELECT") && !sql.starts_with("WITH") {
        sql = format!("SELECT {sql} FROM o ORDER BY id");
    }
    let statement = client.prepare(&sql).await?;
    let types = Vec::from_iter(statement.columns().iter().map(|own| own.type_().clone()));
    let parameters = Vec::from_iter(parts.map(|text| Text(text.to_owned())));
    let mut values = Vec::new();
    if parameters.is_empty() {
        for message in client.simple_query(&sql).await? {
            if let SimpleQueryMessage::Row(row) = message {
                values.push(Vec::from_iter(
                    (0..row.len()).map(|n| row.get(n).map(str::to_owned)),
                ));
            }
        }
    } else {
        let parameters = Vec::from_iter(parameters.iter().map(|own| own as &(dyn ToSql + Sync)));
        for row in client.query(&statement, &parameters).await? {
            let cell = |n: usize| row.get::<_, Option<Binary>>(n).map(|own| own.0);
            values.push(Vec::from_iter((0..row.len()).map(cell)));
        }
    }
    Ok(Rows { types, values })
}

fn is_close(found: Option<&str>, expected: Option<&str>) -> bool {
    let number = |text: Option<&str>| text?.parse::<f64>().ok();
    number(found)
        .zip(number(expected))
        .is_some_and(|(found, expected)| {
            (found - expected).abs() <= ERROR_MAX.max(expected.abs() * RELATIVE_ERROR_MAX)
        })
}

fn compare(found: &Rows, expected: &Rows) -> Result<()> {
    ensure!(
        found.types == expected.types,
        "{:?} instead of {:?}",
        found.types,
        expected.types
    );
    ensure!(found.values.len() == expected.values.len());
    for (row, other) in found.values.iter().zip(&expected.values) {
        for ((own, wanted), of_type) in row.iter().zip(other).zip(&found.types) {
            let is_rounded = [Type::NUMERIC, Type::FLOAT8].contains(of_type);
            ensure!(
                own == wanted || (is_rounded && is_close(own.as_deref(), wanted.as_deref())),
                "{own:?} instead of {wanted:?}"
            );
        }
    }
    Ok(())
}

async fn check(tagma: &Client, postgres: &Client, line: &str) -> Result<()> {
    let case = line.trim_start_matches(['!', '?', ' ']);
    let found = run(tagma, case).await;
    let expected = run(postgres, case).await;
    if line.starts_with(['!', '?']) {
        ensure!(
            expected.is_err() == line.starts_with('!'),
            "PostgreSQL: {expected:?}"
        );
        ensure!(found.is_err(), "no error: {found:?}");
        return Ok(());
    }
    compare(&found.context("Tagma")?, &expected.context("PostgreSQL")?)
}

#[tokio::test(flavor = "multi_thread")]
async fn statements_give_the_values_and_types_of_postgresql() -> Result<()> {
    let database = or_skip!(Postgres::start()?, Postgres::NEEDS);
    let postgres = connect(&database.url()).await?;
    let rows = ROWS
        .lines()
        .skip(1)
        .map(|row| format!("('{}')", row.replace(',', "','")));
    let rows = Vec::from_iter(rows).join(",").replace("''", "NULL");
    postgres
        .batch_execute(&format!("{TABLE}; INSERT INTO o VALUES {rows}"))
        .await?;

    let address = free_address()?.to_string();
    let server = Server::start_with(&["--shards", "2", "--postgres", &address])?;
    server.apply(DEFINITIONS)?;
    server.load("o", "o.csv", ROWS)?;
    let tagma = connect(&format!("postgres://ana@{address}/tagma")).await?;

    let lines = include_str!("differential.txt").lines();
    let lines = Vec::from_iter(lines.filter(|line| !line.is_empty() && !line.starts_with('#')));
    let mut failures = Vec::new();
    for zone in ["America/New_York", "Asia/Shanghai"] {
        for client in [&tagma, &postgres] {
            client
                .batch_execute(&format!(
                    "SET TIME ZONE '{zone}'; SET statement_timeout = '60s'"
                ))
                .await?;
        }
        for line in &lines {
            let error = check(&tagma, &postgres, line).await.err();
            failures.extend(error.map(|error| format!("{line}\n    in {zone}: {error:#}")));
        }
        ensure!(failures.is_empty(), "{}", failures.join("\n"));
    }
    let valid = lines.iter().filter(|line| !line.starts_with('!')).count();
    let rejected = lines.iter().filter(|line| line.starts_with('?')).count();
    println!("Tagma rejects {rejected} of {valid} valid statements");
    ensure!(valid >= 200 && rejected * 20 <= valid);
    Ok(())
}
