//! Compaction: merges many small runs into fewer large ones.
//!
//! Owns which runs are merged: those of one level of one partition, once there are more than the
//! limit. The result is a run of the next level. A run that is larger than all others together is
//! skipped; otherwise a few moved or late rows would cause a whole month to be rewritten. All due
//! merges of a table share one manifest, because two years of rows fill 24 partitions at the same
//! time and each manifest lists the whole shard. No row is dropped (`rewrite` does that), so no
//! result changes at any index. Inputs stay stored, since readers may hold older snapshots; the
//! manifest lists them as garbage.
//!
//! No output is larger than the maximum run size. A run that is too large to be merged with
//! another of its size does not count towards its level's limit. Superseded runs are merged only
//! with each other (ADR 131), and runs with the identity links of expired rows only by `retention`.

use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::sync::Arc;

use tagma_core::LogIndex;
use tagma_core::schema::TableSchema;
use tagma_sql::run::{Partition, RunMerger, RunMeta, RunOptions};
use tagma_sql::tables::is_superseded;
use tagma_store::{Nonce, crash_point};

use super::error::{Error, Result};
use super::flush::framed;
use super::limits::UpkeepLimits;
use super::maintenance::Maintenance;
use super::manifest::{ShardManifest, run_key};
use super::partition::has_months;
use super::rewrite::{POINTS, delete_on_error, keys, replace_runs};

/// Level of a run that a merge ended at the maximum size. Such runs are not merged again, so every
/// merge reduces the number of candidates and compaction terminates.
const FINAL_LEVEL: u8 = u8::MAX;

/// The maximum number of superseded rows that one compaction merges, because the shard's next flush
/// waits for it. It equals 256 rows for each person of a chunk.
const HISTORY_ROWS_MAX: u64 = 1 << 24;

/// Runs to merge.
#[derive(Debug)]
struct Merge {
    schema: TableSchema,
    partition: Option<Partition>,
    level: u8,
    runs: Vec<Arc<RunMeta>>,
}

/// The properties of the runs that a merge writes.
pub(super) struct Output<'a> {
    pub(super) schema: &'a TableSchema,
    pub(super) partition: Option<Partition>,
    pub(super) level: u8,
    pub(super) superseded_at: Option<LogIndex>,
}

/// Merges all full levels of one table, in every partition, or else one table's superseded runs.
/// Returns whether it merged any. It stops early if a flush becomes due while it waits for memory.
///
/// # Errors
/// See [`Error`]. After any error but `Lost`, the shard is unchanged.
pub async fn compact(upkeep: &mut Maintenance) -> Result<bool> {
    let due = choose(&upkeep.checkpoint.manifest, &upkeep.limits);
    if due.is_empty() {
        return Ok(false);
    }
    crash_point("compaction.before_read");
    let mut next = upkeep.checkpoint.clone();
    let (mut all, mut put) = (Vec::with_capacity(due.len()), Vec::new());
    for one in due {
        let input_bytes = one.runs.iter().map(|run| run.bytes).sum();
        let Some(_memory) = upkeep.reserve_memory(input_bytes).await else {
            break;
        };
        let outputs = merge(upkeep, &one, &mut put).await;
        let outputs = delete_on_error(upkeep, &put, outputs).await?;
        replace_runs(&mut next, &one.schema, &one.runs, &outputs);
        all.push((one, outputs));
    }
    if all.is_empty() {
        return Ok(false);
    }
    upkeep.replace(next, POINTS).await?;
    for (merge, outputs) in all {
        let table = merge.schema.name.as_str();
        upkeep.shard.rewritten(table, &keys(&merge.runs), outputs);
    }
    Ok(true)
}

/// Merges the runs and stores the outputs, usually one, adding their keys to `put`. No manifest
/// references them yet.
async fn merge(upkeep: &Maintenance, merge: &Merge, put: &mut Vec<String>) -> Result<Vec<RunMeta>> {
    let (schema, runs) = (merge.schema.clone(), merge.runs.clone());
    let (blocks, section_rows) = (upkeep.blocks.clone(), upkeep.limits.section_rows);
    let open = async move { Ok(RunMerger::open(&schema, &runs, &blocks, section_rows).await?) };
    let merger = on_blocking_thread(upkeep, open).await?;
    let output = Output {
        schema: &merge.schema,
        partition: merge.partition,
        level: merge.level + 1,
        superseded_at: merge.runs.iter().filter_map(|run| run.superseded_at).max(),
    };
    write_runs(upkeep, merger, &output, put).await
}

/// Stores the rows of `merger` as runs, and adds their keys to `put`.
pub(super) async fn write_runs(
    upkeep: &Maintenance,
    mut merger: RunMerger,
    output: &Output<'_>,
    put: &mut Vec<String>,
) -> Result<Vec<RunMeta>> {
    let (section_rows, max_bytes) = (upkeep.limits.section_rows, upkeep.limits.run_bytes);
    let owner = (upkeep.shard.id(), upkeep.epoch);
    let flushed = upkeep.checkpoint.manifest.flushed;
    if output.superseded_at.is_some() {
        merger = merger.into_history();
    }
    let mut outputs = Vec::new();
    while !merger.is_finished() {
        let (nonce, schema) = (Nonce::random(), output.schema.clone());
        let options = RunOptions {
            key: run_key(owner, &schema.name, flushed, nonce),
            level: output.level,
            partition: output.partition,
            section_rows,
        };
        let encode = async move {
            let encoded = merger.next_run(&options, max_bytes).await?;
            Ok((merger, framed(schema, encoded, nonce)))
        };
        let mut run;
        (merger, run) = on_blocking_thread(upkeep, encode).await?;
        if run.meta.rows == 0 {
            continue;
        }
        if merger.was_full() {
            run.meta.level = FINAL_LEVEL;
        }
        run.meta.superseded_at = output.superseded_at;
        if output.superseded_at.is_some() {
            run.meta.superseded_under = output.schema.ranking_rule();
        }
        crash_point("compaction.after_merge");
        let key = &run.meta.key;
        upkeep.store.create(key, run.object, nonce).await?;
        put.push(key.clone());
        outputs.push(run.meta);
    }
    Ok(outputs)
}

/// Runs CPU-heavy `work` outside the async runtime's threads.
pub(super) async fn on_blocking_thread<T: Send + 'static>(
    upkeep: &Maintenance,
    work: impl Future<Output = Result<T>> + Send + 'static,
) -> Result<T> {
    let (runtime, shard) = (tokio::runtime::Handle::current(), upkeep.shard.id());
    let joined = tokio::task::spawn_blocking(move || runtime.block_on(work)).await;
    joined.map_err(|source| Error::Panicked { shard, source })?
}

/// The merges of the first table that has a full level, or else those of one table's superseded
/// runs.
fn choose(manifest: &ShardManifest, limits: &UpkeepLimits) -> Vec<Merge> {
    // The margin lets an output be slightly larger than its inputs without being split.
    let input_bytes = (limits.run_bytes - limits.run_bytes / 8) as u64;
    let can_be_merged = |run: &&RunMeta| {
        run.level != FINAL_LEVEL && run.bytes <= input_bytes / 2 && run.links_removal.is_none()
    };
    let current = manifest.tables.iter().map(|table| {
        let mut levels: BTreeMap<(Option<Partition>, u8), Vec<&RunMeta>> = BTreeMap::new();
        let runs = table.runs.iter().filter(can_be_merged);
        for run in runs.filter(|run| run.superseded_at.is_none()) {
            // If a table is no longer partitioned after a conversion, its months are merged
            // together.
            let by_month = has_months(&table.schema);
            let group = (run.partition.filter(|_| by_month), run.level);
            levels.entry(group).or_default().push(run);
        }
        let full = levels
            .into_iter()
            .filter(|(_, runs)| runs.len() > limits.runs_per_level);
        let merges = full.map(|((partition, level), runs)| Merge {
            schema: table.schema.clone(),
            partition,
            level,
            runs: first_within(alike(&runs), input_bytes),
        });
        merges.collect::<Vec<_>>()
    });
    let history = manifest.tables.iter().map(|table| {
        let hidden = manifest.hidden_rows(&table.schema.name);
        // A superseded run whose rows may be in effect again waits for the next split.
        let runs = table.runs.iter().filter(can_be_merged).filter(|run| {
            is_superseded(
                &table.schema,
                run,
                &manifest.retracted,
                &hidden,
                manifest.flushed,
            )
        });
        history_merges(&table.schema, runs.collect(), input_bytes)
    });
    current
        .chain(history)
        .find(|due| !due.is_empty())
        .unwrap_or_default()
}

/// The due merges of superseded runs. Each such run has its own copy of every unchanged value, so a
/// chunk keeps few of them: a run is merged with all newer ones once these have as many rows, as in
/// a binary counter.
fn history_merges(schema: &TableSchema, mut runs: Vec<&RunMeta>, max_bytes: u64) -> Vec<Merge> {
    let chunk = |run: &RunMeta| run.chunks().filter(|(first, last)| first == last);
    runs.sort_by_key(|run| (chunk(run), Reverse(run.superseded_at)));
    let mut merges = Vec::new();
    let mut merged_rows = 0;
    for newest_first in runs.chunk_by(|one, other| chunk(one) == chunk(other)) {
        let due = &newest_first[..due_history(newest_first, max_bytes)];
        merged_rows += due.iter().map(|run| run.rows).sum::<u64>();
        if merged_rows > HISTORY_ROWS_MAX {
            break;
        }
        if due.len() > 1 {
            merges.push(Merge {
                schema: schema.clone(),
                partition: None,
                level: 0,
                runs: due
                    .iter()
                    .map(|run| Arc::new(RunMeta::clone(run)))
                    .collect(),
            });
        }
    }
    merges
}

/// How many of a chunk's newest superseded runs are due to be merged.
fn due_history(newest_first: &[&RunMeta], max_bytes: u64) -> usize {
    let mut newer_rows = 0;
    let mut bytes = 0;
    let mut due = 0;
    for (position, run) in newest_first.iter().enumerate() {
        bytes += run.bytes;
        if bytes > max_bytes || newer_rows + run.rows > HISTORY_ROWS_MAX {
            break;
        }
        if run.rows <= newer_rows {
            due = position + 1;
        }
        newer_rows += run.rows;
    }
    due
}

/// The leading runs whose total size is at most `max_bytes`.
fn first_within<'a>(runs: impl Iterator<Item = &'a RunMeta>, max_bytes: u64) -> Vec<Arc<RunMeta>> {
    let mut total = 0;
    let within = runs.take_while(|run| {
        total += run.bytes;
        total <= max_bytes
    });
    within.cloned().map(Arc::new).collect()
}

/// The runs of a full level that are similar enough in size to be merged.
fn alike<'a>(runs: &[&'a RunMeta]) -> impl Iterator<Item = &'a RunMeta> {
    let most = rows_merged(runs.iter().map(|run| run.rows).collect());
    runs.iter().copied().filter(move |run| run.rows <= most)
}

/// Given the row counts of a level's runs, returns that of the largest run to merge. A run with
/// more rows than all smaller ones together is skipped, as long as two others remain.
fn rows_merged(mut rows: Vec<u64>) -> u64 {
    rows.sort_unstable();
    let mut smaller: u64 = rows.iter().sum();
    while let Some(largest) = rows.pop() {
        smaller -= largest;
        if largest <= smaller || rows.len() < 2 {
            return largest;
        }
    }
    0
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_run_larger_than_all_smaller_ones_waits_for_more_of_its_size() {
        for (rows, most) in [
            (vec![7, 7, 7, 7, 7], 7),
            (vec![3, 900, 2, 100, 4], 4),
            (vec![900, 2, 800, 3, 100], 900),
            (vec![1, 9, 100], 9),
            (vec![1, 100], 100),
            (vec![5], 5),
        ] {
            assert_eq!(rows_merged(rows.clone()), most, "{rows:?}");
        }
    }
}
