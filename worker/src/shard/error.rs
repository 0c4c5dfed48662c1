//! Errors from tailing, storing and opening a shard.

use tagma_core::{ErrorKind, LogIndex, ShardEpoch, ShardId, catalog::codec};

use super::{section, state::OutOfStep};
use crate::agent::CoordinatorError;

/// Result of work on a shard.
pub type Result<T, E = Error> = std::result::Result<T, E>;

/// An error from tailing, storing or opening a shard.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum Error {
    /// A journal entry is corrupt, so the shard stalls at the index before it.
    #[error("shard {shard}: its section of journal entry {index} is corrupt")]
    Entry {
        /// The shard.
        shard: ShardId,
        /// The entry.
        index: LogIndex,
        /// What is wrong with it.
        #[source]
        source: section::Error,
    },
    /// No coordinator can read the next journal entry, so the shard stalls before it.
    #[error("shard {shard}: journal entry {index} cannot be read by any coordinator")]
    Journal {
        /// The shard.
        shard: ShardId,
        /// The index after the last one applied. The unreadable entry is this one or a later one.
        index: LogIndex,
        /// The error from the last coordinator that was tried.
        #[source]
        source: CoordinatorError,
    },
    /// A journal entry is inconsistent with the shard's state.
    #[error(
        "shard {shard}: journal entry {index} is inconsistent with the entries applied before it"
    )]
    Step {
        /// The shard.
        shard: ShardId,
        /// The entry.
        index: LogIndex,
        /// The inconsistency.
        #[source]
        source: OutOfStep,
    },
    /// A manifest cannot be read.
    #[error("object {key} is not a valid shard manifest")]
    Manifest {
        /// Its key.
        key: String,
        /// The decoding error.
        #[source]
        source: codec::Error,
    },
    /// A manifest belongs to another shard.
    #[error("object {key} is the manifest of a different shard ({shard})")]
    ForeignManifest {
        /// Its key.
        key: String,
        /// The shard that it names.
        shard: ShardId,
    },
    /// The set of people in a manifest cannot be decoded.
    #[error("the people of a shard cannot be read")]
    People(#[from] tagma_engine::alive::Error),
    /// The object store failed.
    #[error("a shard object cannot be stored or loaded")]
    Store(#[from] tagma_store::Error),
    /// A run could not be written or merged.
    #[error("a run cannot be written")]
    Run(#[from] tagma_sql::run::Error),
    /// No coordinator committed the manifest.
    #[error("no coordinator committed the manifest of shard {shard}")]
    Commit {
        /// The shard.
        shard: ShardId,
        /// The coordinator's error.
        #[source]
        source: CoordinatorError,
    },
    /// The archive may still need the objects that are to be deleted.
    #[error("objects cannot be deleted until the log is archived")]
    Archive(#[source] CoordinatorError),
    /// The declared tables could not be fetched.
    #[error("the table definitions cannot be fetched")]
    Tables(#[source] CoordinatorError),
    /// Rows arrived for a table definition that the queried coordinator does not know yet.
    #[error("table `{table}` is not yet known to the coordinator that was queried")]
    UnknownTable {
        /// Its name.
        table: String,
    },
    /// The rows of a built-in table have a type that no column can have.
    #[error("column `{column}` of table `{table}` has a type that cannot be stored")]
    ColumnType {
        /// The table.
        table: String,
        /// The column.
        column: String,
    },
    /// The shard now belongs to another worker, or to this one under a newer epoch.
    #[error("shard {shard} is no longer owned under epoch {epoch}")]
    Lost {
        /// The shard.
        shard: ShardId,
        /// The epoch under which this worker owned it.
        epoch: ShardEpoch,
    },
    /// A task of the shard ended in a panic.
    #[error("a task of shard {shard} panicked")]
    Panicked {
        /// The shard.
        shard: ShardId,
        /// The task's panic.
        #[source]
        source: tokio::task::JoinError,
    },
}

impl Error {
    /// The error's category, which determines how the caller should react.
    pub fn kind(&self) -> ErrorKind {
        match self {
            Self::Entry { source, .. } => source.kind(),
            Self::Journal { source, .. } => source.kind(),
            Self::Step { .. } | Self::ForeignManifest { .. } => ErrorKind::Corrupt,
            Self::Manifest { source, .. } => source.kind(),
            Self::People(source) => source.kind(),
            Self::Store(source) => source.kind(),
            Self::Run(source) => source.kind(),
            Self::Commit { source, .. } | Self::Tables(source) | Self::Archive(source) => {
                source.kind()
            }
            Self::UnknownTable { .. } => ErrorKind::Unavailable,
            Self::ColumnType { .. } => ErrorKind::Invalid,
            Self::Lost { .. } => ErrorKind::Conflict,
            Self::Panicked { .. } => ErrorKind::Internal,
        }
    }
}
