//! Statistics of a section, for a tag version's manifest and its checks.

use tagma_core::{Value, limits::TOP_VALUES_PER_SHARD};

/// Statistics of one section.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct SectionStats {
    /// People with a value.
    pub rows: u64,
    /// The minimum value. Only for numbers, dates and timestamps.
    pub min: Option<Value>,
    /// The maximum value. Only for numbers, dates and timestamps.
    pub max: Option<Value>,
    /// The exact number of distinct values, or of a set's strings. Only for bools and strings.
    pub distinct: Option<u64>,
    /// The most frequent values of a category or bool, or strings of a set, with their numbers of
    /// people. At most [`TOP_VALUES_PER_SHARD`], by descending count and then by value.
    pub top: Vec<(Value, u64)>,
    /// The sum of the values, unscaled. Only for ints and decimals.
    pub sum: Option<i128>,
    /// The number of people whom the caller omitted because their value does not fit the tag's
    /// kind. The builder leaves it 0.
    pub unfit: u64,
}

/// Sorts values by descending count, and keeps the most frequent.
pub(super) fn top(mut values: Vec<(Value, u64)>) -> Vec<(Value, u64)> {
    values.sort_unstable_by(|a, b| b.1.cmp(&a.1).then_with(|| a.0.cmp(&b.0)));
    values.truncate(TOP_VALUES_PER_SHARD);
    values
}
