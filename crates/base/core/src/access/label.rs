//! The confidentiality label of a column, and of everything that is derived from columns.

use serde::{Deserialize, Serialize};

use crate::schema::Sensitivity;

/// What a caller needs in order to see some data.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct Label {
    /// The required clearance.
    pub sensitivity: Sensitivity,
    /// Whether the data comes from raw identifiers, which requires the `reveal` permission.
    pub identifying: bool,
}

impl Label {
    /// Visible to every caller.
    pub const LOWEST: Self = Self::of(Sensitivity::Public);

    /// The limit of a caller who sees everything.
    pub const HIGHEST: Self = Self {
        sensitivity: Sensitivity::Restricted,
        identifying: true,
    };

    /// The label of data that contains no identifiers.
    pub const fn of(sensitivity: Sensitivity) -> Self {
        Self {
            sensitivity,
            identifying: false,
        }
    }

    /// The label of data that is derived from data with these two labels: the stricter of each
    /// part.
    #[must_use]
    pub fn join(self, other: Self) -> Self {
        Self {
            sensitivity: self.sensitivity.max(other.sensitivity),
            identifying: self.identifying || other.identifying,
        }
    }

    /// Whether a caller whose highest visible label is `limit` may see data with this label.
    pub fn is_within(self, limit: Self) -> bool {
        self.join(limit) == limit
    }
}
