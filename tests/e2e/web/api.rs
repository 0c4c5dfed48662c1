//! The API over HTTP, on one server without authentication.

use anyhow::{Context, Result, ensure};
use base64::{
    Engine,
    engine::general_purpose::{STANDARD, STANDARD_NO_PAD},
};
use prost::Message;
use serde_json::{Value, json};
use tagma_core::limits::SEGMENT_DEPTH_MAX;
use tagma_proto::pb::{
    common::v1::ErrorDetail,
    export::v1::{ExportFile, ExportQueryRequest, FileFormat},
    segment::v1::{CountRequest, CountResponse, count_request},
    sql::v1::{QueryRequest, QueryResponse},
};
use tagma_tests::harness::Server;

use super::client::{Browser, COUNT, framed};

const QUERY: &str = "/api/tagma.sql.v1.SqlService/Query";
const DOWNLOAD: &str = "/download/tagma.export.v1.ExportService/ExportQuery";
const BUYERS: &str = "EXISTS (SELECT 1 FROM orders WHERE amount >= 20)";
const AMOUNTS: &str = "SELECT amount FROM orders ORDER BY amount";

#[tokio::test(flavor = "multi_thread")]
async fn every_public_rpc_is_served_as_json_and_as_protobuf() -> Result<()> {
    let mut server = Server::start_with(&["--shards=2", "--http=127.0.0.1:0"])?;
    let file = server.file("orders.csv", "customer,amount\na,10\nb,20\nc,30\n")?;
    let load = ["load", &file, "--table=orders", "--id=customer", "--create"];
    server.client().ask(&load)?;
    server.client().ask(&["count", "TRUE", "--linearizable"])?;
    let browser = &mut Browser::of(server.process())?;

    unary_calls(browser).await?;
    bad_requests(browser).await?;
    super::message_ids::check(browser).await?;
    deep_trees(browser).await?;
    streams(browser).await?;
    downloads(browser).await?;
    openapi(browser).await?;
    // An idle connection does not delay the shutdown.
    server.process().stop()
}

async fn unary_calls(browser: &mut Browser) -> Result<()> {
    let request = browser.json_request(COUNT, &json!({"expr": BUYERS}));
    let reply = browser.send(request.header("x-request-id", "mine")).await?;
    assert_eq!(reply.header("x-request-id"), "mine");
    let counted = reply.json()?;
    assert_eq!([&counted["count"], &counted["population"]], ["2", "3"]);

    // Zeros are printed, and the field names of the proto files are accepted.
    let at = json!({"log_index": counted["logIndex"]});
    let nobody = json!({"expr": "FALSE", "at": at});
    assert_eq!(browser.call(COUNT, nobody).await?["count"], "0");

    let count = CountRequest {
        expression: Some(count_request::Expression::Expr(BUYERS.to_owned())),
        ..CountRequest::default()
    };
    let request = browser.post_request(COUNT, "application/proto");
    let reply = browser.send(request.body(count.encode_to_vec())).await?;
    assert_eq!(reply.header("content-type"), "application/proto");
    assert_eq!(CountResponse::decode(reply.body)?.count, 2);

    let reply = browser.post(COUNT, json!({"expr": "no_such > 1"})).await?;
    reply.fails(400, "no_such")?;
    let error = reply.json()?;
    assert_eq!(error["code"], "invalid_argument");
    let detail = &error["details"][0];
    assert_eq!(detail["type"], "tagma.common.v1.ErrorDetail");
    assert_eq!(detail["debug"]["kind"], "invalid");
    let bytes = STANDARD_NO_PAD.decode(detail["value"].as_str().context("no value")?)?;
    assert_eq!(ErrorDetail::decode(bytes.as_slice())?.kind, "invalid");
    Ok(())
}

async fn bad_requests(browser: &mut Browser) -> Result<()> {
    let json = "application/json";
    let oversized = " ".repeat(17 << 20);
    for (content_type, body, status, expected) in [
        (json, r#"{"exprs": "TRUE"}"#, 400, "exprs"),
        (json, r#"{"expr": 1}"#, 400, "not a valid CountRequest"),
        (json, r#"{"expr": "TRUE"} x"#, 400, "trailing characters"),
        (json, oversized.as_str(), 400, "too_large"),
        ("application/proto", "\x0a\x7f", 400, "failed to decode"),
        ("text/plain", r#"{"expr": "TRUE"}"#, 415, json),
    ] {
        let request = browser.post_request(COUNT, content_type);
        let reply = browser.send(request.body(body.to_owned())).await?;
        reply.fails(status, expected)?;
    }
    browser.get(COUNT).await?.fails(405, "POST")?;
    for method in [
        "tagma.raft.v1.RaftService/Vote",
        "tagma.cluster.v1.RegistryService/Register",
        "tagma.segment.v1.SegmentService/Guess",
    ] {
        let reply = browser.post(&format!("/api/{method}"), json!({})).await?;
        reply.fails(404, "unimplemented")?;
    }
    let waiting = json!({"expr": "TRUE", "at": {"atLeast": 1_000_000}});
    let request = browser.json_request(COUNT, &waiting);
    let request = request.header("connect-timeout-ms", "50");
    browser.send(request).await?.fails(504, "deadline_exceeded")
}

async fn deep_trees(browser: &mut Browser) -> Result<()> {
    let parse = "/api/tagma.segment.v1.SegmentService/Parse";
    let parsed = browser.call(parse, json!({"expr": "1 = 1"})).await?;
    let not = r#"{"operator": "SET_OPERATOR_NOT", "operands": ["#;
    // With the comparison and its operands, the first tree has the maximum depth.
    for (nots, status, expected) in [
        (SEGMENT_DEPTH_MAX - 2, 200, r#""count":"3""#),
        (SEGMENT_DEPTH_MAX + 20, 400, "invalid_argument"),
        (50_000, 400, "nested more than"),
    ] {
        let (open, close) = (not.repeat(nots), "]}".repeat(nots));
        let body = format!(r#"{{"tree": {open}{}{close}}}"#, parsed["tree"]);
        let request = browser.post_request(COUNT, "application/json");
        let reply = browser.send(request.body(body)).await?;
        assert_eq!(reply.status, status, "{reply:?}");
        ensure!(reply.text().contains(expected), "{reply:?}");
    }
    Ok(())
}

async fn streams(browser: &mut Browser) -> Result<()> {
    let query = QueryRequest {
        sql: AMOUNTS.to_owned(),
        as_text: true,
        ..QueryRequest::default()
    };
    let request = browser.post_request(QUERY, "application/connect+proto");
    let request = request.body(framed(&query.encode_to_vec()));
    let (messages, outcome) = browser.send(request).await?.stream()?;
    let mut rows = 0;
    for message in messages {
        rows += QueryResponse::decode(message)?.rows.len();
    }
    assert_eq!((rows, outcome), (3, json!({})));

    let request = browser.post_request(QUERY, "application/connect+json");
    let request = request.body(framed(br#"{"sql": "SELECT * FROM no_such"}"#));
    let (messages, outcome) = browser.send(request).await?.stream()?;
    assert!(messages.is_empty());
    assert_eq!(outcome["error"]["code"], "invalid_argument");

    let query = json!({"sql": AMOUNTS, "asText": true});
    let mut amounts = Vec::new();
    for line in browser.post(QUERY, query).await?.text().lines() {
        let line: Value = serde_json::from_str(line)?;
        let rows = line["result"]["rows"].as_array().context("no rows")?;
        amounts.extend(rows.iter().map(|row| row["cells"][0]["text"].clone()));
    }
    assert_eq!(amounts, ["10", "20", "30"]);
    let reply = browser.post(QUERY, json!({"sql": "SELEC"})).await?;
    reply.fails(400, "invalid_argument")?;

    // A client stream is written only if all of it arrives.
    let write = "/api/tagma.segment.v1.ListService/WriteList";
    let parts = [
        json!({"header": {"name": "picked", "change": "LIST_CHANGE_CREATE"}}),
        json!({"entries": {"type": "customer", "values": ["a", "c"]}}),
        json!({"end": {}}),
    ];
    let whole = parts
        .map(|part| framed(part.to_string().as_bytes()))
        .concat();
    let request = browser.post_request(write, "application/connect+json");
    let cut = request.body(whole[..whole.len() - 1].to_vec());
    let (_, outcome) = browser.send(cut).await?.stream()?;
    assert_eq!(outcome["error"]["code"], "invalid_argument");
    let request = browser.post_request(write, "application/connect+json");
    let (messages, outcome) = browser.send(request.body(whole)).await?.stream()?;
    assert_eq!(outcome, json!({}));
    let written: Value = serde_json::from_slice(&messages[0])?;
    assert_eq!(written["list"]["identifiers"], "2");
    Ok(())
}

async fn downloads(browser: &mut Browser) -> Result<()> {
    let file = json!({"format": "FILE_FORMAT_CSV", "name": "金额"});
    let export = json!({"query": {"sql": AMOUNTS}, "file": file});
    let reply = browser.post(DOWNLOAD, export).await?;
    let lines: Vec<String> = reply.text().lines().map(str::to_owned).collect();
    assert_eq!(lines, ["\u{feff}amount", "10", "20", "30"]);
    let disposition = reply.header("content-disposition");
    ensure!(disposition.ends_with("UTF-8''%E9%87%91%E9%A2%9D.csv"));
    ensure!(reply.header("content-type").starts_with("text/csv"));

    // The console submits a form, and then waits for a cookie or for an error in its frame.
    for (sql, is_valid) in [("SELEC", false), (AMOUNTS, true)] {
        let export = ExportQueryRequest {
            query: Some(QueryRequest {
                sql: sql.to_owned(),
                ..QueryRequest::default()
            }),
            file: Some(ExportFile {
                format: FileFormat::Csv.into(),
                ..ExportFile::default()
            }),
        };
        let encoded = STANDARD.encode(export.encode_to_vec());
        let form = form_urlencoded::Serializer::new(String::new())
            .extend_pairs([("id", "7"), ("request", encoded.as_str())])
            .finish();
        let request = browser.post_request(DOWNLOAD, "application/x-www-form-urlencoded");
        let submitted = browser.send(request.body(form)).await?;
        assert_eq!(browser.cookies.contains_key("tagma_download_7"), is_valid);
        if is_valid {
            assert_eq!(submitted.body, reply.body);
        } else {
            submitted.fails(400, "invalid_argument")?;
        }
    }
    let other = browser
        .post(&COUNT.replace("/api", "/download"), json!({}))
        .await?;
    other.fails(400, "does not return a file")
}

async fn openapi(browser: &mut Browser) -> Result<()> {
    let reply = browser.get("/api/openapi.json").await?;
    let document = reply.json()?;
    let schemas = &document["components"]["schemas"];
    let count = &schemas["tagma.segment.v1.CountResponse"]["properties"]["count"];
    assert_eq!([&count["type"], &count["format"]], ["string", "uint64"]);
    ensure!(
        count["description"]
            .as_str()
            .is_some_and(|text| text.len() > 10)
    );
    for reference in reply.text().split("#/components/schemas/").skip(1) {
        let name = reference.split('"').next().unwrap_or_default();
        ensure!(schemas[name].is_object(), "no schema for {name}");
    }
    let paths = document["paths"].as_object().context("no paths")?;
    ensure!(paths.contains_key(COUNT) && paths.contains_key(DOWNLOAD));
    // Only a method that the routes contain reads its request, and so finds the unknown field.
    for (path, item) in paths {
        ensure!(
            item["post"]["description"] != "",
            "{path} has no description"
        );
        let reply = browser.post(path, json!({"noSuchField": 1})).await?;
        ensure!(reply.text().contains("noSuchField"), "{path}: {reply:?}");
    }
    Ok(())
}
