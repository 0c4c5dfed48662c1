//! The identity map: identifier → origin OneID at every readable index.
//!
//! Combines a checkpoint, in-memory runs and staged layers into one map. Must not read files itself
//! ([`crate::file`] does) or assign records to people ([`crate::resolve`] does).

mod batch_lookup;
mod days;
mod erasure;
mod error;
mod identity_map;
mod origin;
mod overfull;
mod runs;

pub(crate) use self::days::Days;
pub use self::days::utc_day;
pub use self::error::Error;
pub use self::identity_map::IdentityMap;
pub use self::origin::{Attached, Origin};

#[cfg(test)]
mod tests;
