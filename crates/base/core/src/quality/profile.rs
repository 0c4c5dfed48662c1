//! Per-column statistics of a file, as collected by the reader that loaded it.

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};

use super::{Reason, Share};
use crate::{
    limits::{PROFILE_COLUMNS_MAX, PROFILE_TOP_MAX, PROFILE_VALUE_CHARS_MAX},
    schema::{ColumnType, Name, TableSchema},
};

/// The statistics of a file. [`FileProfile::admitted`] limits their size.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct FileProfile {
    /// The number of rows that could be parsed. The column statistics cover only these.
    pub rows: u64,
    /// Rows that could not be read, by reason.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub refused: BTreeMap<Reason, u64>,
    /// The file's columns in its order.
    pub columns: Vec<ColumnProfile>,
    /// The number of further columns that are omitted from `columns`.
    #[serde(default)]
    pub columns_left_out: u32,
}

/// A column of a file.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct ColumnProfile {
    /// Its name.
    pub name: Name,
    /// Its type in the table.
    #[serde(rename = "type")]
    pub column_type: ColumnType,
    /// Whether it holds identifiers, in which case the profile contains none of its values.
    #[serde(default)]
    pub is_identifier: bool,
    /// Rows without a value.
    pub nulls: u64,
    /// Values that are invalid for the column's type. Their rows are not counted in the profile.
    #[serde(default)]
    pub refused: u64,
    /// Values that do not match the table's pattern for the column; `None` if there is no pattern.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub unlike: Option<u64>,
    /// The number of distinct values.
    pub distinct: u64,
    /// Whether `distinct` is exact. Otherwise it is an estimate, nearly always within 5 %.
    pub is_exact: bool,
    /// The minimum, as printed and truncated. Strings are compared by their bytes.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub min: Option<String>,
    /// The maximum, in the same form.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub max: Option<String>,
    /// The most frequent repeated values, with their row counts. Empty if `distinct` is an
    /// estimate.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub top: Vec<(String, u64)>,
}

impl FileProfile {
    /// Reduces the profile to what may be stored: at most 256 of `table`'s columns, with the
    /// table's types; values of at most 32 characters; three frequent values per column; and no
    /// values of identifier columns.
    #[must_use]
    pub fn admitted(mut self, table: &TableSchema) -> Self {
        let identifiers: BTreeSet<&Name> = table.identifiers.iter().map(|(_, c)| c).collect();
        let mut known = BTreeSet::new();
        self.columns.retain(|column| {
            let is_known =
                identifiers.contains(&column.name) || table.column(column.name.as_str()).is_some();
            is_known && known.insert(column.name.clone())
        });
        let too_many = self.columns.len().saturating_sub(PROFILE_COLUMNS_MAX);
        self.columns.truncate(PROFILE_COLUMNS_MAX);
        let left_out = u32::try_from(too_many).unwrap_or(u32::MAX);
        self.columns_left_out = self.columns_left_out.saturating_add(left_out);
        for column in &mut self.columns {
            let stored = table.column(column.name.as_str());
            column.column_type = stored.map_or(ColumnType::Text, |stored| stored.column_type);
            column.unlike = column
                .unlike
                .filter(|_| table.pattern(column.name.as_str()).is_some());
            column.bound();
            if identifiers.contains(&column.name) || column.is_identifier {
                column.forget_values();
            }
        }
        self
    }

    /// Removes the values that could identify or describe one person. Counts stay, and so do the
    /// ranges of dates, times and short numbers, which the drift rules need.
    pub fn clear_personal_values(&mut self) {
        for column in &mut self.columns {
            let mut bounds = column.min.iter().chain(&column.max);
            let keeps_range = match column.column_type {
                ColumnType::Bool => continue,
                ColumnType::Date | ColumnType::Timestamp => true,
                ColumnType::Text => false,
                _ => bounds.all(|bound| is_short_number(bound)),
            };
            column.top.clear();
            if !keeps_range {
                (column.min, column.max) = (None, None);
            }
        }
    }

    /// Removes the values of all but boolean columns, and keeps the counts. The latest value of a
    /// date or timestamp column also stays, as it shows when a later file is an older export,
    /// unless it is before the printed instant `cutoff`.
    pub fn clear_values(&mut self, cutoff: &str) {
        self.clear_personal_values();
        for column in &mut self.columns {
            let is_time = column.is_time();
            column.min = None;
            column.max.take_if(|max| !is_time || max.as_str() < cutoff);
        }
    }

    /// Whether [`Self::clear_values`] has removed the earliest date or time of a column.
    pub fn has_cleared_dates(&self) -> bool {
        let mut times = self.columns.iter().filter(|column| column.is_time());
        times.any(|column| !column.is_identifier && column.distinct > 0 && column.min.is_none())
    }

    /// The column of that name.
    pub fn column(&self, name: &str) -> Option<&ColumnProfile> {
        self.columns.iter().find(|c| c.name.as_str() == name)
    }

    /// The share of rows without a value in a column.
    pub fn nulls(&self, column: &ColumnProfile) -> Share {
        Share::new(column.nulls, self.rows)
    }
}

impl ColumnProfile {
    /// The profile of a column before any value is seen.
    pub fn empty(name: Name, column_type: ColumnType) -> Self {
        Self {
            name,
            column_type,
            is_identifier: false,
            nulls: 0,
            refused: 0,
            unlike: None,
            distinct: 0,
            is_exact: true,
            min: None,
            max: None,
            top: Vec::new(),
        }
    }

    /// Marks the column as an identifier column, and removes all its values.
    pub fn forget_values(&mut self) {
        self.is_identifier = true;
        (self.min, self.max) = (None, None);
        self.top.clear();
    }

    fn is_time(&self) -> bool {
        matches!(self.column_type, ColumnType::Date | ColumnType::Timestamp)
    }

    fn bound(&mut self) {
        self.top.truncate(PROFILE_TOP_MAX);
        let values = self.min.iter_mut().chain(&mut self.max);
        let values = values.chain(self.top.iter_mut().map(|(value, _)| value));
        values.for_each(|value| *value = profile_text(value));
    }
}

/// Whether a number is too short to be a phone number, a card number or a coordinate.
fn is_short_number(text: &str) -> bool {
    let (whole, fraction) = text.split_once('.').unwrap_or((text, ""));
    whole.trim_start_matches('-').len() <= 6 && fraction.trim_end_matches('0').len() <= 2
}

/// Truncates a string to the profile's limit, ending it with `…` if it was longer.
pub fn profile_text(text: &str) -> String {
    match text.char_indices().nth(PROFILE_VALUE_CHARS_MAX) {
        None => text.to_owned(),
        Some(_) => {
            let kept = text.chars().take(PROFILE_VALUE_CHARS_MAX - 1);
            kept.chain(['…']).collect()
        }
    }
}
