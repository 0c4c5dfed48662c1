//! The oracle's tables: raw rows in order of arrival, combined only when they are read.

use std::collections::BTreeMap;

use tagma_core::{
    LogIndex, OneId, Value,
    schema::{Name, TableKind, TagKind},
};

/// A table with every row that was ever loaded into it.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Table {
    /// How its rows combine.
    pub kind: TableKind,
    /// The columns, in the order of the rows' values. The kind `Category` stands for a text column.
    pub columns: Vec<(Name, TagKind)>,
    /// The name of its time column, if it declares one.
    pub time: Option<Name>,
    /// The name of its event column, if it declares one.
    pub event: Option<Name>,
    /// Columns of the key, where the kind has one.
    pub key: Vec<Name>,
    /// The column whose greatest value makes a row the newest of its key.
    pub version: Option<Name>,
    /// All rows, in order of arrival.
    pub rows: Vec<TableRow>,
}

/// A loaded row, with the log indexes at which it is visible.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct TableRow {
    /// The person it was loaded for, before any merge; `None` in a reference table.
    pub person: Option<OneId>,
    /// The index at which it was loaded.
    pub index: LogIndex,
    /// The index at which its load was undone, if any.
    pub until: Option<LogIndex>,
    /// A value per column.
    pub values: Vec<Value>,
}

impl TableRow {
    /// Whether it is visible at `index`.
    pub fn is_there_at(&self, index: LogIndex) -> bool {
        self.index <= index && self.until.is_none_or(|until| index < until)
    }
}

impl Table {
    /// The index of a column.
    pub fn place(&self, name: &Name) -> Option<usize> {
        self.columns.iter().position(|(own, _)| own == name)
    }

    /// A copy of the table in which each person has the OneID that `names` maps them to.
    pub(super) fn renamed(&self, names: &BTreeMap<OneId, OneId>) -> Self {
        let rename = |row: &TableRow| TableRow {
            person: row.person.map(|person| names[&person]),
            ..row.clone()
        };
        Self {
            rows: self.rows.iter().map(rename).collect(),
            ..self.clone()
        }
    }

    /// The effective rows among those of one person or of a reference table: the newest per key, if
    /// there is a key. They are ordered by time, then arrival; rows without a time come last.
    pub(super) fn counting<'r>(&self, rows: Vec<&'r [Value]>) -> Vec<&'r [Value]> {
        let mut rows = match self.kind.has_key() {
            true => self.newest(&rows),
            false => rows,
        };
        if let Some(time) = self.time.as_ref().and_then(|time| self.place(time)) {
            // The sort is stable, so rows with the same time stay in order of arrival.
            rows.sort_by_key(|row| (row[time].is_null(), row[time].clone()));
        }
        rows
    }

    /// For each key, the row with the highest version; on a tie, the last to arrive.
    fn newest<'r>(&self, rows: &[&'r [Value]]) -> Vec<&'r [Value]> {
        let key: Vec<usize> = self
            .key
            .iter()
            .filter_map(|name| self.place(name))
            .collect();
        let version = self.version.as_ref().and_then(|name| self.place(name));
        let rank = |place: usize| (version.map(|version| rows[place][version].clone()), place);
        let is_newest = |place: &usize| {
            let same = |other: &usize| key.iter().all(|k| rows[*other][*k] == rows[*place][*k]);
            let others = (0..rows.len()).filter(same);
            others.max_by_key(|other| rank(*other)) == Some(*place)
        };
        let newest = (0..rows.len()).filter(is_newest);
        newest.map(|place| rows[place]).collect()
    }

    /// Combines a person's rows in an attributes table into one, with each column's latest non-null
    /// value.
    pub(super) fn latest(&self, rows: &[&[Value]]) -> Option<Vec<Value>> {
        let time = self.time.as_ref().and_then(|time| self.place(time));
        let mut ordered = rows.to_vec();
        // A row without a time is the oldest: null is the smallest value.
        ordered.sort_by_key(|row| time.map(|time| row[time].clone()));
        let latest = |column: usize| {
            let values = ordered.iter().rev().map(|row| &row[column]);
            let mut known = values.filter(|value| !value.is_null());
            known.next().cloned().unwrap_or(Value::Null)
        };
        (!rows.is_empty()).then(|| (0..self.columns.len()).map(latest).collect())
    }
}
