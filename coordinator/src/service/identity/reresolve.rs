//! People resolved anew by other rules: what would become of them, and the job that does it, asked
//! for and waited for.
//!
//! The work itself is `tasks::reresolve`'s, and goes on whether or not anybody waits.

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
    segment::{Predicate, RowPlan},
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

/// Longest time for which one call waits.
const RERESOLVE_STEP: Duration = Duration::from_secs(2);

/// Time that the newest index is waited for when people are counted.
const COUNTING_PATIENCE: Duration = Duration::from_secs(30);

/// People alive now.
///
/// # Errors
/// Unavailable where a shard is behind for long; those of workers.
pub(crate) async fn population(context: &Context) -> Result<u64> {
    let catalog = context.catalog();
    context
        .served_at(catalog.applied, COUNTING_PATIENCE)
        .await?;
    let everybody = ShardPlan {
        predicates: vec![Predicate::All],
        tags: Vec::new(),
        rows: RowPlan::default(),
        as_of: AsOf(now_micros()),
        within: None,
    };
    let question = Question::new(&catalog, catalog.applied, &everybody);
    Ok(context.router.count(&question).await?.population)
}

/// What other rules would make of people.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(crate) struct ReresolvePreview {
    pub(crate) people: ReresolvedPeople,
    /// Some who would be part of another one: (who, of whom).
    pub(crate) merged_sample: Vec<(OneId, OneId)>,
    /// Some who would become several: (who, how many).
    pub(crate) split_sample: Vec<(OneId, u64)>,
}

impl ReresolvePreview {
    /// Adds what becomes of some people, and names some until there are `sample` of a kind.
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

/// What the rules of `rules` would make of everybody who is known.
///
/// # Errors
/// Those of workers and of the identity map.
pub(in crate::service) async fn foretell(
    context: &Context,
    rules: &Catalog,
    sample: usize,
) -> Result<ReresolvePreview> {
    let reading = HistoryScan::new(context, rules).await?;
    let mut foreseen = ReresolvePreview::default();
    for part in reading.concerned().await? {
        foretell_part(&reading, part, (&mut foreseen, sample)).await?;
    }
    Ok(foreseen)
}

/// Tells of a part; where its rows are too many at once, group by group.
async fn foretell_part(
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
        // What is carried out has to be read as a whole.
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

/// How far people are resolved anew.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct ReresolveProgress {
    pub(crate) reresolution: Reresolution,
    /// People who are still to be looked at.
    pub(crate) people_left: u64,
}

impl IdentityService {
    /// Resolves everybody anew by the rules of now, where that does not go on already, and waits
    /// for a while. `begun`: only waits for the one that began then.
    ///
    /// # Errors
    /// NotFound where `begun` is not the last one; those of a proposal.
    pub(crate) async fn reresolve(&self, begun: Option<LogIndex>) -> Result<ReresolveProgress> {
        let context = self.context();
        context.leads().await;
        // Merges that are on their way land first, and at once.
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
        // Not yet is an answer, too.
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

/// The number of people who are still to be resolved anew; known on the leader.
#[derive(Default)]
pub(crate) struct ReresolveBacklog(pub(crate) AtomicU64);

impl ReresolveBacklog {
    /// The instance of this coordinator.
    pub(crate) fn shared(context: &Context) -> Arc<Self> {
        context.state()
    }
}
