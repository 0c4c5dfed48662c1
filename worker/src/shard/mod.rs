//! One shard: its state, tailing the journal, storage and recovery.
//!
//! Owns shard state and the objects of a shard (manifests, runs). Must not execute queries
//! (`exec`), nor decide what is owned (`agent`).
//!
//! All changes go through [`Shard`], one at a time: the tail applies entries, and flushes and
//! compactions replace rows and runs. A replica neither flushes nor compacts; it adopts the owner's
//! manifests. Readers use immutable snapshots.

mod bulk_load;
mod clean;
mod commit;
mod compaction;
mod compaction_memory;
mod deleted;
mod error;
mod expiry;
mod flush;
mod handle;
mod limits;
mod maintenance;
mod manifest;
mod open;
mod partition;
mod purge;
mod purge_status;
mod repartition;
mod replaced;
mod reread;
mod retention;
mod rewrite;
mod schemas;
mod section;
mod state;
mod superseded;
mod tail;
#[cfg(test)]
mod tests;
mod undone;
mod unflushed_limit;

pub use self::bulk_load::BulkLoad;
pub use self::clean::{Dead, clean};
pub use self::compaction::compact;
pub use self::compaction_memory::CompactionMemory;
pub use self::error::{Error, Result};
pub use self::expiry::expire_letters;
pub use self::flush::flush;
pub use self::handle::{Shard, Status};
pub use self::limits::{RUN_BYTES_MAX, UpkeepLimits};
pub use self::maintenance::Maintenance;
pub use self::manifest::{Checkpoint, Garbage, ShardManifest, TableManifest};
pub use self::open::{open, read_checkpoint};
pub use self::purge::{CheckedRuns, purge};
pub use self::purge_status::{PurgeRecord, PurgeRequest, PurgeTarget};
pub use self::repartition::{RepartitionProgress, repartition};
pub use self::retention::{RemovalProgress, remove_expired, unexpired_letters};
pub use self::schemas::{Schemas, built_in};
pub use self::section::Section;
pub use self::state::{HotRows, ShardState, TableState};
pub use self::superseded::{SplitProgress, WriteLoad, adopt_conversions, split_superseded};
pub use self::tail::follow;
pub use self::undone::drop_undone;
pub use self::unflushed_limit::UnflushedLimit;
