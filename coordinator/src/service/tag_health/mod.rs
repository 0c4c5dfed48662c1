//! Which tags can be trusted, which are used, and what depends on them.
//!
//! Scores and lineage are derived from the catalog on request. Only the daily history and the
//! alerts that were sent are stored.

mod alerts;
mod daily_log;
mod findings;
mod graph;
mod impact;
mod measurements;
mod new_tags;
mod open_lineage;
mod report;
mod sketch;
mod usage;

pub(crate) use self::impact::ImpactNode;
pub(in crate::service) use self::new_tags::repeated_definitions;
pub(crate) use self::report::{TagHealth, TagHealthState};
pub(in crate::service) use self::usage::is_coverage_query;
