//! The parser's entry points, which run its stages and check the size limits.

use super::{
    error::{ParseError, Parsed, Problem},
    grammar::Grammar,
    token::tokens,
};
use crate::{
    limits::SEGMENT_TEXT_BYTES_MAX,
    segment::{
        lower::{lower, of_row},
        tree::{Expr, Scalar},
    },
};

/// Reads a segment expression. The tree is normalised and within the limits.
///
/// # Errors
/// [`ParseError`], with the position in the text and a hint.
pub fn parse(text: &str) -> Result<Expr, ParseError> {
    let placed = match parse_placed(text) {
        Ok(expr) => return Ok(expr),
        Err(placed) => *placed,
    };
    Err(ParseError::new(text, placed.offset, placed.problem))
}

/// Reads a value of one row, in which names are columns. Its size is checked when it is bound.
pub(crate) fn parse_row_value(text: &str) -> Result<Scalar, ParseError> {
    let value = grammar(text).and_then(|mut grammar| {
        grammar.in_rows = true;
        Ok(of_row(&grammar.whole()?)?.normalize())
    });
    value.map_err(|placed| ParseError::new(text, placed.offset, placed.problem))
}

fn grammar(text: &str) -> Parsed<Grammar> {
    if text.len() > SEGMENT_TEXT_BYTES_MAX {
        let problem = format!(
            "the expression text has {} bytes, the limit is {SEGMENT_TEXT_BYTES_MAX}",
            text.len()
        );
        return Err(Problem::new(problem)
            .hint("save parts of it as segments")
            .at(0));
    }
    Ok(Grammar::new(tokens(text)?, text.len()))
}

fn parse_placed(text: &str) -> Parsed<Expr> {
    let ast = grammar(text)?.whole()?;
    let expr = lower(&ast)?.normalize();
    match expr.check() {
        Ok(_) => Ok(expr),
        Err(error) => Err(Problem::new(error.to_string()).at(0)),
    }
}
