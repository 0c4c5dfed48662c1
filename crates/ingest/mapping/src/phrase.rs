//! [`Phrase`]: compares a name with a list of words, however a shop spells it.
//!
//! In a list, the most telling entry comes first. An English entry matches whole words, as they are
//! written or in the singular. A Chinese one matches any part, and so does one that starts with
//! `*`. One that starts with `=` matches only the whole name.

use std::{cmp::Reverse, ops::RangeInclusive};

/// The lengths of the words that may consist of several. The maximum bounds the search.
const COMPOUND_BYTES: RangeInclusive<usize> = 6..=40;

const FIRST_IDEOGRAPH: char = '\u{3400}';

/// What column and table names without separators are made of.
const NAME_PARTS: &str = "order orders ordered sale sales invoice invoices purchase transaction \
    receipt header detail details line lines lineitem item items product products category model \
    stock unit units price each total amount amt value due paid pay payment qty quantity discount \
    percent tax freight shipping ship billing net gross grand list cost refund refunded return \
    returned status date time create created update updated modified cancel cancelled number no \
    id key code name type currency customer member user email phone address first last \
    home mobile street fax";

/// The [`NAME_PARTS`] that make up all of `word`, the last one first.
fn name_parts(word: &str) -> Option<Vec<&str>> {
    if word.is_empty() {
        return Some(Vec::new());
    }
    let parts = NAME_PARTS.split_ascii_whitespace();
    let mut starts = Vec::from_iter(parts.filter(|part| word.starts_with(part)));
    starts.sort_by_key(|part| Reverse(part.len()));
    starts.into_iter().find_map(|part| {
        let mut parts = name_parts(&word[part.len()..])?;
        parts.push(part);
        Some(parts)
    })
}

/// A name as lower-case words. `UnitPrices`, `unitprices` and `unit prices` are equal.
#[derive(Debug, Clone)]
pub(crate) struct Phrase {
    /// The words in the singular.
    words: Vec<String>,
    /// Those words without separators.
    pub(crate) compact: String,
    /// The words as they were written, joined by `_`.
    pub(crate) snake: String,
}

impl Phrase {
    pub(crate) fn new(text: &str) -> Self {
        let written = split_words(text);
        let words = Vec::from_iter(written.iter().map(|word| singular(word)));
        Self {
            compact: words.concat(),
            snake: written.join("_"),
            words,
        }
    }

    /// The position of the first entry of `list` that it has.
    pub(crate) fn position(&self, list: &str) -> Option<usize> {
        let written = format!("_{}_", self.snake);
        let singular = format!("_{}_", self.words.join("_"));
        list.split_ascii_whitespace().position(|entry| {
            if let Some(whole) = entry.strip_prefix('=') {
                letters(whole).eq(letters(&written))
            } else if entry.starts_with('*') || !entry.is_ascii() {
                self.compact.contains(entry.trim_start_matches('*'))
            } else {
                has_words(&written, entry) || has_words(&singular, entry)
            }
        })
    }

    pub(crate) fn has(&self, list: &str) -> bool {
        self.position(list).is_some()
    }

    /// Whether its last words are an entry of `list`.
    pub(crate) fn ends_with(&self, list: &str) -> bool {
        let mut entries = list.split_whitespace();
        entries.any(|entry| self.words_before(entry).is_some())
    }

    /// The number of words before `ending`, which is written without separators.
    pub(crate) fn words_before(&self, ending: &str) -> Option<usize> {
        let start = self.compact.strip_suffix(ending)?;
        if !ending.is_ascii() {
            return Some(usize::from(!start.is_empty()));
        }
        (0..self.words.len()).find(|count| self.words[..*count].concat() == start)
    }

    pub(crate) fn first_word(&self) -> &str {
        self.words.first().map_or("", String::as_str)
    }

    pub(crate) fn last_word(&self) -> &str {
        self.words.last().map_or("", String::as_str)
    }
}

fn letters(text: &str) -> impl Iterator<Item = u8> {
    text.bytes().filter(|byte| *byte != b'_')
}

/// Whether `name`, which starts and ends with `_`, has the words of `entry`, or spells just them.
fn has_words(name: &str, entry: &str) -> bool {
    // Each request for a customer's page gets here, so most entries must not allocate.
    (name.contains(entry) && name.contains(&format!("_{entry}_")))
        || letters(entry).eq(letters(name))
}

/// Splits at separators, where the case or the script changes, and between known words:
/// `customerID`, `SKUCode`, `优惠券id`, `priceeach`.
fn split_words(text: &str) -> Vec<String> {
    let letters = Vec::from_iter(text.chars());
    let mut spaced = String::new();
    for (position, letter) in letters.iter().enumerate() {
        let previous = position.checked_sub(1).map(|before| letters[before]);
        let next = letters.get(position + 1);
        let follows_lower = previous.is_some_and(char::is_lowercase);
        let precedes_lower = next.is_some_and(|next| next.is_lowercase());
        let changes_script = previous.is_some_and(|previous| {
            [[previous, *letter], [*letter, previous]]
                .iter()
                .any(|[latin, other]| latin.is_ascii_alphabetic() && *other >= FIRST_IDEOGRAPH)
        });
        if changes_script || (letter.is_uppercase() && (follows_lower || precedes_lower)) {
            spaced.push(' ');
        }
        spaced.push(*letter);
    }
    let mut words = Vec::new();
    for word in lower_words(&spaced) {
        let is_compound = COMPOUND_BYTES.contains(&word.len()) && word.is_ascii();
        let parts = is_compound.then(|| name_parts(&word)).flatten();
        let parts = parts.unwrap_or_else(|| vec![&word]);
        words.extend(parts.into_iter().rev().map(str::to_owned));
    }
    words
}

/// Splits only at separators.
pub(crate) fn lower_words(text: &str) -> Vec<String> {
    let text = text.to_lowercase();
    let words = text.split(|letter: char| !letter.is_alphanumeric());
    let words = words.filter(|word| !word.is_empty());
    words.map(str::to_owned).collect()
}

fn singular(word: &str) -> String {
    if let Some(start) = word.strip_suffix("ies") {
        return format!("{start}y");
    }
    let ends = |endings: &[&str]| endings.iter().any(|ending| word.ends_with(*ending));
    if ends(&["sses", "tuses", "xes", "ches"]) {
        return word[..word.len() - 2].to_owned();
    }
    if word.len() <= 3 || ends(&["ss", "tus"]) {
        return word.to_owned();
    }
    word.strip_suffix('s').unwrap_or(word).to_owned()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_spelling_of_a_name_has_the_same_words() {
        for name in ["Extended Prices", "ExtendedPrices", "EXTENDED_PRICES"] {
            let phrase = Phrase::new(name);
            assert_eq!(phrase.position("cost price extended"), Some(1), "{name}");
            assert!(phrase.has("=extendedprices") && phrase.has("*tend"));
            assert!(!phrase.has("=price tend"));
        }
        assert_eq!(Phrase::new("priceeach").snake, "price_each");
        assert!(!Phrase::new("item_total").has("items"));
    }
}
