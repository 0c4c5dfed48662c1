//! The invariants that a simulation checks, and known bugs that can be injected to violate them.

use tagma_core::{LogIndex, ShardId, Term, catalog::ProducerId};

/// A violated invariant.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub(super) enum Violation {
    /// Two coordinators lead in one term, which violates Raft's election safety.
    #[error("coordinators {first} and {second} both lead in term {term}", term = term.0)]
    TwoLeaders {
        /// The term.
        term: Term,
        /// The first leader of the term.
        first: u64,
        /// The second leader of the same term.
        second: u64,
    },
    /// Two catalogs differ at one log index, which violates Raft's state machine safety.
    #[error("coordinator {node} has another catalog at {index} than others have had")]
    OtherCatalog {
        /// The coordinator.
        node: u64,
        /// The last entry applied.
        index: u64,
    },
    /// A manifest was committed by a worker other than the shard's current owner, or in an old
    /// epoch.
    #[error("the manifest {key} of shard {shard} was taken at {index} from who is not its owner")]
    NotTheOwner {
        /// The shard.
        shard: ShardId,
        /// The log index of the entry that committed the manifest.
        index: u64,
        /// The manifest's object key.
        key: String,
    },
    /// A shard's owner changed without a higher epoch.
    #[error("shard {shard} has another owner and no newer epoch at {index}")]
    SameEpoch {
        /// The shard.
        shard: ShardId,
        /// The log index of the entry that changed the owner.
        index: u64,
    },
    /// A write request was committed twice.
    #[error("request {sequence} of producer {producer} was taken at {first} and at {second}",
        producer = producer.0)]
    TakenTwice {
        /// The request's producer.
        producer: ProducerId,
        /// The request's sequence number.
        sequence: u64,
        /// The log index at which it was first committed.
        first: LogIndex,
        /// The log index at which it was committed again.
        second: LogIndex,
    },
    /// An acknowledged write request is not in the log at the index that its writer received.
    #[error("request {sequence} of producer {producer} was acknowledged and is lost",
        producer = producer.0)]
    Lost {
        /// The request's producer.
        producer: ProducerId,
        /// The request's sequence number.
        sequence: u64,
    },
    /// A read missed an acknowledged write, which violates linearizability.
    #[error("coordinator {node} told a reader {read} after {acknowledged} was acknowledged")]
    Stale {
        /// The coordinator that served the read.
        node: u64,
        /// The index that it returned.
        read: LogIndex,
        /// The newest index that was acknowledged before the read began.
        acknowledged: LogIndex,
    },
    /// Raft has stopped on a coordinator, which no injected fault may cause.
    #[error("the consensus of coordinator {node} has stopped: {reason}")]
    Stopped {
        /// The coordinator.
        node: u64,
        /// The failure that stopped it.
        reason: String,
    },
    /// The cluster did not recover by itself after the faults ended. The text says what is missing.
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
