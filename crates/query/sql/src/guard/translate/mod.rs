//! Translates a query in a declared dialect to Tagma's own SQL, before any other rewriting.
//!
//! A translated query gives the dialect's result or an error. `lexer` reads the dialect's literals
//! and comments, `spark.txt` and `mysql.txt` redefine functions, and `query`, `expressions` and
//! `calls` handle what a template cannot. What depends on types is marked for planning with a
//! [`crate::session::Conversion`]. SQL that names no dialect passes through `default_dialect`, and
//! `portability` warns about what has two plausible meanings in it.

mod calls;
mod default_dialect;
mod expressions;
mod lexer;
mod portability;
mod query;
mod whole_days;

pub(crate) use self::default_dialect::DialectChanges;
pub(super) use self::default_dialect::translate_default;
pub(super) use self::lexer::{dialect_tokens, written_tokens};
pub(super) use self::portability::portability_warnings;
pub(super) use self::query::translate;
