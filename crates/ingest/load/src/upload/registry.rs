//! The uploads of one server: who owns them, how much space they take, and when they expire.

use std::{
    collections::HashMap,
    path::PathBuf,
    sync::{
        Arc, Mutex, MutexGuard, PoisonError,
        atomic::{AtomicU64, Ordering},
    },
    time::{Duration, Instant},
};

use futures::future::join_all;
use tagma_client::{Failure, thousands};
use tagma_core::{Diagnostic, ErrorKind};
use tokio::sync::Semaphore;

use super::{
    StagedFile, StagedUpload,
    staged_file::clear,
    state::{ReaderLimits, still_loading},
};
use crate::scratch::ScratchDirectory;

/// Maximum size of one part of an upload.
pub const PART_BYTES_MAX: usize = 2 << 20;

const NAME_BYTES_MAX: usize = 200;
/// Time after its last use at which an upload is deleted.
const EXPIRY: Duration = Duration::from_secs(60 * 60);
const UPLOADS_PER_OWNER: usize = 64;
/// Space for one owner and for all owners, as multiples of the maximum file size.
const OWNER_SPACE: u64 = 4;
const TOTAL_SPACE: u64 = 16;
/// A file can expand to this many times its size, and in any case to the maximum file size.
const EXPANSION_MAX: u64 = 100;
/// No file can expand to more than this multiple of the maximum file size.
const EXPANDED_SPACE: u64 = 4;
/// Previews that run concurrently, and likewise loads.
const READERS: usize = 2;
/// How long a server that stops waits for its loads to be undone.
const STOP_TIMEOUT: Duration = Duration::from_secs(5);

/// The staged files of one server. They do not survive a restart.
pub struct Uploads {
    directory: PathBuf,
    file_bytes_max: u64,
    node: u64,
    limits: ReaderLimits,
    entries: Mutex<HashMap<String, Entry>>,
    /// The number of the last purge that has begun.
    last_purge: AtomicU64,
}

struct Entry {
    owner: String,
    last_used: Instant,
    /// Whether it is deleted as soon as it is not being loaded.
    is_purged: bool,
    upload: Arc<StagedUpload>,
}

impl Uploads {
    /// Stages the files of coordinator `node` in `directory`, which is created on demand.
    pub fn new(directory: PathBuf, file_bytes_max: u64, node: u64) -> Self {
        Self {
            directory,
            file_bytes_max,
            node,
            limits: ReaderLimits {
                previews: Arc::new(Semaphore::new(READERS)),
                loads: Arc::new(Semaphore::new(READERS)),
            },
            entries: Mutex::default(),
            last_purge: AtomicU64::new(0),
        }
    }

    /// Deletes the uploads of an earlier process, and the temporary files that killed processes
    /// have left. Call it before the first upload.
    ///
    /// # Errors
    /// The directory cannot be removed.
    pub fn clear(&self) -> Result<(), Failure> {
        ScratchDirectory::remove_abandoned(&std::env::temp_dir());
        clear(&self.directory)
    }

    /// The coordinator that holds the upload with this ID.
    pub fn holder(id: &str) -> Option<u64> {
        id.split_once('-')?.0.parse().ok()
    }

    /// Starts an upload. If its owner has no space left, the owner's least recently used uploads
    /// are deleted, so that abandoned files block no one. `modified_ms` is the file's modification
    /// time since the Unix epoch, or 0 if it is unknown.
    ///
    /// # Errors
    /// An `Invalid` name or size; `Exhausted` if there is no space.
    pub fn create(
        &self,
        owner: &str,
        name: &str,
        size: u64,
        modified_ms: u64,
    ) -> Result<Arc<StagedUpload>, Failure> {
        self.check(name, size)?;
        let mut entries = self.entries();
        while !self.has_owner_space(&entries, owner, size) {
            let idle = entries.iter();
            let idle = idle.filter(|(_, entry)| entry.owner == owner && !entry.upload.is_loading());
            let oldest = idle.min_by_key(|(_, entry)| entry.last_used);
            let oldest = oldest.map(|(id, _)| id.clone()).ok_or_else(no_space)?;
            entries.remove(&oldest);
        }
        let staged: u64 = entries.values().map(|e| e.upload.size_bytes()).sum();
        if staged.saturating_add(size) > self.file_bytes_max.saturating_mul(TOTAL_SPACE) {
            return Err(no_space());
        }
        let id = format!("{}-{:032x}", self.node, rand::random::<u128>());
        let largest = self.file_bytes_max.saturating_mul(EXPANDED_SPACE);
        let expanded = size.saturating_mul(EXPANSION_MAX);
        let expanded = expanded.clamp(self.file_bytes_max, largest);
        let file = StagedFile::create(&self.directory, name, size, expanded)?;
        let file = file.modified_at(modified_ms);
        let upload = Arc::new(StagedUpload::new(id.clone(), file, self.limits.clone()));
        let entry = Entry {
            owner: owner.to_owned(),
            last_used: Instant::now(),
            is_purged: false,
            upload: Arc::clone(&upload),
        };
        entries.insert(id, entry);
        Ok(upload)
    }

    /// An upload of `owner`, whose expiry this postpones.
    ///
    /// # Errors
    /// `NotFound`, also for the upload of another owner.
    pub fn get(&self, owner: &str, id: &str) -> Result<Arc<StagedUpload>, Failure> {
        let mut entries = self.entries();
        let Some(entry) = entries.get_mut(id).filter(|entry| entry.owner == owner) else {
            let message = "the upload does not exist or has expired: upload the file again";
            let failure = Failure::local(ErrorKind::NotFound, message);
            return Err(failure.with_diagnostic(Diagnostic::new("upload_expired")));
        };
        entry.last_used = Instant::now();
        Ok(Arc::clone(&entry.upload))
    }

    /// Deletes an upload of `owner`.
    ///
    /// # Errors
    /// As [`Self::get`]; `Conflict` while it is being loaded.
    pub fn delete(&self, owner: &str, id: &str) -> Result<(), Failure> {
        if self.get(owner, id)?.is_loading() {
            return Err(still_loading());
        }
        self.entries().remove(id);
        Ok(())
    }

    /// Deletes the uploads that have expired. A running load counts as use.
    pub fn expire(&self, now: Instant) {
        self.entries().retain(|_, entry| {
            if entry.upload.is_loading() {
                entry.last_used = now;
            }
            now.saturating_duration_since(entry.last_used) < EXPIRY
        });
    }

    /// Deletes the uploads that existed at the first call with this `number`, because any of them
    /// may contain erased people. Returns false while one of them is still being loaded.
    pub fn purge(&self, number: u64) -> bool {
        let mut entries = self.entries();
        let is_new = self.last_purge.fetch_max(number, Ordering::Relaxed) < number;
        entries.retain(|_, entry| {
            entry.is_purged |= is_new;
            !entry.is_purged || entry.upload.is_loading()
        });
        !entries.values().any(|entry| entry.is_purged)
    }

    /// Cancels all loads, and waits a few seconds for their rows to be undone.
    #[tagma_macros::boxed]
    pub async fn cancel_all(&self) {
        let upload = |entry: &Entry| Arc::clone(&entry.upload);
        let uploads: Vec<_> = self.entries().values().map(upload).collect();
        let mut ends = Vec::new();
        for upload in &uploads {
            upload.cancel();
            ends.push(upload.wait(STOP_TIMEOUT));
        }
        join_all(ends).await;
    }

    fn check(&self, name: &str, size: u64) -> Result<(), Failure> {
        let is_forbidden = |c: char| c.is_control() || c == '/' || c == '\\';
        if name.is_empty() || name.len() > NAME_BYTES_MAX || name.contains(is_forbidden) {
            let message =
                format!("a file name must have 1 to {NAME_BYTES_MAX} bytes, and no directory");
            let diagnostic = Diagnostic::new("invalid_file_name").with("limit", NAME_BYTES_MAX);
            return Err(Failure::invalid(message).with_diagnostic(diagnostic));
        }
        if size == 0 {
            let failure = Failure::invalid(format!("`{name}` is empty"));
            return Err(failure.with_diagnostic(Diagnostic::new("empty_file")));
        }
        if size > self.file_bytes_max {
            let message = format!(
                "`{name}` has {} bytes, more than the {} of --max-upload-size: compress it, or \
                 use `tagma load`",
                thousands(size),
                thousands(self.file_bytes_max)
            );
            let diagnostic = Diagnostic::new("file_too_large").with("limit", self.file_bytes_max);
            return Err(Failure::invalid(message).with_diagnostic(diagnostic));
        }
        Ok(())
    }

    fn has_owner_space(&self, entries: &HashMap<String, Entry>, owner: &str, size: u64) -> bool {
        let own = || entries.values().filter(|entry| entry.owner == owner);
        let bytes: u64 = own().map(|entry| entry.upload.size_bytes()).sum();
        own().count() < UPLOADS_PER_OWNER
            && bytes.saturating_add(size) <= self.file_bytes_max.saturating_mul(OWNER_SPACE)
    }

    fn entries(&self) -> MutexGuard<'_, HashMap<String, Entry>> {
        self.entries.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

fn no_space() -> Failure {
    let message = "there is no space for another upload: try again later";
    Failure::local(ErrorKind::Exhausted, message)
        .with_diagnostic(Diagnostic::new("no_upload_space"))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn files(uploads: &Uploads) -> usize {
        std::fs::read_dir(&uploads.directory).map_or(0, Iterator::count)
    }

    fn create(uploads: &Uploads, owner: &str) -> Result<String, Failure> {
        Ok(uploads.create(owner, "a.csv", 10, 0)?.state().id)
    }

    #[test]
    fn an_unused_upload_expires_with_its_file() {
        let directory = tempfile::tempdir().expect("a directory");
        let uploads = Uploads::new(directory.path().join("u"), 10, 3);
        let id = create(&uploads, "a").expect("created");
        assert_eq!(Uploads::holder(&id), Some(3));
        uploads.expire(Instant::now() + EXPIRY / 2);
        assert_eq!(files(&uploads), 1);
        uploads.expire(Instant::now() + EXPIRY);
        assert_eq!(files(&uploads), 0);
        assert!(uploads.get("a", &id).is_err());
    }

    #[test]
    fn a_purge_deletes_the_uploads_that_existed_when_it_began() {
        let directory = tempfile::tempdir().expect("a directory");
        let uploads = Uploads::new(directory.path().join("u"), 10, 1);
        let old = create(&uploads, "a").expect("created");
        assert!(uploads.purge(7));
        assert_eq!(files(&uploads), 0);
        let new = create(&uploads, "a").expect("created");
        assert!(uploads.purge(7));
        assert!(uploads.get("a", &old).is_err() && uploads.get("a", &new).is_ok());
        assert!(uploads.purge(8));
        assert_eq!(files(&uploads), 0);
    }

    #[test]
    fn an_owner_displaces_only_its_own_uploads() {
        let directory = tempfile::tempdir().expect("a directory");
        let uploads = Uploads::new(directory.path().join("u"), 10, 1);
        let other = create(&uploads, "a").expect("created");
        for _ in 0..10 {
            create(&uploads, "b").expect("created");
        }
        assert_eq!(files(&uploads), 5);
        for owner in 0..11 {
            create(&uploads, &owner.to_string()).expect("created");
        }
        let refused = create(&uploads, "c").expect_err("full");
        assert_eq!(refused.kind(), ErrorKind::Exhausted);
        assert!(uploads.get("a", &other).is_ok());
    }
}
