//! Arrow columns from workers as OneIDs and values.

use arrow::{
    array::{Array, AsArray, RecordBatch},
    datatypes::{DataType, Date32Type, Decimal128Type, Int64Type, TimestampMicrosecondType},
    error::ArrowError,
    util::display::array_value_to_string,
};
use tagma_core::{ErrorKind, OneId, Value};
use tagma_sql::columns::numbers;

use crate::error::{Error, Result};

/// An error in rows that Tagma itself produced.
pub(in crate::service) fn malformed(error: ArrowError) -> Error {
    Error::wrap(ErrorKind::Internal, &error)
}

/// The column `oneid`.
pub(in crate::service) fn oneids(batch: &RecordBatch) -> Result<Vec<OneId>> {
    let raw = numbers(batch, "oneid").map_err(malformed)?.values().iter();
    let people: Option<Vec<OneId>> = raw.map(|raw| OneId::from_i64(*raw)).collect();
    people.ok_or_else(|| Error::new(ErrorKind::Internal, "a row has an invalid OneID"))
}

/// One cell. A float becomes text, and a list a [`Value::Set`] in the list's own order.
pub(in crate::service) fn cell(column: &dyn Array, row: usize) -> Result<Value> {
    if column.is_null(row) {
        return Ok(Value::Null);
    }
    Ok(match column.data_type() {
        DataType::Utf8 => Value::Text(column.as_string::<i32>().value(row).to_owned()),
        DataType::Boolean => Value::Bool(column.as_boolean().value(row)),
        DataType::Int64 => Value::Int(column.as_primitive::<Int64Type>().value(row).into()),
        DataType::Decimal128(_, scale) => Value::Decimal {
            unscaled: column.as_primitive::<Decimal128Type>().value(row),
            scale: scale.cast_unsigned(),
        },
        DataType::Date32 => Value::Date(column.as_primitive::<Date32Type>().value(row)),
        DataType::Timestamp(..) => {
            Value::Timestamp(column.as_primitive::<TimestampMicrosecondType>().value(row))
        }
        DataType::List(_) => {
            let items = column.as_list::<i32>().value(row);
            let items = items.as_string::<i32>().iter().flatten();
            Value::Set(items.map(str::to_owned).collect())
        }
        _ => Value::Text(array_value_to_string(column, row).map_err(malformed)?),
    })
}
