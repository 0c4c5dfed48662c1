//! Values of a tag as an Arrow array.

use std::sync::Arc;

use arrow::array::{
    Array, ArrayRef, BooleanArray, Date32Array, Decimal128Array, DictionaryArray, Int64Array,
    ListBuilder, StringArray, StringBuilder, TimestampMicrosecondArray, new_null_array,
};
use arrow::buffer::BooleanBuffer;
use arrow::compute::cast;
use arrow::datatypes::{DataType, Date32Type, Decimal128Type, Int32Type, TimestampMicrosecondType};
use tagma_core::schema::TagKind;
use tagma_core::{ErrorKind, Value};
use tagma_engine::section::TagSection;

use crate::arrow_types::{UTC, tag_data_type};
use crate::errors::PeopleError;

/// `values` of a tag of `kind` as the array that [`super::TagReader::read`] returns: Boolean,
/// Utf8, List(Utf8) of a set, Int64, Decimal128 of the kind's precision and scale, Date32,
/// Timestamp(µs, UTC).
///
/// # Errors
/// `Internal` where a value is not of the kind.
pub fn tag_array(kind: TagKind, values: &[Value]) -> Result<ArrayRef, PeopleError> {
    macro_rules! column {
        ($array:ty, $($pattern:pat $(if $guard:expr)? => $value:expr),+) => {{
            let parts = values.iter().map(|value| match value {
                Value::Null => Ok(None),
                $($pattern $(if $guard)? => Ok($value),)+
                other => Err(misfit(kind, other)),
            });
            parts.collect::<Result<$array, PeopleError>>()?
        }};
    }
    Ok(match kind {
        TagKind::Bool => Arc::new(column!(BooleanArray, Value::Bool(b) => Some(*b))),
        TagKind::Category | TagKind::Text => {
            Arc::new(column!(StringArray, Value::Text(t) => Some(t.as_str())))
        }
        TagKind::Set => lists(values)?,
        TagKind::Int => {
            let ints = column!(Vec<Option<i64>>, Value::Int(i) => i64::try_from(*i).ok());
            Arc::new(Int64Array::from(ints))
        }
        TagKind::Decimal { precision, scale } => {
            let unscaled = column!(
                Vec<Option<i128>>,
                Value::Decimal { unscaled, scale: s } if *s == scale => Some(*unscaled)
            );
            let array = Decimal128Array::from(unscaled);
            let typed = array.with_precision_and_scale(precision, scale.cast_signed());
            Arc::new(typed.map_err(|e| PeopleError {
                kind: ErrorKind::Internal,
                reason: e.to_string(),
            })?)
        }
        TagKind::Date => Arc::new(Date32Array::from(
            column!(Vec<Option<i32>>, Value::Date(d) => Some(*d)),
        )),
        TagKind::Timestamp => {
            let micros = column!(Vec<Option<i64>>, Value::Timestamp(t) => Some(*t));
            Arc::new(TimestampMicrosecondArray::from(micros).with_timezone(UTC))
        }
    })
}

/// Raw values of `section` as the column of a tag of `kind`, with timestamps labelled `zone`.
/// Not for sets.
///
/// # Errors
/// `Corrupt` if the dictionary cannot be read or lacks a code.
pub(crate) fn raw_array(
    kind: TagKind,
    section: Option<&TagSection>,
    raws: Int64Array,
    zone: &str,
) -> Result<ArrayRef, PeopleError> {
    let data_type = tag_data_type(kind, zone);
    let Some(section) = section.filter(|_| raws.null_count() < raws.len()) else {
        return Ok(new_null_array(&data_type, raws.len()));
    };
    Ok(match kind {
        TagKind::Bool => {
            let values: &[i64] = raws.values();
            let values = BooleanBuffer::collect_bool(values.len(), |row| values[row] != 0);
            Arc::new(BooleanArray::new(values, raws.nulls().cloned()))
        }
        TagKind::Int => Arc::new(raws),
        TagKind::Decimal { .. } => {
            let unscaled = raws.unary::<_, Decimal128Type>(i128::from);
            Arc::new(unscaled.with_data_type(data_type))
        }
        TagKind::Date => Arc::new(raws.unary::<_, Date32Type>(|days| days as i32)),
        TagKind::Timestamp => {
            let micros = raws.reinterpret_cast::<TimestampMicrosecondType>();
            Arc::new(micros.with_timezone(zone))
        }
        TagKind::Category => categories(section, raws)?,
        TagKind::Text => {
            let texts = section.texts()?;
            strings(&raws, |code| texts.text(code))?
        }
        TagKind::Set => return Err(misfit(kind, &Value::Int(0))),
    })
}

fn categories(section: &TagSection, codes: Int64Array) -> Result<ArrayRef, PeopleError> {
    cast(&coded_categories(section, codes)?, &DataType::Utf8).map_err(|_| unknown_code())
}

/// The categories with these `codes`, as a dictionary unless that has too many strings for them.
pub(super) fn coded_categories(
    section: &TagSection,
    codes: Int64Array,
) -> Result<ArrayRef, PeopleError> {
    let dictionary = section.dictionary()?;
    if dictionary.len() > codes.len() / 2 {
        return strings(&codes, |code| dictionary.text(code));
    }
    let by_code = (0..dictionary.len() as u32).map(|code| dictionary.text(code));
    let by_code: StringArray = by_code.collect();
    let codes = codes.unary::<_, Int32Type>(|code| code as i32);
    let coded = DictionaryArray::try_new(codes, Arc::new(by_code)).map_err(|_| unknown_code())?;
    Ok(Arc::new(coded))
}

fn strings<T: AsRef<str>>(
    codes: &Int64Array,
    text: impl Fn(u32) -> Option<T>,
) -> Result<ArrayRef, PeopleError> {
    let mut strings = StringBuilder::with_capacity(codes.len(), 0);
    for code in codes {
        let found = code.map(|code| u32::try_from(code).ok().and_then(&text));
        strings.append_option(found.map(|own| own.ok_or_else(unknown_code)).transpose()?);
    }
    Ok(Arc::new(strings.finish()))
}

fn unknown_code() -> PeopleError {
    PeopleError {
        kind: ErrorKind::Corrupt,
        reason: "a code of a tag has no dictionary entry".into(),
    }
}

fn lists(values: &[Value]) -> Result<ArrayRef, PeopleError> {
    let mut lists = ListBuilder::new(StringBuilder::new());
    for value in values {
        match value {
            Value::Null => lists.append_null(),
            Value::Set(texts) => lists.append_value(texts.iter().map(Some)),
            other => return Err(misfit(TagKind::Set, other)),
        }
    }
    Ok(Arc::new(lists.finish()))
}

fn misfit(kind: TagKind, value: &Value) -> PeopleError {
    PeopleError {
        kind: ErrorKind::Internal,
        reason: format!(
            "unexpected value of type {} in a tag of kind {kind}",
            value.value_type()
        ),
    }
}
