//! Loads, verifies and caches published tag versions, and keeps the current values of live tags.

mod baselines;
mod cache;
mod live;
mod mapped;

pub(crate) use self::baselines::HashedGrouping;
pub(crate) use self::cache::Access;
pub use self::cache::{Error, Tags};
pub(crate) use self::live::{LastRead, LiveKey, LiveState, LiveTag, ReadKind};
