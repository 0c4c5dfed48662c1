//! Values that identify nobody whatever their type: place-holders and masked values.

/// Words that stand for "no value", compared without case.
const WORDS: [&str; 5] = ["null", "unknown", "anonymous", "none", "n/a"];

/// The run of asterisks that marks a masked value, as in `138****1234`.
const MASK: &str = "***";

/// The reason for blocking a value such as `138****0000`.
pub(super) const MASKED: &str = "a masked value";

/// Why `value` is blocked, if it is `0+`, `-1`, one of [`WORDS`] in any case, or contains `***`.
pub(super) fn general(value: &str) -> Option<&'static str> {
    let value = value.trim();
    if value.bytes().all(|byte| byte == b'0') && !value.is_empty() {
        return Some("all zeros");
    }
    if value == "-1" {
        return Some("the placeholder -1");
    }
    if value.len() <= 9 && WORDS.iter().any(|word| value.eq_ignore_ascii_case(word)) {
        return Some("a placeholder word");
    }
    // A substring search costs more than all other checks, and few values contain a `*`.
    if value.as_bytes().contains(&b'*') && value.contains(MASK) {
        return Some(MASKED);
    }
    None
}
