//! A coordinator's request for rows of a parent table or its child on one shard (ADR 135).

use serde::{Deserialize, Serialize};

use super::RowSet;
use crate::{id::LogIndex, schema::TableSchema};

/// The result has `oneid`, `_seq`, `_origin`, and the columns that [`RelatedRows`] names.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct RelatedScan {
    /// The parent table.
    pub parent: TableSchema,
    /// One of its stored children; `None` if only parent rows are returned.
    pub child: Option<TableSchema>,
    /// Which rows to return.
    pub rows: RelatedRows,
}

/// The rows that a [`RelatedScan`] returns.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum RelatedRows {
    /// The unexpired children in effect, also of erased people until the purge, for which no parent
    /// in effect has the same `oneid`, origin, key and time. With the parent key and time.
    Strays {
        /// The stored `oneid`s to examine. `None`: all.
        owners: Option<RowSet>,
    },
    /// These children, if they are visible as for `Strays`. With all columns.
    Listed {
        /// Their `_seq`.
        rows: RowSet,
    },
    /// The parents in effect that have moved recently. With the key and time.
    MovedParents {
        /// Their `_from` is above this index.
        after: LogIndex,
    },
    /// Every version of some people's parents. With the key.
    ParentKeys {
        /// The OneIDs.
        people: RowSet,
        /// The lowest `_seq` to return.
        from: i64,
    },
    /// Some people's parents in effect. With the key.
    OwnParents {
        /// The OneIDs.
        people: RowSet,
    },
    /// Every stored version of every child. With the parent key.
    ChildVersions,
}
