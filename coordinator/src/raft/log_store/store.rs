//! The Raft log of one node: its file, and its metadata [`Record`], which is also kept in memory.
//!
//! Owns the order of writes. Blocking work runs on the blocking pool, so that disk I/O never blocks
//! a thread of the Raft runtime.

use std::ops::Range;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use parking_lot::{Mutex, RwLock};
use tagma_core::known_bug;

use super::database::{Change, Database};
use super::files;
use super::node_identity::NodeIdentity;
use super::record::Record;
use crate::raft::blocking::run_blocking;
use crate::raft::error::{Error, Result};
use crate::raft::types::{LogId, RaftEntry, Vote};

/// Name of the log file.
const FILE: &str = "log.redb";

/// Handle on the log; clones share it.
#[derive(Clone)]
pub(crate) struct LogStore {
    shared: Arc<Shared>,
}

struct Shared {
    /// Locked exclusively only to replace the file.
    database: RwLock<Database>,
    /// The metadata record that readers see; replaced after each write.
    record: Mutex<Record>,
    /// Held while a write is under way.
    writing: Mutex<()>,
}

impl LogStore {
    /// Opens the log in `folder`, or creates it there.
    ///
    /// # Errors
    /// `Foreign` if the log belongs to another node or cluster; an error of kind `Corrupt` if it is
    /// corrupt; `Io` or `Log` if the file is in use or not accessible.
    pub(crate) fn open(folder: &Path, cluster_id: &str, node_id: u64) -> Result<Self> {
        files::create_folder(folder)?;
        let initial = Record::new(cluster_id, node_id);
        let (database, record) = Database::open(&folder.join(FILE), &initial)?;
        let shared = Shared {
            database: RwLock::new(database),
            record: Mutex::new(record),
            writing: Mutex::new(()),
        };
        Ok(Self {
            shared: Arc::new(shared),
        })
    }

    /// The last vote.
    pub(super) fn vote(&self) -> Option<Vote> {
        self.shared.record.lock().vote()
    }

    /// The last entry known to be committed.
    pub(super) fn committed(&self) -> Option<LogId> {
        self.shared.record.lock().committed()
    }

    /// Whether the log has never had an entry.
    pub(crate) fn is_empty(&self) -> bool {
        self.ends() == (None, None)
    }

    /// The last purged entry and the last entry of the log.
    pub(super) fn ends(&self) -> (Option<LogId>, Option<LogId>) {
        let record = self.shared.record.lock();
        (record.purged(), record.last())
    }

    /// Records the commit index in memory. It reaches the disk with the next write or
    /// [`LogStore::flush`]. After a crash the stored index may be slightly old; the node learns the
    /// current one from the leader or through its own election.
    pub(super) fn note_committed(&self, committed: Option<LogId>) {
        self.shared.record.lock().set_committed(committed);
    }

    /// Makes the in-memory record, with its commit index, durable.
    pub(crate) async fn flush(&self) -> Result<()> {
        self.write(|_| Ok(Change::Record)).await
    }

    /// Stores a vote durably.
    pub(crate) async fn save_vote(&self, vote: Vote) -> Result<()> {
        if known_bug("bug.forgets_votes") {
            self.shared.record.lock().set_vote(vote);
            return Ok(());
        }
        self.write(move |record| {
            record.set_vote(vote);
            Ok(Change::Record)
        })
        .await
    }

    pub(super) async fn append(&self, entries: Vec<RaftEntry>) -> Result<()> {
        self.write(move |record| {
            for entry in &entries {
                let index = entry.log_id.index;
                record
                    .push(entry.log_id)
                    .map_err(|expected| Error::Stopped {
                        reason: format!("log entry {index} is out of order: expected {expected}"),
                    })?;
            }
            Ok(Change::Append(entries))
        })
        .await
    }

    /// Removes everything after `last`.
    pub(super) async fn truncate(&self, last: Option<LogId>) -> Result<()> {
        self.write(move |record| {
            let removed = super::record::next(last)..u64::MAX;
            record.truncate(last);
            Ok(Change::Remove(removed))
        })
        .await
    }

    /// Removes everything up to `upto`, inclusive.
    pub(super) async fn purge(&self, upto: LogId) -> Result<()> {
        self.write(move |record| {
            record.set_purged(upto);
            Ok(Change::Remove(0..upto.index + 1))
        })
        .await
    }

    /// Whether every entry up to `index` has been removed.
    pub(crate) fn is_purged(&self, index: u64) -> bool {
        self.ends().0.is_some_and(|purged| purged.index >= index)
    }

    /// Replaces the file with one that has only the present entries, and deletes the log that a
    /// removed coordinator left beside `node_folder`. Writes wait for the replacement.
    pub(crate) async fn rewrite(&self, node_folder: PathBuf) -> Result<()> {
        let shared = self.shared.clone();
        blocking(move || {
            NodeIdentity::delete_set_aside(&node_folder)?;
            let _one_at_a_time = shared.writing.lock();
            let rewritten = shared.database.read().rewritten()?;
            let old = std::mem::replace(&mut *shared.database.write(), rewritten);
            drop(old);
            Ok(())
        })
        .await
    }

    /// The entries of `range` that are present, up to and including the one that exceeds `bytes` in
    /// total.
    pub(crate) async fn read(&self, range: Range<u64>, bytes: usize) -> Result<Vec<RaftEntry>> {
        let shared = self.shared.clone();
        blocking(move || shared.database.read().entries(range, bytes)).await
    }

    /// Reads every entry once, so that corruption is found at startup.
    pub(crate) async fn verify(&self) -> Result<()> {
        let shared = self.shared.clone();
        blocking(move || shared.database.read().verify()).await
    }

    /// One durable write: `edit` changes a copy of the record and returns the change to the
    /// entries.
    async fn write<F>(&self, edit: F) -> Result<()>
    where
        F: FnOnce(&mut Record) -> Result<Change> + Send + 'static,
    {
        let shared = self.shared.clone();
        blocking(move || shared.write(edit)).await
    }
}

impl Shared {
    fn write(&self, edit: impl FnOnce(&mut Record) -> Result<Change>) -> Result<()> {
        let _one_at_a_time = self.writing.lock();
        let mut record = self.record.lock().clone();
        let change = edit(&mut record)?;
        self.database.read().write(&record, &change)?;
        let mut current = self.record.lock();
        record.set_committed(current.committed().max(record.committed()));
        *current = record;
        Ok(())
    }
}

/// Runs blocking work, and returns a panic in it as `Error::Stopped`.
pub(super) async fn blocking<T, F>(work: F) -> Result<T>
where
    T: Send + 'static,
    F: FnOnce() -> Result<T> + Send + 'static,
{
    run_blocking(work).await.unwrap_or_else(|error| {
        Err(Error::Stopped {
            reason: format!("a disk task failed: {error}"),
        })
    })
}
