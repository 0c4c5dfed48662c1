//! Generates random worlds, and random queries about them, from a seed.
//!
//! Expected results come from the oracle alone. Within one build, the same seed always gives the
//! same world and the same queries.

mod coverage;
mod expr;
pub mod history;
mod shape;
mod tables;
#[cfg(test)]
mod tests;
mod values;
mod world;

pub use self::coverage::{Coverage, FEATURES, depth, features};
pub use self::expr::{DEPTH_MAX, Generator, Question};
pub use self::shape::WorldShape;
pub use self::world::{layout, random_world};
