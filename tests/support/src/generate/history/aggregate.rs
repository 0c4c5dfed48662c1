//! The aggregates that tags compute from a person's rows, each as SQL and in plain Rust.

use std::collections::BTreeSet;

use tagma_core::{AsOf, Value};

use super::rows::Row;

/// How a column's values are aggregated per person.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Aggregate {
    /// The current value of a column of an attributes table.
    Latest,
    /// The maximum.
    Max,
    /// The minimum.
    Min,
    /// The maximum over the rows from this many hours before the run onwards.
    MaxSince(u32),
    /// The sum.
    Sum,
    /// The number of non-null values; 0 for a person whose rows have only nulls.
    Count,
    /// Whether any value is true.
    Any,
    /// The set of all values. Its SQL returns one row per value.
    All,
    /// The value of the earliest row, even if it is null.
    First,
    /// The value of the latest row, even if it is null.
    Last,
}

/// Microseconds of an hour.
const HOUR: i64 = 3_600_000_000;

impl Aggregate {
    /// The SQL of a tag that applies this aggregate to `column` of `table`.
    pub(super) fn sql(self, table: &str, column: &str) -> String {
        let value = match self {
            Self::Latest | Self::All => {
                return format!("SELECT oneid, {column} AS value FROM {table}");
            }
            Self::Max | Self::MaxSince(_) => format!("max({column})"),
            Self::Min => format!("min({column})"),
            Self::Sum => format!("sum({column})"),
            Self::Count => format!("count({column})"),
            Self::Any => format!("bool_or({column})"),
            Self::First => format!("first_value({column} ORDER BY at)"),
            Self::Last => format!("last_value({column} ORDER BY at)"),
        };
        let rows = match self {
            Self::MaxSince(hours) => format!(" WHERE at >= now() - INTERVAL '{hours} hours'"),
            _ => String::new(),
        };
        format!("SELECT oneid, {value} AS value FROM {table}{rows} GROUP BY oneid")
    }

    /// The value of a person whose rows, in order of arrival, are `rows`; NULL where there is none.
    pub(super) fn value(self, rows: &[&Row], column: usize, as_of: AsOf) -> Value {
        let there = |row: &&&Row| !row.values[column].is_null();
        let values = || {
            let there = rows.iter().filter(there);
            there.map(|row| row.values[column].clone())
        };
        let found = match self {
            // Among rows with the same time, the last to arrive wins.
            Self::Latest => rows.iter().filter(there).max_by_key(|row| row.at),
            Self::Max => return values().max().unwrap_or(Value::Null),
            Self::Min => return values().min().unwrap_or(Value::Null),
            Self::MaxSince(hours) => {
                let start = as_of.0 - i64::from(hours) * HOUR;
                let recent = rows.iter().filter(there).filter(|row| row.at >= start);
                recent.max_by_key(|row| row.values[column].clone())
            }
            Self::Sum => return values().reduce(|a, b| plus(&a, &b)).unwrap_or(Value::Null),
            Self::Count if rows.is_empty() => None,
            Self::Count => return Value::Int(values().count() as i128),
            Self::Any => return values().max().unwrap_or(Value::Null),
            Self::All => return set_of(values()),
            // Rows with the same time are ordered by arrival.
            Self::First => rows.iter().min_by_key(|row| row.at),
            Self::Last => rows.iter().max_by_key(|row| row.at),
        };
        found.map_or(Value::Null, |row| row.values[column].clone())
    }
}

/// The strings as a set value; NULL if there are none.
fn set_of(texts: impl Iterator<Item = Value>) -> Value {
    let texts = texts.filter_map(|value| match value {
        Value::Text(text) => Some(text),
        _ => None,
    });
    let texts: BTreeSet<String> = texts.collect();
    match texts.is_empty() {
        true => Value::Null,
        false => Value::Set(texts.into_iter().collect()),
    }
}

/// The sum of two numbers of one type.
fn plus(a: &Value, b: &Value) -> Value {
    match (a, b) {
        (Value::Int(a), Value::Int(b)) => Value::Int(a + b),
        (Value::Decimal { unscaled: a, scale }, Value::Decimal { unscaled: b, .. }) => {
            Value::Decimal {
                unscaled: a + b,
                scale: *scale,
            }
        }
        _ => Value::Null,
    }
}
