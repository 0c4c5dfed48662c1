//! The bytes of an upload, in a temporary file that only the server's user can read.

use std::{
    fs,
    io::{self, Seek, SeekFrom, Write},
    path::{Path, PathBuf},
    sync::{Mutex, PoisonError},
    time::{Duration, SystemTime},
};

use tagma_client::Failure;
use tagma_core::ErrorKind;
use tempfile::NamedTempFile;
use tokio_util::sync::CancellationToken;

use crate::ReadLimits;

/// A file that is received in parts. Dropping it deletes the bytes.
pub(crate) struct StagedFile {
    /// The client's name for it, which is never used as a path.
    name: PathBuf,
    size_bytes: u64,
    expanded_bytes_max: u64,
    content: NamedTempFile,
    /// The modification time that `content` keeps. The Unix epoch: the client gave none.
    modified: SystemTime,
    received_bytes: Mutex<u64>,
}

impl StagedFile {
    /// Creates an empty file in `directory`.
    pub(super) fn create(
        directory: &Path,
        name: &str,
        size_bytes: u64,
        expanded_bytes_max: u64,
    ) -> Result<Self, Failure> {
        fs::create_dir_all(directory).map_err(unwritable)?;
        Ok(Self {
            name: name.into(),
            size_bytes,
            expanded_bytes_max,
            content: NamedTempFile::new_in(directory).map_err(unwritable)?,
            modified: SystemTime::UNIX_EPOCH,
            received_bytes: Mutex::new(0),
        })
    }

    /// The same file with the client's modification time, in milliseconds since the Unix epoch.
    pub(super) fn modified_at(self, unix_ms: u64) -> Self {
        let modified = SystemTime::UNIX_EPOCH.checked_add(Duration::from_millis(unix_ms));
        let modified = modified.unwrap_or(SystemTime::UNIX_EPOCH);
        Self { modified, ..self }
    }

    pub(crate) fn name(&self) -> &Path {
        &self.name
    }

    pub(crate) fn content(&self) -> &Path {
        self.content.path()
    }

    pub(super) fn size_bytes(&self) -> u64 {
        self.size_bytes
    }

    /// The limits of one reading of the file, which `stop` ends.
    pub(super) fn limits(&self, stop: &CancellationToken) -> ReadLimits {
        ReadLimits {
            expanded_bytes: Some(self.expanded_bytes_max),
            stop: stop.clone(),
        }
    }

    /// Appends the bytes of a part that are new, and returns how many the file has. Blocks.
    pub(super) fn append(&self, offset: u64, data: &[u8]) -> Result<u64, Failure> {
        let received = self.received_bytes.lock();
        let mut received = received.unwrap_or_else(PoisonError::into_inner);
        let Some(known) = received.checked_sub(offset) else {
            let message = format!(
                "the part starts at byte {offset}, but only {received} bytes were received: \
                 continue there"
            );
            return Err(Failure::local(ErrorKind::Conflict, message));
        };
        if offset + data.len() as u64 > self.size_bytes {
            return Err(Failure::invalid(format!(
                "the part ends beyond the announced size of {} bytes",
                self.size_bytes
            )));
        }
        let known = usize::try_from(known).unwrap_or(usize::MAX);
        let new = data.get(known..).unwrap_or_default();
        let mut file = self.content.as_file();
        file.seek(SeekFrom::Start(*received)).map_err(unwritable)?;
        file.write_all(new).map_err(unwritable)?;
        file.set_modified(self.modified).map_err(unwritable)?;
        *received += new.len() as u64;
        Ok(*received)
    }
}

/// Deletes the files that an earlier process left in `directory`.
pub(super) fn clear(directory: &Path) -> Result<(), Failure> {
    match fs::remove_dir_all(directory) {
        Err(error) if error.kind() != io::ErrorKind::NotFound => {
            Err(Failure::file("cannot clear", directory, &error))
        }
        _ => Ok(()),
    }
}

fn unwritable(error: io::Error) -> Failure {
    let message = format!("cannot store the upload: {}", error.kind());
    Failure::local(ErrorKind::Exhausted, message)
}
