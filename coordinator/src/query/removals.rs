//! Finds the last log entry that changed results at every index: an erasure or an expiry of rows.

use tagma_core::{LogIndex, catalog::Catalog};

use crate::raft::RaftNode;

/// The index of the last erasure or expiry of rows, or 0. A worker must have applied it before it
/// serves any index, and results that were cached before it are invalid.
pub(crate) fn last_removal(catalog: &Catalog) -> LogIndex {
    catalog.erasures.last.max(catalog.last_expiry())
}

/// Reads [`last_removal`] from this node's current catalog.
pub(crate) struct LastRemoval(RaftNode);

impl From<RaftNode> for LastRemoval {
    fn from(raft: RaftNode) -> Self {
        Self(raft)
    }
}

impl LastRemoval {
    /// The current value of [`last_removal`].
    pub(crate) fn index(&self) -> LogIndex {
        last_removal(&self.0.catalog())
    }
}
