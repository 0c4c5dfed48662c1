//! `RaftNode`, the handle on a running Raft node: its state, bootstrap and shutdown.

use std::sync::{Arc, OnceLock};
use std::time::Duration;

use openraft::errors::{InitializeError, RaftError};
use parking_lot::Mutex;
use tagma_core::catalog::Catalog;
use tagma_core::error::chain;
use tagma_core::{LogIndex, Term};
use tagma_store::NodeHealth;
use tokio::sync::watch;
use tokio::time::timeout;

use super::leadership::Leadership;
use super::members::MemberState;
use super::runtime::RaftRuntime;
use crate::raft::error::{Error, Result};
use crate::raft::log_store::LogStore;
use crate::raft::network::{
    Introduction, LeaderContact, PeerStatus, Peers, RaftServer, Receiver, UnreachablePeers, server,
};
use crate::raft::settings::RaftSettings;
use crate::raft::state_machine::{Feed, Published};
use crate::raft::types::{Peer, Raft};

/// How long to wait for a leadership transfer. If it fails, the other nodes hold an election.
const HAND_OVER_TIME: Duration = Duration::from_secs(5);

/// A running node; clones share it. Dropping the last clone stops it abruptly, as in a crash.
#[derive(Clone)]
pub struct RaftNode {
    inner: Arc<Inner>,
    /// The only term in which this handle can write; `None`: any.
    pub(super) term: Option<Term>,
}

/// The state that the clones of a [`RaftNode`] share.
pub(super) struct Inner {
    pub(super) settings: RaftSettings,
    pub(super) raft: Raft,
    pub(super) published: Arc<Published>,
    pub(super) leadership: watch::Receiver<Leadership>,
    /// The last term in which this node may act as the leader, because its log was compared with
    /// the archive; `None`: it needs no such approval.
    pub(super) approved: watch::Sender<Option<Term>>,
    pub(super) peers: Box<dyn Peers>,
    pub(super) heard: Arc<LeaderContact>,
    /// What this node reports about itself.
    pub(super) own: Arc<Mutex<Introduction>>,
    pub(super) told: Arc<PeerStatus>,
    pub(super) silences: Arc<UnreachablePeers>,
    /// Why this node was removed from the cluster; set when it learns of the removal.
    pub(super) retired: OnceLock<String>,
    /// The Raft log. It is released when the node stops, so that its file can be opened again.
    pub(super) log: Mutex<Option<LogStore>>,
    pub(super) runtime: RaftRuntime,
}

impl RaftNode {
    pub(super) fn new(inner: Inner) -> Self {
        Self {
            inner: Arc::new(inner),
            term: None,
        }
    }

    /// A handle whose proposals and membership changes are rejected unless this node leads `term`.
    #[must_use]
    pub fn bound_to(&self, term: Term) -> Self {
        Self {
            inner: self.inner.clone(),
            term: Some(term),
        }
    }

    /// Whether this handle is bound to a term that this node no longer leads.
    pub fn is_fenced(&self) -> bool {
        self.term.is_some() && self.term != self.inner.leadership.borrow().led_term()
    }

    /// Initializes the cluster with the configured voters if this node has never been part of one.
    /// Every voter may call it, in any order, with the same members; later calls change nothing.
    ///
    /// # Errors
    /// `Settings` if this node is not among the members, `Stopped`.
    pub async fn bootstrap(&self) -> Result<()> {
        let settings = self.settings();
        if !settings.members.contains_key(&settings.node_id) {
            let what = format!("node {} is not in the member list", settings.node_id);
            return Err(Error::Settings { what });
        }
        let peers = settings.members.iter();
        let members = peers.map(|(id, address)| {
            (
                *id,
                Peer {
                    address: address.clone(),
                },
            )
        });
        let members: std::collections::BTreeMap<_, _> = members.collect();
        match self.raft().initialize(members).await {
            Ok(()) | Err(RaftError::APIError(InitializeError::NotAllowed(_))) => Ok(()),
            Err(RaftError::APIError(error)) => Err(Error::Settings {
                what: chain(&error),
            }),
            Err(RaftError::Fatal(fatal)) => Err(Error::Stopped {
                reason: chain(&fatal),
            }),
        }
    }

    /// The catalog as of the last entry that this node has applied.
    pub fn catalog(&self) -> Arc<Catalog> {
        self.inner.published.catalog()
    }

    /// Watches the applied index. The catalog is never older than it.
    pub fn applied(&self) -> watch::Receiver<LogIndex> {
        self.inner.published.applied()
    }

    /// Entries applied from now on; see [`Feed`] for how not to miss any.
    pub fn subscribe(&self) -> Feed {
        self.inner.published.subscribe()
    }

    /// Watches the leader and the term, as this node knows them.
    pub fn leadership(&self) -> watch::Receiver<Leadership> {
        self.inner.leadership.clone()
    }

    /// The service for other coordinators' calls.
    pub fn service(&self) -> RaftServer {
        server(self.receiver())
    }

    /// The settings that this node was started with.
    pub fn settings(&self) -> &RaftSettings {
        &self.inner.settings
    }

    pub(crate) fn receiver(&self) -> Receiver {
        let settings = self.settings();
        let (raft, heard) = (self.raft().clone(), self.inner.heard.clone());
        let own = self.inner.own.clone();
        let peers = self.inner.told.clone();
        Receiver::new(
            &settings.cluster_id,
            settings.node_id,
            raft,
            heard,
            own,
            peers,
        )
    }

    /// Sets the health that this node reports with its Raft messages.
    pub fn report_health(&self, health: NodeHealth) {
        self.told().note_health(self.settings().node_id, health);
    }

    /// The health that a node reported last. A follower has current reports only of itself and of
    /// the leader.
    pub fn health_of(&self, node: u64) -> NodeHealth {
        self.told().health(node)
    }

    /// The status that this node reports to the leader.
    pub(super) fn introduction(&self) -> Introduction {
        *self.inner.own.lock()
    }

    /// Reports to the leader from now on that this node's files hold no bytes of entries up to
    /// `through`.
    pub(super) fn note_scrubbed(&self, through: LogIndex) {
        self.inner.own.lock().scrubbed = through;
    }

    /// The log's file; `None` once the node has stopped.
    pub(super) fn log(&self) -> Option<LogStore> {
        self.inner.log.lock().clone()
    }

    /// Records the feature level of a coordinator, unless it has already reported one as a member.
    pub fn introduce(&self, node: u64, feature_level: u32) {
        let introduction = Introduction {
            feature_level,
            // The member is not bound to a data directory yet.
            incarnation: 0,
            scrubbed: LogIndex::ZERO,
        };
        if self.told().by(node).is_none() {
            self.told().note(node, introduction);
        }
    }

    pub(super) fn told(&self) -> &PeerStatus {
        &self.inner.told
    }

    /// For how long every call from this node to another one has failed; `None`: the last one
    /// succeeded, or none has been made. Unlike [`MemberState::is_alive`], this tells an
    /// unreachable node from one that a new leader has not called yet.
    pub fn unreachable_for(&self, node: u64) -> Option<Duration> {
        let now = tokio::time::Instant::now();
        self.inner.silences.duration(node, now)
    }

    /// Marks this node as removed from the cluster. `reason` is a message for the operator.
    pub fn retire(&self, reason: String) {
        // If a reason is already set, it is kept.
        let _known = self.inner.retired.set(reason);
    }

    /// Why this node was removed from the cluster; `None` if it knows of no removal.
    pub fn retired(&self) -> Option<&str> {
        self.inner.retired.get().map(String::as_str)
    }

    pub(super) fn approved(&self) -> &watch::Sender<Option<Term>> {
        &self.inner.approved
    }

    pub(super) fn raft(&self) -> &Raft {
        &self.inner.raft
    }

    pub(super) fn peers(&self) -> &dyn Peers {
        self.inner.peers.as_ref()
    }

    pub(super) fn heard(&self) -> &LeaderContact {
        &self.inner.heard
    }

    /// Stops the node: a leader hands over first where there is another voter. Proposals under way
    /// end as `Unknown`. Returns once the files are closed.
    ///
    /// # Errors
    /// `Stopped` if the consensus had failed before, `Log` if the last write failed.
    pub async fn shutdown(&self) -> Result<()> {
        self.hand_over().await;
        self.stop().await
    }

    /// Stops without handing over.
    pub(crate) async fn stop(&self) -> Result<()> {
        let stopped = self.raft().shutdown().await;
        let log = self.inner.log.lock().take();
        let flushed = match log {
            Some(log) => log.flush().await,
            None => Ok(()),
        };
        self.inner.runtime.stop().await;
        stopped.map_err(|error| Error::Stopped {
            reason: chain(&error),
        })?;
        flushed
    }

    /// Transfers the leadership to the healthiest responsive voter, preferring the longest log.
    /// Returns when another node leads or after a timeout, and immediately if this node is not the
    /// leader or no voter responds. Once the transfer starts, this node accepts no proposals.
    pub async fn hand_over(&self) {
        let Some(successor) = self.successor() else {
            return;
        };
        let asked = self.raft().trigger().transfer_leader(successor).await;
        if asked.is_err() {
            return;
        }
        let (own, mut leadership) = (self.settings().node_id, self.leadership());
        let other_leads = leadership.wait_for(|now| {
            let leader = now.leader.as_ref().map(|(id, _)| *id);
            !now.is_leader && leader.is_some_and(|id| id != own)
        });
        if timeout(HAND_OVER_TIME, other_leads).await.is_err() {
            tracing::warn!(successor, "leadership transfer timed out");
        }
    }

    /// The voter that should take over; `None` if this node is not the leader or no voter responds.
    pub fn successor(&self) -> Option<u64> {
        if !self.leadership().borrow().is_leader {
            return None;
        }
        let own = self.settings().node_id;
        let members = self.members().into_iter();
        let others = members.filter(|member| member.votes && member.node != own);
        let others = others.filter(MemberState::is_alive);
        let best = others.max_by_key(|member| {
            let health = self.health_of(member.node);
            (health.is_healthy, health.fault.is_none(), member.last)
        });
        best.map(|member| member.node)
    }
}
