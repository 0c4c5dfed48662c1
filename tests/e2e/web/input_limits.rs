//! Input beyond each limit of `docs/reference/limits.md` is rejected, and a small server stays up.

use std::{io::Write, time::Duration};

use anyhow::{Context, Result, ensure};
use flate2::{Compression, write::GzEncoder};
use prost::Message;
use serde_json::{Value, json};
use tagma_proto::pb::catalog::v1::{PlanRequest, SourceFile};
use tagma_tests::harness::{CpuLimit, Server};

use super::client::{Browser, COUNT, framed};
use crate::uploads::api::{Files, rejection};

const APPLY: &str = "/api/tagma.catalog.v1.CatalogService/Apply";
const PLAN: &str = "/api/tagma.catalog.v1.CatalogService/Plan";
const PREVIEW: &str = "/api/tagma.delivery.v1.DeliveryService/PreviewMessage";
const SAVE_CAMPAIGN: &str = "/api/tagma.delivery.v1.CampaignService/SaveCampaign";
const QUERY: &str = "/api/tagma.sql.v1.SqlService/Query";

/// The server must reject input beyond a limit within this CPU time.
const CPU_TIME_MAX: Duration = Duration::from_secs(5);

const DOCUMENTS: &str = "
{tag: n, source: m.n}
---
{tag: at, source: m.at}
---
{channel: sandbox, kind: sandbox, address: m.id}
";

/// A browser whose requests fail if the server exceeds the CPU limit.
struct Caller {
    browser: Browser,
    limit: CpuLimit,
}

#[tokio::test(flavor = "multi_thread")]
async fn input_beyond_a_limit_is_rejected_and_the_server_stays_up() -> Result<()> {
    let mut server = Server::start_with(&[
        "--shards=1",
        "--http=127.0.0.1:0",
        "--memory=1GiB",
        "--max-upload-size=1MiB",
        "--timezone=Asia/Shanghai",
    ])?;
    let file = server.file("m.csv", "id,n,at\na,1,2027-03-05T06:30:00Z\n")?;
    let table = ["--table=m", "--kind=attributes", "--id=id", "--keep-ids"];
    let load = [&["load", &file, "--create"], &table[..]].concat();
    server.client().ask(&load)?;
    let limit = CpuLimit::new(server.process(), CPU_TIME_MAX);
    let browser = Browser::of(server.process())?;
    let caller = &mut Caller { browser, limit };
    caller.browser.call(APPLY, files(DOCUMENTS)).await?;
    server.client().ask(&["tag", "run"])?;

    requests(caller).await?;
    segments(&server, caller).await?;
    sql(caller).await?;
    documents(caller).await?;
    templates(caller).await?;
    uploads(&Files::new(server.client().endpoint(), None)?, limit).await?;

    server.process().check_running()?;
    let counted = caller.browser.call(COUNT, json!({"expr": "n = 1"})).await?;
    assert_eq!(counted["count"], "1");
    let doubled = nested("(SELECT x * 2 AS x FROM ", "(SELECT n AS x FROM m)", ")", 3);
    let doubled = query(caller, &format!("SELECT x FROM {doubled}")).await?;
    assert!(doubled.contains(r#""text":"8""#), "{doubled}");
    let shown = message("{{ at | datetime }} {{ at[11:16] }} {{ (n * 1000) | money }}");
    let shown = caller.browser.call(PREVIEW, shown).await?;
    assert_eq!(shown["content"]["text"], "2027-03-05 14:30 14:30 1,000.00");
    Ok(())
}

fn nested(open: &str, inner: &str, close: &str, levels: usize) -> String {
    format!("{}{inner}{}", open.repeat(levels), close.repeat(levels))
}

fn numbered(count: usize, part: impl Fn(usize) -> String) -> String {
    (0..count).map(part).collect()
}

fn files(text: &str) -> Value {
    json!({"files": [{"name": "a.yaml", "text": text}]})
}

fn message(text: &str) -> Value {
    let delivery = json!({"audience": "TRUE", "channel": "sandbox", "content": {"text": text}});
    json!({"json": delivery.to_string()})
}

/// The body of the response to a call that must end within the CPU limit.
async fn send(caller: &mut Caller, path: &str, kind: &str, body: Vec<u8>) -> Result<String> {
    let request = caller.browser.post_request(path, kind).body(body);
    let reply = caller.limit.run(caller.browser.send(request)).await??;
    Ok(reply.text())
}

async fn rejects(caller: &mut Caller, path: &str, body: &Value, expected: &str) -> Result<()> {
    let request = caller.browser.json_request(path, body);
    let reply = caller.limit.run(caller.browser.send(request)).await;
    let reply = reply.flatten().context(expected.to_owned())?;
    reply.fails(400, expected)
}

async fn query(caller: &mut Caller, sql: &str) -> Result<String> {
    let request = json!({"sql": sql, "asText": true}).to_string();
    let body = framed(request.as_bytes());
    send(caller, QUERY, "application/connect+json", body).await
}

async fn requests(caller: &mut Caller) -> Result<()> {
    let many = PlanRequest {
        files: vec![SourceFile::default(); 1_000_001],
        ..PlanRequest::default()
    };
    let many_in_json = format!(r#"{{"files": [{}{{}}]}}"#, "{},".repeat(1_000_000));
    let mut gzip = GzEncoder::new(Vec::new(), Compression::fast());
    gzip.write_all(&vec![b' '; (4 << 20) + 1])?;
    let (json, proto) = ("application/json", "application/proto");
    for (path, kind, body, expected) in [
        (PLAN, proto, many.encode_to_vec(), "at most 1000000 values"),
        (PLAN, json, many_in_json.into(), "at most 1000000 values"),
        (PLAN, json, vec![b'['; 100_000], "200 levels"),
        (PLAN, json, vec![b' '; (16 << 20) + 1], "16777216"),
        (COUNT, proto, vec![0; (1 << 20) + 1], "1048576"),
        ("/v1/batch", json, gzip.finish()?, "4194304"),
        (
            "/callbacks/sandbox",
            json,
            vec![0; (1 << 20) + 1],
            "1048576",
        ),
    ] {
        let reply = send(caller, path, kind, body).await.context(expected)?;
        ensure!(reply.contains(expected), "{path}: {reply}");
    }
    Ok(())
}

async fn segments(server: &Server, caller: &mut Caller) -> Result<()> {
    let long = format!(
        "segment: long\nexpr: n > 0 OR 'b' = '{}'",
        "a".repeat(200_000)
    );
    caller.browser.call(APPLY, files(&long)).await?;
    server.client().ask(&["count", "TRUE", "--linearizable"])?;
    let uses = numbered(30, |n| format!("segment('long') AND n = {n} OR "));
    for (expr, expected) in [
        (" ".repeat(256 << 10) + "TRUE", "262144"),
        (
            format!("n IN ({}0)", numbered(10_000, |n| format!("{n},"))),
            "10000",
        ),
        (format!("n{} > 0", "+1".repeat(60_000)), "64 levels"),
        (uses + "FALSE", "4194304 bytes of strings"),
        (
            format!("'a' LIKE '%{}'", "_".repeat(60_000)),
            "at most 1024 bytes",
        ),
    ] {
        rejects(caller, COUNT, &json!({"expr": expr}), expected).await?;
    }
    for (count, link, expected) in [
        (30, "segment('s{}') OR NOT segment('s{}')", "10000 nodes"),
        (100, "segment('s{}')", "64 levels"),
    ] {
        let link = |n: usize| link.replace("{}", &n.to_string());
        let links = numbered(count, |n| {
            format!("---\nsegment: s{}\nexpr: {}\n", n + 1, link(n))
        });
        let all = files(&format!("segment: s0\nexpr: n = 1\n{links}"));
        rejects(caller, APPLY, &all, expected).await?;
    }
    Ok(())
}

async fn sql(caller: &mut Caller) -> Result<()> {
    let arrays = nested("(SELECT array(n) AS n FROM ", "m", ") t", 28);
    let stars = nested("(SELECT *, * FROM ", "(SELECT 1)", ")", 2);
    let stars = stars.replace("*, *", &["*"; 50].join(", "));
    for (rest, expected) in [
        (" ".repeat(256 << 10), "the maximum is 262144"),
        ("1, ".repeat(5_000), "the maximum is 10000"),
        (nested("(", "1", ")", 65), "64 levels"),
        (format!("1{}", " UNION SELECT 1".repeat(65)), "64 levels"),
        (format!("1{}", "+1".repeat(4_000)), "256 levels"),
        ("INTERVAL ".repeat(4_000) + "'1'", "256 levels"),
        ("INTERVAL ".repeat(250) + "'1'", "invalid_argument"),
        (
            format!("cast(NULL AS int{})", "[]".repeat(4_000)),
            "16 levels",
        ),
        (format!("n FROM {arrays}"), "12 levels"),
        (format!("1 FROM m{}", ", m".repeat(100)), "100 tables"),
        (
            nested("coalesce(", "n", ", 1)", 40) + " FROM m",
            "200000 parts",
        ),
        (nested("cast(", "1", " AS)", 30), "too many steps"),
        (format!("1 FROM {stars}"), "invalid_argument"),
    ] {
        let reply = query(caller, &format!("SELECT {rest}")).await;
        let reply = reply.context(expected)?;
        ensure!(reply.contains(expected), "{expected}: {reply}");
    }
    Ok(())
}

async fn documents(caller: &mut Caller) -> Result<()> {
    let pattern = |text: &str| format!("identifier: a\nblocked_patterns: ['{text}']");
    for (text, expected) in [
        (" ".repeat((4 << 20) + 1), "4194304 bytes"),
        ("---\n".repeat(10_001), "at most 10000 documents"),
        (
            format!("tag: [{}]", "1,".repeat(50_000)),
            "at most 50000 values",
        ),
        (format!("tag: {}", nested("[", "1", "]", 13)), "12 levels"),
        ("a: &a [1]\nb: *a".to_owned(), "aliases are not supported"),
        (pattern(&r"\pL".repeat(100_000)), "at most 16384 bytes"),
        (pattern("(a{1000}){1000}"), "size limit"),
        (
            format!("tag: a\nschedule: {}", "1,".repeat(600)),
            "at most 1024 bytes",
        ),
    ] {
        rejects(caller, PLAN, &files(&text), expected).await?;
    }
    Ok(())
}

async fn templates(caller: &mut Caller) -> Result<()> {
    let branches = format!("{{% if n %}}{}", "{% elif n %}".repeat(501));
    let doubled = format!("{{% set a = 1 %}}{}", "{% set a = [a, a] %}".repeat(60));
    let unreached = "{% if n > 1 %}{{ n | currency }}{% endif %}";
    for (text, expected) in [
        ("a".repeat(256 << 10), "256 KiB"),
        ("{{ 1 }}".repeat(4_000), "at most 10000"),
        (
            format!("{{{{ 1{} }}}}", "+1".repeat(60_000)),
            "at most 256 operators",
        ),
        (nested("{% if n %}", "a", "{% endif %}", 33), "32 levels"),
        (branches, "at most 500"),
        (doubled, "out of fuel"),
        ("{{ 2 in [1] * 99999999 }}".to_owned(), "invalid operation"),
        (unreached.to_owned(), "unknown filter `currency`"),
    ] {
        rejects(caller, PREVIEW, &message(&text), expected).await?;
    }
    for step in [
        json!({"send": {"channel": "sandbox", "content": {"text": unreached}}}),
        json!({"task": {"assignee": "n", "reason": "Call", "text": unreached}}),
    ] {
        let campaign = json!({
            "campaign": "a", "audience": "TRUE", "start": {"once": true}, "steps": [step],
        });
        let (json, expected) = (campaign.to_string(), "unknown filter `currency`");
        rejects(caller, APPLY, &files(&json), expected).await?;
        rejects(caller, SAVE_CAMPAIGN, &json!({"json": json}), expected).await?;
    }
    Ok(())
}

async fn uploads(files: &Files, limit: CpuLimit) -> Result<()> {
    let mut member = GzEncoder::new(Vec::new(), Compression::best());
    member.write_all(&b"1\n".repeat(500_000))?;
    // 84 million rows.
    let gzip = member.finish()?.repeat(168);
    // A schema of 100,000 groups inside each other, as a Thrift list.
    let groups = b"\x35\0\x18\x01g\x15\x02\0".repeat(100_000);
    let footer = [b"\x15\x02\x19\xfc\xa0\x8d\x06", &groups[..], b"\0"].concat();
    let length = u32::try_from(footer.len())?.to_le_bytes();
    let parquet = [b"PAR1", &footer[..], &length, b"PAR1"].concat();
    let wide = numbered(10_001, |n| format!("c{n},")) + "\n" + &"1,".repeat(10_001);
    for (name, bytes, expected) in [
        ("a.csv.gz", gzip, "expands to more than 4,194,304 bytes"),
        ("a.parquet", parquet, "deeper than 64 levels"),
        ("a.csv", wide.into(), "10,000"),
    ] {
        let id = files.stage(name, &bytes).await?;
        let previewed = limit.run(files.preview(&id, None, None));
        let (_, message) = rejection(previewed.await.context(name)?);
        ensure!(message.contains(expected), "{message}");
    }
    Ok(())
}
