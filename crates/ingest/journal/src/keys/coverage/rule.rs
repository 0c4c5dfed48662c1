//! `CoverRule`: which stored rows the files of a table replace, and the bounds of those rows.

use tagma_core::{
    ErrorKind, Value,
    row_changes::ColumnBounds,
    schema::{ColumnType, Name, TableSchema},
    time::{TimeError, Zone, local_date, local_midnight},
};

use super::super::row_keys::Cell;
use crate::{Error, Result};

/// Which stored rows a file replaces, besides those with its keys.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum CoverRule {
    /// Those of its days, for each of its values in the table's `range_scope`.
    Dates,
    /// Those of its orders.
    Orders {
        /// The columns that identify an order.
        columns: Vec<Name>,
        /// Whether the rows have IDs, so that a file may as well have only the changed ones.
        is_optional: bool,
    },
}

impl CoverRule {
    /// Whether loading a file without replacing rows would count changed rows twice.
    pub fn is_required(&self) -> bool {
        !matches!(
            self,
            Self::Orders {
                is_optional: true,
                ..
            }
        )
    }

    /// The columns of `table` that it reads.
    pub fn columns(&self, table: &TableSchema) -> Vec<Name> {
        match self {
            Self::Dates => table
                .time
                .iter()
                .chain(table.range_scope())
                .cloned()
                .collect(),
            Self::Orders { columns, .. } => columns.clone(),
        }
    }
}

/// The days of a table's time column.
#[derive(Debug, Clone)]
pub(super) struct Calendar {
    pub(super) time: Name,
    pub(super) has_only_dates: bool,
    zone: Zone,
}

impl Calendar {
    /// `None` for a table without a time of its own.
    pub(super) fn of(table: &TableSchema, zone: Zone) -> Option<Self> {
        Some(Self {
            time: table.time.clone().filter(|_| table.parent.is_none())?,
            has_only_dates: table.time_type() == Some(ColumnType::Date),
            zone,
        })
    }

    /// The day of a value of the time column.
    pub(super) fn day(&self, time: i64) -> Result<i32> {
        match i32::try_from(time) {
            Ok(day) if self.has_only_dates => Ok(day),
            _ => self.day_of_instant(time),
        }
    }

    pub(super) fn day_of_instant(&self, micros: i64) -> Result<i32> {
        local_date(micros, self.zone).map_err(invalid)
    }

    /// The first value of the time column on a day.
    pub(super) fn start(&self, day: i32) -> Result<i64> {
        if self.has_only_dates {
            return Ok(day.into());
        }
        local_midnight(day, self.zone).map_err(invalid)
    }
}

fn invalid(error: TimeError) -> Error {
    Error::wrap(ErrorKind::Invalid, &error)
}

/// The lowest and the highest of some values of a column, by which shards skip other rows.
#[derive(Debug, Clone)]
pub(super) struct ValueRange {
    pub(super) column: Name,
    numbers: Option<(i128, i128)>,
    texts: Option<(String, String)>,
}

impl ValueRange {
    /// For the time column if `columns` has it, because sections are divided by time. Otherwise
    /// for the first of them: recent orders usually have similar numbers.
    pub(super) fn new(table: &TableSchema, columns: &[Name]) -> Self {
        let time = table.time.as_ref().filter(|time| columns.contains(time));
        Self {
            column: time.unwrap_or(&columns[0]).clone(),
            numbers: None,
            texts: None,
        }
    }

    pub(super) fn add(&mut self, value: Cell<'_>) {
        match value {
            Cell::Null => {}
            Cell::Number(number) => {
                let (min, max) = self.numbers.unwrap_or((number, number));
                self.numbers = Some((min.min(number), max.max(number)));
            }
            Cell::Text(text) => {
                let (min, max) = self
                    .texts
                    .get_or_insert_with(|| (text.to_owned(), text.to_owned()));
                if text < min.as_str() {
                    text.clone_into(min);
                } else if text > max.as_str() {
                    text.clone_into(max);
                }
            }
        }
    }

    /// `None` without a value, or if a scan cannot have bounds of the column's type.
    pub(super) fn bounds(&self, table: &TableSchema) -> Option<ColumnBounds> {
        let column_type = table.column(self.column.as_str())?.column_type;
        let value = |number: i128| match column_type {
            ColumnType::Int => Some(Value::Int(number)),
            ColumnType::Date => i32::try_from(number).ok().map(Value::Date),
            ColumnType::Timestamp => i64::try_from(number).ok().map(Value::Timestamp),
            _ => None,
        };
        let (min, max) = match self.texts.clone() {
            Some((min, max)) => (Value::Text(min), Value::Text(max)),
            None => (value(self.numbers?.0)?, value(self.numbers?.1)?),
        };
        let column = self.column.clone();
        Some(ColumnBounds { column, min, max })
    }
}
