//! A rolling upgrade from the last release, its rollback, and a second upgrade that is finalized.

use std::path::{Path, PathBuf};
use std::process::Command;
use std::sync::mpsc::{TryRecvError, channel};
use std::thread;

use anyhow::{Context, Result, anyhow, ensure};
use tagma_core::catalog::FEATURE_LEVEL;
use tagma_tests::harness::{Server, binary, wait_until};

use super::orders::{Orders, PEOPLE, move_tickets};
use super::site::{Setup, Site};
use crate::cluster::held_twice;

/// The version and the commit of the last release, and its feature level.
const RELEASE: [&str; 2] = ["0.3.0", "8301488df93b3e347dac3a5793dd0a983c085cba"];
const RELEASE_LEVEL: u32 = 6;

const HOLD: &str = "--hold-feature-level";
const KEY_FILES: &str = "--checkpoint-keys=10";
const COORDINATORS: [&str; 3] = ["c1", "c2", "c3"];
const WORKERS: [&str; 3] = ["w1", "w2", "w3"];

const JOURNEY: &str = "
campaign: thanks
start:
  event: {table: orders}
steps:
  - wait: 2s
  - send: {channel: inbox, content: {text: Thank you}}
";

/// This needs the new feature level.
const NEW_DEFINITION: &str = "
business_event: purchase
kind: purchase
sources: [{table: orders, amount: amount}]
";

fn released_binary() -> Result<PathBuf> {
    let script = concat!(env!("CARGO_MANIFEST_DIR"), "/e2e/recovery/release.sh");
    let output = Command::new("sh").arg(script).args(RELEASE).output()?;
    ensure!(output.status.success(), "{output:?}");
    Ok(String::from_utf8(output.stdout)?.trim().into())
}

#[test]
fn a_new_cluster_starts_at_the_highest_level_despite_the_hold() -> Result<()> {
    let server = Server::start_with(&[HOLD])?;
    wait_until("the level has risen", || {
        let status = server.client().status()?;
        Ok((status["feature_level"] == FEATURE_LEVEL)
            .then_some(())
            .ok_or(status.to_string()))
    })
}

#[test]
fn a_cluster_under_load_rolls_forward_back_and_forward_and_is_finalized() -> Result<()> {
    let old = released_binary()?;
    let setup = Setup {
        binary: Some(&old),
        ..Setup::default()
    };
    Site::run(setup, |site| {
        site.cluster.client().ask(&["cluster", "replicate", "2"])?;
        held_twice(site.cluster.client(), &[1, 2, 3])?;
        let shop = &Orders::define(site)?;
        shop.apply(JOURNEY)?;
        shop.run("campaign start thanks")?;
        shop.load(1)?;
        let files = thread::scope(|scope| {
            let (running, stopped) = channel::<()>();
            let load = scope.spawn(move || -> Result<u64> {
                let mut files = 1;
                while stopped.try_recv() == Err(TryRecvError::Empty) {
                    shop.load(files + 1)?;
                    shop.check(files)?;
                    files += 1;
                }
                Ok(files)
            });
            let rolled = roll_and_finalize(site, shop, &old);
            drop(running);
            let files = load.join().map_err(|_| anyhow!("the load panicked"))?;
            rolled.and(files)
        })?;
        shop.check(files)?;
        let sent = "FROM delivery_outcomes WHERE campaign = 'thanks' AND outcome = 'delivered'";
        wait_until("every buyer has a message", || {
            let people = shop.number(&format!("SELECT count(DISTINCT oneid) AS n {sent}"))?;
            let all = "SELECT event, reason, count(*) FROM delivery_outcomes GROUP BY 1, 2";
            let outcomes = shop.client.ask(&["sql", all])?;
            Ok((people == files * PEOPLE)
                .then_some(())
                .ok_or(format!("{people} of {files} files: {outcomes}")))
        })?;
        assert_eq!(
            shop.number(&format!("SELECT count(*) AS n {sent}"))?,
            files * PEOPLE
        );
        shop.run("cluster verify").map(drop)
    })
}

fn roll_and_finalize(site: &mut Site, shop: &Orders, old: &Path) -> Result<()> {
    roll(site, shop, &COORDINATORS, None)?;
    let early = shop.client.refused(&["cluster", "finalize"])?;
    ensure!(
        early.kind == "conflict" && early.message.contains("w3"),
        "{early:?}"
    );
    // The workers plan this dialect differently.
    let sql =
        "SET dialect = postgres; SELECT sum(amount / 2)::int AS n FROM orders WHERE file = '1'";
    let result = shop.client.ask(&["sql", sql])?;
    ensure!(result["rows"][0]["n"] == 100, "{result}");
    roll(site, shop, &WORKERS, None)?;
    let held = shop
        .apply(NEW_DEFINITION)
        .err()
        .context("the level is not held")?;
    ensure!(held.to_string().contains("finalize"), "{held}");
    // As Helm does, which restarts both roles at the same time.
    roll(site, shop, &["c3", "w3", "c2", "w2", "c1", "w1"], Some(old))?;
    roll(site, shop, &WORKERS, None)?;
    roll(site, shop, &COORDINATORS, None)?;
    ensure!(shop.client.status()?["pending_feature_level"] == FEATURE_LEVEL);
    ensure!(site.metric("c1", "tagma_upgrade_pending")? > 0.0);
    site.runbook("TagmaUpgradeNotFinalized", &[])?;
    move_tickets(site)?;
    shop.apply(NEW_DEFINITION).map(drop)
}

/// Restarts the nodes one at a time, with the binary `old` or else with the current one.
fn roll(site: &mut Site, shop: &Orders, nodes: &[&str], old: Option<&Path>) -> Result<()> {
    for node in nodes {
        // As the upgrade notes advise: 0.3.0 does not wait for its messages in flight.
        let is_released_coordinator = old.is_none() && COORDINATORS.contains(node);
        if is_released_coordinator {
            shop.run("campaign pause thanks")?;
            #[allow(clippy::disallowed_methods, reason = "0.3.0 shows no calls in flight")]
            thread::sleep(std::time::Duration::from_secs(2));
        }
        site.cluster.process(node)?.stop()?;
        if is_released_coordinator {
            shop.run("campaign resume thanks")?;
        }
        let program = site.cluster.program(node)?;
        program.set_binary(old.unwrap_or(&binary()?));
        program.arguments.retain(|a| a != HOLD && a != KEY_FILES);
        if is_released_coordinator {
            program.arguments.push(HOLD.to_owned());
            program.arguments.push(KEY_FILES.to_owned());
        }
        site.cluster.restart(node)?;
        wait_until("the node is ready", || {
            Ok(site.is_ready(node).then_some(()).ok_or(node.to_string()))
        })?;
        held_twice(&shop.client, &[1, 2, 3])?;
    }
    move_tickets(site)?;
    ensure!(site.s3.list("keys")?.is_empty());
    shop.run("tag run --force")?;
    ensure!(
        shop.client
            .count("spent > 15 AND EXISTS (SELECT 1 FROM orders WHERE file = 1)")?
            == 5
    );
    ensure!(shop.client.status()?["feature_level"] == RELEASE_LEVEL);
    shop.check(1).with_context(|| format!("after {nodes:?}"))
}
