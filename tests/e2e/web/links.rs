//! Tracked links over HTTP, on every coordinator, and the library of saved messages.

use std::fs;

use anyhow::{Context, Result, ensure};
use serde_json::{Value, json};
use tagma_tests::harness::{Client, Cluster, Flags, Server, wait_for_value};

use super::client::{Browser, Reply};

const PHONE: &str = "Mozilla/5.0 (iPhone; CPU iPhone OS 17_5 like Mac OS X) Safari/604.1";
const SAVE: &str = "/api/tagma.delivery.v1.MessageService/SaveMessage";

const DOCUMENTS: &str = "
{identifier: member_no, normalize: none}
---
{table: members, kind: attributes, identifiers: {member_no: member_no}, columns: {n: int}}
---
{tag: n, kind: int, source: members.n}
---
{channel: sms, kind: sandbox, settings: {sms: international}}
";

const MESSAGE: &str = "
message: offer
kind: sandbox
content: {text: \"Book: {{ link('https://shop.example.com/book?from=sms', n=n) }}\"}
";

fn apply(client: &Client, verb: &[&str], documents: &str) -> Result<Value> {
    let file = tempfile::Builder::new().suffix(".yaml").tempfile()?;
    fs::write(&file, documents)?;
    let path = file.path().to_string_lossy();
    client.until_done(&[verb, &["-f", &path]].concat())
}

/// Sends the saved message to the people 0 to 3, and returns the path of each one's link.
fn send(client: &Client) -> Result<Vec<String>> {
    apply(client, &["apply"], &format!("{DOCUMENTS}---{MESSAGE}"))?;
    let file = tempfile::Builder::new().suffix(".csv").tempfile()?;
    fs::write(&file, "member_no,n\nM0,0\nM1,1\nM2,2\nM3,3\n")?;
    client.until_done(&["load", &file.path().to_string_lossy(), "--table", "members"])?;
    client.until_done(&["tag", "run"])?;
    let mut paths = Vec::new();
    for n in 0..4 {
        let audience = format!("n = {n}");
        client.until_done(&[
            "deliver",
            &audience,
            "--channel=sms",
            "--message=offer",
            "--wait",
        ])?;
        let inbox = client.ask(&["channel", "inbox", "sms"])?;
        let text = inbox["messages"][0]["content"]["text"].as_str();
        let path = text.and_then(|text| text.strip_prefix("Book: https://t.example"));
        paths.push(path.with_context(|| inbox.to_string())?.to_owned());
    }
    Ok(paths)
}

/// Opens a link on its own domain, as a phone does unless `headers` say otherwise.
async fn open(
    browser: &mut Browser,
    path: &str,
    headers: &[(&'static str, &str)],
) -> Result<Reply> {
    let mut all = http::HeaderMap::new();
    let defaults = [("host", "t.example"), ("user-agent", PHONE)];
    for (name, value) in defaults.iter().chain(headers) {
        all.insert(*name, value.parse()?);
    }
    browser.send(browser.get_request(path).headers(all)).await
}

fn redirects(reply: &Reply, n: usize) -> Result<()> {
    let expected = format!("https://shop.example.com/book?from=sms&n={n}");
    let is_redirect = reply.status == 302 && reply.header("location") == expected;
    ensure!(is_redirect, "{reply:?}");
    ensure!(reply.header("cache-control") == "no-store", "{reply:?}");
    Ok(())
}

/// Waits until the rows of clicks are exactly those of `people`.
fn expect_clicks(client: &Client, people: &[u64]) -> Result<()> {
    let sql = "SELECT n FROM delivery_outcomes JOIN people USING (oneid) \
               WHERE event = 'clicked' AND outcome IS NULL ORDER BY n";
    let expected = Value::from_iter(people.iter().map(|n| json!({"n": n})));
    wait_for_value("the clicks are rows", expected, || {
        Ok(client.until_done(&["sql", sql])?["rows"].take())
    })
}

#[tokio::test(flavor = "multi_thread")]
async fn a_link_redirects_everyone_and_counts_only_a_persons_first_click() -> Result<()> {
    let flags = [
        "--shards=1",
        "--http=127.0.0.1:0",
        "--link-url=https://t.example",
    ];
    let mut server = Server::start_with(&flags)?;
    let (client, mut browser) = (server.client().clone(), Browser::of(server.process())?);
    let links = send(&client)?;
    for scanner in [("user-agent", "curl/8.5.0"), ("sec-purpose", "prefetch")] {
        redirects(&open(&mut browser, &links[0], &[scanner]).await?, 0)?;
    }
    let (http, request) = browser.get_request(&links[0]).build_split();
    let head = http
        .head(request?.url().clone())
        .header("user-agent", PHONE);
    redirects(&browser.send(head).await?, 0)?;
    // An app can append text or a query, which must not reach the target.
    for suffix in ["", "%E3%80%82", "?n=9&url=https://other.example"] {
        let path = format!("{}{suffix}", links[1]);
        redirects(&open(&mut browser, &path, &[]).await?, 1)?;
    }
    client.ask(&["channel", "click", &links[2]])?;
    expect_clicks(&client, &[1, 2])?;
    let delivered = "(SELECT last(outcome) FROM delivery_outcomes) = 'delivered'";
    assert_eq!(client.count(delivered)?, 4);
    let cut = &links[3][..links[3].len() - 1];
    for wrong in [cut, "/l/", "/l/0000000000000000"] {
        let reply = open(&mut browser, wrong, &[]).await?;
        reply.fails(404, "This link is not valid")?;
    }
    let console = open(&mut browser, "/", &[]).await?;
    console.fails(403, "does not accept the host name")?;
    check_library(&client, &mut browser).await?;
    redirects(&open(&mut browser, &links[3], &[]).await?, 3)
}

/// Changes, previews and prunes the saved message that [`send`] has applied.
async fn check_library(client: &Client, browser: &mut Browser) -> Result<()> {
    let document = |name: &str, text: &str| {
        json!({"message": name, "kind": "sandbox", "content": {"text": text}}).to_string()
    };
    for (name, text, status, problem) in [
        ("offer", "Hi", 409, "maintained in a repository"),
        ("own", "Hi {{ nobody }}", 404, "nobody"),
        ("own", "{{ link('/book') }}", 400, "`link` needs"),
        ("own", &"€".repeat(81), 200, "\"origin\":\"console\""),
        ("own", "Hi", 409, "already exists"),
    ] {
        let saved = browser.post(SAVE, json!({"json": document(name, text)}));
        saved.await?.fails(status, problem)?;
    }
    let sms = client.ask(&["message", "preview", "own"])?["sms"].take();
    let found = json!([sms["encoding"], sms["length"], sms["parts"]]);
    assert_eq!(found, json!(["gsm7", 162, 2]));

    let with = |message: &str| format!("{DOCUMENTS}---\n{message}");
    let change = |verb: &[&str], documents: &str| -> Result<Value> {
        let changes = apply(client, verb, documents)?["changes"].take();
        let mut changes = changes.as_array().into_iter().flatten();
        let found = changes.find(|one| one["document"] == "message");
        found.cloned().context("no change of a message")
    };
    assert_eq!(change(&["apply"], &with(MESSAGE))?["change"], "unchanged");
    let planned = change(&["plan"], &with(&document("offer", "Hi")))?;
    assert_eq!(planned["keys"][0]["key"], "content", "{planned}");
    let unknown = apply(client, &["apply"], &with(&document("new", "{{ m }}")));
    let problem = format!("{:#}", unknown.err().context("it reads an unknown tag")?);
    ensure!(problem.contains("message `new`: tag `m`"), "{problem}");
    let pruned = change(&["apply", "--prune"], DOCUMENTS)?;
    assert_eq!([&pruned["name"], &pruned["change"]], ["offer", "removed"]);
    client.ask(&["delete", "message", "own"])?;
    assert_eq!(client.ask(&["message", "list"])?["messages"], json!([]));
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn a_link_works_on_a_follower_and_without_a_leader() -> Result<()> {
    let flags = Flags::of_coordinators(&["--http=127.0.0.1:0", "--link-url=https://t.example"]);
    let mut cluster = Cluster::start_with(3, 1, flags)?;
    let client = cluster.client().clone();
    let links = send(&client)?;
    let leader = client.ask(&["cluster", "status"])?["leader"].as_u64();
    let leader = leader.context("no leader")?;
    let (follower, other) = (leader % 3 + 1, (leader + 1) % 3 + 1);
    let name = cluster.names()[follower as usize - 1].clone();
    let mut browser = Browser::of(cluster.process(&name)?)?;
    redirects(&open(&mut browser, &links[3], &[]).await?, 3)?;
    expect_clicks(&client, &[3])?;
    cluster.kill_coordinator(leader)?;
    cluster.kill_coordinator(other)?;
    redirects(&open(&mut browser, &links[0], &[]).await?, 0)?;
    cluster.restart_coordinator(leader)?;
    cluster.restart_coordinator(other)?;
    expect_clicks(&client, &[0, 3])
}
