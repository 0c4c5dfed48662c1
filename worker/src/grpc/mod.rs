//! The worker's gRPC layer: its services, and its client of the coordinators.
//!
//! Only converts messages and delegates calls; it has no logic of its own.

mod connections;
mod convert;
mod coordinator_client;
mod deadline;
mod exchange;
mod shard;
mod tables;

pub use self::coordinator_client::GrpcCoordinatorClient;
pub use self::exchange::exchange_service;
pub use self::shard::{ShardGrpc, shard_service};
