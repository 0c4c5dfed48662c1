//! Re-resolves existing people under the current identity rules, on request.
//!
//! Owns the order of the steps. Earlier merges and undos finish first, and then people get their
//! missing digests (the hashed forms of their identifiers). Then they are examined part by part,
//! and one entry corrects those that differ from the rules. The catalog records that a
//! re-resolution is running. A new leader starts from the beginning, and finds nothing to change in
//! the parts that are done.

use std::sync::atomic::Ordering;

use tagma_core::{
    ErrorKind, LogIndex,
    catalog::{Catalog, Command},
};
use tagma_store::crash_point;
use tracing::info;

use super::runner::{Job, until};
use crate::{
    error::Result,
    proposal::propose_accepted,
    sequencer::{IdentityRepair, MissingDigests},
    service::{
        Context, Groups, HistoryScan, MergeWaiters, PurposeService, ReresolveBacklog,
        change_people, population, wait_for_more,
    },
};

#[tagma_macros::boxed]
pub(super) async fn run(job: &Job) {
    let context = &job.context;
    loop {
        let is_due = |catalog: &Catalog| catalog.running_reresolution().is_some();
        job.pass_when(&is_due, Box::pin(carry_out(context))).await;
    }
}

/// Re-resolves all people whom the rules affect.
///
/// # Errors
/// Those of the workers, the sequencer and Raft. Calling it again continues the work.
async fn carry_out(context: &Context) -> Result<()> {
    let Some(reresolution) = context.catalog().running_reresolution().copied() else {
        return Ok(());
    };
    let _waiting = MergeWaiters::shared(context).wait();
    others_have_landed(context, reresolution.begun).await;
    crash_point("reresolve.after_begin");
    add_digests(context, reresolution.begun).await?;
    let parts = HistoryScan::new(context, &context.catalog()).await?;
    let parts = parts.concerned().await?;
    let people = |part: &Groups| {
        part.iter()
            .map(|group| group.people.len() as u64)
            .sum::<u64>()
    };
    let mut left: u64 = parts.iter().map(people).sum();
    let mut kept = 0;
    for part in parts {
        ReresolveBacklog::shared(context)
            .0
            .store(left, Ordering::Relaxed);
        left -= people(&part);
        kept += change_people(context, Some(reresolution.begun), part).await?;
    }
    PurposeService::new(context.clone()).add_digests().await?;
    crash_point("reresolve.before_finish");
    let finish = Command::FinishReresolve {
        begun: reresolution.begun,
        kept,
        population: population(context).await?,
    };
    let finished = propose_accepted(&context.raft, finish, None).await?;
    crash_point("reresolve.after_finish");
    ReresolveBacklog::shared(context)
        .0
        .store(0, Ordering::Relaxed);
    info!(log_index = finished.index.0, "re-resolution finished");
    Ok(())
}

/// Gives each person the digests of their plain identifier values, unless another person has them.
/// Rows that arrive after the declaration of a hashed form bring their digests along, so a scan at
/// one log index is enough.
async fn add_digests(context: &Context, begun: LogIndex) -> Result<()> {
    let scan = HistoryScan::new(context, &context.catalog()).await?;
    if !scan.ground.has_hashed_forms() {
        return Ok(());
    }
    let backlog = ReresolveBacklog::shared(context);
    let shards = Vec::from_iter(scan.catalog.shards.keys().copied());
    let mut later: usize = shards.iter().map(|shard| scan.ordinals(*shard).len()).sum();
    for shard in shards {
        let mut rest = scan.ordinals(shard);
        later -= rest.len();
        while !rest.is_empty() {
            let left = (later + rest.len()) as u64;
            backlog.0.store(left, Ordering::Relaxed);
            let missing = scan.missing_digests(shard, &mut rest).await?;
            if !missing.is_empty() {
                commit_digests(context, missing, begun).await?;
                crash_point("reresolve.after_change");
            }
        }
    }
    Ok(())
}

/// Commits the `missing` digests once no undo is pending: an undo's repair has read the identifiers
/// of people, and would miss new ones.
async fn commit_digests(context: &Context, missing: MissingDigests, begun: LogIndex) -> Result<()> {
    let is_undoing = || !context.catalog().pending_undos.is_empty();
    loop {
        if !is_undoing() {
            match context.sequencer.still().await {
                Ok(barrier) if !is_undoing() => {
                    let repair = IdentityRepair::Digests(missing, begun);
                    return barrier.settle(repair).await.map(drop);
                }
                // Exhausted: writes fill the queue.
                Err(error) if error.kind() != ErrorKind::Exhausted => return Err(error),
                _ => {}
            }
        }
        wait_for_more(context).await;
    }
}

/// Waits for unmerges, undos and the merges decided up to `begun`, because they change which person
/// owns which rows.
pub(super) async fn others_have_landed(context: &Context, begun: LogIndex) {
    let have_landed = |catalog: &Catalog| {
        let mut decided = catalog.pending_merges.values();
        catalog.pending_unmerges.is_empty()
            && catalog.pending_undos.is_empty()
            && !decided.any(|at| *at <= begun)
    };
    until(context, &have_landed).await;
}
