//! The names, sizes and host numbers of a simulated cluster.

use std::ops::RangeInclusive;

/// The cluster ID.
pub(super) const CLUSTER: &str = "simulated";

/// The number of shards.
pub(super) const SHARDS: u16 = 4;

/// The number of workers that hold each shard.
pub(super) const HOLDERS: u16 = 2;

/// The node IDs of coordinators: up to five initial members, and one that may join later.
pub(super) const COORDINATORS: RangeInclusive<u64> = 1..=6;

/// The host numbers of the workers, which are spread over two availability zones.
pub(super) const WORKERS: RangeInclusive<u64> = 11..=13;

/// The number of the host that runs all clients, which is also the operator's client number.
pub(super) const CLIENTS: u64 = 21;

/// Numbers of clients that write.
pub(super) const WRITERS: RangeInclusive<u64> = 22..=23;

/// Number of the client that reads.
pub(super) const READER: u64 = 24;

/// The address of the replacement coordinator.
pub(super) const LATE_ADDRESS: &str = "http://late";

/// The address of an initial member.
pub(super) fn address(coordinator: u64) -> String {
    format!("http://coordinator-{coordinator}")
}
