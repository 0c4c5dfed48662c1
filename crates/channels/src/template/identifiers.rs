//! ASCII aliases for tag names such as `姓名`, because the template lexer accepts only ASCII names.

const PREFIX: &str = "_utf8_";

/// Replaces each non-ASCII name within `{{ }}` and `{% %}` with its alias.
pub(super) fn with_aliases(source: &str) -> String {
    let mut output = String::with_capacity(source.len());
    let mut rest = source;
    while let Some(start) = rest.find('{') {
        output.push_str(&rest[..start]);
        rest = &rest[start..];
        let length = match rest.get(..2) {
            Some("{{") => copy_code(rest, "}}", &mut output),
            Some("{%") if !starts_raw_block(rest) => copy_code(rest, "%}", &mut output),
            Some("{%") => copy_through(rest, "endraw", &mut output),
            Some("{#") => copy_through(rest, "#}", &mut output),
            _ => copy_through(rest, "{", &mut output),
        };
        rest = &rest[length..];
    }
    output + rest
}

/// The name for which `variable` is an alias, or else `variable`.
pub(super) fn original(variable: &str) -> String {
    let bytes = variable
        .strip_prefix(PREFIX)
        .and_then(|digits| hex::decode(digits).ok());
    bytes
        .and_then(|bytes| String::from_utf8(bytes).ok())
        .unwrap_or_else(|| variable.to_owned())
}

fn starts_raw_block(text: &str) -> bool {
    text.trim_start_matches(['{', '%', '-', '+'])
        .trim_start()
        .starts_with("raw")
}

/// Copies `text` up to and including `end`, and returns the number of bytes read.
fn copy_through(text: &str, end: &str, output: &mut String) -> usize {
    let length = text.find(end).map_or(text.len(), |start| start + end.len());
    output.push_str(&text[..length]);
    length
}

/// Copies `text` up to an `end` outside string literals, and returns the number of bytes read.
fn copy_code(text: &str, end: &str, output: &mut String) -> usize {
    let is_name = |character: char| character.is_alphanumeric() || character == '_';
    let mut rest = text;
    while let Some(first) = rest.chars().next().filter(|_| !rest.starts_with(end)) {
        let length = match first {
            '"' | '\'' => literal_length(rest, first),
            _ if is_name(first) => rest.find(|next| !is_name(next)).unwrap_or(rest.len()),
            _ => first.len_utf8(),
        };
        let token = &rest[..length];
        if is_name(first) && !token.is_ascii() {
            output.push_str(PREFIX);
            output.push_str(&hex::encode(token));
        } else {
            output.push_str(token);
        }
        rest = &rest[length..];
    }
    text.len() - rest.len()
}

fn literal_length(text: &str, quote: char) -> usize {
    let mut escaped = false;
    for (offset, character) in text.char_indices().skip(1) {
        if character == quote && !escaped {
            return offset + 1;
        }
        escaped = character == '\\' && !escaped;
    }
    text.len()
}
