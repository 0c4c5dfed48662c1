//! How the engine names the row that started an entry, and what can become of that row.

use serde::{Deserialize, Serialize};
use tagma_core::{OneId, Value};

/// Names a row in all of its versions, or all lines of an occurrence.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct RowKey {
    /// Names the table and the columns of the key.
    pub source: String,
    /// The values of the key, in a form that only the host reads.
    pub values: Vec<String>,
}

/// The row of an event.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct RowOrigin {
    /// What an entry follows.
    pub key: RowKey,
    /// Whether the key means the same row under every person.
    pub is_table_wide: bool,
    /// The table and its own key, which are equal in every query. Empty: it has no key.
    pub line: String,
    /// Whether an earlier version of the row did not match.
    pub is_change: bool,
}

/// The row of an entry, as it was last seen.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct TiedRow {
    /// Its key.
    pub key: RowKey,
    /// The arrival of the version that started the entry.
    pub arrival: i64,
    /// The time of the event.
    pub time: i64,
    /// All OneIDs of the entry's person.
    pub oneids: Vec<OneId>,
}

/// What has become of a [`TiedRow`].
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum RowState {
    /// It is in effect. An occurrence has several lines, with the likeliest first. Never empty.
    Present(Vec<CurrentRow>),
    /// Its status or the query's `cancel` cancels it.
    Cancelled,
    /// Its key was deleted, or a dump lacks it.
    Deleted,
    /// No matching version of it is stored any more.
    Undone,
    /// It has expired, or its key is defined differently now. Its entry continues.
    Unknown,
}

/// The version of a row that is in effect.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct CurrentRow {
    /// The person who has it.
    pub oneid: OneId,
    /// Its place in the order of arrival.
    pub arrival: i64,
    /// Whether it still matches the query's filter.
    pub matches: bool,
    /// As [`RowOrigin::line`].
    pub line: String,
    /// The result of each of the query's conditions.
    pub conditions: Vec<bool>,
    /// The value of each of the query's properties.
    pub properties: Vec<Value>,
}
