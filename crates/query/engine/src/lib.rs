//! Tagma's evaluation engine: finds the members of a segment, chunk by chunk, and reads tag values.
//!
//! Owns the tag section format ([`section`]), a shard's population at every log index ([`alive`]),
//! the evaluation of segments over both ([`eval`]) and counts by value ([`aggregate`]). It takes
//! bytes and chunk ranges, and uses no I/O, threads, clock or async. It is the only crate that uses
//! `roaring`.

pub mod aggregate;
pub mod alive;
pub mod chunk;
pub mod deciles;
pub mod eval;
pub mod group;
mod kernel;
mod score;
pub mod section;
mod set;
#[cfg(test)]
mod testing;
pub mod timeline;

pub use set::OrdinalSet;
