//! The errors of the worker's requests.

use std::sync::Arc;

use tagma_core::{Diagnostic, ErrorKind, ErrorReason, LogIndex, ShardEpoch, ShardId};
use tagma_proto::admission::Full;

use crate::{exec, shard};

/// Result of a request.
pub type Result<T, E = Error> = std::result::Result<T, E>;

/// Why a request failed.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum Error {
    /// The worker has had no recent contact with a leader.
    #[error(
        "this worker has had no recent contact with a coordinator that has a leader, so its \
         shards may have been reassigned: retry, or check `tagma cluster status`"
    )]
    OutOfContact,
    /// The request is for another cluster.
    #[error("this worker belongs to cluster {own}, not to {asked}")]
    Cluster {
        /// The worker's cluster ID.
        own: String,
        /// The request's cluster ID.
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
    /// The request's epoch is too far from the one that the worker knows.
    #[error("shard {shard} is at epoch {own} on this worker, but the request is for epoch {asked}")]
    Epoch {
        /// The shard.
        shard: ShardId,
        /// The worker's epoch.
        own: ShardEpoch,
        /// The request's epoch.
        asked: ShardEpoch,
    },
    /// The shard did not apply the index before the deadline.
    #[error("shard {shard} has applied index {applied} and has not reached index {index} yet")]
    NotYet {
        /// The shard.
        shard: ShardId,
        /// The shard's applied index.
        applied: LogIndex,
        /// The requested index.
        index: LogIndex,
    },
    /// The shard is stalled before the index.
    #[error("shard {shard} is stalled at index {applied} and cannot reach index {index}")]
    Stopped {
        /// The shard.
        shard: ShardId,
        /// The shard's applied index.
        applied: LogIndex,
        /// The requested index.
        index: LogIndex,
        /// Why the shard is stalled.
        #[source]
        source: Arc<shard::Error>,
    },
    /// The index is below the oldest readable one.
    #[error("index {index} is no longer readable in shard {shard}: the oldest is {floor}")]
    Expired {
        /// The shard.
        shard: ShardId,
        /// The requested index.
        index: LogIndex,
        /// The oldest readable index.
        floor: LogIndex,
    },
    /// The deadline passed before the result was ready.
    #[error(
        "rows could not be read within the deadline: query a shorter time range or increase the \
         timeout"
    )]
    Late,
    /// A concurrency limit was reached, so the request was not started.
    #[error(transparent)]
    Full(#[from] Full),
    /// The plan refers to a list of people that was never sent to this worker, or was evicted.
    #[error("the query refers to a list of people that is not cached on this worker")]
    PeopleMissing,
    /// The person belongs to another shard.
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
    /// The request is inconsistent.
    #[error("invalid request: {0}")]
    Request(&'static str),
    /// Executing the request failed.
    #[error("the result cannot be computed")]
    Exec(#[from] exec::Error),
}

impl Error {
    /// The error's category, which determines how the caller should react.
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

    /// A machine-readable reason, if the caller can act on it.
    pub fn reason(&self) -> Option<ErrorReason> {
        match self {
            Self::PeopleMissing => Some(ErrorReason::PeopleMissing),
            _ => None,
        }
    }

    /// The delay in milliseconds before the request should be retried.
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
