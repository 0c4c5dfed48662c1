//! Identifiers that a request names more than once.
//!
//! Owns where each was named last. Must not judge a text: that is the rule's of its type.

use arrow::array::StringArray;
use xxhash_rust::xxh3::xxh3_64;

/// Texts of one column that are remembered at most: what somebody does comes in rows that lie close
/// to each other.
const TEXTS_MAX: usize = 4_096;

/// Usable texts of one identifier column of a request: of those that share a slot, the newest.
pub(super) struct Repeated {
    /// As many as a power of two.
    slots: Vec<Option<Named>>,
}

#[derive(Debug, Clone, Copy)]
struct Named {
    row: u32,
    /// Of the identifier among those of the request.
    position: u32,
}

impl Repeated {
    /// Nothing yet, of a request with so many rows.
    pub(crate) fn new(rows: usize) -> Self {
        let slots = rows.clamp(1, TEXTS_MAX).next_power_of_two();
        Self {
            slots: vec![None; slots],
        }
    }

    /// Position of the identifier that the same text of `column` has become; `None` where the text
    /// has to be judged.
    pub(crate) fn find(&self, column: &StringArray, text: &str) -> Option<usize> {
        let named = self.slots[self.slot_of(text)]?;
        let is_same = column.value(named.row as usize) == text;
        is_same.then_some(named.position as usize)
    }

    /// The text of a row has become the identifier at `position`.
    pub(crate) fn note(&mut self, text: &str, row: usize, position: usize) {
        let slot = self.slot_of(text);
        self.slots[slot] = Some(Named {
            row: row as u32,
            position: position as u32,
        });
    }

    fn slot_of(&self, text: &str) -> usize {
        xxh3_64(text.as_bytes()) as usize & (self.slots.len() - 1)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_text_is_found_where_it_was_named_last_and_no_other_in_its_place() {
        let texts = ["a", "b", "a", "c"];
        let column = StringArray::from(texts.to_vec());
        for rows in [1, 2, 4, 1_000_000] {
            let mut repeated = Repeated::new(rows);
            for (row, text) in texts.iter().enumerate() {
                let found = repeated.find(&column, text);
                assert!(found.is_none_or(|at| texts[at / 10] == *text), "{rows}");
                repeated.note(text, row, row * 10);
                assert_eq!(repeated.find(&column, text), Some(row * 10));
            }
            assert_eq!(repeated.find(&column, "d"), None);
        }
    }
}
