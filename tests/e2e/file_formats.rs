//! Parquet, Excel and JSON files, from the command line to SQL.

use std::{fs, sync::Arc};

use anyhow::{Context, Result};
use arrow::{
    datatypes::{DataType, Field, Schema},
    json::ReaderBuilder,
};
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
    nested_types(&server)?;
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

/// The table starts without types, as an earlier release created it.
fn nested_types(server: &Server) -> Result<()> {
    let client = server.client();
    let spark = |query: &str| format!("SET dialect = spark; SELECT {query} AS v FROM likes");
    let most_tea = spark("max(views['tea'])");
    let words = spark("max(views['word'])");
    let cast = spark("max(CAST(views['tea'] AS INT))");
    write(
        server,
        "old.csv",
        b"id,views,items\na,\"{\"\"tea\"\":9}\",[]\n",
    )?;
    load(server, "old.csv", "likes", &[])?;
    client.fails_with(&["sql", &most_tea], "has no type")?;
    assert_eq!(client.rows(&words)?, json!([{"v": null}]));
    assert_eq!(client.rows(&cast)?, json!([{"v": 9}]));
    let joined = spark("max(concat_ws('-', items))");
    assert_eq!(client.rows(&joined)?, json!([{"v": ""}]));

    // The second file's struct has another field.
    for field in ["qty", "price"] {
        let key = Field::new("key", DataType::Utf8, false);
        let number = Field::new(field, DataType::Int32, true);
        let schema = Arc::new(Schema::new(vec![
            Field::new("id", DataType::Utf8, true),
            Field::new_map("views", "entries", key, number.clone(), false, true),
            Field::new_list("items", Field::new_struct("item", vec![number], true), true),
        ]));
        let row = json!({"id": field, "views": {"tea": 100}, "items": [{field: 20}]}).to_string();
        let mut rows = ReaderBuilder::new(schema.clone()).build(row.as_bytes())?;
        let mut file = ArrowWriter::try_new(Vec::new(), schema, None)?;
        file.write(&rows.next().context("no row")??)?;
        write(server, "likes.parquet", &file.into_inner()?)?;
        load(server, "likes.parquet", "likes", &[])?;
    }
    assert_eq!(client.rows(&most_tea)?, json!([{"v": 100}]));
    let both = spark("sum(items[0].qty) + sum(items[0].price)");
    assert_eq!(client.rows(&both)?, json!([{"v": 40}]));
    let tag = "tag: tea\nkind: int\nlive: true\ndialect: spark\n\
               sql: SELECT oneid, sum(views['tea']) AS value FROM likes GROUP BY oneid";
    write(server, "tea.yaml", tag.as_bytes())?;
    client.ask(&[
        "apply",
        "-f",
        &server.folder().join("tea.yaml").to_string_lossy(),
    ])?;
    client.run("tag run tea")?;
    write(
        server,
        "new.csv",
        b"id,views,items\na,\"{\"\"tea\"\":200}\",[]\n",
    )?;
    load(server, "new.csv", "likes", &[])?;
    client.wait_for_count("tea = 209", 1)?;
    let as_json = spark("min(get_json_object(views, '$.tea'))");
    for query in [as_json.as_str(), "SELECT min(views['tea']) AS v FROM likes"] {
        assert_eq!(client.rows(query)?, json!([{"v": "100"}]));
    }

    write(
        server,
        "odd.csv",
        b"id,views,items\nb,\"{\"\"tea\"\":1.5}\",[]\n",
    )?;
    load(server, "odd.csv", "likes", &[])?;
    client.fails_with(&["sql", &most_tea], "is not of type map<string,bigint>")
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
