//! Real clients of the PostgreSQL port list tables and columns, and run a query with parameters.
//!
//! Each client prints the tables, the columns of `people`, and then one line for each row.

use std::path::Path;
use std::process::Command;

use anyhow::{Context, Result, ensure};
use serde_json::Value;
use tagma_tests::harness::Server;

use super::programs::Installation;
use crate::postgres_catalog::shop;
use crate::python::environment::{NEEDS, Python};

const SCRIPTS: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/e2e/databases/clients");

/// The exit code of `jdbc.sh` if Java or the driver is unavailable.
const UNAVAILABLE: i32 = 3;

/// The clients' query, with literals in place of its parameters.
/// The sum is text, because a JSON number would lose its scale.
const QUERY: &str = "SELECT city, count(*) AS n, CAST(sum(amount) AS TEXT) AS total, \
    max(due) AS due FROM orders \
    WHERE amount > 19.99 AND paid_at >= '2026-01-10T00:00:00Z' AND due < '2026-04-15' \
    AND city <> 'su''zhou' AND quantity IN (2, 3) GROUP BY city ORDER BY city";

const PSQL: &str = r#"
run() { psql "postgres://ana@$address/tagma" -XAt -v ON_ERROR_STOP=1 "$@"; }
address=$1
run -c '\l' -c '\dn' -c '\d+ people' -c '\du' >/dev/null
run -c '\dt' | cut -d '|' -f 2 | paste -sd ' '
run -c '\d people' | cut -d '|' -f 1 | paste -sd ' '
run -v amount=19.99 -v since=2026-01-10T00:00:00Z -v due=2026-04-15 -v "city=su'zhou" <<'SQL'
SELECT city, count(*), sum(amount), max(due) FROM orders
WHERE amount > :amount AND paid_at >= :'since' AND due < :'due' AND city <> :'city'
AND quantity = ANY ('{2,3}'::int[]) GROUP BY city ORDER BY city;
SQL
"#;

/// What every client must print, with the rows of `tagma sql`.
fn expected(server: &Server) -> Result<String> {
    let result = server.client().ask(&["sql", QUERY])?;
    let rows = result["rows"].as_array().context("no rows")?;
    ensure!(rows.len() == 2, "{rows:?}");
    let text = |value: &Value| {
        value
            .as_str()
            .map_or_else(|| value.to_string(), str::to_owned)
    };
    let mut lines = "orders people\noneid cities frequency regular\n".to_owned();
    for row in rows {
        lines += &["city", "n", "total", "due"]
            .map(|name| text(&row[name]))
            .join("|");
        lines.push('\n');
    }
    Ok(lines)
}

#[test]
fn psql_gets_the_rows_of_tagma_sql() -> Result<()> {
    let programs = or_skip!(Installation::find("postgres")?, "psql");
    let (server, address) = shop::start()?;
    assert_eq!(programs.run(PSQL, &[&address])?, expected(&server)?);
    Ok(())
}

#[test]
fn python_drivers_get_the_rows_of_tagma_sql() -> Result<()> {
    let pins = Path::new(SCRIPTS).join("requirements.txt");
    let python = or_skip!(Python::with_pins(&pins, "postgres-clients")?, NEEDS);
    let (server, address) = shop::start()?;
    let (script, expected) = (format!("{SCRIPTS}/drivers.py"), expected(&server)?);
    let url = format!("postgresql://ana@{address}/tagma");
    for driver in ["psycopg", "psycopg2", "asyncpg", "sqlalchemy"] {
        assert_eq!(python.run(&[&script, driver, &url])?, expected, "{driver}");
    }
    let url = server.client().endpoint().replace("http:", "grpc:");
    assert_eq!(python.run(&[&script, "adbc", &url])?, expected);
    Ok(())
}

#[test]
fn jdbc_gets_the_rows_of_tagma_sql() -> Result<()> {
    let (server, address) = shop::start()?;
    let output = Command::new("sh")
        .arg(format!("{SCRIPTS}/jdbc.sh"))
        .arg(Path::new(env!("CARGO_TARGET_TMPDIR")).join("jdbc"))
        .arg(format!("jdbc:postgresql://{address}/tagma?user=ana"))
        .output()?;
    if output.status.code() == Some(UNAVAILABLE) {
        println!("skipped: needs a JDK and the PostgreSQL JDBC driver");
        return Ok(());
    }
    ensure!(output.status.success(), "{output:?}");
    assert_eq!(String::from_utf8(output.stdout)?, expected(&server)?);
    Ok(())
}
