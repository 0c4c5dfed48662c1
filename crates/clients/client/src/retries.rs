//! What follows from an error of a call: whether it is sent again, to whom, and when.

use std::time::Duration;

use tagma_core::{ErrorKind, ErrorReason, backoff::Backoff};
use tagma_proto::RemoteError;

const PAUSE_MAX: Duration = Duration::from_secs(1);
const BACKOFF: Backoff = Backoff::new(Duration::from_millis(20), PAUSE_MAX);
/// Hints followed at once; a longer chain waits between them, as leaders may be changing.
const HINTS_AT_ONCE: u32 = 3;

/// Whether a call whose outcome is unknown may be sent again.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Repeat {
    Freely,
    /// As `Freely`, but the caller handles `queue_full`.
    UnlessFull,
    /// A read that may run long. It is not sent again after a timeout, which would only recur.
    IfUnavailable,
    Never,
}

/// What an error of a call leads to.
#[derive(Debug, PartialEq, Eq)]
pub(crate) enum Reaction {
    /// Ask this one, now.
    Redirect(String),
    /// Ask the next one, after the pause where there is a hint.
    Again(Option<Duration>),
    GiveUp,
}

/// What to do about an error.
pub(crate) fn reaction(error: &RemoteError, repeat: Repeat) -> Reaction {
    let hint = error.retry_after_ms.map(Duration::from_millis);
    match (error.kind, &error.leader_address) {
        (ErrorKind::NotLeader, Some(address)) => Reaction::Redirect(address.clone()),
        // Nothing was done there, so that every call may be sent again.
        (ErrorKind::NotLeader, None) => Reaction::Again(hint),
        _ if error.reason == Some(ErrorReason::QueueFull) && repeat == Repeat::UnlessFull => {
            Reaction::GiveUp
        }
        _ if error.reason == Some(ErrorReason::QueueFull) => Reaction::Again(hint),
        _ if error.reason == Some(ErrorReason::LoginThrottled) => Reaction::GiveUp,
        (ErrorKind::Unavailable, _) if repeat == Repeat::IfUnavailable => Reaction::Again(hint),
        _ if !matches!(repeat, Repeat::Freely | Repeat::UnlessFull) => Reaction::GiveUp,
        (ErrorKind::Unavailable | ErrorKind::Timeout, _) => Reaction::Again(hint),
        (ErrorKind::Exhausted, _) if hint.is_some() => Reaction::Again(hint),
        _ => Reaction::GiveUp,
    }
}

/// How long to wait before the next attempt: longer each time.
#[derive(Default)]
pub struct Pauses {
    taken: u32,
    hints: u32,
}

impl Pauses {
    /// After an error, with the server's hint where it gave one.
    pub fn next(&mut self, hint: Option<Duration>) -> Duration {
        self.taken += 1;
        hint.unwrap_or(BACKOFF.delay(self.taken)).min(PAUSE_MAX)
    }

    /// Before another coordinator is asked that the last one named.
    pub(crate) fn after_hint(&mut self) -> Duration {
        self.hints += 1;
        if self.hints <= HINTS_AT_ONCE {
            return Duration::ZERO;
        }
        self.next(None)
    }
}

#[cfg(test)]
mod tests {
    use tagma_proto::from_status;
    use tonic::Status;

    use super::*;

    #[test]
    fn a_long_read_is_retried_if_a_node_is_unavailable_but_not_after_a_timeout() {
        let react = |status| reaction(&from_status(&status), Repeat::IfUnavailable);
        assert_eq!(
            react(Status::unavailable("starting")),
            Reaction::Again(None)
        );
        assert_eq!(react(Status::deadline_exceeded("slow")), Reaction::GiveUp);
    }
}
