//! A coordinator's request for rows of a parent table or its child on one shard (ADR 135).

use serde::{Deserialize, Serialize};

use super::RowSet;
use crate::{id::LogIndex, schema::TableSchema};

/// A request for rows of a parent table or its child table on one shard. The result has `oneid`,
/// `_seq`, `_origin`, and the columns that [`RelatedRows`] names.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct RelatedScan {
    /// The parent table.
    pub parent: TableSchema,
    /// One of the parent's stored child tables; `None` if only parent rows are returned. For
    /// [`RelatedRows::Listed`], it can be the parent itself.
    pub child: Option<TableSchema>,
    /// Which rows to return.
    pub rows: RelatedRows,
}

/// The rows that a [`RelatedScan`] returns.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum RelatedRows {
    /// The current, unexpired child rows for which no current parent row has the same `oneid`,
    /// origin, key and time. Rows of erased people count until the purge. The result adds the
    /// parent key and the time.
    Strays {
        /// The stored `oneid`s to examine. `None`: all.
        owners: Option<RowSet>,
    },
    /// The listed child rows, if they are current and unexpired as for `Strays`, with all columns.
    Listed {
        /// The `_seq` of the rows.
        rows: RowSet,
    },
    /// The current parent rows that an identity change has moved recently, with their key and time.
    MovedParents {
        /// Only rows whose `_from` is above this log index are returned.
        after: LogIndex,
    },
    /// Every version of some people's parent rows, with their key.
    ParentKeys {
        /// The OneIDs.
        people: RowSet,
        /// The lowest `_seq` to return.
        from: i64,
    },
    /// Some people's current parent rows, with their key.
    OwnParents {
        /// The OneIDs.
        people: RowSet,
    },
    /// Every stored version of every child row, with its parent key.
    ChildVersions,
}
