//! `Extent`: a part of the cache's sparse file, which is written once and freed by hole punching.

use std::fs::File;
use std::io;
use std::os::unix::fs::FileExt;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering::SeqCst};

use bytes::Bytes;

use crate::durable_local::page_cache::{BYTES_MAX, read_without_waiting};

/// Extents are whole blocks of the file system, so that a hole frees all of their space.
pub(super) const BLOCK_BYTES: u64 = 4_096;

/// The disk space of a cache's extents, including those that are being written or are still held by
/// a reader after their removal.
#[derive(Debug, Default)]
pub(super) struct Usage {
    pub(super) bytes: AtomicU64,
    /// Whether freeing a dropped extent has failed, so that its bytes are still in the file.
    pub(super) has_leaked: AtomicBool,
}

/// A part of the cache file, whose bytes do not change until this value is dropped.
#[derive(Debug)]
pub struct Extent {
    file: Arc<File>,
    pub(super) position: u64,
    pub(super) size: u64,
    usage: Arc<Usage>,
}

impl Extent {
    pub(super) fn new(file: Arc<File>, position: u64, size: u64, usage: Arc<Usage>) -> Self {
        usage.bytes.fetch_add(size, SeqCst);
        Self {
            file,
            position,
            size,
            usage,
        }
    }

    /// The file, for a read-only mapping that must not outlive this extent.
    pub fn file(&self) -> &File {
        &self.file
    }

    /// Reads `length` bytes at `position` of the cache file; `None` if the read fails.
    pub(super) async fn read(self: Arc<Self>, position: u64, length: u64) -> Option<Bytes> {
        let mut bytes = vec![0; length as usize];
        if length <= BYTES_MAX
            && read_without_waiting(&self.file, position, &mut bytes) == Ok(bytes.len())
        {
            return Some(bytes.into());
        }
        let read = move || {
            self.file().read_exact_at(&mut bytes, position).ok()?;
            Some(Bytes::from(bytes))
        };
        tokio::task::spawn_blocking(read).await.ok()?
    }
}

impl Drop for Extent {
    fn drop(&mut self) {
        if let Err(error) = punch_hole(&self.file, self.position, self.size) {
            tracing::error!(%error, "cannot free a part of the disk cache: restart this worker");
            self.usage.has_leaked.store(true, SeqCst);
        } else {
            self.usage.bytes.fetch_sub(self.size, SeqCst);
        }
    }
}

#[cfg(target_os = "linux")]
pub(super) fn punch_hole(file: &File, position: u64, size: u64) -> io::Result<()> {
    use rustix::fs::{FallocateFlags, fallocate};

    let mode = FallocateFlags::PUNCH_HOLE | FallocateFlags::KEEP_SIZE;
    Ok(rustix::io::retry_on_intr(|| {
        fallocate(file, mode, position, size)
    })?)
}

#[cfg(not(target_os = "linux"))]
pub(super) fn punch_hole(_: &File, _: u64, _: u64) -> io::Result<()> {
    Err(io::ErrorKind::Unsupported.into())
}
