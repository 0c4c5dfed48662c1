//! Reports of deliveries and campaigns: clicks, conversions, revenue, cost, and comparisons.
//!
//! Every number is the size of a set of current people, and has the segment expression for the same
//! set. Reports read ledgers and campaign members, and the outcomes table only for branches.

mod campaign;
mod comparison;
mod conversions;
mod estimate;
mod experiment;
mod goal;
mod model;
mod program;
mod refresh;
mod results;
mod sends;
mod service;
mod set;
mod uplift;
mod variants;
mod winner;

pub use self::estimate::{Estimate, Metric, Unit, added_per_person};
pub use self::model::{
    ChannelResult, ComparedStep, Comparison, ComparisonArm, DayResult, PeopleNumber, Report,
    ReportOptions, ReportRow, Verdict,
};
pub use self::program::{AttributedResult, ControlMeasure, ProgramReport};
pub(crate) use self::refresh::refresh_conversions;
pub use self::uplift::Uplift;
