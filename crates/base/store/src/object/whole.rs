//! Verifies a whole object of any kind, for code that copies objects.
//!
//! Every byte is checked, and the result identifies the object by nonce, size and checksum.

use bytes::Bytes;

use super::header::Header;
use super::nonce::Nonce;
use super::reader::ObjectReader;
use crate::error::Result;

/// The nonce, size and checksum by which a copy of an object is verified.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct WholeObject {
    /// The writer's nonce.
    pub nonce: Nonce,
    /// Size in bytes.
    pub bytes: u64,
    /// CRC-32C of all bytes.
    pub crc32c: u32,
}

/// Verifies every byte of `object`, which may be of a kind that this build does not know.
///
/// `name` is its key, for messages.
///
/// # Errors
/// `Corrupt` if a byte is not as it was written, `Version` for another format of the frame.
pub fn verify_object(object: &Bytes, name: &str) -> Result<WholeObject> {
    let header = Header::decode(object, name)?;
    let reader = ObjectReader::read(object.clone(), &header, name)?;
    for section in reader.section_ids() {
        reader.section(section)?;
    }
    Ok(WholeObject {
        nonce: header.nonce,
        bytes: object.len() as u64,
        crc32c: crc32c::crc32c(object),
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::object::{ObjectBuilder, ObjectKind};

    #[test]
    fn every_flipped_bit_is_found_and_a_copy_is_known_again() {
        let nonce = Nonce::random();
        let mut builder = ObjectBuilder::new(ObjectKind::Pack, nonce);
        builder.section(1, b"first");
        builder.section(2, b"second");
        let object = builder.finish();
        let whole = verify_object(&object, "o").expect("whole");
        assert_eq!((whole.nonce, whole.bytes), (nonce, object.len() as u64));
        assert_eq!(verify_object(&object.clone(), "o").expect("whole"), whole);
        for at in 0..object.len() {
            let mut damaged = object.to_vec();
            damaged[at] ^= 1;
            assert!(verify_object(&damaged.into(), "o").is_err(), "byte {at}");
        }
    }
}
