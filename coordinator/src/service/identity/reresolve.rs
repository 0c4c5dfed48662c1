//! Re-resolution under changed rules: previews its effect, starts the job and waits for it.
//!
//! `tasks::reresolve` does the work, and continues whether or not a client waits.

use std::{
    sync::{
        Arc,
        atomic::{AtomicU64, Ordering},
    },
    time::Duration,
};

use tagma_core::{
    AsOf, ErrorKind, LogIndex, OneId,
    catalog::{Catalog, Command, Reresolution, ReresolvedPeople},
    job::ShardPlan,
    segment::Predicate,
};
use tagma_identity::reresolve::Outcome;

use super::{
    history_scan::{Groups, HistoryScan, halve},
    lookup::IdentityService,
    merge_waiters::MergeWaiters,
};
use crate::{
    clock::now_micros,
    error::{Error, Result},
    proposal::propose_accepted,
    query::Question,
    service::{Context, read::child_placement::children_placed_within},
};

/// The longest time for which one call waits for a re-resolution to finish.
const RERESOLVE_STEP: Duration = Duration::from_secs(2);

/// How long a count of people waits for the shards to reach the newest index.
const COUNT_TIMEOUT: Duration = Duration::from_secs(30);

/// The number of people who currently exist.
///
/// # Errors
/// Unavailable if a shard lags for too long; errors of the workers.
pub(crate) async fn population(context: &Context) -> Result<u64> {
    let catalog = context.catalog();
    context.served_at(catalog.applied, COUNT_TIMEOUT).await?;
    let everybody = ShardPlan::new(vec![Predicate::All], Vec::new(), AsOf(now_micros()));
    let question = Question::new(&catalog, catalog.applied, &everybody);
    Ok(context.router.count(&question).await?.population)
}

/// The predicted effect of a re-resolution.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(crate) struct ReresolvePreview {
    pub(crate) people: ReresolvedPeople,
    /// A sample of the people who would be merged away: (loser, survivor).
    pub(crate) merged_sample: Vec<(OneId, OneId)>,
    /// A sample of the people who would be split: (person, number of resulting people).
    pub(crate) split_sample: Vec<(OneId, u64)>,
}

impl ReresolvePreview {
    /// Adds the counts of `outcome`, and fills each sample up to `sample` people.
    fn add(&mut self, outcome: &Outcome, sample: usize) {
        self.people.add(&outcome.counts());
        let merged = outcome.gone.iter().map(|one| (*one, outcome.meaning(*one)));
        let room = sample.saturating_sub(self.merged_sample.len());
        self.merged_sample.extend(merged.take(room));
        let split = outcome
            .split
            .iter()
            .map(|(one, parts)| (*one, parts.len() as u64));
        let room = sample.saturating_sub(self.split_sample.len());
        self.split_sample.extend(split.take(room));
    }
}

/// Previews a re-resolution of all people under the rules in the catalog `rules`.
///
/// # Errors
/// If reading from a worker or the identity map fails.
pub(in crate::service) async fn foretell(
    context: &Context,
    rules: &Catalog,
    sample: usize,
) -> Result<ReresolvePreview> {
    let reading = HistoryScan::new(context, rules).await?;
    let mut foreseen = ReresolvePreview::default();
    for part in reading.concerned().await? {
        preview_part(&reading, part, (&mut foreseen, sample)).await?;
    }
    Ok(foreseen)
}

/// Adds one part, a list of groups of people, to the preview. Halves it while it has too many rows.
async fn preview_part(
    reading: &HistoryScan<'_>,
    part: Groups,
    (foreseen, sample): (&mut ReresolvePreview, usize),
) -> Result<()> {
    let mut left = vec![part];
    while let Some(part) = left.pop() {
        let looked = reading.look(&part).await;
        let outcome = match looked {
            Err(error) if error.kind() == ErrorKind::Exhausted => {
                foreseen.people.kept += halve(part, &mut left);
                continue;
            }
            looked => looked?.1,
        };
        // A real re-resolution must read the changed people's rows in full, so check that it can.
        let is_readable = outcome.changed.is_empty()
            || match reading.rows(&outcome.rewritten, false).await {
                Err(error) if error.kind() == ErrorKind::Exhausted => false,
                read => read.map(|_| true)?,
            };
        match is_readable {
            true => foreseen.add(&outcome, sample),
            false => foreseen.people.kept += halve(part, &mut left),
        }
    }
    Ok(())
}

/// The progress of a re-resolution.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct ReresolveProgress {
    pub(crate) reresolution: Reresolution,
    /// Number of people who are still to be processed.
    pub(crate) people_left: u64,
}

impl IdentityService {
    /// Starts a re-resolution under the current rules, unless one is running, and waits briefly for
    /// it. With `begun`, only waits for the one that began at that index.
    ///
    /// # Errors
    /// NotFound if `begun` is not the latest re-resolution; errors of the proposal.
    pub(crate) async fn reresolve(&self, begun: Option<LogIndex>) -> Result<ReresolveProgress> {
        let context = self.context();
        context.leads().await;
        // Pending merges must be applied first, so have them applied immediately.
        let _waiting = MergeWaiters::shared(context).wait();
        let begun = match begun {
            Some(begun) => begun,
            None => {
                let running = context
                    .catalog()
                    .running_reresolution()
                    .map(|reresolution| reresolution.begun);
                match running {
                    Some(begun) => begun,
                    None => {
                        propose_accepted(&context.raft, Command::BeginReresolve, None)
                            .await?
                            .index
                    }
                }
            }
        };
        let known = || {
            context
                .catalog()
                .reresolution
                .filter(|reresolution| reresolution.begun == begun)
        };
        let mut applied = context.raft.applied();
        let ended = applied
            .wait_for(|_| known().is_none_or(|reresolution| reresolution.finished.is_some()));
        // A timeout is not an error: the response then reports the progress.
        let _ = tokio::time::timeout(RERESOLVE_STEP, ended).await;
        let mut reresolution = known().ok_or_else(|| {
            let message = format!("no re-resolution was started at index {begun}");
            Error::new(ErrorKind::NotFound, message)
        })?;
        if let Some(finished) = reresolution.finished {
            let placed = children_placed_within(context, finished, RERESOLVE_STEP).await?;
            reresolution.finished = placed.map(|_| finished);
        }
        Ok(ReresolveProgress {
            reresolution,
            people_left: match reresolution.finished {
                Some(_) => 0,
                None => ReresolveBacklog::shared(context).0.load(Ordering::Relaxed),
            },
        })
    }
}

/// The number of people who are still to be re-resolved. Only the leader knows it.
#[derive(Default)]
pub(crate) struct ReresolveBacklog(pub(crate) AtomicU64);

impl ReresolveBacklog {
    /// The instance of this coordinator.
    pub(crate) fn shared(context: &Context) -> Arc<Self> {
        context.state()
    }
}
