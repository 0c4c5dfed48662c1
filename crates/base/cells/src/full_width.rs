//! Full-width forms of ASCII characters, as Chinese and Japanese input methods type them.

use std::borrow::Cow;

/// The text with full-width ASCII, the ideographic space and the minus sign as plain ASCII.
pub(crate) fn half_width(text: &str) -> Cow<'_, str> {
    if text.is_ascii() {
        return Cow::Borrowed(text);
    }
    let narrow = |c: char| match c {
        '\u{ff01}'..='\u{ff5e}' => char::from_u32(u32::from(c) - 0xfee0).unwrap_or(c),
        '\u{3000}' => ' ',
        '\u{2212}' => '-',
        _ => c,
    };
    Cow::Owned(text.chars().map(narrow).collect())
}
