//! Nodes alone and in clusters of three, over direct calls.

mod alone;
mod beginning;
mod cluster;
mod grpc;
pub(super) mod harness;
mod lagging;
mod members;
mod reads;
mod scrub;
