//! Tests of Raft nodes, alone and in clusters, mostly over in-process calls.

mod alone;
mod beginning;
mod cluster;
mod grpc;
pub(super) mod harness;
mod lagging;
mod members;
mod reads;
mod scrub;
