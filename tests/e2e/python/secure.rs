//! The Python package against a server with TLS and authentication.

use std::fs;

use anyhow::{Context, Result};
use tagma_tests::harness::{Authority, Client, Server};

use super::environment::{NEEDS, Python};

const SCRIPT: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/e2e/python/secure.py");

const TABLE: &str = "
identifier: member_no
normalize: none
priority: 1
---
table: visits
kind: attributes
identifiers: {member_no: who}
columns: {page: text}
";

#[test]
fn python_connects_with_tls_and_a_token_and_explains_each_failure() -> Result<()> {
    let python = or_skip!(Python::prepare()?, NEEDS);
    let directory = tempfile::tempdir()?;
    let path = |name: &str| directory.path().join(name).to_string_lossy().into_owned();
    let ca = Authority::new(directory.path(), "ca")?;
    Authority::new(directory.path(), "other")?;
    ca.issue_expired("expired")?;
    ca.issue_for("elsewhere", &["tagma.test"])?;
    fs::write(path("admin.token"), "0123456789abcdef".repeat(3))?;
    fs::write(path("table.yaml"), TABLE)?;
    let mut flags = ca.issue("server")?.client_port_flags();
    flags.push(format!("--admin-token-file={}", path("admin.token")));
    flags.push("--auth".to_owned());
    let server = Server::launch_with(&Vec::from_iter(flags.iter().map(String::as_str)), None)?;
    let url = server.client().endpoint().replace("http://", "https://");
    let admin = |command: &[&str]| {
        let (ca, token) = (path("ca.crt"), path("admin.token"));
        let flags = ["--ca-cert", &ca, "--token-file", &token];
        Client::new(&url).until_done(&[command, &flags].concat())
    };
    admin(&["apply", "-f", &path("table.yaml")])?;
    let created = admin(&["token", "create", "audit", "--role", "auditor"])?;
    let token = created["secret"].as_str().context("no token")?;
    fs::write(path("auditor.token"), token)?;
    let python = python.with_tagma(directory.path())?;
    python.run(&[SCRIPT, &url, &path("")])?;
    Ok(())
}
