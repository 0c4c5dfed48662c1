//! Audience insights: how people are distributed over tag values, what distinguishes an audience
//! from others, and how audiences overlap. `docs/reference/insights.md` defines the results.
//!
//! [`Inquiry`] produces requests for the shards ([`TallySpec`]) and accepts their counts
//! ([`Tally`], which adds up exactly) until every group of values is known: [`Counted`].
//! Distributions, [`tgi()`] and overlaps derive from those counts. This module must not depend on
//! how a set is evaluated.

mod contrast;
mod deciles;
mod discovery;
mod edges;
mod error;
mod event_query;
mod event_tally;
mod few_values;
mod group;
mod inquiry;
pub mod lookalike;
mod numbers;
mod overlap;
mod retention;
mod suppression;
mod tally;
mod tgi;

pub use self::contrast::{Contrast, Interval, Part, Significance};
pub use self::deciles::{Tenths, decile_ranks, decile_value};
pub use self::discovery::adjusted;
pub use self::error::InsightError;
pub use self::event_query::{EVENT_GROUPS_MAX, EVENT_PERIODS_MAX, EventMeasure, EventQuery};
pub use self::event_tally::{
    BuyerFilter, EventCell, EventFigure, EventSpec, EventSplit, EventTally, SeriesKind,
};
pub use self::group::{Group, GroupBy};
pub use self::inquiry::{Counted, Inquiry, TagAsked, TagCounts};
pub(crate) use self::numbers::raw;
pub use self::overlap::{COMBINED_SETS_MAX, Cell, cells};
pub use self::retention::{PERIODS_MAX, Periods, shared, within};
pub use self::suppression::withheld;
pub use self::tally::{GroupTally, Grouping, TagTally, Tally, TallySpec, VALUES_MAX, raw_deciles};
pub use self::tgi::{Against, SUPPORT_MIN, Tgi, ValueTgi, tgi};

#[cfg(test)]
mod tests;
