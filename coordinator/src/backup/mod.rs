//! What `tagma backup` has to know of a coordinator's objects, and what a restored cluster begins
//! with.
//!
//! Owns the folder `restored/` of a store and the erasure log. The CLI copies everything else.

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
