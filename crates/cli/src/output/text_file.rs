//! Writes a new text file durably.

use std::{fs, io::Write, path::Path};

use tagma_client::Failure;
use tagma_load::export::{Existing, NewFile};

/// Writes `text` to a new file, and creates its directory if that is missing.
///
/// # Errors
/// `AlreadyExists` if the file exists; those of the file system.
pub(crate) fn write_new_file(path: &Path, text: &str) -> Result<(), Failure> {
    if let Some(directory) = path.parent() {
        let created = fs::create_dir_all(directory);
        created.map_err(|error| Failure::file("cannot create", directory, &error))?;
    }
    let mut file = NewFile::create(path, Existing::default())?;
    file.write_all(text.as_bytes())
        .map_err(|error| Failure::file("cannot write", path, &error))?;
    file.publish()
}
