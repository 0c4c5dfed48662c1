//! The purge: removes the bytes of hidden people from every store, one step after another.
//!
//! The current step is in a record and every step is idempotent, so a new leader resumes a purge.

use serde::{Deserialize, Serialize};
use tagma_core::{
    LogIndex, ToMessage,
    catalog::{Catalog, Command, PurgeProgress},
};

use crate::{
    CopyKind, Host, RemainingCopy, Request, Result, StepInput,
    archive::{self, RECEIPTS_PER_OBJECT},
    copies::with_common_copies,
    erase::{OPEN_REQUESTS_MAX, record_entry},
    request::{decode, encode, put_record},
    schedule::Schedule,
    state::open_request,
};

/// The current or last purge.
const PURGE_KEY: &str = "privacy/purge";

/// The index through which a user last requested a purge.
const REQUESTED_KEY: &str = "privacy/purge-request";

/// A step of the purge.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
#[derive(strum::IntoStaticStr, strum::VariantArray)]
#[strum(serialize_all = "snake_case")]
pub enum Step {
    /// Hides the dead letters that arrived during an erasure.
    Ingestion,
    /// Makes the indexes before the erasures unreadable.
    History,
    /// Rewrites static lists and partner audiences.
    Lists,
    /// Rewrites the state of deliveries, campaigns and tasks, and deletes exported snapshots.
    Deliveries,
    /// Rewrites table rows.
    Shards,
    /// Rewrites the values of all retained tag versions.
    Tags,
    /// Rewrites the identity checkpoint.
    Identity,
    /// Deletes the replaced objects and the journal.
    Garbage,
    /// Replaces the Raft log and the snapshots of every coordinator.
    Log,
    /// Completes the requests.
    Receipts,
}

impl Step {
    /// All steps, in order.
    pub const ALL: &[Self] = strum::VariantArray::VARIANTS;

    /// The name in the API.
    pub fn name(self) -> &'static str {
        self.into()
    }

    fn next(self) -> Option<Self> {
        Self::ALL
            .iter()
            .copied()
            .skip_while(|one| *one != self)
            .nth(1)
    }
}

/// The record of a purge.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
#[serde(default)]
pub(crate) struct Purge {
    /// `None`: it has finished.
    pub(crate) step: Option<Step>,
    through: LogIndex,
    /// The commit time of `through`, if it was known; otherwise 0.
    through_stamp: i64,
    /// The `through_stamp` of the last finished purge: no unpurged erasure is older.
    pub(crate) purged_until: i64,
    /// The last erasure when it started.
    last_erasure: LogIndex,
    schedule: Schedule,
    /// Bytes that the finished steps rewrote.
    bytes_rewritten: u64,
}

impl Purge {
    pub(crate) fn read(catalog: &Catalog) -> Result<Self> {
        let record = catalog.records.get(PURGE_KEY);
        record.map_or(Ok(Self::default()), |one| decode(one.body.as_bytes()))
    }

    pub(crate) fn covers(&self, index: LogIndex) -> bool {
        self.step.is_some() && index <= self.through
    }

    fn set_through(&mut self, through: LogIndex, catalog: &Catalog) {
        self.through = through;
        self.through_stamp = catalog.commit_time(through).map_or(0, |time| time.0);
    }

    async fn store(&self, host: &dyn Host) -> Result<()> {
        put_record(host, PURGE_KEY, encode(self)).await
    }
}

/// Whether a user has requested a purge that has not finished.
pub(crate) fn is_requested(catalog: &Catalog) -> bool {
    let record = catalog.records.get(REQUESTED_KEY);
    let through = record.and_then(|record| record.body.parse().ok());
    through.is_some_and(|through| LogIndex(through) > catalog.erasures.purged_through)
}

/// Starts the purge of all erasures so far, and returns the index of the last one.
///
/// # Errors
/// Those of the host.
#[tagma_macros::boxed]
pub async fn request_purge(host: &dyn Host) -> Result<LogIndex> {
    let catalog = host.catalog();
    let last = catalog.erasures.last;
    if catalog.erasures.has_unpurged() {
        put_record(host, REQUESTED_KEY, last.0.to_string()).await?;
    }
    Ok(last)
}

/// Starts and continues purges. The leader has one for each term.
#[derive(Debug, Default)]
pub struct PurgeDriver {
    /// Bytes that the current step has rewritten in this term.
    step_bytes: u64,
}

impl PurgeDriver {
    /// Does the next piece of work, if there is any. Returns whether more can be done immediately.
    ///
    /// # Errors
    /// Those of the host. The status shows the error, and the next call retries.
    #[tagma_macros::boxed]
    pub async fn poll(&mut self, host: &dyn Host) -> Result<bool> {
        let advanced = self.advance(host).await;
        let problem = advanced.as_ref().err().map(ToMessage::to_message);
        *host.state().problem.lock() = problem;
        advanced
    }

    async fn advance(&mut self, host: &dyn Host) -> Result<bool> {
        resolve_interrupted(host).await?;
        let catalog = host.catalog();
        let mut purge = Purge::read(&catalog)?;
        let Some(step) = purge.step else {
            return start_if_due(host, &catalog, &purge).await;
        };
        let now = host.now();
        let input = StepInput {
            through: purge.through,
            is_requested: is_requested(&catalog),
            is_out_of_time: now >= purge.schedule.abandons_services(),
        };
        let is_late = now >= purge.schedule.ends_history();
        if step == Step::Tags && is_late {
            cancel_runs(host, &catalog, purge.through).await?;
        }
        let progress = match step {
            Step::History => {
                let is_forced = input.is_requested || is_late;
                end_history(host, &catalog, purge.through, is_forced).await?
            }
            Step::Receipts => complete_requests(host, &catalog, &purge).await?,
            _ => host.purge(step, input).await?,
        };
        self.step_bytes += progress.bytes_rewritten;
        if !progress.done {
            return Ok(false);
        }
        let catalog = host.catalog();
        // That step hides dead letters with an erasure of its own, which this purge must cover.
        if step == Step::Ingestion && catalog.erasures.last > purge.last_erasure {
            purge.set_through(catalog.erasures.last, &catalog);
        }
        purge.step = step.next();
        if purge.step.is_none() {
            purge.purged_until = purge.through_stamp;
        }
        purge.bytes_rewritten += std::mem::take(&mut self.step_bytes);
        purge.store(host).await?;
        let (through, bytes) = (purge.through.0, purge.bytes_rewritten);
        tracing::info!(step = step.name(), through, bytes, "finished a purge step");
        Ok(true)
    }
}

/// Finds the entries of requests whose call ended before it stored their index. A request that
/// erased nothing is listed as failed until its deadline.
async fn resolve_interrupted(host: &dyn Host) -> Result<()> {
    let state = host.state();
    let open = state.open_requests(&host.catalog())?;
    for request in open.iter().filter(|request| request.index.is_none()) {
        let is_expired = |request: &Request| host.now() > request.deadline;
        if host.hidden_at(&request.entry_key()).is_none() && !is_expired(request) {
            continue;
        }
        let Ok(_claim) = state.claim(&request.id) else {
            continue;
        };
        // A retry may have replaced it meanwhile.
        let Some(request) = open_request(&host.catalog(), &request.id)? else {
            continue;
        };
        if record_entry(host, request.clone()).await?.is_none() && is_expired(&request) {
            request.delete(host).await?;
        }
    }
    Ok(())
}

async fn start_if_due(host: &dyn Host, catalog: &Catalog, last: &Purge) -> Result<bool> {
    let (state, now) = (host.state(), host.now());
    let open = state.open_requests(catalog)?;
    let schedule = Schedule::new(catalog, &open, last.purged_until, state.deadline_micros());
    let Some(schedule) = schedule else {
        return Ok(false);
    };
    let is_crowded = open.len() >= OPEN_REQUESTS_MAX / 4 && catalog.erasures.has_unpurged();
    let through = if is_requested(catalog) || is_crowded {
        catalog.erasures.last
    } else if now >= schedule.start() {
        schedule.through(catalog, &open, now)
    } else {
        return Ok(false);
    };
    let mut purge = Purge {
        step: Some(Step::ALL[0]),
        last_erasure: catalog.erasures.last,
        purged_until: last.purged_until,
        schedule,
        ..Purge::default()
    };
    purge.set_through(through, catalog);
    purge.store(host).await?;
    Ok(true)
}

/// Waits until nothing reads an index before `through`. If forced, ends what does.
async fn end_history(
    host: &dyn Host,
    catalog: &Catalog,
    through: LogIndex,
    is_forced: bool,
) -> Result<PurgeProgress> {
    if is_forced {
        if catalog.floor < through {
            host.commit(Command::AdvanceFloor { to: through }).await?;
        }
        let pins = catalog.pins.iter().filter(|(_, pin)| pin.index < through);
        for pin in Vec::from_iter(pins.map(|(pin, _)| *pin)) {
            host.commit(Command::Unpin { pin }).await?;
        }
        cancel_runs(host, catalog, through).await?;
    }
    Ok(PurgeProgress {
        done: host.catalog().oldest_stored() >= through,
        bytes_rewritten: 0,
    })
}

/// Cancels the tag runs that may read data from `through` or earlier.
async fn cancel_runs(host: &dyn Host, catalog: &Catalog, through: LogIndex) -> Result<()> {
    let jobs = catalog.jobs.iter();
    let jobs = jobs.filter(|(_, job)| job.reads_up_to(through) && !job.is_rewrite());
    for job in Vec::from_iter(jobs.map(|(job, _)| *job)) {
        host.cancel_run(job).await?;
    }
    Ok(())
}

/// Turns the covered requests into receipts, and then records that the purge has finished.
async fn complete_requests(
    host: &dyn Host,
    catalog: &Catalog,
    purge: &Purge,
) -> Result<PurgeProgress> {
    let mut covered = host.state().open_requests(catalog)?;
    covered.retain(|request| request.index.is_some_and(|index| purge.covers(index)));
    covered.sort_by_key(|request| request.requested);
    for requests in covered.chunks(RECEIPTS_PER_OBJECT) {
        let mut receipts = Vec::with_capacity(requests.len());
        for request in requests {
            receipts.push(receipt(host, catalog, request, purge).await?);
        }
        archive::append(host, receipts).await?;
    }
    let through = purge.through;
    host.commit(Command::FinishPurge { through }).await?;
    Ok(PurgeProgress {
        done: true,
        bytes_rewritten: 0,
    })
}

async fn receipt(
    host: &dyn Host,
    catalog: &Catalog,
    request: &Request,
    purge: &Purge,
) -> Result<Request> {
    let mut receipt = request.clone();
    let index = request.index.unwrap_or_default();
    let channels = host.unreachable_channels(index).await?.into_iter();
    let sets = channels.map(|channel| RemainingCopy::new(CopyKind::SyncedSet, channel));
    receipt.copies.extend(sets);
    let exports = host.exports_with_snapshots_before(index)?.into_iter();
    let snapshots = exports.map(|export| RemainingCopy::new(CopyKind::Snapshot, export));
    receipt.copies.extend(snapshots);
    receipt.copies = with_common_copies(&receipt.copies, catalog);
    receipt.completed = Some(host.now());
    receipt.bytes_rewritten = purge.bytes_rewritten;
    Ok(receipt)
}
