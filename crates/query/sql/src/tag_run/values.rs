//! Values of a result as values of a tag: exact, or refused.

use std::collections::BTreeSet;
use std::sync::Arc;

use arrow::array::{Array, ArrayRef, AsArray, StringArray};
use arrow::compute::cast;
use arrow::datatypes::{DataType, Date32Type, Decimal128Type, Int64Type, TimestampMicrosecondType};
use datafusion::common::Result;
use tagma_core::Value;
use tagma_core::limits::{CATEGORY_BYTES_MAX, TEXT_BYTES_MAX};
use tagma_core::number::{Decimal, power_of_ten};
use tagma_core::schema::TagKind;
use tagma_core::time::{check_date, check_timestamp};

use crate::arrow_types::texts_type;

/// Reads one column as values of a tag of some kind.
pub(super) struct ValueReader {
    kind: TagKind,
    values: ArrayRef,
}

impl ValueReader {
    /// `values` are of a type that the analysis found to fit `kind`.
    pub(super) fn new(kind: TagKind, values: &ArrayRef) -> Result<Self> {
        let data_type = match values.data_type() {
            DataType::Decimal128(..) | DataType::Null => values.data_type().clone(),
            DataType::UInt64 => DataType::Decimal128(20, 0),
            t if t.is_integer() => DataType::Int64,
            // Whatever its texts are stored as.
            DataType::List(_) => texts_type(),
            DataType::LargeUtf8 | DataType::Utf8View | DataType::Dictionary(..) => DataType::Utf8,
            other => other.clone(),
        };
        let values = if *values.data_type() == data_type {
            Arc::clone(values)
        } else {
            cast(values, &data_type)?
        };
        Ok(Self { kind, values })
    }

    /// The value in `row`, or why it does not fit; of a set one text of it, or all of them.
    pub(super) fn value(&self, row: usize) -> std::result::Result<Value, String> {
        if *self.values.data_type() == DataType::Null || self.values.is_null(row) {
            return Ok(Value::Null);
        }
        match self.kind {
            TagKind::Bool => Ok(Value::Bool(self.values.as_boolean().value(row))),
            TagKind::Set if matches!(self.values.data_type(), DataType::List(_)) => self.texts(row),
            TagKind::Category | TagKind::Set => self.text(row, CATEGORY_BYTES_MAX),
            TagKind::Text => self.text(row, TEXT_BYTES_MAX),
            TagKind::Int => int(self.number(row)?),
            TagKind::Decimal { precision, scale } => decimal(self.number(row)?, precision, scale),
            TagKind::Date => {
                let day = self.values.as_primitive::<Date32Type>().value(row);
                check_date(day).map(Value::Date).map_err(|e| e.to_string())
            }
            TagKind::Timestamp => {
                let at = self
                    .values
                    .as_primitive::<TimestampMicrosecondType>()
                    .value(row);
                check_timestamp(at)
                    .map(Value::Timestamp)
                    .map_err(|e| e.to_string())
            }
        }
    }

    /// The strings of a category or text tag; `None` if one of `rows` is too long.
    pub(super) fn strings(&self, rows: &[usize]) -> Option<&StringArray> {
        let limit = match self.kind {
            TagKind::Text => TEXT_BYTES_MAX,
            _ => CATEGORY_BYTES_MAX,
        };
        let strings = self.values.as_string_opt::<i32>()?;
        let fits = |row: &usize| strings.value_length(*row) as usize <= limit;
        rows.iter().all(fits).then_some(strings)
    }

    /// The values of `rows` as a section stores them; `None` if [`Self::value`] may reject one.
    pub(super) fn raws(&self, rows: &[usize]) -> Option<Vec<i64>> {
        match self.kind {
            TagKind::Bool => {
                let flags = self.values.as_boolean_opt()?;
                Some(rows.iter().map(|row| flags.value(*row).into()).collect())
            }
            TagKind::Int => self.scaled(rows, 0),
            TagKind::Decimal { precision, scale } => {
                let bound = 10_u64.checked_pow(precision.into())?;
                let raws = self.scaled(rows, scale)?;
                let fits = raws.iter().all(|raw| raw.unsigned_abs() < bound);
                fits.then_some(raws)
            }
            TagKind::Date => {
                let days: &[i32] = self.values.as_primitive_opt::<Date32Type>()?.values();
                let raws: Vec<i64> = rows.iter().map(|row| days[*row].into()).collect();
                check_date(*raws.iter().min()? as i32).ok()?;
                check_date(*raws.iter().max()? as i32).ok()?;
                Some(raws)
            }
            TagKind::Timestamp => {
                let times = self.values.as_primitive_opt::<TimestampMicrosecondType>()?;
                let times: &[i64] = times.values();
                let raws: Vec<i64> = rows.iter().map(|row| times[*row]).collect();
                check_timestamp(*raws.iter().min()?).ok()?;
                check_timestamp(*raws.iter().max()?).ok()?;
                Some(raws)
            }
            TagKind::Category | TagKind::Text | TagKind::Set => None,
        }
    }

    /// The numbers of `rows` in units of the last digit of `scale`, if that is exact.
    fn scaled(&self, rows: &[usize], scale: u8) -> Option<Vec<i64>> {
        let mut raws = vec![0_i64; rows.len()];
        let mut own_scale = 0;
        if let Some(decimals) = self.values.as_primitive_opt::<Decimal128Type>() {
            own_scale = u8::try_from(decimals.scale()).ok()?;
            let divisor = 10_i128.checked_pow(own_scale.saturating_sub(scale).into())?;
            let decimals: &[i128] = decimals.values();
            for (raw, row) in raws.iter_mut().zip(rows) {
                let unscaled = match decimals[*row] {
                    whole if divisor == 1 => whole,
                    finer if finer % divisor == 0 => finer / divisor,
                    _ => return None,
                };
                *raw = i64::try_from(unscaled).ok()?;
            }
        } else {
            let ints: &[i64] = self.values.as_primitive_opt::<Int64Type>()?.values();
            for (raw, row) in raws.iter_mut().zip(rows) {
                *raw = ints[*row];
            }
        }
        if scale > own_scale {
            let factor = 10_i64.checked_pow((scale - own_scale).into())?;
            for raw in &mut raws {
                *raw = raw.checked_mul(factor)?;
            }
        }
        Some(raws)
    }

    fn text(&self, row: usize, limit: usize) -> std::result::Result<Value, String> {
        let text = self.values.as_string::<i32>().value(row);
        self.check_length(text, limit)?;
        Ok(Value::Text(text.into()))
    }

    /// All texts of a set, each once.
    fn texts(&self, row: usize) -> std::result::Result<Value, String> {
        let list = self.values.as_list::<i32>().value(row);
        let texts: BTreeSet<&str> = list.as_string::<i32>().iter().flatten().collect();
        for text in &texts {
            self.check_length(text, CATEGORY_BYTES_MAX)?;
        }
        Ok(Value::Set(texts.into_iter().map(str::to_owned).collect()))
    }

    fn check_length(&self, text: &str, limit: usize) -> std::result::Result<(), String> {
        let (kind, bytes) = (self.kind, text.len());
        if bytes <= limit {
            return Ok(());
        }
        Err(format!(
            "the string has {bytes} bytes, the maximum for a {kind} tag is {limit}"
        ))
    }

    fn number(&self, row: usize) -> std::result::Result<Decimal, String> {
        let (unscaled, scale) = match self.values.data_type() {
            DataType::Decimal128(_, scale) => (
                self.values.as_primitive::<Decimal128Type>().value(row),
                scale.unsigned_abs(),
            ),
            _ => (
                i128::from(self.values.as_primitive::<Int64Type>().value(row)),
                0,
            ),
        };
        Decimal::new(unscaled, scale).map_err(|e| e.to_string())
    }
}

/// The rows that are not NULL.
pub(super) fn rows_with_values(values: &dyn Array) -> Vec<usize> {
    let Some(nulls) = values.logical_nulls() else {
        return (0..values.len()).collect();
    };
    let mut rows = Vec::with_capacity(nulls.len() - nulls.null_count());
    rows.extend(nulls.valid_indices());
    rows
}

fn int(number: Decimal) -> std::result::Result<Value, String> {
    match i64::try_from(number.unscaled()) {
        Ok(int) => Ok(Value::Int(int.into())),
        Err(_) => Err(format!("{number} is not a 64-bit integer")),
    }
}

fn decimal(number: Decimal, precision: u8, scale: u8) -> std::result::Result<Value, String> {
    let Some(exact) = number.rescale_exact(scale) else {
        return Err(format!(
            "{number} has more than {scale} digits after the decimal point: round it with CAST(… \
             AS DECIMAL({precision}, {scale}))"
        ));
    };
    let bound = power_of_ten(precision.into()).unwrap_or(i128::MAX);
    if exact.unscaled().abs() >= bound {
        return Err(format!("{number} has more than {precision} digits"));
    }
    Ok(Value::Decimal {
        unscaled: exact.unscaled(),
        scale,
    })
}
