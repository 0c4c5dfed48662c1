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

    /// A read at `index` or later; `None`: the served index.
    pub(crate) fn at_least(index: impl Into<Option<LogIndex>>) -> Self {
        Self {
            at_least: index.into(),
            ..Self::default()
        }
    }

    /// A read at exactly `index`; `None`: the served index.
    pub(crate) fn at_index(index: impl Into<Option<LogIndex>>) -> Self {
        Self {
            index: index.into(),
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
