//! [`Context`]: the coordinator's components and the caller, which every use case receives.

use std::{ops::Deref, sync::Arc, time::Duration};

use tagma_core::{
    ErrorKind, LogIndex, Term,
    catalog::{Catalog, ClusterInfo, MIN_SERVING_LEVEL},
    message,
};
use tagma_load::upload::Uploads;
use tagma_sql::SqlThreads;
use tagma_store::Store;
use tokio::{
    sync::{OnceCell, watch},
    time::Instant,
};
use tokio_util::sync::CancellationToken;

use super::area_states::AreaStates;
use crate::{
    concurrency_limits::Gates,
    disk_space::DiskSpace,
    error::{Error, Result},
    identity::Directory,
    journal::JournalCache,
    keys::KeyPublisher,
    lists::Lists,
    query::Router,
    raft::{Leadership, RaftNode},
    sequencer::SequencerHandle,
    served::Served,
    service::authn::{Access, Caller},
};

/// How long to wait for a leader to be elected and ready, or for the feature level to rise.
const LEADER_TIMEOUT: Duration = Duration::from_secs(5);

/// Time without contact with a leader after which queries are rejected: the local state may be
/// stale, and could return a person who has since been erased.
const LEADER_SILENCE: Duration = Duration::from_secs(5);

/// Delay before a failed request for the read index is retried.
const RETRY_DELAY: Duration = Duration::from_millis(50);

/// How long to wait for a requested log index, since a follower may lag a little.
pub(super) const INDEX_PATIENCE: Duration = Duration::from_secs(1);

/// A running coordinator, acting for a caller. Every request clones it several times, so all
/// components share one reference count.
#[derive(Clone)]
pub(crate) struct Context {
    components: Arc<Components>,
    /// On whose behalf the use case runs.
    pub(crate) caller: Arc<Caller>,
}

/// The parts of a running coordinator.
#[derive(Clone)]
pub(crate) struct Components {
    pub(crate) raft: RaftNode,
    pub(crate) store: Store,
    pub(crate) directory: Arc<Directory>,
    pub(crate) journal: Arc<JournalCache>,
    /// Age at which a journal entry is overdue for deletion.
    pub(crate) keep_journal: Duration,
    /// Resolves static lists to their members.
    pub(crate) lists: Arc<Lists>,
    pub(crate) served: Arc<Served>,
    /// An index that includes everything committed before this node started; see
    /// [`Context::caught_up`].
    pub(crate) committed_at_start: Arc<OnceCell<LogIndex>>,
    pub(crate) sequencer: SequencerHandle,
    pub(crate) router: Router,
    /// Tracks whether there is enough free disk space for writes.
    pub(crate) room: Arc<DiskSpace>,
    /// The concurrency limits of each class of request.
    pub(crate) gates: Arc<Gates>,
    /// The files that clients have uploaded to this node.
    pub(crate) uploads: Arc<Uploads>,
    /// Plans SQL, and runs the coordinator's part of global SQL.
    pub(crate) sql: Arc<SqlThreads>,
    /// This node's ID.
    pub(crate) node: u64,
    /// Cancelled when this node is about to stop, so that clients of endless streams move to
    /// another.
    pub(crate) leaving: CancellationToken,
    /// Authentication and the audit log; `None`: the server is open.
    pub(crate) access: Option<Arc<Access>>,
    /// Whether requests come from a job of this node, such as a connector. Such a job's SQL does
    /// not count as ad hoc SQL.
    pub(crate) serves_job: bool,
    /// See [`Context::state`].
    pub(crate) states: Arc<AreaStates>,
}

impl Deref for Context {
    type Target = Components;

    fn deref(&self) -> &Components {
        &self.components
    }
}

impl Context {
    /// Creates a context whose caller is the coordinator itself.
    pub(crate) fn new(components: Components) -> Self {
        Self {
            components: Arc::new(components),
            caller: Arc::default(),
        }
    }

    /// Mutable access to the components. They are copied on write, so other contexts are
    /// unaffected.
    pub(crate) fn components_mut(&mut self) -> &mut Components {
        Arc::make_mut(&mut self.components)
    }

    /// The same coordinator, acting for a caller.
    pub(crate) fn acting_for(&self, caller: Arc<Caller>) -> Self {
        Self {
            components: Arc::clone(&self.components),
            caller,
        }
    }

    /// The same coordinator, but it commits only while it is the leader of `term`.
    pub(crate) fn bound_to(&self, term: Term) -> Self {
        let mut bound = self.clone();
        let components = bound.components_mut();
        components.raft = self.raft.bound_to(term);
        components.sequencer = self.sequencer.bound_to(term);
        bound
    }

    /// The in-memory state of type `T`, such as a cache, which all requests to this node share.
    pub(crate) fn state<T: Default + Send + Sync + 'static>(&self) -> Arc<T> {
        self.states.get()
    }

    /// The whole catalog as of the last entry applied here. Responses use [`Context::view`].
    pub(crate) fn catalog(&self) -> Arc<Catalog> {
        self.raft.catalog()
    }

    pub(crate) fn key_publisher(&self) -> KeyPublisher<'_> {
        KeyPublisher {
            files: &self.sequencer.keys,
            raft: &self.raft,
            store: &self.store,
            router: &self.router,
        }
    }

    /// Checks that this node has had recent contact with a leader and has not been removed.
    ///
    /// # Errors
    /// Unavailable.
    pub(crate) fn in_touch(&self) -> Result<()> {
        takes_part(&self.raft)?;
        judge_silence(self.raft.leader_silence())
    }

    /// The cluster's ID and settings.
    ///
    /// # Errors
    /// Unavailable before the cluster is created, or if this node was removed from it.
    pub(crate) fn cluster(&self) -> Result<ClusterInfo> {
        takes_part(&self.raft)?;
        self.catalog().cluster.clone().ok_or_else(|| {
            let message = message!(
                "starting",
                "the cluster has not been created yet: try again"
            );
            Error::new(ErrorKind::Unavailable, message)
        })
    }

    /// Waits until this leader has applied all entries of earlier terms, so that it does not
    /// validate a request against a stale catalog. Returns at once on a follower, where the later
    /// proposal fails with NotLeader.
    pub(crate) async fn leads(&self) {
        leads(self.raft.leadership()).await;
    }

    /// Waits briefly for [`MIN_SERVING_LEVEL`]. Every request must pass this check, except those
    /// that manage the cluster: an operator may have to remove a node before the level can rise.
    ///
    /// # Errors
    /// Unavailable.
    pub(crate) async fn await_serving_level(&self) -> Result<()> {
        let is_serving = || self.catalog().level >= MIN_SERVING_LEVEL;
        if !is_serving() {
            self.reaches(MIN_SERVING_LEVEL).await;
        }
        if is_serving() {
            return Ok(());
        }
        self.in_touch()?;
        let message = message!(
            "starting",
            "the cluster serves requests only after every node has reported its version: start, \
             upgrade or remove the others; see `tagma cluster status`"
        );
        Err(Error::new(ErrorKind::Unavailable, message))
    }

    /// Waits briefly for the cluster to reach feature level `level`, as it does moments after a
    /// start. If it does not, the later proposal fails with the reason.
    pub(super) async fn reaches(&self, level: u32) {
        let mut applied = self.raft.applied();
        let risen =
            applied.wait_for(|_| self.raft.catalog().level >= level || self.raft.is_level_held());
        let _gave_up = tokio::time::timeout(LEADER_TIMEOUT, risen).await;
    }

    /// Waits until the catalog here includes an index, whether or not the shards serve it.
    ///
    /// # Errors
    /// Unavailable after `timeout`.
    pub(super) async fn applied_at(&self, index: LogIndex, timeout: Duration) -> Result<()> {
        let mut applied = self.raft.applied();
        let reached = applied.wait_for(|_| self.catalog().applied >= index);
        if matches!(tokio::time::timeout(timeout, reached).await, Ok(Ok(_))) {
            return Ok(());
        }
        let message = format!("this coordinator has not applied index {index} yet: try again");
        Err(Error::new(ErrorKind::Unavailable, message))
    }

    /// Waits until everything that was committed before this node started is served, so that a read
    /// after a restart never returns older data than one before it.
    ///
    /// # Errors
    /// Unavailable if that takes longer than `patience`; those of a linearizable read.
    pub(crate) async fn caught_up(&self, patience: Duration) -> Result<()> {
        let ask = || self.read_index();
        let index = self.committed_at_start.get_or_try_init(ask).await?;
        self.served_at(*index, patience).await
    }

    /// Checks that the catalog is recent enough to decide which credentials are valid.
    ///
    /// # Errors
    /// Unavailable if this node is out of contact with the leader, or has not caught up since it
    /// started.
    pub(crate) async fn has_current_accounts(&self) -> Result<()> {
        let read_index = || async {
            let index = self.read_index().await;
            index.map_err(|error| Error::new(ErrorKind::Unavailable, error.to_string()))
        };
        self.committed_at_start.get_or_try_init(read_index).await?;
        self.in_touch()
    }

    /// Returns an index that includes every write acknowledged before the call. Retries during a
    /// leader election.
    ///
    /// # Errors
    /// NotLeader or Unavailable if no leader is elected in time.
    #[tagma_macros::boxed]
    pub(crate) async fn read_index(&self) -> Result<LogIndex> {
        read_index(&self.raft).await
    }

    /// Waits until reads at `index` are possible.
    ///
    /// # Errors
    /// Unavailable if that takes longer than `patience`.
    #[tagma_macros::boxed]
    pub(crate) async fn served_at(&self, index: LogIndex, patience: Duration) -> Result<()> {
        let mut served = self.served.watch();
        if *served.borrow() >= index {
            return Ok(());
        }
        let waited = tokio::time::timeout(patience, served.wait_for(|at| *at >= index)).await;
        match waited {
            Ok(Ok(_)) => Ok(()),
            _ => {
                let at = *self.served.watch().borrow();
                let message = format!(
                    "index {index} is not served yet (the served index is {at}): a shard is \
                     lagging or has no worker; see `tagma cluster status`"
                );
                Err(Error::new(ErrorKind::Unavailable, message))
            }
        }
    }
}

async fn read_index(raft: &RaftNode) -> Result<LogIndex> {
    let deadline = Instant::now() + LEADER_TIMEOUT;
    loop {
        let error = match raft.read_index().await {
            Ok(index) => return Ok(index),
            Err(error) => error,
        };
        let passes = matches!(error.kind(), ErrorKind::NotLeader | ErrorKind::Unavailable);
        if !passes || Instant::now() >= deadline {
            return Err(Error::wrap(error.kind(), &error));
        }
        tokio::time::sleep(RETRY_DELAY).await;
    }
}

/// Checks that this node has not been removed from the cluster.
///
/// # Errors
/// Unavailable.
pub(super) fn takes_part(raft: &RaftNode) -> Result<()> {
    let retired = raft.retired();
    retired.map_or(Ok(()), |reason| {
        Err(Error::new(ErrorKind::Unavailable, reason))
    })
}

pub(super) async fn leads(mut leadership: watch::Receiver<Leadership>) {
    let known = leadership.wait_for(|now| !now.is_leader || now.first_index_of_term.is_some());
    // Without a quorum this times out, and the later proposal reports the problem.
    let _gave_up = tokio::time::timeout(LEADER_TIMEOUT, known).await;
}

fn judge_silence(silence: Option<Duration>) -> Result<()> {
    if silence.is_some_and(|silence| silence < LEADER_SILENCE) {
        return Ok(());
    }
    let message = format!(
        "this coordinator has had no contact with a leader for {} s, so its state may be stale: \
         use another coordinator, or see `tagma cluster status`",
        LEADER_SILENCE.as_secs()
    );
    Err(Error::new(ErrorKind::Unavailable, message))
}

/// Checks that `index` is still readable.
///
/// # Errors
/// Expired.
pub(super) fn check_readable(catalog: &Catalog, index: LogIndex) -> Result<()> {
    if catalog.is_readable(index) {
        return Ok(());
    }
    let message = format!(
        "index {index} is no longer readable: the oldest readable index is {}",
        catalog.floor
    );
    Err(Error::new(ErrorKind::Expired, message))
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use futures::FutureExt;
    use tempfile::TempDir;

    use super::*;
    use crate::raft::RaftSettings;

    fn leader(first_index_of_term: Option<LogIndex>) -> Leadership {
        Leadership {
            is_leader: true,
            first_index_of_term,
            ..Leadership::default()
        }
    }

    #[tokio::test]
    async fn a_new_leader_waits_for_the_first_entry_of_its_term() {
        let (sender, seen) = watch::channel(leader(None));
        let mut waiting = std::pin::pin!(leads(seen));
        assert!(
            waiting.as_mut().now_or_never().is_none(),
            "earlier entries may be missing"
        );
        sender.send_replace(leader(Some(LogIndex(7))));
        assert!(waiting.now_or_never().is_some());
    }

    #[tokio::test]
    async fn who_does_not_lead_waits_for_nothing() {
        let (_sender, seen) = watch::channel(Leadership::default());
        assert!(leads(seen).now_or_never().is_some());
    }

    #[tokio::test]
    async fn who_asks_while_nobody_leads_is_answered_once_somebody_does() {
        let folder = TempDir::new().expect("temporary folder");
        let members = BTreeMap::from([(1, "127.0.0.1:1".to_owned())]);
        let settings = RaftSettings::new("alone", 1, members, folder.path());
        let raft = RaftNode::start(settings).await.expect("starts");
        let (index, founded) = tokio::join!(read_index(&raft), raft.bootstrap());
        founded.expect("it leads");
        assert!(index.expect("confirmed") > LogIndex::ZERO);
    }

    #[test]
    fn silence_of_leaders_beyond_the_limit_refuses() {
        let at = |ms| judge_silence(Some(Duration::from_millis(ms)));
        assert_eq!(at(0), Ok(()));
        assert_eq!(at(4_999), Ok(()));
        for refused in [at(5_000), at(60_000), judge_silence(None)] {
            let error = refused.expect_err("out of touch");
            assert_eq!(error.kind(), ErrorKind::Unavailable, "{error}");
        }
    }
}
