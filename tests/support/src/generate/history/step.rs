//! The steps of a history: the operations to perform on a cluster.

use tagma_core::{AsOf, LogIndex, OneId, schema::Name};

use super::{list::Listed, rows::Row};

/// How rows are loaded.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Way {
    /// Through the API, each write after the previous one is acknowledged.
    OneByOne,
    /// Through the API, with all writes in flight together. Any of them may share a batch.
    AtOnce,
    /// A Parquet file with `tagma load`.
    Parquet,
    /// A CSV file with `tagma load`.
    Csv,
}

/// One operation of a history, and its place in the oracle's world.
#[derive(Debug, Clone)]
pub struct Step {
    /// The world's index of its first change. A load has one change per write; other steps have
    /// one.
    pub first: LogIndex,
    /// What is done.
    pub change: Change,
}

/// What a step does.
#[derive(Debug, Clone)]
pub enum Change {
    /// These YAML documents are applied.
    Define(String),
    /// The test waits for the first run of these live tags, which starts automatically.
    GoLive(Vec<Name>),
    /// Rows are loaded into a table.
    Load {
        /// The table's position in [`super::History::tables`].
        table: usize,
        /// How the rows are sent.
        way: Way,
        /// The rows of each write. A file is a single write.
        writes: Vec<Vec<Row>>,
    },
    /// Tags are computed and published.
    Run {
        /// The tags to run.
        tags: Vec<Name>,
        /// What `now()` means.
        as_of: AsOf,
    },
    /// A static list is created, or its entries are replaced.
    Keep {
        /// Its name.
        list: Name,
        /// Its entries.
        entries: Listed,
        /// Whether the list is being created.
        is_new: bool,
    },
    /// An operator merges two people.
    Merge {
        /// The person who is merged into the other.
        loser: OneId,
        /// The person who remains: the one created first.
        survivor: OneId,
    },
    /// An operator undoes the merge of this person.
    Unmerge(OneId),
    /// The file load at this index of the world is undone.
    Undo(LogIndex),
    /// A segment is deleted.
    Delete(Name),
    /// The tag is rolled back: the values of its previous version become its newest.
    RollBack(Name),
}

impl Step {
    /// Index in the world of its last change.
    pub fn last(&self) -> LogIndex {
        let changes = match &self.change {
            Change::Load { writes, .. } => writes.len() as u64,
            _ => 1,
        };
        LogIndex(self.first.0 + changes - 1)
    }
}
