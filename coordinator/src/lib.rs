//! The coordinator: the Raft log and its catalog, the sequencer, shard placement, query routing and
//! the public API.
//!
//! ```text
//! server ─▶ grpc ─▶ service ─▶ { raft · sequencer · query · identity · journal } ─▶ core
//! ```
//!
//! Owns the order of all writes. Must not store rows or tags, which belong to the workers.

// The futures of use cases nest more deeply than the default allows.
#![recursion_limit = "256"]

mod backlog;
pub mod backup;
mod clock;
mod concurrency_limits;
mod disk_space;
mod error;
mod grpc;
mod health;
mod identity;
mod journal;
mod keys;
mod lists;
mod metrics;
mod node_identity;
mod proposal;
mod query;
pub mod raft;
mod sequencer;
mod served;
mod server;
mod service;
mod settings;
#[cfg(test)]
mod simulation;
mod sql_queue;
mod store_check;
mod tasks;
#[cfg(test)]
mod testing;
mod write_memory;

pub use self::error::{Error, Result};
pub use self::grpc::WorkerConnector;
pub use self::health::HealthCheck;
pub use self::server::Coordinator;
pub use self::service::AuthSettings;
pub use self::service::integrity::{ManifestCopy, ShardManifests, StoredRun};
pub use self::service::project::{ProjectFile, ProjectFiles, ProjectTemplates};
pub use self::settings::{
    AtOnce, CheckpointLimits, CleanLimits, DeliverySettings, Settings, SqlLimits,
};
pub use tagma_auth::{OidcRule, OidcSettings, ProxyNetwork, ScopeTemplate};
pub use tagma_channels::Environment as ChannelEnvironment;
pub use tagma_identity::{HashKey, create_key_file, load_key_file, write_key_file};
