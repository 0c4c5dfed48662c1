//! The only place that maps files into memory.
//!
//! Owns the unsafe calls. A map file is written under a temporary name, renamed when complete
//! and never written again; it may be unlinked, which leaves the mapping whole.

#![allow(unsafe_code)]

use std::fs::File;
use std::io;
use std::ops::Range;

use memmap2::{Mmap, MmapOptions};

/// A read-only mapping of a map file.
#[derive(Debug)]
pub(super) struct Mapping {
    map: Mmap,
}

impl Mapping {
    /// Maps `range`, which must be within `file` and must not be empty.
    pub(super) fn new(file: &File, range: Range<u64>) -> io::Result<Self> {
        let length = usize::try_from(range.end - range.start).map_err(io::Error::other)?;
        let mut options = MmapOptions::new();
        options.offset(range.start).len(length);
        // SAFETY: the mapping is read-only, and map files are never written or truncated after
        // their rename (writers work on temporary names, and so does the object store), so the
        // bytes behind the slice do not change while it lives. A process outside that writes into
        // the data directory all the same changes bytes under checksums that are checked before
        // a page is used for the first time; no type with invalid bit patterns is read from them.
        let map = unsafe { options.map(file)? };
        Ok(Self { map })
    }

    pub(super) fn bytes(&self) -> &[u8] {
        &self.map
    }
}

/// Starts to load `byte` into the processor's cache. Unlike a read, a prefetch does not hold up
/// later instructions, so many more of them overlap.
#[inline]
pub(super) fn prefetch(byte: &u8) {
    // SAFETY: every x86-64 processor has SSE, and a prefetch accesses no memory visibly.
    #[cfg(target_arch = "x86_64")]
    unsafe {
        use std::arch::x86_64::{_MM_HINT_T0, _mm_prefetch};
        _mm_prefetch::<_MM_HINT_T0>(std::ptr::from_ref(byte).cast());
    }
    #[cfg(not(target_arch = "x86_64"))]
    std::hint::black_box(*byte);
}
