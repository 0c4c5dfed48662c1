//! Anchors: row conditions that every match of a sequence or funnel must be close to in time.

/// A condition that some row of every match satisfies, and how far the match extends from that row.
///
/// Rows that are farther from all such rows of their person can be skipped. That creates no false
/// match either: a match has an anchor row, so none of the rows between its own was skipped.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Anchor {
    /// The condition, as its bit in [`super::Moment::conditions`].
    pub condition: u64,
    /// How far a match can extend before the anchor row, in microseconds; `i64::MAX` is unbounded.
    pub before: i64,
    /// How far a match can extend after the anchor row, in microseconds; `i64::MAX` is unbounded.
    pub after: i64,
}
