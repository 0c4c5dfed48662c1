//! Moves the recent keys of the sequencer's key maps to files, one table at a time, and drops the
//! maps that a purge or an expiry has made obsolete (ADR 127).

use std::{
    collections::BTreeMap,
    sync::{Arc, OnceLock},
    time::Duration,
};

use tagma_core::{ErrorKind, LogIndex, schema::Name};
use tagma_journal::{KeyCheckpoint, KeyFlush, KeySpace};
use tokio::{
    sync::watch,
    time::{Instant, sleep, sleep_until},
};
use tokio_util::task::AbortOnDropHandle;
use tracing::warn;

use super::TermLoop;
use crate::{
    error::{Error, Result},
    keys::{KeyFiles, blocking},
    metrics,
    sequencer::handle::full,
};

/// How often a key map that already has files gets a checkpoint, if it has changed. The rows after
/// a recent checkpoint are in small runs, so a new leader has little to read.
const INTERVAL: Duration = Duration::from_secs(15);

/// The pause after a checkpoint could not be written.
const RETRY: Duration = Duration::from_secs(5);

/// The state of key map checkpoints during one term.
pub(super) struct KeyCheckpoints {
    running: Option<RunningFlush>,
    next_round: Instant,
    /// Watches [`KeyFiles::oldest`], which changes when key maps are discarded.
    oldest: watch::Receiver<BTreeMap<Name, LogIndex>>,
}

struct RunningFlush {
    table: Name,
    flush: KeyFlush,
    task: AbortOnDropHandle<Option<Arc<KeyCheckpoint>>>,
    /// The first error after which `task` had to retry, if any.
    failure: Arc<OnceLock<Error>>,
}

pub(super) enum KeyEvent {
    /// A checkpoint task has ended. `None` if it failed for good, as with a corrupt file of the
    /// map.
    Written(Option<Arc<KeyCheckpoint>>),
    RoundDue,
    MapsDiscarded,
}

impl Drop for RunningFlush {
    fn drop(&mut self) {
        metrics::key_files_failing("write", false);
    }
}

impl KeyCheckpoints {
    pub(super) fn new(files: &KeyFiles) -> Self {
        Self {
            running: None,
            next_round: Instant::now() + INTERVAL,
            oldest: files.oldest.subscribe(),
        }
    }

    /// Waits for the next event. Cancel-safe.
    pub(super) async fn next_event(&mut self) -> KeyEvent {
        let running = self.running.as_mut();
        let written = async { Some((&mut running?.task).await.ok().flatten()) };
        tokio::select! {
            biased;
            Some(written) = written => KeyEvent::Written(written),
            Ok(()) = self.oldest.changed() => KeyEvent::MapsDiscarded,
            () = sleep_until(self.next_round) => KeyEvent::RoundDue,
        }
    }

    /// Triggers a check for discarded maps, because a new map may have been discarded during its
    /// scan.
    pub(super) fn check_new_maps(&mut self) {
        self.oldest.mark_changed();
    }

    /// The error for a write while the maps have reached their memory limit.
    pub(super) fn rejection(&self) -> Error {
        let Some(cause) = self.running.as_ref().and_then(|one| one.failure.get()) else {
            return full();
        };
        let message = format!(
            "the leader cannot write table-wide keys to its data directory ({cause}), and has no \
             memory for more: free or repair its disk"
        );
        Error::new(ErrorKind::Exhausted, message)
    }
}

impl TermLoop<'_> {
    /// Starts a checkpoint if one is due and none is running. An error restarts the sequencer.
    pub(super) async fn checkpoint_keys(&mut self) -> Result<()> {
        let running = &mut self.checkpoints.running;
        running.take_if(|one| !self.keys.maps.has(&one.table));
        let due = self.keys.maps.due(&self.sequencer.keys.space);
        let Some(table) = due.filter(|_| running.is_none()) else {
            return Ok(());
        };
        self.drain().await?;
        let mut maps = std::mem::take(&mut self.keys.maps);
        let committed = std::mem::take(&mut self.keys.committed);
        let number = move || {
            maps.commit(&committed);
            maps
        };
        self.keys.maps = self.beside(number).await?;
        let index = self.sequencer.raft.catalog().applied;
        if let Some(flush) = self.keys.maps.freeze(&table, index) {
            let failure = Arc::new(OnceLock::new());
            let space = self.sequencer.keys.space.clone();
            let task = tokio::spawn(write(flush.clone(), space, failure.clone()));
            self.checkpoints.running = Some(RunningFlush {
                table,
                flush,
                task: AbortOnDropHandle::new(task),
                failure,
            });
        }
        Ok(())
    }

    /// Handles an event from `next_event`. An error restarts the sequencer.
    pub(super) async fn handle_key_event(&mut self, event: KeyEvent) -> Result<()> {
        let files = self.sequencer.keys.clone();
        let catalog = self.sequencer.raft.catalog();
        let mut dropped = self.keys.maps.scanned_before(&files.oldest.borrow());
        match event {
            KeyEvent::Written(written) => {
                let running = self.checkpoints.running.take().expect("it has just ended");
                let table = running.table.clone();
                if let Some(written) = written {
                    self.keys.maps.adopt(&running.flush, &written);
                    files.latest.lock().insert(table, Arc::downgrade(&written));
                } else {
                    files.discard_before(&table, catalog.applied);
                    dropped.push(table);
                }
            }
            KeyEvent::RoundDue => {
                self.keys.maps.mark_overdue(&catalog);
                self.checkpoints.next_round = Instant::now() + INTERVAL;
            }
            KeyEvent::MapsDiscarded => {}
        }
        for table in dropped {
            // Writes that have been accepted need the map.
            self.drain().await?;
            self.keys.maps.remove(&table);
        }
        Ok(())
    }
}

async fn write(
    flush: KeyFlush,
    space: KeySpace,
    failure: Arc<OnceLock<Error>>,
) -> Option<Arc<KeyCheckpoint>> {
    loop {
        let flush = flush.clone();
        let space = space.clone();
        let error = match blocking(move || flush.write(&space)).await {
            Ok(written) => return Some(written),
            Err(error) => error,
        };
        warn!(%error, "failed to write table-wide keys to the data directory");
        if matches!(error.kind(), ErrorKind::Corrupt | ErrorKind::Internal) {
            return None;
        }
        failure.get_or_init(|| error);
        metrics::key_files_failing("write", true);
        sleep(RETRY).await;
    }
}
