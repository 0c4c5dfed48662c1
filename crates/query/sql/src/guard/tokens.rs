//! Limits that hold before the parser runs.

use std::collections::BTreeSet;
use std::ops::Range;

use sqlparser::keywords::Keyword;
use sqlparser::tokenizer::{Location, Token, TokenWithSpan};
use tagma_core::limits::{SEGMENT_DEPTH_MAX, SEGMENT_NODES_MAX, SEGMENT_TEXT_BYTES_MAX};
use tagma_core::sql_text::SqlDialect;

use super::error::Error;
use super::translate::{dialect_tokens, written_tokens};

/// Set operations of one query: the parser nests them.
const SET_OPERATIONS_MAX: usize = 64;

/// Levels of `ARRAY<` and `STRUCT<`, and of `[]` in a row.
const TYPE_DEPTH_MAX: usize = 16;

/// Uses of INTERVAL without a literal: the parser nests them, and does not count these levels.
const COMPUTED_INTERVALS_MAX: usize = 256;

/// The words and signs of `sql`, within the limits of length, number and nesting.
pub(super) fn tokens(
    sql: &str,
    dialect: Option<SqlDialect>,
    warnings: &mut Vec<String>,
) -> Result<Vec<TokenWithSpan>, Error> {
    check_length(sql)?;
    let mut tokens = written_tokens(sql, dialect)?;
    for own in &mut tokens {
        if let Token::NationalStringLiteral(text) = &own.token {
            own.token = Token::SingleQuotedString(text.clone());
        }
    }
    if let Some(dialect) = dialect {
        tokens = dialect_tokens(tokens, dialect, warnings)?;
    }
    let count = count_tokens(&tokens);
    if count > SEGMENT_NODES_MAX {
        return Err(Error::TooMany {
            count,
            max: SEGMENT_NODES_MAX,
        });
    }
    check_nesting(&tokens)?;
    check_types(&tokens)?;
    Ok(tokens)
}

pub(super) fn check_length(sql: &str) -> Result<(), Error> {
    if sql.len() > SEGMENT_TEXT_BYTES_MAX {
        return Err(Error::TooLong {
            bytes: sql.len(),
            max: SEGMENT_TEXT_BYTES_MAX,
        });
    }
    Ok(())
}

/// The tokens as they are written, each with its bytes in `sql`.
pub(super) fn located_tokens(
    sql: &str,
    dialect: Option<SqlDialect>,
) -> Result<Vec<(Range<usize>, TokenWithSpan)>, Error> {
    let mut offsets = offsets(sql);
    let mut start = 0;
    let located = written_tokens(sql, dialect)?.into_iter().map(|token| {
        let end = offsets.find(|(location, _)| *location >= token.span.end);
        let end = end.map_or(sql.len(), |(_, offset)| offset);
        (std::mem::replace(&mut start, end)..end, token)
    });
    Ok(located.collect())
}

/// The location of each character as the tokenizer counts it, and its byte offset.
pub(super) fn offsets(text: &str) -> impl Iterator<Item = (Location, usize)> {
    let mut next = Location::new(1, 1);
    text.char_indices().map(move |(offset, letter)| {
        let own = next;
        next = match letter {
            '\n' => Location::new(own.line + 1, 1),
            _ => Location::new(own.line, own.column + 1),
        };
        (own, offset)
    })
}

/// The number of tokens. An `IN` list of literals counts without its commas, and once however often
/// it occurs, because the SQL of a business event repeats the event's conditions.
fn count_tokens(tokens: &[TokenWithSpan]) -> usize {
    let mut tokens = Vec::from_iter(tokens.iter().map(|token| &token.token));
    tokens.retain(|token| !matches!(token, Token::Whitespace(_)));
    let mut lists = BTreeSet::new();
    let mut count = 0;
    let mut rest = tokens.as_slice();
    while let [first, others @ ..] = rest {
        count += 1;
        rest = others;
        if matches!(first, Token::Word(word) if word.keyword == Keyword::IN)
            && let [Token::LParen, items @ ..] = others
        {
            let listed = items.chunks(2).take_while(|pair| is_list_item(pair));
            let (list, after) = items.split_at(2 * listed.count());
            count += 1;
            if lists.insert(list) {
                count += list.len() / 2;
            }
            rest = after;
        }
    }
    count
}

/// Whether `pair` is a literal and a comma.
fn is_list_item(pair: &[&Token]) -> bool {
    matches!(
        pair,
        [
            Token::SingleQuotedString(_) | Token::Number(..),
            Token::Comma
        ]
    )
}

fn check_nesting(tokens: &[TokenWithSpan]) -> Result<(), Error> {
    let (mut depth, mut prefixes, mut sets) = (0_usize, 0_usize, 0_usize);
    for token in tokens {
        match step(&token.token) {
            Step::Blank => continue,
            Step::In => depth += 1,
            Step::Out => depth = depth.saturating_sub(1),
            Step::Set => sets += 1,
            Step::Prefix | Step::Other => {}
        }
        prefixes = match step(&token.token) {
            Step::Prefix => prefixes + 1,
            _ => 0,
        };
        if depth.max(prefixes) > SEGMENT_DEPTH_MAX || sets > SET_OPERATIONS_MAX {
            return Err(Error::TooDeep {
                max: SEGMENT_DEPTH_MAX,
                place: token.span.into(),
            });
        }
    }
    Ok(())
}

/// Limits the nesting of `int[][]…`, `ARRAY<ARRAY<…` and `INTERVAL INTERVAL …`.
fn check_types(tokens: &[TokenWithSpan]) -> Result<(), Error> {
    let is_blank = |token: &&TokenWithSpan| matches!(token.token, Token::Whitespace(_));
    let tokens: Vec<_> = tokens.iter().filter(|token| !is_blank(token)).collect();
    let (mut suffixes, mut angles, mut intervals) = (0_usize, 0_usize, 0_usize);
    for pair in tokens.windows(2) {
        let keyword = match &pair[0].token {
            Token::Word(word) => word.keyword,
            _ => Keyword::NoKeyword,
        };
        match (keyword, &pair[1].token) {
            (Keyword::INTERVAL, Token::SingleQuotedString(_) | Token::Number(..)) => {}
            (Keyword::INTERVAL, _) => intervals += 1,
            (Keyword::ARRAY | Keyword::STRUCT, Token::Lt) => angles += 1,
            (_, Token::Gt) => angles = angles.saturating_sub(1),
            (_, Token::ShiftRight) => angles = angles.saturating_sub(2),
            _ => {}
        }
        suffixes = match pair[1].token {
            Token::LBracket => suffixes + 1,
            Token::RBracket | Token::Number(..) | Token::Gt | Token::ShiftRight => suffixes,
            _ => 0,
        };
        if suffixes + angles > TYPE_DEPTH_MAX || intervals > COMPUTED_INTERVALS_MAX {
            let is_type = intervals <= COMPUTED_INTERVALS_MAX;
            return Err(Error::TooDeep {
                max: if is_type {
                    TYPE_DEPTH_MAX
                } else {
                    COMPUTED_INTERVALS_MAX
                },
                place: pair[1].span.into(),
            });
        }
    }
    Ok(())
}

/// What a token does to the nesting.
enum Step {
    Blank,
    In,
    Out,
    /// An operator that may repeat before its operand.
    Prefix,
    Set,
    Other,
}

fn step(token: &Token) -> Step {
    match token {
        Token::Whitespace(_) => Step::Blank,
        Token::LParen | Token::LBracket | Token::LBrace => Step::In,
        Token::RParen | Token::RBracket | Token::RBrace => Step::Out,
        Token::Plus | Token::Minus | Token::Tilde | Token::ExclamationMark => Step::Prefix,
        Token::Word(word) => match word.keyword {
            Keyword::CASE => Step::In,
            Keyword::END => Step::Out,
            Keyword::NOT => Step::Prefix,
            Keyword::UNION | Keyword::INTERSECT | Keyword::EXCEPT | Keyword::MINUS => Step::Set,
            // The parser copies the left operand of each.
            Keyword::DIV => Step::Set,
            _ => Step::Other,
        },
        _ => Step::Other,
    }
}
