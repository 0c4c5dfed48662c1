//! Proposes entries to the log, in order. A proposal is applied, rejected, or has an unknown
//! outcome.

use openraft::errors::{ClientWriteError, ForwardReason, ForwardToLeader};
use openraft::impls::ProgressResponder;
use openraft::raft::{ClientWriteResponse, ClientWriteResult};
use openraft::vote::leader_id_std::CommittedLeaderId;
use tagma_core::catalog::{Command, Entry, FEATURE_LEVEL, MIN_SERVING_LEVEL, Outcome};
use tagma_core::error::chain;
use tagma_core::limits::CATALOG_ENTRY_BYTES_MAX;
use tagma_core::{ErrorKind, LogIndex, Term};
use tokio::sync::oneshot;
use tokio::time::{Instant, timeout_at};

use super::handle::RaftNode;
use crate::raft::types::{EntryBytes, TypeConfig};

/// An entry that is committed and applied on the leader.
#[derive(Debug, Clone, PartialEq)]
pub struct Applied {
    /// The entry's log index.
    pub index: LogIndex,
    /// The result of applying it, which may be a rejection by the catalog.
    pub outcome: Outcome,
}

/// Why a proposal has no outcome. All but [`ProposeError::Unknown`] are definite: the entry is not
/// in the log and never will be.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum ProposeError {
    /// The entry is too large.
    #[error("the log entry has {bytes} bytes, the limit is {CATALOG_ENTRY_BYTES_MAX}")]
    TooLarge {
        /// Its encoded size.
        bytes: usize,
    },
    /// This node does not lead.
    #[error("this node is not the leader")]
    NotLeader {
        /// The leader's address, if known.
        leader: Option<String>,
    },
    /// The proposal was bound to a term that this node no longer leads.
    #[error("this node is no longer the leader of term {bound_to}")]
    TermChanged {
        /// The term it was bound to.
        bound_to: Term,
        /// The leader's address, if known.
        leader: Option<String>,
    },
    /// This node is the leader, but no quorum has responded to it recently.
    #[error("the leader cannot reach a quorum")]
    NoQuorum,
    /// The proposal could not be queued before the timeout.
    #[error("too many proposals are waiting")]
    Busy,
    /// A coordinator may not support this kind of entry, and would stop when applying it.
    #[error(
        "this operation requires feature level {needed} on every coordinator: {remedy}",
        remedy = remedy(behind)
    )]
    Level {
        /// The feature level that the entry requires.
        needed: u32,
        /// The coordinators that reported a lower level or none yet, as (node ID, level).
        behind: Vec<(u64, Option<u32>)>,
    },
    /// The operator holds the feature level below that of this kind of entry.
    #[error(
        "this operation requires feature level {needed}: upgrade all nodes, and run `tagma \
         cluster finalize`"
    )]
    LevelHeld {
        /// The feature level that the entry requires.
        needed: u32,
    },
    /// The consensus has stopped.
    #[error("consensus has stopped: {reason}")]
    Stopped {
        /// The failure that stopped it.
        reason: String,
    },
    /// The entry may or may not be, or become, part of the log.
    #[error("the outcome is unknown: {reason}")]
    Unknown {
        /// What kept the outcome from being known.
        reason: String,
    },
}

impl ProposeError {
    /// The error's category, which determines how the caller should react.
    pub fn kind(&self) -> ErrorKind {
        match self {
            Self::TooLarge { .. } => ErrorKind::Invalid,
            Self::Level { behind, .. } if behind.is_empty() => ErrorKind::Unavailable,
            Self::Level { .. } | Self::LevelHeld { .. } => ErrorKind::Incompatible,
            Self::NotLeader { .. } => ErrorKind::NotLeader,
            Self::TermChanged { .. } => ErrorKind::Conflict,
            Self::NoQuorum | Self::Stopped { .. } => ErrorKind::Unavailable,
            Self::Busy => ErrorKind::Exhausted,
            Self::Unknown { .. } => ErrorKind::Timeout,
        }
    }
}

/// Advice for the operator about the coordinators that lack a feature level.
fn remedy(behind: &[(u64, Option<u32>)]) -> String {
    if behind.is_empty() {
        return "all coordinators support it, retry shortly".to_owned();
    }
    let remedies = behind.iter().map(|(node, level)| match level {
        Some(level) => format!("upgrade coordinator {node}, which supports level {level}"),
        None => format!("start coordinator {node}, which has not reported its level yet"),
    });
    remedies.collect::<Vec<String>>().join("; ")
}

/// A queued proposal whose outcome is pending.
#[derive(Debug)]
#[must_use = "without its outcome, nothing is known of the proposal"]
pub struct Submitted {
    result: oneshot::Receiver<ClientWriteResult<TypeConfig>>,
    bound_to: Option<Term>,
    deadline: Instant,
}

impl Submitted {
    /// Waits until the entry is applied on this node or rejected, or the proposal times out.
    ///
    /// # Errors
    /// See [`ProposeError`]. Dropping the future does not cancel the proposal.
    pub async fn outcome(self) -> Result<Applied, ProposeError> {
        let unknown = |reason: &str| ProposeError::Unknown {
            reason: reason.into(),
        };
        let result = timeout_at(self.deadline, self.result)
            .await
            .map_err(|_| unknown("timed out waiting for a quorum"))?
            .map_err(|_| unknown("consensus stopped while the entry was in flight"))?;
        match result {
            Ok(response) => applied(response),
            Err(error) => Err(refused(error, self.bound_to)),
        }
    }
}

fn applied(response: ClientWriteResponse<TypeConfig>) -> Result<Applied, ProposeError> {
    let index = LogIndex(response.log_id.index);
    match response.data.0 {
        Some(outcome) => Ok(Applied { index, outcome }),
        // The state machine gives an outcome to every command.
        None => Err(ProposeError::Unknown {
            reason: format!("entry {index} has no outcome"),
        }),
    }
}

fn refused(error: ClientWriteError<TypeConfig>, bound_to: Option<Term>) -> ProposeError {
    match error {
        ClientWriteError::ForwardToLeader(forward) => not_leading(forward, bound_to),
        other => ProposeError::Unknown {
            reason: chain(&other),
        },
    }
}

fn not_leading(forward: ForwardToLeader<TypeConfig>, bound_to: Option<Term>) -> ProposeError {
    let leader = forward.leader_node.map(|peer| peer.address);
    match (forward.reason, bound_to) {
        (ForwardReason::LeaseExpired, _) => ProposeError::NoQuorum,
        (ForwardReason::NotLeader, Some(bound_to)) => {
            ProposeError::TermChanged { bound_to, leader }
        }
        _ => ProposeError::NotLeader { leader },
    }
}

impl RaftNode {
    /// Proposes an entry and waits for its outcome: [`RaftNode::submit`], then
    /// [`Submitted::outcome`].
    ///
    /// # Errors
    /// See [`ProposeError`].
    pub async fn propose(
        &self,
        entry: &Entry,
        bound_to: Option<Term>,
    ) -> Result<Applied, ProposeError> {
        self.submit(entry, bound_to).await?.outcome().await
    }

    /// Whether the feature level waits for the operator to finalize an upgrade.
    pub fn is_level_held(&self) -> bool {
        let can_be_held = MIN_SERVING_LEVEL..FEATURE_LEVEL;
        self.settings().holds_feature_level && can_be_held.contains(&self.catalog().level)
    }

    /// Rejects a command that needs a higher feature level than the cluster's. Call it before doing
    /// any other work for the command.
    ///
    /// # Errors
    /// `Level`, or `LevelHeld` if an upgrade has not been finalized.
    pub fn check_level(&self, command: &Command) -> Result<(), ProposeError> {
        let needed = command.level();
        if needed <= self.catalog().level {
            return Ok(());
        }
        if self.is_level_held() {
            return Err(ProposeError::LevelHeld { needed });
        }
        let behind = self.behind(needed);
        Err(ProposeError::Level { needed, behind })
    }

    /// Queues an entry for the log. Entries of one task that awaits each `submit` get into the log
    /// in that order; any number may be under way. With `bound_to`, it is rejected unless this node
    /// still leads in that very term. The same holds for the term of [`RaftNode::bound_to`].
    ///
    /// # Errors
    /// `TooLarge`, `Level`, `LevelHeld`, `Busy`, `Stopped`: nothing was queued.
    pub async fn submit(
        &self,
        entry: &Entry,
        bound_to: Option<Term>,
    ) -> Result<Submitted, ProposeError> {
        // If the argument and this handle name different terms, the older one has ended, so binding
        // to it rejects the proposal.
        let bound_to = bound_to.into_iter().chain(self.term).min();
        self.check_level(&entry.command)?;
        let command = EntryBytes::encode(entry);
        let bytes = command.as_slice().len();
        if bytes > CATALOG_ENTRY_BYTES_MAX {
            return Err(ProposeError::TooLarge { bytes });
        }
        let deadline = Instant::now() + self.settings().propose_timeout;
        timeout_at(deadline, self.await_approval())
            .await
            .map_err(|_| ProposeError::Busy)?;
        // The node may have been elected in a new term since the wait, so the proposal is bound to
        // the approved term.
        let required_term = bound_to.or(*self.approved().borrow());
        let (responder, result) = ProgressResponder::complete_only();
        let mut request = self.raft().write(command).responder(responder);
        if let Some(Term(term)) = required_term {
            request = request.with_leader(CommittedLeaderId::new(term));
        }
        timeout_at(deadline, request)
            .await
            .map_err(|_| ProposeError::Busy)?
            .map_err(|fatal| ProposeError::Stopped {
                reason: chain(&fatal),
            })?;
        Ok(Submitted {
            result,
            bound_to,
            deadline,
        })
    }
}
