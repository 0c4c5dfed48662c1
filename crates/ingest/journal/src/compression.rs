//! Compression of a shard's section in a journal object. Only coordinators see compressed bytes.
//!
//! | first 4 bytes | the section is |
//! | --- | --- |
//! | `28 b5 2f fd` | one Zstandard frame (RFC 8878) with a content size, and no dictionary |
//! | anything else | uncompressed |
//!
//! No uncompressed section starts with that magic number: a shard's starts with the length of its
//! header, which would be 4 GB, and an identity layer with its own magic number. The checksums in
//! the object and in its log entry cover the stored bytes.

use tagma_core::ErrorKind;

use crate::{Error, Result};

const MAGIC: [u8; 4] = [0x28, 0xb5, 0x2f, 0xfd];

/// A fast level, which halves typical rows. Level 1 halves them again for twice the CPU time,
/// which slows loads down for objects that are kept for minutes.
const LEVEL: i32 = -30;

/// Smaller sections are mostly Arrow schemas, and their writers care more about latency.
const PLAIN_BYTES_MIN: usize = 16 * 1024;

/// Maximum content size, which bounds what a reader allocates. Larger sections are stored
/// uncompressed. It leaves room for other entries in the same message to a worker.
const PLAIN_BYTES_MAX: usize = 48 * 1024 * 1024;

/// Whether a section of this size is worth compressing, and may be.
pub(crate) fn is_compressible(plain_bytes: u64) -> bool {
    (PLAIN_BYTES_MIN as u64..=PLAIN_BYTES_MAX as u64).contains(&plain_bytes)
}

/// The compressed form of a section, or `None` if it should be stored as it is.
pub(crate) fn compress(plain: &[u8]) -> Option<Vec<u8>> {
    if !is_compressible(plain.len() as u64) {
        return None;
    }
    let compressed = zstd::bulk::compress(plain, LEVEL).ok()?;
    (compressed.len() < plain.len()).then_some(compressed)
}

/// Whether a stored section is compressed.
pub fn is_compressed(stored: &[u8]) -> bool {
    stored.starts_with(&MAGIC)
}

/// The content of a compressed section of the object `key`.
///
/// # Errors
/// Corrupt if the frame is invalid, or its content size is missing, wrong or too large.
pub fn decompress(stored: &[u8], key: &str) -> Result<Vec<u8>> {
    let corrupt = |what: &str| {
        let message = format!("object {key} is corrupt: a compressed section {what}");
        Error::new(ErrorKind::Corrupt, message)
    };
    let declared = zstd::zstd_safe::get_frame_content_size(stored);
    let size = declared
        .ok()
        .flatten()
        .and_then(|size| usize::try_from(size).ok())
        .filter(|size| *size <= PLAIN_BYTES_MAX)
        .ok_or_else(|| corrupt("has an invalid size"))?;
    zstd::bulk::decompress(stored, size)
        .map_err(|error| corrupt(&format!("cannot be decoded ({error})")))
}

#[cfg(test)]
mod tests {
    use super::*;

    /// `rows`, 5,000 times.
    const GOLDEN: &str = "28b52ffd60204d65000020726f7773010019cebb2302";

    #[test]
    fn golden_bytes_are_read_and_written_with_the_same_frame_header() {
        let (stored, plain) = (hex::decode(GOLDEN).expect("hex"), b"rows".repeat(5_000));
        assert!(is_compressed(&stored) && !is_compressed(&plain));
        assert_eq!(decompress(&stored, "k").expect("valid"), plain);
        // The blocks may differ between versions of the library.
        let written = compress(&plain).expect("compressible");
        assert_eq!(written[..7], stored[..7]);
        assert_eq!(decompress(&written, "k").expect("valid"), plain);
    }

    #[test]
    fn small_huge_and_random_sections_stay_uncompressed() {
        let random: Vec<u8> = (0..PLAIN_BYTES_MIN).map(|_| rand::random()).collect();
        assert_eq!(compress(&random), None);
        assert_eq!(compress(&vec![0; PLAIN_BYTES_MIN - 1]), None);
        assert_eq!(compress(&vec![0; PLAIN_BYTES_MAX + 1]), None);
    }

    #[test]
    fn a_frame_never_expands_beyond_its_declared_size_or_the_limit() {
        let stored = hex::decode(GOLDEN).expect("hex");
        let mut understated = stored.clone();
        understated[6] -= 1;
        let huge = zstd::bulk::compress(&vec![0; PLAIN_BYTES_MAX + 1], LEVEL).expect("a frame");
        let mut stream = zstd::Encoder::new(Vec::new(), LEVEL).expect("an encoder");
        stream.include_contentsize(false).expect("a parameter");
        std::io::Write::write_all(&mut stream, b"rows").expect("written");
        let unsized_frame = stream.finish().expect("a frame");
        let truncated = (MAGIC.len()..stored.len()).map(|end| stored[..end].to_vec());
        for bad in truncated.chain([understated, huge, unsized_frame, stored.repeat(2)]) {
            let error = decompress(&bad, "journal/k").expect_err("invalid");
            assert_eq!(error.kind(), ErrorKind::Corrupt);
            assert!(error.to_string().contains("object journal/k"), "{error}");
        }
    }
}
