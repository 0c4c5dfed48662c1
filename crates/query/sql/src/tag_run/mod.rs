//! Runs the SQL of tags over one shard, alone or with a shared table scan.
//!
//! Owns the way from text to a section or a stream of (person, value): guard, plan, analysis,
//! execution, and the check that each value is one of the tag's. The caller stores the result.

mod check;
mod deadline;
mod error;
mod job;
mod outline;
mod plan;
mod prepared;
mod preview;
mod recent_outlines;
mod row_scan;
mod row_steps;
mod rows;
mod scan_budget;
mod section;
mod sets;
mod shape;
mod shared_plan;
mod shared_scan;
mod source;
#[cfg(test)]
mod tests;
mod values;

pub use self::check::check_tag;
pub use self::error::Error;
pub use self::job::{RunReport, Sink, TagPart, TagSpec, run_tag};
pub use self::outline::{ScanKey, TagOutline, check_tags_together, outline_tags, simple_reads};
pub use self::prepared::{PreparedTag, TableColumns, TableRows};
pub use self::preview::{PersonValues, inferred_tag_kind};
pub(crate) use self::recent_outlines::RecentOutlines;
pub use self::row_scan::{ScannedTables, scan_rows};
pub use self::section::{SectionTarget, section_of_rows, tag_section};
pub use self::shared_scan::{SharedScanError, run_shared_scan};
pub use crate::session::ShardAt;
