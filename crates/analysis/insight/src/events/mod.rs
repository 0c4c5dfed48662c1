//! Event analysis: metrics, or a count, people, sum or average of rows, by day, week or month.
//!
//! The request is bound like a segment's subquery. Shards aggregate the rows by period and by the
//! value of the split, usually in one pass. Formulas are computed from the combined results.

mod analyze;
mod calendar;
mod coverage;
mod event_plan;
mod plan;
mod series;
mod split;
mod table_plan;

pub use tagma_core::insight::SeriesKind;

pub use self::analyze::{EventAnalysis, MetricSeries, analyze};
pub use self::calendar::{Period, Range};
pub use self::coverage::Coverage;
pub use self::event_plan::check_sum;
pub use self::series::{Point, Series, Values};
pub(crate) use self::split::{note_event_column, split_type};
