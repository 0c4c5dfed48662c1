//! Reads small ranges from the kernel's page cache on the calling thread.
//!
//! Handing such a read to a blocking thread and back takes several times as long as the copy.

use std::fs::File;
use std::ops::Range;
use std::path::Path;
use std::sync::atomic::{AtomicBool, Ordering::Relaxed};

use bytes::Bytes;
use rustix::io::Errno;

/// The largest read on the calling thread, in bytes. A larger copy would delay its other tasks.
pub(crate) const BYTES_MAX: u64 = 256 * 1024;

/// Reads from the kernel's page cache, without ever waiting for the disk.
#[derive(Debug, Default)]
pub(super) struct PageCache {
    /// Set once the file system has rejected a non-blocking read, so that no more are tried. On
    /// NFS, even opening a file can block.
    is_unsupported: AtomicBool,
}

impl PageCache {
    /// The range, if it is small and all of it is in memory. Otherwise the caller reads it on a
    /// blocking thread, which also reports any error.
    pub(super) fn read(&self, file: &Path, range: &Range<u64>) -> Option<Bytes> {
        let length = range.end.checked_sub(range.start)?;
        if !(1..=BYTES_MAX).contains(&length) || self.is_unsupported.load(Relaxed) {
            return None;
        }
        let mut bytes = vec![0; length as usize];
        let read = read_without_waiting(&File::open(file).ok()?, range.start, &mut bytes);
        if matches!(read, Err(Errno::OPNOTSUPP | Errno::NOSYS)) {
            self.is_unsupported.store(true, Relaxed);
        }
        (read == Ok(bytes.len())).then(|| bytes.into())
    }
}

#[cfg(target_os = "linux")]
pub(crate) fn read_without_waiting(
    file: &File,
    offset: u64,
    bytes: &mut [u8],
) -> Result<usize, Errno> {
    use rustix::io::{ReadWriteFlags, preadv2};

    let mut buffers = [std::io::IoSliceMut::new(bytes)];
    preadv2(file, &mut buffers, offset, ReadWriteFlags::NOWAIT)
}

#[cfg(not(target_os = "linux"))]
pub(crate) fn read_without_waiting(_: &File, _: u64, _: &mut [u8]) -> Result<usize, Errno> {
    Err(Errno::NOSYS)
}

#[cfg(test)]
mod tests {
    use object_store::path::Path as ObjectPath;
    use object_store::{ObjectStore, ObjectStoreExt};

    use super::BYTES_MAX;
    use crate::durable_local::DurableLocal;

    #[tokio::test]
    async fn a_single_range_equals_an_ordinary_read() {
        let directory = tempfile::tempdir().expect("a directory");
        let store = DurableLocal::open(directory.path()).expect("a store");
        let size = 2 * BYTES_MAX;
        let content = Vec::from_iter((0..size).map(|number| (number % 251) as u8));
        let stored = store.put(&"object".into(), content.into()).await;
        stored.expect("stored");
        let ranges = [
            7..9,
            5..5 + BYTES_MAX,
            0..size,
            size - 3..size + 3,
            size..size + 1,
        ];
        for key in ["object", "missing"].map(ObjectPath::from) {
            for range in &ranges {
                let found = store.get_ranges(&key, std::slice::from_ref(range)).await;
                let expected = store.get_range(&key, range.clone()).await;
                let expected = expected.ok().map(|bytes| vec![bytes]);
                assert!(found.ok() == expected, "{key}, {range:?}");
            }
        }
    }
}
