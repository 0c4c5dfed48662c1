//! The archive of the catalog and the log, and the refusals that outlive a restore.
//!
//! | Key | Content |
//! | --- | --- |
//! | `archive/{cluster}/{index}-catalog` | The catalog at the index |
//! | `archive/{cluster}/{index}-log-{after}` | The entries that follow `after`, up to the index |
//! | `fenced/{cluster}` | A [`Fence`] |
//! | `cluster/locations` | The [`Locations`] |
//! | `probe/alive-{cluster}` | A [`liveness`] probe |
//! | `refusals/{key}/replaced-{cluster}` | In a mirror: a successor may have later refusals |
//! | `refusals/{key}/{cluster}/{index}` | In a mirror, the part of the catalog that has refusals |
//! | `refusals/{key}/{cluster}/objects/…` | The objects that it names |
//!
//! An [`Archiver`] reaches the log through [`Host`], and [`read`] returns the last archived state.

mod archiver;
mod fence;
mod head;
pub mod liveness;
mod locations;
mod log;
mod objects;
pub mod refusals;
#[cfg(test)]
mod tests;

pub use tagma_core::error::{ServiceError as Error, ServiceResult as Result};

pub use self::archiver::{Archiver, Host, prune};
pub use self::fence::{Fence, damaged_fences, fence, fences, is_fenced, repair_fences};
pub use self::head::Head;
pub use self::locations::Locations;
pub use self::log::{LogEntry, apply, key_fingerprint, last_index, read};
pub use self::objects::key_part;
