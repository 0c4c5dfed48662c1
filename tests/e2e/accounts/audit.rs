//! Listing and verifying the audit log of a server.

use std::fs;

use anyhow::{Context, Result};
use serde_json::Value;
use tagma_store::{ObjectKind, decode_single, encode_single};
use tagma_tests::harness::files_below;

use super::shell::{Shell, column, start, text};

#[test]
fn the_log_is_durable_can_be_filtered_and_shows_tampering() -> Result<()> {
    let (mut server, password) = start(&[])?;
    let admin = Shell::new(server.client().endpoint())?.logged_in("admin", &password)?;
    let (_, secret) = admin.create_token("review --role auditor")?;
    let auditor = admin.with_token(&secret)?;
    auditor.fails("user list", "permission_denied")?;
    auditor.fails("login mistyped-secret --password-stdin", "unauthenticated")?;
    admin.ok("user create ann --role staff --password-stdin")?;
    // The change was acknowledged, so its records survive `kill -9`.
    server.relaunch(None)?;
    filter_and_page(&auditor)?;

    let head = text(&auditor.ok("audit verify")?["heads"][0])?;
    auditor.ok(&format!("audit verify --expect {head}"))?;
    let unknown = format!("coordinator-1:1:{}", "0".repeat(64));
    auditor.fails(&format!("audit verify --expect {unknown}"), "record 1 ")?;

    let store = server.data().join("objects");
    let objects = files_below(&store.join("audit"))?;
    let path = objects.first().context("no audit object")?;
    let key = path.strip_prefix(&store)?.to_string_lossy();
    let original = fs::read(path)?;
    let (nonce, content) = decode_single(ObjectKind::Audit, original.clone().into(), &key)?;
    let forged = String::from_utf8(content.to_vec())?.replacen("admin", "other", 1);
    fs::write(
        path,
        encode_single(ObjectKind::Audit, nonce, forged.as_bytes()),
    )?;
    let output = auditor.run("audit verify", "")?;
    assert_eq!(output.status.code(), Some(1));
    let report: Value = serde_json::from_slice(&output.stdout)?;
    assert_eq!(column(&report["problems"], "object")?, [&*key]);
    assert_eq!(auditor.ok("audit list")?["skipped_objects"][0], *key);
    fs::remove_file(path)?;
    auditor.fails("audit verify", "the object is missing")?;
    fs::write(path, original)?;
    auditor.ok("audit verify").map(drop)
}

fn filter_and_page(auditor: &Shell) -> Result<()> {
    let list = |flags: &str| auditor.ok(&format!("audit list {flags}"));
    let created = &list("--actor admin --action createuser --since 1h")?["records"];
    assert_eq!(column(created, "outcome")?, ["ok", "started"]);
    assert_eq!(created[0]["request_id"], created[1]["request_id"]);
    assert_eq!(created[0]["address"], "127.0.0.1");
    let details = &created[0]["details"];
    assert!(
        details["user"] == "ann" && details["role"] == "staff",
        "{details}"
    );
    assert_eq!(
        column(&list("--category denied")?["records"], "actor")?,
        ["token:review"]
    );
    assert_eq!(
        list("--actor system:bootstrap")?["records"][0]["details"]["user"],
        "admin"
    );
    assert!(column(&list("--until 2020-01-01")?["records"], "actor")?.is_empty());

    let logins = list("--category login --actor admin")?;
    assert_eq!(column(&logins["records"], "outcome")?, ["ok"]);
    let newest = list("--category login --limit 1")?;
    assert_eq!(column(&newest["records"], "outcome")?, ["unauthenticated"]);
    assert_eq!(newest["records"][0]["details"]["user"], "(unknown)");
    let token = text(&newest["next_page_token"])?;
    let older = list(&format!("--category login --limit 1 --page-token {token}"))?;
    assert_eq!(column(&older["records"], "outcome")?, ["ok"]);
    assert_eq!(older["records"][0]["details"]["user"], "admin");
    Ok(())
}
