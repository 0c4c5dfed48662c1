//! The worker's side of cluster membership: it registers, reports its progress and receives shard
//! assignments.
//!
//! Owns which shards are open on this worker, and under which epoch. Calls coordinators only
//! through [`CoordinatorClient`].

mod contact;
mod coordinator_client;
mod heartbeat;
mod owned;
mod register;

pub use self::contact::Contact;
pub use self::coordinator_client::{
    Announcement, Beat, BeatAnswer, CoordinatorClient, CoordinatorError, ManifestCommit,
    OwnedShard, Registration, Role, ShardProgress, StoredTable, TailEntry, TailFrom, TailMessage,
    TailStream,
};
pub use self::heartbeat::{Heartbeats, PreparedIndex};
pub use self::owned::{Owned, Slot};
pub use self::register::register;
