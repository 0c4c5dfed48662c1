//! The console's files, and the checks against other web sites.

use std::io::Read;

use anyhow::{Context, Result, ensure};
use flate2::read::GzDecoder;
use serde_json::json;
use tagma_tests::harness::Server;

use super::client::{Browser, COUNT};

#[tokio::test(flavor = "multi_thread")]
async fn the_console_is_served_to_its_own_origin_only() -> Result<()> {
    let flags = ["--shards=1", "--http=127.0.0.1:0", "--http-hosts=crm.test"];
    let mut server = Server::start_with(&flags)?;
    let browser = &mut Browser::of(server.process())?;
    let session = json!({"authentication": false, "oidc": false, "signedIn": false, "actor": ""});
    assert_eq!(browser.get("/auth/session").await?.json()?, session);
    hosts_and_origins(browser).await?;
    files(browser).await
}

async fn hosts_and_origins(browser: &mut Browser) -> Result<()> {
    let own = browser.url.clone();
    for (name, value, status) in [
        ("host", "localhost:1", 200),
        ("host", "[::1]", 200),
        ("host", "CRM.test:7780", 200),
        ("host", "other.test", 403),
        ("host", "localhost.other.test", 403),
        ("origin", own.as_str(), 200),
        ("origin", "http://127.0.0.1:1", 403),
        ("origin", "null", 403),
        ("sec-fetch-site", "same-origin", 200),
        ("sec-fetch-site", "same-site", 403),
        ("sec-fetch-site", "cross-site", 403),
    ] {
        let request = browser.json_request(COUNT, &json!({"expr": "TRUE"}));
        let reply = browser.send(request.header(name, value)).await?;
        assert_eq!(reply.status, status, "{name}: {value}");
        assert_eq!(reply.header("access-control-allow-origin"), "");
    }
    let request = browser.get_request("/").header("host", "other.test");
    browser.send(request).await?.fails(403, "--http-hosts")
}

async fn files(browser: &mut Browser) -> Result<()> {
    let page = browser.get("/").await?;
    assert_eq!(page.header("content-type"), "text/html; charset=utf-8");
    assert_eq!(page.header("cache-control"), "no-cache");
    assert_eq!(page.header("x-content-type-options"), "nosniff");
    let policy = page.header("content-security-policy");
    ensure!(policy.starts_with("default-src 'self';") && policy.ends_with("ancestors 'none'"));
    assert_eq!(browser.get("/tags/a.b").await?.body, page.body);

    let text = page.text();
    let mut paths = text.split('"').filter(|part| part.starts_with("/assets/"));
    let script = paths.rfind(|path| path.ends_with(".js"));
    let script = script.context("the page has no script")?;
    let plain = browser.get(script).await?;
    ensure!(plain.header("content-type").starts_with("text/javascript"));
    ensure!(plain.header("cache-control").ends_with("immutable"));
    let styles = text.split('"').find(|part| part.ends_with(".css"));
    let styles = styles.context("the page has no styles")?;
    let request = browser.get_request(styles);
    let gzipped = browser
        .send(request.header("accept-encoding", "br, gzip"))
        .await?;
    assert_eq!(gzipped.header("content-encoding"), "gzip");
    let mut unpacked = Vec::new();
    GzDecoder::new(&gzipped.body[..]).read_to_end(&mut unpacked)?;
    assert!(unpacked == browser.get(styles).await?.body);

    let stale = script.replacen("/assets/", "/assets/0", 1);
    let missing = browser.get(&stale).await?;
    assert_eq!(missing.header("cache-control"), "no-store");
    missing.fails(404, "reload the page")
}
