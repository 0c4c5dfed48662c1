//! Erases people through the sequencer, lifts suppressions, and purges the identity map.
//!
//! All of it runs on the leader. Callers check permissions and write the audit log.

use std::{sync::Arc, time::Duration};

use tagma_core::{
    ErrorKind, ErrorReason, LogIndex, OneId,
    catalog::{PurgeProgress, RequestId},
    message,
};
use tagma_identity::{IdentifierHash, Layer};
use tokio::{
    sync::{Mutex, watch},
    time::Instant,
};

use super::{merge_waiters::MergeWaiters, shared_values::SplitProgress};
use crate::{
    error::{Error, Result},
    sequencer::{Erasure, IdentityRepair, PeopleChange, WriteBarrier},
    service::Context,
};

/// How long an erasure waits for splits of its people, and for room in the sequencer's queue.
const WAIT_TIMEOUT: Duration = Duration::from_secs(60);

/// Delay between attempts. Each one drains the sequencer, so they must not follow every entry.
const RETRY_DELAY: Duration = Duration::from_millis(200);

/// The maximum number of OneIDs that one log entry skips.
const SKIPPED_PER_ENTRY: u64 = 250_000;

/// What an erasure covered.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(crate) struct Erased {
    /// The index of the erasure's log entry.
    pub(crate) index: LogIndex,
    /// The people and their aliases, ascending.
    pub(crate) people: Vec<OneId>,
    /// The hashes of their identifiers and of the blocked ones, except those in quarantine,
    /// ascending.
    pub(crate) identifiers: Vec<IdentifierHash>,
}

/// Connects [`purge`] to the task that writes checkpoints.
#[derive(Default)]
pub(crate) struct MapPurge {
    /// The index through which the identity map is to be purged.
    pub(crate) requested: watch::Sender<LogIndex>,
    /// The bytes that the task has written, or its error, until [`purge`] reports them. The task
    /// holds the lock while it writes.
    pub(crate) outcome: Mutex<Option<Result<u64>>>,
}

impl MapPurge {
    /// The instance of this coordinator.
    pub(crate) fn shared(context: &Context) -> Arc<Self> {
        context.state()
    }
}

/// The corruption that blocks the identity repair after an undo, for the requests that wait for it.
#[derive(Default)]
pub(crate) struct UndoDamage(parking_lot::Mutex<Option<(Instant, String)>>);

impl UndoDamage {
    /// Records the failure of an attempt, if a damaged object caused it.
    pub(crate) fn record(context: &Context, error: &Error) {
        if matches!(error.kind(), ErrorKind::Corrupt | ErrorKind::NotFound) {
            *context.state::<Self>().0.lock() = Some((Instant::now(), error.to_string()));
        }
    }

    /// Fails with Corrupt if a damaged object has failed an attempt at the repair since `since`.
    pub(crate) fn check(context: &Context, since: Instant) -> Result<()> {
        let last = context.state::<Self>().0.lock().clone();
        let Some((_, problem)) = last.filter(|(at, _)| *at >= since) else {
            return Ok(());
        };
        let message = message!(
            "undo_blocked_by_damage",
            "an undo cannot finish until a stored object is repaired: run `tagma cluster repair`, \
             and then repeat this request ({problem})",
            problem
        );
        Err(Error::new(ErrorKind::Corrupt, message))
    }
}

/// Erases people, which hides them at every index, and returns when that is committed. A repeated
/// request returns the first entry; its lists are empty if that entry has left the journal.
///
/// # Errors
/// Conflict if a preview is outdated, Invalid for too many people, Unavailable if they could still
/// be split after [`WAIT_TIMEOUT`]; those of the sequencer.
pub(crate) async fn erase(
    context: &Context,
    erasure: Erasure,
    request: RequestId,
) -> Result<Erased> {
    let index = commit(context, &|| change(context, erasure.clone()), request).await?;
    let layer = layer_at(context, index).await?;
    Ok(Erased {
        index,
        people: layer.erased().collect(),
        identifiers: layer.erased_identifiers().collect(),
    })
}

/// Erases people as the first entry after a write barrier, so that they cannot have received a row
/// since its index. Makes one attempt.
///
/// # Errors
/// As [`erase`]; Unavailable if the barrier has timed out.
pub(crate) async fn erase_behind(
    context: &Context,
    barrier: WriteBarrier,
    erasure: Erasure,
) -> Result<LogIndex> {
    let change = change(context, erasure);
    barrier.settle(IdentityRepair::Change(change)).await
}

/// Ends the suppression of identifiers. Those that are not suppressed are ignored.
///
/// # Errors
/// If the sequencer rejects or fails to commit the change.
pub(crate) async fn lift_suppression(
    context: &Context,
    identifiers: Vec<IdentifierHash>,
    request: RequestId,
) -> Result<LogIndex> {
    let change = || PeopleChange::LiftSuppression(identifiers.clone());
    let index = commit(context, &change, request).await?;
    context.directory.reached_soon(index).await?;
    Ok(index)
}

/// Uses up OneIDs until `total` have been created, because an earlier cluster has assigned them.
///
/// # Errors
/// If the sequencer rejects or fails to commit a change.
pub(crate) async fn skip_oneids(context: &Context, total: u64) -> Result<()> {
    let mut created = context.catalog().people.created;
    while created < total {
        created = total.min(created + SKIPPED_PER_ENTRY);
        let request = RequestId(format!("skip-oneids/{created}"));
        commit(context, &|| PeopleChange::SkipOneIds(created), request).await?;
    }
    Ok(())
}

/// Requests a checkpoint of the identity map without the people who were erased up to `through`. It
/// is done when this coordinator has switched to it. Garbage collection deletes the earlier
/// checkpoints.
///
/// # Errors
/// Those of the last attempt to write the checkpoint; the next call tries again.
pub(crate) async fn purge(context: &Context, through: LogIndex) -> Result<PurgeProgress> {
    context.directory.reached_soon(through).await?;
    let state = MapPurge::shared(context);
    let Ok(mut outcome) = state.outcome.try_lock() else {
        return Ok(PurgeProgress::default());
    };
    let bytes_rewritten = outcome.take().unwrap_or(Ok(0))?;
    let done = context.directory.is_purged(through);
    if !done {
        state.requested.send_modify(|at| *at = through.max(*at));
    }
    Ok(PurgeProgress {
        done,
        bytes_rewritten,
    })
}

fn change(context: &Context, erasure: Erasure) -> PeopleChange {
    PeopleChange::Erase {
        erasure: Box::new(erasure),
        split_through: *SplitProgress::shared(context).0.borrow(),
    }
}

/// Submits a change, retries temporary failures for up to [`WAIT_TIMEOUT`], and returns the index
/// of its log entry.
async fn commit(
    context: &Context,
    change: &(dyn Fn() -> PeopleChange + Sync),
    request: RequestId,
) -> Result<LogIndex> {
    context.leads().await;
    let started = Instant::now();
    let deadline = started + WAIT_TIMEOUT;
    // Unmerges and repairs do not pause while a request waits for them.
    let _waiting = MergeWaiters::shared(context).wait();
    loop {
        let error = match context.sequencer.change(change(), request.clone()).await {
            Ok(changed) => return Ok(changed.index),
            Err(error) => error,
        };
        let is_temporary = error.kind() == ErrorKind::Unavailable
            || error.reason() == Some(ErrorReason::QueueFull);
        let is_leaving = context.leaving.is_cancelled();
        if !is_temporary || is_leaving || Instant::now() >= deadline {
            return Err(error);
        }
        UndoDamage::check(context, started)?;
        tokio::time::sleep(RETRY_DELAY).await;
    }
}

/// The identity layer of a committed entry; empty if it is no longer stored.
async fn layer_at(context: &Context, index: LogIndex) -> Result<Arc<Layer>> {
    context.directory.reached_soon(index).await?;
    let before = LogIndex(index.0.saturating_sub(1));
    if let Some(mut layers) = context.directory.changes(before, index) {
        return Ok(layers.pop().map(|(_, layer)| layer).unwrap_or_default());
    }
    let catalog = context.catalog();
    let entry = catalog.journal.get(&index);
    let Some((entry, section)) = entry.and_then(|entry| Some((entry, entry.identity?))) else {
        return Ok(Arc::default());
    };
    let bytes = context.journal.section(entry, &section).await?;
    let layer = Layer::decode(&bytes).map_err(|error| Error::wrap(error.kind(), &error))?;
    Ok(Arc::new(layer))
}
