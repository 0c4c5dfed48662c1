//! `tagma up --demo` and `tagma demo load`: current dates, one installation, and no mixing.

use std::fs;

use anyhow::Result;
use serde_json::Value;
use tagma_tests::harness::{Server, wait_until};

const DEMO: [&str; 3] = ["--demo", "--demo-people", "2000"];

/// Waits until the server's log has `text` that many times.
fn wait_for(server: &mut Server, text: &str, times: usize) -> Result<()> {
    wait_until(&format!("the server prints `{text}`"), || {
        server.process().check_running()?;
        let log = server.process().log();
        Ok((log.matches(text).count() >= times)
            .then_some(())
            .ok_or(log))
    })
}

fn visitors(server: &Server, condition: &str) -> Result<u64> {
    let expr = format!("EXISTS (SELECT 1 FROM visits WHERE {condition})");
    server.client().count(&expr)
}

fn loads(server: &Server) -> Result<Value> {
    Ok(server.client().ask(&["load", "list"])?["loads"].take())
}

/// Checks that each campaign has results, and that each number's expression selects its people.
fn check_campaigns(server: &Server) -> Result<()> {
    let client = server.client();
    for name in ["wake_up", "convert", "activate", "retain"] {
        let report = client.ask(&["campaign", "report", name])?;
        assert_eq!(report["simulated"], true);
        assert!(report["total"]["uplift"].is_object(), "{report}");
        assert!(report["total"]["revenue"].as_f64() > Some(0.0), "{report}");
        let rows = [
            &report["total"],
            &report["holdout"],
            &report["layers"][0],
            &report["variants"][0],
        ];
        let keys = ["people", "sent", "delivered", "converted"];
        for number in rows.iter().flat_map(|row| keys.map(|key| &row[key])) {
            let Some(expr) = number["expr"].as_str() else {
                continue;
            };
            wait_until("the expression selects the reported people", || {
                let count = client.count(expr)?;
                let is_equal = number["count"] == count;
                Ok(is_equal.then_some(()).ok_or(format!("{count}: {number}")))
            })?;
        }
    }
    assert!(client.ask(&["task", "list"])?["total"].as_u64() > Some(0));
    Ok(())
}

#[test]
fn the_demo_ends_yesterday_and_is_loaded_once_even_if_it_was_interrupted() -> Result<()> {
    let mut server = Server::launch_with(&DEMO, None)?;
    wait_for(&mut server, "loading the demo table appointments", 1)?;
    server.relaunch(None)?;
    wait_for(&mut server, "ready: ", 1)?;

    assert!(visitors(&server, "ts >= now() - INTERVAL '7 days'")? > 0);
    assert_eq!(visitors(&server, "ts >= now()")?, 0);
    let sleeping = "lifecycle = '沉睡' AND city IN ('上海', '杭州') AND NOT EXISTS \
                    (SELECT 1 FROM visits WHERE ts >= now() - INTERVAL '90 days')";
    assert!(server.client().count(sleeping)? > 0);
    check_campaigns(&server)?;
    let before = loads(&server)?;
    let mut files = Vec::from_iter(before.as_array().into_iter().flatten().map(|l| &l["file"]));
    let count = files.len();
    files.sort_by_key(|file| file.as_str().map(str::to_owned));
    files.dedup();
    assert!(count > 100 && files.len() == count, "{before}");

    server.set_flags(&["--demo", "--demo-people", "5000"]);
    server.relaunch(None)?;
    wait_for(&mut server, "ready: ", 2)?;
    assert_eq!(loads(&server)?, before);
    Ok(())
}

#[test]
fn the_demo_is_never_mixed_with_other_data() -> Result<()> {
    let mut server = Server::start_with(&["--shards", "1"])?;
    let file = server.folder().join("a.csv");
    fs::write(&file, "id,n\na,1\n")?;
    let file = file.to_string_lossy();
    let load = ["load", &file, "--table", "t", "--id", "id", "--create"];
    server.client().ask(&load)?;
    assert_eq!(server.client().refused(&["demo", "load"])?.kind, "conflict");

    server.set_flags(&DEMO);
    server.relaunch(None)?;
    assert_eq!(server.process().wait()?.code(), Some(1));
    let log = server.process().log();
    assert!(log.contains("the demo needs an empty cluster"), "{log}");
    assert!(!server.data().join("demo.json").exists());
    server.set_flags(&[]);
    server.restart()?;
    assert_eq!(server.client().count("TRUE")?, 1);
    Ok(())
}
