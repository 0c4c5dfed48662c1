//! Deterministic simulation of a cluster under faults, on one thread and in simulated time.
//!
//! The coordinators run real code: Raft, the catalog, snapshots, the calls between them, placement,
//! the task that adds and removes coordinators, and the services that workers call. Disks, the
//! network, clocks, workers and clients are simulated, and clients send no rows. Each host has its
//! own tokio runtime, whose clock advances in steps, so that a host can crash, pause or drift.
//!
//! `world` runs a cluster, `strikes` injects faults, and `ledger` and `history` check the results.
//! `docs/internals/reliability.md` describes what this proves, and ADR 37 explains the design.

mod client;
mod coordinator;
mod figures;
mod furniture;
mod here;
mod history;
mod host;
mod ledger;
mod net;
mod numbers;
mod operator;
mod reader;
mod strikes;
mod tests;
mod violation;
mod worker;
mod world;
mod writer;

pub(crate) use self::furniture::Furniture;
pub(crate) use self::here::{is_simulated, next_seed, now_micros};
pub(crate) use self::net::Net;
