//! [`TableSample`]: what a proposal knows about a file, a sheet or a database table.

use tagma_core::schema::{ColumnType, Name};

/// The columns and first rows of a source.
#[derive(Debug, Clone)]
pub struct TableSample {
    /// The name of the file, or of the database table.
    pub source: String,
    /// For a part file, the directory of its table, followed by its partitions. Otherwise empty.
    pub directory: String,
    /// Empty unless the source is a workbook with several sheets.
    pub sheet: String,
    /// The number of rows in the source, which may be an estimate.
    pub row_count: u64,
    /// Whether the sample has every row.
    pub is_complete: bool,
    /// The columns, in the source's order. All have the same number of values.
    pub columns: Vec<ColumnSample>,
    /// The declared or detected key. Empty: none.
    pub key: Vec<Name>,
}

/// A column of a [`TableSample`].
#[derive(Debug, Clone)]
pub struct ColumnSample {
    /// The name that a load gives it.
    pub name: Name,
    /// The name as it is written in the source.
    pub header: String,
    /// `None`: it cannot be loaded.
    pub column_type: Option<ColumnType>,
    /// One value per sampled row. NULL is the empty string.
    pub values: Vec<String>,
    /// The number of values that are not NULL, possibly in more rows than `values` has.
    pub value_count: u64,
    /// The number of different values among them.
    pub distinct_count: u64,
    /// Its comment in a database. Empty: none.
    pub comment: String,
    /// The `source` that a declared foreign key refers to. Empty: none.
    pub foreign_table: String,
    /// The `header` that it refers to. Empty: none.
    pub foreign_column: String,
}
