//! One chunk as it is encoded, for the kernels that scan it.

use tagma_core::schema::TagKind;

use super::{
    ChunkBounds, Column, Error, Part, TagSection, ValueIndex, format::Entry, parts::Whole,
};
use crate::chunk::Container;

/// The encoded values of one chunk. A reader must also apply [`TagSection::patches`], which
/// replace some of them.
#[derive(Debug, Clone, Copy)]
pub(crate) struct StoredChunk<'a> {
    /// The section that has the bytes, and the chunk's number there.
    pub(super) section: &'a TagSection,
    pub(super) chunk: u32,
}

impl<'a> StoredChunk<'a> {
    fn entry(self) -> Option<&'a Entry> {
        self.section.entries.get(self.chunk as usize)
    }

    /// The exact bounds of the raw values; `None` if there are no values.
    pub(crate) fn bounds(self) -> Option<ChunkBounds> {
        let entry = self.entry()?;
        (entry.rows > 0).then_some(ChunkBounds {
            rows: entry.rows,
            min: entry.min,
            max: entry.max,
        })
    }

    /// The number of `true` values of a bool, or of all people's strings of a set; otherwise the
    /// sum of the raw values.
    pub(crate) fn sum(self) -> i128 {
        self.entry().map_or(0, |entry| entry.sum)
    }

    /// Bits per code, which determine the cost of a scan.
    pub(crate) fn code_width(self) -> u8 {
        self.entry().map_or(0, |entry| entry.width)
    }

    /// The people who have a value.
    pub(crate) fn presence(self) -> Result<Container<'a>, Error> {
        let Some(entry) = self.entry() else {
            return Ok(Container::EMPTY);
        };
        let form = (entry.presence, entry.rows);
        self.section.container(self.chunk, Whole::Presence, form)
    }

    /// The values, verified as a whole.
    pub(crate) fn column(self) -> Result<Column<'a>, Error> {
        self.section.column_where(self.chunk, None)
    }

    /// A section with a verified copy of only this chunk, which must exist.
    pub(super) fn copy(self) -> Result<TagSection, Error> {
        self.column()?;
        self.value_index()?;
        let Self { section, chunk } = self;
        let mut entry = section.entries[chunk as usize];
        let [start, .., end] = entry.parts();
        (entry.offset, entry.first_page) = (0, 0);
        let (len, bytes) = (section.chunk_len(chunk), section.bytes[start..end].to_vec());
        Ok(TagSection::of_chunk(section.kind(), len, entry, bytes))
    }

    /// The chunk's value index (the people of each value), if it has one.
    pub(crate) fn value_index(self) -> Result<Option<ValueIndex<'a>>, Error> {
        let Self { section, chunk } = self;
        let has_lists = matches!(section.kind(), TagKind::Category | TagKind::Set);
        let Some(entry) = self.entry().filter(|entry| has_lists && entry.extra == 1) else {
            return Ok(None);
        };
        let bytes = section.whole_part(chunk, Whole::Extra)?;
        let damaged = || section.corrupt(Part::Chunk(chunk), "invalid value index");
        let index = ValueIndex::view(bytes, section.chunk_len(chunk)).ok_or_else(damaged)?;
        if !section.checks.knows(chunk, Whole::Extra) {
            let listed = match section.kind() {
                TagKind::Set => entry.sum as u32,
                _ => entry.rows,
            };
            index.check(listed).ok_or_else(damaged)?;
            section.checks.remember(chunk, Whole::Extra);
        }
        Ok(Some(index))
    }
}
