//! `Entries`: what stands in a list, as an object holds it.
//!
//! | bytes | what |
//! | --- | --- |
//! | 0–7 | `TAGMALST` |
//! | 8–9 | version, 1 |
//! | 10–15 | zero |
//! | 16–23 | number of identifiers, n |
//! | 16 n | their hashes, ascending |
//! | the rest | OneIDs, as [`PeopleList`] encodes them |
//!
//! Numbers are little-endian. Values themselves are nowhere in it.

use tagma_core::{ErrorKind, OneId, id::PeopleList};

use crate::codec::Reader;
use crate::key::IdentifierHash;

const MAGIC: [u8; 8] = *b"TAGMALST";
const VERSION: u16 = 1;
const HASH_BYTES: usize = 16;

/// Identifiers, whoever has them or will have them, and people by number.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Entries {
    /// Ascending, distinct.
    identifiers: Vec<IdentifierHash>,
    people: PeopleList,
}

/// Bytes are no list, or one of another version.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
#[error("the list is corrupt or has an unsupported version: {0}")]
pub struct Damaged(&'static str);

impl Damaged {
    /// What the caller should do.
    pub fn kind(self) -> ErrorKind {
        ErrorKind::Corrupt
    }
}

impl Entries {
    /// The entries, in any order.
    pub fn new(identifiers: Vec<IdentifierHash>, people: impl IntoIterator<Item = OneId>) -> Self {
        Self::sorted(identifiers, people.into_iter().collect())
    }

    /// Not generic, so that the sorts are compiled in this crate and not in the caller's.
    fn sorted(mut identifiers: Vec<IdentifierHash>, people: Vec<OneId>) -> Self {
        identifiers.sort_unstable();
        identifiers.dedup();
        Self {
            identifiers,
            people: PeopleList::new(people),
        }
    }

    /// The identifiers, ascending.
    pub fn identifiers(&self) -> &[IdentifierHash] {
        &self.identifiers
    }

    /// People who stand in it by OneID.
    pub fn people(&self) -> &PeopleList {
        &self.people
    }

    /// Number of entries.
    pub fn len(&self) -> usize {
        self.identifiers.len() + self.people.len()
    }

    /// Whether nothing stands in it.
    pub fn is_empty(&self) -> bool {
        self.len() == 0
    }

    /// Whether the identifier stands in it.
    pub fn has(&self, identifier: IdentifierHash) -> bool {
        self.identifiers.binary_search(&identifier).is_ok()
    }

    /// Everything of either.
    #[must_use]
    pub fn with(&self, other: &Self) -> Self {
        let identifiers = [&self.identifiers[..], &other.identifiers].concat();
        Self::new(identifiers, self.people.iter().chain(other.people.iter()))
    }

    /// What does not stand in `other`.
    #[must_use]
    pub fn without(&self, other: &Self) -> Self {
        let identifiers = self.identifiers.iter().copied();
        let left = |person: &OneId| !other.people.contains(*person);
        Self {
            identifiers: identifiers.filter(|id| !other.has(*id)).collect(),
            people: PeopleList::new(self.people.iter().filter(left)),
        }
    }

    /// The bytes of an object.
    pub fn encode(&self) -> Vec<u8> {
        let mut bytes = Vec::with_capacity(24 + self.identifiers.len() * HASH_BYTES);
        bytes.extend_from_slice(&MAGIC);
        bytes.extend_from_slice(&VERSION.to_le_bytes());
        bytes.extend_from_slice(&[0; 6]);
        bytes.extend_from_slice(&(self.identifiers.len() as u64).to_le_bytes());
        for identifier in &self.identifiers {
            bytes.extend_from_slice(&identifier.0);
        }
        bytes.extend_from_slice(&self.people.encode());
        bytes
    }

    /// The inverse of [`Entries::encode`], for any bytes.
    ///
    /// # Errors
    /// [`Damaged`].
    pub fn decode(bytes: &[u8]) -> Result<Self, Damaged> {
        let short = |_| Damaged("unexpected end of data");
        let mut reader = Reader::new(bytes);
        if reader.array::<8>().map_err(short)? != MAGIC {
            return Err(Damaged("wrong magic number"));
        }
        let version = reader.u16().map_err(short)?;
        if version != VERSION || reader.array::<6>().map_err(short)? != [0; 6] {
            return Err(Damaged("unknown format version"));
        }
        let count = usize::try_from(reader.u64().map_err(short)?).ok();
        let length = count.and_then(|count| count.checked_mul(HASH_BYTES));
        let length = length.ok_or(Damaged("entry count out of range"))?;
        let (hashes, _) = reader
            .bytes(length)
            .map_err(short)?
            .as_chunks::<HASH_BYTES>();
        let identifiers: Vec<IdentifierHash> = hashes.iter().copied().map(IdentifierHash).collect();
        if !identifiers.is_sorted_by(|a, b| a < b) {
            return Err(Damaged("identifiers out of order"));
        }
        let rest = reader.bytes(reader.remaining()).map_err(short)?;
        let people = PeopleList::decode(rest).ok_or(Damaged("invalid list of people"))?;
        Ok(Self {
            identifiers,
            people,
        })
    }
}
