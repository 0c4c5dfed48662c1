//! The files of a key map, and how recent keys are merged into them (ADR 127).

use std::sync::Arc;

use tagma_core::catalog::KeyHeader;
use tagma_identity::file::{MapDirectory, MapFile};

use super::{
    entry::merge,
    generation::{self, Generation},
    recent::RecentKeys,
};
use crate::{Error, Result};

/// The memory of a typical recent key.
const KEY_BYTES: usize = 64;

/// Where key maps write their files, and how much they keep in memory.
#[derive(Debug, Clone)]
pub struct KeySpace {
    /// The directory of the files.
    pub directory: Arc<MapDirectory>,
    /// A map is flushed when it has this much in memory. The sizes of files follow from it.
    pub(super) flush_bytes: usize,
    /// The limit for the sequencer's maps together.
    pub memory_bytes: usize,
}

/// A key map in files. A newer generation's entry replaces those of older ones.
#[derive(Debug, Clone, Default)]
pub struct KeyCheckpoint {
    /// Its description.
    pub header: KeyHeader,
    /// The files of all generations, in order.
    pub files: Vec<Arc<MapFile>>,
}

/// The input of a new checkpoint. Its map can be used while it is written.
#[derive(Debug, Clone)]
pub struct KeyFlush {
    pub(super) recent: Arc<RecentKeys>,
    /// The files so far, with the new checkpoint's index and number of keys.
    pub(super) base: KeyCheckpoint,
    /// Whether it may merge generations, which can take seconds.
    pub(super) merges: bool,
}

impl KeySpace {
    /// A map is flushed after `rows` rows, or when it uses an eighth of `memory_bytes`.
    pub fn new(directory: MapDirectory, rows: usize, memory_bytes: usize) -> Self {
        let flush_bytes = rows.saturating_mul(KEY_BYTES).min(memory_bytes / 8);
        Self {
            directory: Arc::new(directory),
            flush_bytes: flush_bytes.max(KEY_BYTES),
            memory_bytes,
        }
    }

    pub(super) fn flush_rows(&self) -> usize {
        self.flush_bytes / KEY_BYTES
    }
}

impl Default for KeySpace {
    /// Keeps all keys in memory.
    fn default() -> Self {
        Self::new(MapDirectory::default(), usize::MAX, usize::MAX)
    }
}

impl KeyCheckpoint {
    /// Newest first.
    pub(super) fn generations(&self) -> impl Iterator<Item = Generation<'_>> {
        let mut end = 0;
        self.header.generations.iter().map(move |count| {
            end += *count;
            Generation(&self.files[end - *count..end])
        })
    }
}

impl KeyFlush {
    /// Writes one generation, which absorbs older ones of similar size. It absorbs all of them once
    /// half of their entries are replaced.
    ///
    /// # Errors
    /// Corrupt if a file is; those of writing.
    pub fn write(&self, space: &KeySpace) -> Result<Arc<KeyCheckpoint>> {
        let failed = |error: tagma_identity::file::Error| Error::wrap(error.kind(), &error);
        let base = &self.base;
        let stored: u64 = base.files.iter().map(|file| file.records()).sum();
        let is_wasteful = stored >= 2 * base.header.keys;
        // A merge needs disk space for its input and its output, and followers must download it.
        let total: usize = base.generations().map(Generation::bytes).sum();
        let bytes_max = (space.flush_bytes * 8).max(total / 3);
        let mut next = base.clone();
        let mut entries = self.recent.sorted();
        let mut bytes = self.recent.entry_bytes;
        for older in base.generations() {
            let is_similar = older.bytes() <= (bytes + bytes / 2).max(space.flush_bytes / 256);
            let is_due = is_wasteful || (is_similar && bytes + older.bytes() <= bytes_max);
            if !self.merges || !is_due {
                break;
            }
            for file in next.files.drain(..next.header.generations.remove(0)) {
                file.contents().map_err(failed)?;
            }
            entries = merge(entries, older.entries());
            bytes += older.bytes();
        }
        let count = bytes / (space.flush_bytes / 4).max(4096) + 1;
        let files = generation::write(&space.directory, entries, count).map_err(failed)?;
        next.files = [files, next.files].concat();
        next.header.generations.insert(0, count);
        Ok(Arc::new(next))
    }
}
