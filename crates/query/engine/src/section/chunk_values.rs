//! Reads values person by person: from the in-memory updates ([`Patches`]), or else from the stored
//! chunk.

use tagma_core::{Value, schema::TagKind};

use super::{Column, Error, Part, Patch, Patches, TagSection, kind};
use crate::chunk::{ChunkSet, split};

/// The current values of one chunk, for reading many people.
pub(crate) struct ChunkValues<'a> {
    section: &'a TagSection,
    chunk: u32,
    column: Column<'a>,
    patches: Patches<'a>,
    /// The people whose value an update has changed, if any. It saves a search for all others.
    patched: Option<ChunkSet>,
}

impl ChunkValues<'_> {
    #[inline]
    fn patches_of(&self, position: u16) -> &[Patch] {
        match &self.patched {
            Some(patched) if patched.contains(position) => self.patches.of(position),
            _ => &[],
        }
    }

    /// The raw value of a person, for a tag that is not a set.
    #[cfg(test)]
    pub(crate) fn raw(&self, position: u16) -> Option<i64> {
        match self.patches_of(position) {
            [] => self.column.raw(position),
            [patch, ..] => patch.raw(),
        }
    }

    /// The value of a person; NULL without one.
    pub(crate) fn value(&self, position: u16) -> Result<Value, Error> {
        let Self { section, chunk, .. } = *self;
        match self.patches_of(position) {
            [] => section.to_value(chunk, self.column.raws(position)),
            own => section.to_value(chunk, own.iter().filter_map(Patch::raw)),
        }
    }
}

impl TagSection {
    /// The value of a person, or NULL. It verifies the presence set and only the pages that it
    /// needs.
    ///
    /// # Errors
    /// [`Error::Corrupt`].
    pub fn value(&self, ordinal: u32) -> Result<Value, Error> {
        let (chunk, position) = split(ordinal);
        let own = self.patches(chunk).of(position);
        if !own.is_empty() {
            return self.to_value(chunk, own.iter().filter_map(Patch::raw));
        }
        let stored = self.stored(chunk);
        let column = stored.section.column_where(stored.chunk, Some(position))?;
        self.to_value(chunk, column.raws(position))
    }

    /// Appends the values of the people at `positions` of a chunk; NULL for those without one.
    ///
    /// # Errors
    /// [`Error::Corrupt`].
    pub fn values(&self, chunk: u32, positions: &[u16], out: &mut Vec<Value>) -> Result<(), Error> {
        let values = self.chunk_values(chunk)?;
        for position in positions {
            out.push(values.value(*position)?);
        }
        Ok(())
    }

    /// Verifies a chunk's values as a whole, and returns a reader for many of its people.
    pub(crate) fn chunk_values(&self, chunk: u32) -> Result<ChunkValues<'_>, Error> {
        let patches = self.patches(chunk);
        let patched = (!patches.is_empty()).then(|| {
            let mut patched = ChunkSet::default();
            patches
                .0
                .iter()
                .for_each(|own| patched.insert(own.position));
            patched
        });
        Ok(ChunkValues {
            section: self,
            chunk,
            column: self.stored(chunk).column()?,
            patches,
            patched,
        })
    }

    /// Converts one person's raw values, read from `chunk`, to a [`Value`]; NULL if there are none.
    #[inline]
    fn to_value(&self, chunk: u32, mut raws: impl Iterator<Item = i64>) -> Result<Value, Error> {
        let Some(raw) = raws.next() else {
            return Ok(Value::Null);
        };
        match self.kind() {
            TagKind::Category | TagKind::Text => self.text(chunk, raw).map(Value::Text),
            TagKind::Set => {
                let texts = [raw].into_iter().chain(raws);
                let texts = texts.map(|raw| self.text(chunk, raw));
                let mut texts = texts.collect::<Result<Vec<String>, Error>>()?;
                texts.sort_unstable();
                Ok(Value::Set(texts))
            }
            kind => Ok(kind::to_value(kind, raw)),
        }
    }

    fn text(&self, chunk: u32, raw: i64) -> Result<String, Error> {
        let text = match (u32::try_from(raw), self.kind()) {
            (Ok(code), TagKind::Text) => self.texts()?.text(code),
            (Ok(code), _) => self.dictionary()?.text(code).map(str::to_owned),
            (Err(_), _) => None,
        };
        text.ok_or_else(|| self.corrupt(Part::Chunk(chunk), "a code has no dictionary entry"))
    }
}
