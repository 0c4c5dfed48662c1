//! Reduces rows of the source and of the table to what a comparison needs.

use arrow::{
    array::{Array, ArrayRef, RecordBatch},
    compute::cast,
    error::ArrowError,
    row::{RowConverter, Rows, SortField},
};
use tagma_cells::column_data_type;
use tagma_client::Failure;
use tagma_core::schema::{CLEAR_COLUMN, Column, Name, TableKind, TableSchema};
use xxhash_rust::xxh3::{xxh3_64_with_seed, xxh3_128};

/// The `owner` of a row that has no person, or whose person does not exist yet.
pub(super) const NO_OWNER: i64 = 0;

/// The `owner` of a guest's row.
pub(super) const GUEST: i64 = -1;

/// The hash of NULL. No value has it.
pub(super) const NULL_HASH: u64 = 0;

/// Where a row comes from, and what kind of row it is.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum RowKind {
    /// A row of the table. All others are rows of the source.
    Stored,
    Source,
    /// Writing it would attach an identifier or merge people.
    Linking,
    /// Its `_deleted` is true.
    Deletion,
    /// It has a value that does not fit its column.
    Invalid,
}

impl RowKind {
    /// In the order of their discriminants.
    pub(super) const ALL: [Self; 5] = [
        Self::Stored,
        Self::Source,
        Self::Linking,
        Self::Deletion,
        Self::Invalid,
    ];
}

/// One row.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct Fingerprint {
    /// The hash of what makes rows replace each other: the key, the person, or both.
    pub(super) identity: u128,
    pub(super) kind: RowKind,
    /// Its number on its side, from 0.
    pub(super) row: u64,
    pub(super) owner: i64,
    /// Bytes that sort as the version does.
    pub(super) version: Vec<u8>,
    /// For attributes, a hash per column. Otherwise one hash of all columns.
    pub(super) values: Vec<u64>,
}

/// The columns by which rows are compared.
pub(super) struct ComparedColumns {
    pub(super) kind: TableKind,
    /// Whether the person is part of a row's identity.
    pub(super) is_per_person: bool,
    /// For an events table, the cursor column.
    pub(super) key: Vec<Column>,
    /// For an attributes table, the time column.
    version: Option<Column>,
    values: Vec<Column>,
}

impl ComparedColumns {
    /// The columns of `table` that a source with the columns `names` fills.
    pub(super) fn new(table: &TableSchema, names: &[&Name], cursor: &str) -> Self {
        let column = |name: &Name| table.column(name.as_str()).cloned();
        let (key, version) = match table.kind {
            TableKind::Events => (Vec::from_iter(tagma_cells::column_name(cursor)), None),
            TableKind::Attributes => (Vec::new(), table.time.as_ref()),
            TableKind::Keyed | TableKind::Reference => (table.key.clone(), table.version.as_ref()),
        };
        let is_value = |name: &&Name| {
            name.as_str() != CLEAR_COLUMN && !key.contains(name) && version != Some(*name)
        };
        let values = names.iter().copied().filter(is_value);
        Self {
            kind: table.kind,
            is_per_person: matches!(table.kind, TableKind::Attributes | TableKind::Keyed)
                && !table.has_table_keys(),
            values: values.filter_map(column).collect(),
            key: key.iter().filter_map(column).collect(),
            version: version.and_then(column),
        }
    }

    /// Each column once.
    pub(super) fn all(&self) -> impl Iterator<Item = &Column> {
        let version = self.version.iter().filter(|own| !self.key.contains(own));
        self.key.iter().chain(version).chain(&self.values)
    }

    /// The rows of a batch, numbered from `first`, all of the kind [`RowKind::Stored`].
    pub(super) fn fingerprints(
        &self,
        batch: &RecordBatch,
        owners: &[i64],
        first: u64,
    ) -> Result<Vec<Fingerprint>, Failure> {
        let encoded = |columns: &[Column]| -> Result<Vec<EncodedColumn>, Failure> {
            let columns = columns.iter().map(|column| typed(batch, column));
            columns.map(|array| EncodedColumn::new(array?)).collect()
        };
        let (key, values) = (encoded(&self.key)?, encoded(&self.values)?);
        let version = encoded(self.version.as_slice())?.pop();
        let (mut fingerprints, mut bytes) = (Vec::with_capacity(owners.len()), Vec::new());
        for (row, owner) in owners.iter().enumerate() {
            bytes.clear();
            if self.is_per_person {
                bytes.extend_from_slice(&owner.to_le_bytes());
            }
            for column in &key {
                bytes.extend_from_slice(column.bytes(row));
            }
            fingerprints.push(Fingerprint {
                identity: xxh3_128(&bytes),
                kind: RowKind::Stored,
                row: first + row as u64,
                owner: *owner,
                version: (version.as_ref()).map_or_else(Vec::new, |own| own.bytes(row).to_vec()),
                values: match self.kind {
                    TableKind::Attributes => values.iter().map(|own| own.hash(row)).collect(),
                    _ => vec![row_hash(&values, row)],
                },
            });
        }
        Ok(fingerprints)
    }
}

/// A column of `batch`, with the type that writes have.
pub(super) fn typed(batch: &RecordBatch, column: &Column) -> Result<ArrayRef, Failure> {
    let array = batch.column_by_name(column.name.as_str());
    let array = array.ok_or_else(|| Failure::internal("a column is missing", &column.name))?;
    cast(array, &column_data_type(column.column_type)).map_err(arrow_failure)
}

pub(super) fn arrow_failure(error: ArrowError) -> Failure {
    Failure::internal("cannot compare rows", error)
}

/// A column whose values are bytes that sort like the values, with NULL first.
pub(super) struct EncodedColumn {
    array: ArrayRef,
    rows: Rows,
}

impl EncodedColumn {
    pub(super) fn new(array: ArrayRef) -> Result<Self, Failure> {
        let converter = RowConverter::new(vec![SortField::new(array.data_type().clone())]);
        let rows = converter.and_then(|own| own.convert_columns(std::slice::from_ref(&array)));
        let rows = rows.map_err(arrow_failure)?;
        Ok(Self { array, rows })
    }

    pub(super) fn bytes(&self, row: usize) -> &[u8] {
        self.rows.row(row).data()
    }

    fn hash(&self, row: usize) -> u64 {
        if self.array.is_null(row) {
            return NULL_HASH;
        }
        xxh3_64_with_seed(self.bytes(row), 0).max(NULL_HASH + 1)
    }
}

/// One hash of all values of a row.
pub(super) fn row_hash(columns: &[EncodedColumn], row: usize) -> u64 {
    let add = |hash, column: &EncodedColumn| xxh3_64_with_seed(column.bytes(row), hash);
    columns.iter().fold(0, add)
}
