//! A rolling upgrade from the last release, its rollback, and a second upgrade that is finalized.

use std::path::{Path, PathBuf};
use std::process::Command;
use std::sync::mpsc::{TryRecvError, channel};
use std::thread;

use anyhow::{Context, Result, anyhow, ensure};
use tagma_core::catalog::FEATURE_LEVEL;
use tagma_proto::channel::connect;
use tagma_proto::pb::profile::v1::{
    SummarizePersonRequest, TimelineRequest, profile_service_client::ProfileServiceClient,
};
use tagma_tests::harness::{Client, Flags, Server, binary, wait_until};

use super::keyed_orders::{self, EARLY_REFUSERS, LATE_REFUSERS};
use super::orders::{Orders, PEOPLE, move_tickets};
use super::site::{Setup, Site};
use crate::cluster::held_twice;
use crate::event_analysis::result_rows::{compare, extract};

/// The version and the commit of the last release, and its feature level.
const RELEASE: [&str; 2] = ["0.5.0", "6a8639074f75b7d2a49cc7e2e8bd50f9b3b8f407"];
const RELEASE_LEVEL: u32 = 8;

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

const PURCHASE: &str = "
business_event: purchase
kind: purchase
sources: [{table: orders, amount: amount, properties: {file: file}}]
";

fn released_binary() -> Result<PathBuf> {
    let script = concat!(env!("CARGO_MANIFEST_DIR"), "/e2e/recovery/release.sh");
    let output = Command::new("sh").arg(script).args(RELEASE).output()?;
    ensure!(output.status.success(), "{output:?}");
    Ok(String::from_utf8(output.stdout)?.trim().into())
}

/// Waits until the status has the highest level, and no level is pending.
fn wait_for_highest_level(client: &Client) -> Result<()> {
    wait_until("the level has risen", || {
        let status = client.status()?;
        let has_risen =
            status["feature_level"] == FEATURE_LEVEL && status["pending_feature_level"].is_null();
        Ok(has_risen.then_some(()).ok_or(status.to_string()))
    })
}

#[test]
fn a_new_cluster_starts_at_the_highest_level_despite_the_hold() -> Result<()> {
    let server = Server::start_with(&[HOLD])?;
    wait_for_highest_level(server.client())
}

#[test]
fn a_cluster_under_load_rolls_forward_back_and_forward_and_is_finalized() -> Result<()> {
    let old = released_binary()?;
    let setup = Setup {
        flags: Flags::of_coordinators(&[HOLD, KEY_FILES]),
        binary: Some(&old),
        ..Setup::default()
    };
    Site::run(setup, |site| {
        site.cluster.client().ask(&["cluster", "replicate", "2"])?;
        held_twice(site.cluster.client(), &[1, 2, 3])?;
        let shop = &Orders::define(site)?;
        shop.apply(PURCHASE)?;
        shop.apply(JOURNEY)?;
        shop.run("campaign start thanks")?;
        keyed_orders::start(shop)?;
        keyed_orders::refuse(shop, EARLY_REFUSERS)?;
        shop.load(1)?;
        move_tickets(site)?;
        wait_until("the release has published key files", || {
            let is_published = !site.s3.list("keys")?.is_empty();
            Ok(is_published.then_some(()).ok_or("no object".to_owned()))
        })?;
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
    keyed_orders::refuse(shop, LATE_REFUSERS)?;
    let early = shop.client.refused(&["cluster", "finalize"])?;
    ensure!(
        early.kind == "conflict" && early.message.contains("w3"),
        "{early:?}"
    );
    roll(site, shop, &WORKERS, None)?;
    check_level_is_held(site)?;
    // As Helm does, which restarts both roles at the same time.
    roll(site, shop, &["c3", "w3", "c2", "w2", "c1", "w1"], Some(old))?;
    roll(site, shop, &WORKERS, None)?;
    // The release leads again, and must know the refusals that the new version has recorded.
    keyed_orders::buy(site, shop, "during", 1)?;
    roll(site, shop, &COORDINATORS, None)?;
    check_level_is_held(site)?;
    site.runbook("TagmaUpgradeNotFinalized", &[])?;
    wait_for_highest_level(&shop.client)?;
    check_purchases(shop)?;
    check_page(site)?;
    keyed_orders::buy(site, shop, "after", 2)?;
    move_tickets(site)
}

/// Checks a count, a chart and SQL over the business event's lines from the first file.
fn check_purchases(shop: &Orders) -> Result<()> {
    let large = "(SELECT metric(purchase.sales) FROM purchase WHERE file = 1) > 15";
    ensure!(shop.client.count(large)? == 5);
    let chart = ["events", "--metric=purchase.net_sales", "--where=file = 1"];
    let sql = "SELECT file, sum(net_amount) AS net FROM purchase WHERE file = 1 \
               GROUP BY file ORDER BY net DESC";
    for (arguments, shape) in [
        (&chart[..], "/all/current/total /value"),
        (&["sql", sql][..], "/rows /net"),
    ] {
        let found = extract(&shop.client.ask(arguments)?, shape)?;
        let expected = vec![vec!["210".to_owned()]];
        compare(found, expected).with_context(|| format!("tagma {arguments:?}"))?;
    }
    Ok(())
}

/// Checks the page of a customer with one order of 7.
fn check_page(site: &Site) -> Result<()> {
    let person = "email:p1-7@example.com";
    let summary = SummarizePersonRequest {
        person: person.to_owned(),
        at: None,
    };
    let timeline = TimelineRequest {
        person: person.to_owned(),
        occurrences: true,
        ..TimelineRequest::default()
    };
    let is_seven = |amount: &str| amount.parse::<f64>() == Ok(7.0);
    site.s3.runtime.block_on(async {
        let channel = connect(site.cluster.client_of(1)?.endpoint())?;
        let mut profiles = ProfileServiceClient::new(channel);
        let mut events = profiles
            .summarize_person(summary)
            .await?
            .into_inner()
            .events;
        let event = events.pop().context("no event")?;
        ensure!(
            event.occurrences == 1 && is_seven(&event.net_amount),
            "{event:?}"
        );
        ensure!(
            event.months.len() == 1 && is_seven(&event.months[0].net_amount),
            "{event:?}"
        );
        ensure!(event.months[0].lines == 1, "{event:?}");
        let entries = profiles.timeline(timeline).await?.into_inner().entries;
        let orders = Vec::from_iter(entries.into_iter().filter_map(|entry| entry.occurrence));
        ensure!(
            orders.len() == 1 && is_seven(&orders[0].amount),
            "{orders:?}"
        );
        Ok(())
    })
}

/// Checks a cluster whose nodes all run the current binary.
fn check_level_is_held(site: &Site) -> Result<()> {
    let status = site.cluster.client().status()?;
    ensure!(status["feature_level"] == RELEASE_LEVEL, "{status}");
    ensure!(status["pending_feature_level"] == FEATURE_LEVEL, "{status}");
    ensure!(site.metric("c1", "tagma_upgrade_pending")? > 0.0);
    Ok(())
}

/// Restarts the nodes one at a time, with the binary `old` or else with the current one.
fn roll(site: &mut Site, shop: &Orders, nodes: &[&str], old: Option<&Path>) -> Result<()> {
    for node in nodes {
        site.cluster.process(node)?.stop()?;
        let program = site.cluster.program(node)?;
        program.set_binary(old.unwrap_or(&binary()?));
        site.cluster.restart(node)?;
        wait_until("the node is ready", || {
            Ok(site.is_ready(node).then_some(()).ok_or(node.to_string()))
        })?;
        held_twice(&shop.client, &[1, 2, 3])?;
    }
    move_tickets(site)?;
    shop.run("tag run --force")?;
    ensure!(
        shop.client
            .count("spent > 15 AND EXISTS (SELECT 1 FROM orders WHERE file = 1)")?
            == 5
    );
    let context = || format!("after {nodes:?}");
    check_purchases(shop).with_context(context)?;
    check_page(site).with_context(context)?;
    ensure!(shop.client.status()?["feature_level"] == RELEASE_LEVEL);
    shop.check(1).with_context(context)
}
