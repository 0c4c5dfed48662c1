//! Who enters and who leaves a segment: between two moments, or as they come.

mod difference;
mod polls;
mod watch;

pub(in crate::service) use self::difference::Difference;
pub(crate) use self::difference::SegmentAt;
pub(crate) use self::watch::{Moment, Moved};
