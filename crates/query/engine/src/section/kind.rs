//! Converts values to and from raw Int64, and tag kinds to and from their stored bytes.
//!
//! Raw values sort like the values, except for category and set tags, whose dictionary codes have
//! no order.

use tagma_core::{Value, schema::TagKind};

use super::Error;

/// Why a value has no raw form.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum NoRaw {
    WrongType,
    DoesNotFit,
}

/// Kind, precision and scale as stored.
pub(super) fn to_bytes(kind: TagKind) -> [u8; 3] {
    match kind {
        TagKind::Bool => [1, 0, 0],
        TagKind::Category => [2, 0, 0],
        TagKind::Int => [3, 0, 0],
        TagKind::Decimal { precision, scale } => [4, precision, scale],
        TagKind::Date => [5, 0, 0],
        TagKind::Timestamp => [6, 0, 0],
        TagKind::Set => [7, 0, 0],
        TagKind::Text => [8, 0, 0],
    }
}

/// The first version of the format that has the kind.
pub(super) fn format_version(kind: TagKind) -> u16 {
    match kind {
        TagKind::Set | TagKind::Text => 2,
        _ => 1,
    }
}

/// Whether raw values are numbers, dates or times, as opposed to flags and dictionary codes.
pub(super) fn is_quantity(kind: TagKind) -> bool {
    matches!(
        kind,
        TagKind::Int | TagKind::Decimal { .. } | TagKind::Date | TagKind::Timestamp
    )
}

/// Decodes the output of [`to_bytes`].
pub(super) fn from_bytes(bytes: [u8; 3]) -> Option<TagKind> {
    Some(match bytes {
        [1, 0, 0] => TagKind::Bool,
        [2, 0, 0] => TagKind::Category,
        [3, 0, 0] => TagKind::Int,
        [4, precision @ 1..=18, scale] if scale <= precision => {
            TagKind::Decimal { precision, scale }
        }
        [5, 0, 0] => TagKind::Date,
        [6, 0, 0] => TagKind::Timestamp,
        [7, 0, 0] => TagKind::Set,
        [8, 0, 0] => TagKind::Text,
        _ => return None,
    })
}

/// Smallest and greatest raw value that a stored chunk of this kind may have; `texts` is the size
/// of the dictionary.
pub(super) fn raw_limits(kind: TagKind, texts: u32) -> (i64, i64) {
    match kind {
        TagKind::Bool => (0, 1),
        TagKind::Category | TagKind::Set | TagKind::Text => (0, i64::from(texts) - 1),
        TagKind::Int | TagKind::Timestamp => (i64::MIN, i64::MAX),
        TagKind::Decimal { precision, .. } => {
            let limit = 10_i64.pow(u32::from(precision.min(18)));
            (1 - limit, limit - 1)
        }
        TagKind::Date => (i64::from(i32::MIN), i64::from(i32::MAX)),
    }
}

/// The raw form of a value that is not a string or a set.
pub(super) fn to_raw(kind: TagKind, value: &Value) -> Result<i64, NoRaw> {
    let raw = match (kind, value) {
        (TagKind::Bool, Value::Bool(value)) => i128::from(*value),
        (TagKind::Int, Value::Int(value)) => *value,
        (TagKind::Decimal { scale, .. }, Value::Int(value)) => rescale(*value, 0, scale)?,
        (
            TagKind::Decimal { scale, .. },
            Value::Decimal {
                unscaled,
                scale: own,
            },
        ) => rescale(*unscaled, *own, scale)?,
        (TagKind::Date, Value::Date(days)) => i128::from(*days),
        (TagKind::Timestamp, Value::Timestamp(micros)) => i128::from(*micros),
        _ => return Err(NoRaw::WrongType),
    };
    let raw = i64::try_from(raw).map_err(|_| NoRaw::DoesNotFit)?;
    let (min, max) = raw_limits(kind, 0);
    if raw < min || raw > max {
        return Err(NoRaw::DoesNotFit);
    }
    Ok(raw)
}

/// As [`to_raw`], with an error that names the person.
pub(super) fn raw_of_person(ordinal: u32, kind: TagKind, value: &Value) -> Result<i64, Error> {
    to_raw(kind, value).map_err(|error| match error {
        NoRaw::WrongType => Error::WrongType {
            ordinal,
            kind,
            found: value.value_type(),
        },
        NoRaw::DoesNotFit => Error::DoesNotFit { ordinal, kind },
    })
}

/// `value × 10^-from` as a multiple of `10^-to`, where that is exact.
fn rescale(value: i128, from: u8, to: u8) -> Result<i128, NoRaw> {
    let power = 10_i128
        .checked_pow(u32::from(from.abs_diff(to)))
        .ok_or(NoRaw::DoesNotFit)?;
    if from <= to {
        return value.checked_mul(power).ok_or(NoRaw::DoesNotFit);
    }
    match (value / power, value % power) {
        (quotient, 0) => Ok(quotient),
        _ => Err(NoRaw::DoesNotFit),
    }
}

/// The value of a raw form. A dictionary code gives NULL, as decoding it needs the dictionary.
pub(super) fn to_value(kind: TagKind, raw: i64) -> Value {
    match kind {
        TagKind::Bool => Value::Bool(raw != 0),
        TagKind::Category | TagKind::Set | TagKind::Text => Value::Null,
        TagKind::Int => Value::Int(i128::from(raw)),
        TagKind::Decimal { scale, .. } => Value::Decimal {
            unscaled: i128::from(raw),
            scale,
        },
        TagKind::Date => Value::Date(raw as i32),
        TagKind::Timestamp => Value::Timestamp(raw),
    }
}
