//! Rows that are deleted, replaced, expired, or outranked by another person's row with the same
//! table-wide key (ADR 78).
//!
//! Stored rows never change and keep their `_seq` when they move, so sets of `_seq` describe these
//! changes on every shard, whichever person has the rows.

mod hidden_rows;
mod indexed_rows;
mod key_scan;
mod related_scan;
mod row_cutoff;
mod row_set;

pub use self::hidden_rows::{HiddenAt, HiddenRows, RowChange};
pub use self::indexed_rows::IndexedRows;
pub use self::key_scan::{ColumnBounds, IS_DELETION, KeyScan, ScannedRows};
pub use self::related_scan::{RelatedRows, RelatedScan};
pub use self::row_cutoff::{CutoffMove, RowCutoff};
pub use self::row_set::{RowSet, RowSetBuilder};
