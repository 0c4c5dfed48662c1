//! Syntax → tree: decides which connective is a set operation and which is three-valued logic.
//!
//! AND, OR, NOT, TRUE, FALSE, `segment()` and `list()` above leaves are sets; below a leaf the same
//! words are SQL's three-valued operators, and the functions are errors. Depth is bounded by the
//! syntax.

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
