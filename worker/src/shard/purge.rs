//! Removes erased data from a shard's runs, and deletes the objects that held it (ADR 99).
//!
//! Besides the erased rows, a purge drops every copy that no readable index has: rows that moved
//! away or were undone, and dead letters that were replayed or have expired. Any of them could
//! belong to an erased person. Only runs that have such a row are rewritten.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::{Duration, Instant};

use arrow::array::{BooleanArray, RecordBatch};
use arrow::compute::filter_record_batch;
use arrow::error::ArrowError;
use tagma_core::LogIndex;
use tagma_core::error::chain;
use tagma_core::id::RowSeq;
use tagma_core::journal::{DEAD_LETTERS, MERGES, is_about_people};
use tagma_core::row_changes::RowSet;
use tagma_core::schema::{HIDDEN_COLUMNS, TableSchema};
use tagma_sql::columns::numbers;
use tagma_sql::run::{RunMeta, SectionMeta};
use tagma_sql::tables::{Departed, Erased, drops_any_row};

use super::clean::delete_purged;
use super::compaction::on_blocking_thread;
use super::error::Result;
use super::flush::flush;
use super::maintenance::Maintenance;
use super::manifest::{Checkpoint, Garbage};
use super::purge_status::PurgeTarget;
use super::reread::Reread;
use super::rewrite::{POINTS, delete_on_error, replace_runs, rewrite};
use super::undone::drop_undone;

/// How long a purge works before it lets a due flush go first.
const STEP_TIME: Duration = Duration::from_secs(2);

/// The runs that are known to have nothing that a purge removes. A new owner checks them again.
#[derive(Debug, Default)]
pub struct CheckedRuns {
    target: PurgeTarget,
    keys: BTreeSet<String>,
}

/// Selects the rows that a purge keeps.
struct PurgeFilter {
    through: LogIndex,
    erased: Erased,
    departed: Arc<Departed>,
    /// The people from whom rows have moved away since the previous purge.
    left: RowSet,
    reread: Arc<Reread>,
    /// Dead letters with a lower `_seq` have expired.
    first_letter: i64,
}

/// A run and its replacement, which is `None` if no row is kept.
struct Rewritten {
    schema: TableSchema,
    old: Arc<RunMeta>,
    new: Option<RunMeta>,
}

/// Continues the purge that the coordinator has requested, if there is one.
///
/// # Errors
/// See [`super::Error`]. After any error but `Lost`, a later call continues the work.
pub async fn purge(upkeep: &mut Maintenance, checked: &mut CheckedRuns) -> Result<()> {
    let shard = Arc::clone(&upkeep.shard);
    let (request, deleted) = {
        let status = shard.purge_status();
        (status.request, status.deleted)
    };
    let Some(request) = request else {
        return Ok(());
    };
    let target = request.target;
    let result = if !upkeep.checkpoint.manifest.purge.done.covers(target) {
        purge_runs(upkeep, checked, target).await
    } else if request.delete_objects && !deleted.covers(target) {
        delete_objects(upkeep, target).await
    } else {
        Ok(())
    };
    shard.purge_status().error = result.as_ref().err().map(|error| chain(error));
    result
}

async fn delete_objects(upkeep: &mut Maintenance, target: PurgeTarget) -> Result<()> {
    // After a commit of this owner, no commit that an earlier process sent can succeed.
    if upkeep.base_since == LogIndex::ZERO {
        flush(upkeep).await?;
    }
    if delete_purged(upkeep).await? {
        upkeep.shard.purge_status().deleted = target;
    }
    Ok(())
}

async fn purge_runs(
    upkeep: &mut Maintenance,
    checked: &mut CheckedRuns,
    target: PurgeTarget,
) -> Result<()> {
    let state = upkeep.shard.state();
    if state.floor() < target.through || state.applied < target.rows_through {
        return Ok(());
    }
    drop(state);
    let turn = upkeep.compaction_memory.purge_permit();
    let Some(_turn) = upkeep.unless_flush_is_due(turn).await else {
        return Ok(());
    };
    if upkeep.checkpoint.manifest.flushed < target.rows_through {
        flush(upkeep).await?;
    }
    drop_undone(upkeep).await?;
    let manifest = &upkeep.checkpoint.manifest;
    let retracted = &manifest.retracted;
    if retracted.has_between(manifest.cleared, target.through) {
        return Ok(());
    }
    if checked.target != target {
        let keys = BTreeSet::new();
        *checked = CheckedRuns { target, keys };
    }
    let mut rewritten = Vec::new();
    let outcome = rewrite_runs(upkeep, checked, &mut rewritten).await;
    let new = rewritten.iter().filter_map(|run| run.new.as_ref());
    let put: Vec<String> = new.map(|run| run.key.clone()).collect();
    let is_complete = delete_on_error(upkeep, &put, outcome).await?;
    if rewritten.is_empty() && !is_complete {
        return Ok(());
    }
    let mut next = next_checkpoint(upkeep, target, &rewritten);
    if is_complete {
        complete(&mut next, target, upkeep.base.clone());
    }
    upkeep.replace(next, POINTS).await?;
    for Rewritten { schema, old, new } in rewritten {
        let (table, old) = (schema.name.as_str(), std::slice::from_ref(&old.key));
        upkeep.shard.rewritten(table, old, Vec::from_iter(new));
    }
    upkeep.shard.purged(upkeep.checkpoint.manifest.purge);
    Ok(())
}

/// Checks runs and rewrites those that need it, until a flush is due. Returns whether all runs are
/// done.
async fn rewrite_runs(
    upkeep: &Maintenance,
    checked: &mut CheckedRuns,
    rewritten: &mut Vec<Rewritten>,
) -> Result<bool> {
    let (filter, start) = (
        Arc::new(PurgeFilter::new(upkeep, checked.target)),
        Instant::now(),
    );
    for table in &upkeep.checkpoint.manifest.tables {
        let schema = &table.schema;
        for run in &table.runs {
            let may_drop = |section| filter.may_drop(schema.name.as_str(), section);
            if checked.keys.contains(&run.key) || !run.sections.iter().any(may_drop) {
                continue;
            }
            if start.elapsed() >= STEP_TIME && upkeep.limits.reached(&upkeep.shard, Instant::now())
            {
                return Ok(false);
            }
            let old = Arc::new(run.clone());
            let (own, name) = (Arc::clone(&filter), schema.name.clone());
            let stays = move |batch: RecordBatch| own.staying(name.as_str(), batch);
            let (table, input, blocks) = (schema.clone(), Arc::clone(&old), upkeep.blocks.clone());
            let test = stays.clone();
            let check = async move { Ok(drops_any_row(&table, &input, &blocks, &test).await?) };
            if !on_blocking_thread(upkeep, check).await? {
                checked.keys.insert(run.key.clone());
                continue;
            }
            let Some(_memory) = upkeep.reserve_memory(run.bytes).await else {
                return Ok(false);
            };
            let new = rewrite(upkeep, schema, &old, stays).await?;
            checked.keys.extend(new.iter().map(|run| run.key.clone()));
            let schema = schema.clone();
            rewritten.push(Rewritten { schema, old, new });
        }
    }
    Ok(true)
}

fn next_checkpoint(upkeep: &Maintenance, target: PurgeTarget, runs: &[Rewritten]) -> Checkpoint {
    let mut next = upkeep.checkpoint.clone();
    let manifest = &mut next.manifest;
    // Older indexes lose rows, so they must stay unreadable after a restart.
    manifest.cleared = manifest.cleared.max(target.through);
    if manifest.purge.started != target.through {
        (manifest.purge.started, manifest.purge.bytes) = (target.through, 0);
    }
    for Rewritten { schema, old, new } in runs {
        replace_runs(&mut next, schema, std::slice::from_ref(old), new.as_slice());
        next.manifest.purge.bytes += new.as_ref().map_or(0, |run| run.bytes);
    }
    next
}

/// Records that the purge is done. `base` is the key of the manifest that `next` replaces.
fn complete(next: &mut Checkpoint, target: PurgeTarget, base: Option<String>) {
    let manifest = &mut next.manifest;
    let done = &mut manifest.purge.done;
    done.through = done.through.max(target.through);
    done.rows_through = done.rows_through.max(target.rows_through);
    Arc::make_mut(&mut manifest.erased).mark_purged(done.through);
    let since = manifest.flushed;
    let base = base.map(|key| Garbage::new(key, 0, since));
    manifest.garbage.extend(base);
    for garbage in &mut manifest.garbage {
        garbage.precedes_purge = true;
    }
}

impl PurgeFilter {
    fn new(upkeep: &Maintenance, target: PurgeTarget) -> Self {
        let (manifest, through) = (&upkeep.checkpoint.manifest, target.through);
        let left = manifest.departed.left(manifest.purge.done.through, through);
        let left: Vec<i64> = left.into_iter().map(|person| person.get()).collect();
        let expired = upkeep.owned.borrow().letters_expired;
        Self {
            through,
            erased: manifest.erased.through(through, target.rows_through),
            departed: Arc::clone(&manifest.departed),
            left: RowSet::of(&left),
            reread: Arc::clone(&manifest.reread),
            first_letter: if expired == LogIndex::ZERO {
                0
            } else {
                RowSeq::end_of(expired).0
            },
        }
    }

    /// Whether a section may have a row to drop, by what the manifest says about it.
    fn may_drop(&self, table: &str, section: &SectionMeta) -> bool {
        let (erased, oneid, seq) = (self.erased.unpurged(), section.oneid, section.seq);
        if !is_about_people(table) && erased.rows.overlaps(seq.min, seq.max) {
            return true;
        }
        seq.min < RowSeq::end_of(self.through).0
            && (table == DEAD_LETTERS
                || (table == MERGES && !erased.people.is_empty())
                || erased.people.overlaps(oneid.min, oneid.max)
                || self.left.overlaps(oneid.min, oneid.max))
    }

    fn staying(&self, table: &str, batch: RecordBatch) -> Result<RecordBatch, ArrowError> {
        let batch = self.erased.staying(table, batch)?;
        if table != DEAD_LETTERS {
            return self.departed.staying(batch, self.through);
        }
        let batch = self.reread.needed_from(batch, self.through)?;
        let [_, seq, ..] = HIDDEN_COLUMNS;
        let is_kept = |seq: i64| seq >= self.first_letter;
        let kept = BooleanArray::from_unary(numbers(&batch, seq)?, is_kept);
        filter_record_batch(&batch, &kept)
    }
}
