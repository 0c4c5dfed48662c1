//! What `tagma backup` has to know of a coordinator's objects, and what a restored cluster begins
//! with.
//!
//! Owns the folder `restored/` of a store and the erasure log. The CLI copies everything else.

pub(crate) mod erasure_log;
mod objects;
pub(crate) mod replay;
mod restored;

pub use self::erasure_log::ErasureLog;
pub use self::objects::packs;
pub use self::restored::{Restoring, begin, cluster_of, find, finish};
pub(crate) use self::restored::{beginning, delete_restored_catalog, restored_cluster};
pub use crate::identity::map_files;
