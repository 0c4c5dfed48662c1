//! Data frames, other databases and `\copy` read the rows of `tagma sql`, within the row scope.

use std::fs;
use std::net::SocketAddr;
use std::path::Path;
use std::process::Command;

use anyhow::{Context, Result, ensure};
use serde_json::Value;
use tagma_tests::harness::{Client, Server, free_address, wait_until};

use super::Postgres;
use crate::python::environment::{NEEDS, Python};

const SCRIPTS: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/e2e/databases/clients");
const ADMIN_TOKEN: &str = "an-admin-token-of-more-than-32-characters";

const DEFINITIONS: &str = "
identifier: email
normalize: lower
priority: 1
---
table: orders
kind: events
time: paid_at
identifiers: {email: email}
columns: {paid_at: timestamp, amount: 'decimal(12,2)', note: text, weight: float, due: date}
---
tag: notes
kind: set
level: derived
sql: SELECT DISTINCT oneid, note AS value FROM orders
---
tag: regular
description: Has ordered twice
kind: bool
level: derived
sql: SELECT oneid, count(*) > 1 AS value FROM orders GROUP BY oneid
";

const ORDERS: &str = "\
email,paid_at,amount,note,weight,due
a@example.com,2026-01-05T10:00:30Z,19.99,\"a \"\"b\"\",\tc\\d\ne\",0.5,2026-02-01
a@example.com,2026-01-20T23:30:00Z,-250.00,a 上海,,
b@example.com,2026-02-10T12:00:00Z,,a,3.25,1999-12-31
c@example.com,2026-03-15T18:45:00Z,300.00,other,4,2026-04-15
";

const QUERY: &str = "SELECT o.oneid, paid_at, amount, note, weight, due, notes, regular \
    FROM orders o JOIN people p ON p.oneid = o.oneid WHERE note LIKE 'a%' ORDER BY paid_at";

/// A server with authentication, in a zone other than UTC.
struct Shop {
    _server: Server,
    /// The server reads the admin's token from here repeatedly.
    _files: tempfile::TempDir,
    admin: Client,
    address: SocketAddr,
}

impl Shop {
    fn start() -> Result<Self> {
        let files = tempfile::tempdir()?;
        let file = |name: &str, content: &str| -> Result<String> {
            fs::write(files.path().join(name), content)?;
            Ok(files.path().join(name).display().to_string())
        };
        let address = free_address()?;
        let token = format!("--admin-token-file={}", file("token", ADMIN_TOKEN)?);
        let port = format!("--postgres={address}");
        let flags = [
            "--auth",
            "--shards=2",
            "--timezone=Asia/Shanghai",
            &token,
            &port,
        ];
        let server = Server::launch_with(&flags, None)?;
        let admin = server.client().with_token(Some(ADMIN_TOKEN));
        admin.until_done(&["count", "TRUE"])?;
        admin.ask(&["apply", "-f", &file("shop.yaml", DEFINITIONS)?])?;
        admin.ask(&["load", &file("orders.csv", ORDERS)?, "--table", "orders"])?;
        admin.ask(&["tag", "run"])?;
        Ok(Self {
            _server: server,
            _files: files,
            admin,
            address,
        })
    }

    fn token(&self, flags: &str) -> Result<String> {
        let line = format!("token create {flags} --role auditor --deny audit");
        let created = self.admin.ask(&Vec::from_iter(line.split(' ')))?;
        Ok(created["secret"].as_str().context("no token")?.to_owned())
    }

    fn url(&self, token: &str) -> String {
        format!("postgresql://bi:{token}@{}/tagma", self.address)
    }

    /// `read` returns the rows of [`QUERY`] as JSON, with the given token.
    fn check(&self, client: &str, read: &dyn Fn(&str) -> Result<String>) -> Result<()> {
        for (flags, count) in [("all", 3), ("scoped --scope regular", 2)] {
            let token = self.token(&format!("{client}-{flags} --permit sql"))?;
            let user = self.admin.with_token(Some(&token));
            let expected = normalized(user.ask(&["sql", QUERY, "--timezone=UTC"])?["rows"].take());
            ensure!(
                expected.as_array().map(Vec::len) == Some(count),
                "{expected}"
            );
            let found = normalized(serde_json::from_str(
                &read(&token).context(client.to_owned())?,
            )?);
            ensure!(found == expected, "{client}: {found} is not {expected}");
        }
        Ok(())
    }
}

/// Clients differ in how they print UTC, and in whether an exact number is a string.
fn normalized(value: Value) -> Value {
    match value {
        Value::Array(items) => items.into_iter().map(normalized).collect(),
        Value::Object(row) => row
            .into_iter()
            .map(|(name, cell)| (name, normalized(cell)))
            .collect(),
        Value::Number(number) => number.as_f64().into(),
        Value::String(text) => match text.parse::<f64>() {
            Ok(number) => number.into(),
            Err(_) => text.replace("+00:00", "Z").replace(".000Z", "Z").into(),
        },
        other => other,
    }
}

#[test]
fn polars_adbc_and_duckdb_read_the_rows_of_tagma_sql() -> Result<()> {
    let pins = Path::new(SCRIPTS).join("bulk-requirements.txt");
    let python = or_skip!(Python::with_pins(&pins, "bulk-clients")?, NEEDS);
    let shop = Shop::start()?;
    let script = format!("{SCRIPTS}/bulk.py");
    for client in ["polars", "adbc", "duckdb"] {
        shop.check(client, &|token| {
            python.run(&[&script, client, &shop.url(token), QUERY])
        })?;
    }
    Ok(())
}

#[test]
fn node_postgres_reads_the_rows_of_tagma_sql() -> Result<()> {
    let prefix = Path::new(env!("CARGO_TARGET_TMPDIR")).join("node-postgres");
    let install = [
        "install",
        "pg@8.23.1",
        "--ignore-scripts",
        "--no-audit",
        "--prefer-offline",
        "--prefix",
    ];
    let installed = Command::new("npm").args(install).arg(&prefix).output();
    let installed = or_skip!(installed.ok(), "Node.js");
    ensure!(installed.status.success(), "{installed:?}");
    let shop = Shop::start()?;
    shop.check("node", &|token| {
        let output = Command::new("node")
            .arg(format!("{SCRIPTS}/rows.cjs"))
            .args([shop.url(token).as_str(), QUERY])
            .env("NODE_PATH", prefix.join("node_modules"))
            .output()?;
        ensure!(output.status.success(), "{output:?}");
        Ok(String::from_utf8(output.stdout)?)
    })
}

#[test]
fn postgres_fdw_and_copy_read_the_rows_of_tagma_sql() -> Result<()> {
    let postgres = or_skip!(Postgres::start()?, Postgres::NEEDS);
    let shop = Shop::start()?;
    let as_json = |sql: &str| {
        postgres.run(&format!(
            "SET timezone = UTC; SELECT json_agg(q) FROM ({sql}) q"
        ))
    };
    let host = shop.address.ip();
    let port = shop.address.port();
    shop.check("fdw", &|token| {
        postgres.run(&format!(
            "DROP EXTENSION IF EXISTS postgres_fdw CASCADE; CREATE EXTENSION postgres_fdw;
             CREATE SERVER tagma FOREIGN DATA WRAPPER postgres_fdw
                 OPTIONS (host '{host}', port '{port}', dbname 'tagma');
             CREATE USER MAPPING FOR PUBLIC SERVER tagma OPTIONS (user 'bi', password '{token}');
             IMPORT FOREIGN SCHEMA public FROM SERVER tagma INTO public"
        ))?;
        as_json(QUERY)
    })?;
    postgres.run(&format!("CREATE TABLE copied AS {QUERY} WITH NO DATA"))?;
    for (name, options) in [
        ("text", ""),
        ("csv", "CSV HEADER"),
        ("binary", "(FORMAT binary)"),
    ] {
        shop.check(name, &|token| {
            postgres.run_at(
                &shop.url(token),
                &format!("\\copy ({QUERY}) TO rows {options}"),
            )?;
            postgres.run("TRUNCATE copied")?;
            postgres.run(&format!("\\copy copied FROM rows {options}"))?;
            as_json("SELECT * FROM copied")
        })?;
    }
    let denied = postgres.run_at(
        &shop.url(&shop.token("without-sql")?),
        "COPY orders TO STDOUT",
    );
    let denied = denied
        .err()
        .context("COPY needs no permission")?
        .to_string();
    ensure!(denied.contains("permission"), "{denied}");
    wait_until("COPY is audited with its query", || {
        let records = shop
            .admin
            .ask(&["audit", "list", "--actor", "token:csv-all"])?
            .to_string();
        // The other record is that of `tagma sql`.
        Ok((records.matches("SqlService/Query").count() == 2)
            .then_some(())
            .ok_or(records))
    })
}

#[test]
fn a_description_is_the_comment_of_its_column() -> Result<()> {
    let shop = Shop::start()?;
    let sql = "SET dialect = postgres; SELECT attname, description, \
        col_description(attrelid, attnum) AS by_oid, \
        col_description(format('%I.%I', 'public', 'people')::regclass::oid, attnum) AS by_name \
        FROM pg_attribute JOIN pg_description ON objoid = attrelid AND objsubid = attnum \
        WHERE attname = 'regular'";
    let result = shop.admin.ask(&["sql", sql])?;
    for column in ["description", "by_oid", "by_name"] {
        assert_eq!(result["rows"][0][column], "Has ordered twice", "{column}");
    }
    Ok(())
}
