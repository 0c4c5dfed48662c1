//! Where the HTTP port listens, and that any coordinator of a cluster serves it.

use std::net::TcpListener;

use anyhow::{Result, ensure};
use serde_json::json;
use tagma_tests::harness::{Cluster, Server, wait_until};

use super::client::{Browser, COUNT};

#[test]
fn an_unusable_address_is_an_error_and_off_prints_no_address() -> Result<()> {
    let taken = TcpListener::bind("127.0.0.1:0")?;
    let taken_flag = format!("--http={}", taken.local_addr()?);
    for (flag, expected) in [
        (taken_flag.as_str(), "cannot listen on"),
        ("--http=0.0.0.0:0", "set --auth, or --insecure"),
        ("--http=7780", "expected IP:PORT"),
        ("--http-url=https://a.test/tagma", "without a path"),
        ("--oidc-client-id=tagma", "requires --oidc-issuer"),
    ] {
        let mut server = Server::launch_with(&[flag], None)?;
        ensure!(!server.process().wait()?.success(), "{flag}");
        let log = server.process().log();
        ensure!(log.contains(expected), "{flag}: {log}");
    }
    let mut server = Server::start_with(&["--shards=1", "--http=off"])?;
    wait_until("the server says that it is ready", || {
        let log = server.process().log();
        Ok(log.contains("ready: ").then_some(()).ok_or(log))
    })?;
    server.process().stop()?;
    ensure!(!server.process().log().contains("console: "));
    Ok(())
}

/// At most one of the coordinators gets the default port, and at most one leads.
#[tokio::test(flavor = "multi_thread")]
async fn each_coordinator_finds_a_port_and_forwards_writes_to_the_leader() -> Result<()> {
    let mut cluster = Cluster::start(3, 1)?;
    let mut urls = Vec::new();
    for (number, name) in cluster.names().iter().take(3).enumerate() {
        let mut browser = Browser::of(cluster.process(name)?)?;
        ensure!(!urls.contains(&browser.url), "{urls:?}");
        urls.push(browser.url.clone());
        let freeze = "/api/tagma.segment.v1.ListService/FreezeSegment";
        let list = format!("frozen{number}");
        let frozen = browser
            .call(freeze, json!({"name": list, "expr": "TRUE"}))
            .await?;
        let at = json!({"atLeast": frozen["logIndex"]});
        let count = json!({"expr": format!("list('{list}')"), "at": at});
        assert_eq!(browser.call(COUNT, count).await?["count"], "0");
    }
    Ok(())
}
