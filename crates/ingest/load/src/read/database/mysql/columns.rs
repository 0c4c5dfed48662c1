//! MySQL's column types: their Tagma types, and their values as CSV fields.

use std::io::{self, Write};

use mysql_async::{
    Column, Value,
    consts::{ColumnFlags, ColumnType as Wire},
};
use tagma_core::schema::ColumnType;

use crate::read::database::{NULL, export::PRECISION_MAX};

const BINARY_CHARSET: u16 = 63;

/// The maximum scale of a decimal that is wider than Tagma's, such as `DECIMAL(65,30)`.
const WIDE_SCALE_MAX: u8 = 18;

/// How a column's values are represented, where its Tagma type does not say.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Representation {
    Plain,
    /// `TIMESTAMP`, which the server would show in the session's time zone.
    Instant,
    Bits,
    Binary,
    /// `ENUM` and `SET`, which sort by number but compare as text.
    Enumerated,
}

/// A column of a query's result.
pub(super) struct ResultColumn {
    pub(super) name: String,
    pub(super) column_type: ColumnType,
    pub(super) representation: Representation,
}

impl ResultColumn {
    pub(super) fn new(column: &Column) -> Self {
        use ColumnType::{Bool, Date, Float, Int, Text, Timestamp};
        use Representation::{Binary, Bits, Enumerated, Instant, Plain};
        let has = |flags: ColumnFlags| column.flags().intersects(flags);
        let unsigned_64 = ColumnType::Decimal {
            precision: 20,
            scale: 0,
        };
        let (column_type, representation) = match column.column_type() {
            Wire::MYSQL_TYPE_LONGLONG if has(ColumnFlags::UNSIGNED_FLAG) => (unsigned_64, Plain),
            // Including `TINYINT(1)`, which often holds status codes.
            Wire::MYSQL_TYPE_TINY
            | Wire::MYSQL_TYPE_SHORT
            | Wire::MYSQL_TYPE_INT24
            | Wire::MYSQL_TYPE_LONG
            | Wire::MYSQL_TYPE_LONGLONG
            | Wire::MYSQL_TYPE_YEAR => (Int, Plain),
            Wire::MYSQL_TYPE_FLOAT | Wire::MYSQL_TYPE_DOUBLE => (Float, Plain),
            Wire::MYSQL_TYPE_DECIMAL | Wire::MYSQL_TYPE_NEWDECIMAL => (decimal(column), Plain),
            Wire::MYSQL_TYPE_DATE => (Date, Plain),
            Wire::MYSQL_TYPE_DATETIME => (Timestamp, Plain),
            Wire::MYSQL_TYPE_TIMESTAMP => (Timestamp, Instant),
            Wire::MYSQL_TYPE_BIT => match column.column_length() {
                1 => (Bool, Bits),
                64 => (unsigned_64, Bits),
                _ => (Int, Bits),
            },
            Wire::MYSQL_TYPE_JSON => (Text, Plain),
            _ if column.character_set() == BINARY_CHARSET => (Text, Binary),
            _ if has(ColumnFlags::ENUM_FLAG | ColumnFlags::SET_FLAG) => (Text, Enumerated),
            _ => (Text, Plain),
        };
        Self {
            name: column.name_str().into_owned(),
            column_type,
            representation,
        }
    }

    /// The column of the derived table `q`.
    pub(super) fn reference(&self) -> String {
        format!("q.`{}`", self.name.replace('`', "``"))
    }

    /// The expression that returns its values.
    pub(super) fn selected(&self) -> String {
        self.conversion().unwrap_or_else(|| self.reference())
    }

    /// The expression that is selected in its place, if it needs one.
    pub(super) fn conversion(&self) -> Option<String> {
        let column = self.reference();
        match self.representation {
            // Of a table's column, this is the stored value, even in the hour that clocks repeat.
            Representation::Instant => Some(format!(
                "TIMESTAMP'1970-01-01 00:00:00' \
                 + INTERVAL NULLIF(UNIX_TIMESTAMP({column}), 0) SECOND"
            )),
            // The encoding of bits on the wire depends on the query plan.
            Representation::Bits => Some(format!("CAST({column} AS UNSIGNED)")),
            _ => None,
        }
    }

    /// Appends a value of the binary protocol, which has all digits of a float.
    pub(super) fn write(&self, value: &Value, row: &mut Vec<u8>) -> io::Result<()> {
        let is_bool = self.column_type == ColumnType::Bool;
        match value {
            Value::NULL | Value::Date(0, 0, 0, ..) => row.write_all(NULL.as_bytes()),
            Value::Int(0) | Value::UInt(0) if is_bool => row.write_all(b"false"),
            Value::Int(_) | Value::UInt(_) if is_bool => row.write_all(b"true"),
            Value::Int(number) => write!(row, "{number}"),
            Value::UInt(number) => write!(row, "{number}"),
            Value::Float(number) => write!(row, "{number}"),
            Value::Double(number) => write!(row, "{number}"),
            Value::Date(year, month, day, hour, minute, second, micros) => {
                write!(row, "{year:04}-{month:02}-{day:02}")?;
                if self.column_type != ColumnType::Date {
                    write!(row, " {hour:02}:{minute:02}:{second:02}")?;
                    write_fraction(*micros, row)?;
                }
                if self.representation == Representation::Instant {
                    row.extend_from_slice(b"+00");
                }
                Ok(())
            }
            Value::Time(is_negative, days, hour, minute, second, micros) => {
                let sign = if *is_negative { "-" } else { "" };
                let hours = u64::from(*days) * 24 + u64::from(*hour);
                write!(row, "{sign}{hours:02}:{minute:02}:{second:02}")?;
                write_fraction(*micros, row)
            }
            Value::Bytes(bytes) if self.representation == Representation::Binary => {
                write!(row, "\\x{}", hex::encode(bytes))
            }
            Value::Bytes(digits) if self.is_exact_number() && digits.contains(&b'.') => {
                let digits = String::from_utf8_lossy(digits);
                write!(
                    row,
                    "{}",
                    digits.trim_end_matches('0').trim_end_matches('.')
                )
            }
            Value::Bytes(text) => {
                write_text(text, row);
                Ok(())
            }
        }
    }

    pub(super) fn is_exact_number(&self) -> bool {
        matches!(
            self.column_type,
            ColumnType::Int | ColumnType::Decimal { .. }
        )
    }
}

fn decimal(column: &Column) -> ColumnType {
    let scale = column.decimals();
    let is_signed = !column.flags().contains(ColumnFlags::UNSIGNED_FLAG);
    // The length counts the sign and the decimal point.
    let marks = u32::from(is_signed) + u32::from(scale > 0);
    let (precision, scale) = match u8::try_from(column.column_length().saturating_sub(marks)) {
        Ok(precision @ 1..=PRECISION_MAX) if scale <= precision => (precision, scale),
        _ => (PRECISION_MAX, scale.min(WIDE_SCALE_MAX)),
    };
    ColumnType::Decimal { precision, scale }
}

fn write_fraction(micros: u32, row: &mut Vec<u8>) -> io::Result<()> {
    if micros == 0 {
        return Ok(());
    }
    write!(row, ".{micros:06}")
}

/// Appends a CSV field. A blank one is quoted, so that a row of one column is not a blank line.
pub(super) fn write_text(text: &[u8], row: &mut Vec<u8>) {
    if !text.trim_ascii().is_empty() && !text.iter().any(|byte| b",\"\r\n".contains(byte)) {
        row.extend_from_slice(text);
        return;
    }
    row.push(b'"');
    for byte in text {
        if *byte == b'"' {
            row.push(b'"');
        }
        row.push(*byte);
    }
    row.push(b'"');
}
