//! Change over time: daily trends, transitions between tag versions, and paths of events.

mod audiences;
mod paths;
mod snapshot;
mod transitions;
mod trends;

pub(crate) use self::paths::{Branch, BranchKind};
pub(crate) use self::snapshot::is_snapshot_due;
pub(crate) use self::trends::{TrendPoint, TrendSubject};
