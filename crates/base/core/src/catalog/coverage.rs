//! What loads *cover*: a range of dates, or the lines of the orders that they name (ADR 136).
//!
//! A coverage hides the rows in its extent that arrived before its loads. It is a rule and not a
//! list of rows, so it also hides those that an undo or a replay brings back. Undoing one of its
//! loads removes it.

use serde::{Deserialize, Serialize};

use super::{
    outcome::Refusal,
    state::{Catalog, ProducerId},
};
use crate::{error::ErrorKind, id::LogIndex, schema::Name};

/// The part of a table that some loads have all rows of.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Coverage {
    /// The loads, ascending.
    pub loads: Vec<ProducerId>,
    /// The half-open ranges of `_seq` of their rows, ascending. They outlast the loads' records.
    pub rows: Vec<(i64, i64)>,
    /// The half-open ranges of `_seq` of earlier loads that are parts of the same export. Their
    /// rows stay.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub kept: Vec<(i64, i64)>,
    /// The rows that it applies to.
    pub extent: Extent,
    /// The number of rows that it hid when it was recorded.
    pub deleted: u64,
}

/// The rows that a [`Coverage`] applies to. It has no values of rows, which may be personal data.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Extent {
    /// The rows of some days.
    Dates {
        /// The date or timestamp column.
        time: Name,
        /// The columns of `range_scope`.
        scope: Vec<Name>,
        /// The days.
        spans: Vec<DateSpan>,
    },
    /// The rows that have the same values in `columns` as a row of the loads.
    Orders {
        /// The columns that identify an order.
        columns: Vec<Name>,
    },
}

/// Consecutive days of some scopes.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct DateSpan {
    /// The start of the first day, in the unit of the time column: microseconds, or days.
    pub start: i64,
    /// The start of the day after the last.
    pub end: i64,
    /// A hash of each scope's values.
    pub scopes: Vec<u64>,
}

impl Coverage {
    /// The `_seq` of the loads' first row. Only rows that arrived before it are hidden.
    pub fn before(&self) -> i64 {
        self.rows.first().map_or(0, |(start, _)| *start)
    }
}

impl Catalog {
    /// The coverages of a table, oldest first. With `undone`, those that would remain after
    /// undoing that load.
    pub fn coverages_of(&self, table: &Name, undone: Option<ProducerId>) -> Vec<Coverage> {
        let all = self.coverages.get(table).into_iter().flatten();
        let standing = all.filter(|(_, one)| undone.is_none_or(|load| !one.loads.contains(&load)));
        standing.map(|(_, one)| one.clone()).collect()
    }

    /// The coverage of a table that includes `load`, and its index.
    pub fn coverage_with(&self, table: &Name, load: ProducerId) -> Option<&(LogIndex, Coverage)> {
        let mut all = self.coverages.get(table)?.iter().rev();
        all.find(|(_, one)| one.loads.contains(&load))
    }

    /// The half-open ranges of `_seq` of some complete loads of `table`, ascending.
    ///
    /// # Errors
    /// NotFound for an unknown load; Invalid for another table's; Conflict for one that is
    /// incomplete, undone or without recorded ranges.
    pub fn rows_of_loads(
        &self,
        table: &Name,
        loads: &[ProducerId],
    ) -> Result<Vec<(i64, i64)>, Refusal> {
        let mut ranges = Vec::new();
        for load in loads {
            ranges.extend(self.complete_load_rows(table, *load)?);
        }
        ranges.sort_unstable();
        Ok(ranges)
    }

    /// Checks that a coverage of `table` can be recorded.
    ///
    /// # Errors
    /// Those of [`Catalog::rows_of_loads`]; Conflict if one of its loads already has a coverage.
    pub fn check_coverage(&self, table: &Name, coverage: &Coverage) -> Result<(), Refusal> {
        self.rows_of_loads(table, &coverage.loads)?;
        let mut loads = coverage.loads.iter();
        match loads.find(|load| self.coverage_with(table, **load).is_some()) {
            None => Ok(()),
            Some(load) => {
                let message = format!("load {} has already replaced rows of `{table}`", load.0);
                Err(Refusal::new(ErrorKind::Conflict, message))
            }
        }
    }

    pub(super) fn cover_rows(&mut self, index: LogIndex, table: &Name, coverage: &Coverage) {
        let all = self.coverages.entry(table.clone()).or_default();
        all.push_back((index, coverage.clone()));
        if coverage.deleted > 0 {
            self.tables_with_deletions.insert(table.clone());
        }
    }

    /// Removes the coverages of `table` that included an undone load.
    pub(super) fn lift_coverages(&mut self, table: &Name, load: ProducerId) {
        if let Some(all) = self.coverages.get_mut(table) {
            all.retain(|(_, one)| !one.loads.contains(&load));
        }
    }
}
