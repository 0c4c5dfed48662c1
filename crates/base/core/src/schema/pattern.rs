//! `ValuePattern`: a regular expression for the expected values of a column.

use regex::Regex;

use super::blocked::{InvalidPattern, whole};
use crate::limits::REGEX_BYTES_MAX;

/// A pattern that matches whole values. Two patterns are equal if their text is equal.
#[derive(Debug, Clone)]
pub struct ValuePattern(Regex);

impl ValuePattern {
    /// Compiles a pattern: the syntax of the crate `regex`, matched in linear time.
    ///
    /// # Errors
    /// [`InvalidPattern`], also for one that is too large.
    pub fn new(pattern: &str) -> Result<Self, InvalidPattern> {
        if pattern.len() > REGEX_BYTES_MAX {
            return Err(InvalidPattern {
                pattern: pattern.chars().take(200).collect(),
                reason: format!("a pattern can have at most {REGEX_BYTES_MAX} bytes"),
            });
        }
        whole(pattern).map(Self)
    }

    /// Whether the whole of `value` matches.
    pub fn fits(&self, value: &str) -> bool {
        self.0.is_match(value)
    }
}

impl PartialEq for ValuePattern {
    fn eq(&self, other: &Self) -> bool {
        self.0.as_str() == other.0.as_str()
    }
}

impl Eq for ValuePattern {}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_value_fits_as_a_whole_or_not() {
        let pattern = ValuePattern::new("[A-Z]{2}|\\d+").expect("a pattern");
        for value in ["CN", "7", "123"] {
            assert!(pattern.fits(value), "{value}");
        }
        for value in ["", "CNY", "cn", "1a", "1\n"] {
            assert!(!pattern.fits(value), "{value}");
        }
        assert!(ValuePattern::new("a)(b").is_err());
    }
}
