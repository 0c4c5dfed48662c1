//! The Arrow type that values of each column type have in a write request, and the conversion of
//! values between the types that a column has before and after it is widened.

use std::sync::Arc;

use arrow::array::{
    Array, ArrayRef, AsArray, BooleanArray, Date32Array, Decimal128Array, Float64Array, Int64Array,
    StringArray, TimestampMicrosecondArray,
};
use arrow::compute::cast;
use arrow::datatypes::{
    DataType, Date32Type, Decimal128Type, Float64Type, TimeUnit, TimestampMicrosecondType,
};
use arrow::error::ArrowError;
use tagma_core::Value;
use tagma_core::schema::ColumnType;
use tagma_core::time::{TimestampText, parse_date, parse_timestamp, print_date, print_timestamp};

/// The Arrow type of a stored column. Timestamps carry the zone `UTC`.
pub fn column_data_type(column: ColumnType) -> DataType {
    match column {
        ColumnType::Bool => DataType::Boolean,
        ColumnType::Int => DataType::Int64,
        ColumnType::Float => DataType::Float64,
        ColumnType::Decimal { precision, scale } => {
            DataType::Decimal128(precision, scale.cast_signed())
        }
        ColumnType::Text => DataType::Utf8,
        ColumnType::Date => DataType::Date32,
        ColumnType::Timestamp => DataType::Timestamp(TimeUnit::Microsecond, Some("UTC".into())),
    }
}

/// The type of a column whose values are stored so; `None` where no column's are.
pub fn column_type(data_type: &DataType) -> Option<ColumnType> {
    Some(match data_type {
        DataType::Boolean => ColumnType::Bool,
        DataType::Int64 => ColumnType::Int,
        DataType::Float64 => ColumnType::Float,
        DataType::Decimal128(precision, scale) => ColumnType::Decimal {
            precision: *precision,
            scale: u8::try_from(*scale).ok()?,
        },
        DataType::Utf8 => ColumnType::Text,
        DataType::Date32 => ColumnType::Date,
        DataType::Timestamp(_, _) => ColumnType::Timestamp,
        _ => return None,
    })
}

/// Converts a column to a wider type, or back to the type that it had before it was widened.
///
/// A value becomes its canonical text, which does not depend on earlier widenings: `12.5`, `true`,
/// `2025-09-12`, `2025-09-12T08:15:00Z`. That text converts back exactly. A value that the narrower
/// type cannot hold becomes null: its row was written after the widening.
///
/// # Errors
/// `CastError` if Arrow cannot convert between the two types.
pub fn convert_column(column: &ArrayRef, wanted: &DataType) -> Result<ArrayRef, ArrowError> {
    match (column_type(column.data_type()), column_type(wanted)) {
        _ if column.data_type() == wanted => Ok(Arc::clone(column)),
        (Some(found), Some(ColumnType::Text)) => to_text(column, found),
        (Some(ColumnType::Text), Some(wanted)) => from_text(column.as_string(), wanted),
        _ => cast(column, wanted),
    }
}

fn to_text(column: &ArrayRef, found: ColumnType) -> Result<ArrayRef, ArrowError> {
    let texts: StringArray = match found {
        ColumnType::Bool | ColumnType::Int | ColumnType::Text => {
            return cast(column, &DataType::Utf8);
        }
        ColumnType::Float => {
            let values = column.as_primitive::<Float64Type>().iter();
            values.map(|value| Some(value?.to_string())).collect()
        }
        ColumnType::Decimal { scale, .. } => {
            let values = column.as_primitive::<Decimal128Type>().iter();
            let print = |unscaled| decimal_text(unscaled, scale);
            values.map(|value| value.map(print)).collect()
        }
        ColumnType::Date => {
            let values = column.as_primitive::<Date32Type>().iter();
            values.map(|value| value.map(print_date)).collect()
        }
        ColumnType::Timestamp => {
            let micros = cast(column, &column_data_type(found))?;
            let values = micros.as_primitive::<TimestampMicrosecondType>().iter();
            values.map(|value| value.map(print_timestamp)).collect()
        }
    };
    Ok(Arc::new(texts))
}

/// Omits trailing zeros, because the scale at which a value is stored depends on compaction.
fn decimal_text(unscaled: i128, scale: u8) -> String {
    let text = Value::Decimal { unscaled, scale }.to_text();
    if scale == 0 {
        return text;
    }
    text.trim_end_matches('0').trim_end_matches('.').to_owned()
}

fn from_text(texts: &StringArray, wanted: ColumnType) -> Result<ArrayRef, ArrowError> {
    let texts = texts.iter();
    Ok(match wanted {
        ColumnType::Text => Arc::new(StringArray::from_iter(texts)),
        ColumnType::Bool => {
            let values = texts.map(|text| text?.parse::<bool>().ok());
            Arc::new(BooleanArray::from_iter(values))
        }
        ColumnType::Int => {
            let values = texts.map(|text| text?.parse::<i64>().ok());
            Arc::new(Int64Array::from_iter(values))
        }
        ColumnType::Float => {
            let values = texts.map(|text| text?.parse::<f64>().ok());
            Arc::new(Float64Array::from_iter(values))
        }
        ColumnType::Decimal { precision, scale } => {
            let values = texts.map(|text| {
                let (whole, fraction) = text?.split_once('.').unwrap_or((text?, ""));
                let width = usize::from(scale);
                let digits = format!("{whole}{fraction:0<width$}");
                let unscaled = digits.parse::<i128>().ok();
                unscaled.filter(|_| fraction.len() <= width)
            });
            let values = Decimal128Array::from_iter(values);
            let values = values.null_if_overflow_precision(precision);
            Arc::new(values.with_precision_and_scale(precision, scale.cast_signed())?)
        }
        ColumnType::Date => {
            let values = texts.map(|text| parse_date(text?).ok());
            Arc::new(Date32Array::from_iter(values))
        }
        ColumnType::Timestamp => {
            let values = texts.map(|text| match parse_timestamp(text?).ok()? {
                TimestampText::Instant(micros) => Some(micros),
                TimestampText::Local(_) => None,
            });
            Arc::new(TimestampMicrosecondArray::from_iter(values).with_timezone("UTC"))
        }
    })
}
