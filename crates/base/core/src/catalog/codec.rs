//! Bytes of entries, outcomes and catalogs: a format byte, then MessagePack with named fields.
//!
//! | byte | meaning |
//! | --- | --- |
//! | 0 | format, 1 |
//! | 1… | MessagePack map |

use serde::{Serialize, de::DeserializeOwned};

use super::{Catalog, Entry};
use crate::{error::ErrorKind, known_bug, msgpack};

const FORMAT: u8 = 1;

/// An error from decoding bytes as the expected type.
#[derive(Debug, thiserror::Error)]
pub enum Error {
    /// The format byte is unknown, so a newer version is assumed to have written the data.
    #[error(
        "format version {found} is newer than the supported version {FORMAT}: upgrade this node"
    )]
    Format {
        /// The format byte that was found.
        found: u8,
    },
    /// The bytes are corrupt.
    #[error("cannot decode the {what}: the data is corrupt")]
    Damaged {
        /// The name of the expected type.
        what: &'static str,
        /// The decoder's error.
        #[source]
        source: msgpack::DecodeError,
    },
    /// The data is empty.
    #[error("cannot decode the {what}: the data is empty")]
    Empty {
        /// The name of the expected type.
        what: &'static str,
    },
}

impl Error {
    /// Incompatible for an unknown format byte, and Corrupt otherwise.
    pub fn kind(&self) -> ErrorKind {
        match self {
            Self::Format { .. } => ErrorKind::Incompatible,
            Self::Damaged { .. } | Self::Empty { .. } => ErrorKind::Corrupt,
        }
    }
}

/// Encodes any persisted or replicated value.
pub fn encode<T: Serialize>(value: &T) -> Vec<u8> {
    let mut bytes = vec![FORMAT];
    rmp_serde::encode::write_named(&mut bytes, value)
        .expect("writing plain data to memory cannot fail");
    bytes
}

/// Decodes what [`encode`] wrote.
///
/// # Errors
/// Incompatible for an unknown format byte, and Corrupt for anything else.
pub fn decode<T: DeserializeOwned>(bytes: &[u8], what: &'static str) -> Result<T, Error> {
    let (format, rest) = bytes.split_first().ok_or(Error::Empty { what })?;
    if *format != FORMAT {
        return Err(Error::Format { found: *format });
    }
    msgpack::from_slice(rest).map_err(|source| Error::Damaged { what, source })
}

/// Encodes an entry.
pub fn encode_entry(entry: &Entry) -> Vec<u8> {
    encode(entry)
}

/// Decodes an entry.
///
/// # Errors
/// See [`decode`].
pub fn decode_entry(bytes: &[u8]) -> Result<Entry, Error> {
    decode(bytes, "log entry")
}

/// Encodes a whole catalog.
pub fn encode_catalog(catalog: &Catalog) -> Vec<u8> {
    if known_bug("bug.snapshots_without_producers") {
        let producers = imbl::OrdMap::new();
        return encode(&Catalog {
            producers,
            ..catalog.clone()
        });
    }
    encode(catalog)
}

/// Decodes a whole catalog.
///
/// # Errors
/// See [`decode`].
pub fn decode_catalog(bytes: &[u8]) -> Result<Catalog, Error> {
    decode(bytes, "catalog")
}
