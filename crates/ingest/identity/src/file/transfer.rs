//! Copies a checkpoint between nodes as whole files, which are verified and fsynced on arrival.

use std::fs::{self, File};
use std::io::{Read, Write};
use std::path::Path;

use super::files::{PREFIX, SUFFIX, is_map_file, verify_path};
use super::linked::{content_range, open_content, replace_with_link};
use super::mapping::Mapping;
use super::writer::{TEMPORARY, sync_directory};
use super::{CheckpointFile, Error};

/// All bytes of one map file in `dir`; at most about 50 MiB.
///
/// # Errors
/// [`Error::Corrupt`] for a name that is not a map file's, [`Error::Io`].
pub fn read_map_file(dir: &Path, name: &str) -> Result<Vec<u8>, Error> {
    check_name(name)?;
    let mut source = open_content(&dir.join(name)).map_err(Error::io(name, "reading"))?;
    let mut bytes = Vec::with_capacity(source.limit() as usize);
    source
        .read_to_end(&mut bytes)
        .map_err(Error::io(name, "reading"))?;
    Ok(bytes)
}

/// Calls `work` with what [`read_map_file`] returns, but maps the file instead of copying it.
///
/// # Errors
/// As [`read_map_file`].
pub fn with_map_file<T>(dir: &Path, name: &str, work: impl FnOnce(&[u8]) -> T) -> Result<T, Error> {
    check_name(name)?;
    let mapping = File::open(dir.join(name))
        .and_then(|file| Mapping::new(&file, content_range(&file)?))
        .map_err(Error::io(name, "reading"))?;
    Ok(work(mapping.bytes()))
}

/// Verifies a downloaded map file against `file`, then writes it into `dir`, fsyncs and renames it.
///
/// # Errors
/// [`Error::Corrupt`] where name, size or checksum are not those of `file`, [`Error::Io`].
pub fn receive_file(dir: &Path, file: &CheckpointFile, bytes: &[u8]) -> Result<(), Error> {
    let name = &file.name;
    check_name(name)?;
    if (bytes.len() as u64, crc32c::crc32c(bytes)) != (file.bytes, file.crc32c) {
        return Err(Error::corrupt(name, "size or checksum mismatch"));
    }
    fs::create_dir_all(dir).map_err(Error::io(name, "creating the directory of"))?;
    let temporary = dir.join(format!("{name}{TEMPORARY}"));
    File::create(&temporary)
        .and_then(|mut target| {
            target.write_all(bytes)?;
            target.sync_all()
        })
        .map_err(Error::io(name, "writing"))?;
    fs::rename(temporary, dir.join(name)).map_err(Error::io(name, "renaming"))?;
    sync_directory(dir)
}

/// Replaces a map file in `dir`, or creates it, with a hard link to its stored `object`. An object
/// is verified before it is linked, but not if the file is that link already.
///
/// # Errors
/// [`Error::Corrupt`] if the object is damaged; [`Error::Io`], as for one on another file system.
pub fn link_file(dir: &Path, file: &CheckpointFile, object: &Path) -> Result<(), Error> {
    check_name(&file.name)?;
    let attempt: u64 = rand::random();
    let temporary = format!("{PREFIX}link-{attempt}{SUFFIX}{TEMPORARY}");
    let verify = || verify_path(&dir.join(&temporary), file);
    replace_with_link(dir, &file.name, object, &temporary, verify)
}

fn check_name(name: &str) -> Result<(), Error> {
    if is_map_file(name) {
        return Ok(());
    }
    Err(Error::corrupt(name, "not a valid identity map file name"))
}
