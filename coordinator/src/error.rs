//! The error of every use-case: what to do, in whose words, and whom to ask instead.

use tagma_core::error::chain;
use tagma_core::{Diagnostic, ErrorKind, ErrorReason, catalog::Refusal};
use tagma_proto::admission::Full;

/// Wait before what found no room on a disk is tried again, ms.
pub(crate) const FULL_DISK_RETRY_MS: u64 = 1_000;

/// Result of a use-case.
pub type Result<T, E = Error> = std::result::Result<T, E>;

/// Why a use-case was not carried out.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("{message}")]
pub struct Error {
    kind: ErrorKind,
    message: String,
    leader: Option<String>,
    retry_after_ms: Option<u64>,
    reason: Option<ErrorReason>,
    diagnostic: Option<Box<Diagnostic>>,
}

impl Error {
    /// An error of a kind, in words for people.
    pub fn new(kind: ErrorKind, message: impl Into<String>) -> Self {
        Self {
            kind,
            message: message.into(),
            leader: None,
            retry_after_ms: None,
            reason: None,
            diagnostic: None,
        }
    }

    /// Wraps another layer's error: its kind, its words and its causes' words.
    pub fn wrap(kind: ErrorKind, source: &dyn std::error::Error) -> Self {
        Self::new(kind, chain(source))
    }

    /// Another node leads.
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

    /// Adds how long to wait before a retry.
    #[must_use]
    pub fn retry_after_ms(mut self, ms: u64) -> Self {
        self.retry_after_ms = Some(ms);
        self
    }

    /// Adds what exactly is wrong, for programs.
    #[must_use]
    pub fn because(mut self, reason: ErrorReason) -> Self {
        self.reason = Some(reason);
        self
    }

    /// A name that does not exist, with the most similar one that does.
    pub(crate) fn unknown(kind: &str, name: &str, nearest: Option<&str>) -> Self {
        let hint = nearest.map_or(String::new(), |near| format!("; did you mean `{near}`?"));
        let message = format!("{kind} `{name}` does not exist{hint}");
        let diagnostic = Diagnostic::unknown(kind, name, nearest);
        Self::new(ErrorKind::NotFound, message).with_diagnostic(diagnostic)
    }

    /// Adds the message for translation, unless it has no ID.
    #[must_use]
    pub fn with_diagnostic(mut self, diagnostic: Diagnostic) -> Self {
        self.diagnostic = (!diagnostic.id.is_empty()).then(|| Box::new(diagnostic));
        self
    }

    /// The message for translation.
    pub fn diagnostic(&self) -> Option<&Diagnostic> {
        self.diagnostic.as_deref()
    }

    /// What the caller should do.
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

    /// What exactly is wrong, where a program can act on it.
    pub fn reason(&self) -> Option<ErrorReason> {
        self.reason
    }
}

impl From<Refusal> for Error {
    fn from(refusal: Refusal) -> Self {
        Self {
            diagnostic: refusal.diagnostic,
            ..Self::new(refusal.kind, refusal.message)
        }
    }
}

impl From<Full> for Error {
    fn from(full: Full) -> Self {
        Self::new(ErrorKind::Exhausted, full.to_string())
            .retry_after_ms(full.retry_after_ms())
            .because(ErrorReason::QueueFull)
    }
}

impl From<tagma_store::Error> for Error {
    fn from(error: tagma_store::Error) -> Self {
        let wrapped = Self::wrap(error.kind(), &error);
        match error.kind() {
            ErrorKind::Exhausted => wrapped
                .retry_after_ms(FULL_DISK_RETRY_MS)
                .because(ErrorReason::DiskFull),
            _ => wrapped,
        }
    }
}
