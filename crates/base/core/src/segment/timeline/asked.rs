//! The unbound `sequence` and `funnel_step` calls, which test the order of a person's rows.
//!
//! Rows are ordered by time, and then by arrival. Rows without a time are ignored.

use serde::{Deserialize, Serialize};

use super::{pattern::SequencePattern, rule::FunnelRule};
use crate::{
    schema::Name,
    segment::{rows::Rows, tree::Scalar},
};

/// Maximum number of conditions in `sequence`, and of steps in `funnel_step`.
pub const CONDITIONS_MAX: usize = 32;

/// `sequence(pattern, table, condition, … [, where => condition])`.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct Sequence {
    /// The pattern to match.
    pub pattern: SequencePattern,
    /// A table of people's rows with a time column.
    pub table: Name,
    /// The 1 to 32 row conditions that `(?1)`, `(?2)`, … refer to. A row that satisfies none of
    /// them is ignored.
    pub conditions: Vec<Scalar>,
    /// Rows for which it is not TRUE are ignored.
    pub filter: Option<Scalar>,
}

/// `funnel_step(window, table, step, …)`, with the options `gap`, `mode`, `exclude` and `where`.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct FunnelStep {
    /// The funnel's window, gap and modes.
    pub rule: FunnelRule,
    /// A table of people's rows with a time column.
    pub table: Name,
    /// 1 to 32 conditions on a row, in order. `EXISTS (SELECT 1 FROM other WHERE …)` is a condition
    /// on a row of another table.
    pub steps: Vec<Scalar>,
    /// A row for which it is TRUE breaks the funnel if it is strictly between two steps.
    pub exclusion: Option<Scalar>,
    /// Rows for which it is not TRUE are ignored. It applies to every table of the funnel.
    pub filter: Option<Scalar>,
}

impl Sequence {
    /// The rows that the sequence reads.
    pub(in crate::segment) fn rows(&self) -> Rows {
        Rows {
            table: self.table.clone(),
            join: None,
            filter: self.filter.clone(),
        }
    }

    /// Why the sequence is malformed, if it is.
    pub(in crate::segment) fn problem(&self) -> Option<&'static str> {
        match self.conditions.len() {
            1..=CONDITIONS_MAX if self.pattern.conditions() > self.conditions.len() => {
                Some("the sequence pattern refers to a condition that does not exist")
            }
            1..=CONDITIONS_MAX => None,
            _ => Some("a sequence must have 1 to 32 conditions"),
        }
    }
}

impl FunnelStep {
    /// The steps, followed by the exclusion.
    pub(in crate::segment) fn conditions(&self) -> impl Iterator<Item = &Scalar> {
        self.steps.iter().chain(&self.exclusion)
    }

    /// The table or business event of a step, and its condition on the rows.
    pub fn rows_of<'f>(&'f self, step: &'f Scalar) -> (&'f Name, Option<&'f Scalar>) {
        match step {
            Scalar::Exists(rows) => (&rows.table, rows.filter.as_ref()),
            condition => (&self.table, Some(condition)),
        }
    }

    /// Its tables and business events, in the order of their first steps.
    pub(in crate::segment) fn tables(&self) -> Vec<&Name> {
        let named = self.conditions().map(|step| self.rows_of(step).0);
        let mut tables = Vec::new();
        for table in named.chain([&self.table]) {
            if !tables.contains(&table) {
                tables.push(table);
            }
        }
        tables
    }

    /// Whether a step or the exclusion names its own table.
    pub(in crate::segment) fn spans_tables(&self) -> bool {
        self.conditions()
            .any(|step| matches!(step, Scalar::Exists(_)))
    }

    /// The rows that the funnel reads from its main table.
    pub(in crate::segment) fn rows(&self) -> Rows {
        Rows {
            table: self.table.clone(),
            join: None,
            filter: self.filter.clone(),
        }
    }

    /// Why the funnel is malformed, if it is.
    pub(in crate::segment) fn problem(&self) -> Option<&'static str> {
        let joins = |step: &Scalar| matches!(step, Scalar::Exists(rows) if rows.join.is_some());
        match self.steps.len() {
            _ if self.conditions().any(joins) => Some("a funnel step cannot have a JOIN"),
            1..=CONDITIONS_MAX => self.rule.problem(),
            _ => Some("a funnel must have 1 to 32 steps"),
        }
    }
}
