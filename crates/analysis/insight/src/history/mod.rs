//! Change over time: daily trends, transitions between tag versions, and paths of events.

mod audiences;
mod copy;
mod daily_figures;
mod paths;
mod rare_values;
mod transitions;
mod trends;

pub use self::copy::copy_backfilled_trends;
pub use self::daily_figures::{Figures, GroupSize, is_snapshot_due};
pub use self::paths::{Branch, BranchKind, Paths, paths};
pub use self::rare_values::purge_trends;
pub use self::transitions::{TransitionCell, Transitions, transitions};
pub use self::trends::{Trend, TrendPoint, TrendSubject, record_trends, trend};
