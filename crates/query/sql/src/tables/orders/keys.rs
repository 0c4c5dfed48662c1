//! The keys of orders, in a form that can be compared across batches and tables.

use std::sync::Arc;

use arrow::array::{
    Array, ArrayRef, AsArray, Decimal128Array, Int64Array, RecordBatch, StringArray,
};
use arrow::buffer::{BooleanBuffer, ScalarBuffer};
use arrow::compute::kernels::zip::zip;
use arrow::compute::{cast, is_null};
use arrow::datatypes::{DataType, Int32Type, Int64Type};
use arrow::row::{RowConverter, Rows, SortField};
use datafusion::common::Result;
use tagma_core::schema::{Name, TableSchema};

use super::columns::{converted, named, plain, times};
use crate::arrow_types::{ONEID, SEQ};
use crate::columns::numbers;

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Key<'k> {
    Number(i64),
    Bytes(&'k [u8]),
}

/// The columns of a table by which its rows are matched, besides `oneid`.
pub(super) struct KeyColumns {
    pub(super) columns: Vec<KeyColumn>,
    /// A time that must be equal too. It is cheaper to compare than a string.
    pub(super) time: Option<String>,
}

pub(super) struct KeyColumn {
    pub(super) name: String,
    /// Whether the other table has another type for it.
    pub(super) is_compared_as_text: bool,
}

/// The keys of one batch.
pub(super) struct KeyedRows {
    pub(super) oneids: ScalarBuffer<i64>,
    times: Option<ScalarBuffer<i64>>,
    keys: KeyValues,
    /// The rows to match. None of them has a NULL in its key.
    pub(super) selected: BooleanBuffer,
}

enum KeyValues {
    Numbers(ScalarBuffer<i64>),
    Strings(StringArray),
    Coded(ScalarBuffer<i32>, StringArray),
    Encoded(Rows),
}

impl KeyColumns {
    /// The columns `names` of `table`, which are compared with the columns `others` of `other`.
    pub(super) fn new(
        table: &TableSchema,
        names: &[Name],
        other: &TableSchema,
        others: &[Name],
    ) -> Self {
        let type_of = |table: &TableSchema, name: &Name| {
            table.column(name.as_str()).map(|own| own.column_type)
        };
        let columns = names.iter().zip(others).map(|(name, partner)| KeyColumn {
            name: name.to_string(),
            is_compared_as_text: type_of(table, name) != type_of(other, partner),
        });
        Self {
            columns: columns.collect(),
            time: None,
        }
    }

    /// The keys of a parent and of its stored child, each with its time.
    pub(super) fn of_parent_and_child(parent: &TableSchema, child: &TableSchema) -> [Self; 2] {
        let link = child.parent_key().unwrap_or_default();
        let mut of_parent = Self::new(parent, &parent.key, child, link);
        let mut of_child = Self::new(child, link, parent, &parent.key);
        if parent.time_type() == child.time_type() {
            of_parent.time = parent.time.as_ref().map(ToString::to_string);
            of_child.time = child.time.as_ref().map(ToString::to_string);
        }
        [of_parent, of_child]
    }

    /// The columns that [`Self::read`] needs besides `oneid`.
    pub(super) fn names(&self) -> Vec<String> {
        let names = self.columns.iter().map(|column| column.name.clone());
        names.chain(self.time.clone()).collect()
    }

    /// `batch` with a negative number in place of each NULL in a numeric or string key column.
    /// Such a row is an order of its own, and its lines need a key to be one occurrence.
    pub(super) fn without_nulls(&self, batch: &RecordBatch) -> Result<RecordBatch> {
        let fields = batch.schema_ref().fields();
        let mut columns: Vec<(&str, ArrayRef)> = Vec::with_capacity(fields.len());
        for (field, column) in fields.iter().zip(batch.columns()) {
            let mut column = Arc::clone(column);
            let is_key = self.columns.iter().any(|own| own.name == *field.name());
            if is_key && column.logical_null_count() > 0 {
                column = plain(&column)?;
                let seqs = numbers(batch, SEQ)?.values();
                if let Some(keys) = substitute_keys(seqs, column.data_type())? {
                    column = zip(&is_null(column.as_ref())?, &keys, &column)?;
                }
            }
            columns.push((field.name().as_str(), column));
        }
        Ok(RecordBatch::try_from_iter(columns)?)
    }

    /// The keys of the `selected` rows of `batch`; `None`: of all rows.
    pub(super) fn read(
        &self,
        batch: &RecordBatch,
        selected: Option<&BooleanBuffer>,
    ) -> Result<KeyedRows> {
        let all = || BooleanBuffer::new_set(batch.num_rows());
        let mut selected = selected.cloned().unwrap_or_else(all);
        let mut columns = Vec::with_capacity(self.columns.len());
        for own in &self.columns {
            let mut column = named(batch, &own.name)?.clone();
            if own.is_compared_as_text {
                column = converted(&column, &DataType::Utf8)?;
            }
            if let Some(valid) = column.logical_nulls() {
                selected = &selected & valid.inner();
            }
            columns.push(column);
        }
        let time = self.time.as_deref().map(|name| times(batch, name));
        Ok(KeyedRows {
            oneids: numbers(batch, ONEID)?.values().clone(),
            times: time.transpose()?,
            keys: KeyValues::new(&columns)?,
            selected,
        })
    }
}

/// A negative key for each `_seq`; `None` for a type without such values, such as a date.
fn substitute_keys(seqs: &[i64], data_type: &DataType) -> Result<Option<ArrayRef>> {
    match data_type {
        DataType::Int64 | DataType::Utf8 => {
            let negated = Int64Array::from_iter_values(seqs.iter().map(|seq| -seq));
            Ok(Some(cast(&negated, data_type)?))
        }
        DataType::Decimal128(digits, _) => {
            // Keys repeat only when the column's digits are used up.
            let count = 10_i128.pow(u32::from(*digits)) - 1;
            let negated = seqs.iter().map(|seq| -1 - i128::from(*seq) % count);
            let keys = Decimal128Array::from_iter_values(negated);
            Ok(Some(Arc::new(keys.with_data_type(data_type.clone()))))
        }
        _ => Ok(None),
    }
}

impl KeyValues {
    fn new(columns: &[ArrayRef]) -> Result<Self> {
        if let [column] = columns {
            if let Some(numbers) = column.as_primitive_opt::<Int64Type>() {
                return Ok(Self::Numbers(numbers.values().clone()));
            }
            if let Some(strings) = column.as_string_opt::<i32>() {
                return Ok(Self::Strings(strings.clone()));
            }
            if let Some(coded) = column.as_dictionary_opt::<Int32Type>() {
                let strings = coded.values().as_string::<i32>().clone();
                return Ok(Self::Coded(coded.keys().values().clone(), strings));
            }
        }
        let columns: Vec<ArrayRef> = columns.iter().map(plain).collect::<Result<_>>()?;
        let types = columns.iter().map(|column| column.data_type().clone());
        let converter = RowConverter::new(types.map(SortField::new).collect())?;
        Ok(Self::Encoded(converter.convert_columns(&columns)?))
    }
}

impl KeyedRows {
    /// The key of a selected row.
    #[inline]
    pub(super) fn key(&self, row: usize) -> Key<'_> {
        match &self.keys {
            KeyValues::Numbers(numbers) => Key::Number(numbers[row]),
            KeyValues::Strings(strings) => Key::Bytes(bytes_at(strings, row)),
            KeyValues::Coded(codes, strings) => Key::Bytes(bytes_at(strings, codes[row] as usize)),
            KeyValues::Encoded(rows) => Key::Bytes(rows.row(row).data()),
        }
    }

    /// 0 if times are not compared.
    #[inline]
    pub(super) fn time(&self, row: usize) -> i64 {
        self.times.as_ref().map_or(0, |times| times[row])
    }
}

/// `StringArray::value` is not inlined.
#[inline]
fn bytes_at(strings: &StringArray, row: usize) -> &[u8] {
    let offsets = strings.value_offsets();
    &strings.value_data()[offsets[row] as usize..offsets[row + 1] as usize]
}
