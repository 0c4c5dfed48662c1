//! Proposes commands to Raft: adds the timestamp, and converts rejections to errors.

use std::time::Duration;

use tagma_core::{
    Term,
    catalog::{Command, Entry, Outcome, RequestId},
};
use tokio::time::{Instant, sleep};

use crate::{
    clock::now_micros,
    error::{Error, Result},
    raft::{Applied, ProposeError, RaftNode},
};

/// How long to retry without a quorum, because a voter may only be busy or restarting.
const QUORUM_TIMEOUT: Duration = Duration::from_secs(2);

/// Pause before retrying a proposal that was rejected for lack of a quorum.
const RETRY_PAUSE: Duration = Duration::from_millis(20);

/// Proposes a command. With `term`, it is accepted only while this node leads in that term.
///
/// # Errors
/// NotLeader, also if the term has changed; Timeout if the outcome is unknown.
#[tagma_macros::boxed]
pub(crate) async fn propose(
    raft: &RaftNode,
    command: Command,
    request: Option<RequestId>,
    term: Option<Term>,
) -> Result<Applied> {
    let stamp = now_micros().max(raft.catalog().stamp);
    let entry = Entry {
        stamp,
        request,
        command,
    };
    let deadline = Instant::now() + QUORUM_TIMEOUT;
    loop {
        match raft.propose(&entry, term).await {
            Err(ProposeError::NoQuorum) if Instant::now() < deadline => sleep(RETRY_PAUSE).await,
            outcome => return outcome.map_err(Error::from),
        }
    }
}

/// Proposes a command, and returns a rejection by the state machine as an error.
///
/// # Errors
/// As [`propose`], and the kind of the rejection.
#[tagma_macros::boxed]
pub(crate) async fn propose_accepted(
    raft: &RaftNode,
    command: Command,
    request: Option<RequestId>,
) -> Result<Applied> {
    let applied = propose(raft, command, request, None).await?;
    match applied.outcome {
        Outcome::Refused(refusal) => Err(refusal.into()),
        _ => Ok(applied),
    }
}

impl From<ProposeError> for Error {
    fn from(error: ProposeError) -> Self {
        match error {
            ProposeError::NotLeader { leader } | ProposeError::TermChanged { leader, .. } => {
                Self::not_leader(leader)
            }
            other => Self::wrap(other.kind(), &other),
        }
    }
}

#[cfg(test)]
mod tests {
    use tagma_core::ErrorKind;

    use super::*;

    #[test]
    fn a_changed_term_sends_the_caller_to_the_new_leader() {
        let leader = Some("http://b".to_owned());
        let changed = ProposeError::TermChanged {
            bound_to: Term(3),
            leader,
        };
        let error = Error::from(changed);
        assert_eq!(
            (error.kind(), error.leader()),
            (ErrorKind::NotLeader, Some("http://b"))
        );
    }
}
