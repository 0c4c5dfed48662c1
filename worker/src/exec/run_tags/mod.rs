//! Computes the tags of one shard: their SQL or rules over the shard at the job's index.
//!
//! Owns their order, their grouping into shared scans, and what each reads. Publishes nothing: a
//! pack that no manifest names is garbage.

mod error;
mod inputs;
mod job;
mod outlines;
mod plan;
mod rewrite;
mod run;
mod sql;

pub(super) use self::error::Error;
pub(super) use self::inputs::parse;
pub(super) use self::job::Computed;
#[cfg(test)]
pub(crate) use self::job::tables;
pub use self::job::{JobOf, Pack};
pub(crate) use self::outlines::OutlineCache;
pub use self::run::run_tags;
pub(super) use self::sql::compute;
