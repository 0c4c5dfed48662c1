//! Why a request is refused.

use std::sync::Arc;

use tagma_core::{Diagnostic, ErrorKind, ErrorReason, LogIndex, ShardEpoch, ShardId};
use tagma_proto::admission::Full;

use crate::{exec, shard};

/// Result of a request.
pub type Result<T, E = Error> = std::result::Result<T, E>;

/// An error of answering a request.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum Error {
    /// The worker is not in touch with its cluster.
    #[error(
        "this worker has had no recent contact with a coordinator that has a leader, so its \
         shards may have been reassigned: retry, or check `tagma cluster status`"
    )]
    OutOfContact,
    /// The request is for another cluster.
    #[error("this worker belongs to cluster {own}, not to {asked}")]
    Cluster {
        /// The worker's.
        own: String,
        /// The request's.
        asked: String,
    },
    /// The shard is not this worker's.
    #[error("shard {shard} is not held by this worker")]
    NotOwned {
        /// The shard.
        shard: ShardId,
    },
    /// The shard is being opened.
    #[error("shard {shard} is being opened")]
    Opening {
        /// The shard.
        shard: ShardId,
    },
    /// The shard is known under another epoch.
    #[error("shard {shard} is at epoch {own} on this worker, but the request is for epoch {asked}")]
    Epoch {
        /// The shard.
        shard: ShardId,
        /// The worker's.
        own: ShardEpoch,
        /// The request's.
        asked: ShardEpoch,
    },
    /// The shard did not get as far as the index in time.
    #[error("shard {shard} has applied index {applied} and has not reached index {index} yet")]
    NotYet {
        /// The shard.
        shard: ShardId,
        /// Where it is.
        applied: LogIndex,
        /// What was asked for.
        index: LogIndex,
    },
    /// The shard stands still before the index.
    #[error("shard {shard} is stalled at index {applied} and cannot reach index {index}")]
    Stopped {
        /// The shard.
        shard: ShardId,
        /// Where it is.
        applied: LogIndex,
        /// What was asked for.
        index: LogIndex,
        /// Why.
        #[source]
        source: Arc<shard::Error>,
    },
    /// The index is below what is kept.
    #[error("index {index} is no longer readable in shard {shard}: the oldest is {floor}")]
    Expired {
        /// The shard.
        shard: ShardId,
        /// What was asked for.
        index: LogIndex,
        /// The oldest that is kept.
        floor: LogIndex,
    },
    /// The answer was not there when the caller stopped waiting.
    #[error(
        "rows could not be read within the deadline: query a shorter time range or increase the \
         timeout"
    )]
    Late,
    /// Too much is under way: nothing of it was begun.
    #[error(transparent)]
    Full(#[from] Full),
    /// The plan names people whom this worker was not told, or has forgotten.
    #[error("the query refers to a list of people that is not cached on this worker")]
    PeopleMissing,
    /// The person is of another shard.
    #[error("the person is not in shard {shard}")]
    Stranger {
        /// The shard.
        shard: ShardId,
    },
    /// The last attempt to purge the shard failed.
    #[error("the purge of shard {shard} failed and will be retried: {reason}")]
    Purge {
        /// The shard.
        shard: ShardId,
        /// The error, with its causes.
        reason: String,
    },
    /// The request does not fit together.
    #[error("invalid request: {0}")]
    Request(&'static str),
    /// The answer could not be computed.
    #[error("the result cannot be computed")]
    Exec(#[from] exec::Error),
}

impl Error {
    /// What the caller should do.
    pub fn kind(&self) -> ErrorKind {
        match self {
            Self::OutOfContact
            | Self::Opening { .. }
            | Self::NotYet { .. }
            | Self::Purge { .. }
            | Self::PeopleMissing => ErrorKind::Unavailable,
            Self::Cluster { .. } | Self::Stranger { .. } | Self::Request(_) => ErrorKind::Invalid,
            Self::Late => ErrorKind::Timeout,
            Self::Full(_) => ErrorKind::Exhausted,
            Self::NotOwned { .. } => ErrorKind::NotFound,
            Self::Epoch { .. } => ErrorKind::Conflict,
            Self::Stopped { source, .. } => source.kind(),
            Self::Expired { .. } => ErrorKind::Expired,
            Self::Exec(source) => source.kind(),
        }
    }

    /// What exactly is wrong, where the asker can act on it.
    pub fn reason(&self) -> Option<ErrorReason> {
        match self {
            Self::PeopleMissing => Some(ErrorReason::PeopleMissing),
            _ => None,
        }
    }

    /// Milliseconds to wait before the same request.
    pub fn retry_after_ms(&self) -> Option<u64> {
        match self {
            Self::Full(full) => Some(full.retry_after_ms()),
            _ => None,
        }
    }

    /// The message for translation, if a user can cause the error.
    pub fn diagnostic(&self) -> Option<Diagnostic> {
        if matches!(self, Self::Late) {
            return Some(Diagnostic::new("rows_timeout"));
        }
        let first: &(dyn std::error::Error + 'static) = self;
        let mut causes = std::iter::successors(Some(first), |&error| error.source());
        let of_tag =
            causes.find_map(|cause| cause.downcast_ref::<Box<tagma_sql::tag_run::Error>>());
        Some(of_tag?.diagnostic()).filter(|diagnostic| !diagnostic.is_empty())
    }
}
