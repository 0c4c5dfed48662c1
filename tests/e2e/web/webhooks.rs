//! Webhook connectors: an unreliable shop, its export, bad and recent requests, and a real Gitea.

use std::{
    fs,
    os::unix::{
        fs::{MetadataExt, PermissionsExt},
        process::CommandExt,
    },
    path::Path,
    process::{Child, Command, Stdio},
    time::{Duration, Instant},
};

use anyhow::{Context, Result, ensure};
use base64::{Engine, engine::general_purpose::STANDARD};
use futures::{StreamExt, stream::FuturesUnordered};
use reqwest::RequestBuilder;
use ring::hmac;
use serde_json::{Value, json};
use tagma_tests::harness::{
    Client, Cluster, Flags, PATIENCE, Server, free_address, wait_for_value, wait_until,
};

use super::client::Browser;
use crate::conda::find_or_install;

const CONNECTORS: &str = "/api/tagma.ingest.v1.ConnectorService";
const SECRET: &str = "the secret of the shop";
const EXPORTS: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../docs/examples/presets");
const ORDERS: u64 = 60;
const NOBODY: u32 = 65_534;

/// A topic and a body.
type Delivery = (&'static str, String);

/// Saves the connector `shop`, whose table is `orders`.
async fn save(browser: &mut Browser, settings: Value) -> Result<()> {
    let document = json!({"connector": "shop", "table": "orders", "webhook": settings});
    let request = json!({"json": document.to_string(), "secrets": {"secret": SECRET}});
    browser
        .call(&format!("{CONNECTORS}/SaveConnector"), request)
        .await?;
    Ok(())
}

async fn apply(browser: &mut Browser, yaml: &Value) -> Result<()> {
    let request = json!({"files": [{"name": "shop.yaml", "text": yaml}]});
    browser
        .call("/api/tagma.catalog.v1.CatalogService/Apply", request)
        .await?;
    Ok(())
}

async fn declare_proposed_tables(browser: &mut Browser) -> Result<()> {
    let path = format!("{CONNECTORS}/ProposeConnectorMapping");
    let proposal = browser.call(&path, json!({"name": "shop"})).await?;
    apply(browser, &proposal["tablesYaml"]).await
}

async fn recent(browser: &mut Browser) -> Result<Value> {
    let path = format!("{CONNECTORS}/ListConnectorRequests");
    browser.call(&path, json!({"name": "shop"})).await
}

/// A request as both shops would sign it.
fn signed(browser: &Browser, secret: &str, topic: &str, body: &str) -> RequestBuilder {
    let key = hmac::Key::new(hmac::HMAC_SHA256, secret.as_bytes());
    let signature = STANDARD.encode(hmac::sign(&key, body.as_bytes()));
    browser
        .post_request("/callbacks/connectors/shop", "application/json")
        .header("X-Shopify-Topic", topic)
        .header("X-Shopify-Hmac-Sha256", &signature)
        .header("X-WC-Webhook-Topic", topic)
        .header("X-WC-Webhook-Signature", &signature)
        .body(body.to_owned())
}

fn select(client: &Client, sql: &str) -> Result<Value> {
    let index = client.until_done(&["count", "TRUE", "--linearizable"])?["index"].to_string();
    Ok(client.until_done(&["sql", sql, "--at", &index])?["rows"].take())
}

/// The lines of a version: each version removes one.
fn skus(version: u64) -> impl Iterator<Item = String> {
    (version..4).map(|line| format!("sku{line}"))
}

fn last_version(order: u64) -> u64 {
    order % 4
}

fn is_deleted(order: u64) -> bool {
    order.is_multiple_of(5)
}

/// The requests of a Shopify shop. Some early versions are lost, some requests are repeated, and
/// all are shuffled.
fn deliveries() -> Vec<Delivery> {
    let mut all = Vec::new();
    for order in 1..=ORDERS {
        let last = last_version(order);
        for version in (0..=last).filter(|own| *own == last || !(order + own).is_multiple_of(3)) {
            // Each version names another customer, or none.
            let email = (version != 2).then(|| format!("c{}@example.com", (order + version) % 9));
            let body = json!({
                "id": order, "email": email, "financial_status": format!("v{version}"),
                "created_at": "2026-01-01T08:00:00-05:00",
                "updated_at": format!("2026-01-02T08:00:0{version}-05:00"),
                "line_items": Vec::from_iter(skus(version).map(|sku| json!({"sku": sku}))),
            });
            all.push(("orders/updated", body.to_string()));
        }
        if is_deleted(order) {
            all.push(("orders/delete", json!({"id": order}).to_string()));
        }
    }
    let repeated = Vec::from_iter(all.iter().step_by(3).cloned());
    let mut numbered = Vec::from_iter((1_u64..).zip(all.into_iter().chain(repeated)));
    numbered.sort_by_key(|(number, _)| number.wrapping_mul(0x9e37_79b9_7f4a_7c15));
    numbered.into_iter().map(|(_, one)| one).collect()
}

/// Sends 16 requests at a time, and calls `interrupt` after a third of the responses. Returns the
/// requests that were not acknowledged.
async fn send(
    browser: &Browser,
    deliveries: Vec<Delivery>,
    mut interrupt: impl FnMut() -> Result<()>,
) -> Result<Vec<Delivery>> {
    let third = deliveries.len() / 3;
    let mut waiting = deliveries.into_iter().map(|one| async move {
        let response = signed(browser, SECRET, one.0, &one.1).send().await;
        (!response.is_ok_and(|response| response.status() == 200)).then_some(one)
    });
    let mut pending = FuturesUnordered::from_iter(waiting.by_ref().take(16));
    let mut failed = Vec::new();
    let mut responses = 0;
    while let Some(outcome) = pending.next().await {
        failed.extend(outcome);
        pending.extend(waiting.next());
        responses += 1;
        if responses == third {
            interrupt()?;
        }
    }
    Ok(failed)
}

async fn send_until_acknowledged(browser: &Browser, mut rest: Vec<Delivery>) -> Result<()> {
    let deadline = Instant::now() + PATIENCE;
    while !rest.is_empty() {
        ensure!(
            Instant::now() < deadline,
            "{} requests keep failing",
            rest.len()
        );
        rest = send(browser, rest, || Ok(())).await?;
    }
    Ok(())
}

fn check_equal_to_the_shop(client: &Client) -> Result<()> {
    let mut orders = Vec::new();
    let mut lines = Vec::new();
    for order in (1..=ORDERS).filter(|order| !is_deleted(*order)) {
        let version = last_version(order);
        orders.push(json!({"order_id": order, "status": format!("v{version}")}));
        lines.extend(skus(version).map(|sku| json!({"order_id": order, "sku": sku})));
    }
    let found = select(
        client,
        "SELECT order_id, status FROM orders ORDER BY order_id",
    )?;
    assert_eq!(found, json!(orders));
    let found = select(
        client,
        "SELECT order_id, sku FROM orders_lines ORDER BY order_id, sku",
    )?;
    assert_eq!(found, json!(lines));
    assert_eq!(
        client.until_done(&["connector", "show", "shop"])?["rejected"],
        0
    );
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn lost_repeated_and_reordered_requests_with_a_kill_give_the_shops_state() -> Result<()> {
    let http = format!("--http={}", free_address()?);
    let mut server = Server::start_with(&["--shards=2", &http])?;
    let mut browser = Browser::of(server.process())?;
    save(&mut browser, json!({"preset": "shopify"})).await?;
    declare_proposed_tables(&mut browser).await?;
    let rest = send(&browser, deliveries(), || server.process().kill()).await?;
    assert!(!rest.is_empty());
    server.restart()?;
    send_until_acknowledged(&browser, rest).await?;
    check_equal_to_the_shop(server.client())?;

    // Two changes within one second, of which the later arrives first.
    for (status, fraction) in [("paid", "877041743"), ("pending", "102030405")] {
        let order = json!({
            "id": 999, "financial_status": status,
            "created_at": "2026-01-01T08:00:00-05:00", "updated_at": "2026-01-01T08:00:00-05:00",
        });
        let request = signed(&browser, SECRET, "orders/updated", &order.to_string());
        let time = format!("2026-01-01T13:00:00.{fraction}Z");
        let request = request.header("X-Shopify-Triggered-At", time);
        assert_eq!(browser.send(request).await?.status, 200);
    }
    let sql = "SELECT status FROM orders WHERE order_id = 999";
    assert_eq!(select(server.client(), sql)?, json!([{"status": "paid"}]));
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn long_a_follower_accepts_requests_while_the_leader_is_killed() -> Result<()> {
    let flags = Flags::of_coordinators(&["--http=127.0.0.1:0"]);
    let mut cluster = Cluster::start_with(3, 1, flags)?;
    let leader = cluster.client().status()?["leader"]
        .as_u64()
        .context("no leader")?;
    let follower = leader % 3 + 1;
    let mut browser = Browser::of(cluster.process(&format!("c{follower}"))?)?;
    save(&mut browser, json!({"preset": "shopify"})).await?;
    declare_proposed_tables(&mut browser).await?;
    let rest = send(&browser, deliveries(), || cluster.kill_coordinator(leader)).await?;
    assert!(rest.is_empty(), "{rest:?}");
    check_equal_to_the_shop(&cluster.client_of(follower)?)
}

#[tokio::test(flavor = "multi_thread")]
async fn bad_requests_store_nothing_and_an_erasure_drops_the_recent_ones() -> Result<()> {
    let mut server = Server::start_with(&["--shards=1", "--http=127.0.0.1:0"])?;
    let mut browser = Browser::of(server.process())?;
    let client = server.client();
    save(&mut browser, json!({"preset": "woocommerce"})).await?;
    let ping = browser.post_request("/callbacks/connectors/shop", "text/plain");
    assert_eq!(browser.send(ping.body("webhook_id=3")).await?.status, 200);
    let order = json!({
        "id": 7, "date_created_gmt": "2026-01-01T08:00:00",
        "date_modified_gmt": "2026-01-01T08:00:00", "billing": {"email": "marker@example.com"},
    })
    .to_string();
    let request = |browser: &Browser| signed(browser, SECRET, "order.created", &order);

    // Without a table, the sender must retry, and the user can see what it sends.
    browser.send(request(&browser)).await?.fails(503, "retry")?;
    assert_eq!(recent(&mut browser).await?["requests"][0]["body"], order);
    declare_proposed_tables(&mut browser).await?;
    let large = format!(r#"{{"id": 7, "note": "{}"}}"#, "x".repeat(1 << 20));
    let deep = r#"{"id":"#.repeat(100_000);
    for (secret, body, status, expected) in [
        (
            "another secret",
            order.as_str(),
            400,
            "signature is missing or wrong",
        ),
        (SECRET, large.as_str(), 400, "larger than"),
        (SECRET, deep.as_str(), 400, "at most 32 levels"),
    ] {
        let bad = signed(&browser, secret, "order.created", body);
        browser.send(bad).await?.fails(status, expected)?;
    }
    client.ask(&["connector", "pause", "shop"])?;
    browser.send(request(&browser)).await?.fails(503, "retry")?;
    let shown = client.ask(&["connector", "resume", "shop"])?;
    assert!(shown["rows"] == 0 && shown["rejected"] == 0, "{shown}");
    assert_eq!(shown["refused"], 4);
    assert!(shown["warnings"].to_string().contains("refused"), "{shown}");

    browser
        .send(request(&browser))
        .await?
        .fails(200, r#""rows":1"#)?;
    assert_eq!(
        select(client, "SELECT order_id FROM orders")?,
        json!([{"order_id": 7}])
    );
    assert!(recent(&mut browser).await?.to_string().contains("marker"));
    client.ask(&["privacy", "erase", "email:marker@example.com", "--yes"])?;
    assert!(!recent(&mut browser).await?.to_string().contains("marker"));
    // The shop still has the erased person.
    assert_eq!(browser.send(request(&browser)).await?.status, 200);
    assert!(!recent(&mut browser).await?.to_string().contains("marker"));
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn a_decision_sees_an_acknowledged_order() -> Result<()> {
    let mut server = Server::start_with(&["--shards=1", "--http=127.0.0.1:0"])?;
    let mut browser = Browser::of(server.process())?;
    save(&mut browser, json!({"preset": "shopify"})).await?;
    declare_proposed_tables(&mut browser).await?;
    let slot = "{slot: s, offers: [{name: a, audience: '(SELECT count(*) FROM orders) > 0'}]}";
    apply(&mut browser, &json!(slot)).await?;
    let at = "2026-01-01T08:00:00Z";
    for id in 1..20 {
        let email = format!("c{id}@example.com");
        let order = json!({"id": id, "email": email, "created_at": at, "updated_at": at});
        let request = signed(&browser, SECRET, "orders/updated", &order.to_string());
        assert_eq!(browser.send(request).await?.status, 200);
        let request = json!({"person": format!("email:{email}"), "slots": ["s"]});
        let decided = browser.call("/api/tagma.slot.v1.SlotService/Decide", request);
        assert_eq!(decided.await?["decisions"][0]["offer"], "a");
    }
    Ok(())
}

fn net_sales(client: &Client) -> Result<Value> {
    let sql = "SELECT CAST(sum(net_amount) AS INT) AS net FROM purchase";
    Ok(select(client, sql)?[0]["net"].take())
}

#[tokio::test(flavor = "multi_thread")]
async fn a_shops_export_and_its_webhook_fill_one_table_with_sales_and_consent() -> Result<()> {
    let mut server = Server::start_with(&["--shards=1", "--http=127.0.0.1:0"])?;
    let mut browser = Browser::of(server.process())?;
    let client = server.client();
    // The purchase exists before the second shop is connected.
    let other = format!("{EXPORTS}/woocommerce.csv");
    client.ask(&["import", &other, "--preset=woocommerce", "--yes"])?;
    save(&mut browser, json!({"preset": "shopify"})).await?;
    declare_proposed_tables(&mut browser).await?;
    let time = "2026-03-09T10:00:00-05:00";
    let refund = |status: &str| {
        let one = json!({"kind": "refund", "status": status, "amount": "8", "processed_at": time});
        json!({"transactions": [one]})
    };
    for (id, is_test) in [(5_500_000_002_u64, false), (9, true)] {
        let order = json!({
            "id": id, "test": is_test, "financial_status": "partially_refunded",
            "total_price": "30.00", "current_total_price": "0.00", "email": "bob@example.com",
            "created_at": "2026-03-02T10:00:00-05:00", "updated_at": time,
            "buyer_accepts_marketing": true,
            "customer": {"email_marketing_consent": {"state": "unsubscribed"}},
            "refunds": [refund("success"), refund("failure"), refund("success")],
        });
        let request = signed(&browser, SECRET, "orders/updated", &order.to_string());
        assert_eq!(browser.send(request).await?.status, 200);
    }
    let export = format!("{EXPORTS}/shopify.csv");
    client.ask(&["import", &export, "--yes"])?;
    assert_eq!(net_sales(client)?, (44 - 10) + (50 - 5) + (30 - 16) + 10);
    apply(&mut browser, &json!("{channel: mail, kind: sandbox}")).await?;
    // Bob has unsubscribed since the export, and Cat has never agreed.
    let summary = client.run("deliver TRUE --channel mail --content text=hi --dry-run")?;
    assert_eq!(summary["recipients"], 1, "{summary}");

    // The next day, both exports come in one import, and an order has a further refund.
    let directory = tempfile::tempdir()?;
    let next = directory.path().join("next.csv").display().to_string();
    let text = fs::read_to_string(&export)?;
    fs::write(&next, text.replace(",5.00,", ",7.00,"))?;
    client.ask(&["import", &next, &other, "--yes"])?;
    assert_eq!(net_sales(client)?, (44 - 10) + (50 - 7) + (30 - 16) + 10);
    let older = directory.path().join("older.csv").display().to_string();
    fs::write(&older, &text)?;
    fs::File::open(&older)?.set_modified(std::time::UNIX_EPOCH)?;
    client.fails_with(&["import", &older, "--yes"], "is older than")?;
    fs::write(&next, text.replace("#1003", "#1001"))?;
    client.fails_with(&["import", &next, "--yes"], "must be adjacent")
}

#[test]
fn a_preset_file_declares_its_tables_and_a_failed_import_removes_them() -> Result<()> {
    let server = Server::start_with(&["--shards=1"])?;
    let client = server.client();
    let directory = tempfile::tempdir()?;
    let file = directory.path().join("own.yaml").display().to_string();
    let export = format!("{EXPORTS}/shopify.csv");
    let import = [
        "import",
        &export,
        "--preset",
        &file,
        "--table=sales",
        "--yes",
    ];
    let preset = include_str!("../../../crates/ingest/load/presets/shopify.yaml");
    fs::write(&file, preset.replace("order_id: Id", "order_id: Email"))?;
    client.fails_with(&import, "nothing was imported")?;
    fs::write(&file, preset)?;
    assert_eq!(client.ask(&import)?["tables"][0]["new"], true);
    assert_eq!(net_sales(client)?, 85);
    Ok(())
}

/// A Gitea server on loopback, with the user `ann`.
struct Gitea {
    process: Child,
    url: String,
    client: reqwest::Client,
}

impl Gitea {
    const PASSWORD: &str = "only-for-this-test-1";

    fn start(program: &Path, directory: &Path) -> Result<Self> {
        let port = free_address()?.port();
        let settings = format!(
            "[server]\nHTTP_ADDR = 127.0.0.1\nHTTP_PORT = {port}\nDISABLE_SSH = true\n\
             OFFLINE_MODE = true\n[database]\nDB_TYPE = sqlite3\n[security]\nINSTALL_LOCK = true\n\
             [webhook]\nALLOWED_HOST_LIST = loopback\n[cron.update_checker]\nENABLED = false\n"
        );
        let file = directory.join("app.ini");
        fs::write(&file, settings)?;
        // Gitea does not run as root, and another user may be unable to reach the build directory.
        let is_root = fs::metadata(&file)?.uid() == 0;
        let mut program = program.to_owned();
        if is_root && program.is_absolute() {
            fs::copy(&program, directory.join("gitea"))?;
            program = directory.join("gitea");
        }
        fs::set_permissions(directory, fs::Permissions::from_mode(0o777))?;
        fs::set_permissions(&file, fs::Permissions::from_mode(0o666))?;
        let command = |arguments: &str| {
            let mut command = Command::new(&program);
            command
                .env_clear()
                .envs(std::env::vars().filter(|(name, _)| name == "PATH"));
            command
                .env("HOME", directory)
                .env("GITEA_WORK_DIR", directory)
                .env("USER", "nobody");
            command
                .current_dir(directory)
                .arg("--config")
                .arg(&file)
                .args(arguments.split(' '));
            if is_root {
                command.uid(NOBODY).gid(NOBODY);
            }
            command
        };
        let user = format!(
            "admin user create --username ann --password {} --email ann@example.com \
             --must-change-password=false",
            Self::PASSWORD
        );
        for arguments in ["migrate", user.as_str()] {
            let output = command(arguments).output()?;
            ensure!(output.status.success(), "gitea {arguments}: {output:?}");
        }
        let gitea = Self {
            process: command("web").stdout(Stdio::null()).spawn()?,
            url: format!("http://127.0.0.1:{port}/api/v1"),
            client: crate::http_client::builder()
                .no_proxy()
                .timeout(Duration::from_secs(60))
                .build()?,
        };
        wait_until("Gitea listens", || {
            let connected = std::net::TcpStream::connect(("127.0.0.1", port));
            Ok(connected.map(drop).map_err(|error| error.to_string()))
        })?;
        Ok(gitea)
    }

    async fn call(&self, method: &str, path: &str, body: Value) -> Result<()> {
        let request = self
            .client
            .request(method.parse()?, format!("{}/{path}", self.url));
        let request = request.basic_auth("ann", Some(Self::PASSWORD));
        let request = request.header("content-type", "application/json");
        request
            .body(body.to_string())
            .send()
            .await?
            .error_for_status()?;
        Ok(())
    }
}

impl Drop for Gitea {
    fn drop(&mut self) {
        let _ended = self.process.kill().and_then(|()| self.process.wait());
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn long_the_issues_of_a_real_gitea_reach_a_table() -> Result<()> {
    let program = or_skip!(find_or_install("gitea", "gitea")?, "gitea or micromamba");
    let mut server = Server::start_with(&["--shards=1", "--http=127.0.0.1:0"])?;
    let mut browser = Browser::of(server.process())?;
    let settings = json!({
        "signature_header": "X-Gitea-Signature", "records": "issue",
        "event": "$.action", "delete_events": ["deleted"], "columns": {"login": "user.login"},
    });
    let tables = "identifier: login\n---\ntable: orders\nkind: keyed\nkey: [id]\n\
        key_scope: table\nversion: updated_at\nidentifiers: {login: login}\n\
        columns: {id: int, title: text, state: text, updated_at: timestamp}";
    apply(&mut browser, &json!(tables)).await?;
    save(&mut browser, settings).await?;
    let directory = tempfile::tempdir()?;
    let gitea = Gitea::start(&program, directory.path())?;
    gitea
        .call("POST", "user/repos", json!({"name": "shop"}))
        .await?;
    let url = format!("{}/callbacks/connectors/shop", browser.url);
    let hook = json!({
        "type": "gitea", "active": true, "events": ["issues"],
        "config": {"url": url, "content_type": "json", "secret": SECRET},
    });
    gitea.call("POST", "repos/ann/shop/hooks", hook).await?;
    let expect = |expected: Value| {
        wait_for_value("the table equals Gitea's issues", expected, || {
            select(
                server.client(),
                "SELECT title, state FROM orders ORDER BY id",
            )
        })
    };
    let issue = |title: &str, state: &str| json!({"title": title, "state": state});
    for title in ["退货", "b", "c"] {
        gitea
            .call("POST", "repos/ann/shop/issues", json!({"title": title}))
            .await?;
    }
    // Gitea's versions are whole seconds, so the next change must not overtake these.
    expect(json!([
        issue("退货", "open"),
        issue("b", "open"),
        issue("c", "open")
    ]))?;
    gitea
        .call(
            "PATCH",
            "repos/ann/shop/issues/1",
            json!({"state": "closed"}),
        )
        .await?;
    gitea
        .call("DELETE", "repos/ann/shop/issues/2", json!({}))
        .await?;
    expect(json!([issue("退货", "closed"), issue("c", "open")]))
}
