//! Repairs identities after a load was undone: each person who had rows of it is examined, and then
//! split, removed or left unchanged.
//!
//! A deleted table is repaired in the same way, as if all of its rows were one load.
//!
//! Owns the order: earlier merges are applied first, loads are repaired one at a time, and the
//! survivors of later merges come after all shards. The pending work is in the catalog. A new
//! leader starts from the beginning, and does not change people who are already repaired.

mod batches;
mod shard;

use std::{
    collections::BTreeSet,
    sync::{
        Arc,
        atomic::{AtomicU64, Ordering},
    },
};

use futures::{StreamExt, stream::FuturesUnordered};
use tagma_core::{
    ErrorKind, LogIndex, OneId,
    catalog::{Catalog, Command, DropTable, ProducerId, RequestId},
    schema::Name,
};
use tagma_store::crash_point;
use tracing::info;

use self::{batches::RepairBatches, shard::ShardRepair};
use super::runner::{self, until};
use crate::{
    error::{Error, Result},
    proposal::propose_accepted,
    sequencer::PeopleChange,
    service::{Context, MergeWaiters, UndoDamage, UndoProgress},
};

/// The number of shards that are repaired concurrently: a worker reads one batch while the leader
/// builds the entry of another. More would only wait for the write barrier.
const CONCURRENT_SHARDS: usize = 2;

#[tagma_macros::boxed]
pub(super) async fn run(job: &runner::Job) {
    let is_due = |catalog: &Catalog| !catalog.pending_undos.is_empty();
    let mut begun = None;
    loop {
        let work = repair_next(&job.context, &mut begun);
        job.pass_when(&is_due, Box::pin(work)).await;
    }
}

/// Repairs identities for the first pending undo. After a failure, `begun` has the progress.
async fn repair_next(context: &Context, begun: &mut Option<Look>) -> Result<()> {
    let first = context.catalog().pending_undos.get_min().copied();
    let Some((load, at)) = first else {
        return Ok(());
    };
    let look = begun.take().filter(|look| look.load == load);
    let look = look.or_else(|| Look::at(&context.catalog(), load, at));
    let missing = || Error::new(ErrorKind::Internal, "an undone load is not in the catalog");
    let look = begun.insert(look.ok_or_else(missing)?);
    let settled = look.settle(context).await;
    settled.inspect_err(|error| UndoDamage::record(context, error))?;
    *begun = None;
    Ok(())
}

/// The progress of the identity repair for one undone load.
struct Look {
    load: ProducerId,
    /// The index at which the load was undone.
    undone: LogIndex,
    table: Name,
    shards: Vec<ShardRepair>,
    /// Repairs the survivors of people who were merged away before their turn.
    survivors: RepairBatches,
}

/// What the repairs of all shards share during one attempt.
struct Job<'a> {
    context: &'a Context,
    load: ProducerId,
    table: Name,
    /// The catalog at the start, by which progress is counted.
    catalog: Arc<Catalog>,
    /// The number of people not examined yet.
    left: AtomicU64,
    /// Held during a write barrier, so that the writes that wait for it come before the next one.
    barrier: tokio::sync::Mutex<()>,
}

impl Job<'_> {
    /// Reports that `people` more people have been examined.
    fn advance(&self, people: u64) {
        let left = self.left.fetch_sub(people, Ordering::Relaxed) - people;
        // Zero would mean that the repair is not running.
        UndoProgress::shared(self.context).set(self.load, left.max(1));
    }
}

impl Look {
    fn at(catalog: &Catalog, load: ProducerId, undone: LogIndex) -> Option<Self> {
        let (table, schema) = match catalog.table_deletions.get(&load) {
            Some(deletion) => (&deletion.schema.name, Some(&deletion.schema)),
            None => {
                let table = &catalog.producers.get(&load)?.load.as_ref()?.table;
                (table, catalog.table_at(table.as_str(), undone))
            }
        };
        // Only rows that are evidence of identity need a repair. A reference table's rows belong to
        // no person, and a child table's rows take their person from their parent.
        let is_evidence =
            schema.is_none_or(|schema| schema.kind.is_of_people() && schema.parent.is_none());
        let shards = catalog.shards.keys().copied().filter(|_| is_evidence);
        Some(Self {
            load,
            undone,
            table: table.clone(),
            shards: shards.map(ShardRepair::new).collect(),
            survivors: RepairBatches::moving(),
        })
    }

    /// Continues until all people are repaired.
    ///
    /// # Errors
    /// Those of the workers, the sequencer and Raft. Calling it again continues the repair.
    async fn settle(&mut self, context: &Context) -> Result<()> {
        let _waiting = MergeWaiters::shared(context).wait();
        self.others_have_landed(context).await;
        crash_point("undo.after_retract");
        let catalog = context.catalog();
        let left: u64 = self.shards.iter().map(|shard| shard.left(&catalog)).sum();
        let job = Job {
            context,
            load: self.load,
            table: self.table.clone(),
            catalog,
            left: AtomicU64::new(left),
            barrier: tokio::sync::Mutex::new(()),
        };
        job.advance(0);
        self.repair_shards(&job).await?;
        self.repair_survivors(&job).await?;
        crash_point("undo.before_finish");
        let finished = self.finish(context).await?;
        crash_point("undo.after_finish");
        UndoProgress::shared(context).set(self.load, 0);
        info!(
            load = self.load.0,
            table = %self.table,
            log_index = finished.0,
            "identity repair after an undo finished"
        );
        Ok(())
    }

    /// Repairs all shards, a few at a time. After a failure no other shard starts. Running ones
    /// continue, because they may have an entry in flight.
    async fn repair_shards(&mut self, job: &Job<'_>) -> Result<()> {
        let mut shards = self.shards.iter_mut();
        let mut running = FuturesUnordered::new();
        let mut outcome: Result<()> = Ok(());
        loop {
            while outcome.is_ok()
                && running.len() < CONCURRENT_SHARDS
                && let Some(shard) = shards.next()
            {
                running.push(shard.run(job));
            }
            let Some(result) = running.next().await else {
                return outcome;
            };
            outcome = outcome.and(result);
        }
    }

    /// Repairs the survivors of the people who were merged away before their repair. Runs after all
    /// shards, because a survivor may be in any of them.
    async fn repair_survivors(&mut self, job: &Job<'_>) -> Result<()> {
        let mut merged: Vec<OneId> = Vec::new();
        for shard in &self.shards {
            merged.extend(&shard.merged);
        }
        while !merged.is_empty() {
            let people = survivors(job.context, merged).await?;
            merged = self.survivors.repair(job, people).await?.merged;
        }
        Ok(())
    }

    /// Records that the repair has finished. For a deleted table, this also removes its rows.
    async fn finish(&self, context: &Context) -> Result<LogIndex> {
        let load = self.load;
        let mut kept = self.survivors.kept.clone();
        kept.extend(self.shards.iter().flat_map(ShardRepair::kept));
        let kept = kept.len() as u64;
        let catalog = context.catalog();
        if !catalog.table_deletions.contains_key(&load) {
            let finish = Command::FinishUndo { load, kept };
            return Ok(propose_accepted(&context.raft, finish, None).await?.index);
        }
        let change = PeopleChange::DropTable(DropTable {
            deletion: load,
            kept,
            identifier_types: catalog.identifier_types_deleted_by(load),
        });
        let request = RequestId(format!("drop-table-{}", load.0));
        Ok(context.sequencer.change(change, request).await?.index)
    }

    /// Waits for unmerges and for merges from before the undo. The load may have caused those
    /// merges, and they move rows to the people who will be examined.
    async fn others_have_landed(&self, context: &Context) {
        let have_landed = |catalog: &Catalog| {
            let mut decided = catalog.pending_merges.values();
            catalog.pending_unmerges.is_empty() && !decided.any(|at| *at <= self.undone)
        };
        until(context, &have_landed).await;
    }
}

/// The existing people that these OneIDs now resolve to, ascending.
async fn survivors(context: &Context, merged: Vec<OneId>) -> Result<Vec<OneId>> {
    let catalog = context.catalog();
    context.directory.reached(catalog.applied).await?;
    let map = context.directory.snapshot();
    let roots = BTreeSet::from_iter(merged.into_iter().map(|one| map.forest().root(one)));
    let mut alive = Vec::new();
    for person in roots {
        let known = context
            .router
            .identifiers(&catalog, catalog.applied, person);
        if known.await?.is_some() {
            alive.push(person);
        }
    }
    Ok(alive)
}
