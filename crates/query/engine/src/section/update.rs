//! Derives the next state of a tag section by changing some people's values, as for a live tag.
//!
//! The work is proportional to the changes: they become patches on chunks that both states share
//! (see `overlay.rs`). New strings get the next codes, and unused ones stay in the dictionary until
//! so many were added that the section is rewritten.

use std::{collections::BTreeMap, sync::Arc};

use tagma_core::{Value, limits::SET_TEXTS_MAX, schema::TagKind};

use super::{
    Column, Error, Patch, Patches, TagSection,
    dictionary::TEXT_BYTES_MAX,
    kind::raw_of_person,
    overlay::{OverlayChunk, release_base},
};
use crate::chunk::{chunk_count, chunk_len, split};

/// A section is rewritten once the added strings exceed this number plus a 32nd of the stored ones.
const ADDED_STRINGS_MAX: usize = 65_536;

/// Builds an updated copy of a section from new values, given in ascending order of ordinals.
#[derive(Debug)]
pub struct SectionUpdate<'a> {
    base: &'a Arc<TagSection>,
    population: u32,
    last: Option<u32>,
    /// The chunk of the person who was set last.
    current: Option<CurrentChunk<'a>>,
    /// The earlier chunks that have changed, by number.
    changed: Vec<(u32, OverlayChunk)>,
    /// Strings that the base lacks, numbered from 0 in order of appearance.
    added: BTreeMap<String, u32>,
    added_bytes: usize,
    /// The raw values of the last person, before and after the change.
    old: Vec<i64>,
    new: Vec<i64>,
}

#[derive(Debug)]
struct CurrentChunk<'a> {
    number: u32,
    stored: Column<'a>,
    rows: u32,
    changes: Vec<Patch>,
}

impl<'a> SectionUpdate<'a> {
    /// Starts from `base`, over the ordinals below `population` or the base's, if that is larger.
    ///
    /// # Errors
    /// [`Error::Corrupt`].
    pub fn new(base: &'a Arc<TagSection>, population: u32) -> Result<Self, Error> {
        base.dictionary()?;
        base.texts()?;
        Ok(Self {
            base,
            population: population.max(base.population()),
            last: None,
            current: None,
            changed: Vec::new(),
            added: BTreeMap::new(),
            added_bytes: 0,
            old: Vec::new(),
            new: Vec::new(),
        })
    }

    /// Sets a person's value, and returns whether it differs from the old one. NULL and an empty
    /// set remove the value.
    ///
    /// # Errors
    /// Those of [`super::SectionBuilder::push`], and [`Error::Corrupt`]. The update must not be
    /// used after one.
    pub fn set(&mut self, ordinal: u32, value: Value) -> Result<bool, Error> {
        self.read(ordinal)?;
        let kind = self.base.kind();
        match (kind, value) {
            (_, Value::Null) => {}
            (TagKind::Category | TagKind::Text, Value::Text(text)) => self.push_string(text)?,
            (TagKind::Set, Value::Set(texts)) => {
                let (found, limit) = (texts.len(), SET_TEXTS_MAX);
                if found > limit {
                    return Err(Error::TooManyTexts {
                        ordinal,
                        found,
                        limit,
                    });
                }
                for text in texts {
                    self.push_string(text)?;
                }
                self.new.sort_unstable();
                self.new.dedup();
            }
            (_, value) => self.new.push(raw_of_person(ordinal, kind, &value)?),
        }
        Ok(self.write(ordinal))
    }

    /// The updated section, or the base itself if no value has changed.
    ///
    /// # Errors
    /// [`Error::Corrupt`], [`Error::DictionaryFull`].
    pub fn finish(mut self) -> Result<Arc<TagSection>, Error> {
        self.finish_chunk()?;
        let base = self.base;
        if self.changed.is_empty() {
            return Ok(Arc::clone(base));
        }
        let has_folded = self.changed.iter().any(|(_, own)| !own.has_patches());
        let mut changed = self.changed.into_iter().peekable();
        let chunks = (0..chunk_count(self.population)).map(|chunk| {
            let own = changed.next_if(|(number, _)| *number == chunk);
            own.map_or_else(|| OverlayChunk::of(base, chunk), |(_, own)| own)
        });
        let mut chunks: Vec<OverlayChunk> = chunks.collect();
        if has_folded {
            release_base(&mut chunks)?;
        }
        let next = base.with_overlay(self.population, chunks, &self.added)?;
        let stored = next.stored_strings();
        if next.strings()? - stored > ADDED_STRINGS_MAX + stored / 32 {
            return TagSection::parse(next.without(&[])?.bytes, &next.name).map(Arc::new);
        }
        Ok(Arc::new(next))
    }

    /// Validates the next ordinal, reads that person's current raw values into `old`, and clears
    /// `new`.
    fn read(&mut self, ordinal: u32) -> Result<(), Error> {
        let population = self.population;
        match self.last.replace(ordinal) {
            Some(last) if last == ordinal => return Err(Error::DuplicateValue { ordinal }),
            Some(after) if after > ordinal => return Err(Error::OutOfOrder { ordinal, after }),
            _ if ordinal >= population => {
                return Err(Error::OutsidePopulation {
                    ordinal,
                    population,
                });
            }
            _ => {}
        }
        let (base, (number, position)) = (self.base, split(ordinal));
        if self.current.as_ref().is_none_or(|own| own.number != number) {
            self.finish_chunk()?;
            self.current = Some(CurrentChunk {
                number,
                stored: base.stored(number).column()?,
                rows: base.bounds(number).map_or(0, |bounds| bounds.rows),
                changes: Vec::new(),
            });
        }
        let current = self.current.as_ref().expect("set above");
        self.old.clear();
        self.new.clear();
        match base.patches(number).of(position) {
            [] => self.old.extend(current.stored.raws(position)),
            own => self.old.extend(own.iter().filter_map(Patch::raw)),
        }
        Ok(())
    }

    /// Records `new` for the person who was just read, unless it equals `old`.
    fn write(&mut self, ordinal: u32) -> bool {
        if self.new == self.old {
            return false;
        }
        let current = self.current.as_mut().expect("set by `read`");
        current.rows += u32::from(!self.new.is_empty());
        current.rows -= u32::from(!self.old.is_empty());
        let patch = |raw| Patch::new(split(ordinal).1, raw);
        if self.new.is_empty() {
            current.changes.push(patch(None));
        }
        let raws = self.new.iter().copied().map(Some);
        current.changes.extend(raws.map(patch));
        true
    }

    fn finish_chunk(&mut self) -> Result<(), Error> {
        if let Some(current) = self.current.take().filter(|own| !own.changes.is_empty()) {
            let (number, changes) = (current.number, Patches(&current.changes));
            let len = chunk_len(self.population, number);
            let changed = OverlayChunk::changed(self.base, number, changes, current.rows, len)?;
            self.changed.push((number, changed));
        }
        Ok(())
    }

    /// Appends the code of a string to `new`.
    fn push_string(&mut self, text: String) -> Result<(), Error> {
        let known = match self.base.kind() {
            TagKind::Text => self.base.texts()?.code(&text),
            _ => self.base.dictionary()?.code(&text),
        };
        if let Some(code) = known {
            self.new.push(code.into());
            return Ok(());
        }
        let (next, bytes) = (self.added.len() as u32, text.len());
        let number = *self.added.entry(text).or_insert(next);
        self.added_bytes += if number == next { bytes } else { 0 };
        if (self.base.dictionary_bytes() + self.added_bytes) as u64 > TEXT_BYTES_MAX {
            let limit_bytes = TEXT_BYTES_MAX;
            return Err(Error::DictionaryFull { limit_bytes });
        }
        let code = self.base.strings()? as i64 + i64::from(number);
        self.new.push(code);
        Ok(())
    }
}
