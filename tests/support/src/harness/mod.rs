//! Real `tagma` processes for tests: a server, a cluster, a client, on free loopback ports or on
//! hosts of their own.
//!
//! This module starts, kills and restarts them, and provides their network and disk. It knows
//! nothing of what a test queries. Every process is killed when dropped. Every wait has a timeout,
//! and a failure reports the end of the log.

mod binary;
mod certificates;
mod channel;
mod client;
mod cluster;
mod cpu_limit;
mod files;
mod gates;
mod ground;
mod network;
mod peer;
mod ports;
mod process;
mod server;
mod volume;
mod wait;

pub use binary::{binary, clock_at, has_crash_points};
pub use certificates::{Authority, Identity};
pub use channel::{count_of, open_channel, request_with_token};
pub use client::{Client, Refused, words};
pub use cluster::{Cluster, Flags};
pub use cpu_limit::CpuLimit;
pub use files::{files_below, write_file};
pub use gates::{Gate, Gates};
pub use ground::Ground;
pub use network::Network;
pub use peer::Peer;
pub use ports::free_address;
pub use process::{Process, Program};
pub use server::{Server, metric_at};
pub use volume::Volume;
pub use wait::{PATIENCE, wait_for_ok, wait_for_value, wait_until, wait_within};
