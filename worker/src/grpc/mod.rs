//! The worker on the wire: what it serves, and its line to the coordinators.
//!
//! Converts and calls; decides nothing.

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
