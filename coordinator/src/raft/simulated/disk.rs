//! The disk of a simulated node: the log, which outlives crashes.
//!
//! Determines what survives a crash. As in the real log file, a write is atomic, and is durable
//! once it is acknowledged to Raft. Entries have the same encoding as in the log file.

use std::collections::BTreeMap;
use std::fmt::Debug;
use std::io;
use std::ops::RangeBounds;
use std::sync::Arc;
use std::time::Duration;

use openraft::EntryPayload;
use openraft::storage::{IOFlushed, LogState, RaftLogReader, RaftLogStorage};
use parking_lot::Mutex;
use rand::rngs::StdRng;
use rand::{RngExt, SeedableRng};
use tagma_core::Term;
use tagma_core::catalog::Entry;
use tokio::time::sleep;

use crate::raft::codec::{decode_entry, encode_entry};
use crate::raft::types::{LogId, RaftEntry, TypeConfig, Vote};

/// The number of writes between two fsyncs when the bug that skips fsyncs is injected.
const UNSYNCED_WRITES: u64 = 50;

/// The disk of one node; clones share it.
#[derive(Clone)]
pub(crate) struct Disk {
    shared: Arc<Mutex<Shared>>,
}

struct Shared {
    files: Files,
    /// The state at the last fsync, which a crash restores; `None` if every write is synced.
    synced: Option<Files>,
    writes: u64,
    dice: StdRng,
}

#[derive(Clone, Default)]
struct Files {
    vote: Option<Vote>,
    /// The commit index in memory, which reaches the disk with the next write.
    noted: Option<LogId>,
    committed: Option<LogId>,
    purged: Option<LogId>,
    last: Option<LogId>,
    entries: BTreeMap<u64, Vec<u8>>,
}

impl Disk {
    /// Creates an empty disk whose delays derive from `seed`. `skips_fsync` injects a known bug.
    pub(crate) fn new(seed: u64, skips_fsync: bool) -> Self {
        let shared = Shared {
            files: Files::default(),
            synced: skips_fsync.then(Files::default),
            writes: 0,
            dice: StdRng::seed_from_u64(seed),
        };
        Self {
            shared: Arc::new(Mutex::new(shared)),
        }
    }

    /// The log store for one start of the node.
    pub(crate) fn log(&self) -> Log {
        Log { disk: self.clone() }
    }

    /// Simulates a crash: discards everything that was not synced.
    pub(crate) fn crash(&self) {
        let mut shared = self.shared.lock();
        if let Some(synced) = shared.synced.clone() {
            shared.files = synced;
        }
        shared.files.noted = shared.files.committed;
    }

    /// The encoded log entry at `index`, if the disk has it.
    pub(crate) fn frame(&self, index: u64) -> Option<Vec<u8>> {
        self.shared.lock().files.entries.get(&index).cloned()
    }

    /// Performs one write with a random delay, which is usually a few milliseconds at most.
    async fn write(&self, edit: impl FnOnce(&mut Files) + Send) {
        let pause = match self.shared.lock().dice.random_range(0..200) {
            0 => 200,
            drawn => drawn % 3,
        };
        // A crash may occur before the write, or between the write and its acknowledgement.
        sleep(Duration::from_millis(pause)).await;
        self.shared.lock().write(edit);
        sleep(Duration::from_millis(pause)).await;
    }
}

impl Shared {
    fn write(&mut self, edit: impl FnOnce(&mut Files)) {
        edit(&mut self.files);
        self.files.committed = self.files.noted;
        self.writes += 1;
        if let Some(synced) = &mut self.synced
            && self.writes.is_multiple_of(UNSYNCED_WRITES)
        {
            *synced = self.files.clone();
        }
    }
}

/// Decodes a frame into its term and catalog entry, which is `None` for a blank or membership
/// entry.
pub(crate) fn read_frame(frame: &[u8]) -> (Term, Option<Entry>) {
    let entry = decode_entry(frame).expect("it was written so");
    let content = match &entry.payload {
        EntryPayload::Normal(command) => Some(command.decode().expect("it was proposed so")),
        _ => None,
    };
    (Term(entry.log_id.leader_id.term), content)
}

/// Implements openraft's log storage on a simulated disk.
#[derive(Clone)]
pub(crate) struct Log {
    disk: Disk,
}

impl RaftLogReader<TypeConfig> for Log {
    async fn try_get_log_entries<B>(&mut self, range: B) -> Result<Vec<RaftEntry>, io::Error>
    where
        B: RangeBounds<u64> + Clone + Debug + Send,
    {
        let shared = self.disk.shared.lock();
        let wanted = shared.files.entries.iter();
        let wanted = wanted.filter(|(index, _)| range.contains(*index));
        let read = |(_, frame): (&u64, &Vec<u8>)| decode_entry(frame).map_err(io::Error::other);
        wanted.map(read).collect()
    }

    async fn read_vote(&mut self) -> Result<Option<Vote>, io::Error> {
        Ok(self.disk.shared.lock().files.vote)
    }
}

impl RaftLogStorage<TypeConfig> for Log {
    type LogReader = Self;

    async fn get_log_state(&mut self) -> Result<LogState<TypeConfig>, io::Error> {
        let shared = self.disk.shared.lock();
        Ok(LogState {
            last_purged_log_id: shared.files.purged,
            last_log_id: shared.files.last,
        })
    }

    async fn get_log_reader(&mut self) -> Self::LogReader {
        self.clone()
    }

    async fn save_vote(&mut self, vote: &Vote) -> Result<(), io::Error> {
        let vote = *vote;
        self.disk.write(|files| files.vote = Some(vote)).await;
        Ok(())
    }

    async fn save_committed(&mut self, committed: Option<LogId>) -> Result<(), io::Error> {
        self.disk.shared.lock().files.noted = committed;
        Ok(())
    }

    async fn read_committed(&mut self) -> Result<Option<LogId>, io::Error> {
        Ok(self.disk.shared.lock().files.noted)
    }

    async fn append<I>(
        &mut self,
        entries: I,
        callback: IOFlushed<TypeConfig>,
    ) -> Result<(), io::Error>
    where
        I: IntoIterator<Item = RaftEntry> + Send,
        I::IntoIter: Send,
    {
        let entries: Vec<RaftEntry> = entries.into_iter().collect();
        let append = |files: &mut Files| {
            for entry in &entries {
                let index = entry.log_id.index;
                files.entries.insert(index, encode_entry(entry));
                files.last = Some(entry.log_id);
            }
        };
        self.disk.write(append).await;
        callback.io_completed(Ok(()));
        Ok(())
    }

    async fn truncate_after(&mut self, last: Option<LogId>) -> Result<(), io::Error> {
        let truncate = |files: &mut Files| {
            let next = last.map_or(0, |last| last.index + 1);
            files.entries.retain(|index, _| *index < next);
            files.last = files.last.min(last.or(files.purged));
        };
        self.disk.write(truncate).await;
        Ok(())
    }

    async fn purge(&mut self, upto: LogId) -> Result<(), io::Error> {
        let purge = |files: &mut Files| {
            files.entries.retain(|index, _| *index > upto.index);
            files.purged = Some(upto);
            files.last = files.last.max(Some(upto));
        };
        self.disk.write(purge).await;
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use openraft::StorageError;
    use openraft::testing::log::{StoreBuilder, Suite};
    use tempfile::TempDir;

    use super::*;
    use crate::raft::log_store::Snapshots;
    use crate::raft::state_machine::{Published, StateMachine};

    struct Fresh;

    impl StoreBuilder<TypeConfig, Log, StateMachine, TempDir> for Fresh {
        async fn build(&self) -> Result<(TempDir, Log, StateMachine), StorageError<TypeConfig>> {
            let folder = TempDir::new().expect("temporary folder");
            let snapshots = Snapshots::open(folder.path(), "suite").expect("opens");
            let machine = StateMachine::new(snapshots, Arc::new(Published::new()));
            Ok((folder, Disk::new(1, false).log(), machine))
        }
    }

    #[tokio::test(start_paused = true)]
    async fn the_simulated_log_passes_the_log_store_suite() {
        Suite::test_all(Fresh).await.expect("every case");
    }
}
