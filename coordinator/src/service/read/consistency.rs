//! The points in the log at which the coordinator's own reads are made.

use tagma_core::{AsOf, LogIndex};

use super::point::ReadRequest;

impl ReadRequest {
    /// A read that sees every write that was acknowledged before it.
    pub(crate) fn linearizable() -> Self {
        Self {
            linearizable: true,
            ..Self::default()
        }
    }

    /// A read at `index` or later.
    pub(crate) fn at_least(index: LogIndex) -> Self {
        Self {
            at_least: Some(index),
            ..Self::default()
        }
    }

    /// A read at exactly `index`.
    pub(crate) fn at_index(index: LogIndex) -> Self {
        Self {
            index: Some(index),
            ..Self::default()
        }
    }

    /// A read at exactly `index`, in which `now()` is `as_of`.
    pub(crate) fn at_moment(index: LogIndex, as_of: AsOf) -> Self {
        Self {
            as_of: Some(as_of),
            ..Self::at_index(index)
        }
    }
}
