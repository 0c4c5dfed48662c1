//! A coordinator's request for the keys and versions of a table's rows on one shard.

use serde::{Deserialize, Serialize};

use super::RowSet;
use crate::{
    Value,
    schema::{Column, ColumnType, Name, TableSchema},
};

/// The boolean column of a scan's result that is true for deletion markers. No table can declare
/// this name.
pub const IS_DELETION: &str = "#deletion";

/// A request for the keys and versions of a table's rows on one shard. By default, the result has
/// `oneid`, `_seq`, the key columns, [`TableSchema::rank_column`] and [`IS_DELETION`], in any row
/// order. Rows of undone loads are never included. Under table-wide keys, an erased row is a
/// deletion marker until it is purged, so that no older row with its key becomes visible.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct KeyScan {
    /// The schema to read by, which may not have been applied yet.
    pub table: TableSchema,
    /// The lowest `_seq` to return. It overrides the bound set by the table's last replacement.
    pub from: i64,
    /// Which rows to return.
    pub rows: ScannedRows,
    /// Whether the result also has `_origin` and the time column, which locate a parent row.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub places: bool,
    /// Further columns of the result.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub columns: Vec<Name>,
    /// If set, only the rows within these bounds are returned.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub within: Option<ColumnBounds>,
}

/// The rows whose value in an `int`, `text`, `date` or `timestamp` column is within two bounds.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct ColumnBounds {
    /// The column, which must be among those of the scan's result.
    pub column: Name,
    /// The lowest value.
    pub min: Value,
    /// The highest value.
    pub max: Value,
}

impl KeyScan {
    /// A scan for the default columns.
    pub fn new(table: TableSchema, from: i64, rows: ScannedRows) -> Self {
        Self {
            table,
            from,
            rows,
            places: false,
            columns: Vec::new(),
            within: None,
        }
    }
}

/// The rows that a [`KeyScan`] returns.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum ScannedRows {
    /// Every version and deletion marker.
    All,
    /// The deletion markers.
    Deletions,
    /// The deletion markers, and the rows that no other row with the same table-wide key outranks.
    NotOutranked,
    /// The rows whose rank an undo can change: the deletion markers, the outranked rows, and those
    /// in these half-open ranges of `_seq`. Needs feature level 9.
    Reranked(Vec<(i64, i64)>),
    /// As `All`, without the rows that have expired.
    Unexpired,
    /// Only the column `oneid`, with each person who has a row at least once. Expired rows count.
    People,
    /// The rows of people who are erased and not purged yet.
    Erased,
    /// Every stored version of some people's rows, erased or not, that is dated `earliest` or
    /// later. The result has only `oneid`, [`TableSchema::dating_column`] and the event column.
    Planned {
        /// The OneIDs.
        people: RowSet,
        /// The earliest date, in the column's unit: microseconds, or days.
        earliest: i64,
    },
    /// The rows in effect whose keys are in a hash sample.
    Sample {
        /// The sample has one key in this many.
        one_in: u64,
    },
}

impl TableSchema {
    /// The column that dates a row: the time, or else a version that is a date or timestamp.
    pub fn dating_column(&self) -> Option<&Column> {
        let column = self.column(self.time.as_ref().or(self.version.as_ref())?.as_str())?;
        matches!(column.column_type, ColumnType::Date | ColumnType::Timestamp).then_some(column)
    }
}
