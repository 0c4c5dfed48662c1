//! Segment text → tree.
//!
//! sqlparser (Generic dialect) tokenizes the text, so words, quotes and comments follow the SQL
//! that tags are written in. The grammar is our own, because a general SQL parser backtracks, which
//! takes exponential time on hostile nesting, and builds chains as deep trees. This parser never
//! backtracks, checks the depth before it recurses, and stores chains as lists.

mod ast;
mod error;
mod grammar;
mod interval;
mod predicate;
mod primary;
mod subquery;
mod text;
mod token;

pub(super) use self::ast::{Aggregated, Ast, AstKind, Chain, Moment, Source};
pub use self::error::ParseError;
pub(super) use self::error::{Parsed, Placed, Problem};
pub(super) use self::interval::negate;
pub use self::text::parse;
pub(crate) use self::text::parse_row_value;
