//! The text of values, a column at a time. CSV, JSON, workbooks and text rows are built from it.
//!
//! | value | text |
//! | --- | --- |
//! | timestamp | RFC 3339 in UTC |
//! | date | `YYYY-MM-DD` |
//! | decimal | all digits of its scale |
//! | list | the texts of its elements, joined by `;` |

use std::{io::Write, ops::Range};

use arrow::{
    array::{Array, ArrayRef, AsArray, ListArray, RecordBatch, StringArray},
    buffer::OffsetBuffer,
    datatypes::{
        DataType, Date32Type, Decimal128Type, Float64Type, Int64Type, TimeUnit,
        TimestampMicrosecondType,
    },
    error::ArrowError,
    util::display::{ArrayFormatter, FormatOptions},
};
use tagma_cells::postgres_text;
use tagma_client::Failure;
use tagma_core::time::{MICROS_PER_DAY, check_date, print_date};

/// The text of each value of a column. A null stays null, and its slot may hold any text.
///
/// # Errors
/// The column has a type that cannot be written.
pub fn column_texts(column: &dyn Array) -> Result<StringArray, ArrowError> {
    match column.data_type() {
        DataType::Utf8 => Ok(column.as_string::<i32>().clone()),
        DataType::Int64 => {
            let values = column.as_primitive::<Int64Type>().values();
            written(column, |out, row| postgres_text::integer(out, values[row]))
        }
        DataType::Float64 => {
            let values = column.as_primitive::<Float64Type>().values();
            written(column, |out, row| display(out, values[row]))
        }
        DataType::Decimal128(_, scale @ 0..) => {
            let values = column.as_primitive::<Decimal128Type>().values();
            let scale = usize::from(scale.unsigned_abs());
            written(column, |out, row| {
                postgres_text::decimal(out, values[row], scale)
            })
        }
        DataType::Date32 => {
            let values = column.as_primitive::<Date32Type>().values();
            written(column, |out, row| date(out, values[row]))
        }
        DataType::Timestamp(TimeUnit::Microsecond, Some(_)) => {
            let values = column.as_primitive::<TimestampMicrosecondType>().values();
            written(column, |out, row| timestamp(out, values[row]))
        }
        DataType::List(_) => {
            let lists = column.as_list::<i32>();
            let elements = column_texts(&list_elements(lists))?;
            written(column, |out, row| {
                for (position, element) in element_range(lists, row).enumerate() {
                    out.extend((position > 0).then_some(b';'));
                    out.extend_from_slice(text_or_empty(&elements, element).as_bytes());
                }
            })
        }
        _ => {
            let formatter = ArrayFormatter::try_new(column, &FormatOptions::default())?;
            written(column, |out, row| display(out, formatter.value(row)))
        }
    }
}

/// [`column_texts`] of each column.
///
/// # Errors
/// A column has a type that cannot be written.
pub fn batch_texts(batch: &RecordBatch) -> Result<Vec<StringArray>, Failure> {
    let texts = batch.columns().iter().map(|column| column_texts(column));
    texts.collect::<Result<_, _>>().map_err(cannot_format)
}

/// One of [`column_texts`], which is empty for a null.
#[inline]
pub fn text_or_empty(texts: &StringArray, row: usize) -> &str {
    if texts.is_null(row) {
        ""
    } else {
        texts.value(row)
    }
}

/// The elements of all lists. Those of a slice are only a part of its `values`.
pub fn list_elements(lists: &ListArray) -> ArrayRef {
    let offsets = lists.value_offsets();
    let length = offsets[lists.len()] - offsets[0];
    lists.values().slice(offsets[0] as usize, length as usize)
}

/// The positions of one list's elements in [`list_elements`].
pub fn element_range(lists: &ListArray, row: usize) -> Range<usize> {
    let offsets = lists.value_offsets();
    (offsets[row] - offsets[0]) as usize..(offsets[row + 1] - offsets[0]) as usize
}

pub(crate) fn cannot_format(error: ArrowError) -> Failure {
    Failure::internal("cannot format a result column", error)
}

/// What `write` appends for each row of `column` that is not null.
pub(super) fn written(
    column: &dyn Array,
    mut write: impl FnMut(&mut Vec<u8>, usize),
) -> Result<StringArray, ArrowError> {
    let nulls = column.logical_nulls();
    let mut bytes = Vec::with_capacity(16 * column.len());
    let mut offsets = Vec::with_capacity(column.len() + 1);
    offsets.push(0);
    for row in 0..column.len() {
        if nulls.as_ref().is_none_or(|nulls| nulls.is_valid(row)) {
            write(&mut bytes, row);
        }
        let end = i32::try_from(bytes.len());
        offsets.push(end.map_err(|_| ArrowError::OffsetOverflowError(bytes.len()))?);
    }
    StringArray::try_new(OffsetBuffer::new(offsets.into()), bytes.into(), nulls)
}

fn display(out: &mut Vec<u8>, value: impl std::fmt::Display) {
    write!(out, "{value}").expect("writing to memory cannot fail");
}

/// As [`print_date`], without an allocation.
fn date(out: &mut Vec<u8>, days: i32) {
    if check_date(days).is_ok() {
        postgres_text::date(out, days);
    } else {
        display(out, print_date(days));
    }
}

/// As [`tagma_core::time::print_timestamp`], without an allocation.
fn timestamp(out: &mut Vec<u8>, micros: i64) {
    date(out, micros.div_euclid(MICROS_PER_DAY) as i32);
    out.push(b'T');
    postgres_text::time(out, micros.rem_euclid(MICROS_PER_DAY).unsigned_abs());
    out.push(b'Z');
}

#[cfg(test)]
mod tests {
    use arrow::array::{Date32Array, Decimal128Array, NullArray, TimestampMicrosecondArray};
    use tagma_core::{
        number::Decimal,
        time::{DATE_MAX, DATE_MIN, TIMESTAMP_MAX, TIMESTAMP_MIN, print_timestamp},
    };

    use super::*;

    fn check(column: &dyn Array, expected: &[String]) {
        let texts = column_texts(column).expect("texts");
        assert_eq!(Vec::from_iter(texts.iter().flatten()), expected);
    }

    #[test]
    fn extreme_values_have_the_same_text_as_everywhere_else() {
        let days = [
            i32::MIN,
            DATE_MIN - 1,
            DATE_MIN,
            -1,
            11_016,
            DATE_MAX,
            DATE_MAX + 1,
        ];
        check(&Date32Array::from(days.to_vec()), &days.map(print_date));
        let micros = [
            i64::MIN,
            TIMESTAMP_MIN,
            -1,
            0,
            10_000_000,
            10_100,
            TIMESTAMP_MAX,
            i64::MAX,
        ];
        let instants = TimestampMicrosecondArray::from(micros.to_vec());
        check(
            &instants.with_timezone("+08:00"),
            &micros.map(print_timestamp),
        );
        let unscaled = [0, -5, 100, 1 << 64, 1 - 10_i128.pow(38)];
        for scale in [0, 2, 19, 20, 38] {
            let column = Decimal128Array::from(unscaled.to_vec());
            let column = column.with_precision_and_scale(38, scale).expect("a scale");
            let text = |one| Decimal::new(one, scale as u8).expect("fits").to_string();
            check(&column, &unscaled.map(text));
        }
        check(&NullArray::new(2), &[]);
    }

    #[test]
    fn a_slice_of_lists_has_only_its_own_elements() {
        let lists = [
            Some(vec![Some(1)]),
            Some(vec![Some(2), None, Some(3)]),
            None,
            Some(vec![]),
        ];
        let lists = ListArray::from_iter_primitive::<Int64Type, _, _>(lists);
        let texts = column_texts(&lists.slice(1, 3)).expect("texts");
        assert_eq!(Vec::from_iter(&texts), [Some("2;;3"), None, Some("")]);
    }
}
