//! From text to a query of the allowed forms.

use sqlparser::ast::{Query, Statement};
use sqlparser::parser::Parser;

use super::dialect::TagmaDialect;
use super::error::{self, Error};
use super::metadata::{self, TableList};
use super::{allowed, rewrite, tables, tokens};

/// Levels of the parser's own recursion: a parenthesis takes a few of them.
const PARSER_DEPTH: usize = 512;

/// Whether `sql` is one query of the allowed forms, whatever tables there are.
///
/// Call it on a thread with at least 16 MiB of stack.
///
/// # Errors
/// [`Error`] says what is not allowed, where, and what to write instead.
pub fn check_text(sql: &str) -> Result<(), Error> {
    read_query(sql).map(drop)
}

/// Reads `sql` as one query of the allowed forms, rewritten for planning.
///
/// Call it on a thread with at least 16 MiB of stack.
///
/// # Errors
/// [`Error`] says what is not allowed, where, and what to write instead.
pub(crate) fn read_query(sql: &str) -> Result<Box<Query>, Error> {
    let mut query = rewritten(sql)?;
    allowed::check(&mut query)?;
    tables::check(&mut query)?;
    Ok(query)
}

/// As [`read_query`], and also allows `version()` and an `information_schema` that lists `visible`.
pub(crate) fn read_ad_hoc_query(sql: &str, visible: &TableList<'_>) -> Result<Box<Query>, Error> {
    let mut query = rewritten(sql)?;
    // Views count as tables, which bounds their expansion.
    tables::check(&mut query)?;
    metadata::expand(&mut query, visible)?;
    allowed::check(&mut query)?;
    Ok(query)
}

fn rewritten(sql: &str) -> Result<Box<Query>, Error> {
    let tokens = tokens::tokens(sql)?;
    let mut parser = Parser::new(&TagmaDialect)
        .with_recursion_limit(PARSER_DEPTH)
        .with_tokens_with_locations(tokens);
    let mut statements = parser.parse_statements().map_err(error::syntax)?;
    let statement = statements.pop().filter(|_| statements.is_empty());
    let mut query = match statement {
        Some(Statement::Query(query)) => query,
        Some(other) => return Err(error::not_a_query(&other)),
        None => return Err(Error::NotOneQuery),
    };
    rewrite::rewrite(&mut query)?;
    Ok(query)
}
