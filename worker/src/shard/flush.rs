//! Flush: writes a shard's in-memory rows to runs, and commits a manifest that lists them.
//!
//! A flush never changes a result: one atomic swap of the shard's state removes the rows from
//! memory and adds their runs. Objects that are stored but never committed are unreferenced
//! garbage.

use std::collections::BTreeMap;
use std::sync::Arc;

use arrow::array::RecordBatch;
use arrow::datatypes::SchemaRef;
use bytes::Bytes;
use tagma_core::schema::{Name, TableSchema};
use tagma_core::{LogIndex, ShardEpoch, ShardId, known_bug};
use tagma_sql::run::{self, EncodedRun, Partition, RunMeta, RunOptions, encode_run};
use tagma_store::{Nonce, ObjectBuilder, ObjectKind, crash_point};

use super::error::{Error, Result};
use super::limits::flush_level;
use super::maintenance::Maintenance;
use super::manifest::{Checkpoint, Garbage, run_key};
use super::partition;
use super::rewrite::delete_on_error;
use super::state::{HotRows, ShardState};

/// Rows for one run.
pub(super) struct Part {
    pub(super) schema: TableSchema,
    pub(super) partition: Option<Partition>,
    pub(super) batches: Vec<RecordBatch>,
}

/// An encoded run that is ready to be stored.
pub(super) struct NewRun {
    pub(super) schema: TableSchema,
    pub(super) meta: RunMeta,
    pub(super) object: Bytes,
    pub(super) nonce: Nonce,
}

/// Writes what the shard holds in memory to runs and commits a manifest that names them.
///
/// # Errors
/// See [`Error`]. After any error but `Lost`, the shard is unchanged and a later flush can succeed.
pub async fn flush(upkeep: &mut Maintenance) -> Result<()> {
    let before = upkeep.shard.state();
    crash_point("flush.before_encode");
    let parts = hot_parts(upkeep, &before).await?;
    let (shard, epoch, flushed) = (upkeep.shard.id(), upkeep.epoch, before.applied);
    let section_rows = upkeep.limits.section_rows;
    let partition_rows = upkeep.limits.partition_rows;
    let state = Arc::clone(&before);
    let encoded = tokio::task::spawn_blocking(move || {
        let parts = split_large(parts, &state, partition_rows)?;
        let encode = |part| encode_part((shard, epoch), flushed, part, section_rows);
        parts.into_iter().map(encode).collect::<Result<Vec<_>>>()
    });
    let runs = encoded
        .await
        .map_err(|source| Error::Panicked { shard, source })??;
    crash_point("flush.after_encode");
    let mut put = Vec::with_capacity(runs.len());
    for run in &runs {
        let key = &run.meta.key;
        let created = upkeep
            .store
            .create(key, run.object.clone(), run.nonce)
            .await;
        delete_on_error(upkeep, &put, created.map_err(Error::from)).await?;
        put.push(key.clone());
    }
    let mut next = checkpoint(&upkeep.checkpoint, epoch, &before, &runs);
    if known_bug("bug.claims_unflushed_rows") {
        // Simulate a slow store. A local flush often ends before another row arrives.
        tokio::time::sleep(std::time::Duration::from_millis(300)).await;
        next.manifest.flushed = upkeep.shard.state().applied;
    }
    let points = [
        "flush.after_put",
        "flush.before_commit",
        "flush.after_commit",
    ];
    upkeep.replace(next, points).await?;
    let mut by_table: BTreeMap<Name, Vec<Arc<RunMeta>>> = BTreeMap::new();
    for run in runs {
        by_table
            .entry(run.schema.name)
            .or_default()
            .push(Arc::new(run.meta));
    }
    upkeep.shard.flushed(&before, &by_table);
    Ok(())
}

/// The unflushed rows by table, in parts of about the maximum run size at most.
async fn hot_parts(upkeep: &Maintenance, state: &ShardState) -> Result<Vec<Part>> {
    let mut parts = Vec::new();
    for (name, table) in &state.tables {
        let hot = table.hot.iter().flat_map(|hot| &hot.batches);
        let mut looks: Vec<SchemaRef> = Vec::new();
        for batch in hot {
            if !looks.iter().any(|known| *known == batch.schema()) {
                looks.push(batch.schema());
            }
        }
        if looks.is_empty() {
            continue;
        }
        let home = (&upkeep.home, upkeep.cluster_id.as_str());
        let generation = state.deleted.generation(name.as_str());
        let schema = upkeep.schemas.of(home, name, generation, &looks).await?;
        let groups = group_by_size(&table.hot, upkeep.limits.run_bytes);
        parts.extend(groups.into_iter().map(|batches| Part {
            schema: schema.clone(),
            partition: None,
            batches,
        }));
    }
    Ok(parts)
}

/// Groups consecutive entries' rows so that a group is at most `max_bytes` before encoding. An
/// entry is never split.
fn group_by_size(entries: &[Arc<HotRows>], max_bytes: usize) -> Vec<Vec<RecordBatch>> {
    let (mut groups, mut group, mut bytes) = (Vec::new(), Vec::new(), 0);
    for entry in entries {
        if bytes + entry.bytes > max_bytes {
            groups.push(std::mem::take(&mut group));
            bytes = 0;
        }
        group.extend(entry.batches.iter().cloned());
        bytes += entry.bytes;
    }
    groups.push(group);
    groups.retain(|group| !group.is_empty());
    groups
}

fn split_large(parts: Vec<Part>, state: &ShardState, threshold: u64) -> Result<Vec<Part>> {
    let mut split = Vec::with_capacity(parts.len());
    for part in parts {
        let rows = state
            .tables
            .get(&part.schema.name)
            .map_or(0, |table| table.rows());
        if !partition::by_month(&part.schema, rows, threshold) {
            split.push(part);
            continue;
        }
        let months = partition::split(&part.schema, &part.batches, threshold);
        for (partition, batches) in months.map_err(run::Error::from)? {
            let schema = part.schema.clone();
            split.push(Part {
                schema,
                partition,
                batches,
            });
        }
    }
    Ok(split)
}

/// Encodes rows in any order as a run.
pub(super) fn encode_part(
    owner: (ShardId, ShardEpoch),
    flushed: LogIndex,
    part: Part,
    section_rows: usize,
) -> Result<NewRun> {
    let nonce = Nonce::random();
    let options = RunOptions {
        key: run_key(owner, &part.schema.name, flushed, nonce),
        level: flush_level(part.batches.iter().map(RecordBatch::num_rows).sum()),
        partition: part.partition,
        section_rows,
    };
    let encoded = encode_run(&part.schema, &part.batches, &options)?;
    Ok(framed(part.schema, encoded, nonce))
}

/// Wraps an encoded run in a store object.
pub(super) fn framed(schema: TableSchema, encoded: EncodedRun, nonce: Nonce) -> NewRun {
    let mut object = ObjectBuilder::new(ObjectKind::Run, nonce);
    let section = object.section(0, &encoded.bytes);
    let mut meta = encoded.meta;
    meta.offset = section.offset;
    NewRun {
        schema,
        meta,
        object: object.finish(),
        nonce,
    }
}

fn checkpoint(
    base: &Checkpoint,
    epoch: ShardEpoch,
    state: &ShardState,
    runs: &[NewRun],
) -> Checkpoint {
    let mut manifest = base.manifest.clone();
    manifest.epoch = epoch;
    manifest.flushed = state.applied;
    manifest.ordinals = state.ordinals;
    manifest.departed = Arc::clone(&state.departed);
    manifest.retracted = Arc::clone(&state.retracted);
    manifest.erased = Arc::clone(&state.erased);
    manifest.reread = Arc::clone(&state.reread);
    manifest.deleted = Arc::clone(&state.deleted);
    manifest.hidden = BTreeMap::clone(&state.hidden);
    for mut table in std::mem::take(&mut manifest.tables) {
        let Some(name) = state
            .deleted
            .renamed(&table.schema.name, base.manifest.flushed)
        else {
            let runs = table.runs.into_iter();
            let garbage = runs.map(|run| Garbage::new(run.key, run.bytes, state.applied));
            manifest.garbage.extend(garbage);
            continue;
        };
        table.schema.name = name;
        manifest.table_mut(&table.schema).runs = table.runs;
    }
    for run in runs {
        manifest.table_mut(&run.schema).runs.push(run.meta.clone());
    }
    Checkpoint {
        manifest,
        people: state.people.clone(),
    }
}
