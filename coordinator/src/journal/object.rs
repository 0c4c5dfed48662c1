//! One journal object: a section per shard, and the identity layer.
//!
//! | section id | content |
//! | --- | --- |
//! | 1 … 32767 | the shard's rows, `tagma_core::journal` |
//! | 2^32 | the identity layer, `tagma_identity::Layer` |

use std::collections::BTreeMap;

use bytes::Bytes;
use tagma_core::{
    ShardId, Term,
    catalog::{ObjectRef, SectionRef},
    journal::{SectionParts, section_pieces},
};
use tagma_store::{Nonce, ObjectBuilder, ObjectKind};

const IDENTITY_SECTION: u64 = 1 << 32;

/// An encoded journal object, ready to be put.
#[derive(Debug, Clone)]
pub(crate) struct JournalObject {
    /// Its bytes.
    pub(crate) bytes: Bytes,
    /// What the entry says of it.
    pub(crate) layout: ObjectLayout,
}

/// What an entry says of its object.
#[derive(Debug, Clone)]
pub(crate) struct ObjectLayout {
    /// Key and size.
    pub(crate) object: ObjectRef,
    /// The entry's number in the chain.
    pub(crate) chain: u64,
    /// Nonce in the header.
    pub(crate) nonce: Nonce,
    /// Ascending by shard.
    pub(crate) sections: Vec<(ShardId, SectionRef)>,
    /// The identity layer.
    pub(crate) identity: Option<SectionRef>,
}

impl JournalObject {
    /// Lays out the entry at a place of the chain; `identity` is left out where it is empty.
    pub(crate) fn encode(
        place: (Term, u64),
        shards: &BTreeMap<ShardId, SectionParts>,
        identity: &[u8],
    ) -> Self {
        let shards = shards.iter();
        let shards = shards.map(|(shard, parts)| (*shard, section_pieces(parts)));
        Self::of_pieces(place, &shards.collect::<Vec<_>>(), identity)
    }

    /// The same of sections that are bytes already, each in pieces.
    pub(crate) fn of_pieces(
        (term, chain): (Term, u64),
        shards: &[(ShardId, Vec<impl AsRef<[u8]>>)],
        identity: &[u8],
    ) -> Self {
        let nonce = Nonce::random();
        let mut builder = ObjectBuilder::new(ObjectKind::Journal, nonce);
        let pieces = shards.iter().flat_map(|(_, pieces)| pieces);
        let rows: usize = pieces.map(|piece| piece.as_ref().len()).sum();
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
}

fn place(builder: &mut ObjectBuilder, id: u64, pieces: &[impl AsRef<[u8]>]) -> SectionRef {
    let placed = builder.section_of(id, pieces);
    SectionRef {
        offset: placed.offset,
        length: placed.length,
        crc32c: placed.crc,
    }
}
