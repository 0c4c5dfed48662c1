//! Published tag versions: found, verified, held in memory, and what live ones have become.

mod baselines;
mod cache;
mod live;
mod mapped;

pub(crate) use self::baselines::HashedGrouping;
pub(crate) use self::cache::Access;
pub use self::cache::{Error, Tags};
pub(crate) use self::live::{LastRead, LiveKey, LiveState, LiveTag, ReadKind};
