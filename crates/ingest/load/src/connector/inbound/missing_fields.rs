//! Notices when a sender stops sending a field that it always sent, as after a rename.

use std::collections::BTreeMap;

use tagma_cells::Members;
use tagma_core::{Message, message, schema::DELETED_COLUMN};

/// A field is expected after this many consecutive rows had it, so an optional one rarely is.
const EXPECTED_AFTER: u32 = 20;
const REPORTED_AFTER: u32 = 5;

/// For each column that has had a value, how the last rows filled it.
#[derive(Default)]
pub(super) struct MissingFields(BTreeMap<String, Streak>);

#[derive(Default)]
struct Streak {
    /// Consecutive rows with a value, before the `missing` ones.
    present: u32,
    missing: u32,
}

impl MissingFields {
    /// Counts a row: a JSON object that omits its nulls.
    pub(super) fn add(&mut self, row: &str) {
        let columns = Vec::from_iter(Members::of(row).map(|(key, _)| key.trim_matches('"')));
        if columns.contains(&DELETED_COLUMN) {
            return;
        }
        for &column in &columns {
            if !self.0.contains_key(column) {
                self.0.insert(column.to_owned(), Streak::default());
            }
        }
        for (column, streak) in &mut self.0 {
            if !columns.contains(&column.as_str()) {
                streak.missing = streak.missing.saturating_add(1);
            } else if std::mem::take(&mut streak.missing) > 0 {
                streak.present = 1;
            } else {
                streak.present = streak.present.saturating_add(1);
            }
        }
    }

    /// The warning about the expected columns that the last rows lack.
    pub(super) fn warning(&self) -> Option<Message> {
        let missing = self.0.iter().filter(|(_, streak)| {
            streak.present >= EXPECTED_AFTER && streak.missing >= REPORTED_AFTER
        });
        let columns = Vec::from_iter(missing.map(|(column, _)| column.as_str())).join(", ");
        if columns.is_empty() {
            return None;
        }
        Some(message!(
            "request_fields_missing",
            "the last requests have no value for {columns}, which is stored as null: if the \
             sender has renamed a field, correct its path in `columns`",
            columns
        ))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_renamed_field_is_reported_until_it_returns_and_an_optional_one_is_not() {
        let mut fields = MissingFields::default();
        let mut warning_after = |count: usize, row: &str| {
            for _ in 0..count {
                fields.add(row);
            }
            fields.warning().map(|warning| warning.text)
        };
        assert_eq!(
            warning_after(3, r#"{"id":1,"amount":2,"coupon":"A"}"#),
            None
        );
        assert_eq!(warning_after(50, r#"{"id":1,"amount":2}"#), None);
        assert_eq!(warning_after(50, r#"{"id":1,"_deleted":true}"#), None);
        let warning = warning_after(5, r#"{"id":1}"#).unwrap();
        assert!(warning.contains("no value for amount, which"), "{warning}");
        assert_eq!(warning_after(1, r#"{"id":1,"amount":2}"#), None);
    }
}
