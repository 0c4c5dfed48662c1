//! The worker: holds shards, tails the journal, stores rows, runs tags and serves queries.
//!
//! Layers: `server` assembles a worker; `grpc` converts messages and calls `service`; `service`
//! checks the cluster, epochs and indexes, and calls `exec`; `exec` computes over snapshots of
//! `shard` and the sections in `tags`. `agent` calls the coordinators, and `tasks` runs the
//! background work.

pub mod agent;
pub mod exec;
pub mod grpc;
mod health;
pub mod metrics;
pub mod server;
pub mod service;
pub mod settings;
pub mod shard;
pub mod tags;
pub mod tasks;
#[cfg(test)]
mod testing;
#[cfg(test)]
mod tests;

pub use self::grpc::{GrpcCoordinatorClient, exchange_service, shard_service};
pub use self::health::HealthCheck;
pub use self::server::{Worker, WorkerHandle};
pub use self::settings::Settings;
