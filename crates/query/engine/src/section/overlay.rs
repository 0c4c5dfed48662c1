//! The chunks of an updated section: encoded chunks that it shares with earlier states, and patches
//! (changed values) on top of them.
//!
//! Decides when a chunk is folded: re-encoded with its patches applied. Nothing here is persisted.

use std::sync::Arc;

use tagma_core::schema::TagKind;

use super::{
    ChunkBounds, ColumnData, DecodedChunk, Error, Patch, Patches, SectionFormat, StoredChunk,
    TagSection, chunk_writer::ChunkWriter, patches::PATCHES_MAX,
};
use crate::chunk::ChunkSet;

/// The lower bound of [`fold_threshold`], the number of patches at which a chunk is re-encoded.
const FOLDED_PATCHES_MIN: usize = 256;

/// One chunk of an updated section.
#[derive(Debug, Clone, Default)]
pub(super) struct OverlayChunk {
    /// The section that has the encoded chunk, and the chunk's number there. `None` if the encoded
    /// chunk has no values.
    stored: Option<(Arc<TagSection>, u32)>,
    patches: Arc<[Patch]>,
    /// The exact number of values, and bounds that enclose them.
    pub(super) bounds: Option<ChunkBounds>,
}

impl OverlayChunk {
    /// A chunk of a section, unchanged.
    pub(super) fn of(section: &Arc<TagSection>, chunk: u32) -> Self {
        if let Some(own) = section.overlay.get(chunk as usize) {
            return own.clone();
        }
        let bounds = section.bounds(chunk);
        Self {
            stored: bounds.map(|_| (Arc::clone(section), chunk)),
            patches: Arc::default(),
            bounds,
        }
    }

    pub(super) fn has_patches(&self) -> bool {
        !self.patches.is_empty()
    }

    /// Applies `changes` to a chunk of `section`, which then has `rows` values and `len` ordinals.
    /// Re-encodes the chunk if it has too many patches.
    pub(super) fn changed(
        section: &Arc<TagSection>,
        chunk: u32,
        changes: Patches<'_>,
        rows: u32,
        len: u32,
    ) -> Result<Self, Error> {
        let patches = merge(section.patches(chunk), changes);
        if patches.len() >= fold_threshold(chunk) {
            let folded = fold(section.kind(), section.stored(chunk), &patches, len)?;
            return Ok(Self::of(&Arc::new(folded), 0));
        }
        let before = Self::of(section, chunk);
        let extremes = before.bounds.into_iter().flat_map(|own| [own.min, own.max]);
        let raws = extremes.chain(changes.0.iter().filter_map(Patch::raw));
        let range = raws.clone().min().zip(raws.max()).filter(|_| rows > 0);
        Ok(Self {
            stored: before.stored,
            patches: patches.into(),
            bounds: range.map(|(min, max)| ChunkBounds { rows, min, max }),
        })
    }
}

/// The number of patches at which a chunk is folded (re-encoded). It differs from chunk to chunk,
/// because evenly spread updates would otherwise fold all of them at the same moment.
fn fold_threshold(chunk: u32) -> usize {
    FOLDED_PATCHES_MIN + (chunk as usize + 1) * 317 % (PATCHES_MAX - FOLDED_PATCHES_MIN)
}

/// Merges two lists of patches. For a person who is in both, those of `new` are kept.
fn merge(old: Patches<'_>, new: Patches<'_>) -> Vec<Patch> {
    let (mut merged, mut rest) = (Vec::with_capacity(old.0.len() + new.0.len()), old.0);
    for (position, own) in new.people() {
        let before = rest.partition_point(|patch| patch.position < position);
        merged.extend_from_slice(&rest[..before]);
        merged.extend_from_slice(own);
        rest = &rest[rest.partition_point(|patch| patch.position <= position)..];
    }
    merged.extend_from_slice(rest);
    merged
}

/// A section of one chunk of `len` ordinals: `stored` with `patches` applied.
fn fold(
    kind: TagKind,
    stored: StoredChunk<'_>,
    patches: &[Patch],
    len: u32,
) -> Result<TagSection, Error> {
    let column = stored.column()?;
    let (positions, raws) = if let ColumnData::Lists(lists) = &column.data {
        lists.all().unzip()
    } else {
        let (mut present, mut decoded) = (ChunkSet::default(), DecodedChunk::default());
        present.assign_container(&column.presence);
        stored.decode_present(&present, &mut decoded)?;
        (present.list(), decoded.raws)
    };
    let mut writer = ChunkWriter::with_capacity(SectionFormat::Compact, raws.len() + patches.len());
    let mut from = 0;
    for (position, own) in Patches(patches).people() {
        let end = from + positions[from..].partition_point(|other| *other < position);
        writer.extend_positions(&positions[from..end], &raws[from..end]);
        let replaced = positions[end..].iter().take_while(|own| **own == position);
        from = end + replaced.count();
        for raw in own.iter().filter_map(Patch::raw) {
            writer.push(position, raw);
        }
    }
    writer.extend_positions(&positions[from..], &raws[from..]);
    let mut bytes = Vec::new();
    let entry = writer.write(kind, len, &mut bytes, &mut Vec::new());
    Ok(TagSection::of_chunk(kind, len, entry, bytes))
}

/// Once an eighth of the chunks have been re-encoded, copies the others out of the section that
/// they share. Otherwise that whole section would stay in memory until its last chunk is
/// re-encoded.
pub(super) fn release_base(chunks: &mut [OverlayChunk]) -> Result<(), Error> {
    let stored = chunks.iter_mut().filter_map(|chunk| chunk.stored.as_mut());
    let (shared, folded): (Vec<_>, Vec<_>) = stored.partition(|(section, _)| section.chunks() > 1);
    if folded.len() * 7 < shared.len() {
        return Ok(());
    }
    for stored in shared {
        let (section, chunk) = &*stored;
        *stored = (Arc::new(section.stored(*chunk).copy()?), 0);
    }
    Ok(())
}

impl TagSection {
    /// The encoded form of a chunk, without the changes that [`Self::patches`] returns.
    #[inline]
    pub(crate) fn stored(&self, chunk: u32) -> StoredChunk<'_> {
        let shared = self.overlay.get(chunk as usize);
        // An updated section has no entries of its own, so it reads as empty.
        let (section, chunk) = match shared.and_then(|own| own.stored.as_ref()) {
            Some((section, chunk)) => (&**section, *chunk),
            None => (self, chunk),
        };
        StoredChunk { section, chunk }
    }

    /// The values that replace those of [`Self::stored`].
    #[inline]
    pub(crate) fn patches(&self, chunk: u32) -> Patches<'_> {
        let own = self.overlay.get(chunk as usize);
        own.map_or_else(Patches::default, |own| Patches(&own.patches))
    }

    /// The approximate memory of successive states of one tag. What a state shares with the one
    /// before it is counted once.
    pub fn memory_bytes<'a>(states: impl IntoIterator<Item = &'a Self>) -> usize {
        let (mut bytes, mut dictionary_bytes) = (0, 0);
        let mut whole: Vec<&Self> = Vec::new();
        let mut earlier: &[OverlayChunk] = &[];
        for state in states {
            if state.overlay.is_empty() {
                whole.push(state);
                continue;
            }
            dictionary_bytes = state.dictionary_bytes().max(dictionary_bytes);
            bytes += size_of_val(state.overlay.as_slice());
            for (chunk, own) in state.overlay.iter().enumerate() {
                let before = earlier.get(chunk);
                if !before.is_some_and(|before| Arc::ptr_eq(&before.patches, &own.patches)) {
                    bytes += size_of_val(&*own.patches);
                }
                let before = before.and_then(|before| before.stored.as_ref());
                match &own.stored {
                    Some((own, _)) if before.is_some_and(|(other, _)| Arc::ptr_eq(other, own)) => {}
                    Some((own, _)) => whole.push(own),
                    None => {}
                }
            }
            earlier = &state.overlay;
        }
        whole.sort_unstable_by_key(|section| std::ptr::from_ref(*section));
        whole.dedup_by_key(|section| std::ptr::from_ref(*section));
        let encoded: usize = whole.iter().map(|section| section.bytes.len()).sum();
        bytes + dictionary_bytes + encoded
    }
}
