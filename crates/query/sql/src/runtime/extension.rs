//! `Extension`: what a later module keeps in the runtime, such as a cache.

use std::any::Any;
use std::fmt::Debug;
use std::time::Instant;

/// A runtime has one value of each such type. `setup` adds them.
pub(crate) trait Extension: Any + Debug + Send + Sync {
    /// Drops what is idle at `now`, and gives up the memory that queries need.
    fn trim(&self, _now: Instant) {}

    /// Drops everything that may identify a person.
    fn clear(&self) {}

    /// The SQL memory that it has borrowed.
    fn bytes(&self) -> usize {
        0
    }
}
