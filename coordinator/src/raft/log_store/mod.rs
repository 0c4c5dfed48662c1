//! Everything of Raft that lies on the disk: log, vote, progress, snapshots.
//!
//! The only folder of the coordinator that writes files. One redb file holds the log entries and
//! one record with the rest; a snapshot is a file of its own. What is damaged is an error that
//! names the file, never skipped.
//!
//! Durability: each write is one transaction with two-phase commit, durable before it returns. One
//! phase would let redb fall back, after a crash, to the transaction before a damaged last one:
//! acknowledged entries would be gone without a word. The second phase is a second fsync.
//!
//! Damage: redb verifies its page checksums only when told to, so the file is checked whole at
//! every open (3 ms for 16 MiB, measured) and each entry has a checksum of its own, verified at
//! every read. The record beside the entries says where they begin and end, so that none can go
//! missing. Which of redb's last two commits counts stands in one bit without checksum: it is
//! judged before redb opens the file.

mod commit_slots;
mod database;
mod files;
mod node_identity;
mod record;
mod snapshot_file;
mod snapshots;
mod storage;
mod store;

pub use self::node_identity::NodeIdentity;
pub(crate) use self::snapshot_file::{SnapshotHeader, SnapshotImage};
pub(crate) use self::snapshots::Snapshots;
pub(crate) use self::store::LogStore;

#[cfg(test)]
mod commit_slot_tests;
#[cfg(test)]
mod damage_tests;
#[cfg(test)]
mod reopen_tests;
#[cfg(test)]
mod suite_tests;
