//! The forest of merges, which resolves a OneID to its person, now or at a past index.
//!
//! Owns edges (loser → survivor) with the indexes at which they were decided, applied (landed) and
//! undone (cut), and also separations, quarantined identifiers, sharing counts and erased OneIDs.
//! Must not decide merges: it only rejects changes that would make the forest invalid.

mod change;
mod edge;
mod erased;
mod error;
mod people_set;
mod sharing;
mod suppression;
mod tree;

pub use self::change::{Evidence, ForestChange};
pub use self::edge::Edge;
pub use self::erased::{ErasedPeople, FormerHolder};
pub use self::error::Error;
pub use self::sharing::{SharedValue, Sharing};
pub use self::suppression::Suppression;
pub use self::tree::Forest;

pub(crate) use self::change::CHANGE_BYTES;
