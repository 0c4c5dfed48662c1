//! Finds the values at given ranks over all shards, using only counts per value range.
//!
//! A *cut* is a range boundary. Each round of counts shows which range contains a value, and the
//! next round subdivides that range. The values never leave the shards, and the result is exact.
//! Values are integers: a tag's unscaled digits, days or microseconds.

mod ranks;
mod span;

pub(crate) use self::ranks::Ranks;
pub(crate) use self::span::{Span, cuts_through};
