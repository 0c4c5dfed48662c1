//! The checks before a tag's computed values are published: the tag's own tests, and the state of
//! the tags that it reads.
//!
//! Owns what each test requires and when it fails, as a function of counts over all shards. The
//! coordinator does the counting and decides what happens to the tag.

mod blocked;
mod offenders;
mod stability;
mod verdict;

pub use self::blocked::held;
pub use self::offenders::offenders;
pub use self::stability::{groups, stability};
pub use self::verdict::{Evidence, judge};

#[cfg(test)]
mod tests;
