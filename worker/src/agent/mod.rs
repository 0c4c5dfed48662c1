//! The worker as the coordinators see it: it announces itself, tells how far it is, learns what
//! to hold.
//!
//! Owns which shards are open here and under which epoch. Speaks to coordinators only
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
