//! How a random test reports a difference: the seed, the command that reproduces it, and the
//! smallest expression that still differs.
//!
//! It neither generates nor evaluates queries.

mod difference;
mod seeds;
mod shrink;

pub use self::difference::Difference;
pub use self::seeds::{Named, Run, command, test_seed};
pub use self::shrink::smallest;
