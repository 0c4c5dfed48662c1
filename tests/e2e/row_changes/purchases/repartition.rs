//! Kills a server at each stage of moving order lines into months (ADR 133).

use std::fs;

use anyhow::{Context, Result, ensure};
use bytes::Bytes;
use serde::{Deserialize, de::IgnoredAny};
use tagma_core::catalog::codec;
use tagma_store::{ObjectKind, ObjectReader};
use tagma_tests::{
    findings::{Named, command, test_seed},
    harness::{Server, files_below, wait_until},
};

use super::history::{BY_MONTH, Shop};
use super::random::{Check, check_past, check_present, define_tags, export_and_split};
use super::sales::KEYS_PER_ORDER;

/// With the default threshold, the shop is too small to be stored by month.
const UNPARTITIONED: &[&str] = &[];

/// Repartitioning shares these with compaction, which only follows a flush.
const BEFORE_COMMIT: [&str; 3] = [
    "compaction.after_merge",
    "compaction.after_put",
    "compaction.before_commit",
];
const AFTER_COMMIT: &str = "compaction.after_commit";

/// The fields of a shard's manifest that show how its runs are partitioned.
#[derive(Debug, Deserialize)]
struct Manifest {
    tables: Vec<Table>,
}

#[derive(Debug, Deserialize)]
struct Table {
    runs: Vec<Run>,
}

#[derive(Debug, Deserialize)]
struct Run {
    key: String,
    rows: u64,
    partition: Option<IgnoredAny>,
    superseded_at: Option<u64>,
}

/// The rows in the current runs of `orders`, in all shards.
#[derive(Debug, Default)]
struct Layout {
    rows_in_months: u64,
    other_rows: u64,
}

impl Layout {
    /// Reads a backup, because the store also has manifests that were never committed.
    fn read(server: &Server) -> Result<Self> {
        let directory = tempfile::tempdir()?;
        let backup = directory.path().join("backup");
        let client = server.client();
        client.until_done(&["backup", "create", &backup.to_string_lossy()])?;
        let mut layout = Self::default();
        for path in files_below(&backup.join("objects/shard"))? {
            let name = path.to_string_lossy();
            if !name.contains("/manifest-") {
                continue;
            }
            let content = Bytes::from(fs::read(&path)?);
            let object = ObjectReader::parse(content, ObjectKind::ShardManifest, &name)?;
            let manifest: Manifest = codec::decode(&object.section(0)?, "shard manifest")?;
            let mut runs = Vec::from_iter(manifest.tables.iter().flat_map(|table| &table.runs));
            runs.retain(|run| run.key.contains("/run-orders-") && run.superseded_at.is_none());
            for run in runs {
                match run.partition {
                    Some(_) => layout.rows_in_months += run.rows,
                    None => layout.other_rows += run.rows,
                }
            }
        }
        Ok(layout)
    }

    /// The lines of one order have no time, and so never get a month.
    fn is_by_month(&self) -> bool {
        self.rows_in_months > 0 && self.other_rows < KEYS_PER_ORDER as u64
    }
}

#[test]
fn kills_during_repartitioning_change_no_result_and_it_finishes() -> Result<()> {
    skip_without_crash_points!();
    let test = "kills_during_repartitioning_change_no_result_and_it_finishes";
    let seed = test_seed();
    let repeat = command("e2e", test, seed);
    let _named = Named::new(repeat.clone());
    run(seed).with_context(|| format!("seed {seed}; repeat with {repeat}"))
}

fn run(seed: u64) -> Result<()> {
    let mut shop = define_tags(Shop::open(seed, true, UNPARTITIONED)?)?;
    shop.merge()?;
    export_and_split(&mut shop)?;
    check_present(&mut shop, Check::Everything)?;
    let layout = Layout::read(&shop.api.server)?;
    ensure!(layout.rows_in_months == 0, "at first: {layout:?}");

    for point in BEFORE_COMMIT {
        let layout = kill_and_check(&mut shop, point).context(point)?;
        ensure!(!layout.is_by_month(), "{point}: {layout:?}");
    }
    let layout = kill_and_check(&mut shop, AFTER_COMMIT).context(AFTER_COMMIT)?;
    ensure!(layout.rows_in_months > 0, "{AFTER_COMMIT}: {layout:?}");

    shop.configure(BY_MONTH, false);
    shop.api.server.restart()?;
    wait_until("every line with a time is in a month", || {
        let layout = Layout::read(&shop.api.server)?;
        let is_done = layout.is_by_month();
        Ok(is_done.then_some(()).ok_or(format!("{layout:?}")))
    })?;
    check_present(&mut shop, Check::Everything).context("after the repartitioning")?;
    check_past(&mut shop)?;
    shop.unmerge()?;
    check_present(&mut shop, Check::Everything).context("after an unmerge")?;
    shop.undo(true)?;
    check_present(&mut shop, Check::Everything).context("after an undo")
}

/// Lets the server repartition until it is killed at `point`, and checks the state that it leaves
/// with one that does not continue. Neither flushes, so only repartitioning can write a month.
fn kill_and_check(shop: &mut Shop, point: &str) -> Result<Layout> {
    shop.configure(BY_MONTH, false);
    let server = &mut shop.api.server;
    server.relaunch(Some(&format!("{point}=1*return")))?;
    server.process().wait_for_crash(point)?;

    shop.configure(UNPARTITIONED, false);
    shop.api.server.restart()?;
    check_present(shop, Check::Everything)?;
    Layout::read(&shop.api.server)
}
