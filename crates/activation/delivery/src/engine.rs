//! The [`Engine`]: the shared state of one term, and the supervision of its tasks.

use std::{
    collections::{BTreeMap, HashMap},
    sync::{
        Arc, Weak,
        atomic::{AtomicI64, Ordering::Relaxed},
    },
    time::Duration,
};

use parking_lot::Mutex;
use tagma_channels::Grants;
use tagma_core::{ErrorKind, LogIndex, Message, OneId};
use tokio::{
    sync::{Notify, OnceCell},
    task::{AbortHandle, JoinSet},
};

use crate::{
    DeliveryState, Error, Host, Person, Result, campaign,
    channel::{ChannelState, OpenChannel, Reachability, Replies, SharedCaps, keep_tokens_alive},
    consent,
    coupon::Coupons,
    delivery::progress_key,
    erasure::{self, PurgeState},
    job::{self, Handle},
    report::refresh_conversions,
    send::{ReceiptPoller, Sender},
    storage::outbox,
    sync::{SetName, SetSlot, SetWithdrawal, Syncer},
};

/// Runs all deliveries and campaigns during one leader's term.
///
/// It keeps nothing that it cannot rebuild from the host's records, so it may be dropped at any
/// point. There must be only one engine per term.
pub struct Engine {
    pub(crate) host: Arc<dyn Host>,
    pub(crate) campaigns: campaign::Shared,
    /// Serializes changes of deliveries' headers with the checks that precede them.
    pub(crate) changing: tokio::sync::Mutex<()>,
    /// Held while people are checked against the caps across channels, or get coupon codes, and are
    /// then reserved. Taken after a channel's lock of that name, and before the lock of a ledger.
    pub(crate) reserving: tokio::sync::Mutex<()>,
    pub(crate) shared_caps: Arc<SharedCaps>,
    pub(crate) coupons: Coupons,
    /// The parameters of the short links in the latest test messages.
    pub(crate) test_links: Mutex<Vec<Box<str>>>,
    pub(crate) channel_states: Mutex<HashMap<String, Arc<ChannelState>>>,
    pub(crate) open_channels: Mutex<HashMap<String, Arc<OpenChannel>>>,
    pub(crate) grants: Arc<Grants>,
    pub(crate) reachability: Reachability,
    pub(crate) replies: Replies,
    pub(crate) consent_record: OnceCell<Arc<consent::Record>>,
    pub(crate) sets: Mutex<HashMap<String, Weak<SetSlot>>>,
    /// Locked before the members of a set.
    pub(crate) withdrawals: tokio::sync::Mutex<BTreeMap<SetName, SetWithdrawal>>,
    pub(crate) purge_state: tokio::sync::Mutex<PurgeState>,
    pub(crate) outbox_wake: Notify,
    /// Shared by the senders whose last results are not committed yet.
    pub(crate) sending: Arc<tokio::sync::RwLock<()>>,
    supervisor_wake: Notify,
    pub(crate) handles: Mutex<HashMap<String, Arc<Handle>>>,
    last_tick: AtomicI64,
    /// The error of each task whose last step has failed, by the task's name.
    failures: Mutex<BTreeMap<String, Error>>,
}

/// What the supervisor knows about one delivery.
#[derive(Default)]
struct Supervised {
    /// Revisions of the header and the progress, if the delivery needed no task at them.
    idle_at: Option<(LogIndex, Option<LogIndex>)>,
    state: Option<DeliveryState>,
    runner: Option<AbortHandle>,
    poller: Option<AbortHandle>,
}

impl Engine {
    /// An engine that serves requests. Nothing is sent until [`Self::run`] is polled.
    pub fn new(host: Arc<dyn Host>) -> Arc<Self> {
        Arc::new(Self {
            host,
            campaigns: campaign::Shared::default(),
            changing: tokio::sync::Mutex::default(),
            reserving: tokio::sync::Mutex::default(),
            shared_caps: Arc::default(),
            coupons: Coupons::default(),
            test_links: Mutex::default(),
            channel_states: Mutex::default(),
            open_channels: Mutex::default(),
            grants: Arc::default(),
            reachability: Reachability::default(),
            replies: Replies::default(),
            consent_record: OnceCell::new(),
            sets: Mutex::default(),
            withdrawals: tokio::sync::Mutex::default(),
            purge_state: tokio::sync::Mutex::default(),
            outbox_wake: Notify::new(),
            sending: Arc::default(),
            supervisor_wake: Notify::new(),
            handles: Mutex::default(),
            last_tick: AtomicI64::new(0),
            failures: Mutex::default(),
        })
    }

    /// Runs deliveries and campaigns. Never returns: dropping the future aborts all of its tasks.
    #[tagma_macros::boxed]
    pub async fn run(self: Arc<Self>) {
        let _gauges = StateGauges;
        let mut tasks = JoinSet::new();
        let (mut writer, mut campaigns, mut tokens, mut privacy) = (None, None, None, None);
        let mut conversions = None;
        let mut recorder = None;
        let mut deliveries: HashMap<String, Supervised> = HashMap::new();
        loop {
            let mut failure = None;
            while let Some(result) = tasks.try_join_next() {
                if let Err(error) = result {
                    tracing::error!(%error, "a delivery task failed, and is restarted");
                    failure = Some(Error::new(ErrorKind::Internal, error.to_string()));
                }
            }
            ensure(&mut writer, || tasks.spawn(outbox::run(self.clone())));
            ensure(&mut campaigns, || tasks.spawn(campaign::run(self.clone())));
            ensure(&mut tokens, || tasks.spawn(keep_tokens_alive(self.clone())));
            ensure(&mut privacy, || tasks.spawn(erasure::watch(self.clone())));
            ensure(&mut recorder, || tasks.spawn(consent::run(self.clone())));
            ensure(&mut conversions, || {
                tasks.spawn(refresh_conversions(self.clone()))
            });
            let ids = self.delivery_ids();
            deliveries.retain(|id, _| {
                let has_expired = ids.binary_search_by(|one| one.0.cmp(id)).is_err();
                if has_expired {
                    self.handles.lock().remove(id);
                }
                !has_expired
            });
            for (id, revision) in ids {
                let known = deliveries.entry(id.clone()).or_default();
                if let Err(error) = self.supervise(&id, revision, known, &mut tasks) {
                    tracing::error!(delivery = id, %error, "cannot read a delivery");
                    failure = Some(error);
                }
            }
            self.note_step("supervisor", failure.as_ref());
            report_states(&deliveries);
            let now = self.host.now();
            self.handles
                .lock()
                .values()
                .for_each(|handle| handle.ledger.evict_if_idle(now));
            // The timeout covers commits that were applied although they returned an error.
            let _ =
                tokio::time::timeout(job::CHECK_INTERVAL, self.supervisor_wake.notified()).await;
            tokio::time::sleep(Duration::from_millis(5)).await;
        }
    }

    /// Checks that no task is retrying a failed step.
    ///
    /// # Errors
    /// The error of one such task, with the task's name.
    pub fn check_tasks(&self) -> Result<()> {
        match self.failures.lock().first_key_value() {
            Some((task, error)) => Err(Error::new(error.kind(), format!("{task}: {error}"))),
            None => Ok(()),
        }
    }

    /// Records how a task's step has ended, for [`Self::check_tasks`].
    pub(crate) fn note_step(&self, task: &str, error: Option<&Error>) {
        let mut failures = self.failures.lock();
        match error {
            Some(error) => failures.insert(task.to_owned(), error.clone()),
            None => failures.remove(task),
        };
    }

    /// Starts the tasks that a delivery needs.
    fn supervise(
        self: &Arc<Self>,
        id: &str,
        header_revision: LogIndex,
        known: &mut Supervised,
        tasks: &mut JoinSet<()>,
    ) -> Result<()> {
        let progress_revision = self
            .host
            .record(&progress_key(id))
            .map(|record| record.revision);
        let revisions = Some((header_revision, progress_revision));
        if known.idle_at == revisions {
            return Ok(());
        }
        let delivery = self.load_delivery(id)?;
        known.state = Some(delivery.state());
        if self.is_copy() {
            return Ok(());
        }
        let (engine, id) = (|| self.clone(), || id.to_owned());
        if delivery.has_work() && delivery.header.is_sync {
            ensure(&mut known.runner, || {
                tasks.spawn(job::run(engine(), id(), Syncer::default()))
            });
        } else if delivery.has_work() {
            ensure(&mut known.runner, || {
                tasks.spawn(job::run(engine(), id(), Sender::default()))
            });
        }
        if delivery.progress.is_polling {
            ensure(&mut known.poller, || {
                tasks.spawn(ReceiptPoller::run(engine(), id()))
            });
        } else if !delivery.has_work() && !delivery.header.is_open {
            known.idle_at = revisions;
        }
        Ok(())
    }

    /// Makes a delivery notice a change of its records without delay.
    pub fn wake(&self, id: &str) {
        self.handle(id).wake.notify_one();
        self.supervisor_wake.notify_one();
        self.outbox_wake.notify_one();
    }

    /// Waits until the results of all calls in flight are committed, so that a change of leader
    /// leaves no outcome unknown. No message leaves until the guard is dropped.
    pub async fn drain(&self) -> tokio::sync::OwnedRwLockWriteGuard<()> {
        self.sending.clone().write_owned().await
    }

    pub(crate) fn handle(&self, id: &str) -> Arc<Handle> {
        self.handles
            .lock()
            .entry(id.to_owned())
            .or_default()
            .clone()
    }

    /// Why a running delivery makes no progress, or nothing.
    pub(crate) fn waiting_reason(&self, id: &str) -> Message {
        self.handle(id).waiting_reason.lock().clone()
    }

    /// The current time, moved forward if necessary so that no two calls return the same.
    pub(crate) fn tick(&self) -> i64 {
        self.last_tick.fetch_max(self.host.now() - 1, Relaxed);
        self.last_tick.fetch_add(1, Relaxed) + 1
    }

    /// The other OneIDs of each of `people`.
    pub(crate) async fn aliases_of(&self, people: &[Person]) -> Result<Vec<Vec<OneId>>> {
        self.host
            .aliases(&Vec::from_iter(people.iter().map(|person| person.oneid)))
            .await
    }
}

/// Spawns a task unless it is running.
fn ensure(task: &mut Option<AbortHandle>, spawn: impl FnOnce() -> AbortHandle) {
    if task.as_ref().is_none_or(AbortHandle::is_finished) {
        *task = Some(spawn());
    }
}

/// Resets the gauges when the term ends, so that only the leader reports deliveries.
struct StateGauges;

impl Drop for StateGauges {
    fn drop(&mut self) {
        report_states(&HashMap::new());
    }
}

fn report_states(deliveries: &HashMap<String, Supervised>) {
    use DeliveryState::{AwaitingApproval, Held, Paused, Preparing, Running};
    let states = [AwaitingApproval, Preparing, Running, Paused, Held];
    let mut counts = BTreeMap::from(states.map(|one| (one.name(), 0)));
    for state in deliveries.values().filter_map(|known| known.state) {
        counts
            .entry(state.name())
            .and_modify(|count: &mut u32| *count += 1);
    }
    for (state, count) in counts {
        metrics::gauge!("tagma_deliveries", "state" => state).set(count);
    }
}
