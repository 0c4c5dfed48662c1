//! Parquet, Excel and JSON files, from the command line to SQL.

use std::fs;

use anyhow::{Context, Result};
use arrow::datatypes::{DataType, Field, Schema};
use parquet::arrow::ArrowWriter;
use serde_json::{Value, json};
use tagma_tests::harness::Server;

/// UUIDs, and INT96 timestamps in a column and in a list.
const INT96: &[u8] =
    include_bytes!("../../crates/ingest/load/src/read/parquet/fixtures/int96.parquet");
/// A cover sheet, a title row, identifiers in the format `000000` and dates in format 31.
const MEMBERS: &[u8] =
    include_bytes!("../../crates/ingest/load/src/read/sheet/fixtures/members.xlsx");

#[test]
fn values_of_every_format_reach_sql_unchanged() -> Result<()> {
    let server = Server::start_with(&["--timezone", "Asia/Shanghai"])?;
    spark_directory(&server)?;
    workbook(&server)?;
    json_maps(&server)
}

fn spark_directory(server: &Server) -> Result<()> {
    let schema = Schema::new(vec![Field::new("id", DataType::Utf8, true)]);
    let empty = ArrowWriter::try_new(Vec::new(), schema.into(), None)?;
    write(server, "cards/part-0.parquet", &empty.into_inner()?)?;
    write(server, "cards/part-1.parquet", INT96)?;
    load(server, "cards", "cards", &[])?;
    let query = "SELECT note FROM cards WHERE valid_to = TIMESTAMP '2026-01-31 16:00:00Z'";
    assert_eq!(server.client().rows(query)?, json!([{"note": "b"}]));
    let query = "SELECT get_json_object(visits, '$[0]') AS visit FROM cards \
                 WHERE valid_to > TIMESTAMP '9999-01-01 00:00:00Z'";
    assert_eq!(
        server.client().rows(query)?,
        json!([{"visit": "9999-12-31T00:00:00Z"}])
    );
    Ok(())
}

fn workbook(server: &Server) -> Result<()> {
    write(server, "members.xlsx", MEMBERS)?;
    load(server, "members.xlsx", "members", &["--keep-ids"])?;
    let query = "SELECT id, joined FROM members WHERE points = 5";
    assert_eq!(
        server.client().rows(query)?,
        json!([{"id": "000123", "joined": "2025-10-13"}])
    );

    // The text that version 0.1 made of the sheet, and so the load that it made.
    write(
        server,
        "released.csv",
        b"id,joined,points\n123,45943,5\n124,45943,7\n",
    )?;
    load(server, "released.csv", "earlier", &[])?;
    let again = load(server, "members.xlsx", "earlier", &[])?;
    assert_eq!(again["loads"][0]["already_loaded"], true, "{again}");
    assert!(again.to_string().contains("tagma load undo"), "{again}");
    assert_eq!(
        server.client().rows("SELECT count(*) AS n FROM earlier")?,
        json!([{"n": 2}])
    );
    Ok(())
}

/// Only `a.json` shows that `cart` is a map. The other files follow it, and then the table.
fn json_maps(server: &Server) -> Result<()> {
    write(
        server,
        "carts/a.json",
        br#"[{"id":"a","cart":{"SKU-001":1},"p":null}]"#,
    )?;
    write(
        server,
        "carts/b.json",
        br#"[{"id":"b","cart":{"tea":2},"p":{"x":1}}]"#,
    )?;
    write(
        server,
        "c.json",
        br#"{"id":"c","cart":{"tea":3},"p":{"y":4}}"#,
    )?;
    load(server, "carts", "carts", &["--add-columns"])?;
    load(server, "c.json", "carts", &[])?;
    let query = "SELECT sum(CAST(get_json_object(cart, '$.tea') AS BIGINT)) AS tea, \
                 sum(p_x) AS x, sum(p_y) AS y FROM carts";
    assert_eq!(
        server.client().rows(query)?,
        json!([{"tea": 5, "x": 1, "y": 4}])
    );
    Ok(())
}

fn write(server: &Server, name: &str, bytes: &[u8]) -> Result<()> {
    let path = server.folder().join(name);
    fs::create_dir_all(path.parent().context("no directory")?)?;
    Ok(fs::write(path, bytes)?)
}

fn load(server: &Server, name: &str, table: &str, flags: &[&str]) -> Result<Value> {
    let path = server.folder().join(name);
    let path = path.to_string_lossy();
    let fixed = ["load", &path, "--table", table, "--id", "id", "--create"];
    server.client().ask(&[&fixed[..], flags].concat())
}
