//! After an erasure's deadline, none of the person's values is in any file of the cluster.

use std::{
    path::Path,
    sync::atomic::{AtomicBool, Ordering},
    thread,
};

use anyhow::{Context, Result, anyhow, ensure};
use tagma_tests::harness::{Cluster, Flags, Server, has_crash_points, wait_until};

use super::{
    decode::{find_markers, marker},
    marked_services::MarkedServices,
    marked_shop::{LABELS, MarkedShop, OTHERS, dump, marked, receipt_lines},
    marked_webhook,
};

/// The directory of a test is not known when its servers start.
const FILE_ROOTS: &str = "--channel-file-roots=/";

/// Rows reach runs, and identifiers checkpoints, before the erasure. Garbage collection and the
/// floor keep their defaults, which a purge must override.
const FLAGS: Flags = Flags {
    coordinator: &[
        "--erasure-deadline=10s",
        "--checkpoint-identifiers=100",
        "--checkpoint-keys=10",
        "--checkpoint-interval=100ms",
        FILE_ROOTS,
        "--channel-hosts=127.0.0.1",
        "--channel-secret-dirs=/",
    ],
    worker: &["--flush-rows=50"],
};

#[test]
fn no_marker_is_left_after_the_deadline_despite_loads_merges_runs_and_kills() -> Result<()> {
    let mut cluster = Cluster::start_with(3, 2, FLAGS)?;
    let outcome = erase_under_faults(&mut cluster);
    outcome.map_err(|error| cluster.failure(&error))
}

fn erase_under_faults(cluster: &mut Cluster) -> Result<()> {
    let shop = MarkedShop::fill(cluster.client())?;
    let services = MarkedServices::connect(&shop)?;
    marked_webhook::connect(&shop)?;
    let folder = cluster.folder().to_owned();
    export_into(&shop, &folder)?;
    check_planted(&folder)?;
    let before = shop.run("count TRUE --linearizable", &[])?;
    ensure!(before["count"] == OTHERS + 1, "{before}");
    let is_done = AtomicBool::new(false);
    let rounds = thread::scope(|scope| {
        let work = scope.spawn(|| {
            let mut rounds = 0;
            while rounds == 0 || !is_done.load(Ordering::Relaxed) {
                shop.add_merged_visits(rounds)?;
                // A kill or the purge may end a run.
                let _ended = shop.client.attempt(&["tag", "run"])?;
                rounds += 1;
            }
            anyhow::Ok(rounds)
        });
        let erased = erase_and_kill(cluster, &shop, &before["index"].to_string());
        is_done.store(true, Ordering::Relaxed);
        let rounds = work.join().map_err(|_| anyhow!("the workload panicked"));
        erased.and(rounds?)
    })?;
    check_clean(&folder)?;
    services.check_erased(&shop)?;
    marked_webhook::send_order(&shop)?;
    marked_webhook::check_erased(&shop)?;
    shop.check_others(rounds)?;
    shop.check_oracle(rounds)?;
    let letters = shop.dead_letters(&[])?;
    ensure!(letters.len() == 1, "{letters:?}");

    // The old dump under another name, and the undo of a load that had the person.
    let reloaded = shop.load("customers", "tomorrow", &dump(&marker("upload")))?;
    ensure!(reloaded["rows"] == OTHERS, "{reloaded}");
    ensure!(reloaded["suppressed"] == 1, "{reloaded}");
    let lines = receipt_lines().replace("tea", "green tea");
    let reloaded = shop.load("receipt_lines", "later_lines", &lines)?;
    ensure!(reloaded["suppressed"] == 2, "{reloaded}");
    shop.undo("changes")?;
    shop.undo("login")?;
    shop.run("dead-letter replay", &[])?;
    shop.run("tag run", &[])?;
    shop.check_others(rounds)?;
    shop.check_oracle(rounds)?;
    check_clean(&folder)
}

/// Erases the marked customer, and kills the leader and a worker before the purge and during it.
fn erase_and_kill(cluster: &mut Cluster, shop: &MarkedShop, before: &str) -> Result<()> {
    let erased = shop.run("privacy erase --yes", &[&marked()])?;
    ensure!(erased["erasure"]["dead_letters"] == 2, "{erased}");
    // Before a kill empties the leader's memory.
    marked_webhook::check_erased(shop)?;
    let id = &erased["erasure"]["id"];
    let id = id.as_str().map_or_else(|| id.to_string(), str::to_owned);
    let earlier = shop.count("TRUE", &["--at", before])?;
    ensure!(earlier == OTHERS, "{earlier} people at index {before}");
    let wait_for = |states: &[&str]| {
        wait_until("the erasure proceeds", || {
            let shown = shop.run("privacy show", &[&id])?;
            let state = shown.get("erasure").unwrap_or(&shown)["state"].as_str();
            let is_reached = state.is_some_and(|state| states.contains(&state));
            Ok(is_reached.then_some(()).ok_or(shown.to_string()))
        })
    };
    for (worker, next) in [(1, &["purging", "completed"][..]), (2, &["completed"])] {
        let leader = shop.run("cluster status", &[])?["leader"].as_u64();
        let leader = leader.context("no leader")?;
        cluster.kill_coordinator(leader)?;
        cluster.kill_worker(worker)?;
        cluster.restart_coordinator(leader)?;
        cluster.restart_worker(worker)?;
        cluster.wait_ready()?;
        wait_for(next)?;
    }
    Ok(())
}

/// Writes a snapshot of all tags and identifiers into the directory that is searched.
fn export_into(shop: &MarkedShop, folder: &Path) -> Result<()> {
    let document = format!(
        "export: lake\ndestination: {{location: {}}}\ntags: all\nidentifiers: [member, email]\n",
        folder.join("exports").display()
    );
    shop.run("apply -f", &[&shop.file("lake.yaml", &document)?])?;
    shop.run("export run lake", &[]).map(drop)
}

/// Checks that the search finds every marker, also in runs, tag packs and exported snapshots.
fn check_planted(folder: &Path) -> Result<()> {
    wait_until("the markers are in every store", || {
        let found = find_markers(folder)?;
        let is_in = |label: &str, prefix: &str| {
            let mut files = found.get(label).into_iter().flatten();
            files.any(|file| file.to_string_lossy().contains(prefix))
        };
        let is_complete = found.keys().eq(LABELS.iter())
            && is_in("oldname", "/run-")
            && is_in("city", "/tag/")
            && is_in("member", "/journal/")
            && is_in("name", "exports/lake/")
            && is_in("alias", "exports/lake/")
            && is_in("city", "/delivery/")
            && is_in("property", "/delivery/")
            && is_in("replaced", "/delivery/")
            && is_in("tasknote", "/delivery/");
        Ok(is_complete.then_some(()).ok_or(format!("{found:#?}")))
    })
}

fn check_clean(folder: &Path) -> Result<()> {
    let found = find_markers(folder)?;
    ensure!(found.is_empty(), "markers are left: {found:#?}");
    Ok(())
}

#[test]
fn known_bug_dead_letters_that_an_erasure_leaves_are_found() -> Result<()> {
    if !has_crash_points()? {
        eprintln!("skipped: the binary has no known bugs");
        return Ok(());
    }
    let bug = Some("bug.keeps_erased_dead_letters=return");
    let mut server = Server::launch_with(&[FILE_ROOTS], bug)?;
    server.wait_ready()?;
    let shop = MarkedShop::fill(server.client())?;
    export_into(&shop, server.folder())?;
    shop.run("privacy erase --yes --purge", &[&marked()])?;
    let found = find_markers(server.folder())?;
    // Exactly what the two dead letters contain: every other store is clean.
    let labels = Vec::from_iter(found.keys());
    assert_eq!(labels, ["letter", "line", "member"], "{found:#?}");
    shop.check_others(0)
}
