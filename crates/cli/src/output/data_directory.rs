//! A server's data directory: created, closed to other users, and locked against a second process.

use std::{
    fs::{self, DirBuilder, File, OpenOptions, Permissions, TryLockError},
    io::{self, Read, Seek, Write},
    os::unix::fs::{DirBuilderExt, PermissionsExt},
    path::{Path, PathBuf},
};

use tagma_client::Failure;
use tagma_core::ErrorKind;

/// Where queries write what does not fit into memory, by the roles that a server may have.
const SCRATCH: [&str; 2] = ["spill", "coordinator/spill"];

/// Permission bits.
const OWNER: u32 = 0o700;
const OTHERS: u32 = 0o007;
const STICKY: u32 = 0o1000;

/// Held as long as a server runs.
#[derive(Debug)]
pub(crate) struct DataDirectory {
    path: PathBuf,
    /// The lock goes with the file, also when the process is killed.
    _lock: File,
}

impl DataDirectory {
    /// Makes the directory where it is missing, and locks it. What queries of a killed process
    /// wrote is gone then.
    ///
    /// # Errors
    /// Conflict where another process holds it; what the file system refuses.
    pub(crate) fn lock(path: &Path) -> Result<Self, Failure> {
        let refused = |error: io::Error| Failure::file("cannot use", path, &error);
        create_private_directory(path).map_err(refused)?;
        let mut options = OpenOptions::new();
        let options = options.read(true).write(true).create(true).truncate(false);
        let mut file = options.open(path.join("LOCK")).map_err(refused)?;
        match file.try_lock() {
            Ok(()) => {}
            Err(TryLockError::WouldBlock) => return Err(in_use(path, &mut file)),
            Err(TryLockError::Error(error)) => return Err(refused(error)),
        }
        let process = std::process::id().to_string();
        let written = file
            .set_len(0)
            .and_then(|()| file.write_all(process.as_bytes()));
        written.map_err(refused)?;
        for scratch in SCRATCH.map(|folder| path.join(folder)) {
            if scratch.is_dir() {
                fs::remove_dir_all(&scratch).map_err(refused)?;
            }
        }
        Ok(Self {
            path: path.to_owned(),
            _lock: file,
        })
    }

    /// Removes the directory `name` in it, if there is one.
    ///
    /// # Errors
    /// Those of the file system.
    pub(crate) fn remove(&self, name: &str) -> Result<(), Failure> {
        let path = self.path.join(name);
        if !path.is_dir() {
            return Ok(());
        }
        fs::remove_dir_all(&path).map_err(|error| Failure::file("cannot remove", &path, &error))
    }

    pub(crate) fn path(&self) -> &Path {
        &self.path
    }
}

/// Creates a directory for its owner only. One that exists is closed to others if it is empty or a
/// server has used it.
fn create_private_directory(path: &Path) -> io::Result<()> {
    if let Some(parent) = path.parent() {
        fs::create_dir_all(parent)?;
    }
    DirBuilder::new().recursive(true).mode(OWNER).create(path)?;
    if path.join("LOCK").exists() || fs::read_dir(path)?.next().is_none() {
        close_to_others(path);
    }
    Ok(())
}

/// Withdraws the access of other users to a directory. Its group keeps access, and a shared
/// directory such as `/tmp` stays as it is.
pub(crate) fn close_to_others(path: &Path) {
    let mode = fs::metadata(path).map_or(0, |found| found.permissions().mode());
    if mode & OTHERS != 0 && mode & STICKY == 0 {
        // Only the owner may do this, and a mounted volume often belongs to another user.
        let _ = fs::set_permissions(path, Permissions::from_mode(mode & !OTHERS));
    }
}

fn in_use(path: &Path, file: &mut File) -> Failure {
    let mut holder = String::new();
    let read = file
        .rewind()
        .and_then(|()| file.take(32).read_to_string(&mut holder));
    let by = match read {
        Ok(_) if !holder.is_empty() => format!("process {holder}"),
        _ => "another process".to_owned(),
    };
    let path = path.display();
    let message = format!(
        "`{path}` is in use by {by}: stop that process, or choose another directory with \
             --data"
    );
    Failure::local(ErrorKind::Conflict, message)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_directory_is_held_once_and_free_again_afterwards() {
        let folder = tempfile::tempdir().expect("folder");
        let path = folder.path().join("a/b");
        let held = DataDirectory::lock(&path).expect("free");
        assert_eq!(held.path(), path);
        let failure = DataDirectory::lock(&path).expect_err("held");
        assert_eq!(failure.kind(), ErrorKind::Conflict);
        let process = format!("is in use by process {}:", std::process::id());
        assert!(failure.to_string().contains(&process), "{failure}");
        assert!(failure.to_string().contains("a/b"), "{failure}");
        drop(held);
        DataDirectory::lock(&path).expect("free again");
    }

    #[test]
    fn what_queries_of_a_killed_process_wrote_is_gone() {
        let folder = tempfile::tempdir().expect("folder");
        let (scratch, kept) = (folder.path().join("coordinator/spill/a"), "coordinator/log");
        fs::create_dir_all(&scratch).expect("made");
        fs::write(scratch.join("rows"), "rows").expect("written");
        fs::write(folder.path().join(kept), "log").expect("written");
        let _held = DataDirectory::lock(folder.path()).expect("free");
        assert!(!scratch.exists() && folder.path().join(kept).exists());
    }

    #[test]
    fn other_users_cannot_enter_a_data_directory() {
        let folder = tempfile::tempdir().expect("folder");
        let path = folder.path().join("data");
        let mode_when_locked = || {
            DataDirectory::lock(&path).expect("free");
            fs::metadata(&path).expect("made").permissions().mode() & 0o1777
        };
        assert_eq!(mode_when_locked(), 0o700);
        for (before, after) in [(0o755, 0o750), (0o1777, 0o1777)] {
            fs::set_permissions(&path, Permissions::from_mode(before)).expect("changed");
            assert_eq!(mode_when_locked(), after);
        }
    }

    #[test]
    fn a_file_is_no_directory() {
        let folder = tempfile::tempdir().expect("folder");
        let path = folder.path().join("a");
        fs::write(&path, "").expect("written");
        assert!(DataDirectory::lock(&path).is_err());
    }
}
