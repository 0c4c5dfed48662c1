//! Starting a node: files first, verified, then the consensus over them.

use std::sync::{Arc, OnceLock};

use parking_lot::Mutex;
use tagma_core::{Term, error::chain};
use tokio::sync::watch;

use super::begin::begin;
use super::handle::{Inner, RaftNode};
use super::leadership::{Leadership, follow};
use super::runtime::RaftRuntime;
use crate::raft::error::{Error, Result};
use crate::raft::log_store::{LogStore, Snapshots};
use crate::raft::network::{
    Callers, GrpcTransport, Introduction, PeerStatus, PeersOver, Transport, UnreachablePeers,
};
use crate::raft::settings::RaftSettings;
use crate::raft::state_machine::{Published, StateMachine};
use crate::raft::types::Raft;

/// Folder of the log, below the node's.
pub(super) const LOG: &str = "log";
/// Folder of the snapshots, below the node's.
pub(super) const SNAPSHOTS: &str = "snapshots";

impl RaftNode {
    /// Starts a node that calls others over gRPC. It takes part once others reach its
    /// [`RaftNode::service`], and knows a cluster after [`RaftNode::bootstrap`] of any member.
    ///
    /// # Errors
    /// `Settings`; `Damaged`, `Unreadable`, `Foreign`, `Log`, `Io` for what is on the disk.
    pub async fn start(settings: RaftSettings) -> Result<Self> {
        let transport = GrpcTransport::new(settings.connector.clone());
        Self::start_over(settings, transport).await
    }

    /// Whether there is a state in the folder of these settings, so that the node needs none to
    /// begin with.
    pub fn has_state(settings: &RaftSettings) -> bool {
        Snapshots::are_in(&settings.folder.join(SNAPSHOTS))
    }

    /// Starts a node over any transport.
    pub(crate) async fn start_over<T: Transport>(
        settings: RaftSettings,
        transport: T,
    ) -> Result<Self> {
        let config = settings.config()?;
        let runtime = RaftRuntime::start("tagma-raft").map_err(|error| Error::Settings {
            what: format!("cannot start the Raft runtime: {error}"),
        })?;
        let (log, snapshots) = open(&settings, &runtime).await?;
        let parts = Parts::new(settings, transport);
        let (callers, machine) = (parts.callers(), parts.machine(snapshots));
        let starting = Raft::new(parts.node_id(), config, callers, log.clone(), machine);
        let raft = on(&runtime, starting).await?;
        let raft = raft.map_err(|fatal| Error::Stopped {
            reason: chain(&fatal),
        })?;
        Ok(parts.node(raft, runtime, Some(log)))
    }
}

/// What a node has beside its consensus.
pub(super) struct Parts<T> {
    settings: RaftSettings,
    transport: T,
    published: Arc<Published>,
    told: Arc<PeerStatus>,
    silences: Arc<UnreachablePeers>,
}

impl<T: Transport> Parts<T> {
    pub(super) fn new(settings: RaftSettings, transport: T) -> Self {
        Self {
            settings,
            transport,
            published: Arc::new(Published::new()),
            told: Arc::new(PeerStatus::default()),
            silences: Arc::default(),
        }
    }

    pub(super) fn node_id(&self) -> u64 {
        self.settings.node_id
    }

    /// The consensus' way to other nodes.
    pub(super) fn callers(&self) -> Callers<T> {
        let (cluster_id, node_id) = (&self.settings.cluster_id, self.node_id());
        Callers::new(
            cluster_id,
            node_id,
            self.transport.clone(),
            self.told.clone(),
            self.silences.clone(),
        )
    }

    /// What the consensus applies entries to.
    pub(super) fn machine(&self, snapshots: Snapshots) -> StateMachine {
        StateMachine::new(snapshots, self.published.clone())
    }

    /// The handle on a consensus that runs with these parts, on `runtime`, over `log`.
    pub(super) fn node(self, raft: Raft, runtime: RaftRuntime, log: Option<LogStore>) -> RaftNode {
        let (sender, leadership) = watch::channel(Leadership::default());
        let addresses = self.settings.members.clone();
        let (approved, approvals) = watch::channel(self.settings.archive_head.map(|_| Term(0)));
        let published = self.published.clone();
        let following = follow(raft.clone(), published, addresses, approvals, sender);
        runtime.handle().spawn(following);
        let node_id = self.node_id();
        let own = Introduction {
            feature_level: self.settings.feature_level,
            incarnation: self.settings.incarnation,
            ..Introduction::default()
        };
        RaftNode::new(Inner {
            own: Arc::new(Mutex::new(own)),
            peers: Box::new(PeersOver::new(
                &self.settings.cluster_id,
                node_id,
                self.transport,
            )),
            settings: self.settings,
            raft,
            published: self.published,
            leadership,
            approved,
            heard: Arc::default(),
            told: self.told,
            silences: self.silences,
            retired: OnceLock::new(),
            log: Mutex::new(log),
            runtime,
        })
    }
}

/// Opens and verifies the files, so that damage is reported as such.
async fn open(settings: &RaftSettings, runtime: &RaftRuntime) -> Result<(LogStore, Snapshots)> {
    let settings = settings.clone();
    let opening = async move {
        let known = settings.clone();
        let opened = tokio::task::spawn_blocking(move || {
            let log = LogStore::open(&known.folder.join(LOG), &known.cluster_id, known.node_id)?;
            let snapshots = Snapshots::open(&known.folder.join(SNAPSHOTS), &known.cluster_id)?;
            Ok((log, snapshots))
        });
        let (log, snapshots): (LogStore, Snapshots) =
            opened.await.map_err(|error| Error::Stopped {
                reason: chain(&error),
            })??;
        log.verify().await?;
        if snapshots.newest().await?.is_none() {
            begin(&settings, &log, &snapshots).await?;
        }
        Ok((log, snapshots))
    };
    on(runtime, opening).await?
}

/// Runs a future on the runtime of the consensus.
async fn on<F>(runtime: &RaftRuntime, work: F) -> Result<F::Output>
where
    F: Future + Send + 'static,
    F::Output: Send + 'static,
{
    let joined = runtime.handle().spawn(work).await;
    joined.map_err(|error| Error::Stopped {
        reason: chain(&error),
    })
}
