//! The calls between coordinators.
//!
//! `Caller` implements openraft's network over any `Transport`, and `Receiver` handles incoming
//! calls. The transport is gRPC; tests also use in-process calls and a simulated network. Must not
//! interpret entries.

#![allow(
    clippy::result_large_err,
    reason = "a gRPC status is what a transport returns"
)]

mod caller;
mod convert;
#[cfg(test)]
pub(crate) mod direct;
mod grpc;
mod leader_contact;
mod peer_status;
mod peers;
mod receiver;
mod server;
#[cfg(test)]
pub(crate) mod simulated_link;
mod transport;
mod unreachable_peers;

pub(crate) use self::caller::Callers;
pub(crate) use self::grpc::GrpcTransport;
pub(crate) use self::leader_contact::LeaderContact;
pub use self::peer_status::Introduction;
pub(crate) use self::peer_status::PeerStatus;
pub(crate) use self::peers::{Peers, PeersOver};
pub(crate) use self::receiver::Receiver;
#[cfg(test)]
pub(crate) use self::server::serve;
pub(crate) use self::server::server;
pub use self::server::{RaftCalls, RaftServer};
pub(crate) use self::transport::Transport;
pub(crate) use self::unreachable_peers::UnreachablePeers;
