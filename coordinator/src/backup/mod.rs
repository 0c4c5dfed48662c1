//! The object formats that `tagma backup` needs from the coordinator, and the initial state of a
//! restored cluster.
//!
//! Owns the prefix `restored/` of a store, the erasure log, and the recovery of a cluster from its
//! archive. The CLI copies all other objects of a backup.

pub(crate) mod erasure_log;
mod objects;
mod recovery;
pub(crate) mod replay;
mod restored;

pub use tagma_archive::refusals::{RefusalCopy, mark_replaced};
pub use tagma_delivery::mark_later_sends;

pub use self::erasure_log::ErasureLog;
pub use self::objects::packs;
pub(crate) use self::recovery::FENCE_INTERVAL;
pub use self::recovery::{Recovered, Recovery, StoreOrigin};
pub use self::restored::{Restoring, begin, cluster_of, find, finish, mark_copy, restore_refusals};
pub(crate) use self::restored::{beginning, delete_restored_catalog, restored_cluster};
pub use crate::identity::map_files;
