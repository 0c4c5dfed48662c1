//! Removes the values of expired rows from a shard's runs (ADR 104).
//!
//! Owns when that happens: once per table each time that its cutoff requests a removal, in steps
//! between which the shard can flush. No result depends on it, because scans omit those rows. The
//! identity links of expired rows are kept, in separate link runs.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use arrow::array::{BooleanArray, RecordBatch};
use arrow::compute::filter_record_batch;
use arrow::error::ArrowError;
use tagma_core::journal::{DEAD_LETTERS, LEFT_OUT};
use tagma_core::row_changes::{HiddenRows, RowCutoff, RowSet};
use tagma_core::schema::{HIDDEN_COLUMNS, Name, TableSchema};
use tagma_core::{LogIndex, RowSeq};
use tagma_sql::columns::{numbers, texts};
use tagma_sql::run::RunMeta;
use tagma_sql::tables::{DistinctLinks, ExpiredRemoval, may_have_expired_rows, stored_arrivals};

use super::compaction::{Output, on_blocking_thread, write_runs};
use super::error::Result;
use super::maintenance::Maintenance;
use super::manifest::{ShardManifest, TableManifest};
use super::rewrite::{POINTS, delete_on_error, keys, largest_bytes, replace_runs, rewrite};

/// The maximum number of runs that one step rewrites. The identity links of their expired rows are
/// merged, with a buffer for each section.
const STEP_RUNS_MAX: usize = 32;

/// The `RunMeta::links_removal` of the runs of identity links that a removal writes before its last
/// step.
const UNFINISHED: i64 = 0;

/// The progress of the removals of expired rows that this owner has started.
#[derive(Debug, Default)]
pub struct RemovalProgress {
    tables: BTreeMap<Name, TableRemoval>,
    /// The log index of the last cutoff for which expired dead letters were removed.
    letters: LogIndex,
}

#[derive(Debug, Default)]
struct TableRemoval {
    /// The [`RowCutoff::removal_us`] that identifies this removal.
    removal_us: i64,
    is_finished: bool,
    /// The keys of the runs that this removal has written.
    written: BTreeSet<String>,
    /// The removal's plan, with the flushed index at which it was made.
    plan: Option<(LogIndex, ExpiredRemoval)>,
}

/// The dead letters of `batch` that have not expired permanently under their table's maximum age.
/// Expired ones stay visible during the grace period, so that an erasure and a person's export find
/// them.
///
/// # Errors
/// `SchemaError` if `_seq` or `table_name` is missing.
pub fn unexpired_letters(
    hidden: &BTreeMap<Name, HiddenRows>,
    batch: RecordBatch,
) -> Result<RecordBatch, ArrowError> {
    if hidden.values().all(|rows| rows.cutoff().is_none()) {
        return Ok(batch);
    }
    let [_, seq, ..] = HIDDEN_COLUMNS;
    let (seqs, tables) = (numbers(&batch, seq)?, texts(&batch, "table_name")?);
    let stays = (0..batch.num_rows()).map(|row| {
        let cutoff = hidden.get(tables.value(row)).and_then(HiddenRows::cutoff);
        cutoff.is_none_or(|cutoff| !cutoff.removable().covers(seqs.value(row), None))
    });
    filter_record_batch(&batch, &BooleanArray::from(Vec::from_iter(stays)))
}

/// Takes one step of a due removal of expired rows or dead letters, and returns whether it did.
///
/// # Errors
/// See [`super::Error`]. After any error but `Lost`, the shard is unchanged.
pub async fn remove_expired(
    upkeep: &mut Maintenance,
    progress: &mut RemovalProgress,
) -> Result<bool> {
    let manifest = &upkeep.checkpoint.manifest;
    for table in &manifest.tables {
        let hidden = manifest.hidden.get(&table.schema.name);
        // Skip a table whose cutoff names a new time column that the manifest's schema does not
        // have yet.
        let cutoff = hidden.and_then(HiddenRows::cutoff);
        let cutoff = cutoff.map(|cutoff| cutoff.removable());
        let Some(cutoff) = cutoff.filter(|cutoff| cutoff.column == table.schema.time) else {
            continue;
        };
        let removal = progress.tables.entry(table.schema.name.clone());
        let removal = removal.or_default();
        let due = removal.due_runs(table, cutoff);
        if !due.is_empty() {
            let table = table.clone();
            let cutoff = Arc::new(cutoff.clone());
            return removal.step(upkeep, &table, cutoff, due).await;
        }
    }
    remove_letters(upkeep, &mut progress.letters).await
}

impl TableRemoval {
    /// The runs that the current removal has yet to rewrite.
    fn due_runs(&mut self, table: &TableManifest, cutoff: &RowCutoff) -> Vec<Arc<RunMeta>> {
        let removal_us = cutoff.removal_us;
        if self.removal_us != removal_us {
            let mut runs = table.runs.iter();
            *self = Self {
                removal_us,
                is_finished: runs.any(|run| run.links_removal == Some(removal_us)),
                ..Self::default()
            };
        }
        let is_due = |run: &RunMeta| {
            let mut sections = run.sections.iter();
            !self.is_finished
                && run.links_removal.is_none()
                && !self.written.contains(&run.key)
                && sections.any(|section| may_have_expired_rows(cutoff, section))
        };
        runs_where(table, is_due)
    }

    /// Rewrites as many leading runs of `due` as fit into one step. The last step also merges the
    /// table's runs of identity links.
    async fn step(
        &mut self,
        upkeep: &mut Maintenance,
        table: &TableManifest,
        cutoff: Arc<RowCutoff>,
        mut due: Vec<Arc<RunMeta>>,
    ) -> Result<bool> {
        let (mut count, mut bytes) = (0, 0);
        while count < due.len().min(STEP_RUNS_MAX) && bytes < upkeep.limits.run_bytes as u64 {
            bytes += due[count].bytes;
            count += 1;
        }
        let is_last = count == due.len();
        due.truncate(count);
        let mut old = due.clone();
        let links = runs_where(table, |run| is_last && run.links_removal.is_some());
        old.extend(links);
        let Some(_memory) = upkeep.reserve_memory(largest_bytes(&old)).await else {
            return Ok(false);
        };
        let plan = self.plan(upkeep, table, cutoff, &due).await?;
        let mut put = Vec::new();
        let new = async {
            let own = plan.clone();
            let stays = move |batch| own.staying(batch);
            let mut new = rewrite_all(upkeep, &table.schema, &due, stays, &mut put).await?;
            for mut run in write_links(upkeep, &plan, &old, &mut put).await? {
                run.links_removal = Some(if is_last { self.removal_us } else { UNFINISHED });
                new.push(run);
            }
            Ok(new)
        };
        let new = new.await;
        let new = delete_on_error(upkeep, &put, new).await?;
        commit(upkeep, &table.schema, &old, new).await?;
        self.written.extend(put);
        if is_last {
            (self.is_finished, self.plan) = (true, None);
            self.written.clear();
            let (shard, table) = (upkeep.shard.id(), &table.schema.name);
            tracing::info!(%shard, %table, "removed expired rows");
        }
        Ok(true)
    }

    /// The removal's plan. That of the previous step is reused, unless `due` has rows that were
    /// flushed after it was made.
    async fn plan(
        &mut self,
        upkeep: &Maintenance,
        table: &TableManifest,
        cutoff: Arc<RowCutoff>,
        due: &[Arc<RunMeta>],
    ) -> Result<ExpiredRemoval> {
        let is_complete = |flushed: LogIndex| {
            let (end, last_from) = (RowSeq::end_of(flushed).0, flushed.0.cast_signed());
            let mut sections = due.iter().flat_map(|run| &run.sections);
            sections.all(|one| one.seq.max < end && one.from.is_none_or(|at| at.max <= last_from))
        };
        if let Some((_, plan)) = self.plan.as_ref().filter(|(at, _)| is_complete(*at)) {
            return Ok(plan.clone());
        }
        let manifest = &upkeep.checkpoint.manifest;
        let hidden = manifest.hidden_rows(&table.schema.name);
        let runs = runs_where(table, |run| run.links_removal.is_none());
        let (schema, blocks) = (table.schema.clone(), upkeep.blocks.clone());
        let planning = async move {
            let deletions = hidden.deletions();
            Ok(ExpiredRemoval::plan(&schema, &runs, cutoff, deletions, &blocks).await?)
        };
        let plan = on_blocking_thread(upkeep, planning).await?;
        self.plan = Some((manifest.flushed, plan.clone()));
        Ok(plan)
    }
}

fn runs_where(table: &TableManifest, is_wanted: impl Fn(&RunMeta) -> bool) -> Vec<Arc<RunMeta>> {
    let runs = table.runs.iter().filter(|run| is_wanted(run));
    runs.cloned().map(Arc::new).collect()
}

fn table_named<'a>(manifest: &'a ShardManifest, name: &str) -> Option<&'a TableManifest> {
    let mut tables = manifest.tables.iter();
    tables.find(|table| table.schema.name.as_str() == name)
}

/// Rewrites each run with only the rows that `stays` keeps, and adds the new keys to `put`.
async fn rewrite_all(
    upkeep: &Maintenance,
    schema: &TableSchema,
    runs: &[Arc<RunMeta>],
    stays: impl Fn(RecordBatch) -> Result<RecordBatch, ArrowError> + Clone + Send + 'static,
    put: &mut Vec<String>,
) -> Result<Vec<RunMeta>> {
    let mut new = Vec::new();
    for run in runs {
        let written = rewrite(upkeep, schema, run, stays.clone()).await?;
        put.extend(written.iter().map(|run| run.key.clone()));
        new.extend(written);
    }
    Ok(new)
}

/// Stores the identity links of the expired rows in `runs` as new runs, and adds their keys to
/// `put`.
async fn write_links(
    upkeep: &Maintenance,
    plan: &ExpiredRemoval,
    runs: &[Arc<RunMeta>],
    put: &mut Vec<String>,
) -> Result<Vec<RunMeta>> {
    let manifest = &upkeep.checkpoint.manifest;
    let left_out = table_named(manifest, LEFT_OUT);
    let left_out = left_out.map(|table| (table.schema.clone(), runs_where(table, |_| true)));
    let (own, runs, blocks) = (plan.clone(), runs.to_vec(), upkeep.blocks.clone());
    let retracted = Arc::clone(&manifest.retracted);
    let open = async move {
        let incomplete = match left_out {
            Some((schema, runs)) => stored_arrivals(&schema, &runs, &blocks).await?,
            None => RowSet::default(),
        };
        let distinct = DistinctLinks {
            retracted,
            incomplete,
        };
        Ok(own.merge_links(&runs, distinct, &blocks).await?)
    };
    let merger = on_blocking_thread(upkeep, open).await?;
    let output = Output {
        schema: &plan.link_schema(),
        partition: None,
        level: 0,
        superseded_at: None,
    };
    write_runs(upkeep, merger, &output, put).await
}

async fn commit(
    upkeep: &mut Maintenance,
    schema: &TableSchema,
    old: &[Arc<RunMeta>],
    new: Vec<RunMeta>,
) -> Result<()> {
    let mut next = upkeep.checkpoint.clone();
    replace_runs(&mut next, schema, old, &new);
    upkeep.replace(next, POINTS).await?;
    let table = schema.name.as_str();
    upkeep.shard.rewritten(table, &keys(old), new);
    Ok(())
}

/// Removes expired dead letters if a table's cutoff has changed after the log index `done`.
async fn remove_letters(upkeep: &mut Maintenance, done: &mut LogIndex) -> Result<bool> {
    let manifest = &upkeep.checkpoint.manifest;
    let (mut moved, mut end) = (LogIndex::ZERO, 0);
    for cutoff in manifest.hidden.values().filter_map(HiddenRows::cutoff) {
        moved = moved.max(cutoff.index);
        end = end.max(cutoff.removable().arrived_before);
    }
    let Some(table) = table_named(manifest, DEAD_LETTERS).filter(|_| moved > *done) else {
        return Ok(false);
    };
    let old = runs_where(table, |run| run.seq().is_some_and(|seq| seq.min < end));
    if old.is_empty() {
        return Ok(false);
    }
    let Some(_memory) = upkeep.reserve_memory(largest_bytes(&old)).await else {
        return Ok(false);
    };
    let (schema, hidden) = (table.schema.clone(), Arc::new(manifest.hidden.clone()));
    let stays = move |batch| unexpired_letters(&hidden, batch);
    let mut put = Vec::new();
    let new = rewrite_all(upkeep, &schema, &old, stays, &mut put).await;
    let new = delete_on_error(upkeep, &put, new).await?;
    commit(upkeep, &schema, &old, new).await?;
    *done = moved;
    Ok(true)
}
