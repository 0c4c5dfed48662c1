//! Finds any of a list of identifiers in text, in a time that does not grow with their number.

use std::collections::{BTreeSet, HashSet};

/// People write phone numbers without the country code, so only their end is compared.
const PHONE_DIGITS: usize = 9;

/// What people write between the digits of a phone number.
const PHONE_SEPARATORS: &[u8] = b" ).-";

/// The identifiers of one call of `contains_identifier`.
#[derive(Default)]
pub(super) struct IdentifierSearch {
    /// The last digits of the phone numbers.
    phones: Needles,
    /// The other identifiers, as [`fold`] writes them.
    words: Needles,
    /// Reused between rows.
    buffer: Vec<u8>,
}

#[derive(Default)]
struct Needles {
    all: HashSet<Vec<u8>>,
    lengths: BTreeSet<usize>,
    /// Bit `n % 128` is set if one starts with the byte `n`.
    first_bytes: u128,
}

impl Needles {
    fn add(&mut self, needle: &[u8]) {
        if let Some(first) = needle.first() {
            self.first_bytes |= 1 << (first % 128);
            self.lengths.insert(needle.len());
            self.all.insert(needle.to_vec());
        }
    }

    fn may_start_with(&self, byte: u8) -> bool {
        self.first_bytes & (1 << (byte % 128)) != 0
    }
}

impl IdentifierSearch {
    /// `identifiers` are separated by spaces.
    pub(super) fn new(identifiers: &str) -> Self {
        let mut search = Self::default();
        for identifier in identifiers.split(' ') {
            let digits = identifier.as_bytes().strip_prefix(b"+");
            if let Some(digits) = digits.filter(|rest| rest.iter().all(u8::is_ascii_digit)) {
                let start = digits.len().saturating_sub(PHONE_DIGITS);
                search.phones.add(&digits[start..]);
            } else {
                fold(identifier, &mut search.buffer);
                search.words.add(&search.buffer);
            }
        }
        search
    }

    pub(super) fn is_in(&mut self, text: &str) -> bool {
        (!self.phones.all.is_empty() && self.has_phone(text.as_bytes()))
            || (!self.words.all.is_empty() && self.has_word(text))
    }

    fn has_phone(&mut self, text: &[u8]) -> bool {
        let digits = &mut self.buffer;
        digits.clear();
        for (position, byte) in text.iter().enumerate() {
            if !byte.is_ascii_digit() {
                if !PHONE_SEPARATORS.contains(byte) {
                    digits.clear();
                }
                continue;
            }
            digits.push(*byte);
            if text.get(position + 1).is_some_and(u8::is_ascii_digit) {
                continue;
            }
            let mut lengths = self.phones.lengths.range(..=digits.len());
            if lengths.any(|length| self.phones.all.contains(&digits[digits.len() - length..])) {
                return true;
            }
        }
        false
    }

    fn has_word(&mut self, text: &str) -> bool {
        fold(text, &mut self.buffer);
        let text = &self.buffer;
        let words = &self.words;
        // Chinese has no spaces, so only ASCII letters and digits continue a word.
        let is_edge = |byte: Option<&u8>| !byte.is_some_and(u8::is_ascii_alphanumeric);
        (0..text.len()).any(|start| {
            let (before, rest) = text.split_at(start);
            let is_match =
                |length: &usize| is_edge(rest.get(*length)) && words.all.contains(&rest[..*length]);
            is_edge(before.last())
                && words.may_start_with(rest[0])
                && words.lengths.range(..=rest.len()).any(is_match)
        })
    }
}

/// Replaces `folded` with `text` in lower case, with `.` for all but letters and digits.
fn fold(text: &str, folded: &mut Vec<u8>) {
    folded.clear();
    for letter in text.chars() {
        if letter.is_ascii_alphanumeric() {
            folded.push(letter.to_ascii_lowercase() as u8);
        } else if letter.is_alphanumeric() {
            for lower in letter.to_lowercase() {
                folded.extend_from_slice(lower.encode_utf8(&mut [0; 4]).as_bytes());
            }
        } else {
            folded.push(b'.');
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn whole_identifiers_are_found_however_they_are_written() {
        let mut search = IdentifierSearch::new("+8613800138000 +12345 AB-12345 zoë@example.com");
        for (text, is_found) in [
            ("call 138-0013-8000.", true),
            ("(0138) 0013 8000 7", true),
            ("138001380001", false),
            ("13800|138000", false),
            ("ext 12 345", true),
            ("推荐人ab_12345。", true),
            ("AB-123456", false),
            ("mail ZOË@Example.com", true),
            ("chloezoë@example.com", false),
            ("", false),
        ] {
            assert_eq!(search.is_in(text), is_found, "{text}");
        }
        assert!(!IdentifierSearch::new(" + ").is_in("1 + 1"));
    }
}
