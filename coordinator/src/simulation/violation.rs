//! The invariants that a simulation checks, and known bugs that can be injected to violate them.

use tagma_core::{LogIndex, ShardId, Term, catalog::ProducerId};

/// A violated invariant.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub(super) enum Violation {
    /// Election safety.
    #[error("coordinators {first} and {second} both lead in term {term}", term = term.0)]
    TwoLeaders {
        /// The term.
        term: Term,
        /// The first leader of the term.
        first: u64,
        /// The second leader of the same term.
        second: u64,
    },
    /// State machine safety.
    #[error("coordinator {node} has another catalog at {index} than others have had")]
    OtherCatalog {
        /// The coordinator.
        node: u64,
        /// The last entry applied.
        index: u64,
    },
    /// Fencing: only a shard's current owner may commit a manifest.
    #[error("the manifest {key} of shard {shard} was taken at {index} from who is not its owner")]
    NotTheOwner {
        /// The shard.
        shard: ShardId,
        /// The entry's position.
        index: u64,
        /// The manifest.
        key: String,
    },
    /// Epochs grow with each owner.
    #[error("shard {shard} has another owner and no newer epoch at {index}")]
    SameEpoch {
        /// The shard.
        shard: ShardId,
        /// The entry's position.
        index: u64,
    },
    /// A request is committed at most once.
    #[error("request {sequence} of producer {producer} was taken at {first} and at {second}",
        producer = producer.0)]
    TakenTwice {
        /// The request's producer.
        producer: ProducerId,
        /// The request's sequence number.
        sequence: u64,
        /// The first entry.
        first: LogIndex,
        /// The second one.
        second: LogIndex,
    },
    /// An acknowledged request is never lost.
    #[error("request {sequence} of producer {producer} was acknowledged and is lost",
        producer = producer.0)]
    Lost {
        /// The request's producer.
        producer: ProducerId,
        /// The request's sequence number.
        sequence: u64,
    },
    /// Reads are linearizable.
    #[error("coordinator {node} told a reader {read} after {acknowledged} was acknowledged")]
    Stale {
        /// The coordinator that served the read.
        node: u64,
        /// The index that it returned.
        read: LogIndex,
        /// The newest index that was acknowledged before the read began.
        acknowledged: LogIndex,
    },
    /// No external fault stops Raft.
    #[error("the consensus of coordinator {node} has stopped: {reason}")]
    Stopped {
        /// The coordinator.
        node: u64,
        /// Why.
        reason: String,
    },
    /// The cluster recovers without intervention after the faults end.
    #[error("long after the last fault {0}")]
    NotHealed(String),
}

/// A known bug, injected to verify that the simulation detects it.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Bug {
    /// Manifests are accepted regardless of their epoch.
    IgnoresEpochs,
    /// A read uses the local catalog without requesting a read index.
    ReadsWithoutQuorum,
    /// Acknowledged votes and entries are not fsynced, so a crash loses them.
    SkipsFsync,
}
