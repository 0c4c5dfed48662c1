//! Every reader of a tag's SQL sees its dialect, and SQL without one gets warnings.

use anyhow::{Result, ensure};
use serde_json::{Value, json};
use tagma_proto::{
    channel::connect,
    pb::sql::v1::{QueryRequest, sql_service_client::SqlServiceClient},
};

use super::shop::Shop;
use crate::documents::editor::Editor;

const TAIL: &str = "
tag: tail
kind: text
sql: SELECT oneid, max(concat(substr(item, -2), left(item, -4))) AS value FROM orders GROUP BY oneid
";

const OTHERS: &str = r#"
tag: soaps
kind: int
live: true
dialect: mysql
sql: SELECT oneid, count(*) AS value FROM orders WHERE item LIKE "SOAP%" GROUP BY oneid
---
tag: place
kind: int
dialect: spark
sql: SELECT oneid, rank() OVER (ORDER BY soaps DESC) AS value FROM people
---
tag: baskets
aggregate: {table: orders, function: count, order: at, refunds: amount < 0}
"#;

fn rows(shop: &Shop, arguments: &[&str]) -> Result<Value> {
    Ok(shop.client().ask(&[&["sql"], arguments].concat())?["rows"].take())
}

#[tokio::test(flavor = "multi_thread")]
async fn a_dialect_reaches_runs_live_tags_and_queries() -> Result<()> {
    let mut shop = Shop::start("")?;
    let warned = shop.apply(TAIL)?;
    ensure!(warned["warnings"].to_string().contains("length(s) - 2"));
    let lines = [
        "a,2026-01-01,soap1,3",
        "a,2026-01-01,soap2,4",
        "b,2026-01-02,oil,9",
    ];
    shop.sell(&lines.map(str::to_owned))?;
    shop.client().ask(&["tag", "run"])?;
    ensure!(shop.client().count("tail = 'p2s'")? == 1);

    // Adding only the dialect changes the tag, so the next run does not skip it.
    let applied = shop.apply(&format!("{TAIL}dialect: spark\n---{OTHERS}"))?;
    ensure!(
        !applied.to_string().contains("set the dialect"),
        "{applied}"
    );
    shop.client().ask(&["tag", "run"])?;
    let tags = "SELECT tail, soaps, place, baskets FROM people ORDER BY place";
    let expected = json!([
        {"tail": "p2", "soaps": 2, "place": 1, "baskets": 1},
        {"tail": "il", "soaps": null, "place": 2, "baskets": 1},
    ]);
    assert_eq!(rows(&shop, &[tags])?, expected);
    shop.sell(&["b,2026-01-03,Soap,-1".to_owned()])?;
    ensure!(shop.client().count("soaps = 1")? == 1);
    let refused = shop.client().refused(&["tag", "delete", "soaps"])?;
    ensure!(format!("{refused:?}").contains("place"), "{refused:?}");

    let digits = r#"SELECT regexp_replace(max(item), "\\D", '') AS v FROM orders"#;
    let found = rows(&shop, &[digits, "--dialect", "spark"])?;
    assert_eq!(found, json!([{"v": "2"}]));
    let equal = "SELECT a.amount, b.amount FROM orders a, orders b ORDER BY 1, 2 DESC LIMIT 1";
    assert_eq!(
        rows(&shop, &[equal])?,
        json!([{"amount": -1, "amount:1": 9}])
    );

    // A preview infers the kind in the dialect, and warns without one.
    let editor = Editor::new(shop.client().endpoint(), None)?;
    let sql = r#"SELECT oneid, max(concat(item, "!")) AS value FROM orders GROUP BY oneid"#;
    let preview = json!({"sql": sql, "dialect": "spark"});
    ensure!(editor.preview(&preview, 0).await?.warnings.is_empty());
    let preview = json!({"sql": sql.replace('"', "'")});
    let warnings = editor.preview(&preview, 0).await?.warnings;
    ensure!(warnings.concat().contains("concat_ws"), "{warnings:?}");

    let mut api = SqlServiceClient::new(connect(shop.client().endpoint())?);
    let request = |dialect: &str| QueryRequest {
        sql: "SELECT length('上海')".to_owned(),
        dialect: dialect.to_owned(),
        as_text: true,
        ..QueryRequest::default()
    };
    let mut messages = api.query(request("mysql")).await?.into_inner();
    let mut cells = Vec::new();
    while let Some(message) = messages.message().await? {
        cells.extend(message.rows);
    }
    ensure!(format!("{cells:?}").contains("\"6\""), "{cells:?}");
    let unknown = api.query(request("oracle")).await.err();
    ensure!(unknown.is_some_and(|status| status.code() == tonic::Code::InvalidArgument));
    Ok(())
}
