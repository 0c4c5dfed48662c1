//! Percent-encodes the values that a text prints into the query of a URL.
//!
//! In `https://shop.example/?q={{ brand }}`, the brand `A&B` would otherwise end the parameter.
//! A value that is a whole URL, a path or a whole query is left alone.

use minijinja::Value;
use percent_encoding::utf8_percent_encode;

use super::lexer::{Kind, tokens};
use crate::signature::RESERVED;

/// The name under which the engine knows [`encode`].
pub(super) const FILTER: &str = "_query_value";

pub(super) fn encode(value: Value) -> Value {
    match value.as_str() {
        Some(text) if !value.is_safe() => {
            Value::from_safe_string(utf8_percent_encode(text, RESERVED).to_string())
        }
        _ => value,
    }
}

/// `source`, with [`FILTER`] applied to each expression in the value of a query parameter.
pub(super) fn with_encoding(source: &str) -> String {
    let mut rewritten = String::new();
    // The literal text since the last character that cannot be part of a URL.
    let mut word = String::new();
    let mut copied = 0;
    let mut is_encoded = false;
    for token in tokens(source) {
        if !matches!(token.kind, Kind::Start | Kind::End) {
            continue;
        }
        let before = &source[copied..token.offset];
        if token.kind == Kind::Start {
            word.push_str(before);
            word = word.rsplit(ends_url).next().unwrap_or_default().to_owned();
            is_encoded = token.text.starts_with("{{") && ends_in_query_value(&word);
        }
        if token.kind == Kind::End && is_encoded {
            rewritten.extend([" (", before, ")|", FILTER, " "]);
        } else {
            rewritten.push_str(before);
        }
        rewritten.push_str(token.text);
        copied = token.offset + token.text.len();
    }
    rewritten + &source[copied..]
}

fn ends_url(character: char) -> bool {
    !character.is_ascii_graphic() || "\"'<>()".contains(character)
}

fn ends_in_query_value(word: &str) -> bool {
    word.split_once('?').is_some_and(|(address, query)| {
        let parameter = query.rsplit('&').next().unwrap_or_default();
        (address.contains("://") || address.starts_with('/')) && parameter.contains('=')
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_values_of_parameters_are_encoded() {
        let mut engine = minijinja::Environment::new();
        engine.add_filter(FILTER, encode);
        for (source, expected) in [
            (
                "https://a.cn/?q={{ v }}&r={{- v }} {{ v }}",
                "https://a.cn/?q=A%26B&r=A%26B A&B",
            ),
            (
                "<a href='https://a.cn?q={{ v }}'>{{ v }}",
                "<a href='https://a.cn?q=A%26B'>A&B",
            ),
            ("https://a.cn/{{ v }}?{{ v }}", "https://a.cn/A&B?A&B"),
            (
                "https://a.cn/?q={{ v|safe }}，{{ v }}",
                "https://a.cn/?q=A&B，A&B",
            ),
            ("/search?q={{ v }}", "/search?q=A%26B"),
            ("Y/N?x={{ v }}", "Y/N?x=A&B"),
        ] {
            let text = engine.render_str(&with_encoding(source), minijinja::context!(v => "A&B"));
            assert_eq!(text.unwrap(), expected);
        }
    }
}
