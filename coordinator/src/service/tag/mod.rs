//! Tags: their versions, the runs that make new ones, and what is due.
//!
//! Owns the way from a definition to published values. How shards compute them is the workers'.

pub(super) mod active_runs;
mod checks;
mod days;
mod deletion;
mod due;
mod finalize;
mod global;
mod global_rows;
mod inputs;
mod live;
pub(super) mod manifests;
mod models;
pub(super) mod notices;
pub(super) mod purge;
mod recount;
mod refresh;
mod rewrite;
mod runs;
mod scores;
mod skip;
mod values;
mod versions;

pub(crate) use self::due::DueTags;
pub(crate) use self::runs::{OpenTagRun, TagRunService};
pub(crate) use self::scores::ScoreRemoval;
pub(crate) use self::values::OpenRun;
pub(crate) use self::versions::{ListedTag, PublishedVersion, TagService};
