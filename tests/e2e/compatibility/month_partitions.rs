//! Order lines that 0.4.0 wrote are moved into months by maintenance, and give the same responses.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

use anyhow::{Context, Result, ensure};
use tagma_core::catalog::FEATURE_LEVEL;
use tagma_tests::harness::wait_until;

use super::comparison::{HistoryEnd, differences};
use super::fixture::{Fixture, Origin, QUERY_RESPONSES, Response, describe_backup, files};
use super::removals::{removals, unlisted};
use super::script::ScriptRunner;

/// The fixture is far below the default threshold.
const PARTITION_FLAG: &str = "--partition-rows=1";

/// The shards that have the fixture's exports, which span eight months.
const SHARDS: [&str; 3] = ["00001", "00002", "00003"];
const MONTHS_MIN: usize = 6;

const REWRITES: &str = "tagma_worker_compaction_seconds_count";

#[test]
fn the_lines_of_v4_give_the_recorded_responses_once_they_are_stored_by_month() -> Result<()> {
    let Some(fixture) = Fixture::named("v4")? else {
        return Ok(());
    };
    let mut recorded = fixture.responses(QUERY_RESPONSES)?;
    recorded.retain(|one| one.step.contains("--as-of") || one.step.contains("ProfileService"));
    ensure!(!recorded.is_empty(), "the fixture has no queries of lines");

    let work = fixture.unpack()?;
    let work = work.path();
    let backup = describe_backup(work)?;
    let end = HistoryEnd {
        index: backup["index"].as_u64().context("no index")?,
        time: backup["as_of"].as_str().context("no as_of")?.to_owned(),
    };
    let old_runs = SHARDS.map(|shard| line_runs(&work.join("data"), shard));
    let mut runner = ScriptRunner::start(work, Origin::DataDirectory, &[PARTITION_FLAG])?;
    wait_until("the level has risen", || {
        let status = runner.server.client().status()?;
        let has_risen = status["feature_level"] == FEATURE_LEVEL;
        Ok(has_risen.then_some(()).ok_or(status.to_string()))
    })?;
    wait_until("every shard has written runs by month", || {
        let data = runner.server.data();
        let shards = SHARDS.iter().zip(&old_runs);
        let new_runs = shards.map(|(shard, old)| line_runs(&data, shard).difference(old).count());
        let fewest = new_runs.min().unwrap_or(0);
        // A rewrite is counted once its manifest is committed.
        let rewrites = runner.server.metric(REWRITES)?;
        let is_done = fewest >= MONTHS_MIN && rewrites >= SHARDS.len() as f64;
        let progress = format!("a shard has {fewest} new runs after {rewrites} rewrites");
        Ok(is_done.then_some(()).ok_or(progress))
    })?;
    check(&mut runner, &recorded, &end).context("after the repartitioning")?;
    runner.server.restart()?;
    check(&mut runner, &recorded, &end).context("after a restart")
}

/// The file names of one shard's runs of `order_lines`.
fn line_runs(data: &Path, shard: &str) -> BTreeSet<PathBuf> {
    let paths = files(&data.join("objects/shard").join(shard));
    let names = paths.iter().filter_map(|path| path.file_name());
    let runs = names.filter(|name| name.to_string_lossy().starts_with("run-order_lines-"));
    runs.map(PathBuf::from).collect()
}

fn check(runner: &mut ScriptRunner<'_>, recorded: &[Response], end: &HistoryEnd) -> Result<()> {
    runner.run_step("@idle")?;
    let mut found = Vec::new();
    for response in recorded {
        let now = runner.run_step(&response.step)?;
        found.extend(differences(&response.step, &response.output, &now, end));
    }
    let found = unlisted("json", found, &removals());
    ensure!(found.is_empty(), "{}", found.join("\n"));
    Ok(())
}
