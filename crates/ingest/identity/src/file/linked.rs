//! Map files that are hard links to their stored objects, and so have the store's frame.
//!
//! Only these bytes of the frame are read here; the map file has checksums of its own.
//!
//! | offset | bytes | content |
//! | --- | --- | --- |
//! | 0 | 12 | `TAGMAOB1`, the frame's version 1 (u16) and its kind 6 (u16) |
//! | 64 | | the map file |
//! | 60 before the end | 8 | the length of the map file |
//! | 8 before the end | 8 | `TAGMAOB1` |

use std::fs::{self, File};
use std::io::{self, Read, Seek, SeekFrom, Take};
use std::ops::Range;
use std::os::unix::fs::{FileExt, MetadataExt};
use std::path::Path;

use super::Error;
use super::writer::sync_directory;

const FRAME_START: [u8; 12] = *b"TAGMAOB1\x01\0\x06\0";
const FRAME_END: [u8; 8] = *b"TAGMAOB1";
const HEADER_BYTES: u64 = 64;
/// The distance from the field with the map file's length to the end.
const LENGTH_FROM_END: u64 = 60;

/// The byte range of the map file within `file`: all of it, unless it has the store's frame.
pub(super) fn content_range(file: &File) -> io::Result<Range<u64>> {
    let size = file.metadata()?.len();
    let Some(length_max) = size.checked_sub(HEADER_BYTES + LENGTH_FROM_END) else {
        return Ok(0..size);
    };
    let mut start = [0; 12];
    let mut length = [0; 8];
    let mut end = [0; 8];
    file.read_exact_at(&mut start, 0)?;
    file.read_exact_at(&mut length, size - LENGTH_FROM_END)?;
    file.read_exact_at(&mut end, size - 8)?;
    let length = u64::from_le_bytes(length);
    if start == FRAME_START && end == FRAME_END && length <= length_max {
        return Ok(HEADER_BYTES..HEADER_BYTES + length);
    }
    Ok(0..size)
}

/// A reader of the map file at `path`, without a frame.
pub(super) fn open_content(path: &Path) -> io::Result<Take<File>> {
    let mut file = File::open(path)?;
    let content = content_range(&file)?;
    file.seek(SeekFrom::Start(content.start))?;
    Ok(file.take(content.end - content.start))
}

/// Makes `dir/name` a hard link to `object`, unless it is one already.
///
/// The link is called `temporary` until `verify` has accepted it, so a damaged object never
/// replaces an intact file. That name must be random: a crash leaves the link behind, and a writer
/// that reused its name would overwrite the object.
pub(super) fn replace_with_link(
    dir: &Path,
    name: &str,
    object: &Path,
    temporary: &str,
    verify: impl FnOnce() -> Result<(), Error>,
) -> Result<(), Error> {
    let inode = |path: &Path| fs::metadata(path).map(|file| (file.dev(), file.ino()));
    let target = dir.join(name);
    let stored = inode(object).map_err(Error::io(name, "finding the object of"))?;
    if inode(&target).is_ok_and(|own| own == stored) {
        return Ok(());
    }
    fs::create_dir_all(dir).map_err(Error::io(name, "creating the directory of"))?;
    let temporary = dir.join(temporary);
    fs::hard_link(object, &temporary).map_err(Error::io(name, "linking"))?;
    if let Err(error) = verify() {
        fs::remove_file(&temporary).map_err(Error::io(name, "removing a link to"))?;
        return Err(error);
    }
    fs::rename(&temporary, &target).map_err(Error::io(name, "renaming"))?;
    sync_directory(dir)
}
