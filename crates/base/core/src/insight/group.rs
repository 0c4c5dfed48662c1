//! Groups of a tag's values, in requests and in results.

use crate::value::Value;

/// How the values of a tag are to be grouped.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub enum GroupBy {
    /// One group per value of a bool, category, set or text. Numbers, dates and timestamps get one
    /// per value if the queried people have at most 32 distinct values, and otherwise up to ten
    /// quantile bins.
    #[default]
    Auto,
    /// This many bins, 1 to 100, with equal numbers of people as far as ties allow.
    Quantiles(u32),
    /// Bins between edges, as text, ascending: `[a, b)`, the last one closed.
    Edges(Vec<String>),
}

/// Some values of a tag that are counted as one.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub enum Group {
    /// One value.
    Value(Value),
    /// The values from `low`, inclusive, up to `high`.
    Bin {
        /// The lower bound.
        low: Value,
        /// The upper bound.
        high: Value,
        /// Whether `high` is included, which it is only in the last bin.
        closed: bool,
    },
}
