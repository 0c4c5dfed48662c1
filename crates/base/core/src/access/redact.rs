//! Removes the literals from SQL and segment expressions before they are logged.
//!
//! Works on tokens, so that it also handles text that does not parse. Comments and strings
//! must end where the query's dialect ends them, or a part of the query would go unrecorded.

use crate::sql_text::SqlDialect;

/// A name with this many consecutive digits is treated as a value that lacks its quotes.
const VALUE_DIGITS: usize = 5;

/// The text without comments, and with `?` for every string, number and name that looks like an
/// identifier value. Other names stay, including those in `segment('…')` and `list('…')`.
pub fn redact_literals(text: &str) -> String {
    let mut redacted = String::with_capacity(text.len());
    let mut rest = text;
    let dialect = SqlDialect::split(text).0;
    let mut previous = "";
    while let Some(first) = rest.chars().next() {
        let (length, replacement) = match first {
            '\'' | '"' if first == '\'' || dialect.is_some() => {
                let escapes = match dialect {
                    Some(SqlDialect::Spark) => !previous.eq_ignore_ascii_case("r"),
                    Some(SqlDialect::MySql) => true,
                    None => previous.eq_ignore_ascii_case("e"),
                };
                let length = quoted_length(rest, first, escapes);
                let is_name = names_definition(&redacted) && !is_value(&rest[..length]);
                (length, (!is_name).then_some("?"))
            }
            '"' | '`' => {
                let length = quoted_length(rest, first, false);
                (length, is_value(&rest[..length]).then_some("?"))
            }
            '$' => (dollar_length(rest), Some("?")),
            _ if starts_line_comment(rest, dialect) => {
                (rest.find(['\n', '\r']).unwrap_or(rest.len()), Some(""))
            }
            // MySQL executes the text of a `/*! … */` comment.
            '/' if dialect == Some(SqlDialect::MySql) && rest.starts_with("/*!") => (3, None),
            '/' if rest.starts_with("/*") => (comment_length(rest, dialect), Some(" ")),
            _ if is_word(first) => {
                let length = rest
                    .find(|char| !is_word(char) && char != '$')
                    .unwrap_or(rest.len());
                let is_number = first.is_ascii_digit() || is_value(&rest[..length]);
                (length, is_number.then_some("?"))
            }
            _ => (first.len_utf8(), None),
        };
        redacted.push_str(replacement.unwrap_or(&rest[..length]));
        (previous, rest) = rest.split_at(length);
    }
    redacted
}

fn starts_line_comment(text: &str, dialect: Option<SqlDialect>) -> bool {
    let is_mysql = dialect == Some(SqlDialect::MySql);
    match text.strip_prefix("--") {
        Some(rest) => !is_mysql || rest.starts_with(char::is_whitespace),
        None => is_mysql && text.starts_with('#'),
    }
}

/// Bytes of the block comment at the start of `text`. Comments nest, except in MySQL.
fn comment_length(text: &str, dialect: Option<SqlDialect>) -> usize {
    let mut depth = 1;
    let mut end = 2;
    while depth > 0 && end < text.len() {
        let change = match &text.as_bytes()[end..] {
            [b'*', b'/', ..] => -1,
            [b'/', b'*', ..] if dialect != Some(SqlDialect::MySql) => 1,
            _ => 0,
        };
        depth += change;
        end += if change == 0 { 1 } else { 2 };
    }
    end
}

/// Bytes of the `$tag$…$tag$` string or of the parameter at the start of `text`.
fn dollar_length(text: &str) -> usize {
    let after_tag =
        text[1..].trim_start_matches(|char: char| char.is_alphanumeric() || char == '_');
    let Some(body) = after_tag.strip_prefix('$') else {
        return text.len() - after_tag.len();
    };
    let quote = &text[..text.len() - body.len()];
    body.find(quote)
        .map_or(text.len(), |end| end + 2 * quote.len())
}

fn is_word(char: char) -> bool {
    char.is_alphanumeric() || matches!(char, '_' | '.' | '@')
}

/// Whether a name looks like a phone number, an ID or an e-mail address. Names of definitions may
/// end in a date or a log index, after an underscore.
fn is_value(name: &str) -> bool {
    let start = name.split('_').next().unwrap_or_default();
    let mut runs = start.split(|char: char| !char.is_ascii_digit());
    name.contains('@') && !name.starts_with('@') || runs.any(|run| run.len() >= VALUE_DIGITS)
}

fn names_definition(before: &str) -> bool {
    let function = before.trim_end().strip_suffix('(').unwrap_or_default();
    let function = function.rsplit(|char| !is_word(char)).next();
    function.is_some_and(|name| {
        ["segment", "list"]
            .iter()
            .any(|f| name.eq_ignore_ascii_case(f))
    })
}

/// The length in bytes of the quoted token that starts `text`, or of `text` if it is unclosed.
fn quoted_length(text: &str, quote: char, has_backslash_escapes: bool) -> usize {
    let mut chars = text.char_indices().skip(1).peekable();
    while let Some((at, char)) = chars.next() {
        if char == '\\' && has_backslash_escapes {
            chars.next();
        } else if char == quote && chars.next_if(|(_, next)| *next == quote).is_none() {
            return at + 1;
        }
    }
    text.len()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn literals_and_comments_are_removed() {
        for (text, redacted) in [
            (
                "phone = '138''00' AND 年龄 > 30.5",
                "phone = ? AND 年龄 > ?",
            ),
            (
                "segment('vip_2026') OR playlist('x')",
                "segment('vip_2026') OR playlist(?)",
            ),
            ("list('13800138000')", "list(?)"),
            (
                r#"SELECT "r1" FROM t WHERE a = "1380013""#,
                r#"SELECT "r1" FROM t WHERE a = ?"#,
            ),
            (
                "mail = li@example.com AND at < @as_of",
                "mail = ? AND at < @as_of",
            ),
            (r"a = E'it\'s 138' AND b = 'x\'", "a = E? AND b = ?"),
            ("a = $x$ 138 $x$ -- 138\nAND b /* 138 */", "a = ? \nAND b  "),
            ("/* 图 */ a /* b /* c */ d */ e /* f", "  a   e  "),
            (
                "$$x$$, a$b, $1 FROM t WHERE $$y$$",
                "?, a$b, ? FROM t WHERE ?",
            ),
            (r"a LIKE'\' FROM t", "a LIKE? FROM t"),
            (
                r#"SET dialect = mysql; 'a\'b', "c", 1--d /*! e */ /* /* */ f # g"#,
                "SET dialect = mysql; ?, ?, ?--d /*! e */   f ",
            ),
            ("a = 'never closed 138", "a = ?"),
        ] {
            assert_eq!(redact_literals(text), redacted);
        }
    }
}
