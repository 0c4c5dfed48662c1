//! Splits English and Chinese text into clauses of phrases, whose roles `phrases.txt` lists.
//!
//! The longest phrase wins, so an idiom such as "bus stop" or 不错 hides the words in it.

use std::{collections::HashMap, sync::LazyLock};

/// The most words or Chinese characters in a phrase.
const PHRASE_WORDS_MAX: usize = 6;

/// The roles of a phrase, as bits. An unknown word has none.
pub(super) type Roles = u16;

/// A complete refusal: "unsubscribe".
pub(super) const REFUSAL: Roles = 1;
/// A complete opt-in: "start".
pub(super) const OPT_IN: Roles = 1 << 1;
/// Refuses alone, or with a [`MESSAGE`] as its object: "stop".
pub(super) const STOP: Roles = 1 << 2;
/// Refuses only with such an object: "no more".
pub(super) const DENY: Roles = 1 << 3;
/// Any other negation: "can't".
pub(super) const NEGATION: Roles = 1 << 4;
/// Annoyance, a farewell, or a sign that the number has another owner.
pub(super) const OBJECTION: Roles = 1 << 5;
/// Messages, or the sending of them.
pub(super) const MESSAGE: Roles = 1 << 6;
/// Limits a request: "except", "at night".
pub(super) const CONDITION: Roles = 1 << 7;
/// The customer's own transaction, which a negation can be about: "order".
pub(super) const TRANSACTION: Roles = 1 << 8;
/// Any other subject of ordinary business: "price".
pub(super) const SUBJECT: Roles = 1 << 9;
/// Thanks, agreement or a greeting.
pub(super) const COURTESY: Roles = 1 << 10;
/// A question word.
pub(super) const QUESTION: Roles = 1 << 11;
/// Changes no meaning: "please".
pub(super) const FILLER: Roles = 1 << 12;
/// Turns a denial next to it into a report: "I don't get your texts".
pub(super) const STATE: Roles = 1 << 13;
/// A verb for goods as well as messages: "send".
pub(super) const DISPATCH: Roles = 1 << 14;

/// The sections of `phrases.txt`.
const SECTIONS: [(&str, Roles); 15] = [
    ("refusal", REFUSAL),
    ("opt-in", OPT_IN),
    ("stop", STOP),
    ("deny", DENY),
    ("negation", NEGATION),
    ("objection", OBJECTION),
    ("message", MESSAGE),
    ("condition", CONDITION),
    ("transaction", TRANSACTION),
    ("subject", SUBJECT),
    ("courtesy", COURTESY),
    ("question", QUESTION),
    ("filler", FILLER),
    ("state", STATE),
    ("dispatch", DISPATCH),
];

/// The roles of each phrase, by its words joined with spaces.
static PHRASES: LazyLock<HashMap<String, Roles>> = LazyLock::new(|| {
    let mut phrases = HashMap::new();
    let mut role = 0;
    for line in include_str!("phrases.txt").lines() {
        if let Some(name) = line.strip_prefix("## ") {
            let section = SECTIONS.iter().find(|section| section.0 == name);
            role = section.expect("every section has a role").1;
        } else if !line.starts_with('#') {
            for phrase in line.split(',') {
                *phrases.entry(words(phrase).join(" ")).or_default() |= role;
            }
        }
    }
    phrases
});

/// The text with the full-width forms of ASCII characters as ASCII.
pub fn half_width(text: &str) -> String {
    let narrow = |c: char| match c {
        '！'..='～' => char::from_u32(u32::from(c) - 0xFEE0).unwrap_or(c),
        '\u{3000}' => ' ',
        _ => c,
    };
    text.chars().map(narrow).collect()
}

/// The roles of the phrases in each clause of a half-width text in lower case.
pub(super) fn clauses(text: &str) -> Vec<Vec<Roles>> {
    let text = text.replace(" and ", ",").replace(" - ", ",");
    let text = text.replace(", but ", " but ");
    let clauses = text.split(['.', ',', ';', '!', '?', '\n', '。', '、', '…', '—']);
    Vec::from_iter(clauses.map(|clause| roles(&words(clause))))
}

/// Each Chinese character and each emoji is a word. Digits and letters form separate words.
fn words(text: &str) -> Vec<String> {
    let mut spaced = String::new();
    for c in text.chars() {
        match c {
            // Apostrophes, and the modifiers of emoji.
            '\'' | '’' | '\u{fe0f}' | '\u{1f3fb}'..='\u{1f3ff}' => {}
            '\u{2600}'..='\u{2bff}' | '\u{3400}'..='\u{9fff}' | '\u{1f000}'.. => {
                spaced.extend([' ', c, ' ']);
            }
            _ if !c.is_alphanumeric() => spaced.push(' '),
            _ if spaced.ends_with(|last: char| last.is_ascii_digit() != c.is_ascii_digit()) => {
                spaced.extend([' ', c]);
            }
            _ => spaced.push(c),
        }
    }
    Vec::from_iter(spaced.split_whitespace().map(str::to_owned))
}

fn roles(mut words: &[String]) -> Vec<Roles> {
    let mut all = Vec::new();
    while !words.is_empty() {
        let (length, roles) = first_phrase(words);
        all.push(roles);
        words = &words[length..];
    }
    all
}

/// The number of words in the first phrase, and its roles.
fn first_phrase(words: &[String]) -> (usize, Roles) {
    // Chinese asks by repeating a verb around its negation: 能不能, 有没有.
    if let [verb, negation, again, ..] = words
        && verb == again
        && verb != negation
        && ["不", "没"].contains(&negation.as_str())
    {
        return (3, QUESTION | FILLER);
    }
    let mut lengths = (1..=words.len().min(PHRASE_WORDS_MAX)).rev();
    let found = lengths.find_map(|length| {
        let phrase = words[..length].join(" ");
        let singular = || PHRASES.get(phrase.strip_suffix('s').filter(|rest| rest.len() > 2)?);
        Some((length, *PHRASES.get(&phrase).or_else(singular)?))
    });
    found.unwrap_or((1, 0))
}
