//! Arrow columns from workers as OneIDs and values.

use std::io::Cursor;

use arrow::array::{Array, AsArray, RecordBatch};
use arrow::datatypes::{DataType, Date32Type, Decimal128Type, Int64Type, TimestampMicrosecondType};
use arrow::error::ArrowError;
use arrow::ipc::reader::StreamReader;
use arrow::util::display::array_value_to_string;
use tagma_core::{OneId, Value};

use crate::arrow_types::ONEID;
use crate::columns::numbers;

/// The OneIDs in the first column of an IPC stream of members.
///
/// # Errors
/// Where the bytes are no such stream.
pub fn member_oneids(part: &[u8]) -> Result<Vec<OneId>, ArrowError> {
    let mut people = Vec::new();
    for batch in StreamReader::try_new(Cursor::new(part), None)? {
        let batch = batch?;
        let oneids = batch.column(0).as_primitive::<Int64Type>().values().iter();
        people.extend(oneids.filter_map(|raw| OneId::from_i64(*raw)));
    }
    Ok(people)
}

/// The column `oneid`; `None` if a row has an invalid OneID.
///
/// # Errors
/// `SchemaError` where there is no such column.
pub fn oneids(batch: &RecordBatch) -> Result<Option<Vec<OneId>>, ArrowError> {
    let raw = numbers(batch, ONEID)?.values().iter();
    Ok(raw.map(|raw| OneId::from_i64(*raw)).collect())
}

/// One column of consecutive batches.
///
/// # Errors
/// As [`cell`].
pub fn column_values(batches: &[RecordBatch], column: usize) -> Result<Vec<Value>, ArrowError> {
    let mut values = Vec::with_capacity(batches.iter().map(RecordBatch::num_rows).sum());
    for batch in batches {
        for row in 0..batch.num_rows() {
            values.push(cell(batch.column(column), row)?);
        }
    }
    Ok(values)
}

/// One cell. A float becomes text, and a list a [`Value::Set`] in the list's own order.
///
/// # Errors
/// Where Arrow cannot format the type.
pub fn cell(column: &dyn Array, row: usize) -> Result<Value, ArrowError> {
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
        _ => Value::Text(array_value_to_string(column, row)?),
    })
}
