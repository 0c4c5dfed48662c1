//! Reads a tag section in place.
//!
//! The header and directory are validated at parsing. A chunk's page checksums and containers are
//! validated once, when first read. Arbitrary bytes cause errors, but never a panic or an
//! allocation larger than their size.

use std::{
    collections::BTreeMap,
    sync::{Arc, OnceLock},
};

use bytes::Bytes;
use tagma_core::schema::TagKind;

use super::{
    DecodedChunk, Dictionary, Error, FORMAT_VERSION, Part, Patch, TextDictionary,
    directory::parse_directory,
    format::{BadHeader, Block, Entry, Header, SectionFormat},
    overlay::OverlayChunk,
    parts::Checks,
};
use crate::chunk::{ChunkSet, RankIndex, chunk_count, chunk_len};

/// The count and bounds of the raw values of a chunk, or of all chunks. After an update, `min` and
/// `max` may be looser than the true extremes.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct ChunkBounds {
    /// Number of values, at least 1.
    pub rows: u32,
    /// A lower bound of the raw values.
    pub min: i64,
    /// An upper bound of the raw values.
    pub max: i64,
}

/// The values of one tag in one shard: a stored version, or the result of a
/// [`super::SectionUpdate`].
#[derive(Debug)]
pub struct TagSection {
    pub(super) bytes: Bytes,
    pub(super) name: Box<str>,
    header: Header,
    pub(super) entries: Vec<Entry>,
    /// The offset in `bytes` of the page checksums.
    pub(super) crcs: usize,
    pub(super) checks: Checks,
    /// Per chunk, the rank index of its presence container, built on first use.
    pub(super) ranks: Vec<OnceLock<RankIndex>>,
    dictionary: OnceLock<Arc<Dictionary>>,
    texts: OnceLock<Arc<TextDictionary>>,
    /// The chunks of an updated section, which has no bytes and no entries. Otherwise empty.
    pub(super) overlay: Vec<OverlayChunk>,
}

impl TagSection {
    /// Parses the header and directory. `name` identifies the bytes in errors, for example by
    /// object, tag and version.
    ///
    /// # Errors
    /// [`Error::Corrupt`], [`Error::Incompatible`].
    pub fn parse(bytes: Bytes, name: &str) -> Result<Self, Error> {
        let corrupt = |part, what| Error::Corrupt {
            object: name.to_owned(),
            part,
            what,
        };
        let header = Header::decode(&bytes).map_err(|bad| match bad {
            BadHeader::Damaged(what) => corrupt(Part::Header, what),
            BadHeader::Version(found) => Error::Incompatible {
                object: name.to_owned(),
                found,
                supported: FORMAT_VERSION,
            },
        })?;
        let entries =
            parse_directory(&bytes, &header).map_err(|what| corrupt(Part::Directory, what))?;
        let page_count = entries.last().map_or(0, |entry| entry.pages()[3]);
        Ok(Self {
            name: name.into(),
            crcs: header.directory.offset as usize + entries.len() * header.format.entry_bytes(),
            checks: Checks::new(entries.len(), page_count),
            ranks: entries.iter().map(|_| OnceLock::new()).collect(),
            dictionary: OnceLock::new(),
            texts: OnceLock::new(),
            bytes,
            header,
            entries,
            overlay: Vec::new(),
        })
    }

    /// A section of one chunk of `len` ordinals, whose bytes need no verification. It has no
    /// dictionary, and is only read as a [`super::StoredChunk`].
    pub(super) fn of_chunk(kind: TagKind, len: u32, entry: Entry, bytes: Vec<u8>) -> Self {
        Self {
            bytes: bytes.into_boxed_slice().into(),
            name: Box::default(),
            header: Header {
                format: SectionFormat::Compact,
                kind,
                population: len,
                rows: entry.rows.into(),
                dictionary: Block::default(),
                texts: 0,
                directory: Block::default(),
            },
            entries: vec![entry],
            crcs: 0,
            checks: Checks::trusted(),
            ranks: vec![OnceLock::new()],
            dictionary: OnceLock::new(),
            texts: OnceLock::new(),
            overlay: Vec::new(),
        }
    }

    /// An updated copy of the section, whose chunks are `overlay` and whose dictionary also has the
    /// `added` strings, numbered as in [`Dictionary::with`].
    pub(super) fn with_overlay(
        &self,
        population: u32,
        overlay: Vec<OverlayChunk>,
        added: &BTreeMap<String, u32>,
    ) -> Result<Self, Error> {
        let (dictionary, texts) = (self.dictionary()?, self.texts()?);
        let (mut own_dictionary, mut own_texts) = (self.dictionary.clone(), self.texts.clone());
        // The first update copies the strings, so that the stored bytes can be freed as soon as
        // no chunk refers to them.
        let is_first = self.overlay.is_empty();
        match self.kind() {
            _ if added.is_empty() && !is_first => {}
            TagKind::Text => {
                let mut texts = texts.with(added);
                if is_first {
                    texts.detach();
                }
                own_texts = Arc::new(texts).into();
            }
            _ => own_dictionary = Arc::new(dictionary.with(added)).into(),
        }
        let bounds = overlay.iter().filter_map(|chunk| chunk.bounds);
        Ok(Self {
            bytes: Bytes::new(),
            name: self.name.clone(),
            header: Header {
                population,
                rows: bounds.map(|bounds| u64::from(bounds.rows)).sum(),
                ..self.header
            },
            entries: Vec::new(),
            crcs: 0,
            checks: Checks::new(0, 0),
            ranks: Vec::new(),
            dictionary: own_dictionary,
            texts: own_texts,
            overlay,
        })
    }

    /// The tag's kind.
    pub fn kind(&self) -> TagKind {
        self.header.kind
    }

    /// The format in which it was written.
    pub fn format(&self) -> SectionFormat {
        self.header.format
    }

    /// Ordinals of the section are below this; later people have no value.
    pub fn population(&self) -> u32 {
        self.header.population
    }

    /// Number of people with a value.
    pub fn rows(&self) -> u64 {
        self.header.rows
    }

    /// Number of chunks.
    pub fn chunks(&self) -> u32 {
        chunk_count(self.header.population)
    }

    /// Bytes of the section as stored, or the memory of an updated one.
    pub fn stored_bytes(&self) -> usize {
        Self::memory_bytes([self])
    }

    /// Number of ordinals of a chunk, 0 beyond the section.
    pub fn chunk_len(&self, chunk: u32) -> u32 {
        chunk_len(self.header.population, chunk)
    }

    /// Bounds of a chunk's raw values; `None` if it has no values.
    #[inline]
    pub fn bounds(&self, chunk: u32) -> Option<ChunkBounds> {
        match self.overlay.get(chunk as usize) {
            Some(own) => own.bounds,
            None => self.stored(chunk).bounds(),
        }
    }

    /// Bounds of all raw values; `None` if there are no values.
    pub fn all_bounds(&self) -> Option<ChunkBounds> {
        let bounds = (0..self.chunks()).filter_map(|chunk| self.bounds(chunk));
        bounds.reduce(|all, bounds| ChunkBounds {
            rows: all.rows.saturating_add(bounds.rows),
            min: all.min.min(bounds.min),
            max: all.max.max(bounds.max),
        })
    }

    /// The exact minimum and maximum raw value; [`Self::all_bounds`] may be looser after an update.
    /// For a tag of strings, it returns the bounds of the codes without tightening them.
    ///
    /// # Errors
    /// [`Error::Corrupt`].
    pub fn exact_bounds(&self) -> Result<Option<(i64, i64)>, Error> {
        let has_codes = matches!(
            self.kind(),
            TagKind::Category | TagKind::Set | TagKind::Text
        );
        let (mut min, mut max) = (i64::MAX, i64::MIN);
        let (mut people, mut decoded) = (ChunkSet::default(), DecodedChunk::default());
        for chunk in 0..self.chunks() {
            let Some(bounds) = self.bounds(chunk) else {
                continue;
            };
            if has_codes || self.patches(chunk).is_empty() {
                (min, max) = (min.min(bounds.min), max.max(bounds.max));
            } else if bounds.min < min || bounds.max > max {
                people.fill(self.chunk_len(chunk));
                self.decode_present(chunk, &people, &mut decoded)?;
                for raw in &decoded.raws {
                    (min, max) = (min.min(*raw), max.max(*raw));
                }
            }
        }
        Ok((min <= max).then_some((min, max)))
    }

    /// Keeps in `people` only those who have a value.
    ///
    /// # Errors
    /// [`Error::Corrupt`].
    pub fn keep_present(&self, chunk: u32, people: &mut ChunkSet) -> Result<(), Error> {
        let presence = self.stored(chunk).presence()?;
        let has_value = |own: &[Patch]| own[0].raw().is_some();
        self.patches(chunk).filter(people, has_value, |people| {
            people.and_container(&presence);
            Ok(())
        })
    }

    /// The dictionary of a category or set tag; an empty one for other kinds.
    ///
    /// # Errors
    /// [`Error::Corrupt`].
    pub fn dictionary(&self) -> Result<&Dictionary, Error> {
        if let Some(dictionary) = self.dictionary.get() {
            return Ok(dictionary);
        }
        let dictionary = match self.kind() {
            TagKind::Text => Dictionary::default(),
            _ => Dictionary::decode(&self.text_block()?, self.header.texts)
                .map_err(|what| self.corrupt(Part::Dictionary, what))?,
        };
        Ok(self.dictionary.get_or_init(|| Arc::new(dictionary)))
    }

    /// The dictionary of a text tag; an empty one for other kinds.
    ///
    /// # Errors
    /// [`Error::Corrupt`].
    pub fn texts(&self) -> Result<&TextDictionary, Error> {
        if let Some(texts) = self.texts.get() {
            return Ok(texts);
        }
        let (block, len) = match self.kind() {
            TagKind::Text => (self.text_block()?, self.header.texts),
            _ => (Bytes::new(), 0),
        };
        let texts = TextDictionary::decode(&block, len)
            .map_err(|what| self.corrupt(Part::Dictionary, what))?;
        Ok(self.texts.get_or_init(|| Arc::new(texts)))
    }

    fn text_block(&self) -> Result<Bytes, Error> {
        let Block { offset, len, crc } = self.header.dictionary;
        let block = self.bytes.slice(offset as usize..(offset + len) as usize);
        match crc32c::crc32c(&block) == crc {
            true => Ok(block),
            false => Err(self.corrupt(Part::Dictionary, "checksum mismatch")),
        }
    }

    /// Whether an update has added strings to a text tag, so that its codes no longer sort like
    /// them.
    pub(crate) fn has_added_texts(&self) -> bool {
        self.texts
            .get()
            .is_some_and(|own| !own.added().1.is_empty())
    }

    /// The number of strings in the dictionary.
    pub(super) fn strings(&self) -> Result<usize, Error> {
        Ok(self.dictionary()?.len() + self.texts()?.len() as usize)
    }

    /// The number of strings when the section was last written as a whole.
    pub(super) fn stored_strings(&self) -> usize {
        self.header.texts as usize
    }

    /// The memory of the dictionary, if it has been read.
    pub(super) fn dictionary_bytes(&self) -> usize {
        self.dictionary.get().map_or(0, |own| own.memory_bytes())
            + self.texts.get().map_or(0, |own| own.memory_bytes())
    }

    pub(super) fn corrupt(&self, part: Part, what: &'static str) -> Error {
        Error::Corrupt {
            object: self.name.to_string(),
            part,
            what,
        }
    }
}
