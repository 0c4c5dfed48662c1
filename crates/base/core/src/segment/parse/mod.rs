//! Segment text → tree.
//!
//! The text is cut into tokens by sqlparser (Generic dialect), so that words, quotes and comments
//! are those of the SQL that tags are written in. The grammar over the tokens is our own: a
//! general SQL parser tries alternatives, which is exponential in the nesting of hostile text, and
//! builds chains as deep trees. Here nothing is tried twice, nesting is counted before it is
//! entered, and chains are lists.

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
pub(super) use self::token::tokens;
