//! Subqueries as written: one value out of the rows of one person.
//!
//! Names in them are columns of their tables, never tags. They speak of the person without saying
//! so: nothing in them names a OneID.

use serde::{Deserialize, Serialize};

use super::tree::Scalar;
use crate::schema::Name;

/// `SELECT aggregate FROM …`.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct Subquery {
    /// How the rows become one value.
    pub aggregate: Aggregate,
    /// What is aggregated; `None` is `*`, and only [`Aggregate::Count`] has it.
    pub argument: Option<Scalar>,
    /// Which rows.
    pub rows: Rows,
}

/// Aggregates of a subquery. Without a non-null input `count` and `sum` are 0, the others NULL.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub enum Aggregate {
    /// `count(*)`: rows; `count(x)`: rows where x is not NULL.
    Count,
    /// `count(DISTINCT x)`: different values.
    CountDistinct,
    /// The exact sum.
    Sum,
    /// The smallest.
    Min,
    /// The greatest.
    Max,
    /// The exact sum over the count, truncated at the sum's scale + 4, at least 6.
    Avg,
    /// Of the earliest row by (time, arrival) that has one.
    First,
    /// Of the latest row by (time, arrival) that has one.
    Last,
    /// `metric([event.]name)` over a business event. The name is held like a column's. Binding
    /// replaces it with other aggregates.
    Metric,
}

impl Aggregate {
    /// Every aggregate with the name that it is called by.
    pub(super) const NAMES: [(&str, Self); 8] = [
        ("count", Self::Count),
        ("sum", Self::Sum),
        ("min", Self::Min),
        ("max", Self::Max),
        ("avg", Self::Avg),
        ("first", Self::First),
        ("last", Self::Last),
        ("metric", Self::Metric),
    ];

    /// As it is written; `count` also for `count(DISTINCT …)`.
    pub fn name(self) -> &'static str {
        let found = Self::NAMES.iter().find(|(_, known)| *known == self);
        found.map_or("count", |(name, _)| name)
    }

    /// Whether it asks which row was earlier.
    pub fn needs_time(self) -> bool {
        matches!(self, Self::First | Self::Last)
    }
}

/// `FROM table [JOIN reference ON key] [WHERE condition]`: rows of the person.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct Rows {
    /// A table whose rows are those of people, or a business event.
    pub table: Name,
    /// What is known of each row besides.
    pub join: Option<Join>,
    /// Rows for which it is TRUE count.
    pub filter: Option<Scalar>,
}

/// `JOIN reference ON key`: rows without a partner do not count.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct Join {
    /// A reference table.
    pub table: Name,
    /// Columns that are equal: (of the table of people, of the reference table). At least one.
    pub on: Vec<(Name, Name)>,
    /// Only in a lookup of a business event: the earlier lookup whose table has the first column of
    /// each pair.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub through: Option<Name>,
}

/// `[table.]column`.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct ColumnRef {
    /// The table, where it is said.
    pub table: Option<Name>,
    /// The column, or `ts`, `event`: the declared time and event.
    pub name: Name,
}
