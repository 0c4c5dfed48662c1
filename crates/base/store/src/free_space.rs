//! Measures free disk space.

use std::io;
use std::path::Path;

/// Bytes available to this process on the file system of `folder`. Blocks briefly.
///
/// # Errors
/// If `statvfs` fails, as for a missing directory.
pub fn free_space(folder: &Path) -> io::Result<u64> {
    let disk = rustix::fs::statvfs(folder)?;
    Ok(disk.f_bavail.saturating_mul(disk.f_frsize))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_disk_with_files_on_it_has_a_size_and_one_that_is_not_there_has_none() {
        let folder = tempfile::TempDir::new().expect("temporary directory");
        assert!(free_space(folder.path()).is_ok());
        assert!(free_space(&folder.path().join("gone")).is_err());
    }
}
