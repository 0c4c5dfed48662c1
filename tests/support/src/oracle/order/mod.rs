//! Reference sequences, funnels and retention, computed by exhaustive search.
//!
//! Deliberately slow: each function follows its definition literally. It takes only the types of
//! patterns and funnel rules from `tagma-core`, and must not know where rows come from.

mod funnel;
mod retention;
mod sequence;
#[cfg(test)]
mod tests;

pub use self::funnel::funnel_level;
pub use self::retention::retained;
pub use self::sequence::has_sequence;

/// One second, in microseconds.
const SECOND: i64 = 1_000_000;

/// A person's row, as sequences and funnels see it. Lists of them are ordered by time, then by
/// arrival.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Event {
    /// When, in microseconds.
    pub time: i64,
    /// Which of the conditions, or steps, it satisfies.
    pub holds: Vec<bool>,
    /// Whether it matches the funnel's exclusion, which breaks a chain that spans it.
    pub excludes: bool,
}
