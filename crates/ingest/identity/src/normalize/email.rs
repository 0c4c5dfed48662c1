//! Email addresses, version 2: removes what mail clients and keyboards put around an address.

use std::borrow::Cow;

use super::{Normalized, text};

/// Opening and closing characters that may enclose an address.
const ENCLOSURES: [(char, char); 7] = [
    ('"', '"'),
    ('\'', '\''),
    ('“', '”'),
    ('‘', '’'),
    ('(', ')'),
    ('[', ']'),
    ('《', '》'),
];

/// Normalizes an address as version 1 does, after removing a display name, brackets, quotes,
/// `mailto:` and list punctuation. The ideographic full stop `。` counts as a dot.
pub(super) fn normalize(raw: &str) -> Normalized<'_> {
    let value = match text::lower(raw) {
        Normalized::Value(value) if value.is_ascii() => value,
        Normalized::Value(value) => Cow::Owned(value.replace('。', ".")),
        other => return other,
    };
    let mut address = value.as_ref();
    while let Some(inner) = unwrap_once(address) {
        address = inner;
    }
    if address.bytes().any(|byte| b"<>;,".contains(&byte)) {
        return Normalized::Invalid("not a valid email address (it must be a single address)");
    }
    if address.len() == value.len() {
        return text::checked_address(value);
    }
    text::checked_address(Cow::Owned(address.to_owned()))
}

/// Removes the outermost wrapping of an address, such as quotes; `None` if none is left.
fn unwrap_once(text: &str) -> Option<&str> {
    let is_separator = |c: char| c.is_whitespace() || matches!(c, ';' | ',' | '.' | '、');
    let trimmed = text.trim_matches(is_separator);
    if trimmed.len() < text.len() {
        return Some(trimmed);
    }
    if let Some(link) = text.strip_prefix("mailto:") {
        return link.split('?').next();
    }
    if text.ends_with(|c: char| c.is_ascii_alphanumeric()) {
        return None;
    }
    if let Some((name, address)) = text.strip_suffix('>').and_then(|rest| rest.split_once('<')) {
        // If the display name is another address, the text is a list of addresses: do not unwrap.
        let name = name.trim().trim_matches(['"', '\'']);
        let is_name = !name.contains('@') || name == address.trim_start_matches("mailto:");
        return is_name.then_some(address);
    }
    let mut enclosures = ENCLOSURES.iter();
    enclosures.find_map(|(open, close)| text.strip_prefix(*open)?.strip_suffix(*close))
}
