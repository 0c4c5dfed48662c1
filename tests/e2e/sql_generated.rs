//! Generated joins, set operations, subqueries and windows equal DuckDB's, or are rejected.
//!
//! `TAGMA_SQL_SEEDS=FIRST..END` chooses other queries.

use std::fs;

use anyhow::{Context, Result};
use serde_json::{Value, json};
use tagma_tests::harness::{Peer, Server};

const COLUMNS: [&str; 4] = ["oneid", "a", "b", "s"];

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

/// Rows as sorted text. Quotes are dropped, because Tagma returns a decimal as a string.
fn sorted(rows: impl Iterator<Item = Value>) -> Vec<String> {
    let mut rows = Vec::from_iter(rows.map(|row| row.to_string().replace('"', "")));
    rows.sort();
    rows
}

#[test]
fn no_query_differs_silently_from_duckdb() -> Result<()> {
    let Some(mut peer) = Peer::generated_sql()? else {
        println!("skipped: needs {}", Peer::NEEDS);
        return Ok(());
    };
    let server = Server::start_with(&["--shards", "2"])?;
    load(&server, &mut peer)?;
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
        let Ok(result) = server.client().attempt(&["sql", sql])? else {
            continue;
        };
        let rows = result["rows"].as_array().context("rows")?.iter();
        let found = sorted(rows.map(|row| json!(COLUMNS.map(|name| &row[name]))));
        compared += 1;
        if found != sorted(expected.iter().cloned()) {
            different.push(format!("seed {seed}: {sql}"));
        }
    }
    assert!(different.is_empty(), "{}", different.join("\n"));
    assert!(
        compared * 10 >= seeds.len() * 9,
        "only {compared} of {} queries ran",
        seeds.len()
    );
    Ok(())
}
