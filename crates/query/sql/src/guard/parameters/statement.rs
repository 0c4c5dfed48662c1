//! Finds the parameters in the text of a statement, and replaces them.

use std::ops::Range;

use sqlparser::keywords::Keyword;
use sqlparser::tokenizer::{Token, TokenWithSpan};
use tagma_core::limits::{SEGMENT_NODES_MAX, SEGMENT_TEXT_BYTES_MAX};
use tagma_core::sql_text::SqlDialect;
use tagma_core::sql_views::split_views;
use tagma_core::time::parse_date;

use super::literals::{array_elements, literal, sample};
use super::types::{ParameterType, ScalarType};
use crate::guard::error::Error;
use crate::guard::postgres::declared_query;
use crate::guard::tokens::{offsets, tokens};

/// Texts with which a statement is planned in place of a string parameter, in the order in which
/// to try them. Some functions require a literal unit, and NULL compares with every type.
const TEXT_SAMPLES: [&str; 2] = ["'day'", "NULL"];

/// A statement and the positions of its parameters.
#[derive(Debug)]
pub struct ParameterizedSql<'a> {
    sql: &'a str,
    dialect: Option<SqlDialect>,
    is_postgres: bool,
    placeholders: Vec<Placeholder>,
}

/// One occurrence of a parameter.
#[derive(Debug)]
struct Placeholder {
    bytes: Range<usize>,
    /// From 0.
    index: usize,
    /// The type to which it is cast.
    cast: Option<ParameterType>,
    /// Whether it is the operand of `ANY` or `ALL`.
    is_array: bool,
    /// Whether its value is one side of a comparison, or in the list of one.
    is_compared: bool,
}

fn invalid(reason: impl Into<String>) -> Error {
    let reason = reason.into();
    Error::Parameters { reason }
}

impl<'a> ParameterizedSql<'a> {
    /// Reads `sql`, which can declare a dialect.
    ///
    /// # Errors
    /// The text exceeds a limit, cannot be split into tokens, or numbers its parameters wrongly.
    pub fn new(sql: &'a str) -> Result<Self, Error> {
        let (dialect, query) = SqlDialect::split(sql);
        let is_postgres = declared_query(split_views(sql).1).is_some();
        let mut tokens = tokens(query, dialect, &mut Vec::new())?;
        tokens.retain(|token| !matches!(token.token, Token::Whitespace(_)));
        let (mut offsets, hint) = (offsets(query), sql.find("/*!"));
        let (mut placeholders, mut unnumbered) = (Vec::new(), 0);
        let mut open = Vec::new();
        for (position, token) in tokens.iter().enumerate() {
            match token.token {
                Token::LParen => open.push(position),
                Token::RParen => drop(open.pop()),
                _ => {}
            }
            let name = match &token.token {
                // `$` alone starts a variable.
                Token::Placeholder(name) if name != "$" => name,
                _ => continue,
            };
            unnumbered += usize::from(name == "?");
            let number = if name == "?" {
                unnumbered
            } else {
                number_of(name)?
            };
            let start = offsets.find(|(location, _)| *location == token.span.start);
            let start = start.map_or(query.len(), |(_, offset)| offset) + sql.len() - query.len();
            let (before, after) = (&tokens[..position], &tokens[position + 1..]);
            placeholders.push(Placeholder {
                bytes: start..start + name.len(),
                index: number - 1,
                cast: cast_type(before, after, is_postgres),
                is_array: is_quantified(before, after),
                is_compared: is_compared(before, after)
                    || open
                        .last()
                        .is_some_and(|open| is_compared_item(before, *open, after)),
            });
            // The tokenizer reads SQL in such a comment, and a value could end the comment.
            if !sql[start..].starts_with(name.as_str()) || hint.is_some_and(|hint| hint < start) {
                return Err(invalid(
                    "a parameter cannot follow `/*!`: remove the comment",
                ));
            }
        }
        if unnumbered != 0 && unnumbered != placeholders.len() {
            return Err(invalid(
                "the SQL has both `?` and `$1`: use one of the forms",
            ));
        }
        Ok(Self {
            sql,
            dialect,
            is_postgres,
            placeholders,
        })
    }

    /// The number of parameters.
    pub fn count(&self) -> usize {
        let numbers = self.placeholders.iter().map(|own| own.index + 1);
        numbers.max().unwrap_or(0)
    }

    /// The statement with these values. `None` is NULL.
    ///
    /// # Errors
    /// The number of values is wrong, a value is not of its type, or the result is too long.
    pub fn bind(&self, values: &[(ParameterType, Option<&str>)]) -> Result<String, Error> {
        self.check_count(values.len())?;
        let mut literals = Vec::new();
        for (&(of_type, value), number) in values.iter().zip(1..) {
            let Some(literal) = literal(of_type, value, self.dialect) else {
                let value = value.unwrap_or_default();
                let reason = format!("`{value:.60}` is not a valid {of_type}, in ${number}");
                return Err(invalid(reason));
            };
            literals.push(self.typed(literal, of_type));
        }
        self.replace(&|placeholder| literals[placeholder.index].clone())
    }

    /// The type of `value` for the parameter with this index, from 0, which declares none. In the
    /// default dialect, a date that is compared with a timestamp stays a date: a whole day.
    pub fn value_type(&self, index: usize, inferred: ParameterType, value: &str) -> ParameterType {
        let mut uses = self.placeholders.iter().filter(|own| own.index == index);
        let is_date = |text: &str| parse_date(text.trim()).is_ok();
        let has_dates = |all: Vec<Option<String>>| all.iter().flatten().all(|one| is_date(one));
        let is_day = self.dialect.is_none()
            && !self.is_postgres
            && inferred.scalar == ScalarType::Timestamp
            && (is_date(value)
                || array_elements(value).is_some_and(|all| !all.is_empty() && has_dates(all)))
            && uses.all(|own| own.is_compared);
        let scalar = if is_day {
            ScalarType::Date
        } else {
            inferred.scalar
        };
        ParameterType { scalar, ..inferred }
    }

    /// Fails unless the statement has this many parameters.
    ///
    /// # Errors
    /// The message has both numbers.
    pub fn check_count(&self, given: usize) -> Result<(), Error> {
        let count = self.count();
        if given == count {
            return Ok(());
        }
        let reason = format!("the SQL has {count}, but the request has {given}");
        Err(invalid(reason))
    }

    /// The statement with arbitrary values of these types, in one or more variants. The first
    /// variant that can be planned has the columns of the result.
    ///
    /// # Errors
    /// The number of types is wrong, or the result is too long.
    pub fn samples(&self, types: &[ParameterType]) -> Result<Vec<String>, Error> {
        self.check_count(types.len())?;
        let mut variants = Vec::new();
        for text in TEXT_SAMPLES {
            let typed = |of_type| self.typed(sample(of_type, text), of_type);
            variants.push(self.replace(&|placeholder| typed(types[placeholder.index]))?);
        }
        variants.dedup();
        Ok(variants)
    }

    /// The type of each parameter that is declared or follows from a cast.
    pub(crate) fn written_types(
        &self,
        declared: &[Option<ParameterType>],
    ) -> Vec<Option<ParameterType>> {
        let mut types = declared.to_vec();
        types.resize(self.count(), None);
        for placeholder in &self.placeholders {
            let own = &mut types[placeholder.index];
            *own = own.or(placeholder.cast);
        }
        types
    }

    /// The statement with `$n` only for the parameters that have no type yet. For an array, `$n`
    /// stands for an element.
    pub(crate) fn for_inference(&self, types: &[Option<ParameterType>]) -> Result<String, Error> {
        self.replace(&|placeholder| match types[placeholder.index] {
            Some(known) => sample(known, TEXT_SAMPLES[0]),
            None if placeholder.is_array => format!("ARRAY[${}]", placeholder.index + 1),
            None => format!("${}", placeholder.index + 1),
        })
    }

    /// Whether the parameter with this index, from 0, is the operand of `ANY` or `ALL`.
    pub(crate) fn is_array(&self, index: usize) -> bool {
        let mut all = self.placeholders.iter();
        all.any(|own| own.index == index && own.is_array)
    }

    /// In the dialect `postgres`, a small integer is a `bigint` only with a suffix or a cast.
    fn typed(&self, literal: String, of_type: ParameterType) -> String {
        if !self.is_postgres || !matches!(of_type.scalar, ScalarType::BigInt | ScalarType::Oid) {
            literal
        } else if of_type.is_array {
            format!("({literal}::int8[])")
        } else if literal.ends_with(')') {
            format!("{literal}::int8")
        } else {
            format!("{literal}L")
        }
    }

    fn replace(&self, replacement: &dyn Fn(&Placeholder) -> String) -> Result<String, Error> {
        let (mut text, mut copied) = (String::new(), 0);
        for placeholder in &self.placeholders {
            // Spaces keep the literal from joining its neighbours, as in `e?` or `1-?`.
            let before = &self.sql[copied..placeholder.bytes.start];
            let is_open = before.ends_with([' ', '(', '[']);
            text.push_str(before);
            text.push_str(if is_open { "" } else { " " });
            text.push_str(&replacement(placeholder));
            copied = placeholder.bytes.end;
            if self.sql[copied..].starts_with(|next: char| !" ,)]:;\n".contains(next)) {
                text.push(' ');
            }
            if text.len() > SEGMENT_TEXT_BYTES_MAX {
                let (bytes, max) = (text.len(), SEGMENT_TEXT_BYTES_MAX);
                return Err(Error::TooLong { bytes, max });
            }
        }
        text.push_str(&self.sql[copied..]);
        Ok(text)
    }
}

fn is_compared(before: &[TokenWithSpan], after: &[TokenWithSpan]) -> bool {
    use Token::{DoubleColon, Eq, Gt, GtEq, Lt, LtEq, Minus, Neq, Plus, Word};
    let mut compares = false;
    for neighbour in before.last().into_iter().chain(after.first()) {
        match &neighbour.token {
            Plus | Minus | DoubleColon => return false,
            Eq | Neq | Lt | LtEq | Gt | GtEq => compares = true,
            Word(word) => compares |= matches!(word.keyword, Keyword::BETWEEN | Keyword::AND),
            _ => {}
        }
    }
    compares
}

/// Whether a value in the parentheses that start at `before[open]` is compared: as an item of `IN`
/// or `ANY`, or as the result of the parentheses or of a `coalesce`.
fn is_compared_item(before: &[TokenWithSpan], open: usize, after: &[TokenWithSpan]) -> bool {
    let is_separator =
        |own: &TokenWithSpan| matches!(own.token, Token::LParen | Token::Comma | Token::RParen);
    if !before.last().is_some_and(is_separator) || !after.first().is_some_and(is_separator) {
        return false;
    }
    let start = match before[..open].last().map(|own| &own.token) {
        Some(Token::Word(word)) => match word.keyword {
            Keyword::IN | Keyword::ANY | Keyword::SOME => return true,
            Keyword::COALESCE => open - 1,
            Keyword::BETWEEN | Keyword::AND => open,
            _ => return false,
        },
        _ => open,
    };
    let mut depth = 1;
    let is_close = |own: &TokenWithSpan| {
        depth += i32::from(own.token == Token::LParen) - i32::from(own.token == Token::RParen);
        depth == 0
    };
    let is_first = open + 1 == before.len();
    is_first
        && (after.iter().position(is_close))
            .is_some_and(|close| is_compared(&before[..start], &after[close + 1..]))
}

fn number_of(name: &str) -> Result<usize, Error> {
    let number = name
        .strip_prefix('$')
        .and_then(|digits| digits.parse().ok());
    number
        .filter(|number| (1..=SEGMENT_NODES_MAX).contains(number))
        .ok_or_else(|| {
            invalid(format!(
                "`{name:.40}` is not one: write $1, $2 and so on, or ?"
            ))
        })
}

/// The keyword before the parenthesis with which `before` ends.
fn opened_by(before: &[TokenWithSpan]) -> Keyword {
    match before {
        [.., word, open] => match (&word.token, &open.token) {
            (Token::Word(word), Token::LParen) => word.keyword,
            _ => Keyword::NoKeyword,
        },
        _ => Keyword::NoKeyword,
    }
}

fn is_quantified(before: &[TokenWithSpan], after: &[TokenWithSpan]) -> bool {
    let is_alone = after
        .first()
        .is_some_and(|next| next.token == Token::RParen);
    is_alone && [Keyword::ANY, Keyword::ALL, Keyword::SOME].contains(&opened_by(before))
}

/// The type in `$1::type` or `CAST($1 AS type)`.
fn cast_type(
    before: &[TokenWithSpan],
    after: &[TokenWithSpan],
    is_postgres: bool,
) -> Option<ParameterType> {
    let mut after = after.iter().map(|token| &token.token);
    match after.next()? {
        Token::DoubleColon => {}
        Token::Word(word) if word.keyword == Keyword::AS && opened_by(before) == Keyword::CAST => {}
        _ => return None,
    }
    let Token::Word(name) = after.next()? else {
        return None;
    };
    let scalar = ScalarType::named(&name.value)?;
    // The rest of the type: `(10, 2)`, `PRECISION` or `WITH TIME ZONE`.
    let mut is_in_parentheses = false;
    let mut has_zone = name.keyword == Keyword::TIMESTAMPTZ;
    let next = after.find(|token| match token {
        Token::LParen | Token::RParen if is_in_parentheses != (**token == Token::LParen) => {
            is_in_parentheses = !is_in_parentheses;
            false
        }
        Token::Word(word) => {
            use Keyword::{PRECISION, TIME, VARYING, WITH, WITHOUT, ZONE};
            has_zone |= word.keyword == WITH;
            ![PRECISION, TIME, VARYING, WITH, WITHOUT, ZONE].contains(&word.keyword)
        }
        _ => !is_in_parentheses,
    });
    let is_array = next == Some(&Token::LBracket);
    let scalar = match scalar {
        ScalarType::Timestamp if is_postgres && !has_zone => ScalarType::LocalTimestamp,
        ScalarType::Integer if !is_postgres => ScalarType::BigInt,
        other => other,
    };
    Some(ParameterType { scalar, is_array })
}
