//! Columns of Parquet files: which type they declare, and their values as a table's column.

use std::{borrow::Cow, sync::Arc};

use arrow::{
    array::{Array, ArrayRef, AsArray, Float64Array, TimestampMicrosecondArray},
    compute::cast,
    datatypes::{DataType, Float32Type, Float64Type, TimeUnit, TimestampMicrosecondType},
    error::ArrowError,
    util::display::{ArrayFormatter, FormatOptions},
};
use tagma_cells::{CellRules, ColumnBuilder, identifier};
use tagma_core::{
    Diagnostic, Message, message,
    schema::{ColumnType, NestedType},
    time::{Zone, check_timestamp},
};

use super::{local_time::LocalTimes, text};

/// The type that a column of a table made from it has; `None` for a column of nulls.
///
/// # Errors
/// Why no column of a table can hold it, as the end of a sentence.
pub(crate) fn declared_type(data_type: &DataType) -> Result<Option<ColumnType>, String> {
    use DataType as D;
    Ok(Some(match data_type {
        D::Null => return Ok(None),
        other if text::becomes_text(other) => ColumnType::Text,
        D::Boolean => ColumnType::Bool,
        D::Int8 | D::Int16 | D::Int32 | D::Int64 => ColumnType::Int,
        D::UInt8 | D::UInt16 | D::UInt32 | D::UInt64 => ColumnType::Int,
        D::Float16 | D::Float32 | D::Float64 => ColumnType::Float,
        D::Decimal32(precision, scale)
        | D::Decimal64(precision, scale)
        | D::Decimal128(precision, scale)
        | D::Decimal256(precision, scale)
            if *scale >= 0 =>
        {
            ColumnType::Decimal {
                precision: *precision,
                scale: scale.unsigned_abs(),
            }
        }
        D::Utf8 | D::LargeUtf8 | D::Utf8View => ColumnType::Text,
        D::Dictionary(_, values) => return declared_type(values),
        D::Date32 | D::Date64 => ColumnType::Date,
        D::Timestamp(_, _) => ColumnType::Timestamp,
        other => {
            return Err(format!("has unsupported type {other}"));
        }
    }))
}

/// The type of the values as JSON. Writers give no type to a part that has only nulls.
pub(super) fn nested_type(data_type: &DataType) -> Option<NestedType> {
    use DataType as D;
    Some(match value_type(data_type) {
        D::List(item)
        | D::LargeList(item)
        | D::FixedSizeList(item, _)
        | D::ListView(item)
        | D::LargeListView(item) => NestedType::Array(nested_type(item.data_type())?.into()),
        D::Map(entries, _) => {
            let D::Struct(pair) = entries.data_type() else {
                return None;
            };
            let key = declared_type(pair.first()?.data_type()).ok()??;
            NestedType::Map(key, nested_type(pair.last()?.data_type())?.into())
        }
        D::Struct(fields) => {
            let typed = fields
                .iter()
                .filter_map(|own| Some((own.name().clone(), nested_type(own.data_type())?)));
            NestedType::Struct(typed.collect())
        }
        other => NestedType::Scalar(declared_type(other).ok()??),
    })
}

/// The type of the values, whether or not they are dictionary-encoded.
pub(super) fn value_type(data_type: &DataType) -> &DataType {
    match data_type {
        DataType::Dictionary(_, values) => values,
        other => other,
    }
}

/// Whether a time column can be stored with this type, as Unix time or as written dates.
pub(super) fn can_spell_times(declared: ColumnType) -> bool {
    use ColumnType::{Decimal, Float, Int, Text};
    matches!(declared, Int | Decimal { .. } | Float | Text)
}

/// The values in a type that [`convert`] reads, and as a dead letter shows them. NaN is null.
///
/// # Errors
/// Why they cannot be read, as the end of a sentence about the column.
pub(super) fn plain(array: &ArrayRef) -> Result<ArrayRef, String> {
    let unreadable = |error: ArrowError| format!("cannot be read: {error}");
    match array.data_type() {
        DataType::Dictionary(_, values) => plain(&cast(array, values).map_err(unreadable)?),
        other if text::becomes_text(other) => Ok(Arc::new(text::to_text(array)?)),
        other if other.is_floating() => {
            let floats = widened(array).map_err(unreadable)?;
            let known: Float64Array = floats.unary_opt(|float| (!float.is_nan()).then_some(float));
            Ok(Arc::new(known))
        }
        _ => Ok(array.clone()),
    }
}

/// Floats as 64-bit ones with the same shortest decimal form: 19.99 and not 19.989999771118164.
pub(super) fn widened(array: &ArrayRef) -> Result<Float64Array, ArrowError> {
    if let Some(floats) = array.as_primitive_opt::<Float64Type>() {
        return Ok(floats.clone());
    }
    let narrow = cast(array, &DataType::Float32)?;
    let widen = |float: f32| float.to_string().parse().unwrap_or(f64::from(float));
    Ok(narrow.as_primitive::<Float32Type>().unary(widen))
}

/// Whether values of `from` can become values of `to` without a guess.
pub(crate) fn fits(from: ColumnType, to: ColumnType) -> bool {
    use ColumnType::{Bool, Date, Decimal, Float, Int, Text, Timestamp};
    match (from, to) {
        (Text, _) | (Int, Decimal { .. } | Float) | (Decimal { .. }, Decimal { .. } | Float) => {
            true
        }
        (Int | Bool | Date, Text) | (Date, Timestamp) => true,
        (Decimal { scale, .. }, Text) => scale == 0,
        (from, to) => from == to,
    }
}

/// A converted column, and what was wrong at which row of it.
pub(crate) type Converted = (ArrayRef, Vec<(usize, Message)>);

/// The values as those of the table's column. They are [`plain`], of a type that [`fits`]. Texts
/// such as `N/A` that are read as null are added to `null_markers`.
pub(crate) fn convert(
    array: &ArrayRef,
    rules: CellRules,
    null_markers: &mut u64,
) -> Result<Converted, String> {
    let from = declared_type(array.data_type())?;
    let target = tagma_cells::column_data_type(rules.column_type);
    match from {
        Some(ColumnType::Timestamp) => timestamps(array, rules),
        Some(ColumnType::Date) if rules.column_type == ColumnType::Date => checked(array, &target),
        // What pandas makes of whole numbers where some are missing: these may be NaN, which would
        // make one person of all who have none.
        Some(ColumnType::Float) if rules.is_identifier => {
            let (floats, _) = checked(array, &DataType::Float64)?;
            let floats = floats.as_primitive::<Float64Type>().iter();
            let known = floats.map(|float| float.filter(|float| float.is_finite()));
            let known: ArrayRef = Arc::new(known.collect::<Float64Array>());
            through_text(&known, rules, null_markers)
        }
        Some(ColumnType::Float) if rules.column_type == ColumnType::Float => {
            let (values, mut wrong) = checked(array, &target)?;
            let floats = values.as_primitive::<Float64Type>();
            let is_odd = |row: &usize| floats.is_valid(*row) && !floats.value(*row).is_finite();
            let odd = (0..floats.len()).filter(is_odd);
            wrong.extend(odd.map(|row| {
                (
                    row,
                    message!(
                        "value_not_finite",
                        "`{value}` is not finite",
                        value = floats.value(row)
                    ),
                )
            }));
            Ok((values, wrong))
        }
        Some(from) if from == rules.column_type => {
            let (values, wrong) = checked(array, &target)?;
            match rules.is_identifier && !are_as_they_were(&values) {
                true => through_text(array, rules, null_markers),
                false => Ok((values, wrong)),
            }
        }
        None => Ok((
            arrow::array::new_null_array(&target, array.len()),
            Vec::new(),
        )),
        Some(_) => through_text(array, rules, null_markers),
    }
}

/// Whether no text is what a spreadsheet made of an identifier.
fn are_as_they_were(texts: &ArrayRef) -> bool {
    let mut texts = texts.as_string::<i32>().iter().flatten();
    // A borrowed identifier is a part of its text.
    texts.all(|text| matches!(identifier(text), Ok(Cow::Borrowed(own)) if own.len() == text.len()))
}

/// Another width of the same type: what does not fit is wrong.
fn checked(array: &ArrayRef, target: &DataType) -> Result<Converted, String> {
    let values = cast(array, target).map_err(|error| error.to_string())?;
    if values.null_count() == array.null_count() {
        return Ok((values, Vec::new()));
    }
    let is_lost = |row: &usize| array.is_valid(*row) && values.is_null(*row);
    let wrong: Vec<_> = (0..array.len())
        .filter(is_lost)
        .map(|row| {
            (
                row,
                message!("value_out_of_range", "the value is out of range"),
            )
        })
        .collect();
    Ok((values, wrong))
}

/// Timestamps without zone are local ones.
fn timestamps(array: &ArrayRef, rules: CellRules) -> Result<Converted, String> {
    let is_local = matches!(array.data_type(), DataType::Timestamp(_, None));
    // Dropping the zone keeps the instant: no zone names are looked up.
    let bare = DataType::Timestamp(TimeUnit::Microsecond, None);
    let unzoned = match array.data_type() {
        DataType::Timestamp(unit, Some(_)) => {
            without_zone(array, *unit).map_err(|e| e.to_string())?
        }
        _ => array.clone(),
    };
    let (values, mut wrong) = checked(&unzoned, &bare)?;
    let values = values.as_primitive::<TimestampMicrosecondType>();
    let mut local = (is_local && rules.zone != Zone::UTC).then(|| LocalTimes::new(rules.zone));
    let (mut instants, mut nulls) = (values.values().to_vec(), values.nulls().cloned());
    let wrong_before = wrong.len();
    for (row, micros) in instants.iter_mut().enumerate() {
        let instant = match &mut local {
            _ if values.is_null(row) => Ok(0),
            Some(local) => local.convert(*micros),
            None => check_timestamp(*micros),
        };
        *micros = instant.unwrap_or_else(|error| {
            let reason = Message::new(error, Diagnostic::new("value_out_of_range"));
            wrong.push((row, reason));
            0
        });
    }
    if wrong.len() > wrong_before {
        let mut valid = Vec::from_iter((0..values.len()).map(|row| values.is_valid(row)));
        wrong.iter().for_each(|(row, _)| valid[*row] = false);
        nulls = Some(valid.into());
    }
    let converted = TimestampMicrosecondArray::new(instants.into(), nulls).with_timezone("UTC");
    Ok((Arc::new(converted), wrong))
}

pub(super) fn without_zone(array: &ArrayRef, unit: TimeUnit) -> Result<ArrayRef, ArrowError> {
    let data = array
        .to_data()
        .into_builder()
        .data_type(DataType::Timestamp(unit, None));
    Ok(arrow::array::make_array(data.build()?))
}

/// Any other type: as text, which the column then reads.
fn through_text(
    array: &ArrayRef,
    rules: CellRules,
    null_markers: &mut u64,
) -> Result<Converted, String> {
    let options = FormatOptions::new().with_null("");
    let formatter = ArrayFormatter::try_new(array, &options).map_err(|error| error.to_string())?;
    let mut builder = ColumnBuilder::new(rules);
    let mut wrong = Vec::new();
    for row in 0..array.len() {
        if array.is_null(row) {
            builder.append_null();
            continue;
        }
        if let Err(reason) = builder.append(&formatter.value(row).to_string()) {
            wrong.push((row, reason));
        }
    }
    *null_markers += builder.take_null_markers();
    Ok((builder.finish(), wrong))
}
