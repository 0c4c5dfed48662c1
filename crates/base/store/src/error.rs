//! What can go wrong with a stored object, and what the caller should do about it.
//!
//! Owns the error type of the store and of the object frame ([`crate::object`]). Every variant
//! names the object's key, or the store if it concerns no single object.

use std::error::Error as StdError;
use std::io;

use tagma_core::{ErrorKind, error::ServiceError};

/// Result of store and frame operations.
pub type Result<T, E = Error> = std::result::Result<T, E>;

/// Error of the store or of the frame around an object.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum Error {
    /// Nothing is stored under the key.
    #[error("object {key} does not exist")]
    NotFound {
        /// Key of the object.
        key: String,
    },
    /// The key already has an object that another writer created.
    #[error("object {key} already exists and was created by another writer")]
    Exists {
        /// Key of the object.
        key: String,
    },
    /// The key is not a relative, normalised path with at least one part.
    #[error("object key {key:?} is not valid: use non-empty parts separated by single slashes")]
    InvalidKey {
        /// The key as given.
        key: String,
    },
    /// The bytes given to `create` are not a framed object that carries the nonce given.
    #[error("object {key} does not contain the nonce that was passed to create it")]
    WrongNonce {
        /// Key of the object.
        key: String,
    },
    /// Stored bytes are damaged.
    #[error("object {object} is corrupt: {what}")]
    Corrupt {
        /// Key of the object.
        object: String,
        /// Which part is corrupt (section, offset), and how.
        what: String,
    },
    /// The object is intact but written in a format version that this build does not read.
    #[error("object {object} has format version {found}, but this build supports {supported}")]
    Version {
        /// Key of the object.
        object: String,
        /// Version found in the header.
        found: u16,
        /// Version that this build reads and writes.
        supported: u16,
    },
    /// A create had no definite outcome, and reading the object back failed as well.
    #[error("it is unknown whether object {key} was created")]
    OutcomeUnknown {
        /// Key of the object.
        key: String,
        /// Why it could not be read back.
        #[source]
        source: Box<Error>,
    },
    /// The store lets a second create of the same key succeed.
    #[error(
        "{store} ignores create-only puts, so acknowledged data could be overwritten: use a \
         volume or bucket that supports conditional puts (use oss://, cos:// or obs:// for an \
         OSS, COS or OBS bucket, with versioning disabled; OBS may not support them at all)"
    )]
    NotCreateOnly {
        /// The display name of the store.
        store: String,
    },
    /// The store returned different bytes than were just written.
    #[error("{store} returned different bytes than were written: check the volume or bucket")]
    NotFaithful {
        /// The display name of the store.
        store: String,
    },
    /// The options of a bucket are invalid.
    #[error("cannot reach {store}: {what}")]
    Settings {
        /// The bucket.
        store: String,
        /// What is wrong, and how to fix it.
        what: String,
    },
    /// The bucket rejects requests, and will until an operator fixes its settings.
    #[error("{store} rejected the request: {advice}")]
    Refused {
        /// The display name of the store.
        store: String,
        /// What to do.
        advice: &'static str,
        /// The bucket's error.
        #[source]
        source: object_store::Error,
    },
    /// The directory cannot be used as an object store.
    #[error("cannot open {root} as an object store")]
    Open {
        /// The directory.
        root: String,
        /// The cause.
        #[source]
        source: io::Error,
    },
    /// The store failed.
    #[error("cannot {operation} {key}")]
    Access {
        /// What was being done: `create`, `read`, `list`, …
        operation: &'static str,
        /// Key or prefix.
        key: String,
        /// The cause.
        #[source]
        source: object_store::Error,
    },
}

impl Error {
    /// The kind of error, which determines how the caller reacts.
    pub fn kind(&self) -> ErrorKind {
        match self {
            Self::NotFound { .. } => ErrorKind::NotFound,
            Self::Exists { .. } => ErrorKind::AlreadyExists,
            Self::InvalidKey { .. } | Self::Settings { .. } | Self::Refused { .. } => {
                ErrorKind::Invalid
            }
            Self::WrongNonce { .. } => ErrorKind::Internal,
            Self::Corrupt { .. } | Self::NotFaithful { .. } => ErrorKind::Corrupt,
            Self::Version { .. } | Self::NotCreateOnly { .. } => ErrorKind::Incompatible,
            Self::OutcomeUnknown { .. } => ErrorKind::Timeout,
            Self::Open { source, .. } => io_kind(source),
            Self::Access { source, .. } => access_kind(source),
        }
    }

    /// Wraps an error of the store; a missing object is its own variant.
    pub(crate) fn access(operation: &'static str, key: &str, source: object_store::Error) -> Self {
        let key = key.to_owned();
        match source {
            object_store::Error::NotFound { .. } => Self::NotFound { key },
            source => Self::Access {
                operation,
                key,
                source,
            },
        }
    }

    /// A `Corrupt` error for `object`.
    pub(crate) fn corrupt(object: &str, what: impl Into<String>) -> Self {
        Self::Corrupt {
            object: object.to_owned(),
            what: what.into(),
        }
    }
}

fn access_kind(error: &object_store::Error) -> ErrorKind {
    use object_store::Error as E;
    match error {
        E::NotFound { .. } => ErrorKind::NotFound,
        // `create` has read back and found no object: a concurrent put conflicted, so retry.
        E::AlreadyExists { .. } | E::Precondition { .. } => ErrorKind::Unavailable,
        E::NotModified { .. } => ErrorKind::Conflict,
        E::InvalidPath { .. } | E::UnknownConfigurationKey { .. } => ErrorKind::Invalid,
        E::NotSupported { .. } | E::NotImplemented { .. } => ErrorKind::Incompatible,
        E::JoinError { .. } => ErrorKind::Internal,
        other => io_cause(other).map_or(ErrorKind::Unavailable, io_kind),
    }
}

fn io_kind(error: &io::Error) -> ErrorKind {
    match error.kind() {
        io::ErrorKind::StorageFull | io::ErrorKind::QuotaExceeded => ErrorKind::Exhausted,
        io::ErrorKind::NotADirectory | io::ErrorKind::InvalidFilename => ErrorKind::Invalid,
        _ => ErrorKind::Unavailable,
    }
}

/// The first `io::Error` among the causes of `error`.
fn io_cause<'a>(error: &'a (dyn StdError + 'static)) -> Option<&'a io::Error> {
    let mut cause = Some(error);
    while let Some(current) = cause {
        if let Some(io) = current.downcast_ref::<io::Error>() {
            return Some(io);
        }
        cause = current.source();
    }
    None
}

impl From<Error> for ServiceError {
    fn from(error: Error) -> Self {
        let wrapped = Self::wrap(error.kind(), &error);
        match error.kind() {
            ErrorKind::Exhausted => wrapped.because_disk_is_full(),
            _ => wrapped,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn generic(source: io::Error) -> Error {
        let source = object_store::Error::Generic {
            store: "test",
            source: source.into(),
        };
        Error::access("create", "a/b", source)
    }

    #[test]
    fn a_full_disk_is_exhausted_and_other_failures_are_unavailable() {
        let full = generic(io::Error::from(io::ErrorKind::StorageFull));
        assert_eq!(full.kind(), ErrorKind::Exhausted);
        let broken = generic(io::Error::other("broken"));
        assert_eq!(broken.kind(), ErrorKind::Unavailable);
    }

    #[test]
    fn messages_name_the_object_and_not_their_cause() {
        let error = generic(io::Error::other("broken"));
        assert_eq!(error.to_string(), "cannot create a/b");
        assert!(error.source().is_some());
    }
}
