//! Scrubbing: removes every byte of old entries and snapshots from this node's files.
//!
//! Entries and snapshots can quote personal values, and purging the log is not enough to remove
//! them, because redb keeps freed pages.

use openraft::async_runtime::WatchReceiver;
use tagma_core::{LogIndex, error::chain};

use super::handle::RaftNode;
use crate::raft::error::{Error, Result};

impl RaftNode {
    /// The log index up to which this process has removed all bytes of entries from its files.
    pub fn scrubbed(&self) -> LogIndex {
        self.introduction().scrubbed
    }

    /// Takes the next step of scrubbing up to `through`, an applied index: a snapshot, then a purge
    /// of the log, then a new log file. Call it again until it returns `true`. The result is kept
    /// in memory only, so a restarted node rewrites its file once more.
    ///
    /// # Errors
    /// `Stopped`, or an error from rewriting the log file.
    pub async fn scrub(&self, through: LogIndex) -> Result<bool> {
        if self.scrubbed() >= through {
            return Ok(true);
        }
        let stopped = |reason| Error::Stopped { reason };
        let log = self.log();
        let log = log.ok_or_else(|| stopped("the log is closed".to_owned()))?;
        if log.is_purged(through.0) {
            log.rewrite(self.settings().folder.clone()).await?;
            self.note_scrubbed(through);
            return Ok(true);
        }
        let snapshot = self.raft().metrics().borrow_watched().snapshot;
        let trigger = self.raft().trigger();
        let triggered = match snapshot {
            Some(last) if last.index >= through.0 => trigger.purge_log(through.0).await,
            _ => trigger.snapshot().await,
        };
        triggered.map_err(|fatal| stopped(chain(&fatal)))?;
        Ok(false)
    }
}
