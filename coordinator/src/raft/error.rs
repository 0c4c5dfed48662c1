//! Errors from starting Raft, from its storage and from requests to it.

use std::io;
use std::path::{Path, PathBuf};

use tagma_core::ErrorKind;
use tagma_core::error::chain;

use super::codec;

/// Result of this module.
pub type Result<T> = std::result::Result<T, Error>;

/// A failure of the log, its snapshots, or of the consensus as a whole.
#[derive(Debug, thiserror::Error)]
pub enum Error {
    /// A file system operation failed.
    #[error("cannot {doing} {path}", path = path.display())]
    Io {
        /// The operation that failed.
        doing: &'static str,
        /// The file or folder.
        path: PathBuf,
        /// The underlying I/O error.
        #[source]
        source: io::Error,
    },
    /// The log file could not be used.
    #[error("cannot {doing} the log {path}", path = path.display())]
    Log {
        /// The operation that failed.
        doing: &'static str,
        /// The file.
        path: PathBuf,
        /// The error from redb.
        #[source]
        source: Box<redb::Error>,
    },
    /// A stored file is corrupt.
    #[error("{path} is corrupt: {what}", path = path.display())]
    Damaged {
        /// The file.
        path: PathBuf,
        /// The check that failed, and where.
        what: String,
    },
    /// Part of a file cannot be decoded.
    #[error("{what} in {path} cannot be read", path = path.display())]
    Unreadable {
        /// The file.
        path: PathBuf,
        /// The part of the file that cannot be decoded.
        what: String,
        /// The decoding error.
        #[source]
        source: codec::Error,
    },
    /// The data directory belongs to another node or cluster.
    #[error(
        "{path} belongs to {found}, but this node is {expected}: check --data, which must be empty \
         after a recovery",
        path = path.display()
    )]
    Foreign {
        /// The file.
        path: PathBuf,
        /// Cluster and node in the file.
        found: String,
        /// Cluster and node of the settings.
        expected: String,
    },
    /// The settings are invalid.
    #[error("invalid settings: {what}")]
    Settings {
        /// Which setting is invalid, and why.
        what: String,
    },
    /// This node is not the leader.
    #[error("this node is not the leader")]
    NotLeader {
        /// The leader's address, if known.
        leader: Option<String>,
    },
    /// A quorum did not respond in time. A membership change may still take effect later.
    #[error("no response from a quorum: {what}")]
    NoQuorum {
        /// The operation that needed a quorum.
        what: String,
    },
    /// A membership change was rejected.
    #[error("the membership change failed: {what}")]
    Membership {
        /// The reason for the rejection.
        what: String,
    },
    /// Raft has stopped permanently.
    #[error("consensus has stopped: {reason}")]
    Stopped {
        /// The failure that stopped it.
        reason: String,
    },
}

impl Error {
    /// The error's category, which determines how the caller should react.
    pub fn kind(&self) -> ErrorKind {
        match self {
            Self::Io { .. } => ErrorKind::Unavailable,
            Self::Log { source, .. } => match source.as_ref() {
                redb::Error::Corrupted(_) => ErrorKind::Corrupt,
                redb::Error::UpgradeRequired(_) => ErrorKind::Incompatible,
                redb::Error::Io(error) if not_a_log(error) => ErrorKind::Corrupt,
                _ => ErrorKind::Unavailable,
            },
            Self::Damaged { .. } => ErrorKind::Corrupt,
            Self::Unreadable { source, .. } => source.kind(),
            Self::Foreign { .. } | Self::Settings { .. } => ErrorKind::Invalid,
            Self::NotLeader { .. } => ErrorKind::NotLeader,
            Self::NoQuorum { .. } | Self::Membership { .. } | Self::Stopped { .. } => {
                ErrorKind::Unavailable
            }
        }
    }

    pub(crate) fn io(doing: &'static str, path: &Path) -> impl FnOnce(io::Error) -> Self {
        move |source| Self::Io {
            doing,
            path: path.into(),
            source,
        }
    }

    pub(crate) fn log<E: Into<redb::Error>>(
        doing: &'static str,
        path: &Path,
    ) -> impl FnOnce(E) -> Self {
        move |source| Self::Log {
            doing,
            path: path.into(),
            source: Box::new(source.into()),
        }
    }

    pub(crate) fn damaged(path: &Path, what: impl Into<String>) -> Self {
        Self::Damaged {
            path: path.into(),
            what: what.into(),
        }
    }

    pub(crate) fn unreadable(
        path: &Path,
        what: impl Into<String>,
    ) -> impl FnOnce(codec::Error) -> Self {
        move |source| Self::Unreadable {
            path: path.into(),
            what: what.into(),
            source,
        }
    }
}

/// Whether an `io::Error` from redb means that the file is corrupt or truncated.
fn not_a_log(error: &io::Error) -> bool {
    matches!(
        error.kind(),
        io::ErrorKind::InvalidData | io::ErrorKind::UnexpectedEof
    )
}

/// openraft's storage traits return `io::Error`. The message keeps the whole chain of causes.
impl From<Error> for io::Error {
    fn from(error: Error) -> Self {
        let kind = match error.kind() {
            ErrorKind::Corrupt | ErrorKind::Incompatible => io::ErrorKind::InvalidData,
            _ => io::ErrorKind::Other,
        };
        Self::new(kind, chain(&error))
    }
}
