//! Starts a node: opens and verifies its files, then starts Raft on them.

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

/// The log's subdirectory in the node's directory.
pub(super) const LOG: &str = "log";
/// The snapshots' subdirectory in the node's directory.
pub(super) const SNAPSHOTS: &str = "snapshots";

impl RaftNode {
    /// Starts a node that calls others over gRPC. It participates once others can reach its
    /// [`RaftNode::service`]. The cluster forms when any member calls [`RaftNode::bootstrap`].
    ///
    /// # Errors
    /// `Settings`, `Stopped`; `Damaged`, `Unreadable`, `Foreign`, `Log`, `Io` for the files.
    pub async fn start(settings: RaftSettings) -> Result<Self> {
        let transport = GrpcTransport::new(settings.connector.clone());
        Self::start_over(settings, transport).await
    }

    /// Whether the node's directory has a snapshot, so that `settings.beginning` is not needed.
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

/// The parts of a node that are created before its Raft instance.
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

    /// Creates the network through which Raft calls other nodes.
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

    /// Creates the state machine to which Raft applies entries.
    pub(super) fn machine(&self, snapshots: Snapshots) -> StateMachine {
        StateMachine::new(snapshots, self.published.clone())
    }

    /// Builds the node's handle from these parts and the running `raft`.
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

/// Opens and verifies the files before Raft starts, so that corruption is reported as such.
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

/// Runs a future on Raft's dedicated runtime.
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
