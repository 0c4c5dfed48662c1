//! Splits a template into tokens exactly where MiniJinja does, whose own lexer is private.
//!
//! It never fails: MiniJinja reports the syntax errors.

/// What a token is.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Kind {
    /// `{{` or `{%`, with its whitespace marker.
    Start,
    /// `}}` or `%}`, with its whitespace marker.
    End,
    /// A name or a keyword, which unlike in MiniJinja can have letters that are not ASCII.
    Name,
    /// A number, or a string with its quotes.
    Literal,
    /// An operator, a bracket or a separator.
    Sign,
}

/// A part of a template's code.
#[derive(Debug, Clone, Copy)]
pub(super) struct Token<'s> {
    pub(super) kind: Kind,
    pub(super) text: &'s str,
    /// Position in the source, in bytes.
    pub(super) offset: usize,
}

/// The tokens of all `{{ }}` and `{% %}`, outside comments and raw blocks.
pub(super) fn tokens(source: &str) -> Vec<Token<'_>> {
    let (mut tokens, mut offset) = (Vec::new(), 0);
    while let Some(distance) = source[offset..].find('{') {
        offset += distance;
        let rest = &source[offset..];
        offset = match (rest.get(..2), basic_block(rest, "raw")) {
            (_, Some(length)) => offset + length + raw_length(&rest[length..]),
            (Some("{#"), _) => offset + rest[2..].find("#}").map_or(rest.len(), |end| end + 4),
            (Some("{{"), _) => code(source, offset, "}}", &mut tokens),
            (Some("{%"), _) => code(source, offset, "%}", &mut tokens),
            _ => offset + 1,
        };
    }
    tokens
}

/// The value of a string literal that has no escapes.
pub(super) fn plain_string<'s>(token: &Token<'s>) -> Option<&'s str> {
    let text = token.text.strip_prefix(['"', '\''])?;
    let text = text.strip_suffix(['"', '\''])?;
    Some(text).filter(|text| !text.contains('\\'))
}

fn without_marker(text: &str) -> &str {
    text.strip_prefix(['-', '+']).unwrap_or(text)
}

/// The length of `{% name %}` at the start of `text`.
fn basic_block(text: &str, name: &str) -> Option<usize> {
    let rest = without_marker(text.strip_prefix("{%")?).trim_ascii_start();
    let rest = without_marker(rest.strip_prefix(name)?.trim_ascii_start());
    Some(text.len() - rest.strip_prefix("%}")?.len())
}

/// The length of `text` up to and including `{% endraw %}`.
fn raw_length(text: &str) -> usize {
    let mut starts = text.match_indices("{%");
    let end = starts.find_map(|(start, _)| Some(start + basic_block(&text[start..], "endraw")?));
    end.unwrap_or(text.len())
}

/// Adds the tokens from the delimiter at `offset` to `end`, and returns the offset after them.
fn code<'s>(source: &'s str, mut offset: usize, end: &str, tokens: &mut Vec<Token<'s>>) -> usize {
    let mut kind = Kind::Start;
    let mut length = source.len() - offset - without_marker(&source[offset + 2..]).len();
    let mut depth = 0_isize;
    loop {
        let text = &source[offset..offset + length];
        tokens.push(Token { kind, text, offset });
        match text {
            _ if kind == Kind::End => return offset + length,
            "(" | "[" | "{" => depth += 1,
            ")" | "]" | "}" => depth -= 1,
            _ => {}
        }
        let rest = source[offset + length..].trim_ascii_start();
        offset = source.len() - rest.len();
        let Some(first) = rest.chars().next() else {
            return offset;
        };
        (kind, length) = match without_marker(rest).strip_prefix(end) {
            Some(after) if depth == 0 => (Kind::End, rest.len() - after.len()),
            _ => next_token(rest, first, source[..offset].ends_with('.')),
        };
    }
}

fn next_token(text: &str, first: char, is_after_dot: bool) -> (Kind, usize) {
    // A word that starts with a digit is a name only if it is not ASCII, as in `30天消费`.
    let word = &text[..run(text, is_name_part)];
    match first {
        '"' | '\'' => (Kind::Literal, string_length(text, first)),
        '0'..='9' if word.is_ascii() => (Kind::Literal, number_length(text, word, is_after_dot)),
        _ if !word.is_empty() => (Kind::Name, word.len()),
        _ => match text.get(..2) {
            Some("//" | "**" | "==" | "!=" | ">=" | "<=") => (Kind::Sign, 2),
            _ => (Kind::Sign, first.len_utf8()),
        },
    }
}

fn is_name_part(character: char) -> bool {
    character.is_alphanumeric() || character == '_'
}

/// The length of the characters at the start of `text` that match.
fn run(text: &str, matches: fn(char) -> bool) -> usize {
    text.find(|next| !matches(next)).unwrap_or(text.len())
}

fn string_length(text: &str, quote: char) -> usize {
    let mut is_escaped = false;
    for (offset, character) in text.char_indices().skip(1) {
        if character == quote && !is_escaped {
            return offset + 1;
        }
        is_escaped = character == '\\' && !is_escaped;
    }
    text.len()
}

/// A number ends before a keyword that follows without a space, as in `1if x`.
fn number_length(text: &str, word: &str, is_after_dot: bool) -> usize {
    let digits = |from| from + run(&text[from..], |next| next.is_ascii_digit() || next == '_');
    match word.get(..2) {
        Some("0x" | "0X") => return 2 + run(&word[2..], |c| c.is_ascii_hexdigit() || c == '_'),
        Some("0b" | "0B" | "0o" | "0O") => return digits(2),
        _ => {}
    }
    let mut length = digits(0);
    if let Some(fraction) = text[length..].strip_prefix('.').filter(|_| !is_after_dot) {
        let is_attribute = match fraction.as_bytes() {
            [b'e' | b'E', b'+' | b'-' | b'0'..=b'9', ..] => false,
            _ => fraction.starts_with(|next: char| next.is_alphabetic() || next == '_'),
        };
        if !is_attribute {
            length = digits(length + 1);
        }
    }
    match text[length..].strip_prefix(['e', 'E']) {
        Some(exponent) => digits(text.len() - without_marker(exponent).len()),
        None => length,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn tokens_end_where_the_engine_ends_them() {
        for (source, expected) in [
            ("a { b {{- x|f -}} c", "{{- x | f -}}"),
            ("{{ {1: {2: '}}'}} }}", "{{ { 1 : { 2 : '}}' } } }}"),
            (r#"{{ "a\"b" ** 2 }}"#, r#"{{ "a\"b" ** 2 }}"#),
            (
                "{{ 1if 0x1for 1.e-5or 2. }}",
                "{{ 1 if 0x1f or 1.e-5 or 2. }}",
            ),
            ("{{ x.0.1 ~ 1.a ~ 30天 }}", "{{ x . 0 . 1 ~ 1 . a ~ 30天 }}"),
            ("{#}{{ a }}#}{% if b %}", "{% if b %}"),
            ("{% raw %}endraw {{ a }}{%- endraw +%}{{ b }}", "{{ b }}"),
            ("{% rawer %}{{ 'open", "{% rawer %} {{ 'open"),
        ] {
            let texts = Vec::from_iter(tokens(source).iter().map(|token| token.text));
            assert_eq!(texts.join(" "), expected);
        }
    }
}
