//! One journal object: a section per shard, and the identity layer.
//!
//! | section id | content |
//! | --- | --- |
//! | 1 … 32767 | the shard's rows, `tagma_core::journal`; possibly [`super::compression`] |
//! | 2^32 | the identity layer, `tagma_identity::Layer` |

use std::{borrow::Cow, collections::BTreeMap};

use bytes::Bytes;
use tagma_core::{
    ShardId, Term,
    catalog::{Command, JournalRef, ObjectRef, SectionRef},
    journal::{SectionParts, section_pieces},
    row_changes::RowChange,
};
use tagma_identity::Layer;
use tagma_store::{Nonce, ObjectBuilder, ObjectKind, ObjectReader};

use super::compression::{compress, is_compressible};
use crate::{Error, Result};

const IDENTITY_SECTION: u64 = 1 << 32;

/// An encoded journal object, ready to be put.
#[derive(Debug, Clone)]
pub struct JournalObject {
    /// Its bytes.
    pub bytes: Bytes,
    /// What the entry says of it.
    pub layout: ObjectLayout,
}

/// What an entry says of its object.
#[derive(Debug, Clone)]
pub struct ObjectLayout {
    /// Key and size.
    pub object: ObjectRef,
    /// The entry's number in the chain.
    pub chain: u64,
    /// Nonce in the header.
    pub nonce: Nonce,
    /// Ascending by shard.
    pub sections: Vec<(ShardId, SectionRef)>,
    /// The identity layer.
    pub identity: Option<SectionRef>,
}

impl ObjectLayout {
    /// All sections, in their order in the object.
    fn parts(&self) -> impl Iterator<Item = &SectionRef> {
        let shards = self.sections.iter().map(|(_, part)| part);
        shards.chain(&self.identity)
    }

    /// Makes a log entry that has a journal object refer to this one.
    pub fn assign_to(self, entry: &mut Command) {
        let fields = (self.object, self.sections, self.identity);
        match entry {
            Command::Batch(batch) => (batch.object, batch.sections, batch.identity) = fields,
            Command::ChangePeople(change) => {
                (change.object, change.sections, change.identity) = fields;
            }
            Command::Apply(documents) => {
                let (object, sections, identity) = fields;
                documents.row_changes = Some(JournalRef {
                    object,
                    nonce: self.nonce.0,
                    sections,
                    identity,
                    stamp: 0,
                    brings_rows_only: false,
                });
            }
            _ => {}
        }
    }
}

impl JournalObject {
    /// The identity layer of a stored object, if it has one.
    ///
    /// # Errors
    /// Corrupt.
    pub fn identity_layer(object: Bytes, key: &str) -> Result<Option<Layer>> {
        let reader = ObjectReader::parse(object, ObjectKind::Journal, key)?;
        if reader.section_ref(IDENTITY_SECTION).is_none() {
            return Ok(None);
        }
        let layer = Layer::decode(&reader.section(IDENTITY_SECTION)?);
        layer
            .map(Some)
            .map_err(|error| Error::wrap(error.kind(), &error))
    }

    /// Lays out the entry at a place of the chain; `identity` is left out where it is empty.
    pub(crate) fn encode(
        place: (Term, u64),
        shards: &BTreeMap<ShardId, SectionParts>,
        identity: &[u8],
    ) -> Self {
        Self::with_nonce(place, Nonce::random(), shards, identity)
    }

    /// [`JournalObject::encode`] with a nonce that was drawn earlier.
    pub(crate) fn with_nonce(
        place: (Term, u64),
        nonce: Nonce,
        shards: &BTreeMap<ShardId, SectionParts>,
        identity: &[u8],
    ) -> Self {
        let shards = shards.iter();
        let shards = shards.map(|(shard, parts)| (*shard, section_pieces(parts)));
        Self::of_pieces(place, nonce, &shards.collect::<Vec<_>>(), identity)
    }

    /// Lays out an entry that only brings `row_changes` to each of `shards`.
    pub fn of_row_changes(
        place: (Term, u64),
        shards: &[ShardId],
        row_changes: Vec<RowChange>,
    ) -> Self {
        let parts = SectionParts {
            row_changes,
            ..SectionParts::default()
        };
        let pieces = section_pieces(&parts);
        let shards = shards.iter().map(|shard| (*shard, pieces.clone()));
        Self::of_pieces(place, Nonce::random(), &shards.collect::<Vec<_>>(), &[])
    }

    /// Lays out the entry at a place of the chain from sections that are encoded already.
    pub fn of_sections(place: (Term, u64), shards: &[(ShardId, Vec<u8>)], identity: &[u8]) -> Self {
        let shards = shards.iter();
        let shards = shards.map(|(shard, bytes)| (*shard, vec![Cow::from(bytes)]));
        Self::of_pieces(
            place,
            Nonce::random(),
            &shards.collect::<Vec<_>>(),
            identity,
        )
    }

    /// The same of sections that are in pieces.
    fn of_pieces(
        (term, chain): (Term, u64),
        nonce: Nonce,
        shards: &[(ShardId, Vec<Cow<'_, [u8]>>)],
        identity: &[u8],
    ) -> Self {
        let mut builder = ObjectBuilder::new(ObjectKind::Journal, nonce);
        let pieces = shards.iter().flat_map(|(_, pieces)| pieces);
        let rows: usize = pieces.map(|piece| piece.len()).sum();
        builder.reserve(shards.len() + 1, rows + identity.len());
        let sections = shards
            .iter()
            .map(|(shard, pieces)| (*shard, place(&mut builder, shard.get().into(), pieces)))
            .collect();
        let identity =
            (!identity.is_empty()).then(|| place(&mut builder, IDENTITY_SECTION, &[identity]));
        let bytes = builder.finish();
        let key = format!("journal/{:016}/{chain:020}-{nonce}", term.0);
        let object = ObjectRef {
            key,
            bytes: bytes.len() as u64,
        };
        Self {
            bytes,
            layout: ObjectLayout {
                object,
                chain,
                nonce,
                sections,
                identity,
            },
        }
    }

    /// Whether [`JournalObject::compressed`] may be smaller.
    pub fn is_compressible(&self) -> bool {
        let mut sections = self.layout.sections.iter();
        sections.any(|(_, part)| is_compressible(part.length))
    }

    /// The same object, with the same key, and the shards' sections compressed. The identity layer
    /// is mostly hashes, and stays as it is.
    pub fn compressed(&self) -> Self {
        let mut layout = self.layout.clone();
        let sections = layout.sections.iter().map(|(_, part)| {
            let plain = self.section(part);
            compress(&plain).map_or(plain, Bytes::from)
        });
        let sections: Vec<Bytes> = sections.collect();
        let identity = layout.identity.map(|part| self.section(&part));
        let mut builder = ObjectBuilder::new(ObjectKind::Journal, layout.nonce);
        let total = sections.iter().chain(&identity).map(Bytes::len).sum();
        builder.reserve(sections.len() + 1, total);
        for ((shard, part), stored) in layout.sections.iter_mut().zip(sections) {
            *part = place(&mut builder, shard.get().into(), &[stored]);
        }
        layout.identity = identity.map(|layer| place(&mut builder, IDENTITY_SECTION, &[layer]));
        let bytes = builder.finish();
        layout.object.bytes = bytes.len() as u64;
        Self { bytes, layout }
    }

    /// The bytes and CRC-32C of the section that is `part` in `stored`, which is the layout of this
    /// object or of its compressed form.
    pub fn find_section(&self, stored: &ObjectLayout, part: &SectionRef) -> Option<(Bytes, u32)> {
        let mut parts = stored.parts().zip(self.layout.parts());
        let (_, found) = parts.find(|(stored, _)| *stored == part)?;
        Some((self.section(found), found.crc32c))
    }

    /// The bytes of a section of this object's own layout.
    fn section(&self, part: &SectionRef) -> Bytes {
        let start = part.offset as usize;
        self.bytes.slice(start..start + part.length as usize)
    }
}

fn place(builder: &mut ObjectBuilder, id: u64, pieces: &[impl AsRef<[u8]>]) -> SectionRef {
    let placed = builder.section_of(id, pieces);
    SectionRef {
        offset: placed.offset,
        length: placed.length,
        crc32c: placed.crc,
    }
}
