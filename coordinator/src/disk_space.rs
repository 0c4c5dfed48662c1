//! Free disk space of this node. When it is low, the node rejects new rows, definitions, lists and
//! tag runs, but still serves queries.
//!
//! Owns that decision. Essential writes (votes, manifests, merges in progress) use the reserved
//! space, because a failure to write the log would terminate the process.

use std::{
    io,
    path::{Path, PathBuf},
};

use parking_lot::Mutex;
use tagma_core::ErrorKind;
use tracing::{debug, info, warn};

use crate::{
    error::{Error, Result},
    metrics,
};

type Measure = Box<dyn Fn(&Path) -> io::Result<u64> + Send + Sync>;

/// The result of the last check of free disk space.
pub(crate) struct DiskSpace {
    folders: Vec<PathBuf>,
    /// Minimum free bytes on each disk.
    kept: u64,
    /// Returns the free bytes on a directory's disk.
    measure: Measure,
    /// The first directory whose disk is low on space, and its free bytes.
    shortage: Mutex<Option<(PathBuf, u64)>>,
}

impl DiskSpace {
    /// Monitors the disks of `folders`, and checks them immediately.
    pub(crate) fn new(
        folders: Vec<PathBuf>,
        kept: u64,
        measure: impl Fn(&Path) -> io::Result<u64> + Send + Sync + 'static,
    ) -> Self {
        let room = Self {
            folders,
            kept,
            measure: Box::new(measure),
            shortage: Mutex::default(),
        };
        room.look();
        room
    }

    /// Measures the free space again. Blocks briefly.
    pub(crate) fn look(&self) {
        let found = self.folders.iter().find_map(|folder| self.shortage(folder));
        metrics::read_only(found.is_some());
        let before = std::mem::replace(&mut *self.shortage.lock(), found.clone());
        match (before, found) {
            (None, Some((folder, free_bytes))) => {
                let folder = folder.display();
                warn!(%folder, free_bytes, "low disk space: rejecting writes");
            }
            (Some(_), None) => info!("disk space recovered: accepting writes"),
            _ => {}
        }
    }

    /// Rejects a write while disk space is low.
    ///
    /// # Errors
    /// Exhausted, with the directory, its free bytes and a retry delay.
    pub(crate) fn check(&self) -> Result<()> {
        let Some((folder, free)) = self.shortage.lock().clone() else {
            return Ok(());
        };
        let message = format!(
            "the disk of {} has {free} bytes free, below the minimum of {} (--keep-free): the \
             coordinator is read-only until disk space is freed",
            folder.display(),
            self.kept
        );
        let error = Error::new(ErrorKind::Exhausted, message);
        Err(error.because_disk_is_full())
    }

    fn shortage(&self, folder: &Path) -> Option<(PathBuf, u64)> {
        match (self.measure)(folder) {
            Ok(free) => {
                metrics::disk_free(folder, free);
                (free < self.kept).then(|| (folder.to_owned(), free))
            }
            // Assume that there is space: a write will report any real problem.
            Err(error) => {
                debug!(folder = %folder.display(), %error, "failed to measure free disk space");
                None
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use std::sync::{
        Arc,
        atomic::{AtomicU64, Ordering},
    };

    use tagma_core::ErrorReason;

    use super::*;

    #[test]
    fn writes_are_refused_with_the_folder_until_there_is_room_again() {
        let free = Arc::new(AtomicU64::new(100));
        let measured = free.clone();
        let measure = move |folder: &Path| match folder.ends_with("log") {
            true => Ok(measured.load(Ordering::Relaxed)),
            false => Err(io::Error::from(io::ErrorKind::NotFound)),
        };
        let folders = vec![PathBuf::from("/gone"), PathBuf::from("/log")];
        let room = DiskSpace::new(folders, 100, measure);
        assert_eq!(room.check(), Ok(()));
        free.store(99, Ordering::Relaxed);
        room.look();
        let refused = room.check().expect_err("too little");
        assert_eq!(refused.kind(), ErrorKind::Exhausted);
        assert_eq!(refused.reason(), Some(ErrorReason::DiskFull));
        assert!(refused.retry_after().is_some());
        assert!(
            refused.to_string().contains("/log has 99 bytes"),
            "{refused}"
        );
        free.store(100, Ordering::Relaxed);
        room.look();
        assert_eq!(room.check(), Ok(()));
    }
}
