//! A brute-force model of what segments mean, in plain Rust collections.
//!
//! It is written from the language's semantics alone: given people, published values and expression
//! *trees*, it returns sets. It must not use the parser, the binder, the exact numbers or the
//! calendar of `tagma-core`, nor anything of the engine. It takes only data types from core.
//!
//! ```text
//! World::new(zone) → add_person, mean, kill, add_tag, publish, follow, save_segment
//!                  → population, value, evaluate, audit, waterfall, why, groups, people_in
//! ```

mod error;
mod eval;
mod explain;
mod insight;
pub mod order;
mod table;
#[cfg(test)]
mod tests;
mod world;

pub use self::error::OracleError;
pub use self::eval::scalar_parts;
pub use self::explain::{LeafWhy, WaterfallStep};
pub use self::insight::{Figures, Groups, Part, discovery_rates, figures};
pub use self::table::{Table, TableRow};
pub use self::world::{Person, SegmentDefinition, Tag, World};
