//! The text normalisers: NFKC, white space at both ends, case.

use std::borrow::Cow;

use unicode_normalization::UnicodeNormalization;

use super::Normalized;

/// Maximum rounds of NFKC and case folding before a string is rejected. With Unicode 16, three
/// always suffice.
const ROUNDS_MAX: usize = 6;

/// Applies NFKC, trims white space, and converts to lower case.
pub(super) fn lower(raw: &str) -> Normalized<'_> {
    let trimmed = raw.trim();
    if trimmed.is_ascii() {
        return Normalized::Value(if trimmed.bytes().any(|b| b.is_ascii_uppercase()) {
            Cow::Owned(trimmed.to_ascii_lowercase())
        } else {
            Cow::Borrowed(trimmed)
        });
    }
    settle(trimmed, str::to_lowercase)
}

/// Applies NFKC, trims white space, and converts to upper case.
pub(super) fn upper(raw: &str) -> Normalized<'_> {
    let trimmed = raw.trim();
    if trimmed.is_ascii() {
        return Normalized::Value(if trimmed.bytes().any(|b| b.is_ascii_lowercase()) {
            Cow::Owned(trimmed.to_ascii_uppercase())
        } else {
            Cow::Borrowed(trimmed)
        });
    }
    settle(trimmed, str::to_uppercase)
}

/// Normalizes an email address (version 1): [`lower`], then [`checked_address`].
pub(super) fn email(raw: &str) -> Normalized<'_> {
    let value = match lower(raw) {
        Normalized::Value(value) => value,
        other => return other,
    };
    checked_address(value)
}

/// The address, if it has one `@` with text on both sides and no white space.
pub(super) fn checked_address(value: Cow<'_, str>) -> Normalized<'_> {
    let mut parts = value.split('@');
    let sides = (parts.next(), parts.next(), parts.next());
    let (Some(local), Some(domain), None) = sides else {
        return Normalized::Invalid("not a valid email address (it must contain exactly one `@`)");
    };
    if local.is_empty() || domain.is_empty() {
        return Normalized::Invalid(
            "not a valid email address (it must have text on both sides of `@`)",
        );
    }
    if value.chars().any(char::is_whitespace) {
        return Normalized::Invalid("not a valid email address (it must not contain whitespace)");
    }
    Normalized::Value(value)
}

/// Composes, trims and folds until nothing changes: case folding can undo NFKC and the reverse.
fn settle(trimmed: &str, fold: fn(&str) -> String) -> Normalized<'_> {
    let mut current = trimmed.to_owned();
    for _ in 0..ROUNDS_MAX {
        let composed: String = current.nfkc().collect();
        let folded = fold(composed.trim());
        if folded.is_empty() {
            return Normalized::Empty;
        }
        if folded == current {
            return Normalized::Value(Cow::Owned(folded));
        }
        current = folded;
    }
    Normalized::Invalid("a string that cannot be normalised")
}
