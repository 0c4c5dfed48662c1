//! Reads the log for the archive, and the files of a stopped coordinator for a recovery.

use std::path::Path;

use bytes::Bytes;
use openraft::EntryPayload;
use tagma_archive::LogEntry;
use tagma_core::{LogIndex, Term, catalog::Catalog};

use super::{
    handle::RaftNode,
    start::{LOG, SNAPSHOTS},
};
use crate::raft::error::{Error, Result};
use crate::raft::log_store::{LogStore, NodeIdentity, Snapshots};
use crate::raft::types::RaftEntry;

/// The bytes after which one read of a running node's log stops.
const READ_BYTES_MAX: usize = 32 << 20;

impl RaftNode {
    /// The entries that follow `after`, up to `through`. It omits those that a snapshot has
    /// replaced, and stops after [`READ_BYTES_MAX`].
    pub(crate) async fn entries(
        &self,
        after: LogIndex,
        through: LogIndex,
    ) -> Result<Vec<LogEntry>> {
        let Some(log) = self.log() else {
            return Ok(Vec::new());
        };
        let entries = log.read(after.0 + 1..through.0 + 1, READ_BYTES_MAX).await?;
        Ok(entries.iter().map(archived).collect())
    }

    /// The snapshot in the directory of a stopped node, and all later entries, committed or not.
    pub(crate) async fn read_stopped(
        folder: &Path,
        cluster: &str,
    ) -> Result<(Catalog, Vec<LogEntry>)> {
        let node = NodeIdentity::open(folder, cluster, 0)?.node().unwrap_or(0);
        let log = LogStore::open(&folder.join(LOG), cluster, node)?;
        let snapshots = Snapshots::open(&folder.join(SNAPSHOTS), cluster)?;
        let catalog = match snapshots.newest().await? {
            Some(image) => image
                .catalog()
                .map_err(Error::unreadable(folder, "the snapshot"))?,
            None => Catalog::default(),
        };
        let entries = log
            .read(catalog.applied.0 + 1..u64::MAX, usize::MAX)
            .await?;
        Ok((catalog, entries.iter().map(archived).collect()))
    }
}

fn archived(entry: &RaftEntry) -> LogEntry {
    LogEntry {
        index: LogIndex(entry.log_id.index),
        term: Term(entry.log_id.leader_id.term),
        command: match &entry.payload {
            EntryPayload::Normal(command) => Bytes::copy_from_slice(command.as_slice()),
            EntryPayload::Blank | EntryPayload::Membership(_) => Bytes::new(),
        },
    }
}
