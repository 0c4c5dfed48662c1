//! Creates files durably: write a staged file, fsync it, rename it, and fsync the directory.

use std::fs::{self, File};
use std::io::{self, Write};
use std::path::Path;

use crate::raft::error::{Error, Result};

/// The extension of a file that is still being written. One found at startup is from a crash.
pub(super) const STAGED: &str = "staged";

/// Creates a folder and its parents, durably.
pub(super) fn create_folder(path: &Path) -> Result<()> {
    fs::create_dir_all(path).map_err(Error::io("create the directory", path))?;
    sync_folder(path)?;
    path.parent().map_or(Ok(()), sync_folder)
}

/// Writes a whole file durably. An existing file of that name is replaced atomically.
pub(super) fn write_new(path: &Path, content: &[u8]) -> Result<()> {
    let staged = path.with_extension(STAGED);
    let mut file = File::create(&staged).map_err(Error::io("create", &staged))?;
    file.write_all(content)
        .map_err(Error::io("write", &staged))?;
    sync_or_die(file.sync_all(), &staged);
    publish(&staged, path)
}

/// Durably renames a complete, fsynced file to `path`. After an error, nothing has been renamed.
pub(super) fn publish(staged: &Path, path: &Path) -> Result<()> {
    let parent = path.parent().unwrap_or(path);
    let folder = File::open(parent).map_err(Error::io("open the directory", parent))?;
    fs::rename(staged, path).map_err(Error::io("rename a file to", path))?;
    sync_or_die(folder.sync_all(), parent);
    Ok(())
}

/// Removes a file. A missing file is not an error.
pub(super) fn remove(path: &Path) -> Result<()> {
    match fs::remove_file(path) {
        Err(error) if error.kind() != io::ErrorKind::NotFound => {
            Err(Error::io("remove", path)(error))
        }
        _ => Ok(()),
    }
}

fn sync_folder(path: &Path) -> Result<()> {
    let folder = File::open(path).map_err(Error::io("open the directory", path))?;
    sync_or_die(folder.sync_all(), path);
    Ok(())
}

/// Aborts the process if an fsync failed. The kernel may then treat lost pages as written, so the
/// file's contents can no longer be trusted.
pub(super) fn sync_or_die(outcome: io::Result<()>, path: &Path) {
    if let Err(error) = outcome {
        tracing::error!(
            path = %path.display(),
            %error,
            "fsync failed and written data may be lost: terminating the process"
        );
        std::process::abort();
    }
}
