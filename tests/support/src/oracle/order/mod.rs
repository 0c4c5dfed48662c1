//! What people did in which order, by trying every way in which it could have been so.
//!
//! Slow on purpose: each function is the sentence that defines it. Of core it takes how a pattern
//! and the rule of a funnel are written down. Must not know where rows come from.

mod funnel;
mod retention;
mod sequence;
#[cfg(test)]
mod tests;

pub use self::funnel::funnel_level;
pub use self::retention::retained;
pub use self::sequence::has_sequence;

/// Microseconds.
const SECOND: i64 = 1_000_000;

/// A row of a person, as questions about order see it. Lists of them are in order of time, and
/// where that is equal of arrival.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Event {
    /// When, in microseconds.
    pub time: i64,
    /// Which of the conditions, or steps, it satisfies.
    pub holds: Vec<bool>,
    /// Whether it parts the steps of a funnel between which it lies.
    pub excludes: bool,
}
