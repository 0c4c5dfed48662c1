//! A frequent value that new rows spell differently.

use std::collections::BTreeSet;

use tagma_core::schema::looks_sensitive;

use super::ROWS_MIN;
use crate::events::{VALUES_MAX, ValueCounts};

/// A value is frequent if it is in one of so many rows.
pub const FREQUENT_ONE_IN: u64 = 20;

/// A value that should be in fewer of the new rows can be absent by chance.
const EXPECTED_ROWS_MIN: u64 = 10;

/// A value, and the one that has taken its place.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Respelling {
    /// The value of the earlier rows.
    pub old: String,
    /// The value of the new rows.
    pub new: String,
}

/// The number of rows that have `value`.
fn rows_with(counts: &ValueCounts, value: &str) -> u64 {
    let found = counts.iter().find(|(one, _)| one.as_deref() == Some(value));
    found.map_or(0, |(_, rows)| *rows)
}

/// Finds a frequent value of the `earlier` rows that the `new` rows spell differently. `named` has
/// the strings that definitions compare the column with.
///
/// Stores, months and campaigns also succeed each other. So unless two values differ only in case,
/// width or spaces, they need a similar share while another frequent value continues, and one must
/// contain the other or a definition must name only the old one.
pub fn respelling(
    earlier: &ValueCounts,
    new: &ValueCounts,
    named: &BTreeSet<String>,
) -> Option<Respelling> {
    let earlier_rows = total(earlier);
    let new_rows = total(new);
    if earlier.len().max(new.len()) > VALUES_MAX || earlier_rows.min(new_rows) < ROWS_MIN {
        return None;
    }
    let frequent = values(earlier).filter(|(_, rows)| rows * FREQUENT_ONE_IN >= earlier_rows);
    let (absent, continued): (Vec<_>, Vec<_>) =
        frequent.partition(|(value, _)| rows_with(new, value) == 0);
    let added = Vec::from_iter(values(new).filter(|(value, _)| rows_with(earlier, value) == 0));
    for (old, old_rows) in absent {
        let expected = old_rows.saturating_mul(new_rows) / earlier_rows;
        let takes_place = |value: &str, rows: u64| {
            let is_similar = expected <= 2 * rows && rows <= 2 * expected;
            let is_filtered = named.contains(old) && !named.contains(value);
            let is_related = is_filtered || is_extended(old, value) || is_extended(value, old);
            expected >= EXPECTED_ROWS_MIN && is_similar && is_related && !continued.is_empty()
        };
        let mut candidates = added.iter();
        let found = candidates
            .find(|(value, rows)| folded(value) == folded(old) || takes_place(value, *rows));
        if let Some((value, _)) = found {
            return Some(Respelling {
                old: old.to_owned(),
                new: (*value).to_owned(),
            });
        }
    }
    None
}

fn total(counts: &ValueCounts) -> u64 {
    counts.iter().map(|(_, rows)| rows).sum()
}

/// The values that may be stored, with their rows. Phone numbers and email addresses may not.
fn values(counts: &ValueCounts) -> impl Iterator<Item = (&str, u64)> {
    let present = counts
        .iter()
        .filter_map(|(value, rows)| Some((value.as_deref()?, *rows)));
    present.filter(|(value, _)| !value.trim().is_empty() && !looks_sensitive("", value))
}

/// Whether `long` is `short` with more words. A digit makes it another number or version.
fn is_extended(short: &str, long: &str) -> bool {
    let short = folded(short);
    let long = folded(long);
    long.split_once(short.as_str())
        .is_some_and(|(head, tail)| !head.chars().chain(tail.chars()).any(char::is_numeric))
}

/// In lower case, without spaces, and with ASCII for full-width characters.
fn folded(value: &str) -> String {
    let narrow = |character: char| match character {
        '\u{ff01}'..='\u{ff5e}' => char::from_u32(u32::from(character) - 0xfee0),
        _ => (!character.is_whitespace()).then_some(character),
    };
    let narrowed = value.chars().filter_map(narrow);
    narrowed.flat_map(char::to_lowercase).collect()
}
