//! Evaluates filters and aggregates over `people` in the bitmap engine instead of DataFusion.
//!
//! Applies to a part after the plan has been split, so part checksums do not depend on it. Only
//! forms with provably the same result and no possible error are translated; DataFusion runs
//! everything else.

mod aggregate;
mod condition;
mod execute;
mod rows;
mod scan;

pub(super) use self::aggregate::TagAggregate;
pub(crate) use self::scan::with_filtered_scans;
