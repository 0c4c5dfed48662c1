//! Changes of a segment's members: between two snapshots, or as a continuous stream.

mod difference;
mod polls;
mod watch;

pub(in crate::service) use self::difference::Difference;
pub(crate) use self::difference::SegmentAt;
pub(crate) use self::watch::{Moment, Moved};
