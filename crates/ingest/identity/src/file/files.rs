//! `CheckpointFiles`: the list of files that make one checkpoint; what the catalog publishes.

use std::collections::BTreeSet;
use std::fs;
use std::io::Read;
use std::path::Path;

use serde::{Deserialize, Serialize};
use tagma_core::LogIndex;

use super::Error;
use super::linked::open_content;
use super::writer::{TEMPORARY, sync_directory};
use crate::key::KeyFingerprint;

/// The prefix of every checkpoint file name.
pub(super) const PREFIX: &str = "identity-";
/// The suffix of every checkpoint file name.
pub(super) const SUFFIX: &str = ".tgm";

/// One file of a checkpoint, with the size and checksum that verify a copy.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct CheckpointFile {
    /// Name within the directory, the same on every node.
    pub name: String,
    /// Its size in bytes.
    pub bytes: u64,
    /// CRC-32C of all its bytes.
    pub crc32c: u32,
}

/// A checkpoint of the identity map at an index.
///
/// Two nodes write identical files if their maps are equal at the index and are based on the same
/// checkpoint.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct CheckpointFiles {
    /// The checkpoint includes all log entries up to this index.
    pub index: LogIndex,
    /// Key that its hashes were made with.
    pub fingerprint: KeyFingerprint,
    /// For each generation, newest first: its forward files by partition, then its reverse files by
    /// range. The state file is last. Older generations are files of earlier checkpoints.
    pub files: Vec<CheckpointFile>,
    /// Number of identifier entries.
    pub identifiers: u64,
    /// People at the index: created, and neither merged into another one nor erased.
    pub people: u64,
    /// People ever created up to the index.
    pub creation_count: u64,
    /// The files have no entries of the people who were erased up to this index.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub purged_through: Option<LogIndex>,
}

/// Whether `name` is a valid map file name. This keeps untrusted names inside the directory.
pub(super) fn is_map_file(name: &str) -> bool {
    let fits = |byte: u8| byte.is_ascii_lowercase() || byte.is_ascii_digit() || byte == b'-';
    name.strip_prefix(PREFIX)
        .and_then(|rest| rest.strip_suffix(SUFFIX))
        .is_some_and(|middle| middle.bytes().all(fits))
}

impl CheckpointFile {
    /// Index of the checkpoint that it was written for: its generation.
    pub fn index(&self) -> Option<LogIndex> {
        let (index, _) = self.name.strip_prefix(PREFIX)?.split_once('-')?;
        u64::from_str_radix(index, 16).ok().map(LogIndex)
    }
}

/// Reads a file of a checkpoint in `dir` in full, and compares its size and checksum with `file`.
///
/// # Errors
/// [`Error::Corrupt`] where it differs, [`Error::Io`].
pub fn verify_file(dir: &Path, file: &CheckpointFile) -> Result<(), Error> {
    if !is_map_file(&file.name) {
        return Err(Error::corrupt(
            &file.name,
            "not a valid identity map file name",
        ));
    }
    verify_path(&dir.join(&file.name), file)
}

/// As [`verify_file`], for a file with any name.
pub(super) fn verify_path(path: &Path, file: &CheckpointFile) -> Result<(), Error> {
    let mut source = open_content(path).map_err(Error::io(&file.name, "opening"))?;
    let mut buffer = vec![0; 1 << 20];
    let (mut bytes, mut crc32c) = (0u64, 0u32);
    loop {
        let read = source
            .read(&mut buffer)
            .map_err(Error::io(&file.name, "reading"))?;
        if read == 0 {
            break;
        }
        bytes += read as u64;
        crc32c = crc32c::crc32c_append(crc32c, &buffer[..read]);
    }
    match (bytes, crc32c) == (file.bytes, file.crc32c) {
        true => Ok(()),
        false => Err(Error::corrupt(&file.name, "size or checksum mismatch")),
    }
}

/// Removes map files in `dir` that belong to none of `keep`, unfinished ones included.
///
/// Must not run concurrently with [`super::write_checkpoint`] in the same directory. Open
/// checkpoints stay readable, because their files are mapped.
///
/// # Errors
/// [`Error::Io`]. Files that were removed before the error stay removed.
pub fn remove_others(dir: &Path, keep: &[&CheckpointFiles]) -> Result<(), Error> {
    let kept: BTreeSet<&str> = keep
        .iter()
        .flat_map(|files| files.files.iter().map(|file| file.name.as_str()))
        .collect();
    let directory = dir.display().to_string();
    let listing = fs::read_dir(dir).map_err(Error::io(&directory, "listing"))?;
    for entry in listing {
        let entry = entry.map_err(Error::io(&directory, "listing"))?;
        let Ok(name) = entry.file_name().into_string() else {
            continue;
        };
        let complete = name.strip_suffix(TEMPORARY).unwrap_or(&name);
        if is_map_file(complete) && !kept.contains(name.as_str()) {
            fs::remove_file(entry.path()).map_err(Error::io(&name, "removing"))?;
        }
    }
    sync_directory(dir)
}
