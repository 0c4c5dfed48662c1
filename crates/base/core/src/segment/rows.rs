//! Unbound subqueries, each of which computes one value from one person's rows.
//!
//! Names in them are columns of their tables, never tags. They are implicitly restricted to the
//! person, so they never mention a OneID.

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
    /// `count(DISTINCT x)`: the number of distinct values.
    CountDistinct,
    /// The exact sum.
    Sum,
    /// The minimum.
    Min,
    /// The maximum.
    Max,
    /// The exact sum divided by the count, truncated to the sum's scale + 4 digits (at least 6, at
    /// most 38).
    Avg,
    /// The non-NULL value of the earliest row, by time and then arrival.
    First,
    /// The non-NULL value of the latest row, by time and then arrival.
    Last,
    /// `metric([event.]name)` over a business event. The name is stored as a column reference.
    /// Binding replaces it with other aggregates.
    Metric,
}

impl Aggregate {
    /// The aggregates by function name.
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

    /// The function name; `count` also for `count(DISTINCT …)`.
    pub fn name(self) -> &'static str {
        let found = Self::NAMES.iter().find(|(_, known)| *known == self);
        found.map_or("count", |(name, _)| name)
    }

    /// Whether it depends on the time order of the rows.
    pub fn needs_time(self) -> bool {
        matches!(self, Self::First | Self::Last)
    }
}

/// `FROM table [JOIN reference ON key] [WHERE condition]`: rows of the person.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct Rows {
    /// A table whose rows are those of people, or a business event.
    pub table: Name,
    /// The reference table joined to each row, if any.
    pub join: Option<Join>,
    /// The WHERE condition: only rows for which it is TRUE are used.
    pub filter: Option<Scalar>,
}

/// `JOIN reference ON key`, an inner join: rows without a match are dropped.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct Join {
    /// A reference table.
    pub table: Name,
    /// The pairs of equal columns, at least one: first that of the table being joined to, then that
    /// of the reference table.
    pub on: Vec<(Name, Name)>,
    /// Only in a lookup of a business event: the earlier lookup whose table has the first column of
    /// each pair.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub through: Option<Name>,
}

/// `[table.]column`.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct ColumnRef {
    /// The table qualifier, if written.
    pub table: Option<Name>,
    /// The column's name, or the alias `ts` or `event` for the declared time or event column.
    pub name: Name,
}
