//! Writes a tag section in one pass over values in ordinal order.
//!
//! Besides the bytes written, it buffers one chunk and the dictionary. For a text tag it buffers
//! all strings and writes the chunks at the end, because codes are ranks in sorted order.

use std::sync::Arc;

use bytes::Bytes;
use tagma_core::{
    Value, ValueType,
    limits::{PACK_BYTES_MAX, SET_TEXTS_MAX},
    schema::TagKind,
};

use super::{
    Error, SectionStats,
    chunk_writer::ChunkWriter,
    dictionary::{self, DictionaryBuilder, TEXT_BYTES_MAX},
    format::{Block, Entry, HEADER_BYTES, Header, SectionFormat, align},
    kind, stats,
    text_dictionary::{COLLECTED_BYTES_MAX, TextCollector},
};
use crate::chunk::{ChunkSet, chunk_count, chunk_len, split};

/// A section ready to be stored.
#[derive(Debug, Clone)]
pub struct EncodedSection {
    /// The section as `docs/internals/formats/tag-section.md` lays it out.
    pub bytes: Bytes,
    /// Statistics of its values.
    pub stats: SectionStats,
}

/// Builds the section of one tag version in one shard.
#[derive(Debug)]
pub struct SectionBuilder {
    kind: TagKind,
    population: u32,
    last: Option<u32>,
    out: Vec<u8>,
    entries: Vec<Entry>,
    pages: Vec<u32>,
    chunk: ChunkWriter,
    dictionary: DictionaryBuilder,
    texts: TextCollector,
    rows: u64,
    default: Option<DefaultValue>,
}

/// The default value of a tag: it is given to those of `people` who get no other value.
#[derive(Debug)]
struct DefaultValue {
    raw: i64,
    /// The people who may get it, by chunk.
    people: Arc<[ChunkSet]>,
}

impl SectionBuilder {
    /// Starts a section over the ordinals below `population`, in [`SectionFormat::Original`].
    pub fn new(kind: TagKind, population: u32) -> Self {
        Self {
            kind,
            population,
            last: None,
            out: vec![0; HEADER_BYTES],
            entries: Vec::with_capacity(chunk_count(population) as usize),
            pages: Vec::new(),
            chunk: ChunkWriter::default(),
            dictionary: DictionaryBuilder::default(),
            texts: TextCollector::default(),
            rows: 0,
            default: None,
        }
    }

    /// Selects the format. Call it before adding values.
    #[must_use]
    pub fn with_format(mut self, format: SectionFormat) -> Self {
        debug_assert!(self.rows == 0, "the format is selected first");
        self.chunk.format = format;
        self
    }

    /// Sets a default: gives `raw`, from [`Self::raw_of`], to those of `people` (one set per chunk)
    /// who get no other value. Call it before adding values.
    pub fn set_default(&mut self, raw: i64, people: Arc<[ChunkSet]>) {
        debug_assert!(self.rows == 0, "the default is set first");
        self.default = Some(DefaultValue { raw, people });
    }

    /// The raw form of `value`; `None` if it does not fit, or for a set or a text tag. A category's
    /// string is added to the dictionary even if no person gets it.
    pub fn raw_of(&mut self, value: &Value) -> Option<i64> {
        match (self.kind, value) {
            (TagKind::Category, Value::Text(text)) => self.string_code(text).ok().map(i64::from),
            _ => kind::to_raw(self.kind, value).ok(),
        }
    }

    /// Gives a person a value. Ordinals must ascend. A NULL is skipped.
    ///
    /// # Errors
    /// [`Error::DuplicateValue`], [`Error::OutOfOrder`], [`Error::OutsidePopulation`],
    /// [`Error::WrongType`], [`Error::DoesNotFit`], [`Error::TooManyTexts`],
    /// [`Error::DictionaryFull`]. The builder must not be used after an error.
    pub fn push(&mut self, ordinal: u32, value: Value) -> Result<(), Error> {
        if value.is_null() {
            return Ok(());
        }
        self.check_ordinal(ordinal)?;
        match (self.kind, value) {
            (TagKind::Set, Value::Set(texts)) => {
                let codes = texts.iter().map(|text| self.string_code(text));
                let codes = codes.map(|code| code.map(i64::from));
                let mut codes = codes.collect::<Result<Vec<i64>, Error>>()?;
                codes.sort_unstable();
                return self.push_sets(&vec![ordinal; codes.len()], &codes);
            }
            (_, Value::Text(text)) => return self.push_str(ordinal, &text),
            (_, value) => {
                let raw = kind::raw_of_person(ordinal, self.kind, &value)?;
                self.push_raw(ordinal, raw);
            }
        }
        self.rows += 1;
        self.last = Some(ordinal);
        Ok(())
    }

    /// As [`Self::push`], for a string of a category or a text tag.
    ///
    /// # Errors
    /// Those of [`Self::push`].
    pub fn push_str(&mut self, ordinal: u32, text: &str) -> Result<(), Error> {
        self.check_ordinal(ordinal)?;
        match self.kind {
            TagKind::Category => {
                let raw = self.code(text)?;
                self.push_raw(ordinal, raw);
            }
            TagKind::Text => {
                let limit_bytes = COLLECTED_BYTES_MAX;
                let added = self.texts.push(ordinal, text);
                added.ok_or(Error::DictionaryFull { limit_bytes })?;
            }
            _ => return Err(self.wrong_type(ordinal, ValueType::Text)),
        }
        self.rows += 1;
        self.last = Some(ordinal);
        Ok(())
    }

    /// The dictionary code of a string, for [`Self::push_raws`] or [`Self::push_sets`]. The string
    /// is stored even if no person gets it.
    ///
    /// # Errors
    /// [`Error::DictionaryFull`].
    pub fn string_code(&mut self, text: &str) -> Result<u32, Error> {
        debug_assert!(matches!(self.kind, TagKind::Category | TagKind::Set));
        let limit_bytes = TEXT_BYTES_MAX;
        let code = self.dictionary.code(text);
        code.ok_or(Error::DictionaryFull { limit_bytes })
    }

    /// Adds one raw value per ordinal, as `docs/internals/formats/tag-section.md` defines them. For
    /// a category, they come from [`Self::string_code`]. Set and text tags have no such form.
    ///
    /// # Errors
    /// Those of [`Self::push`], for the first ordinal that causes one.
    ///
    /// # Panics
    /// If the slices differ in length.
    pub fn push_raws(&mut self, ordinals: &[u32], raws: &[i64]) -> Result<(), Error> {
        assert_eq!(ordinals.len(), raws.len(), "one value per ordinal");
        self.check_batch(ordinals, raws)?;
        self.rows += raws.len() as u64;
        self.append(ordinals, raws);
        Ok(())
    }

    fn append(&mut self, mut ordinals: &[u32], mut raws: &[i64]) {
        self.last = ordinals.last().copied().or(self.last);
        if matches!(self.kind, TagKind::Category | TagKind::Set) {
            for raw in raws {
                self.dictionary.count(*raw as u32, 1);
            }
        }
        while let Some(first) = ordinals.first() {
            let (chunk, _) = split(*first);
            let count = ordinals.partition_point(|ordinal| split(*ordinal).0 == chunk);
            self.write_chunks_below(chunk);
            self.chunk.extend(&ordinals[..count], &raws[..count]);
            (ordinals, raws) = (&ordinals[count..], &raws[count..]);
        }
    }

    fn check_batch(&mut self, ordinals: &[u32], raws: &[i64]) -> Result<(), Error> {
        let (Some(first), Some(last)) = (ordinals.first(), ordinals.last()) else {
            return Ok(());
        };
        self.check_ordinal(*first)?;
        let kind = self.kind;
        if matches!(kind, TagKind::Set | TagKind::Text) {
            return Err(self.wrong_type(*first, ValueType::Int));
        }
        let (min, max) = kind::raw_limits(kind, self.dictionary.len() as u32);
        let fits = |raw: &i64| (min <= *raw) & (*raw <= max);
        // No early exit, so that the loops have no branches.
        let pairs = ordinals.iter().zip(&ordinals[1..]);
        let ascend = pairs.fold(true, |all, (a, b)| all & (a < b));
        let all_fit = raws.iter().fold(true, |all, raw| all & fits(raw));
        if ascend && all_fit && *last < self.population {
            return Ok(());
        }
        for (&ordinal, raw) in ordinals.iter().zip(raws) {
            self.check_ordinal(ordinal)?;
            if !fits(raw) {
                return Err(Error::DoesNotFit { ordinal, kind });
            }
            self.last = Some(ordinal);
        }
        Ok(())
    }

    fn wrong_type(&self, ordinal: u32, found: ValueType) -> Error {
        Error::WrongType {
            ordinal,
            kind: self.kind,
            found,
        }
    }

    fn push_raw(&mut self, ordinal: u32, raw: i64) {
        let (chunk, position) = split(ordinal);
        self.write_chunks_below(chunk);
        self.chunk.push(position, raw);
    }

    /// Adds the sets of some people, with one entry for each string: its person, and its code from
    /// [`Self::string_code`]. A person's codes ascend.
    ///
    /// # Errors
    /// As [`Self::push`].
    ///
    /// # Panics
    /// If the slices differ in length.
    pub fn push_sets(&mut self, ordinals: &[u32], codes: &[i64]) -> Result<(), Error> {
        assert_eq!(ordinals.len(), codes.len(), "one code per ordinal");
        debug_assert!(self.kind == TagKind::Set);
        let (Some(first), Some(last)) = (ordinals.first(), ordinals.last()) else {
            return Ok(());
        };
        self.check_ordinal(*first)?;
        let pairs = || ordinals.iter().zip(&ordinals[1..]);
        if let Some((&after, &ordinal)) = pairs().find(|(a, b)| a > b) {
            return Err(Error::OutOfOrder { ordinal, after });
        }
        self.check_ordinal(*last)?;
        let mut spans = ordinals.windows(SET_TEXTS_MAX + 1);
        if let Some(&[ordinal, ..]) = spans.find(|span| span.first() == span.last()) {
            return Err(Error::TooManyTexts {
                ordinal,
                found: ordinals.iter().filter(|own| **own == ordinal).count(),
                limit: SET_TEXTS_MAX,
            });
        }
        // Each buffered string takes at least four bytes once written. Reject a section that no
        // pack could hold before it exhausts memory.
        if self.out.len() > PACK_BYTES_MAX || self.chunk.held() > PACK_BYTES_MAX / 4 {
            let limit_bytes = PACK_BYTES_MAX as u64;
            return Err(Error::DictionaryFull { limit_bytes });
        }
        self.rows += 1 + pairs().filter(|(a, b)| a != b).count() as u64;
        self.append(ordinals, codes);
        Ok(())
    }

    /// The dictionary code of a string, whose count of people is incremented.
    fn code(&mut self, text: &str) -> Result<i64, Error> {
        let code = self.string_code(text)?;
        self.dictionary.count(code, 1);
        Ok(i64::from(code))
    }

    fn check_ordinal(&self, ordinal: u32) -> Result<(), Error> {
        match self.last {
            Some(last) if last == ordinal => Err(Error::DuplicateValue { ordinal }),
            Some(after) if after > ordinal => Err(Error::OutOfOrder { ordinal, after }),
            _ if ordinal >= self.population => Err(Error::OutsidePopulation {
                ordinal,
                population: self.population,
            }),
            _ => Ok(()),
        }
    }

    /// Writes the chunks before `chunk` that are not written yet.
    fn write_chunks_below(&mut self, chunk: u32) {
        while (self.entries.len() as u32) < chunk {
            let len = chunk_len(self.population, self.entries.len() as u32);
            if let Some(default) = &self.default
                && let Some(people) = default.people.get(self.entries.len())
            {
                let filled = self.chunk.fill(self.kind, len, people, default.raw);
                self.rows += u64::from(filled);
                if self.kind == TagKind::Category {
                    self.dictionary.count(default.raw as u32, filled);
                }
            }
            let entry = self
                .chunk
                .write(self.kind, len, &mut self.out, &mut self.pages);
            self.entries.push(entry);
        }
    }

    /// The approximate memory that the unfinished section uses, in bytes.
    pub fn memory_bytes(&self) -> usize {
        let buffers = self.chunk.memory_bytes() + self.texts.memory_bytes();
        self.out.len() + buffers + self.dictionary.memory_bytes()
    }

    /// Writes the remaining chunks, the dictionary, the directory and the header.
    pub fn finish(mut self) -> EncodedSection {
        // At most one of the two dictionaries has strings, depending on the kind.
        let ranked = std::mem::take(&mut self.texts).ranked();
        for (ordinal, code) in ranked.codes {
            self.push_raw(ordinal, i64::from(code));
        }
        self.write_chunks_below(chunk_count(self.population));
        let counted = std::mem::take(&mut self.dictionary).into_sorted();
        let dictionary = self.end_block(|out| {
            dictionary::encode(&counted, out);
            out.extend_from_slice(&ranked.block);
        });
        let texts = counted.len() as u32 + ranked.texts;
        let (entries, pages) = (std::mem::take(&mut self.entries), &self.pages.clone());
        let format = self.chunk.format;
        let directory = self.end_block(|out| {
            entries.iter().for_each(|entry| entry.encode(format, out));
            pages
                .iter()
                .for_each(|crc| out.extend_from_slice(&crc.to_le_bytes()));
        });
        let header = Header {
            format,
            kind: self.kind,
            population: self.population,
            rows: self.rows,
            dictionary,
            texts,
            directory,
        };
        self.out[..HEADER_BYTES].copy_from_slice(&header.encode());
        self.out.shrink_to_fit();
        EncodedSection {
            stats: self.stats(&entries, texts, counted),
            bytes: Bytes::from(self.out),
        }
    }

    fn end_block(&mut self, write: impl FnOnce(&mut Vec<u8>)) -> Block {
        let start = align(self.out.len());
        self.out.resize(start, 0);
        write(&mut self.out);
        let block = &self.out[start..];
        Block {
            offset: start as u64,
            len: block.len() as u64,
            crc: crc32c::crc32c(block),
        }
    }

    fn stats(
        &self,
        entries: &[Entry],
        texts: u32,
        counted: Vec<(String, u32, u64)>,
    ) -> SectionStats {
        let filled = || entries.iter().filter(|entry| entry.rows > 0);
        let sum: i128 = filled().map(|entry| entry.sum).sum();
        let mut stats = SectionStats {
            rows: self.rows,
            ..SectionStats::default()
        };
        match self.kind {
            TagKind::Text => stats.distinct = Some(u64::from(texts)),
            TagKind::Category | TagKind::Set => {
                // `string_code` can add strings that no person has.
                let held = counted.into_iter().filter(|(_, _, count)| *count > 0);
                let held: Vec<_> = held
                    .map(|(text, _, count)| (Value::Text(text), count))
                    .collect();
                stats.distinct = Some(held.len() as u64);
                stats.top = stats::top(held);
            }
            TagKind::Bool => {
                let trues = sum as u64;
                let counts = [(false, self.rows - trues), (true, trues)];
                let held = counts.into_iter().filter(|(_, count)| *count > 0);
                stats.top = stats::top(held.map(|(v, count)| (Value::Bool(v), count)).collect());
                stats.distinct = Some(stats.top.len() as u64);
            }
            kind => {
                let value = |raw| kind::to_value(kind, raw);
                stats.min = filled().map(|entry| entry.min).min().map(value);
                stats.max = filled().map(|entry| entry.max).max().map(value);
                let summed = matches!(kind, TagKind::Int | TagKind::Decimal { .. });
                stats.sum = summed.then_some(sum);
            }
        }
        stats
    }
}
