//! What the record of consent needs from the cluster: the rows of bound columns, and its table.

use async_trait::async_trait;
use serde::{Deserialize, Serialize};
use tagma_core::{LogIndex, OneId, ShardId, Value, schema::Name};

use super::{ConsentColumn, Statement, StatementView};
use crate::Result;

/// A row of a bound column's table, even one that is replaced, expired or rejected.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ConsentRow {
    /// The OneID under which it is stored. `None`: it was rejected.
    pub holder: Option<OneId>,
    /// The OneID under which it arrived, which a split gives back. `None`: it has no known person.
    pub origin: Option<OneId>,
    /// The hashes of the identifiers that it names, strongest first. The first one is its account.
    /// Never empty: without identifiers, it has a hash of `origin`.
    pub accounts: Vec<u64>,
    /// A hash of its key; 0 if its account and `occurred` tell it from the other rows.
    pub key: u64,
    /// The value of the bound column.
    pub value: Value,
    /// Its version, or else its time.
    pub rank: Value,
    /// Whether `rank` is a version, which changes with the value.
    pub is_versioned: bool,
    /// Its time, if it is an occurrence such as an order. Null if it describes its account.
    pub occurred: Value,
    /// Its place in the order of arrival.
    pub seq: i64,
    /// When it arrived; 0 if that is unknown.
    pub arrived: i64,
}

/// Changes when a table's rows do.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct TableVersion {
    /// The number of rows that were ever written.
    pub rows: u64,
    /// The last entry that removed rows, or changed the OneIDs under which they arrived.
    pub reset: LogIndex,
}

/// Where the rows of a load are in the order of arrival.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct LoadRows {
    /// Half-open ranges of arrival numbers.
    pub ranges: Vec<(i64, i64)>,
    /// A time at which none had arrived yet. Before a restore, other rows had the same numbers.
    pub since: i64,
}

impl LoadRows {
    pub(super) fn contains(&self, statement: &Statement) -> bool {
        let has_row = |(start, end): &(i64, i64)| (*start..*end).contains(&statement.seq);
        statement.recorded >= self.since && self.ranges.iter().any(has_row)
    }
}

/// Reads have no author's limits, and include everything that was applied before the call.
#[async_trait]
pub trait ConsentHost: Send + Sync {
    /// The version of a column's table, and an index that it describes. `None`: no such column.
    fn version(&self, column: &ConsentColumn) -> Option<(TableVersion, LogIndex)>;

    /// The last entry that moved rows between people.
    fn last_move(&self) -> LogIndex;

    /// For each shard, the number of OneIDs that it has ever given out.
    fn shard_sizes(&self) -> Vec<(ShardId, u32)>;

    /// The undone loads of a table.
    fn undone_loads(&self, table: &Name) -> Vec<LoadRows>;

    /// The newest value that each of `people` has in a column, in their order. Fails with
    /// `NotFound` if the column does not exist.
    async fn current_values(&self, column: &ConsentColumn, people: &[OneId]) -> Result<Vec<Value>>;

    /// The rows that are stored under the ascending `holders`. Those that were there at the index
    /// `known` may be omitted.
    async fn stored_rows(
        &self,
        column: &ConsentColumn,
        holders: &[OneId],
        known: Option<LogIndex>,
    ) -> Result<Vec<ConsentRow>>;

    /// The hashes of all identifiers of each of `people`, as in [`ConsentRow::accounts`].
    async fn accounts(&self, people: &[OneId]) -> Result<Vec<Vec<u64>>>;

    /// Creates the table of consent if necessary, and returns the position of the last write to it,
    /// or empty. No earlier write can succeed afterwards.
    async fn open_table(&self) -> Result<String>;

    /// Stores rows, which replace those with the same ID, and a position. Rows of people who no
    /// longer exist are dropped. After an error, the table must be opened again.
    async fn write_table(&self, rows: &[(OneId, StatementView)], position: &str) -> Result<()>;
}
