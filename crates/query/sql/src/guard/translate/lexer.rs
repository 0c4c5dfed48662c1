//! The tokens of a query in a dialect, as the tokens that Tagma's SQL has for the same meaning.

use std::any::TypeId;
use std::str::Chars;

use sqlparser::dialect::{Dialect, GenericDialect, MySqlDialect};
use sqlparser::tokenizer::{Span, Token, TokenWithSpan, Tokenizer};
use tagma_core::sql_text::SqlDialect;

use crate::guard::error::{Error, refused, syntax};

#[derive(Debug)]
struct Lexer(SqlDialect);

impl Dialect for Lexer {
    /// The tokenizer reads `#` comments and `r'…'` literals only for certain types.
    fn dialect(&self) -> TypeId {
        match self.0 {
            SqlDialect::Spark => TypeId::of::<GenericDialect>(),
            SqlDialect::MySql => TypeId::of::<MySqlDialect>(),
        }
    }

    fn is_delimited_identifier_start(&self, ch: char) -> bool {
        ch == '`'
    }

    fn is_identifier_start(&self, ch: char) -> bool {
        ch != '#' && GenericDialect {}.is_identifier_start(ch)
    }

    fn is_identifier_part(&self, ch: char) -> bool {
        ch != '#' && GenericDialect {}.is_identifier_part(ch)
    }

    fn supports_string_literal_backslash_escape(&self) -> bool {
        true
    }

    fn supports_nested_comments(&self) -> bool {
        self.0 == SqlDialect::Spark
    }

    fn supports_multiline_comment_hints(&self) -> bool {
        self.0 == SqlDialect::MySql
    }

    fn requires_single_line_comment_whitespace(&self) -> bool {
        self.0 == SqlDialect::MySql
    }
}

/// The tokens of `sql`, including whitespace. The strings of a dialect still have their escapes.
pub(in crate::guard) fn written_tokens(
    sql: &str,
    dialect: Option<SqlDialect>,
) -> Result<Vec<TokenWithSpan>, Error> {
    let lexer = dialect.map(Lexer);
    let mut tokenizer = match &lexer {
        Some(lexer) => Tokenizer::new(lexer, sql).with_unescape(false),
        None => Tokenizer::new(&GenericDialect {}, sql),
    };
    let tokens = tokenizer.tokenize_with_location();
    tokens.map_err(|error| syntax(error.into()))
}

/// Translates the tokens, and adds a warning for each backslash that the dialect drops.
pub(in crate::guard) fn dialect_tokens(
    written: Vec<TokenWithSpan>,
    dialect: SqlDialect,
    warnings: &mut Vec<String>,
) -> Result<Vec<TokenWithSpan>, Error> {
    let is_mysql = dialect == SqlDialect::MySql;
    let mut tokens: Vec<TokenWithSpan> = Vec::new();
    for TokenWithSpan { token, span } in written {
        let mut literal = |raw: &str, quote| {
            unescape(raw, quote, dialect, span, warnings).map(Token::SingleQuotedString)
        };
        let token = match token {
            Token::Whitespace(_) => continue,
            Token::SingleQuotedString(raw) => literal(&raw, '\'')?,
            Token::DoubleQuotedString(raw) => literal(&raw, '"')?,
            Token::SingleQuotedRawStringLiteral(text)
            | Token::DoubleQuotedRawStringLiteral(text) => Token::SingleQuotedString(text),
            Token::StringConcat if is_mysql => Token::make_keyword("OR"),
            Token::Overlap if is_mysql => Token::make_keyword("AND"),
            other => other,
        };
        // Adjacent literals are one string.
        if let Token::SingleQuotedString(rest) = &token
            && let Some(Token::SingleQuotedString(start)) =
                tokens.last_mut().map(|last| &mut last.token)
        {
            start.push_str(rest);
        } else {
            tokens.push(TokenWithSpan { token, span });
        }
    }
    Ok(tokens)
}

/// The value of a literal that has `raw` between its quotes.
fn unescape(
    raw: &str,
    quote: char,
    dialect: SqlDialect,
    span: Span,
    warnings: &mut Vec<String>,
) -> Result<String, Error> {
    let is_spark = dialect == SqlDialect::Spark;
    let (mut text, mut letters) = (String::new(), raw.chars());
    while let Some(letter) = letters.next() {
        if letter == quote && is_spark {
            let instead = format!("versions of Spark disagree about it, so write \\{quote}");
            return Err(refused("a doubled quote in a string", span, &instead));
        } else if letter == quote {
            letters.next();
        }
        if letter != '\\' {
            text.push(letter);
            continue;
        }
        if is_spark && let Some(letter) = character_code(&mut letters) {
            let instead = "write the character itself";
            text.push(letter.ok_or_else(|| refused("this character code", span, instead))?);
            continue;
        }
        let escaped = letters.next().unwrap_or(letter);
        match escaped {
            '0' => text.push('\0'),
            'b' => text.push('\u{8}'),
            'n' => text.push('\n'),
            'r' => text.push('\r'),
            't' => text.push('\t'),
            'Z' => text.push('\u{1a}'),
            // These keep their backslash, for LIKE.
            '%' | '_' => text.extend([letter, escaped]),
            '\\' | '\'' | '"' => text.push(escaped),
            _ => {
                text.push(escaped);
                warnings.push(format!(
                    "`\\{escaped}` in a string is just `{escaped}` in the dialect {}: write \
                     `\\\\{escaped}` to keep the backslash, as a regular expression needs",
                    dialect.name()
                ));
            }
        }
    }
    Ok(text)
}

/// Reads Spark's `uXXXX`, `UXXXXXXXX` or three octal digits, if `letters` start with one. The inner
/// `None` is a code that is not a character.
fn character_code(letters: &mut Chars<'_>) -> Option<Option<char>> {
    let rest = letters.as_str();
    let (range, radix) = match rest.chars().next()? {
        'u' => (1..5, 16),
        'U' => (1..9, 16),
        '0' | '1' => (0..3, 8),
        _ => return None,
    };
    let digits = rest.get(range.clone())?;
    let code = u32::from_str_radix(digits, radix).ok()?;
    *letters = rest[range.end..].chars();
    Some(char::from_u32(code))
}
