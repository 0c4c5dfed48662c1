//! The values of live tags at an index: for a request, and ahead of requests.

use std::collections::BTreeSet;
use std::sync::Arc;

use tagma_core::schema::Name;
use tagma_engine::eval::Sections;
use tagma_engine::section::TagSection;

use super::changes::last_expiry;
use super::inputs::{Input, Schedule};
use super::update::{Updated, update};
use crate::exec::snapshot::Snapshot;
use crate::exec::{BrokenOff, Result};
use crate::shard::Shard;
use crate::tags::{LastRead, LiveKey, Tags};

/// The values of a live version at the snapshot's index, if they are in memory.
pub(in crate::exec) fn cached_live_section(
    snapshot: &Snapshot,
    tags: &Tags,
    tag: &Name,
    version: &str,
) -> Option<Arc<TagSection>> {
    let key = LiveKey {
        version: version.to_owned(),
        tag: tag.clone(),
        shard: snapshot.shard,
    };
    let live = tags.live().get(&key, LastRead::now(snapshot.index))?;
    live.at(snapshot.index, last_expiry(snapshot))
}

/// The values at the snapshot's index of tags with their version keys.
///
/// # Errors
/// That of the first tag that cannot be computed.
#[tagma_macros::boxed]
pub(in crate::exec) async fn live_sections(
    snapshot: &Snapshot,
    tags: &Tags,
    wanted: &[(&Name, &str)],
) -> Result<Sections> {
    let (mut schedule, read) = (Schedule::new(tags, snapshot), LastRead::now(snapshot.index));
    let mut inputs: Vec<Input> = Vec::with_capacity(wanted.len());
    for (tag, version) in wanted {
        inputs.push(schedule.add(tag, version, read).await?);
    }
    let updated = run(snapshot, tags, schedule).await?;
    if let Some((_, error)) = updated.errors.into_iter().next() {
        return Err(error);
    }
    let section = |input: &Input| input.section(&updated.values);
    Ok(inputs.iter().map(section).collect())
}

/// Brings the live tags that are in use in a shard to its newest index, so that few people are left
/// for a request. Also drops the cached rows of runs that were replaced.
pub async fn keep_up_live(tags: &Tags, shard: &Shard) {
    let (state, in_use) = (shard.state(), tags.live().in_use(shard.id()));
    if in_use.is_empty() {
        return;
    }
    let runs = state.tables.values().flat_map(|table| &table.runs);
    let runs: BTreeSet<&str> = runs.map(|run| run.key.as_str()).collect();
    let rows = tags.live().rows(shard.id());
    rows.retain(&|key| runs.contains(key));
    let snapshot = Snapshot {
        shard: shard.id(),
        index: state.applied,
        state: Arc::clone(&state),
    };
    let (mut schedule, mut errors) = (Schedule::new(tags, &snapshot), Vec::new());
    for live in &in_use {
        let LiveKey { tag, version, .. } = &live.key;
        if let Err(error) = schedule.add(tag, version, live.last_read()).await {
            errors.push((tag.clone(), error));
        }
    }
    if let Ok(updated) = run(&snapshot, tags, schedule).await {
        errors.extend(updated.errors);
    }
    for (tag, error) in errors {
        // The next request for the tag gets the error.
        tracing::debug!(shard = %snapshot.shard, %tag, %error, "failed to update a live tag");
    }
    in_use.iter().for_each(|live| tags.live().checkpoint(live));
}

async fn run(snapshot: &Snapshot, tags: &Tags, schedule: Schedule<'_>) -> Result<Updated> {
    let steps = schedule.into_steps();
    let current = steps.iter().map(|step| step.current.clone());
    if let Some(values) = current.collect::<Option<Vec<_>>>() {
        return Ok(Updated {
            values: values.into_iter().map(Some).collect(),
            errors: Vec::new(),
        });
    }
    let loaded = steps.iter().filter(|step| step.is_loaded);
    let loaded = Vec::from_iter(loaded.map(|step| Arc::clone(&step.tag)));
    let (threads, rows) = (&tags.live().threads, tags.live().rows(snapshot.shard));
    let updating = update(Arc::clone(threads), rows, snapshot.clone(), steps);
    // The caller may go away. The next one then finds what was computed.
    let threads = Arc::clone(threads);
    let task = tokio::spawn(async move { threads.run(updating).await });
    let updated = task.await.map_err(|_| BrokenOff)??;
    loaded.iter().for_each(|tag| tags.live().checkpoint(tag));
    Ok(updated)
}
