//! The coordinator's memory while it imports a million WeCom contacts, and lists them again.

use std::{
    fs,
    sync::mpsc,
    thread,
    time::{Duration, Instant},
};

use anyhow::{Context, Result, ensure};
use serde_json::{Value, json};
use tagma_fake_channels::{Request, Response, Server, Service};
use tagma_tests::harness::{Cluster, Flags};

use super::project::{Project, wait_for};

const CONTACTS: u64 = 1_000_000;
const RUN_TIMEOUT: Duration = Duration::from_secs(900);

/// Generates each page when it is requested.
struct Corporation;

impl Service for Corporation {
    fn handle(&mut self, request: &Request) -> Response {
        if !request.path.ends_with("get_by_user") {
            return Response::json(&json!({"access_token": "t", "follow_user": ["ann"]}));
        }
        let start = request.json()["cursor"]
            .as_str()
            .and_then(|text| text.parse::<u64>().ok());
        let end = start.unwrap_or(0) + 100;
        let entries = (end - 100..end).map(|n| {
            let ids =
                json!({"external_userid": format!("w{n:031}"), "unionid": format!("u{n:027}")});
            let pair =
                json!({"userid": "ann", "createtime": 1_700_000_000 + n, "remark": "王女士"});
            json!({"external_contact": ids, "follow_info": pair})
        });
        Response::json(&json!({
            "external_contact_list": Value::from_iter(entries),
            "next_cursor": (end < CONTACTS).then(|| end.to_string()),
        }))
    }
}

fn anonymous_mib(process: u32) -> Result<u64> {
    let status = fs::read_to_string(format!("/proc/{process}/status"))?;
    let mut words = status
        .split_whitespace()
        .skip_while(|word| *word != "RssAnon:");
    Ok(words.nth(1).context("no RssAnon")?.parse::<u64>()? >> 10)
}

#[test]
fn a_million_contacts_need_less_than_256_mib() -> Result<()> {
    let project = Project::new()?;
    let [hosts, secrets] = project.flags();
    let flags = [hosts.as_str(), &secrets, "--http=off"];
    let mut cluster = Cluster::start_with(1, 1, Flags::of_coordinators(&flags))?;
    let process = cluster.process("c1")?.id();
    let wecom = Server::start(Corporation);
    let secret = format!("file:{}", project.file("secret", "secret")?);
    let document = json!({
        "connector": "wecom", "table": "friends", "schedule": "@yearly",
        "wecom": {"corp_id": "ww1", "secret": secret, "endpoint": wecom.url()},
    });
    let before = anonymous_mib(process)?;
    let client = cluster.client();
    client.ask(&["apply", "-f", &project.documents(&document.to_string())?])?;
    let (sender, receiver) = mpsc::channel();
    let runner = client.with_timeout("15m");
    // The connector starts its first run by itself, and this is the second.
    wait_for(&runner, "wecom", |shown| shown["rows"].as_u64() > Some(0))?;
    thread::spawn(move || {
        sender
            .send(runner.ask(&["connector", "run", "wecom"]))
            .is_ok()
    });
    let started = Instant::now();
    let mut peak = before;
    let connector = loop {
        peak = peak.max(anonymous_mib(process)?);
        ensure!(
            started.elapsed() < RUN_TIMEOUT,
            "the runs have not finished"
        );
        if let Ok(result) = receiver.recv_timeout(Duration::from_millis(100)) {
            break result?;
        }
    };
    println!("from {before} to {peak} MiB in {:?}", started.elapsed());
    assert_eq!(connector["rows"], CONTACTS);
    assert_eq!(client.count("EXISTS (SELECT 1 FROM friends)")?, CONTACTS);
    assert!(peak - before < 256);
    Ok(())
}
