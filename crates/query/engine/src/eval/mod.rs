//! Evaluates a bound segment over one shard, a chunk at a time.
//!
//! [`Program::compile`] compiles a plan against the shard's sections. Conditions on one tag become
//! sets of raw values (a category's codes, a number's ranges) that kernels test; the rest is
//! computed person by person. Leaves with row subqueries are precomputed as sets ([`RowLeaves`]).
//! [`Evaluator`] runs a program over chunk ranges of a [`ShardView`], or for a single person.
//!
//! A leaf uses SQL's three-valued logic and selects the people for whom it is TRUE. The operators
//! above the leaves are plain set operations.
//!
//! **Errors do not depend on the order of evaluation.** A leaf that may fail (a product of more
//! than 38 digits, a date beyond the year 9999) is computed for every living person of a chunk
//! before any other condition. So a count fails if and only if the leaf fails for a living person
//! in the requested chunks. The reported error is the first by chunk, then by the leaf's order in
//! the plan, then by ordinal. Single-person evaluation likewise computes every leaf.

mod calendar;
mod compile;
mod computed;
mod domain;
mod error;
mod estimate;
mod evaluator;
mod fallible;
mod has;
mod identity;
mod interval;
mod leaf;
mod narrow;
mod numbers;
mod person;
mod program;
mod row_keys;
mod row_numbers;
mod row_values;
mod rows;
mod ruler;
mod scan;
mod strings;
#[cfg(test)]
mod tests;
mod threshold;
mod values;

pub use error::Error;
pub use evaluator::{Evaluator, ShardView};
pub use person::LeafAnswer;
pub use program::{Program, Sections};
pub use rows::{RowAnswers, RowLeaves};
pub(crate) use threshold::keep_at_least;
