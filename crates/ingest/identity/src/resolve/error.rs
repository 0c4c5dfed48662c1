//! Why a whole batch cannot be resolved.

use tagma_core::{ErrorKind, ShardId};

use crate::{forest, layer, map};

/// A rejected batch. The placement and the map are unchanged.
#[derive(Debug, thiserror::Error)]
pub enum Error {
    /// The map could not be read.
    #[error("identifiers of the batch could not be looked up")]
    Map(#[from] map::Error),
    /// A merge does not fit the forest.
    #[error("a merge in the batch is inconsistent with the identity map")]
    Forest(#[from] forest::Error),
    /// The batch's layer could not be built.
    #[error("the identity layer for the batch could not be built")]
    Layer(#[from] layer::Error),
    /// A shard has no unused ordinals.
    #[error("shard {0} has run out of ordinals: add shards")]
    OrdinalsExhausted(ShardId),
    /// The placement has no shards, too many, or not exactly one next ordinal per shard.
    #[error("invalid placement: {shard_count} shards with {ordinals} next ordinals")]
    Placement {
        /// Its number of shards.
        shard_count: u16,
        /// Its number of next ordinals.
        ordinals: usize,
    },
    /// The creation order does not continue with these people.
    #[error("the new people do not continue the creation order at number {creation_count}")]
    CreationOrder {
        /// People created so far.
        creation_count: u64,
    },
}

impl Error {
    /// The kind of error, which determines how the caller reacts.
    pub fn kind(&self) -> ErrorKind {
        match self {
            Self::Map(source) => source.kind(),
            Self::Forest(source) => source.kind(),
            Self::Layer(source) => source.kind(),
            Self::OrdinalsExhausted(_) => ErrorKind::Exhausted,
            Self::Placement { .. } => ErrorKind::Internal,
            Self::CreationOrder { .. } => ErrorKind::Conflict,
        }
    }
}
