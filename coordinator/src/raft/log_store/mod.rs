//! Raft's state on disk: the log, the vote, the commit index and snapshots.
//!
//! The only part of `raft` that writes files. One redb file holds the log entries and one metadata
//! record; each snapshot is a separate file. Corrupt data is never skipped: it causes an error that
//! names the file.
//!
//! Durability: each write is one transaction with two-phase commit, durable before it returns. With
//! one phase, redb could fall back to the previous transaction after a crash if the last one is
//! corrupt, and silently lose acknowledged entries. The second phase costs a second fsync.
//!
//! Corruption: redb verifies its page checksums only on request, so the whole file is checked at
//! every open (3 ms for 16 MiB, measured), and each entry has its own checksum, verified at every
//! read. The metadata record has the first and last index, so missing entries are detected. One bit
//! without a checksum selects between redb's last two commits; `commit_slots` checks it before redb
//! opens the file.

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
