//! Random histories of a whole cluster: a sequence of tables, loads, tag definitions, runs and
//! saved segments, together with the expected state (the oracle's world).
//!
//! Everything is computed from the rows in plain Rust; no response from Tagma is used. People are
//! numbered from 0 in order of creation, and [`person`] gives their ID in the world. Changes are
//! numbered from 1, which is their index in the world. The test that executes a history must map
//! these to Tagma's log indexes.
//!
//! ```text
//! History::draw(seed, shape) → tables, stages of steps, world
//! ```

mod aggregate;
mod definitions;
mod draw;
mod global;
mod ledger;
mod list;
mod rows;
mod step;
mod table;
mod tag;
#[cfg(test)]
mod tests;

pub use self::draw::{History, HistoryShape};
pub use self::ledger::person;
pub use self::list::Listed;
pub use self::rows::{KnownBy, Row};
pub use self::step::{Change, Step, Way};
pub use self::table::{Column, Table};

fn named(name: &str) -> tagma_core::schema::Name {
    tagma_core::schema::Name::new(name).expect("a name")
}
