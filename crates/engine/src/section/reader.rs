//! Reads a tag section in place.
//!
//! Header and directory are checked when it is parsed. A page of a chunk is checked against its
//! checksum when it is first read, and containers are checked for form with it; both are
//! remembered. Arbitrary bytes give errors, never a panic, and never more memory than their size.

use std::sync::OnceLock;

use bytes::Bytes;
use tagma_core::{Value, schema::TagKind};

use super::{
    Column, ColumnData, Dictionary, Error, FORMAT_VERSION, Lists, Part, TextDictionary, ValueIndex,
    directory::parse_directory,
    format::{BadHeader, Block, Entry, Header, SectionFormat},
    kind,
    parts::{Checks, Whole},
};
use crate::chunk::{Container, RankIndex, chunk_count, chunk_len, split};

/// Bounds of the raw values of a chunk, or of all chunks, where there are some.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct ChunkBounds {
    /// Number of values, at least 1.
    pub rows: u32,
    /// Smallest.
    pub min: i64,
    /// Greatest.
    pub max: i64,
}

/// The values of one tag version in one shard.
#[derive(Debug)]
pub struct TagSection {
    pub(super) bytes: Bytes,
    name: Box<str>,
    header: Header,
    pub(super) entries: Vec<Entry>,
    /// Where the checksums of pages start.
    pub(super) crcs: usize,
    pub(super) checks: Checks,
    /// Per chunk, the index of its presence container.
    pub(super) ranks: Vec<OnceLock<RankIndex>>,
    dictionary: OnceLock<Dictionary>,
    texts: OnceLock<TextDictionary>,
}

impl TagSection {
    /// Reads header and directory. `name` says in errors what the bytes are: the object's name,
    /// the tag and its version.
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

    /// Bytes of the section as stored.
    pub fn stored_bytes(&self) -> usize {
        self.bytes.len()
    }

    /// Number of ordinals of a chunk, 0 beyond the section.
    pub fn chunk_len(&self, chunk: u32) -> u32 {
        chunk_len(self.header.population, chunk)
    }

    /// Bounds of a chunk's raw values; `None` where nobody has one.
    pub fn bounds(&self, chunk: u32) -> Option<ChunkBounds> {
        let entry = self.entries.get(chunk as usize)?;
        (entry.rows > 0).then_some(ChunkBounds {
            rows: entry.rows,
            min: entry.min,
            max: entry.max,
        })
    }

    /// Bounds of all raw values; `None` where nobody has one.
    pub fn all_bounds(&self) -> Option<ChunkBounds> {
        let bounds = (0..self.chunks()).filter_map(|chunk| self.bounds(chunk));
        bounds.reduce(|all, bounds| ChunkBounds {
            rows: all.rows.saturating_add(bounds.rows),
            min: all.min.min(bounds.min),
            max: all.max.max(bounds.max),
        })
    }

    /// Number of `true` values of a bool section in a chunk, of texts of a set (each person's
    /// counted); else the sum of the raw values.
    pub fn sum(&self, chunk: u32) -> i128 {
        self.entries
            .get(chunk as usize)
            .map_or(0, |entry| entry.sum)
    }

    /// Bits of a chunk's codes: what a scan of it costs.
    pub(crate) fn code_width(&self, chunk: u32) -> u8 {
        self.entries
            .get(chunk as usize)
            .map_or(0, |entry| entry.width)
    }

    /// The value of a person; NULL without one. Reads one page beside the presence.
    ///
    /// # Errors
    /// [`Error::Corrupt`].
    pub fn value(&self, ordinal: u32) -> Result<Value, Error> {
        let (chunk, position) = split(ordinal);
        let column = self.column_where(chunk, Some(position))?;
        self.value_in(chunk, &column, position)
    }

    /// Appends the values of the people at `positions` of a chunk; NULL for those without one.
    ///
    /// # Errors
    /// [`Error::Corrupt`].
    pub fn values(&self, chunk: u32, positions: &[u16], out: &mut Vec<Value>) -> Result<(), Error> {
        let column = self.column(chunk)?;
        for position in positions {
            out.push(self.value_in(chunk, &column, *position)?);
        }
        Ok(())
    }

    /// The value of a person of a chunk whose column was read; NULL without one.
    ///
    /// # Errors
    /// [`Error::Corrupt`].
    pub(crate) fn value_in(
        &self,
        chunk: u32,
        column: &Column<'_>,
        position: u16,
    ) -> Result<Value, Error> {
        match &column.data {
            ColumnData::Lists(lists) => self.texts_of(chunk, lists, position),
            _ => column
                .raw(position)
                .map_or(Ok(Value::Null), |raw| self.to_value(chunk, raw)),
        }
    }

    fn texts_of(&self, chunk: u32, lists: &Lists<'_>, position: u16) -> Result<Value, Error> {
        let texts = lists.raws(position).map(|raw| self.text(chunk, raw));
        let mut texts = texts.collect::<Result<Vec<String>, Error>>()?;
        texts.sort_unstable();
        Ok(match texts.is_empty() {
            true => Value::Null,
            false => Value::Set(texts),
        })
    }

    /// Who of a chunk has a value.
    ///
    /// # Errors
    /// [`Error::Corrupt`].
    pub fn presence(&self, chunk: u32) -> Result<Container<'_>, Error> {
        let Some(entry) = self.entries.get(chunk as usize) else {
            return Ok(Container::EMPTY);
        };
        self.container(chunk, Whole::Presence, (entry.presence, entry.rows))
    }

    /// The values of a chunk, checked as a whole.
    ///
    /// # Errors
    /// [`Error::Corrupt`].
    pub fn column(&self, chunk: u32) -> Result<Column<'_>, Error> {
        self.column_where(chunk, None)
    }

    /// The people of every value of a chunk, where an index was worth storing.
    ///
    /// # Errors
    /// [`Error::Corrupt`].
    pub fn value_index(&self, chunk: u32) -> Result<Option<ValueIndex<'_>>, Error> {
        let has_lists = matches!(self.kind(), TagKind::Category | TagKind::Set);
        let indexed = |entry: &&Entry| has_lists && entry.extra == 1;
        let Some(entry) = self.entries.get(chunk as usize).filter(indexed) else {
            return Ok(None);
        };
        let bytes = self.whole_part(chunk, Whole::Extra)?;
        let damaged = || self.corrupt(Part::Chunk(chunk), "invalid value index");
        let index = ValueIndex::view(bytes, self.chunk_len(chunk)).ok_or_else(damaged)?;
        if !self.checks.knows(chunk, Whole::Extra) {
            let listed = match self.kind() {
                TagKind::Set => entry.sum as u32,
                _ => entry.rows,
            };
            index.check(listed).ok_or_else(damaged)?;
            self.checks.remember(chunk, Whole::Extra);
        }
        Ok(Some(index))
    }

    /// The texts of a category or a set; an empty one for other kinds.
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
        Ok(self.dictionary.get_or_init(|| dictionary))
    }

    /// The texts of a text tag, in order; an empty one for other kinds.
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
        Ok(self.texts.get_or_init(|| texts))
    }

    fn text_block(&self) -> Result<Bytes, Error> {
        let Block { offset, len, crc } = self.header.dictionary;
        let block = self.bytes.slice(offset as usize..(offset + len) as usize);
        match crc32c::crc32c(&block) == crc {
            true => Ok(block),
            false => Err(self.corrupt(Part::Dictionary, "checksum mismatch")),
        }
    }

    /// The value of a raw form that was read from `chunk`.
    fn to_value(&self, chunk: u32, raw: i64) -> Result<Value, Error> {
        match self.kind() {
            TagKind::Category | TagKind::Set | TagKind::Text => {
                self.text(chunk, raw).map(Value::Text)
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

    pub(super) fn corrupt(&self, part: Part, what: &'static str) -> Error {
        Error::Corrupt {
            object: self.name.to_string(),
            part,
            what,
        }
    }
}
