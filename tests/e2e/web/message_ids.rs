//! The message IDs of errors that the console shows, on a server with the table `orders`.

use anyhow::Result;
use base64::{Engine, engine::general_purpose::STANDARD};
use serde_json::{Value, json};

use super::client::Browser;

const PREVIEW_TAG: &str = "/api/tagma.catalog.v1.DocumentService/PreviewTag";
const PLAN: &str = "/api/tagma.catalog.v1.CatalogService/Plan";
const APPLY: &str = "/api/tagma.catalog.v1.CatalogService/Apply";
const QUERY: &str = "/api/tagma.sql.v1.SqlService/Query";
const CREATE_UPLOAD: &str = "/api/tagma.ingest.v1.UploadService/CreateUpload";
const PUT_PART: &str = "/api/tagma.ingest.v1.UploadService/PutUploadPart";
const PREVIEW_UPLOAD: &str = "/api/tagma.ingest.v1.UploadService/PreviewUpload";

pub(super) async fn check(browser: &mut Browser) -> Result<()> {
    tag_forms(browser).await?;
    sql(browser).await?;
    uploads(browser).await
}

/// The diagnostic of a call that fails, as its ID followed by `name=value` in the order of names.
async fn diagnostic(browser: &mut Browser, path: &str, body: Value) -> Result<String> {
    let reply = browser.post(path, body).await?.json()?;
    let found = &reply["details"][0]["debug"]["diagnostic"];
    let Some(id) = found["id"].as_str() else {
        return Ok(format!("no ID in {reply}"));
    };
    let mut words = Vec::new();
    for (name, value) in found["arguments"].as_object().into_iter().flatten() {
        words.push(format!("{name}={}", value.as_str().unwrap_or_default()));
    }
    words.sort();
    words.insert(0, id.to_owned());
    Ok(words.join(" "))
}

async fn tag_forms(browser: &mut Browser) -> Result<()> {
    let count = json!({"table": "orders", "function": "count"});
    let rules = json!([{"when": "TRUE", "value": 1}, {"when": "no_such", "value": 2}]);
    let cases = [
        (
            json!({"aggregate": {"table": "orders", "function": "count", "days": 0}}),
            "out_of_range key=days max=36600 min=1",
        ),
        (
            json!({"aggregate": {"table": "orders", "function": "count", "event": "a"}}),
            "no_event_column table=orders",
        ),
        (
            json!({"preference": {"table": "orders", "column": "amont"}}),
            "unknown_name kind=column name=amont nearest=amount",
        ),
        (
            json!({"aggregate": count, "tests": [{"range": {"min": "1.5"}}]}),
            "invalid_value key=range.min value=1.5",
        ),
        (
            json!({"kind": "int", "rules": rules}),
            "unknown_name kind=tag name=no_such rule=2",
        ),
    ];
    for (mut document, expected) in cases {
        document["tag"] = json!("t");
        let preview = json!({"json": document.to_string()});
        let plan = json!({"edits": [preview]});
        assert_eq!(diagnostic(browser, PREVIEW_TAG, preview).await?, expected);
        assert_eq!(diagnostic(browser, PLAN, plan).await?, expected);
    }
    let segment = json!({"segment": "taken", "expr": "TRUE"});
    let edits = json!({"edits": [{"json": segment.to_string()}]});
    browser.call(APPLY, edits.clone()).await?;
    let found = diagnostic(browser, PLAN, edits).await?;
    assert_eq!(found, "name_in_use kind=segment name=taken");
    Ok(())
}

/// The first four IDs depend on the wording of DataFusion.
async fn sql(browser: &mut Browser) -> Result<()> {
    let cases = [
        (
            "SELECT 1 FROM no_such",
            "unknown_name kind=table name=no_such",
        ),
        (
            "SELECT amont FROM orders",
            "unknown_name kind=column name=amont nearest=orders.amount",
        ),
        (
            "SELECT amount, count(*) FROM orders",
            "sql_not_grouped column=orders.amount",
        ),
        (
            "SELECT oneid FROM orders, people",
            "sql_ambiguous_column column=oneid",
        ),
        ("DELETE FROM orders", "sql_not_one_select"),
    ];
    for (sql, expected) in cases {
        let found = diagnostic(browser, QUERY, json!({"sql": sql})).await?;
        assert_eq!(found, expected);
    }
    Ok(())
}

async fn uploads(browser: &mut Browser) -> Result<()> {
    let found = diagnostic(browser, PREVIEW_UPLOAD, json!({"id": "gone"})).await?;
    assert_eq!(found, "upload_expired");
    let cases = [
        ("a.csv", b"phone\n".as_slice(), "empty_file"),
        (
            "a.xls",
            b"\xd0\xcf\x11\xe0\xa1\xb1\x1a\xe1".as_slice(),
            "old_workbook",
        ),
    ];
    for (file, data, expected) in cases {
        let announced = json!({"file": file, "sizeBytes": data.len()});
        let created = browser.call(CREATE_UPLOAD, announced).await?;
        let id = &created["upload"]["id"];
        let part = json!({"id": id, "data": STANDARD.encode(data)});
        browser.call(PUT_PART, part).await?;
        let found = diagnostic(browser, PREVIEW_UPLOAD, json!({"id": id})).await?;
        assert_eq!(found, expected);
    }
    Ok(())
}
