//! Sends queries to the workers, with retries and hedging.
//!
//! If a call fails because a worker is gone or a shard has moved, it is retried on another holder
//! until the deadline. A slow call is also sent to another holder. The index stays the same, and so
//! does the result. Each shard is counted in exactly one of the responses that are used.

mod keys;
mod members;
mod models;
mod one_shard;
mod people;
mod purge;

use std::{
    collections::BTreeSet,
    future::Future,
    sync::{
        Arc,
        atomic::{AtomicBool, Ordering::Relaxed},
    },
    time::Duration,
};

use bytes::Bytes;
use futures::future::try_join_all;
use tagma_core::{
    ErrorKind, ErrorReason, LogIndex, NodeId, OneId, ShardEpoch, ShardId, catalog::Catalog,
    insight::TallySpec,
};
use tokio::time::{Instant, sleep, timeout_at};

use self::people::PeopleBatches;
use super::{
    calls::{
        CollectedRows, CountAnswer, Leavers, Letters, PersonAnswer, Recent, RecentRow, RunTagsCall,
        ShardCalls, ShardRead, TallyAnswer, UndoneLoad, Unsettled,
    },
    holders::{Group, Holders, hedged, no_worker_error},
    request::Question,
};
use crate::{
    error::{Error, Result},
    raft::RaftNode,
    served::Served,
};

/// The timeout of a query, including the failover of a shard.
const DEADLINE: Duration = Duration::from_secs(15);

/// Additional time for a count or a tally that is expensive or reads live tags. For a count, the
/// total stays within the 30 s that workers allow.
const EXPENSIVE_TIME: Duration = Duration::from_secs(10);

/// An expensive query is hedged this long before its deadline, if its worker still sends
/// heartbeats. Otherwise each query that takes over a second would be computed twice.
const LAST_HEDGE: Duration = Duration::from_secs(5);

/// Additional time for each tag that is counted or scored. Hundreds of tags can be gigabytes that
/// must first be read from the object store.
const TIME_PER_TAG: Duration = Duration::from_millis(100);

/// Pause before retrying holders that have failed.
const RETRY_PAUSE: Duration = Duration::from_millis(50);

/// Time without a response after which the call is also sent to another holder. It is longer than
/// most queries take, because the second call duplicates the work.
const HEDGE_AFTER: Duration = Duration::from_secs(1);

/// A tag run that fails after this time counts as having started on the worker. Detecting an
/// unreachable worker takes less time.
const UNDER_WAY: Duration = Duration::from_secs(3);

/// The maximum number of retries after a shard's worker is lost during a tag run or a model scan.
/// There is a limit because the work itself may be crashing the workers.
const LOST_OWNERS_MAX: u32 = 3;

/// Routes calls to the workers that hold the shards.
#[derive(Clone)]
pub(crate) struct Router {
    pub(super) holders: Holders,
    pub(super) calls: Arc<dyn ShardCalls>,
    batches: Arc<PeopleBatches>,
}

impl Router {
    pub(crate) fn new(raft: RaftNode, served: Arc<Served>, calls: Arc<dyn ShardCalls>) -> Self {
        let holders = Holders::new(raft, served);
        Self {
            holders,
            calls,
            batches: Arc::default(),
        }
    }

    /// Counts over all shards.
    ///
    /// # Errors
    /// Unavailable if a shard has no holder until the deadline, and the workers' errors.
    #[tagma_macros::boxed]
    pub(crate) async fn count(&self, question: &Question) -> Result<CountAnswer> {
        let answers = self.ask_about(
            self.shards(question.index),
            question,
            DEADLINE + extra_time(question),
            |address, read| async move { self.calls.count(&address, read).await },
        );
        let mut total = CountAnswer::default();
        answers.await?.iter().for_each(|answer| total.add(answer));
        Ok(total)
    }

    /// Counts by value over all shards.
    ///
    /// # Errors
    /// As [`Router::count`].
    #[tagma_macros::boxed]
    pub(crate) async fn tally(&self, question: &Question, spec: &TallySpec) -> Result<TallyAnswer> {
        let time = tally_time(spec) + extra_time(question);
        let shards = self.shards(question.index);
        let answers = self.ask_about(shards, question, time, |address, read| async move {
            self.calls.tally(&address, read, spec).await
        });
        let answers = answers.await?.into_iter();
        Ok(answers.reduce(TallyAnswer::and).unwrap_or_default())
    }

    /// Queries the shards in `open` concurrently, with one call per worker. The shards of a call
    /// that fails are retried on other holders.
    async fn ask_about<T, F, R>(
        &self,
        mut open: Vec<ShardId>,
        question: &Question,
        time: Duration,
        ask: F,
    ) -> Result<Vec<T>>
    where
        F: Fn(String, ShardRead) -> R,
        R: Future<Output = Result<T>>,
    {
        let mut attempts = Attempts::new(question.index, time);
        let mut answered = Vec::new();
        while !open.is_empty() {
            let groups = attempts.groups(&self.holders, &open).await?;
            open.clear();
            let asked = groups.into_iter().map(|group| {
                let asking = self.ask_group(question, &attempts, group.clone(), &ask);
                async move { (group, asking.await) }
            });
            let answers = futures::future::join_all(asked).await;
            for (group, answer) in answers {
                match answer {
                    Ok(mut answer) => answered.append(&mut answer),
                    Err(error) => {
                        attempts.fail(&self.holders, &group, error)?;
                        open.extend(group.shards.iter().map(|(shard, _)| *shard));
                    }
                }
            }
        }
        Ok(answered)
    }

    /// The response of `group.worker` or, if hedging is faster, the responses of other holders that
    /// together cover the same shards.
    async fn ask_group<T, F, R>(
        &self,
        question: &Question,
        attempts: &Attempts,
        group: Group,
        ask: &F,
    ) -> Result<Vec<T>>
    where
        F: Fn(String, ShardRead) -> R,
        R: Future<Output = Result<T>>,
    {
        let is_working = AtomicBool::new(question.is_expensive);
        let others = async {
            self.delay_hedge(&is_working, attempts, group.worker).await;
            let others = attempts.others(&self.holders, &group)?;
            let asked = others
                .into_iter()
                .map(|other| self.ask_worker(question, other, ask));
            try_join_all(asked).await
        };
        let first = async {
            let answer = self.ask_worker(question, group.clone(), ask).await;
            is_working.store(false, Relaxed);
            Ok::<_, Error>(vec![answer?])
        };
        within(attempts.deadline, hedged(HEDGE_AFTER, first, others)).await
    }

    /// Delays the hedge while a live worker is computing an expensive query, at most until
    /// [`LAST_HEDGE`] before the deadline.
    async fn delay_hedge(&self, is_working: &AtomicBool, attempts: &Attempts, worker: NodeId) {
        while is_working.load(Relaxed)
            && Instant::now() + LAST_HEDGE < attempts.deadline
            && self.holders.served.live_workers().contains(&worker)
        {
            sleep(RETRY_PAUSE).await;
        }
    }

    async fn ask_worker<T, F, R>(&self, question: &Question, group: Group, ask: &F) -> Result<T>
    where
        F: Fn(String, ShardRead) -> R,
        R: Future<Output = Result<T>>,
    {
        let _call = self.holders.served.start_call(group.worker);
        self.telling(question, group.address, |address| {
            ask(address, question.to(group.shards.clone()))
        })
        .await
    }

    /// Calls a worker. If it lacks a set of people that the query refers to, sends it the sets and
    /// retries once.
    async fn telling<T, F, R>(&self, question: &Question, address: String, ask: F) -> Result<T>
    where
        F: Fn(String) -> R,
        R: Future<Output = Result<T>>,
    {
        let missing = Some(ErrorReason::PeopleMissing);
        match ask(address.clone()).await {
            Err(error) if error.reason() == missing && !question.held.is_empty() => {}
            answer => return answer,
        }
        for held in &question.held {
            let told = self.calls.hold_people(&address, &question.cluster_id, held);
            told.await?;
        }
        ask(address).await
    }

    /// Evaluates the plan's predicates, tags and row subqueries for one person.
    ///
    /// # Errors
    /// As [`Router::count`].
    #[tagma_macros::boxed]
    pub(crate) async fn person(&self, question: &Question, oneid: OneId) -> Result<PersonAnswer> {
        let shard = oneid.shard();
        self.ask(shard, question.index, |address, epoch| {
            self.telling(question, address, move |address| {
                let read = question.to(vec![(shard, epoch)]);
                let calls = self.calls.clone();
                async move { calls.person(&address, read, oneid).await }
            })
        })
        .await
    }

    /// The newest rows of one person, per table.
    ///
    /// # Errors
    /// As [`Router::count`].
    #[tagma_macros::boxed]
    pub(crate) async fn recent_rows(
        &self,
        catalog: &Catalog,
        index: LogIndex,
        recent: &Recent,
    ) -> Result<Vec<Vec<RecentRow>>> {
        let shard = recent.person.shard();
        let cluster = catalog.cluster_id();
        self.ask(shard, index, |address, epoch| async move {
            self.calls
                .recent_rows(&address, cluster, index, (shard, epoch), recent)
                .await
        })
        .await
    }

    /// A person's identifiers; `None`: not alive at the index.
    ///
    /// # Errors
    /// As [`Router::count`].
    #[tagma_macros::boxed]
    pub(crate) async fn identifiers(
        &self,
        catalog: &Catalog,
        index: LogIndex,
        oneid: OneId,
    ) -> Result<Option<Vec<(String, String)>>> {
        let shard = oneid.shard();
        if !catalog.shards.contains_key(&shard) {
            return Ok(None);
        }
        let cluster = catalog.cluster_id();
        self.ask(shard, index, |address, epoch| async move {
            self.calls
                .identifiers(&address, cluster, index, (shard, epoch), oneid)
                .await
        })
        .await
    }

    /// Collects the rows at `index` of the people in `leavers`: for as many of them, counted from
    /// the first, as fit into its size limit.
    ///
    /// # Errors
    /// As [`Router::count`].
    #[tagma_macros::boxed]
    pub(crate) async fn collect_rows(
        &self,
        catalog: &Catalog,
        index: LogIndex,
        leavers: &Leavers,
    ) -> Result<CollectedRows> {
        let shard = leavers.shard;
        let cluster = catalog.cluster_id();
        self.ask(shard, index, |address, epoch| async move {
            self.calls
                .collect_rows(&address, cluster, index, epoch, leavers)
                .await
        })
        .await
    }

    /// People of one shard whose identities may need repair after a load was undone, at `index`.
    ///
    /// # Errors
    /// As [`Router::count`].
    #[tagma_macros::boxed]
    pub(crate) async fn find_unsettled(
        &self,
        catalog: &Catalog,
        index: LogIndex,
        (shard, undone): (ShardId, &UndoneLoad),
    ) -> Result<Unsettled> {
        let cluster = catalog.cluster_id();
        self.ask(shard, index, |address, epoch| async move {
            self.calls
                .find_unsettled(&address, cluster, index, (shard, epoch), undone)
                .await
        })
        .await
    }

    /// The dead letters of one shard as an Arrow IPC stream, and whether there are more.
    ///
    /// # Errors
    /// As [`Router::count`].
    #[tagma_macros::boxed]
    pub(crate) async fn dead_letters(
        &self,
        catalog: &Catalog,
        index: LogIndex,
        (shard, letters): (ShardId, &Letters),
    ) -> Result<(Bytes, bool)> {
        let cluster = catalog.cluster_id();
        self.ask(shard, index, |address, epoch| async move {
            self.calls
                .dead_letters(&address, cluster, index, (shard, epoch), letters)
                .await
        })
        .await
    }

    /// All shards at an index, ascending.
    pub(crate) fn shards(&self, index: LogIndex) -> Vec<ShardId> {
        self.holders.shards(index)
    }

    /// Runs tags on `shards`, and returns (shard, pack key, encoded result) in their order. Calls
    /// `done` whenever a shard finishes.
    ///
    /// # Errors
    /// The first shard's failure; a shard that moves is run again by its new owner.
    #[tagma_macros::boxed]
    pub(crate) async fn run_tags(
        &self,
        shards: Vec<ShardId>,
        call: &(dyn Fn(ShardId, ShardEpoch) -> RunTagsCall + Sync),
        done: &(dyn Fn() + Sync),
    ) -> Result<Vec<(ShardId, String, Bytes)>> {
        let runs = shards.into_iter().map(|shard| async move {
            let ran = self.run_shard(shard, call).await?;
            done();
            Ok::<_, Error>((shard, ran.0, ran.1))
        });
        try_join_all(runs).await
    }

    async fn run_shard(
        &self,
        shard: ShardId,
        call: &(dyn Fn(ShardId, ShardEpoch) -> RunTagsCall + Sync),
    ) -> Result<(String, Bytes)> {
        let mut owner_deadline = Instant::now() + DEADLINE;
        let mut lost_owners = 0;
        loop {
            let asked = Instant::now();
            let ran = match self.holders.owner(shard) {
                Ok((address, epoch)) => tokio::select! {
                    biased;
                    error = self.holders.owner_steps_aside(shard) => Err(error),
                    ran = self.calls.run_tags(&address, call(shard, epoch)) => ran,
                },
                Err(error) => Err(error),
            };
            let failed = match ran {
                Ok(done) => return Ok(done),
                Err(error) => error,
            };
            // SQL that timed out would time out again. Unlike Timeout, Exhausted tells the caller
            // that the run certainly had no effect.
            if failed.kind() == ErrorKind::Timeout {
                return Err(Error::new(ErrorKind::Exhausted, failed.to_string()));
            }
            let was_under_way = asked.elapsed() >= UNDER_WAY;
            let is_lost = was_under_way && failed.kind() == ErrorKind::Unavailable;
            if is_lost && lost_owners < LOST_OWNERS_MAX {
                // The next owner gets the full deadline, however long the run took.
                owner_deadline = Instant::now() + DEADLINE;
                lost_owners += 1;
            }
            if !may_move(&failed) || Instant::now() >= owner_deadline {
                return Err(failed);
            }
            sleep(RETRY_PAUSE).await;
        }
    }
}

fn extra_time(question: &Question) -> Duration {
    EXPENSIVE_TIME * u32::from(question.is_expensive || question.has_live_tags)
}

/// How long the router waits for the workers' results of `spec`.
pub(crate) fn tally_time(spec: &TallySpec) -> Duration {
    let scores = spec.scores.as_ref();
    let scored = scores.map_or(0, |scores| scores.model.features.len());
    DEADLINE + TIME_PER_TAG * (spec.tags.len() + scored) as u32
}

/// The one worker that was chosen for a call about a single shard.
fn only(mut groups: Vec<Group>, shard: ShardId) -> Result<Group> {
    groups.pop().ok_or_else(|| no_worker_error(&[shard]))
}

/// The retry state of one query.
struct Attempts {
    index: LogIndex,
    deadline: Instant,
    /// Workers that have failed since the last pause.
    failed: BTreeSet<NodeId>,
    /// The error of the last failure.
    error: Option<Error>,
}

impl Attempts {
    fn new(index: LogIndex, time: Duration) -> Self {
        Self {
            index,
            deadline: Instant::now() + time,
            failed: BTreeSet::new(),
            error: None,
        }
    }

    /// The workers to call next. If all holders of a shard have failed, pauses and retries them.
    ///
    /// # Errors
    /// The last failure's error, once the deadline has passed.
    async fn groups(&mut self, holders: &Holders, shards: &[ShardId]) -> Result<Vec<Group>> {
        loop {
            if let Some(groups) = holders.groups(shards, self.index, &self.failed) {
                return Ok(groups);
            }
            if Instant::now() >= self.deadline {
                return Err(self.error.take().unwrap_or_else(|| no_worker_error(shards)));
            }
            sleep(RETRY_PAUSE).await;
            self.failed.clear();
        }
    }

    /// Other holders that together cover the shards of `group`.
    ///
    /// # Errors
    /// Unavailable if one of the shards has no other holder.
    fn others(&self, holders: &Holders, group: &Group) -> Result<Vec<Group>> {
        let shards: Vec<ShardId> = group.shards.iter().map(|(shard, _)| *shard).collect();
        let mut besides = self.failed.clone();
        besides.insert(group.worker);
        let others = holders.groups(&shards, self.index, &besides);
        others.ok_or_else(|| no_worker_error(&shards))
    }

    /// Records that a worker has failed.
    ///
    /// # Errors
    /// The worker's error, if a retry cannot succeed or the deadline has passed.
    fn fail(&mut self, holders: &Holders, group: &Group, error: Error) -> Result<()> {
        let may_pass = match error.kind() {
            // The worker may be so far behind that files it needs have been deleted.
            ErrorKind::Corrupt => self.others(holders, group).is_ok(),
            _ => may_move(&error),
        };
        if !may_pass || Instant::now() >= self.deadline {
            return Err(error);
        }
        self.failed.insert(group.worker);
        self.error = Some(error);
        Ok(())
    }
}

impl CountAnswer {
    /// Adds another worker's counts. A value stays unknown only if every worker reports it as such.
    fn add(&mut self, other: &Self) {
        if self.counts.is_empty() {
            *self = other.clone();
            return;
        }
        self.population += other.population;
        for (sum, count) in self.counts.iter_mut().zip(&other.counts) {
            *sum += count;
        }
        self.warnings
            .retain(|warning| other.warnings.contains(warning));
    }
}

impl TallyAnswer {
    /// Adds another worker's tally. A value stays unknown only if every worker reports it as such.
    fn and(mut self, other: Self) -> Self {
        self.tally.add(other.tally);
        self.warnings
            .retain(|warning| other.warnings.contains(warning));
        self
    }
}

/// Whether a retry may succeed, on another holder or on the same one a moment later. A worker
/// returns NotFound for a shard that it has not opened yet, and Exhausted with a retry delay when
/// it is overloaded. This node's concurrency limits bound the number of waiting queries.
fn may_move(error: &Error) -> bool {
    match error.kind() {
        ErrorKind::Unavailable | ErrorKind::Conflict | ErrorKind::Timeout | ErrorKind::NotFound => {
            true
        }
        ErrorKind::Exhausted => error.retry_after().is_some(),
        _ => false,
    }
}

async fn within<T>(deadline: Instant, call: impl Future<Output = Result<T>>) -> Result<T> {
    timeout_at(deadline, call).await.unwrap_or_else(|_| {
        Err(Error::new(
            ErrorKind::Unavailable,
            "a worker did not respond within the deadline",
        ))
    })
}

#[cfg(test)]
mod tests;
