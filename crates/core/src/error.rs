//! What every crate shares about errors: what a caller should do, and how one is told.

use std::fmt;

use serde::{Deserialize, Serialize};

/// Kind of an error, named after what the caller should do.
///
/// Every public error of the workspace has `kind()`; the mapping to gRPC and HTTP codes stands
/// once, in the proto crate.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, PartialOrd, Ord, Serialize, Deserialize)]
pub enum ErrorKind {
    /// The request is wrong: change it before sending it again.
    Invalid,
    /// The named thing does not exist (or not at this index).
    NotFound,
    /// The thing to create exists with other content.
    AlreadyExists,
    /// The state has moved since it was read: read again, then retry.
    Conflict,
    /// Another node leads: retry there.
    NotLeader,
    /// Not now: retry with back-off.
    Unavailable,
    /// The outcome is unknown: retry only what is idempotent.
    Timeout,
    /// A limit is reached: slow down, retry after the hint.
    Exhausted,
    /// The index asked for is no longer readable: ask for a newer one.
    Expired,
    /// Versions do not fit together: upgrade one side.
    Incompatible,
    /// Stored bytes are damaged: an operator must act.
    Corrupt,
    /// A bug in Tagma: report it.
    Internal,
    /// The credentials are missing or not accepted: log in, or use another token.
    Unauthenticated,
    /// The caller lacks a permission: ask an admin for it.
    PermissionDenied,
}

impl ErrorKind {
    /// All kinds, in declaration order.
    pub const ALL: [Self; 14] = [
        Self::Invalid,
        Self::NotFound,
        Self::AlreadyExists,
        Self::Conflict,
        Self::NotLeader,
        Self::Unavailable,
        Self::Timeout,
        Self::Exhausted,
        Self::Expired,
        Self::Incompatible,
        Self::Corrupt,
        Self::Internal,
        Self::Unauthenticated,
        Self::PermissionDenied,
    ];

    /// The stable name used in JSON, metrics and gRPC error details.
    pub fn name(self) -> &'static str {
        match self {
            Self::Invalid => "invalid",
            Self::NotFound => "not_found",
            Self::AlreadyExists => "already_exists",
            Self::Conflict => "conflict",
            Self::NotLeader => "not_leader",
            Self::Unavailable => "unavailable",
            Self::Timeout => "timeout",
            Self::Exhausted => "exhausted",
            Self::Expired => "expired",
            Self::Incompatible => "incompatible",
            Self::Corrupt => "corrupt",
            Self::Internal => "internal",
            Self::Unauthenticated => "unauthenticated",
            Self::PermissionDenied => "permission_denied",
        }
    }
}

impl fmt::Display for ErrorKind {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.name())
    }
}

/// An error and all its sources in one line, a colon between each two.
pub fn chain(error: &dyn std::error::Error) -> String {
    let errors = std::iter::successors(Some(error), |&error| error.source());
    Vec::from_iter(errors.map(ToString::to_string)).join(": ")
}
