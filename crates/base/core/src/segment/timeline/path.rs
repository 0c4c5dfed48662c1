//! Paths: the events that follow or precede one event of a person.

use serde::{Deserialize, Serialize};

use super::rule::SECONDS_MAX;
use crate::{
    schema::Name,
    segment::{rows::Rows, tree::Scalar},
};

/// Maximum number of steps from the start of a path, in either direction.
pub const PATH_STEPS_MAX: u32 = 10;

/// `path_step(offset, table, start, …)`.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct PathStep {
    /// Steps after the start row, or before it if negative. 0 is the start row.
    pub offset: i32,
    /// A table of people's rows with a time column.
    pub table: Name,
    /// The condition on the row at which the path starts.
    pub start: Scalar,
    /// The text that names a row's step. `None`: the table's event column.
    pub label: Option<Scalar>,
    /// Rows for which it is not TRUE are ignored.
    pub filter: Option<Scalar>,
    /// The path's maximum gap, its choice of start row, and its treatment of repeated steps.
    pub rule: PathRule,
}

/// The options of a path: where it starts, where it ends, and whether repeated steps merge.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct PathRule {
    /// The path ends where two consecutive rows are more than this many seconds apart.
    pub gap: Option<i64>,
    /// Whether it starts at the person's last matching row instead of the first.
    pub from_last: bool,
    /// Whether consecutive rows with the same label are one step.
    pub merges_repeats: bool,
}

impl PathStep {
    /// The start condition, then the label and the filter if present.
    pub fn operands(&self) -> impl Iterator<Item = &Scalar> {
        std::iter::once(&self.start)
            .chain(&self.label)
            .chain(&self.filter)
    }

    pub(in crate::segment) fn operands_mut(&mut self) -> impl Iterator<Item = &mut Scalar> {
        std::iter::once(&mut self.start)
            .chain(&mut self.label)
            .chain(&mut self.filter)
    }

    pub(in crate::segment) fn rows(&self) -> Rows {
        Rows {
            table: self.table.clone(),
            join: None,
            filter: self.filter.clone(),
        }
    }

    pub(in crate::segment) fn problem(&self) -> Option<&'static str> {
        if self.offset.unsigned_abs() > PATH_STEPS_MAX {
            return Some("the step of a path must be from -10 to 10");
        }
        let is_invalid = self
            .rule
            .gap
            .is_some_and(|gap| !(0..=SECONDS_MAX).contains(&gap));
        is_invalid.then_some("the gap of a path must be between 0 seconds and 10,000 years")
    }
}
