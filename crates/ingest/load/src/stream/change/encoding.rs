//! How envelopes encode values, and their conversion to the JSON of a plain message.

use std::{borrow::Cow, collections::BTreeMap};

use base64::{Engine, engine::general_purpose::STANDARD};
use tagma_cells::elements;
use tagma_core::{
    number::{DIGITS_MAX, Decimal, power_of_ten},
    schema::ColumnType,
    time::{self, MICROS_PER_DAY, MICROS_PER_SECOND},
};

use super::event::{Object, quoted, text};

/// The scale of a new column for decimals whose source does not declare one.
const DEFAULT_SCALE: i64 = 10;

/// What `infinity` and `-infinity` become: days whose start is valid in every time zone.
const LAST_DAY: &str = "9999-12-31";
const FIRST_DAY: &str = "0001-01-02";

/// The columns of a source table, by name.
pub(super) type Fields = BTreeMap<String, Field>;

/// A column of a source table.
#[derive(Debug, Clone)]
pub(super) struct Field {
    pub(super) encoding: Encoding,
    /// The type of a column that is added for it.
    pub(super) column_type: ColumnType,
    pub(super) caveat: Option<Caveat>,
}

/// Why the values of a column may differ from the database's.
#[derive(Debug, Clone, Copy)]
pub(super) enum Caveat {
    /// It is optional and has a default, which the JSON converter may write for NULL.
    DefaultForNull,
    /// It is an instant that is written in the producer's time zone, without an offset.
    ProducerZone,
}

/// How a value is written.
#[derive(Debug, Clone)]
pub(super) enum Encoding {
    /// As in a plain message.
    Plain,
    /// Base64 of the unscaled value in big-endian two's complement, with this scale.
    Decimal(Option<i64>),
    /// An object with `scale`, and `value` as for a decimal.
    VariableDecimal,
    /// Days since 1970.
    Days,
    /// A local date and time, counted from 1970 as if it were UTC.
    Timestamp(TimeUnit),
    /// An instant in ISO 8601.
    Zoned,
    /// An array of such values.
    Array(Box<Encoding>),
    /// A time of day.
    Time(TimeUnit),
    /// A local date or time in ISO 8601, with a `Z` that does not mean UTC.
    LocalWithZ,
    /// Base64 of a little-endian number.
    Bits,
    /// Base64 of anything.
    Bytes,
    /// Text, in which the zero date means null.
    MysqlDate,
    /// The number of one of these labels, from 1.
    Enum(Vec<String>),
    /// A number with one bit for each of these labels.
    Set(Vec<String>),
}

/// The unit of a number that is a time, from coarse to fine.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum TimeUnit {
    Millis,
    Micros,
    Nanos,
}

impl TimeUnit {
    /// `None` on overflow.
    pub(super) fn micros(self, number: i64) -> Option<i64> {
        match self {
            Self::Millis => number.checked_mul(1_000),
            Self::Micros => Some(number),
            Self::Nanos => Some(number.div_euclid(1_000)),
        }
    }
}

/// The type of a new column for decimals.
pub(super) fn decimal_type(precision: Option<i64>, scale: Option<i64>) -> ColumnType {
    let most = i64::from(DIGITS_MAX);
    let scale = scale.unwrap_or(DEFAULT_SCALE);
    let precision = precision.filter(|precision| *precision >= scale.max(1) && scale >= 0);
    ColumnType::Decimal {
        precision: precision.map_or(most, |precision| precision.min(most)) as u8,
        scale: scale.clamp(0, most) as u8,
    }
}

impl Encoding {
    /// A value that is not null as plain JSON, for a column of type `target` if there is one.
    ///
    /// # Errors
    /// Why it cannot be decoded, as the end of a sentence about the column.
    pub(super) fn decode<'a>(
        &self,
        json: &'a str,
        target: Option<ColumnType>,
    ) -> Result<Cow<'a, str>, &'static str> {
        if let Some(day) = self.infinity(json) {
            return Ok(Cow::Owned(quoted(day)));
        }
        let is_text = target.is_none_or(|target| target == ColumnType::Text);
        let (string, number) = (text(json), json.parse::<i64>().ok());
        let decoded = match (self, string.as_deref(), number) {
            (Self::Array(items), None, None) if json.starts_with('[') => {
                let mut decoded = Vec::new();
                for item in elements(json) {
                    decoded.push(if item == "null" {
                        Cow::Borrowed(item)
                    } else {
                        items.decode(item, None)?
                    });
                }
                return Ok(Cow::Owned(format!("[{}]", decoded.join(","))));
            }
            (Self::Decimal(None), Some(_), _) => return Err(UNKNOWN_SCALE),
            (Self::Decimal(Some(scale)), Some(bytes), _) => decimal(bytes, *scale)?,
            (Self::VariableDecimal, None, None) => {
                variable_decimal(json).ok_or(NOT_A_DECIMAL)??
            }
            (Self::Days, _, Some(days)) => {
                let days = i32::try_from(days)
                    .ok()
                    .and_then(|n| time::check_date(n).ok());
                time::print_date(days.ok_or(OUT_OF_RANGE)?)
            }
            (Self::Timestamp(unit), _, Some(number)) => timestamp(unit.micros(number), target)?,
            (Self::Time(unit), _, Some(number)) if is_text => {
                time_of_day(unit.micros(number).ok_or(OUT_OF_RANGE)?)
            }
            (Self::LocalWithZ, Some(local), _) => local.trim_end_matches('Z').to_owned(),
            (Self::Bits, Some(bytes), _) => bits(bytes).ok_or("is not a bit string of 64 bits")?,
            (Self::Bytes, ..) if !is_text => {
                return Err("is binary, which only a text column can hold, as Base64");
            }
            (Self::MysqlDate, Some(date), _) if date.starts_with("0000-00-00") => {
                return Ok(Cow::Borrowed("null"));
            }
            // A column that is not text can only mean the number, if the labels are unknown.
            (Self::Enum(labels) | Self::Set(labels), ..) if labels.is_empty() && !is_text => {
                return Ok(Cow::Borrowed(json));
            }
            (Self::Enum(labels) | Self::Set(labels), Some(value), _) => {
                let Ok(number) = value.parse::<i128>() else {
                    return Ok(Cow::Borrowed(json));
                };
                self.labelled(labels, number as u64).ok_or(NO_LABEL)?
            }
            _ => return Ok(Cow::Borrowed(json)),
        };
        Ok(Cow::Owned(quoted(&decoded)))
    }

    /// The day that stands for a value, if that is one of PostgreSQL's infinite times.
    pub(super) fn infinity(&self, json: &str) -> Option<&'static str> {
        // Debezium's numbers for dates have overflowed, differently in a snapshot and in the log.
        match (self, json.trim_matches('"')) {
            (Self::Timestamp(_), "9223372036825200000" | "9223372036825200")
            | (Self::Days, "-2147472692" | "-622191234")
            | (Self::Zoned | Self::LocalWithZ, "infinity") => Some(LAST_DAY),
            (Self::Timestamp(_), "-9223372036832400000" | "-9223372036832400")
            | (Self::Days, "-2147472691" | "-625821272")
            | (Self::Zoned | Self::LocalWithZ, "-infinity") => Some(FIRST_DAY),
            _ => None,
        }
    }

    fn labelled(&self, labels: &[String], number: u64) -> Option<String> {
        if matches!(self, Self::Enum(_)) {
            // MySQL stores an invalid value as 0, and shows it as an empty string.
            let position = usize::try_from(number).ok()?.checked_sub(1);
            return position.map_or(Some(String::new()), |n| labels.get(n).cloned());
        }
        let bits = (0..64).filter(|bit| number >> bit & 1 == 1);
        let members: Option<Vec<&str>> = bits
            .map(|bit: usize| Some(labels.get(bit)?.as_str()))
            .collect();
        Some(members?.join(","))
    }
}

/// Why a Base64 decimal without a schema is rejected.
pub(super) const UNKNOWN_SCALE: &str = "is a decimal in Base64 whose scale is unknown: in \
    Debezium, set decimal.handling.mode=string or value.converter.schemas.enable=true";
const NOT_A_DECIMAL: &str = "is not an encoded decimal of at most 38 digits";
const OUT_OF_RANGE: &str = "is outside years 1 to 9999";
const NO_LABEL: &str = "is the number of an enum or set member whose label is not in `mysqlType`: \
    in TiCDC, set content-compatible=true, or store the number in an int column";

/// The bytes of a Base64 string.
pub(super) fn base64(text: &str) -> Option<Vec<u8>> {
    STANDARD.decode(text).ok().filter(|bytes| !bytes.is_empty())
}

fn decimal(encoded: &str, scale: i64) -> Result<String, &'static str> {
    let bytes = base64(encoded).filter(|_| scale.unsigned_abs() <= 1_000);
    let bytes = bytes.ok_or(NOT_A_DECIMAL)?;
    let sign = -i128::from(bytes[0] >> 7);
    let append = |value: i128, byte: &u8| value.checked_mul(256)?.checked_add((*byte).into());
    let unscaled = bytes.iter().try_fold(sign, append).ok_or(NOT_A_DECIMAL)?;
    let (sign, magnitude) = (if unscaled < 0 { "-" } else { "" }, unscaled.unsigned_abs());
    let places = scale.unsigned_abs() as usize;
    if scale <= 0 {
        return Ok(format!("{sign}{magnitude}{}", "0".repeat(places)));
    }
    let digits = format!("{magnitude:0width$}", width = places + 1);
    let (whole, fraction) = digits.split_at(digits.len() - places);
    Ok(format!("{sign}{whole}.{fraction}"))
}

/// `None` if the value does not have the shape of a `VariableScaleDecimal`.
pub(super) fn variable_decimal(json: &str) -> Option<Result<String, &'static str>> {
    let object = Object::parse(json).filter(|object| object.0.len() == 2)?;
    let scale = object.get("scale")?.parse().ok()?;
    Some(decimal(&object.text("value")?, scale))
}

/// A number rounded half away from zero. `None`: it fits a column of this type as it is.
pub(super) fn rounded(number: &str, column_type: ColumnType) -> Option<String> {
    let ColumnType::Decimal { scale, .. } = column_type else {
        return None;
    };
    let number: Decimal = number.parse().ok()?;
    let divisor = power_of_ten(number.scale().checked_sub(scale)?.into())?;
    let rest = number.unscaled() % divisor;
    let carry = if rest.abs() >= divisor / 2 {
        rest.signum()
    } else {
        0
    };
    let rounded = Decimal::new(number.unscaled() / divisor + carry, scale).ok()?;
    (rest != 0).then(|| rounded.to_string())
}

/// Without an offset, so that the table's time zone applies.
fn timestamp(micros: Option<i64>, target: Option<ColumnType>) -> Result<String, &'static str> {
    let micros = micros.and_then(|micros| time::check_timestamp(micros).ok());
    let micros = micros.ok_or(OUT_OF_RANGE)?;
    if target == Some(ColumnType::Date) && micros % MICROS_PER_DAY == 0 {
        return Ok(time::print_date((micros / MICROS_PER_DAY) as i32));
    }
    Ok(time::print_local_timestamp(micros))
}

/// MySQL's `TIME` can be negative, and longer than a day.
fn time_of_day(micros: i64) -> String {
    let (sign, second) = (
        if micros < 0 { "-" } else { "" },
        MICROS_PER_SECOND.unsigned_abs(),
    );
    let (seconds, fraction) = (
        micros.unsigned_abs() / second,
        micros.unsigned_abs() % second,
    );
    let (hours, minutes, seconds) = (seconds / 3_600, seconds / 60 % 60, seconds % 60);
    let fraction = format!(".{fraction:06}");
    let fraction = fraction.trim_end_matches(['0', '.']);
    format!("{sign}{hours:02}:{minutes:02}:{seconds:02}{fraction}")
}

fn bits(encoded: &str) -> Option<String> {
    let bytes = STANDARD
        .decode(encoded)
        .ok()
        .filter(|bytes| bytes.len() <= 8)?;
    let number = bytes
        .iter()
        .rfold(0, |number: u64, byte| number << 8 | u64::from(*byte));
    Some(number.to_string())
}
