//! A rejected row on its way to the dead letters.

/// A row that goes to no table.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct DeadRow {
    /// Its number in the source.
    pub(crate) source_row: u64,
    /// Why.
    pub(crate) reason: String,
    /// The row as it came.
    pub(crate) original: String,
}
