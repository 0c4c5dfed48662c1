//! Old snapshots of the coordinators' disks, and a rehearsal beside production.

use std::{collections::BTreeSet, fs};

use anyhow::{Context, Result, ensure};
use tagma_tests::harness::{Flags, wait_until};

use super::site::{Setup, Site};
use crate::backup::copies::{rehearse, snapshot, start_journey};
use crate::deliveries::shop::{Shop, phone};

const COORDINATORS: [&str; 3] = ["c1", "c2", "c3"];
const PEOPLE: usize = 12;

fn with_journey(test: impl FnOnce(&mut Site, &mut Shop) -> Result<()>) -> Result<()> {
    let mut shop = Shop::new()?;
    let [hosts, secrets] = shop.flags();
    let coordinator = [hosts.as_str(), secrets.as_str(), "--http=off"];
    let setup = Setup {
        flags: Flags::of_coordinators(&coordinator),
        ..Setup::default()
    };
    Site::run(setup, |site| {
        shop.fill(site.cluster.client(), PEOPLE)?;
        start_journey(&shop)?;
        test(site, &mut shop)
    })
}

fn oneid(shop: &Shop, member: &str) -> Result<u64> {
    let found = shop.run("identity resolve", &[&format!("member_no:{member}")])?;
    found["oneid"].as_u64().context("no OneID")
}

#[test]
fn old_snapshots_of_one_two_and_three_disks_lose_and_repeat_nothing() -> Result<()> {
    with_journey(|site, shop| {
        let mut oneids = Vec::new();
        let mut expected = Vec::new();
        for disks in 1..=3 {
            let nodes = &COORDINATORS[..disks];
            let folder = site.cluster.folder().to_owned();
            for node in nodes {
                let old = folder.join(format!("{node}-old"));
                snapshot(site.cluster.process(node)?, &folder.join(node), &old)?;
            }
            let [before, refuser, after] = [3 * disks, 3 * disks + 1, 3 * disks + 2];
            shop.load("customers", &format!("member_no,n\nB{disks},99\n"))?;
            oneids.push(oneid(shop, &format!("B{disks}"))?);
            shop.order(&[before], 1)?;
            shop.wait_for_messages(expected.len() as u64 + 1)?;
            // The response waits for the archive.
            shop.run("consent set hook opted_out", &[&phone(refuser)])?;

            return_to_snapshots(site, nodes)?;
            assert_eq!(Some(&oneid(shop, &format!("B{disks}"))?), oneids.last());
            shop.load("customers", &format!("member_no,n\nA{disks},99\n"))?;
            oneids.push(oneid(shop, &format!("A{disks}"))?);
            shop.order(&[refuser, after], 1)?;
            expected.extend([phone(before), phone(after)]);
            shop.wait_for_messages(expected.len() as u64)?;
            let orders = shop.run("sql --linearizable", &["SELECT count(*) AS n FROM orders"])?;
            ensure!(orders["rows"][0]["n"] == 3 * disks, "{orders}");
        }
        assert_eq!(BTreeSet::from_iter(&oneids).len(), oneids.len());
        let state = shop.hook.state();
        let codes = state
            .received
            .iter()
            .map(|one| one.content["text"].to_string());
        assert_eq!(BTreeSet::from_iter(codes).len(), expected.len());
        drop(state);
        assert_eq!(shop.take_addresses(), expected);
        Ok(())
    })
}

/// While one disk is current, the cluster heals by itself. Otherwise it needs a recovery.
fn return_to_snapshots(site: &mut Site, nodes: &[&str]) -> Result<()> {
    let folder = site.cluster.folder().to_owned();
    for node in nodes {
        site.wipe(node)?;
        fs::rename(folder.join(format!("{node}-old")), folder.join(node))?;
    }
    let archived = site.s3.list("archive")?;
    for node in nodes {
        site.cluster.restart(node)?;
    }
    if nodes.len() == COORDINATORS.len() {
        wait_until("a coordinator names the recovery", || {
            let log = site.cluster.process("c3")?.log();
            Ok(log
                .contains("tagma cluster recover")
                .then_some(())
                .ok_or(log))
        })?;
        assert_eq!(site.s3.list("archive")?, archived);
        site.runbook("Lost disks", &[])?;
        for node in site.cluster.names() {
            site.wipe(&node)?;
        }
        for node in site.cluster.names() {
            site.cluster.restart(&node)?;
        }
    }
    site.cluster.wait_ready()?;
    wait_until("the coordinators have caught up", || {
        let behind = COORDINATORS.iter().find(|node| !site.is_ready(node));
        Ok(behind.map_or(Ok(()), |node| Err((*node).to_owned())))
    })
}

#[test]
fn a_rehearsal_beside_production_sends_and_changes_nothing() -> Result<()> {
    with_journey(|site, shop| {
        shop.run("consent set hook opted_out", &[&phone(1)])?;
        let cluster = shop.client.status()?["cluster_id"].take();
        let key = site.cluster.folder().join("identity.key");
        let _staging = rehearse(shop, &key, |copy| {
            for node in site.cluster.names() {
                site.cluster.process(&node)?.pause()?;
            }
            for key in site.s3.list("")? {
                let path = copy.join(&key);
                fs::create_dir_all(path.parent().context("no parent")?)?;
                fs::write(path, site.s3.read(&key)?)?;
            }
            for node in site.cluster.names() {
                site.cluster.process(&node)?.resume()?;
            }
            Ok(())
        })?;
        ensure!(
            site.runbook("Lost disks", &[]).is_err(),
            "production was fenced"
        );
        ensure!(site.s3.list("fenced")?.is_empty());
        assert_eq!(shop.client.status()?["cluster_id"], cluster);
        let orders = shop.run("sql --linearizable", &["SELECT count(*) AS n FROM orders"])?;
        ensure!(orders["rows"][0]["n"] == 1, "{orders}");
        ensure!(shop.take_addresses().is_empty(), "the copy has sent");
        Ok(())
    })
}
