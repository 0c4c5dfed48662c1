//! One configured server from start to shutdown, and command lines that are rejected.

use std::fs;
use std::path::Path;
use std::process::Command;

use anyhow::{Context, Result, ensure};
use tagma_tests::harness::{binary, free_address, write_file};

use super::node::{Node, mount_key};

const TAGS: &str = "\
tag: visits
kind: int
schedule: '0 3 1 1 *'
sql: SELECT oneid, count(*) AS value FROM orders GROUP BY oneid
---
tag: broken
kind: int
sql: SELECT oneid, count(*) AS value FROM orders GROUP BY oneid
tests:
  - range: {min: 100}
";

#[test]
fn a_configured_server_reports_metrics_and_delays_its_shutdown() -> Result<()> {
    let temporary = tempfile::tempdir()?;
    let directory = temporary.path();
    let (key, config) = (mount_key(directory)?, directory.join("tagma.yaml"));
    let settings = "memory: 4GiB\nshards: 7\nkeep-history: 2d\nshutdown-delay: 1h";
    fs::write(&config, format!("key: {key}\n{settings}\n"))?;
    let variables = [
        ("TAGMA_CONFIG", &*config.to_string_lossy()),
        ("TAGMA_MEMORY", "512MiB"),
        ("TAGMA_SHARDS", "5"),
        ("TAGMA_SERVICE_PORT", "7700"),
    ];
    let data = directory.join("data");
    let mut server = Node::start("up --shards 2", free_address()?, &data, &variables)?;
    server.wait_for("/readyz", "200 ok")?;
    ensure!(!data.join("identity.key").exists());
    server.wait_for_metric("tagma_memory_budget_bytes", Some(f64::from(512 << 20)))?;
    server.wait_for_metric("tagma_shards", Some(2.0))?;

    if cfg!(target_os = "linux") {
        let environment = fs::read_to_string(format!("/proc/{}/environ", server.process.id()))?;
        ensure!(environment.contains("MIMALLOC_PURGE_DELAY=0"));
    }

    check_product_metrics(&server, directory)?;
    check_metrics_are_documented(&server)?;

    let pid = server.process.id().to_string();
    ensure!(Command::new("kill").arg(pid).status()?.success());
    server.wait_for("/readyz", "503 the server is stopping")?;
    server.wait_for_serving(false)?;
    ensure!(server.get("/healthz")? == "200 ok");
    ensure!(server.client().ask(&["count", "TRUE"])?["count"] == 2);
    // The second signal ends the delay.
    server.process.stop()
}

fn check_product_metrics(server: &Node, directory: &Path) -> Result<()> {
    let (client, rows) = (server.client(), directory.join("orders.csv"));
    let text = "customer,day\na,2024-01-01\na,2024-01-02\nb,2024-01-03\n";
    fs::write(&rows, text)?;
    let rows = rows.to_string_lossy();
    let flags = "--table orders --id customer --time day --create".split(' ');
    client.ask(&["load", &rows].into_iter().chain(flags).collect::<Vec<_>>())?;
    server.wait_for_metric("tagma_ingest_rows_total", Some(3.0))?;
    server.wait_for_metric("tagma_ingest_people_created_total", Some(2.0))?;

    let tags = write_file(directory, "tags.yaml", TAGS)?;
    client.ask(&["apply", "-f", &tags])?;
    client.ask(&["tag", "run", "visits", "--as-of", "2024-02-01T00:00:00Z"])?;
    let mut failing = Command::new(binary()?);
    failing.args(["tag", "run", "broken", "--endpoint", client.endpoint()]);
    ensure!(failing.output()?.status.code() == Some(1));
    for (series, value) in [
        (r#"tagma_tag_runs_total{outcome="published"}"#, 1.0),
        (r#"tagma_tag_runs_total{outcome="partial"}"#, 1.0),
        (r#"tagma_tag_failing{tag="broken"}"#, 1.0),
        (r#"tagma_tag_failing{tag="visits"}"#, 0.0),
        (r#"tagma_tag_overdue_seconds{tag="visits"}"#, 0.0),
        (
            r#"tagma_tag_as_of_timestamp_seconds{tag="visits"}"#,
            1_706_745_600.0,
        ),
        (r#"tagma_shard_lag_entries{shard="2"}"#, 0.0),
        ("tagma_raft_is_leader", 1.0),
        ("tagma_workers_alive", 1.0),
        ("tagma_ready", 1.0),
    ] {
        server.wait_for_metric(series, Some(value))?;
    }
    client.ask(&["tag", "delete", "broken"])?;
    server.wait_for_metric(r#"tagma_tag_failing{tag="broken"}"#, None)?;
    server.wait_for("/metrics", "tagma_rpc_duration_seconds_bucket{")
}

fn check_metrics_are_documented(server: &Node) -> Result<()> {
    let page = Path::new(env!("CARGO_MANIFEST_DIR")).join("../docs/reference/observability.md");
    let (page, metrics) = (fs::read_to_string(page)?, server.get("/metrics")?);
    for declaration in metrics.split("# TYPE ").skip(1) {
        let name = declaration.split(' ').next().context("no name")?;
        let is_listed = page.contains(&format!("`{name}`"));
        ensure!(
            is_listed,
            "docs/reference/observability.md does not list {name}"
        );
    }
    Ok(())
}

#[test]
fn inconsistent_settings_are_usage_errors() -> Result<()> {
    let directory = tempfile::tempdir()?;
    fs::write(directory.path().join("typo.yaml"), "sql-memroy: 1GiB\n")?;
    let common = "--listen 127.0.0.1:0 --advertise http://127.0.0.1:1 --data d --store s";
    let coordinator = format!("coordinator {common} --id 1 --peers 1=http://127.0.0.1:1");
    let mutual = "--internal-tls-cert c --internal-tls-key k --internal-tls-ca a";
    let port = "--internal-listen 127.0.0.1:0";
    for (flags, expected) in [
        ("--config typo.yaml", "did you mean `sql-memory`?"),
        ("--memory 100MiB", "the minimum is 256MiB"),
        ("--keep-history 5s", "the minimum is 1m"),
        ("--auth", "--auth requires --internal-listen"),
        (&format!("--auth {port}"), "with --internal-tls-cert"),
        (mutual, "--internal-tls-cert requires --internal-listen"),
        (&format!("{mutual} {port}"), "must start with https://"),
        ("--tls-cert c --tls-key k", "--tls-cert requires"),
        ("--auto-join --key missing.key", "does not exist"),
    ] {
        let mut command = Command::new(binary()?);
        command.args(coordinator.split(' ')).args(flags.split(' '));
        let output = command.current_dir(directory.path()).output()?;
        let message = String::from_utf8_lossy(&output.stderr);
        let is_rejected = output.status.code() == Some(2) && message.contains(expected);
        ensure!(is_rejected, "{flags}: {}: {message}", output.status);
    }
    ensure!(!directory.path().join("missing.key").exists());
    Ok(())
}

#[test]
fn no_server_listens_beyond_loopback_without_protection() -> Result<()> {
    let directory = tempfile::tempdir()?;
    let node = "--advertise http://127.0.0.1:1 --store s";
    let coordinator = format!("coordinator {node} --id 1 --peers 1=http://127.0.0.1:1");
    let worker = format!("worker {node} --name w --coordinators http://127.0.0.1:1");
    let internal = "--listen 127.0.0.1:0 --internal-listen";
    for (line, remedy) in [
        ("up --listen".to_owned(), "set --auth"),
        (format!("{coordinator} --listen"), "set --auth"),
        (format!("{coordinator} {internal}"), "set --internal-tls"),
        (format!("{worker} --listen"), "set --internal-tls"),
    ] {
        let mut command = Command::new(binary()?);
        command.args(line.split(' '));
        command.args(["0.0.0.0:0", "--data", "d"]);
        let output = command.current_dir(directory.path()).output()?;
        let message = String::from_utf8_lossy(&output.stderr);
        let is_rejected = output.status.code() == Some(2) && message.contains(remedy);
        ensure!(is_rejected, "{line}: {}: {message}", output.status);
    }
    ensure!(!directory.path().join("d").exists());
    Ok(())
}

#[test]
fn the_version_names_the_commit() -> Result<()> {
    let output = Command::new(binary()?).arg("--version").output()?;
    let text = String::from_utf8(output.stdout)?;
    let commit = text.strip_prefix(concat!("tagma ", env!("CARGO_PKG_VERSION"), " ("));
    let commit = commit.and_then(|rest| rest.strip_suffix(")\n"));
    let commit = commit.with_context(|| format!("unexpected version: {text}"))?;
    let git = |arguments: &[&str]| {
        let output = Command::new("git").args(arguments).output();
        output.is_ok_and(|output| output.status.success())
    };
    if option_env!("TAGMA_COMMIT").is_none() && git(&["ls-files", "--error-unmatch", "Cargo.toml"])
    {
        let object = format!("{commit}^{{commit}}");
        ensure!(git(&["cat-file", "-e", &object]), "{commit} is no commit");
    }
    Ok(())
}
