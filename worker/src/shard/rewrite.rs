//! Rewrites runs without some of their rows.
//!
//! All other rows are kept, and the old run becomes garbage, as after a compaction. The callers
//! (`expiry`, `undone`, `retention` and `purge`) choose the rows to drop: those that are visible at
//! no readable index.

use std::sync::Arc;

use arrow::array::RecordBatch;
use arrow::error::ArrowError;
use tagma_core::schema::TableSchema;
use tagma_sql::run::{RunMeta, RunOptions, rows_staying};
use tagma_store::Nonce;

use super::error::{Error, Result};
use super::flush::framed;
use super::maintenance::Maintenance;
use super::manifest::{Checkpoint, Garbage, run_key};

/// The crash points around the commit of rewritten runs, shared with compaction.
pub(super) const POINTS: [&str; 3] = [
    "compaction.after_put",
    "compaction.before_commit",
    "compaction.after_commit",
];

/// Stores a copy of `run` with only the rows that `stays` keeps; `None` if it keeps none. No
/// manifest refers to the copy yet.
pub(super) async fn rewrite(
    upkeep: &Maintenance,
    schema: &TableSchema,
    run: &Arc<RunMeta>,
    stays: impl Fn(RecordBatch) -> Result<RecordBatch, ArrowError> + Send + 'static,
) -> Result<Option<RunMeta>> {
    let nonce = Nonce::random();
    let owner = (upkeep.shard.id(), upkeep.epoch);
    let flushed = upkeep.checkpoint.manifest.flushed;
    let options = RunOptions {
        key: run_key(owner, &schema.name, flushed, nonce),
        level: run.level,
        partition: run.partition,
        section_rows: upkeep.limits.section_rows,
    };
    let (superseded_at, superseded_under) = (run.superseded_at, run.superseded_under.clone());
    let links_removal = run.links_removal;
    let (blocks, schema, run) = (upkeep.blocks.clone(), schema.clone(), Arc::clone(run));
    let runtime = tokio::runtime::Handle::current();
    let written = tokio::task::spawn_blocking(move || {
        let staying = rows_staying(&schema, &run, &blocks, &options, stays);
        let staying = runtime.block_on(staying)?;
        Ok::<_, Error>(framed(schema, staying, nonce))
    });
    let shard = owner.0;
    let written = written
        .await
        .map_err(|source| Error::Panicked { shard, source })??;
    if written.meta.rows == 0 {
        return Ok(None);
    }
    let key = &written.meta.key;
    upkeep.store.create(key, written.object, nonce).await?;
    Ok(Some(RunMeta {
        superseded_at,
        superseded_under,
        links_removal,
        ..written.meta
    }))
}

/// Returns `written`. If it is an error, first deletes the objects in `put`: no manifest will refer
/// to them, and each retry would leave more of them until the store is full.
///
/// # Errors
/// The error in `written`.
pub(super) async fn delete_on_error<T>(
    upkeep: &Maintenance,
    put: &[String],
    written: Result<T>,
) -> Result<T> {
    if written.is_err() {
        for key in put {
            if let Err(error) = upkeep.store.delete(key).await {
                tracing::debug!(
                    key,
                    %error,
                    "failed to delete an unused object, the shard's next owner will delete it"
                );
            }
        }
    }
    written
}

/// Replaces a table's runs `old` with `new` in the manifest, and lists the old ones as garbage.
pub(super) fn replace_runs(
    next: &mut Checkpoint,
    schema: &TableSchema,
    old: &[Arc<RunMeta>],
    new: &[RunMeta],
) {
    let table = next.manifest.table_mut(schema);
    table
        .runs
        .retain(|run| old.iter().all(|old| old.key != run.key));
    table.runs.extend(new.iter().cloned());
    let since = next.manifest.flushed;
    let garbage = old
        .iter()
        .map(|run| Garbage::new(run.key.clone(), run.bytes, since));
    next.manifest.garbage.extend(garbage);
}

/// Size of the largest run, which determines the memory for rewriting them one at a time.
pub(super) fn largest_bytes<'a>(runs: impl IntoIterator<Item = &'a Arc<RunMeta>>) -> u64 {
    runs.into_iter().map(|run| run.bytes).max().unwrap_or(0)
}

/// The object keys of `runs`.
pub(super) fn keys(runs: &[Arc<RunMeta>]) -> Vec<String> {
    runs.iter().map(|run| run.key.clone()).collect()
}
