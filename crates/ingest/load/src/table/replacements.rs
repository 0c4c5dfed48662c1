//! Whether a row with the key of an earlier row is a newer version of it, or another record.

use tagma_client::thousands;
use tagma_core::{
    Message, message,
    schema::{ColumnType, Name, TableSchema},
};

use super::{next_file::names_a_store, row_key::names_a_version};

/// The columns that tell two records with one key apart, besides their customers.
#[derive(Debug, Clone)]
pub struct RecordColumns {
    /// The table's time, unless it changes with the row, as `updated_at` does.
    pub time: Vec<Name>,
    /// Those that name a store.
    pub stores: Vec<Name>,
    /// Those with numbers.
    pub amounts: Vec<Name>,
}

impl RecordColumns {
    /// Those of a table.
    pub fn of(table: &TableSchema) -> Self {
        use ColumnType::{Decimal, Float, Int};
        let time = table.time.iter().filter(|name| !names_a_version(name));
        let mut found = Self {
            time: time.cloned().collect(),
            stores: Vec::new(),
            amounts: Vec::new(),
        };
        for column in &table.columns {
            let is_code = matches!(column.column_type, ColumnType::Text | Int);
            if is_code && names_a_store(&column.name) {
                found.stores.push(column.name.clone());
            } else if matches!(column.column_type, Int | Decimal { .. } | Float) {
                found.amounts.push(column.name.clone());
            }
        }
        found
    }

    /// All of them.
    pub fn all(&self) -> impl Iterator<Item = &Name> {
        self.time.iter().chain(&self.stores).chain(&self.amounts)
    }
}

/// What differs between two rows with one key. A missing value differs from nothing.
#[derive(Debug, Clone, Copy)]
pub struct RecordDifference {
    /// `None` if one of the customers is unknown.
    pub customer: Option<bool>,
    /// See [`RecordColumns::time`].
    pub time: bool,
    /// See [`RecordColumns::stores`].
    pub store: bool,
    /// See [`RecordColumns::amounts`].
    pub amount: bool,
}

/// The rows of a file that replace an earlier row.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct Replacements {
    /// Their number.
    pub replacing: u64,
    /// Those with another time.
    pub retimed: u64,
    /// Those that differ in more than a correction does.
    pub separate: u64,
}

impl Replacements {
    /// Counts one row.
    pub fn add(&mut self, other: RecordDifference) {
        let is_separate = match other.customer {
            Some(false) => other.time && other.store,
            Some(true) => other.time || other.store || other.amount,
            None => other.time || other.store,
        };
        self.replacing += 1;
        self.retimed += u64::from(other.time);
        self.separate += u64::from(is_separate);
    }

    /// One separate row if they would hold a file of `compared` rows, and otherwise none.
    #[must_use]
    pub fn without_counts(self, compared: u64) -> Self {
        let held = u64::from(self.conflict(compared).is_some());
        Self {
            replacing: held,
            retimed: 0,
            separate: held,
        }
    }

    /// Why they would hide rows, among `compared` rows. A customer's few changed times are
    /// corrections or new appointments.
    pub(crate) fn conflict(&self, compared: u64) -> Option<Message> {
        if 2 * self.retimed > self.replacing && 10 * self.retimed > compared {
            return Some(message!(
                "key_has_other_time",
                "at least {rows} of its rows would replace an earlier row with another time",
                rows = thousands(self.retimed)
            ));
        }
        (self.separate > 0).then(|| {
            message!(
                "key_has_other_record",
                "at least {rows} of its rows would replace an earlier row of another customer, \
                 store or time",
                rows = thousands(self.separate)
            )
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn without_counts_only_the_hold_remains() {
        let found = |replacing, retimed, separate| Replacements {
            replacing,
            retimed,
            separate,
        };
        assert_eq!(found(40, 3, 0).without_counts(100), found(0, 0, 0));
        assert_eq!(found(40, 30, 0).without_counts(100), found(1, 0, 1));
        assert_eq!(found(40, 3, 7).without_counts(100), found(1, 0, 1));
        assert!(found(1, 0, 1).conflict(100).is_some());
    }
}
