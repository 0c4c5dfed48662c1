//! Checks the header of the redb file, which selects one of its last two commits.
//!
//! The check runs before redb opens the file. redb keeps two commit slots, each with a checksum.
//! One bit, in a byte without a checksum, marks the primary slot. If the primary was written with
//! two-phase commit, redb trusts that bit alone, so a bit flip would select the previous commit and
//! silently lose acknowledged entries.
//!
//! ```text
//!   0   9  magic "redb" 1A 0A A9 0D 0A
//!   9   1  "god byte": bit 0 number of the primary slot, bit 1 not closed in order,
//!          bit 2 the primary was committed in two phases, bit 3 (several processes) not used here
//!  10  54  page size and regions: checked by redb, or computed from the length of the file
//!  64 128  commit slot 0
//! 192 128  commit slot 1
//!
//! commit slot
//!   0   1  format version, 3
//!   1   2  whether there are roots of the user's and of the system's tables
//!   8  64  these roots: page, checksum, length of each
//! 104   8  transaction id, little-endian; grows with every commit
//! 112  16  XXH3 (128 bits, seed 0) of bytes 0..112, little-endian
//! ```
//!
//! A commit writes the older slot, fsyncs, flips bit 0, fsyncs. So a primary that is intact and
//! *older* than an intact secondary means either a crash between the two phases, with nothing
//! acknowledged yet, or a flipped bit 0. The newer commit may be taken in both cases, provided
//! its pages verify, and the older one otherwise: exactly what redb does with slots committed in
//! one phase. So in this one state bit 2 is cleared and redb decides. A corrupt primary is left
//! as it is: redb then rejects the file.

use std::fs::{File, OpenOptions};
use std::io;
use std::ops::Bound::Unbounded;
use std::os::unix::fs::FileExt;
use std::path::Path;

use redb::StorageBackend;
use redb::backends::FileBackend;
use xxhash_rust::xxh3::xxh3_128;

use super::files;
use crate::raft::error::{Error, Result};

const MAGIC: [u8; 9] = *b"redb\x1a\x0a\xa9\x0d\x0a";
const GOD_BYTE: usize = 9;
const PRIMARY: u8 = 1;
const TWO_PHASE: u8 = 4;
const SLOTS: usize = 64;
const SLOT_LENGTH: usize = 128;
const VERSION: u8 = 3;
const TRANSACTION: usize = 104;
const CHECKSUM: usize = 112;

/// The length of the header, including both commit slots.
pub(super) const HEADER_LENGTH: usize = SLOTS + 2 * SLOT_LENGTH;

/// Makes redb choose between the commit slots if the primary is older than the secondary.
///
/// # Errors
/// If the file cannot be read or written. A file that is not a redb file is left for redb to
/// reject.
pub(super) fn settle(path: &Path) -> Result<()> {
    let file = OpenOptions::new().read(true).write(true).open(path);
    let file = file.map_err(Error::io("open", path))?;
    // Another process has the file open, and may be between the two phases of a commit. redb will
    // refuse to open it a second time.
    let lock = FileBackend::new(file.try_clone().map_err(Error::io("open", path))?);
    if !matches!(lock.try_lock_range(Unbounded, Unbounded), Ok(true)) {
        return Ok(());
    }
    let settled = settle_locked(&file, path);
    // A child process that is being started may have a copy of the descriptor.
    lock.close().map_err(Error::log("unlock", path))?;
    settled
}

fn settle_locked(file: &File, path: &Path) -> Result<()> {
    let Some(header) = read_header(file).map_err(Error::io("read", path))? else {
        return Ok(());
    };
    let Some(god_byte) = undecided(&header) else {
        return Ok(());
    };
    tracing::warn!(
        path = %path.display(),
        "the log's newest commit is not marked as primary, recovering"
    );
    file.write_all_at(&[god_byte], GOD_BYTE as u64)
        .map_err(Error::io("write", path))?;
    files::sync_or_die(file.sync_all(), path);
    Ok(())
}

/// Reads the header; `None` if the file is too short.
fn read_header(file: &File) -> io::Result<Option<[u8; HEADER_LENGTH]>> {
    let mut header = [0; HEADER_LENGTH];
    match file.read_exact_at(&mut header, 0) {
        Ok(()) => Ok(Some(header)),
        Err(error) if error.kind() == io::ErrorKind::UnexpectedEof => Ok(None),
        Err(error) => Err(error),
    }
}

/// The header's flag byte ("god byte") with its two-phase flag cleared, if both slots are intact
/// and the secondary is newer than the primary. `None` if the byte needs no change.
fn undecided(header: &[u8; HEADER_LENGTH]) -> Option<u8> {
    let god_byte = header[GOD_BYTE];
    if !header.starts_with(&MAGIC) || god_byte & TWO_PHASE == 0 {
        return None;
    }
    let primary = usize::from(god_byte & PRIMARY);
    let marked = transaction(header, primary)?;
    let other = transaction(header, 1 - primary)?;
    (other > marked).then_some(god_byte & !TWO_PHASE)
}

/// The transaction id of an intact slot.
fn transaction(header: &[u8; HEADER_LENGTH], number: usize) -> Option<u64> {
    let slot = header[SLOTS..].as_chunks::<SLOT_LENGTH>().0.get(number)?;
    let (content, checksum) = slot.split_at(CHECKSUM);
    let is_intact = content[0] == VERSION && xxh3_128(content).to_le_bytes().as_slice() == checksum;
    let id = content[TRANSACTION..].try_into().ok()?;
    is_intact.then(|| u64::from_le_bytes(id))
}
