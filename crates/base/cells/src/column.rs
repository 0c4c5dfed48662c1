//! One text cell becomes one typed value, or a reason why not.

use std::{borrow::Cow, sync::Arc};

use arrow::array::{
    ArrayBuilder, ArrayRef, BooleanBuilder, Date32Builder, Decimal128Builder, Float64Builder,
    Int64Builder, StringBuilder, TimestampMicrosecondBuilder,
};
use tagma_core::{
    Diagnostic, Message, message,
    number::{Decimal, power_of_ten},
    schema::{ColumnType, Name, TableSchema},
    time::{self, MICROS_PER_DAY, TimeError, TimestampText, Zone},
};

use super::{
    NumericTime, Spelling,
    exact_number::{at_scale, exact_integer, exact_number},
    identifier, is_null_marker,
};

/// How the cells of a column are read.
#[derive(Debug, Clone, Copy)]
pub struct CellRules {
    /// The type of the column.
    pub column_type: ColumnType,
    /// Zone of timestamps without offset.
    pub zone: Zone,
    /// Whether `YYYYMMDD` and [other numbers](NumericTime) are times: in the declared time column.
    pub has_compact_dates: bool,
    /// Whether texts are identifiers of people.
    pub is_identifier: bool,
    /// How numbers and dates are written.
    pub spelling: Spelling,
}

/// A column being filled.
pub struct ColumnBuilder {
    rules: CellRules,
    values: Values,
    null_markers: u64,
}

enum Values {
    Bool(BooleanBuilder),
    Int(Int64Builder),
    Float(Float64Builder),
    Decimal(Decimal128Builder),
    Text(StringBuilder),
    Date(Date32Builder),
    Timestamp(TimestampMicrosecondBuilder),
}

/// Runs the same call on whichever builder it is.
macro_rules! each {
    ($values:expr, $builder:ident => $call:expr) => {
        match $values {
            Values::Bool($builder) => $call,
            Values::Int($builder) => $call,
            Values::Float($builder) => $call,
            Values::Decimal($builder) => $call,
            Values::Text($builder) => $call,
            Values::Date($builder) => $call,
            Values::Timestamp($builder) => $call,
        }
    };
}

impl ColumnBuilder {
    /// A column without values.
    pub fn new(rules: CellRules) -> Self {
        let data_type = crate::column_data_type(rules.column_type);
        let values = match rules.column_type {
            ColumnType::Bool => Values::Bool(BooleanBuilder::new()),
            ColumnType::Int => Values::Int(Int64Builder::new()),
            ColumnType::Float => Values::Float(Float64Builder::new()),
            ColumnType::Decimal { .. } => {
                Values::Decimal(Decimal128Builder::new().with_data_type(data_type))
            }
            ColumnType::Text => Values::Text(StringBuilder::new()),
            ColumnType::Date => Values::Date(Date32Builder::new()),
            ColumnType::Timestamp => {
                Values::Timestamp(TimestampMicrosecondBuilder::new().with_data_type(data_type))
            }
        };
        Self {
            rules,
            values,
            null_markers: 0,
        }
    }

    /// The rules that it reads cells by.
    pub fn rules(&self) -> CellRules {
        self.rules
    }

    /// Appends no value.
    pub fn append_null(&mut self) {
        each!(&mut self.values, builder => builder.append_null());
    }

    /// Appends the value of `text`; null where it has none of the column's type.
    ///
    /// # Errors
    /// Why it has none, for people.
    pub fn append(&mut self, text: &str) -> Result<(), Message> {
        let appended = self.try_append(text);
        if appended.is_err() {
            self.append_null();
            if self.rules.spelling.null_markers && is_null_marker(text.trim()) {
                self.null_markers += 1;
                return Ok(());
            }
        }
        appended.map_err(|what| {
            let start: String = text.chars().take(64).collect();
            message!(
                "bad_value",
                "`{value}` is {problem}",
                value = start,
                problem = what
            )
        })
    }

    /// The number of null markers that were read as null since the last call.
    pub fn take_null_markers(&mut self) -> u64 {
        std::mem::take(&mut self.null_markers)
    }

    fn try_append(&mut self, text: &str) -> Result<(), Message> {
        let rules = self.rules;
        match &mut self.values {
            Values::Text(builder) if rules.is_identifier => {
                builder.append_value(identifier(text).map_err(lost_digits)?);
            }
            Values::Text(builder) => builder.append_value(text),
            Values::Bool(builder) => builder.append_value(parse_bool(text.trim())?),
            Values::Int(builder) => {
                let number = rules.spelling.number(text.trim());
                let knows_point =
                    rules.spelling.decimal_comma || rules.spelling.thousands.is_some();
                let value = number.and_then(|number| exact_integer(&number, knows_point));
                builder.append_value(
                    value.ok_or_else(|| message!("not_an_integer", "not a 64-bit integer"))?,
                );
            }
            Values::Float(builder) => {
                builder.append_value(parse_float(&rules.number(text.trim())?)?);
            }
            Values::Decimal(builder) => {
                let value = parse_decimal(&rules.number(text.trim())?, rules.column_type)?;
                builder.append_value(value);
            }
            Values::Date(builder) => builder.append_value(rules.parse_date(text.trim())?),
            Values::Timestamp(builder) => {
                builder.append_value(rules.parse_timestamp(text.trim())?);
            }
        }
        Ok(())
    }

    /// The values so far, leaving the builder empty; of texts, as many are expected again.
    pub fn finish(&mut self) -> ArrayRef {
        if let Values::Text(builder) = &mut self.values {
            let next = StringBuilder::with_capacity(builder.len(), builder.values_slice().len());
            return Arc::new(std::mem::replace(builder, next).finish());
        }
        each!(&mut self.values, builder => Arc::new(builder.finish()))
    }
}

impl CellRules {
    /// The rules for a column that is neither a time nor an identifier, in the default spelling.
    pub fn new(column_type: ColumnType, zone: Zone) -> Self {
        Self {
            column_type,
            zone,
            has_compact_dates: false,
            is_identifier: false,
            spelling: Spelling::default(),
        }
    }

    /// The rules for the column `name` of `table`, in the default spelling.
    pub fn of_table(table: &TableSchema, name: &str, column_type: ColumnType, zone: Zone) -> Self {
        let is_column = |column: &Name| column.as_str() == name;
        Self {
            has_compact_dates: table.time.as_ref().is_some_and(is_column),
            is_identifier: table
                .identifiers
                .iter()
                .any(|(_, column)| is_column(column)),
            ..Self::new(column_type, zone)
        }
    }

    fn number(self, text: &str) -> Result<Cow<'_, str>, Message> {
        let number = self.spelling.number(text);
        number.ok_or_else(|| match self.spelling.thousands {
            _ if self.spelling.formatted => {
                message!(
                    "other_number_format",
                    "not written like the other numbers of its column"
                )
            }
            None => message!(
                "decimal_comma_expected",
                "written with a decimal point, but a decimal comma is expected"
            ),
            Some(mark) => message!(
                "wrong_thousands",
                "not a number with `{mark}` as the thousands separator",
                mark
            ),
        })
    }

    fn has_numeric_times(&self) -> bool {
        self.has_compact_dates || self.spelling.numeric_times
    }

    /// A time that is not in ISO 8601.
    fn other_time(&self, text: &str) -> Option<TimestampText> {
        let number = NumericTime::parse(text, self.spelling.compact_hours);
        match number.filter(|_| self.has_numeric_times()) {
            Some(_) if self.has_compact_dates && self.is_doubtful(text) => None,
            Some(number) => Some(number.time),
            None => time::parse_timestamp(&self.iso_time(text)?).ok(),
        }
    }

    /// Whether a number in the time column more likely means something else: days since 1970,
    /// `YYYYMMDDhh` (as Unix time, 2033 to 2036), or a phone number.
    fn is_doubtful(&self, text: &str) -> bool {
        let whole = text.split('.').next().unwrap_or(text);
        match whole.len() {
            _ if self.spelling.text_times => true,
            5 => whole < "25569",
            10 if self.spelling.compact_hours => false,
            10 => whole >= "4102444800" || NumericTime::parse(text, true).is_some(),
            _ => false,
        }
    }

    fn iso_time(&self, text: &str) -> Option<String> {
        match self.has_compact_dates {
            true => self.spelling.event_time(text),
            false => self.spelling.time(text),
        }
    }

    /// `text` in the notation that needs no flags, so that a stored row means the same when it is
    /// read again. `None` is null.
    pub fn standard_text(self, text: &str) -> Option<Cow<'_, str>> {
        let (spelling, trimmed) = (self.spelling, text.trim());
        let is_formatted =
            spelling.formatted || spelling.decimal_comma || spelling.thousands.is_some();
        let standard = match self.column_type {
            ColumnType::Text => None,
            _ if spelling.null_markers && is_null_marker(trimmed) => return None,
            ColumnType::Bool => None,
            ColumnType::Date | ColumnType::Timestamp => {
                let is_ordered = spelling.date_order.is_some() || spelling.short_years.is_some();
                self.iso_time(trimmed)
                    .filter(|_| is_ordered)
                    .map(Cow::Owned)
            }
            _ => spelling.number(trimmed).filter(|_| is_formatted),
        };
        Some(standard.unwrap_or(Cow::Borrowed(text)))
    }

    fn parse_date(&self, text: &str) -> Result<i32, Message> {
        let compact = parse_compact_date(text).filter(|_| self.has_numeric_times());
        let days = compact.or_else(|| time::parse_date(text).ok());
        let days = days.or_else(|| self.day_of(text));
        days.ok_or_else(|| message!("not_a_date", "not a date: expected YYYY-MM-DD"))
    }

    /// The day of a date that is written otherwise, or as its midnight.
    fn day_of(&self, text: &str) -> Option<i32> {
        match self.other_time(text)? {
            TimestampText::Local(micros) if micros % MICROS_PER_DAY == 0 => {
                i32::try_from(micros / MICROS_PER_DAY).ok()
            }
            _ => None,
        }
    }

    fn parse_timestamp(&self, text: &str) -> Result<i64, Message> {
        let compact = parse_compact_date(text).filter(|_| self.has_numeric_times());
        let micros = match compact {
            Some(days) => time::local_midnight(days, self.zone),
            None => time::parse_timestamp(text)
                .or_else(|error| self.other_time(text).ok_or(error))
                .and_then(|written| self.instant(written)),
        };
        micros.map_err(|_| {
            message!(
                "not_a_timestamp",
                "not a timestamp: expected YYYY-MM-DD HH:MM:SS in years 1 to 9999"
            )
        })
    }

    fn instant(&self, written: TimestampText) -> Result<i64, TimeError> {
        match written {
            TimestampText::Instant(micros) => Ok(micros),
            TimestampText::Local(micros) => time::local_to_utc(micros, self.zone),
        }
    }
}

/// `YYYYMMDD` as days; `None` for anything else.
pub fn parse_compact_date(text: &str) -> Option<i32> {
    if text.len() != 8 || !text.bytes().all(|byte| byte.is_ascii_digit()) {
        return None;
    }
    let dashed = format!("{}-{}-{}", &text[..4], &text[4..6], &text[6..]);
    time::parse_date(&dashed).ok()
}

fn lost_digits(text: &str) -> Message {
    Message::new(text, Diagnostic::new("lost_digits"))
}

fn parse_bool(text: &str) -> Result<bool, Message> {
    if text.eq_ignore_ascii_case("true") {
        return Ok(true);
    }
    if text.eq_ignore_ascii_case("false") {
        return Ok(false);
    }
    Err(message!("not_a_boolean", "neither true nor false"))
}

fn parse_float(text: &str) -> Result<f64, Message> {
    let value: f64 = text
        .parse()
        .map_err(|_| message!("not_a_number", "not a number"))?;
    if !value.is_finite() {
        return Err(message!("not_finite", "not finite"));
    }
    if is_rounded_integer(text, value) {
        return Err(message!(
            "too_long_for_float",
            "too long for a float column, which would round it"
        ));
    }
    Ok(value)
}

/// Whether `text` is a whole number that the float `value` neither equals nor is printed as.
fn is_rounded_integer(text: &str, value: f64) -> bool {
    /// Floats hold every whole number below 2^53.
    const EXACT_END: f64 = 9_007_199_254_740_992.0;
    let value = value.abs();
    if value < EXACT_END {
        return false;
    }
    let (whole, fraction) = text.split_once('.').unwrap_or((text, ""));
    let digits = whole.trim_start_matches(['-', '+', '0']);
    let is_integer =
        digits.bytes().all(|b| b.is_ascii_digit()) && fraction.bytes().all(|b| b == b'0');
    is_integer && digits != value.to_string() && digits != format!("{value:.0}")
}

fn parse_decimal(text: &str, column_type: ColumnType) -> Result<i128, Message> {
    let ColumnType::Decimal { precision, scale } = column_type else {
        return Err("not in a decimal column".into());
    };
    let number =
        exact_number(text).ok_or_else(|| message!("not_a_number", "not a decimal number"))?;
    let exact = at_scale(number, scale);
    let bound = power_of_ten(u32::from(precision)).unwrap_or(i128::MAX);
    let unscaled = exact
        .map(Decimal::unscaled)
        .filter(|value| value.abs() < bound);
    unscaled.ok_or_else(|| {
        message!(
            "too_many_digits",
            "too precise or too large for decimal({precision},{scale})",
            precision,
            scale
        )
    })
}

#[cfg(test)]
#[path = "column_tests.rs"]
mod tests;
