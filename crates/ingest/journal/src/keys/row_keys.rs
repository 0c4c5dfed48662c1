//! The key hash and the version of each row of a batch.

use std::hash::{BuildHasherDefault, Hash, Hasher};

use arrow::{
    array::{Array, ArrayRef, AsArray, BooleanArray, RecordBatch, StringArray},
    buffer::NullBuffer,
    datatypes::{DataType, Date32Type, Decimal128Type, Int64Type, TimestampMicrosecondType},
};
use tagma_core::{
    ErrorKind,
    schema::{ARRIVAL, Name, TableSchema},
};
use xxhash_rust::xxh3::{xxh3_64_with_seed, xxh3_128_with_seed};

use crate::{Error, Result};

/// 96 bits of a key's hash. Among a billion keys, two collide with a probability below 10^-11.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct KeyHash(pub(super) [u32; 3]);

/// Uses the bits of a [`KeyHash`] as they are.
#[derive(Debug, Default)]
pub(super) struct KeyHasher(u64);

/// A map by key.
pub(super) type ByKey<V> = std::collections::HashMap<KeyHash, V, BuildHasherDefault<KeyHasher>>;

/// A set of keys.
pub(super) type KeySet = std::collections::HashSet<KeyHash, BuildHasherDefault<KeyHasher>>;

/// A value of a key or version column. Values of one column compare like the column's.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Cell<'a> {
    Null,
    Number(i128),
    Text(&'a str),
}

/// The key and version columns of a batch.
pub(super) struct RowKeys<'a> {
    key: Vec<Column<'a>>,
    version: Option<Column<'a>>,
    seed: u64,
    buffer: Vec<u8>,
}

/// An optional column of integers, dates or timestamps.
pub(super) struct NumberColumn<'a>(Option<Column<'a>>);

/// A key, version or time column of a batch.
pub(super) struct Column<'a> {
    nulls: Option<&'a NullBuffer>,
    values: Values<'a>,
}

enum Values<'a> {
    Bool(&'a BooleanArray),
    Date(&'a [i32]),
    Int(&'a [i64]),
    Decimal(&'a [i128]),
    Text(&'a StringArray),
}

impl KeyHash {
    /// The highest eight bits, which [`KeyHasher`] does not use.
    pub(super) fn partition(self) -> usize {
        (self.0[0] >> 24) as usize
    }
}

impl Hash for KeyHash {
    fn hash<H: Hasher>(&self, state: &mut H) {
        state.write_u64((u64::from(self.0[2]) << 32) | u64::from(self.0[1]));
    }
}

impl Hasher for KeyHasher {
    fn finish(&self) -> u64 {
        self.0
    }

    fn write(&mut self, bytes: &[u8]) {
        for byte in bytes {
            self.0 = self.0.rotate_left(8) ^ u64::from(*byte);
        }
    }

    fn write_u64(&mut self, bits: u64) {
        self.0 = bits;
    }
}

impl<'a> RowKeys<'a> {
    /// # Errors
    /// Internal if a column is missing or has a type that no key or version can have.
    pub(super) fn new(
        rows: &'a RecordBatch,
        key: &[String],
        version: Option<&str>,
        seed: u64,
    ) -> Result<Self> {
        let column = |name: &str| Column::named(rows, name);
        Ok(Self {
            key: key.iter().map(|name| column(name)).collect::<Result<_>>()?,
            version: version.map(column).transpose()?,
            seed,
            buffer: Vec::new(),
        })
    }

    /// The keys in the columns `key`, without versions.
    ///
    /// # Errors
    /// As [`RowKeys::new`].
    pub(super) fn of_columns(rows: &'a RecordBatch, key: &[Name], seed: u64) -> Result<Self> {
        let key = Vec::from_iter(key.iter().map(ToString::to_string));
        Self::new(rows, &key, None, seed)
    }

    /// `None` if the key has a null. Key files store these hashes.
    pub(super) fn hash(&mut self, row: usize) -> Option<KeyHash> {
        let seed = self.seed;
        let hash = xxh3_128_with_seed(self.encoded(row)?, seed);
        Some(KeyHash([0, 32, 64].map(|shift| (hash >> shift) as u32)))
    }

    /// The bytes that are hashed; `None` if the key has a null.
    pub(super) fn encoded(&mut self, row: usize) -> Option<&[u8]> {
        self.buffer.clear();
        for column in &self.key {
            match column.cell(row) {
                Cell::Null => return None,
                Cell::Number(number) => self.buffer.extend_from_slice(&number.to_le_bytes()),
                Cell::Text(text) => {
                    let length = text.len() as u32;
                    self.buffer.extend_from_slice(&length.to_le_bytes());
                    self.buffer.extend_from_slice(text.as_bytes());
                }
            }
        }
        Some(self.buffer.as_slice())
    }

    /// The hash of a row's scope, in which null equals the empty string. Coverages store it.
    pub(super) fn scope(&self, row: usize) -> u64 {
        self.key
            .iter()
            .fold(0, |seed, column| match column.cell(row) {
                Cell::Null => xxh3_64_with_seed(&[], seed),
                Cell::Number(number) => xxh3_64_with_seed(&number.to_le_bytes(), seed),
                Cell::Text(text) => xxh3_64_with_seed(text.as_bytes(), seed),
            })
    }

    /// Null in a table without a version.
    pub(super) fn version(&self, row: usize) -> Cell<'a> {
        let version = self.version.as_ref();
        version.map_or(Cell::Null, |column| column.cell(row))
    }
}

impl<'a> NumberColumn<'a> {
    /// Without a name, every value is null.
    ///
    /// # Errors
    /// As [`RowKeys::new`].
    pub(super) fn new(rows: &'a RecordBatch, name: Option<&str>) -> Result<Self> {
        Ok(Self(
            name.map(|name| Column::named(rows, name)).transpose()?,
        ))
    }

    /// The `_arrival` of rows of `table`, which only a table with copies has.
    ///
    /// # Errors
    /// As [`RowKeys::new`].
    pub(super) fn arrivals(rows: &'a RecordBatch, table: &TableSchema) -> Result<Self> {
        Self::new(rows, table.has_arrivals().then_some(ARRIVAL))
    }

    pub(super) fn get(&self, row: usize) -> Option<i64> {
        match self.0.as_ref()?.cell(row) {
            Cell::Number(number) => i64::try_from(number).ok(),
            Cell::Null | Cell::Text(_) => None,
        }
    }
}

impl<'a> Column<'a> {
    pub(super) fn named(rows: &'a RecordBatch, name: &str) -> Result<Self> {
        rows.column_by_name(name).and_then(Self::of).ok_or_else(|| {
            let message = format!("the rows have no key or version column `{name}`");
            Error::new(ErrorKind::Internal, message)
        })
    }

    fn of(array: &'a ArrayRef) -> Option<Self> {
        let values = match array.data_type() {
            DataType::Boolean => Values::Bool(array.as_boolean()),
            DataType::Date32 => Values::Date(array.as_primitive::<Date32Type>().values()),
            DataType::Int64 => Values::Int(array.as_primitive::<Int64Type>().values()),
            DataType::Timestamp(..) => Values::Int(
                array
                    .as_primitive_opt::<TimestampMicrosecondType>()?
                    .values(),
            ),
            DataType::Decimal128(..) => {
                Values::Decimal(array.as_primitive::<Decimal128Type>().values())
            }
            DataType::Utf8 => Values::Text(array.as_string()),
            _ => return None,
        };
        let nulls = array.nulls();
        Some(Self { nulls, values })
    }

    pub(super) fn cell(&self, row: usize) -> Cell<'a> {
        if self.nulls.is_some_and(|nulls| nulls.is_null(row)) {
            return Cell::Null;
        }
        match self.values {
            Values::Bool(values) => Cell::Number(values.value(row).into()),
            Values::Date(values) => Cell::Number(values[row].into()),
            Values::Int(values) => Cell::Number(values[row].into()),
            Values::Decimal(values) => Cell::Number(values[row]),
            Values::Text(values) => Cell::Text(values.value(row)),
        }
    }
}
