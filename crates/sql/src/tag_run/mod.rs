//! Runs a tag's SQL over one shard.
//!
//! Owns the way from text to a stream of (person, value): guard, plan, analysis, execution, and
//! the check that each value is one of the tag's. Must not store values: the caller's sink does.

mod check;
mod deadline;
mod error;
mod given;
mod job;
mod plan;
mod preview;
mod rows;
#[cfg(test)]
mod tests;
mod values;

pub use self::check::check_tag;
pub use self::error::Error;
pub use self::given::{GivenRows, take_tag};
pub use self::job::{RunReport, ShardAt, Sink, TagPart, TagSpec, run_tag};
pub use self::preview::{PersonValues, inferred_tag_kind};
