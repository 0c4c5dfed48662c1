//! Servers: everything in one process, or one role of a cluster.

pub(crate) mod coordinator;
mod grpc;
mod keep;
pub(crate) mod key;
mod load_limits;
mod log;
pub(crate) mod metrics;
mod parts;
mod peers;
pub(crate) mod signals;
mod sql_limits;
mod tuning;
pub(crate) mod up;
pub(crate) mod worker;
