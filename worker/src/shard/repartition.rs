//! Moves the rows of a table with table-wide keys from runs without a month into months (ADR 133).
//!
//! Owns when that is worth its cost. Such runs come from small flushes, from before the table was
//! large or converted, from an undo, and from older versions. No row is dropped.

use std::collections::BTreeSet;
use std::sync::Arc;

use tagma_core::schema::TableSchema;
use tagma_sql::run::{self, RunMerger, RunMeta};
use tagma_store::crash_point;

use super::compaction::on_blocking_thread;
use super::error::Result;
use super::flush::{NewRun, Part, encode_part};
use super::limits::UpkeepLimits;
use super::maintenance::Maintenance;
use super::manifest::TableManifest;
use super::partition;
use super::rewrite::{POINTS, delete_on_error, keys, replace_runs};

/// Runs without a month are repartitioned once they hold at least one in this many of the table's
/// rows that are not superseded.
const SHARE_DIVISOR: u64 = 32;

/// The most runs that one step merges, with a buffer for each section.
const STEP_RUNS_MAX: usize = 32;

/// The memory that is reserved for each byte of the inputs, because their rows are decoded.
const DECODED_FACTOR: u64 = 4;

/// The keys of the runs in which this owner has found no month that is large enough.
#[derive(Debug, Default)]
pub struct RepartitionProgress(BTreeSet<String>);

/// Repartitions some runs of the first table that is due, and returns whether it took such a step.
///
/// # Errors
/// See [`super::Error`]. After any error but `Lost`, the shard is unchanged.
pub async fn repartition(
    upkeep: &mut Maintenance,
    progress: &mut RepartitionProgress,
) -> Result<bool> {
    let manifest = &upkeep.checkpoint.manifest;
    let due = manifest.tables.iter().find_map(|table| {
        let runs = due_runs(table, progress, &upkeep.limits);
        (!runs.is_empty()).then(|| (table.schema.clone(), runs))
    });
    let Some((schema, old)) = due else {
        return Ok(false);
    };
    let stored = &mut progress.0;
    stored.retain(|key| manifest.run_keys().any(|listed| listed == key.as_str()));
    let bytes: u64 = old.iter().map(|run| run.bytes).sum();
    let run_bytes = (bytes * DECODED_FACTOR).min(upkeep.limits.run_bytes as u64);
    let Some(_memory) = upkeep.reserve_memory(run_bytes).await else {
        return Ok(false);
    };
    let mut put = Vec::new();
    let new = write_months(upkeep, &schema, &old, &mut put).await;
    let Some(new) = delete_on_error(upkeep, &put, new).await? else {
        progress.0.extend(keys(&old));
        return Ok(true);
    };
    let mut next = upkeep.checkpoint.clone();
    replace_runs(&mut next, &schema, &old, &new);
    upkeep.replace(next, POINTS).await?;
    let remaining = new.iter().filter(|run| run.partition.is_none());
    progress.0.extend(remaining.map(|run| run.key.clone()));
    let table = schema.name.as_str();
    upkeep.shard.rewritten(table, &keys(&old), new);
    Ok(true)
}

/// The runs that the table's next repartitioning step reads; empty if none is due.
fn due_runs(
    table: &TableManifest,
    progress: &RepartitionProgress,
    limits: &UpkeepLimits,
) -> Vec<Arc<RunMeta>> {
    let stored: u64 = table.runs.iter().map(|run| run.rows).sum();
    if !table.schema.has_table_keys()
        || !partition::by_month(&table.schema, stored, limits.partition_rows)
    {
        return Vec::new();
    }
    let mut runs = Vec::from_iter(&table.runs);
    runs.retain(|run| run.superseded_at.is_none() && run.links_removal.is_none());
    let current: u64 = runs.iter().map(|run| run.rows).sum();
    runs.retain(|run| run.partition.is_none() && !progress.0.contains(&run.key));
    let rows: u64 = runs.iter().map(|run| run.rows).sum();
    if rows < (current / SHARE_DIVISOR).max(partition::month_rows_min(limits.partition_rows)) {
        return Vec::new();
    }
    let mut step = Vec::new();
    let mut bytes = 0;
    for run in runs.into_iter().take(STEP_RUNS_MAX) {
        step.push(Arc::new(run.clone()));
        bytes += run.bytes;
        if bytes >= limits.run_bytes as u64 {
            break;
        }
    }
    step
}

/// Stores the rows of `runs` by month, as a series of flushes would, and adds the keys to `put`.
/// Returns `None`, and stores nothing, if no month is large enough among the first rows. Every step
/// therefore moves rows into a month, and never just splits runs that a compaction would merge
/// again.
async fn write_months(
    upkeep: &Maintenance,
    schema: &TableSchema,
    runs: &[Arc<RunMeta>],
    put: &mut Vec<String>,
) -> Result<Option<Vec<RunMeta>>> {
    let (table, inputs, blocks) = (schema.clone(), runs.to_vec(), upkeep.blocks.clone());
    // The sections of the outputs are chosen when they are encoded.
    let open = async move { Ok(RunMerger::open(&table, &inputs, &blocks, usize::MAX).await?) };
    let mut merger = on_blocking_thread(upkeep, open).await?;
    let mut outputs: Vec<RunMeta> = Vec::new();
    while !merger.is_finished() {
        let encoded;
        (merger, encoded) = encode_next(upkeep, schema, merger).await?;
        let has_month = encoded.iter().any(|run| run.meta.partition.is_some());
        if !has_month && outputs.is_empty() {
            return Ok(None);
        }
        crash_point("compaction.after_merge");
        for run in encoded {
            let key = &run.meta.key;
            upkeep.store.create(key, run.object, run.nonce).await?;
            put.push(key.clone());
            outputs.push(run.meta);
        }
    }
    let read: u64 = runs.iter().map(|run| run.rows).sum();
    let written: u64 = outputs.iter().map(|run| run.rows).sum();
    if read != written {
        let table = schema.name.to_string();
        let reason = format!("repartitioning {read} rows wrote {written}");
        return Err(run::Error::Shape { table, reason }.into());
    }
    Ok(Some(outputs))
}

/// Encodes as many of the next rows as fill half of the maximum run size in memory.
async fn encode_next(
    upkeep: &Maintenance,
    schema: &TableSchema,
    mut merger: RunMerger,
) -> Result<(RunMerger, Vec<NewRun>)> {
    let owner = (upkeep.shard.id(), upkeep.epoch);
    let flushed = upkeep.checkpoint.manifest.flushed;
    let limits = upkeep.limits.clone();
    let schema = schema.clone();
    let encode = async move {
        let rows = merger.next_batches(limits.run_bytes / 2).await?;
        let months = partition::split(&schema, &rows, limits.partition_rows);
        drop(rows);
        let mut runs = Vec::new();
        for (partition, batches) in months.map_err(run::Error::from)? {
            let part = Part {
                schema: schema.clone(),
                partition,
                batches,
            };
            runs.push(encode_part(owner, flushed, part, limits.section_rows)?);
        }
        Ok((merger, runs))
    };
    on_blocking_thread(upkeep, encode).await
}
