//! `BlockedPatterns`: regular expressions for identifier values that must not identify a person.

use regex::{Regex, RegexBuilder, RegexSet, RegexSetBuilder};

use crate::error::ErrorKind;

/// The size limit of one identifier type's compiled patterns, which bounds a document's memory use.
const COMPILED_BYTES_MAX: usize = 1 << 20;

/// What point-of-sale systems write for a guest, besides the built-in blocked values. A proposed
/// identifier type for customer numbers lists them under `blocked`, where they match exactly.
pub const GUEST_NAMES: [&str; 11] = [
    "散客",
    "游客",
    "非会员",
    "匿名用户",
    "walk-in",
    "Walk-in",
    "Walk-In",
    "WALK-IN",
    "walk in",
    "Walk In",
    "walkin",
];

/// The blocked patterns of one identifier type. Each must match a whole normalized value.
#[derive(Debug, Clone)]
pub struct BlockedPatterns(RegexSet);

/// An invalid regular expression.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("`{pattern}` is not a valid regular expression: {reason}")]
pub struct InvalidPattern {
    /// The pattern as written, cut off after 200 characters.
    pub pattern: String,
    /// What is wrong, in one line.
    pub reason: String,
}

impl InvalidPattern {
    /// Always [`ErrorKind::Invalid`].
    pub fn kind(&self) -> ErrorKind {
        ErrorKind::Invalid
    }
}

impl BlockedPatterns {
    /// Compiles the patterns, which use the syntax of the `regex` crate and match in linear time.
    ///
    /// # Errors
    /// [`InvalidPattern`] with the first invalid pattern, or with all if together they are too
    /// large.
    pub fn new(patterns: &[String]) -> Result<Self, InvalidPattern> {
        for pattern in patterns {
            whole(pattern)?;
        }
        RegexSetBuilder::new(patterns.iter().map(|pattern| anchored(pattern)))
            .size_limit(COMPILED_BYTES_MAX)
            .build()
            .map(Self)
            .map_err(|error| invalid(&patterns.join("`, `"), &error))
    }

    /// Whether `value` matches one of the patterns.
    pub fn block(&self, value: &str) -> bool {
        !self.0.is_empty() && self.0.is_match(value)
    }
}

fn anchored(pattern: &str) -> String {
    format!("^(?:{pattern})$")
}

/// Compiles a pattern that must match a whole value.
pub(super) fn whole(pattern: &str) -> Result<Regex, InvalidPattern> {
    let build = |text: &str| {
        let mut builder = RegexBuilder::new(text);
        let built = builder.size_limit(COMPILED_BYTES_MAX).build();
        built.map_err(|error| invalid(pattern, &error))
    };
    // Also compile it unanchored, so that the wrapping group cannot balance a stray parenthesis.
    build(pattern)?;
    build(&anchored(pattern))
}

fn invalid(pattern: &str, error: &regex::Error) -> InvalidPattern {
    let text = error.to_string();
    // A `regex` syntax error spans several lines to mark the position. The last has the reason.
    let reason = text.lines().last().unwrap_or_default();
    InvalidPattern {
        pattern: pattern.chars().take(200).collect(),
        reason: reason.trim_start_matches("error: ").to_owned(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn patterns(texts: &[&str]) -> Result<BlockedPatterns, InvalidPattern> {
        let texts: Vec<String> = texts.iter().map(|text| (*text).to_owned()).collect();
        BlockedPatterns::new(&texts)
    }

    #[test]
    fn a_pattern_speaks_about_the_whole_value() {
        let blocked = patterns(&["test.*", "a|b"]).expect("patterns");
        for value in ["test", "test-7", "a", "b"] {
            assert!(blocked.block(value), "{value}");
        }
        for value in ["attest", "ab", ""] {
            assert!(!blocked.block(value), "{value}");
        }
        assert!(!patterns(&[]).expect("none").block(""));
    }

    #[test]
    fn what_is_no_pattern_says_why_in_one_line() {
        for text in ["[", "a)(b", "(?<x", "\\", "(?:a{1000}){1000}"] {
            let error = patterns(&["fine", text]).expect_err(text);
            assert_eq!(error.pattern, text);
            assert!(!error.reason.is_empty() && !error.to_string().contains('\n'));
            assert_eq!(error.kind(), ErrorKind::Invalid);
        }
    }
}
