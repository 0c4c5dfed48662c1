//! Syntax → tree: decides which connective is a set operation and which is three-valued logic.
//!
//! Above the leaves (the single conditions), AND, OR, NOT, TRUE, FALSE, `segment()` and `list()`
//! denote sets. Inside a leaf, the keywords have SQL's three-valued meaning, and the two functions
//! are errors. The parser has already bounded the depth.

mod call;
mod choice;
mod literal;
mod options;
mod scalar;
mod set;
mod subquery;
mod timeline;
mod version;

pub(super) use self::call::unit_name;
pub(super) use self::set::lower;
pub(super) use self::subquery::of_row;
