//! `Entries`: the contents of a static list, and their encoding in an object.
//!
//! | bytes | what |
//! | --- | --- |
//! | 0–7 | `TAGMALST` |
//! | 8–9 | version: 1, or 2 if there are digests |
//! | 10–15 | zero |
//! | 16–23 | number of identifiers, n |
//! | 16 n | their hashes, ascending |
//! | 8, 16 d | version 2: number of digests, d, and their hashes, ascending |
//! | the rest | OneIDs, as [`PeopleList`] encodes them |
//!
//! Numbers are little-endian. Only hashes are stored, never identifier values.

use tagma_core::{ErrorKind, OneId, id::PeopleList};

use crate::codec::Reader;
use crate::key::IdentifierHash;

const MAGIC: [u8; 8] = *b"TAGMALST";
const VERSION: u16 = 1;
const VERSION_WITH_DIGESTS: u16 = 2;
const HASH_BYTES: usize = 16;

/// The entries of a list: OneIDs, and identifiers, which need not belong to a person yet.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Entries {
    /// The hashes of the listed identifiers, ascending and distinct.
    identifiers: Vec<IdentifierHash>,
    /// The hashed forms (MD5, SHA-256) of `identifiers`, ascending. They match people, but do not
    /// count as entries.
    digests: Vec<IdentifierHash>,
    people: PeopleList,
}

/// The bytes are not a valid list, or have an unsupported version.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
#[error("the list is corrupt or has an unsupported version: {0}")]
pub struct Damaged(&'static str);

impl Damaged {
    /// Always [`ErrorKind::Corrupt`].
    pub fn kind(self) -> ErrorKind {
        ErrorKind::Corrupt
    }
}

impl Entries {
    /// Creates the entries from identifiers and people in any order.
    pub fn new(identifiers: Vec<IdentifierHash>, people: impl IntoIterator<Item = OneId>) -> Self {
        Self::sorted(identifiers, people.into_iter().collect())
    }

    /// As [`Entries::new`], but not generic, so that the sorts are compiled in this crate only.
    fn sorted(mut identifiers: Vec<IdentifierHash>, people: Vec<OneId>) -> Self {
        identifiers.sort_unstable();
        identifiers.dedup();
        Self {
            identifiers,
            digests: Vec::new(),
            people: PeopleList::new(people),
        }
    }

    /// The same entries with these digests of their identifiers, in any order.
    #[must_use]
    pub fn with_digests(self, mut digests: Vec<IdentifierHash>) -> Self {
        digests.sort_unstable();
        digests.dedup();
        Self { digests, ..self }
    }

    /// The digests of the identifiers, ascending.
    pub fn digests(&self) -> &[IdentifierHash] {
        &self.digests
    }

    /// The identifiers, ascending.
    pub fn identifiers(&self) -> &[IdentifierHash] {
        &self.identifiers
    }

    /// The people who are listed by OneID.
    pub fn people(&self) -> &PeopleList {
        &self.people
    }

    /// Number of entries.
    pub fn len(&self) -> usize {
        self.identifiers.len() + self.people.len()
    }

    /// Whether the list has no entries.
    pub fn is_empty(&self) -> bool {
        self.len() == 0
    }

    /// Whether the list has the identifier, as an entry or as a digest of one.
    pub fn has(&self, identifier: IdentifierHash) -> bool {
        self.identifiers.binary_search(&identifier).is_ok()
            || self.digests.binary_search(&identifier).is_ok()
    }

    /// The union of both lists.
    #[must_use]
    pub fn with(&self, other: &Self) -> Self {
        let identifiers = [&self.identifiers[..], &other.identifiers].concat();
        Self::new(identifiers, self.people.iter().chain(other.people.iter()))
            .with_digests([&self.digests[..], &other.digests].concat())
    }

    /// The entries that are not in `other`.
    #[must_use]
    pub fn without(&self, other: &Self) -> Self {
        let rest = |hashes: &[IdentifierHash]| {
            Vec::from_iter(hashes.iter().copied().filter(|hash| !other.has(*hash)))
        };
        let left = |person: &OneId| !other.people.contains(*person);
        Self {
            identifiers: rest(&self.identifiers),
            digests: rest(&self.digests),
            people: PeopleList::new(self.people.iter().filter(left)),
        }
    }

    /// Encodes the list as the content of an object.
    pub fn encode(&self) -> Vec<u8> {
        let mut bytes = Vec::with_capacity(24 + self.identifiers.len() * HASH_BYTES);
        bytes.extend_from_slice(&MAGIC);
        let has_digests = !self.digests.is_empty();
        let version = if has_digests {
            VERSION_WITH_DIGESTS
        } else {
            VERSION
        };
        bytes.extend_from_slice(&version.to_le_bytes());
        bytes.extend_from_slice(&[0; 6]);
        write_hashes(&self.identifiers, &mut bytes);
        if has_digests {
            write_hashes(&self.digests, &mut bytes);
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
        if ![VERSION, VERSION_WITH_DIGESTS].contains(&version)
            || reader.array::<6>().map_err(short)? != [0; 6]
        {
            return Err(Damaged("unknown format version"));
        }
        let identifiers = read_hashes(&mut reader)?;
        let digests = match version {
            VERSION => Vec::new(),
            _ => read_hashes(&mut reader)?,
        };
        if version != VERSION && digests.is_empty() {
            return Err(Damaged("version 2 without digests"));
        }
        let rest = reader.bytes(reader.remaining()).map_err(short)?;
        let people = PeopleList::decode(rest).ok_or(Damaged("invalid list of people"))?;
        Ok(Self {
            identifiers,
            digests,
            people,
        })
    }
}

fn write_hashes(hashes: &[IdentifierHash], bytes: &mut Vec<u8>) {
    bytes.extend_from_slice(&(hashes.len() as u64).to_le_bytes());
    for hash in hashes {
        bytes.extend_from_slice(&hash.0);
    }
}

fn read_hashes(reader: &mut Reader<'_>) -> Result<Vec<IdentifierHash>, Damaged> {
    let short = |_| Damaged("unexpected end of data");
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
    Ok(identifiers)
}
