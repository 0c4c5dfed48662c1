//! Drift: a difference between two loads of a table that a user should review.

use std::fmt;

use crate::{Message, schema::Name};

/// A rule of `docs/reference/source-quality.md`.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, strum::IntoStaticStr)]
#[strum(serialize_all = "snake_case")]
pub enum DriftRule {
    /// Fewer than half or more than twice as many rows.
    Rows,
    /// A greater share of rows became dead letters.
    Rejected,
    /// The previous file did not have the column.
    Appeared,
    /// Only the previous file has the column.
    Vanished,
    /// The share of rows without a value changed.
    Nulls,
    /// The number of distinct values halved or doubled, both in total and per non-null row.
    Distinct,
    /// Values are far outside the previous range.
    Range,
    /// The share of rows with a usable identifier changed.
    Coverage,
}

impl DriftRule {
    /// The rule's stable name in the API.
    pub fn name(self) -> &'static str {
        self.into()
    }
}

/// A difference that a rule flags.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Drift {
    /// The rule.
    pub rule: DriftRule,
    /// The column; for [`DriftRule::Coverage`] the identifier type; `None`: the whole load.
    pub subject: Option<Name>,
    /// The previous figure; empty if there was none.
    pub before: Message,
    /// The current figure; empty if there is none.
    pub now: Message,
}

/// One human-readable line, without a newline.
impl fmt::Display for Drift {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let name = self.subject.as_ref().map(Name::as_str).unwrap_or_default();
        match self.rule {
            DriftRule::Rows => f.write_str("rows: ")?,
            DriftRule::Rejected => f.write_str("rejected rows: ")?,
            DriftRule::Appeared => return write!(f, "column `{name}` is new"),
            DriftRule::Vanished => return write!(f, "column `{name}` is missing"),
            DriftRule::Nulls => write!(f, "column `{name}`: nulls ")?,
            DriftRule::Distinct => write!(f, "column `{name}`: distinct values ")?,
            DriftRule::Range => write!(f, "column `{name}`: value range ")?,
            DriftRule::Coverage => write!(f, "identifier `{name}`: coverage ")?,
        }
        write!(f, "{} before, {} now", self.before, self.now)
    }
}
