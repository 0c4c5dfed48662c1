//! The final checks of a run: repeats earlier queries, and runs the checkers on the history.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use anyhow::{Context, Result};
use serde_json::Value;
use tokio::time::{sleep, timeout};

use super::check::{
    Found, Violation, changed, miscounted, not_linearizable, not_once, stale, two_writers,
};
use super::clients::{Shared, ask_again, versions};
use super::history::{Answer, Fate, History, Reign, Version};
use super::visits::LEDGER;
use crate::harness::{Client, Cluster, PATIENCE, wait_until};

/// The maximum number of earlier queries that are repeated at the end.
const ASKED_AGAIN: usize = 150;

/// The pause before a failed call to a coordinator is retried.
const PAUSE: Duration = Duration::from_millis(200);

/// Adds every coordinator's tag versions to the history, and repeats a sample of its queries.
///
/// # Errors
/// A coordinator does not list its versions in time, or a query is rejected unexpectedly.
pub(super) async fn look_back(shared: &Shared, history: &mut History) -> Result<()> {
    for coordinator in 1..=shared.lines.count() {
        let known = timeout(PATIENCE, known_versions(shared, coordinator)).await;
        let known = known.with_context(|| format!("coordinator {coordinator} tells no tags"))?;
        history.versions.extend(known);
    }
    history.versions.sort_unstable();
    history.versions.dedup();
    let step = history.answers.len() / ASKED_AGAIN + 1;
    let old: Vec<Answer> = history.answers.iter().step_by(step).copied().collect();
    for (coordinator, answer) in (1..).zip(&old) {
        let told = ask_again(shared.lines.to(coordinator), answer).await?;
        history.answers.extend(told);
    }
    Ok(())
}

/// The tag versions that a coordinator lists. It retries, because the coordinator may only just
/// have restarted after the last fault.
async fn known_versions(shared: &Shared, coordinator: u64) -> Vec<Version> {
    loop {
        if let Some(known) = versions(shared.lines.to(coordinator)).await {
            return known;
        }
        sleep(PAUSE).await;
    }
}

/// The shard ownerships that each process acquired, parsed from its log.
///
/// # Errors
/// Never in practice: it only looks up processes by the cluster's own names.
pub(super) fn reigns(cluster: &mut Cluster) -> Result<BTreeSet<Reign>> {
    let mut reigns = BTreeSet::new();
    for name in cluster.names() {
        let log = cluster.process(&name)?.log();
        reigns.extend(log.lines().filter_map(|line| reign(&name, line)));
    }
    Ok(reigns)
}

fn reign(worker: &str, line: &str) -> Option<Reign> {
    let (_, fields) = line.split_once("shard ownership acquired shard=")?;
    let (shard, epoch) = fields.split_once(" epoch=")?;
    Some(Reign {
        shard: shard.parse().ok()?,
        epoch: epoch.parse().ok()?,
        worker: worker.to_owned(),
    })
}

/// Runs all checkers, and returns the violations.
pub(super) fn judge(client: &Client, shared: &Shared, history: &History) -> Vec<Violation> {
    let mut violations = match acknowledged(client, shared) {
        Ok(found) => not_once(&history.requests, &found),
        // For example, the disk lost acknowledged entries, so that index is never reached again.
        Err(error) => vec![Violation::NotHealed(format!("{error:#}"))],
    };
    violations.extend(changed(&history.answers));
    violations.extend(stale(&history.answers));
    violations.extend(two_writers(&history.reigns));
    // The rows of an abandoned request may appear at any index, so counts could not be checked.
    let mut requests = history.requests.iter();
    if requests.all(|request| request.fate != Fate::Unknown) {
        let counts = miscounted(&history.requests, &history.versions, &history.answers);
        violations.extend(counts);
    }
    let keys = history.operations.iter();
    violations.extend(keys.filter_map(|(key, operations)| not_linearizable(key, operations)));
    violations
}

/// The rows found per request, read at an index that includes every acknowledged write.
fn acknowledged(client: &Client, shared: &Shared) -> Result<BTreeMap<(u32, u32), Found>> {
    let newest = shared.newest().to_string();
    let counted = client.until_done(&["count", "TRUE", "--at-least", &newest])?;
    let index = counted["index"].as_u64().context("no index")?.to_string();
    ledger(client, &index)
}

/// The rows found per request at a log index.
fn ledger(client: &Client, index: &str) -> Result<BTreeMap<(u32, u32), Found>> {
    let told = wait_until("the table tells its rows", || {
        let told = client.ask(&["sql", LEDGER, "--at", index]);
        Ok(told.map_err(|error| error.to_string()))
    })?;
    let rows = told["rows"].as_array().context("no rows")?;
    let number = |row: &Value, name: &str| {
        let number = row[name].as_u64();
        number.with_context(|| format!("no {name} in {row}"))
    };
    let found = rows.iter().map(|row| {
        let writer = u32::try_from(number(row, "writer")?)?;
        let request = u32::try_from(number(row, "request")?)?;
        let found = Found {
            rows: number(row, "found")?,
            different: number(row, "different")?,
            last: number(row, "last")?,
        };
        Ok(((writer, request), found))
    });
    found.collect()
}
