//! Why a map file cannot be read or written.

use std::io;

use tagma_core::ErrorKind;

use crate::key::KeyFingerprint;

/// An error in reading or writing a checkpoint, with the file concerned.
#[derive(Debug, thiserror::Error)]
pub enum Error {
    /// The content differs from what was written.
    #[error("{file} is corrupt: {what}")]
    Corrupt {
        /// Name of the file.
        file: String,
        /// What is wrong.
        what: &'static str,
    },
    /// The file was written in an unsupported format version.
    #[error("{file} has unsupported format version {version}")]
    Version {
        /// Name of the file.
        file: String,
        /// Version in its footer.
        version: u16,
    },
    /// Hashes in the checkpoint were made with another key.
    #[error("the checkpoint was created with hash key {found}, but this node has key {expected}")]
    OtherKey {
        /// Key of the checkpoint.
        found: KeyFingerprint,
        /// Key of this node.
        expected: KeyFingerprint,
    },
    /// An I/O operation failed.
    #[error("{action} {file} failed")]
    Io {
        /// Name of the file or directory.
        file: String,
        /// The operation that failed.
        action: &'static str,
        /// The operating system's error.
        source: io::Error,
    },
}

impl Error {
    /// The kind of error, which determines how the caller reacts.
    pub fn kind(&self) -> ErrorKind {
        match self {
            Self::Corrupt { .. } => ErrorKind::Corrupt,
            Self::Version { .. } => ErrorKind::Incompatible,
            Self::OtherKey { .. } => ErrorKind::Invalid,
            Self::Io { source, .. } => io_kind(source),
        }
    }

    pub(super) fn corrupt(file: &str, what: &'static str) -> Self {
        Self::Corrupt {
            file: file.to_owned(),
            what,
        }
    }

    pub(super) fn io(file: &str, action: &'static str) -> impl FnOnce(io::Error) -> Self {
        move |source| Self::Io {
            file: file.to_owned(),
            action,
            source,
        }
    }
}

/// A missing checkpoint file counts as corruption: it existed when the checkpoint was published.
pub(super) fn io_kind(error: &io::Error) -> ErrorKind {
    match error.kind() {
        io::ErrorKind::NotFound => ErrorKind::Corrupt,
        io::ErrorKind::StorageFull | io::ErrorKind::QuotaExceeded => ErrorKind::Exhausted,
        io::ErrorKind::PermissionDenied => ErrorKind::Invalid,
        _ => ErrorKind::Unavailable,
    }
}
