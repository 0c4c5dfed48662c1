//! `Column`: values in the form that the operators read, and their conversion from and to Arrow.

use std::sync::{Arc, LazyLock};

use arrow::array::{
    Array, ArrayRef, AsArray, BooleanArray, BooleanBufferBuilder, Date32Array, Decimal128Array,
    DictionaryArray, Int32Array, Int64Array, StringArray, TimestampMicrosecondArray, UInt32Array,
    UInt64Array, new_null_array,
};
use arrow::buffer::{BooleanBuffer, NullBuffer, ScalarBuffer};
use arrow::compute::{concat, nullif, take};
use arrow::datatypes::{
    DataType, Date32Type, Decimal64Type, Decimal128Type, Int32Type, Int64Type, TimeUnit,
    TimestampMicrosecondType, UInt64Type,
};
use arrow::error::ArrowError;

use crate::bits::{gather_bits, replace_where};
use crate::dictionary::{Dictionary, Encoder};
use crate::numbers::Numbers;
use crate::selection::Selection;
use crate::simd::{mapped, mask_where};
use crate::{NONE, Result};

/// The limit on the copies of lists in one column, which no memory pool counts.
const COPIED_LIST_BYTES_MAX: usize = 32 << 20;

/// Appended text is searched in a dictionary that has at most one string for so many rows.
const ROWS_PER_KNOWN_STRING: usize = if cfg!(test) { 1 } else { 8 };

/// Values of one type. A clone shares them.
#[derive(Debug, Clone)]
pub struct Column {
    /// The plain type: `Utf8` for text, and `Decimal128` for decimals.
    pub data_type: DataType,
    /// The value of a NULL is arbitrary, but valid.
    pub values: Values,
    /// `None` if there is no NULL.
    pub nulls: Option<NullBuffer>,
}

/// The forms of a column's values.
#[derive(Debug, Clone)]
pub enum Values {
    /// Booleans.
    Bools(BooleanBuffer),
    /// Integers, dates, instants and unscaled decimals, if all fit 64 bits.
    Numbers(Numbers),
    /// Codes of strings.
    Texts(Numbers, Arc<Dictionary>),
    /// Anything else.
    Other(ArrayRef),
}

impl Column {
    /// A column of `values`, with at most these `nulls`.
    pub fn new(data_type: DataType, values: Values, nulls: Option<NullBuffer>) -> Self {
        Self {
            data_type,
            values,
            nulls: nulls.filter(|nulls| nulls.null_count() > 0),
        }
    }

    /// A column of `Int64`.
    pub fn of_integers(numbers: Numbers) -> Self {
        Self::new(DataType::Int64, Values::Numbers(numbers), None)
    }

    /// A boolean column.
    pub fn of_bools(bools: BooleanBuffer, nulls: Option<NullBuffer>) -> Self {
        Self::new(DataType::Boolean, Values::Bools(bools), nulls)
    }

    /// A column of `rows` NULLs.
    ///
    /// # Errors
    /// None in practice.
    pub fn of_nulls(data_type: &DataType, rows: usize) -> Result<Self> {
        static NO_STRINGS: LazyLock<Arc<Dictionary>> =
            LazyLock::new(|| Encoder::default().finish());
        let zeros = Numbers::constant(0, rows);
        let values = match data_type {
            DataType::Boolean => Values::Bools(BooleanBuffer::new_unset(rows)),
            DataType::Utf8 => Values::Texts(zeros, Arc::clone(&NO_STRINGS)),
            DataType::Int64
            | DataType::Date32
            | DataType::Decimal128(..)
            | DataType::Timestamp(TimeUnit::Microsecond, _) => Values::Numbers(zeros),
            _ => return Self::from_arrow(&new_null_array(data_type, 1))?.repeated(rows),
        };
        let nulls = (rows > 0).then(|| NullBuffer::new_null(rows));
        Ok(Self::new(data_type.clone(), values, nulls))
    }

    /// The values of `array`, which may also be a dictionary of strings or have 64-bit decimals.
    ///
    /// # Errors
    /// Its distinct text exceeds 2 GiB.
    pub fn from_arrow(array: &ArrayRef) -> Result<Self> {
        Self::from_parts(std::slice::from_ref(array))
    }

    /// As [`Self::from_arrow`], for the rows of at least one array in turn.
    ///
    /// # Errors
    /// The same, or their types differ.
    pub fn from_parts(parts: &[ArrayRef]) -> Result<Self> {
        if parts.iter().all(|part| strings_of(part).is_some()) {
            return texts_of(parts);
        }
        let columns = Vec::from_iter(parts.iter().map(without_text));
        Self::concat(&Vec::from_iter(&columns))
    }

    /// The values with the column's type.
    ///
    /// # Errors
    /// The text exceeds 2 GiB.
    pub fn to_arrow(&self) -> Result<ArrayRef> {
        let nulls = self.nulls.clone();
        Ok(match &self.values {
            Values::Bools(bools) => Arc::new(BooleanArray::new(bools.clone(), nulls)),
            Values::Numbers(numbers) => typed(numbers, &self.data_type, nulls),
            Values::Texts(codes, dictionary) => {
                let codes = UInt32Array::new(codes.distances(0), nulls);
                take(dictionary.strings(), &codes, None)?
            }
            Values::Other(array) => match nulls {
                Some(nulls) if nulls.null_count() > array.logical_null_count() => {
                    nullif(array, &BooleanArray::new(!nulls.inner(), None))?
                }
                _ => Arc::clone(array),
            },
        })
    }

    /// As [`Self::to_arrow`], but text that repeats is a dictionary with `Int32` codes.
    ///
    /// # Errors
    /// The same.
    pub fn to_coded_arrow(&self) -> Result<ArrayRef> {
        match &self.values {
            Values::Texts(codes, dictionary) if dictionary.size() <= self.rows() => {
                let codes =
                    Int32Array::new(codes.distances(0).into_inner().into(), self.nulls.clone());
                let strings = Arc::new(dictionary.strings().clone());
                Ok(Arc::new(DictionaryArray::try_new(codes, strings)?))
            }
            _ => self.to_arrow(),
        }
    }

    /// The number of rows.
    pub fn rows(&self) -> usize {
        match &self.values {
            Values::Bools(bools) => bools.len(),
            Values::Numbers(numbers) | Values::Texts(numbers, _) => numbers.rows(),
            Values::Other(array) => array.len(),
        }
    }

    /// Its values, if they have the form [`Values::Numbers`].
    pub fn numbers(&self) -> Option<&Numbers> {
        match &self.values {
            Values::Numbers(numbers) => Some(numbers),
            _ => None,
        }
    }

    /// The rows that are TRUE; none if it is not boolean.
    pub fn true_rows(&self) -> BooleanBuffer {
        match (&self.values, &self.nulls) {
            (Values::Bools(bools), Some(nulls)) => bools & nulls.inner(),
            (Values::Bools(bools), None) => bools.clone(),
            _ => BooleanBuffer::new_unset(self.rows()),
        }
    }

    /// The rows that are not NULL.
    pub fn valid_rows(&self) -> BooleanBuffer {
        let valid = self.nulls.as_ref().map(|nulls| nulls.inner().clone());
        valid.unwrap_or_else(|| BooleanBuffer::new_set(self.rows()))
    }

    /// Some consecutive rows, without a copy.
    #[must_use]
    pub fn slice(&self, start: usize, rows: usize) -> Self {
        let values = match &self.values {
            Values::Bools(bools) => Values::Bools(bools.slice(start, rows)),
            Values::Numbers(numbers) => Values::Numbers(numbers.slice(start, rows)),
            Values::Texts(codes, own) => Values::Texts(codes.slice(start, rows), Arc::clone(own)),
            Values::Other(array) => Values::Other(array.slice(start, rows)),
        };
        let nulls = self.nulls.as_ref().map(|nulls| nulls.slice(start, rows));
        Self::new(self.data_type.clone(), values, nulls)
    }

    /// The values at `rows`.
    ///
    /// # Errors
    /// The copies of lists are too large.
    pub fn take(&self, rows: &[u32]) -> Result<Self> {
        let values = match &self.values {
            Values::Bools(bools) => Values::Bools(gather_bits(bools, rows)),
            Values::Numbers(numbers) => Values::Numbers(numbers.take(rows)),
            Values::Texts(codes, own) => Values::Texts(codes.take(rows), Arc::clone(own)),
            Values::Other(array) => {
                check_list_copies(array, rows)?;
                Values::Other(take(array, &UInt32Array::from(rows.to_vec()), None)?)
            }
        };
        let nulls = self.nulls.as_ref();
        let nulls = nulls.map(|nulls| NullBuffer::new(gather_bits(nulls.inner(), rows)));
        Ok(Self::new(self.data_type.clone(), values, nulls))
    }

    pub(crate) fn selected(&self, rows: &Selection) -> Result<Self> {
        let values = match &self.values {
            Values::Bools(bools) => Values::Bools(rows.bits(bools)),
            Values::Numbers(numbers) => Values::Numbers(numbers.selected(rows)),
            Values::Texts(codes, own) => Values::Texts(codes.selected(rows), Arc::clone(own)),
            Values::Other(_) => return self.take(rows.rows()),
        };
        let nulls = self.nulls.as_ref();
        let nulls = nulls.map(|nulls| NullBuffer::new(rows.bits(nulls.inner())));
        Ok(Self::new(self.data_type.clone(), values, nulls))
    }

    /// As [`Self::take`], with a NULL for [`NONE`].
    pub(crate) fn take_or_null(&self, rows: &[u32]) -> Result<Self> {
        let found = NullBuffer::new(mask_where(rows, |row| row != NONE));
        if found.null_count() == 0 {
            return self.take(rows);
        }
        if found.null_count() == rows.len() {
            return Self::of_nulls(&self.data_type, rows.len());
        }
        let taken = self.take(&mapped(rows, |row| if row == NONE { 0 } else { row }))?;
        let nulls = NullBuffer::union(taken.nulls.as_ref(), Some(&found));
        Ok(Self { nulls, ..taken })
    }

    /// Its first value, `rows` times.
    pub(crate) fn repeated(&self, rows: usize) -> Result<Self> {
        let constant = |numbers: &Numbers| Numbers::constant(numbers.value(0), rows);
        let values = match &self.values {
            Values::Bools(bools) if bools.value(0) => Values::Bools(BooleanBuffer::new_set(rows)),
            Values::Bools(_) => Values::Bools(BooleanBuffer::new_unset(rows)),
            Values::Numbers(numbers) => Values::Numbers(constant(numbers)),
            Values::Texts(codes, own) => Values::Texts(constant(codes), Arc::clone(own)),
            Values::Other(_) => return self.take(&vec![0; rows]),
        };
        let nulls = self.nulls.as_ref().filter(|nulls| nulls.is_null(0));
        let nulls = nulls.map(|_| NullBuffer::new_null(rows));
        Ok(Self::new(self.data_type.clone(), values, nulls))
    }

    /// The rows of at least one column of the same type, in turn.
    ///
    /// # Errors
    /// Their text exceeds 2 GiB, or their types differ.
    pub fn concat(parts: &[&Self]) -> Result<Self> {
        let first = parts[0];
        let mut parts = parts.to_vec();
        parts.retain(|part| part.rows() > 0);
        if parts.len() <= 1 {
            return Ok(Self::clone(parts.first().unwrap_or(&first)));
        }
        let numbers: Option<Vec<&Numbers>> = parts.iter().map(|part| part.numbers()).collect();
        let values = if let Some(numbers) = numbers {
            Values::Numbers(Numbers::concat(&numbers))
        } else if let Some((codes, dictionary)) = common_codes(&parts)? {
            Values::Texts(Numbers::concat(&Vec::from_iter(&codes)), dictionary)
        } else {
            let arrays = parts.iter().map(|part| part.to_arrow());
            let arrays = arrays.collect::<Result<Vec<_>>>()?;
            let all = concat(&Vec::from_iter(arrays.iter().map(AsRef::as_ref)))?;
            return Ok(without_text(&all));
        };
        let nulls = parts.iter().map(|part| (part.rows(), part.nulls.clone()));
        let nulls = joined_nulls(&Vec::from_iter(nulls));
        Ok(Self::new(first.data_type.clone(), values, nulls))
    }

    /// As [`Self::concat`], but it stays packed if the values of `later` fit its form.
    pub(crate) fn appended(&self, later: &Self) -> Result<Self> {
        let values = match (&self.values, &later.values) {
            (Values::Numbers(own), Values::Numbers(more)) => {
                own.appended(more).map(Values::Numbers)
            }
            // A larger dictionary has strings that rarely repeat, and would not have all of them.
            (Values::Texts(own, known), Values::Texts(more, theirs))
                if known.size() <= self.rows() / ROWS_PER_KNOWN_STRING =>
            {
                let codes = more.looked_up(&theirs.codes_in(known), 0);
                let is_known = !codes.contains(&NONE);
                let codes = is_known.then(|| Numbers::of_codes(codes, known.size()));
                let codes = codes.and_then(|codes| own.appended(&codes));
                codes.map(|codes| Values::Texts(codes, Arc::clone(known)))
            }
            _ => None,
        };
        let Some(values) = values else {
            return Self::concat(&[self, later]);
        };
        let nulls = joined_nulls(&[self, later].map(|own| (own.rows(), own.nulls.clone())));
        Ok(Self::new(self.data_type.clone(), values, nulls))
    }

    /// Whether its numbers or codes have fewer than 64 bits.
    pub(crate) fn is_packed(&self) -> bool {
        matches!(&self.values, Values::Numbers(own) | Values::Texts(own, _) if own.is_packed())
    }

    /// The same values in the fewest bytes. A dictionary then has only the strings that are used,
    /// in the order of their first rows, so that neighbouring rows have a small range of codes.
    ///
    /// # Errors
    /// None in practice.
    pub fn packed(&self) -> Result<Self> {
        let values = match &self.values {
            Values::Numbers(numbers) => Values::Numbers(numbers.packed()),
            Values::Texts(codes, dictionary) => {
                let mut renumbered = vec![NONE; dictionary.size()];
                let mut used: Vec<u32> = Vec::new();
                let mut codes = codes.distances(0).to_vec();
                for code in &mut codes {
                    let new = &mut renumbered[*code as usize];
                    if *new == NONE {
                        *new = used.len() as u32;
                        used.push(*code);
                    }
                    *code = *new;
                }
                let codes = Numbers::of_codes(codes, used.len()).packed();
                let strings = take(dictionary.strings(), &UInt32Array::from(used), None)?;
                Values::Texts(codes, Dictionary::new(strings.as_string().clone()))
            }
            other => other.clone(),
        };
        Ok(Self::new(
            self.data_type.clone(),
            values,
            self.nulls.clone(),
        ))
    }

    /// The same text with the codes of `other`, which must have all strings of its dictionary.
    #[must_use]
    pub fn recoded(&self, other: &Arc<Dictionary>) -> Self {
        let Values::Texts(codes, own) = &self.values else {
            return self.clone();
        };
        let codes = codes.looked_up(&own.codes_in(other), 0);
        let codes = Numbers::of_codes(codes, other.size()).packed();
        let values = Values::Texts(codes, Arc::clone(other));
        Self::new(self.data_type.clone(), values, self.nulls.clone())
    }

    /// The memory of its rows, without a dictionary.
    pub fn row_bytes(&self) -> usize {
        let values = match &self.values {
            Values::Bools(bools) => bools.len() / 8,
            Values::Numbers(numbers) | Values::Texts(numbers, _) => numbers.bytes(),
            Values::Other(array) => array.get_buffer_memory_size(),
        };
        values + self.nulls.as_ref().map_or(0, |nulls| nulls.len() / 8)
    }

    /// The memory of its rows and its dictionary.
    pub fn bytes(&self) -> usize {
        match &self.values {
            Values::Texts(_, dictionary) => self.row_bytes() + dictionary.bytes(),
            _ => self.row_bytes(),
        }
    }
}

/// Fails if the lists at `rows` are much larger than `array`, as when each row of a person gets
/// a list of all of them.
fn check_list_copies(array: &ArrayRef, rows: &[u32]) -> Result<()> {
    let Some(lists) = array.as_list_opt::<i32>() else {
        return Ok(());
    };
    let items = lists.values();
    let bytes = items.to_data().get_slice_memory_size()?;
    let item_bytes = bytes.div_ceil(items.len().max(1));
    let lengths = rows
        .iter()
        .map(|row| lists.value_length(*row as usize) as usize);
    let added = lengths.sum::<usize>().saturating_sub(items.len());
    if added.saturating_mul(item_bytes) > COPIED_LIST_BYTES_MAX {
        let reason = "the copies of lists are too large for a block";
        return Err(ArrowError::MemoryError(reason.into()));
    }
    Ok(())
}

/// The codes of text columns in one dictionary; `None` if any is not text.
pub(crate) fn common_codes(parts: &[&Column]) -> Result<Option<(Vec<Numbers>, Arc<Dictionary>)>> {
    let mut texts = Vec::with_capacity(parts.len());
    let mut used: Vec<&Arc<Dictionary>> = Vec::new();
    for part in parts {
        let Values::Texts(codes, dictionary) = &part.values else {
            return Ok(None);
        };
        let nulls = part.nulls.as_ref().map_or(0, NullBuffer::null_count);
        texts.push((nulls < part.rows()).then_some((codes, dictionary)));
        if nulls < part.rows() && used.iter().all(|own| own.id() != dictionary.id()) {
            used.push(dictionary);
        }
    }
    let mut encoder = Encoder::default();
    let mut known = vec![Vec::new(); used.len()];
    let mut all = Vec::with_capacity(parts.len());
    for (part, text) in parts.iter().zip(texts) {
        all.push(match text {
            None => Numbers::constant(0, part.rows()),
            Some((codes, _)) if used.len() == 1 => codes.clone(),
            Some((codes, dictionary)) => {
                let position = used.iter().position(|own| own.id() == dictionary.id());
                let known = &mut known[position.unwrap_or(0)];
                let is_constant = codes.bounds().0 == codes.bounds().1;
                let rows = if is_constant { 1 } else { codes.rows() };
                let mut common = Vec::with_capacity(rows);
                let positions = codes.slice(0, rows).distances(0);
                encoder.add_coded(dictionary.strings(), &positions, known, &mut common)?;
                let last = common.iter().max().copied().unwrap_or(0);
                if is_constant {
                    Numbers::constant(last.into(), codes.rows())
                } else {
                    Numbers::of_codes(common, last as usize + 1)
                }
            }
        });
    }
    Ok(Some(match used.as_slice() {
        [only] => (all, Arc::clone(only)),
        _ => (all, encoder.finish()),
    }))
}

/// The strings of a text column, or those of its dictionary.
fn strings_of(array: &ArrayRef) -> Option<&StringArray> {
    let coded = array.as_dictionary_opt::<Int32Type>();
    coded.map_or(array, |coded| coded.values()).as_string_opt()
}

fn texts_of(parts: &[ArrayRef]) -> Result<Column> {
    let mut encoder = Encoder::default();
    let mut codes = Vec::with_capacity(parts.iter().map(|part| part.len()).sum());
    let mut known = Vec::new();
    let mut last: Option<&StringArray> = None;
    for (part, strings) in parts.iter().zip(parts.iter().filter_map(strings_of)) {
        let Some(coded) = part.as_dictionary_opt::<Int32Type>() else {
            encoder.add(strings, &mut codes)?;
            continue;
        };
        let is_same = last.is_some_and(|last| {
            last.offsets().ptr_eq(strings.offsets()) && last.values().ptr_eq(strings.values())
        });
        if !is_same {
            known.clear();
        }
        last = Some(strings);
        let positions: ScalarBuffer<u32> = coded.keys().values().inner().clone().into();
        encoder.add_coded(strings, &positions, &mut known, &mut codes)?;
    }
    let dictionary = encoder.finish();
    let values = Values::Texts(Numbers::of_codes(codes, dictionary.size()), dictionary);
    let nulls = parts.iter().map(|part| (part.len(), part.logical_nulls()));
    let nulls = joined_nulls(&Vec::from_iter(nulls));
    Ok(Column::new(DataType::Utf8, values, nulls))
}

/// The NULLs of parts with so many rows, in turn.
fn joined_nulls(parts: &[(usize, Option<NullBuffer>)]) -> Option<NullBuffer> {
    parts.iter().find(|(_, nulls)| nulls.is_some())?;
    let mut valid = BooleanBufferBuilder::new(parts.iter().map(|(rows, _)| rows).sum());
    for (rows, nulls) in parts {
        match nulls {
            Some(nulls) => valid.append_buffer(nulls.inner()),
            None => valid.append_n(*rows, true),
        }
    }
    Some(NullBuffer::new(valid.finish()))
}

fn without_text(array: &ArrayRef) -> Column {
    let nulls = array.logical_nulls().filter(|own| own.null_count() > 0);
    if let Some(bools) = array.as_boolean_opt() {
        return Column::of_bools(bools.values().clone(), nulls);
    }
    let Some(mut values) = narrowed(array) else {
        let values = Values::Other(Arc::clone(array));
        return Column::new(array.data_type().clone(), values, nulls);
    };
    if let Some(nulls) = &nulls {
        // A NULL must not widen the bounds.
        let filler = nulls.valid_indices().next().map_or(0, |row| values[row]);
        let mut filled = values.to_vec();
        replace_where(&mut filled, &!nulls.inner(), |_| filler);
        values = filled.into();
    }
    let data_type = match array.data_type() {
        DataType::Decimal64(digits, scale) => DataType::Decimal128(*digits, *scale),
        other => other.clone(),
    };
    Column::new(data_type, Values::Numbers(Numbers::new(values)), nulls)
}

/// The values of `array`, if they are exact numbers that fit 64 bits.
fn narrowed(array: &ArrayRef) -> Option<ScalarBuffer<i64>> {
    let widened = |values: &[i32]| values.iter().map(|value| i64::from(*value)).collect();
    Some(match array.data_type() {
        DataType::Int64 => array.as_primitive::<Int64Type>().values().clone(),
        DataType::Decimal64(..) => array.as_primitive::<Decimal64Type>().values().clone(),
        DataType::Timestamp(TimeUnit::Microsecond, _) => {
            let instants = array.as_primitive::<TimestampMicrosecondType>();
            instants.values().clone()
        }
        DataType::Int32 => widened(array.as_primitive::<Int32Type>().values()),
        DataType::Date32 => widened(array.as_primitive::<Date32Type>().values()),
        DataType::UInt64 => {
            let values = array.as_primitive::<UInt64Type>().values();
            let fits = values.iter().all(|value| i64::try_from(*value).is_ok());
            fits.then(|| values.inner().clone().into())?
        }
        DataType::Decimal128(..) => {
            let mut fits = true;
            let wide = array.as_primitive::<Decimal128Type>().values();
            let values = Vec::from_iter(wide.iter().map(|value| {
                fits &= i128::from(*value as i64) == *value;
                *value as i64
            }));
            fits.then(|| values.into())?
        }
        _ => return None,
    })
}

/// The opposite of [`narrowed`].
fn typed(numbers: &Numbers, data_type: &DataType, nulls: Option<NullBuffer>) -> ArrayRef {
    let short = || ScalarBuffer::from(numbers.map(|value| value as i32));
    match data_type {
        DataType::Int32 => Arc::new(Int32Array::new(short(), nulls)),
        DataType::Date32 => Arc::new(Date32Array::new(short(), nulls)),
        DataType::UInt64 => Arc::new(UInt64Array::new(
            numbers.values().into_inner().into(),
            nulls,
        )),
        DataType::Timestamp(_, zone) => {
            let instants = TimestampMicrosecondArray::new(numbers.values(), nulls);
            Arc::new(instants.with_timezone_opt(zone.clone()))
        }
        DataType::Decimal128(..) => {
            let decimals = Decimal128Array::new(numbers.map(i128::from).into(), nulls);
            Arc::new(decimals.with_data_type(data_type.clone()))
        }
        _ => Arc::new(Int64Array::new(numbers.values(), nulls)),
    }
}
