//! Error types that all crates share: the kinds of errors, and the error of a use case.

use std::fmt;

use serde::{Deserialize, Serialize};

use crate::{Diagnostic, ErrorReason, Message, ToMessage, catalog::Refusal};

/// Milliseconds to wait before retrying a write that found a disk full.
const FULL_DISK_RETRY_MS: u64 = 1_000;

/// Kind of an error, named after what the caller should do.
///
/// Every public error of the workspace has `kind()`. The mapping to gRPC and HTTP codes is in one
/// place, in the proto crate.
#[derive(
    Debug,
    Clone,
    Copy,
    PartialEq,
    Eq,
    Hash,
    PartialOrd,
    Ord,
    Serialize,
    Deserialize,
    strum::IntoStaticStr,
    strum::Display,
    strum::VariantArray,
)]
#[strum(serialize_all = "snake_case")]
pub enum ErrorKind {
    /// The request is wrong: change it before sending it again.
    Invalid,
    /// The named thing does not exist (or not at this index).
    NotFound,
    /// The thing to create exists with other content.
    AlreadyExists,
    /// The state has changed since it was read: read again, then retry.
    Conflict,
    /// Another node is the leader: retry there.
    NotLeader,
    /// Temporarily unavailable: retry with backoff.
    Unavailable,
    /// The outcome is unknown: retry only what is idempotent.
    Timeout,
    /// A limit is reached: slow down, retry after the hint.
    Exhausted,
    /// The requested log index is no longer readable: use a newer one.
    Expired,
    /// The versions are incompatible: upgrade one side.
    Incompatible,
    /// Stored data is corrupt: an operator must act.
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
    pub const ALL: &[Self] = strum::VariantArray::VARIANTS;

    /// The stable name used in JSON, metrics and gRPC error details.
    pub fn name(self) -> &'static str {
        self.into()
    }
}

/// The messages of an error and all its sources on one line, separated by colons.
pub fn chain(error: &dyn std::error::Error) -> String {
    let errors = std::iter::successors(Some(error), |&error| error.source());
    Vec::from_iter(errors.map(ToString::to_string)).join(": ")
}

/// The first error of type `E` among `error` and its sources.
pub fn find_cause<'a, E: std::error::Error + 'static>(
    error: &'a (dyn std::error::Error + 'static),
) -> Option<&'a E> {
    std::iter::successors(Some(error), |&error| error.source())
        .find_map(|error| error.downcast_ref())
}

/// The result of a use case.
pub type ServiceResult<T, E = ServiceError> = Result<T, E>;

/// Why a use case failed. The coordinator and the crates that hold its use cases share it.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("{message}")]
pub struct ServiceError {
    kind: ErrorKind,
    message: String,
    leader: Option<String>,
    retry_after_ms: Option<u64>,
    reason: Option<ErrorReason>,
    diagnostic: Option<Box<Diagnostic>>,
}

impl ServiceError {
    /// An error with a kind and a human-readable message.
    pub fn new(kind: ErrorKind, message: impl Into<Message>) -> Self {
        Self::from_message(kind, message.into())
    }

    fn from_message(kind: ErrorKind, Message { text, diagnostic }: Message) -> Self {
        Self {
            kind,
            message: text,
            leader: None,
            retry_after_ms: None,
            reason: None,
            diagnostic: (!diagnostic.is_empty()).then_some(diagnostic),
        }
    }

    /// Wraps another layer's error. The message includes those of all its sources.
    pub fn wrap(kind: ErrorKind, source: &dyn std::error::Error) -> Self {
        Self::new(kind, chain(source))
    }

    /// The error of a node that is not the leader, with the leader's address if it is known.
    pub fn not_leader(leader: Option<String>) -> Self {
        let message = match &leader {
            Some(address) => format!("this node is not the leader: send the request to {address}"),
            None => "no leader is known yet: try again".to_owned(),
        };
        Self {
            leader,
            ..Self::new(ErrorKind::NotLeader, message)
        }
    }

    /// Names the definition that the error is about in the English text, and keeps the diagnostic.
    #[must_use]
    pub fn about(mut self, kind: &str, name: &dyn fmt::Display) -> Self {
        self.message = format!("{kind} `{name}`: {}", self.message);
        self
    }

    /// Adds how long to wait before a retry.
    #[must_use]
    pub fn retry_after_ms(mut self, ms: u64) -> Self {
        self.retry_after_ms = Some(ms);
        self
    }

    /// Adds a machine-readable reason.
    #[must_use]
    pub fn because(mut self, reason: ErrorReason) -> Self {
        self.reason = Some(reason);
        self
    }

    /// Adds that a disk is full, and when to retry.
    #[must_use]
    pub fn because_disk_is_full(self) -> Self {
        self.retry_after_ms(FULL_DISK_RETRY_MS)
            .because(ErrorReason::DiskFull)
    }

    /// A name that does not exist, with the most similar one that does.
    pub fn unknown(kind: &str, name: &str, nearest: Option<&str>) -> Self {
        let hint = nearest.map_or(String::new(), |near| format!("; did you mean `{near}`?"));
        let message = format!("{kind} `{name}` does not exist{hint}");
        let diagnostic = Diagnostic::unknown(kind, name, nearest);
        Self::new(ErrorKind::NotFound, message).with_diagnostic(diagnostic)
    }

    /// Adds the translatable form of the message, unless it has no ID.
    #[must_use]
    pub fn with_diagnostic(mut self, diagnostic: Diagnostic) -> Self {
        self.diagnostic = (!diagnostic.id.is_empty()).then(|| Box::new(diagnostic));
        self
    }

    /// The translatable form of the message.
    pub fn diagnostic(&self) -> Option<&Diagnostic> {
        self.diagnostic.as_deref()
    }

    /// The error's kind, which determines what the caller should do.
    pub fn kind(&self) -> ErrorKind {
        self.kind
    }

    /// Address of the leader, for `NotLeader`.
    pub fn leader(&self) -> Option<&str> {
        self.leader.as_deref()
    }

    /// Milliseconds to wait before a retry.
    pub fn retry_after(&self) -> Option<u64> {
        self.retry_after_ms
    }

    /// The machine-readable reason, if there is one.
    pub fn reason(&self) -> Option<ErrorReason> {
        self.reason
    }
}

impl ToMessage for ServiceError {
    fn to_message(&self) -> Message {
        Message {
            text: self.message.clone(),
            diagnostic: self.diagnostic.clone().unwrap_or_default(),
        }
    }
}

impl From<Refusal> for ServiceError {
    fn from(refusal: Refusal) -> Self {
        Self {
            diagnostic: refusal.diagnostic,
            ..Self::new(refusal.kind, refusal.message)
        }
    }
}
