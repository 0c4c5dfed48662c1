//! Every disk is lost under a write load and a running journey, and there is no backup.

use std::{
    collections::BTreeSet,
    sync::atomic::{AtomicBool, Ordering::Relaxed},
    thread,
    time::{Duration, Instant},
};

use anyhow::{Result, anyhow, ensure};
use serde_json::Value;
use tagma_tests::harness::{Flags, wait_until};

use super::orders::move_tickets;
use super::site::{Setup, Site};
use crate::deliveries::shop::{Shop, items, phone};

const PEOPLE: usize = 2_000;
const LAG_MAX: Duration = Duration::from_secs(5);

/// A person may enter again, so only the campaign's own records prevent a second message.
const JOURNEY: &str = "
campaign: thanks
start: {event: {table: orders}}
reentry: 1s
steps: [{send: {channel: hook, content: {text: Thanks}}}]
";

/// Objects are replaced and deleted all the time.
const COORDINATOR: &str = "--http=off --keep-journal=1s --checkpoint-interval=1s \
                           --clean-interval=200ms --clean-window=1s --checkpoint-keys=10";
const WORKER: [&str; 3] = [
    "--flush-interval=2s",
    "--clean-shard-interval=1s",
    "--clean-shard-window=2s",
];

#[test]
fn the_bucket_and_the_key_recover_a_cluster_that_lost_every_disk() -> Result<()> {
    let mut shop = Shop::new()?;
    let [hosts, secrets] = shop.flags();
    let coordinator = Vec::from_iter(COORDINATOR.split(' ').chain([&*hosts, &*secrets]));
    let flags = Flags {
        coordinator: &coordinator,
        worker: &WORKER,
    };
    let setup = Setup {
        flags,
        ..Setup::default()
    };
    Site::run(setup, |site| {
        shop.fill(site.cluster.client(), PEOPLE)?;
        shop.channel("hook", "webhook", "")?;
        shop.apply(JOURNEY)?;
        shop.run("campaign start thanks", &[])?;
        let oneids = "SELECT oneid, n FROM customers WHERE n <> 2 ORDER BY n";
        let before = rows(&shop, oneids)?;
        site.runbook("TagmaArchiveBehind", &[])?;

        move_tickets(site)?;
        let stop = AtomicBool::new(false);
        let (lost_at, written) = thread::scope(|scope| {
            let writer = scope.spawn(|| write_orders(&shop, &stop));
            let lost_at = lose_disks(site, &shop);
            stop.store(true, Relaxed);
            (lost_at, writer.join())
        });
        let lost_at = lost_at?;
        let mut written = written.map_err(|_| anyhow!("the writer panicked"))??;
        written.retain(|(_, at)| *at + LAG_MAX < lost_at);
        ensure!(!written.is_empty(), "no write is old enough");
        recover(site)?;
        ensure!(!site.s3.list("keys")?.is_empty());
        move_tickets(site)?;

        let orders = rows(&shop, "SELECT amount FROM orders")?;
        for (n, _) in written {
            let copies = items(&orders)
                .iter()
                .filter(|row| row["amount"] == n)
                .count();
            ensure!(copies == 2, "load {n} has {copies} of its 2 rows");
        }
        ensure!(rows(&shop, oneids)? == before, "OneIDs have changed");
        ensure!(shop.client.refused(&["profile", "member_no:M2"])?.kind == "not_found");
        journey_continues(&shop)?;
        site.runbook("TagmaSendingHeld", &[]).map(drop)
    })
}

fn rows(shop: &Shop, sql: &str) -> Result<Value> {
    Ok(shop.run("sql --linearizable --limit 0", &[sql])?["rows"].take())
}

/// Each load has the only order of customer `n`, and one of a new person. Returns when each of them
/// was acknowledged.
fn write_orders(shop: &Shop, stop: &AtomicBool) -> Result<Vec<(usize, Instant)>> {
    let mut written = Vec::new();
    for n in (10..PEOPLE).take_while(|_| !stop.load(Relaxed)) {
        let now = i64::try_from(std::time::UNIX_EPOCH.elapsed()?.as_micros())?;
        let now = tagma_core::time::print_timestamp(now);
        let csv = format!("member_no,amount,at\nM{n},{n},{now}\nN{n},{n},{now}\n");
        let file = shop.file("orders.csv", &csv)?;
        let load = ["load", &file, "--table", "orders"];
        if shop
            .client
            .try_ask(&load, || Ok(stop.load(Relaxed)))?
            .is_some()
        {
            written.push((n, Instant::now()));
        }
    }
    Ok(written)
}

/// Returns the time of the loss, which directly follows an erasure and an opt-out.
fn lose_disks(site: &mut Site, shop: &Shop) -> Result<Instant> {
    shop.wait_for_messages(3)?;
    let started = Instant::now();
    wait_until("some writes are older than the archive may lag", || {
        Ok((started.elapsed() > 2 * LAG_MAX)
            .then_some(())
            .ok_or(String::new()))
    })?;
    let leader = site.leader()?;
    let mut nodes = site.cluster.names();
    nodes.sort_by_key(|name| *name != leader);
    shop.run("privacy erase member_no:M2 --yes", &[])?;
    shop.run("consent set hook opted_out", &[&phone(1)])?;
    let lost_at = Instant::now();
    for node in nodes {
        site.wipe(&node)?;
    }
    Ok(lost_at)
}

/// Kills the first attempt of the command, and then the new cluster at its first archived state.
fn recover(site: &mut Site) -> Result<()> {
    let words = [
        "cluster",
        "recover",
        "--yes",
        "--key=identity.key",
        "--store",
        super::s3::STORE,
    ];
    let mut first = site.command(&words)?.spawn()?;
    let fenced = wait_until("the old cluster is fenced", || {
        Ok(site.s3.list("fenced")?.pop().ok_or(String::new()))
    });
    first.kill()?;
    first.wait()?;
    fenced?;
    site.runbook("Lost disks", &[])?;
    let archived = site.s3.list("archive")?;
    for _ in 0..2 {
        for node in site.cluster.names() {
            site.cluster.process(&node)?.kill()?;
            site.cluster.restart(&node)?;
        }
        wait_until("the new cluster has a leader", || {
            let has_changed = site.s3.list("archive")? != archived;
            Ok(has_changed.then_some(()).ok_or(String::new()))
        })?;
    }
    site.cluster.wait_ready()
}

fn journey_continues(shop: &Shop) -> Result<()> {
    let mut received = Vec::new();
    for (customers, awaited) in [([1, 3], 3), ([4, 5], 5)] {
        shop.order(&customers, 1)?;
        wait_until("the journey sends again", || {
            received.extend(shop.take_addresses());
            Ok(received
                .contains(&phone(awaited))
                .then_some(())
                .ok_or(format!("{received:?}")))
        })?;
    }
    ensure!(!received.contains(&phone(1)), "the opt-out was lost");
    ensure!(
        BTreeSet::from_iter(&received).len() == received.len(),
        "a repeat in {received:?}"
    );
    Ok(())
}
