//! The byte layout of the header and chunk entries, and their validation.
//!
//! `docs/internals/formats/tag-section.md` has the tables. Must not handle the chunks' data.

use tagma_core::{catalog::COMPACT_SECTIONS_LEVEL, schema::TagKind};

use super::{codes::packed_len, kind};
use crate::chunk::{ContainerForm, chunk_count, chunk_len};

/// First eight bytes of every tag section.
pub const MAGIC: [u8; 8] = *b"TAGMATAG";

/// Newest version of the format that this build reads.
pub const FORMAT_VERSION: u16 = 3;

/// The format in which a section is written.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub enum SectionFormat {
    /// Version 1, or 2 for a set or a text tag. It is readable at every feature level.
    #[default]
    Original,
    /// Version 3: a chunk's layout is chosen by size, and values are divided by a common step.
    Compact,
}

impl SectionFormat {
    /// The newest format that every node of a cluster at this feature level reads.
    pub fn at_level(level: u32) -> Self {
        if level >= COMPACT_SECTIONS_LEVEL {
            Self::Compact
        } else {
            Self::Original
        }
    }

    /// Bytes of a chunk's entry in the directory.
    pub(super) fn entry_bytes(self) -> usize {
        match self {
            Self::Original => 64,
            Self::Compact => 72,
        }
    }
}

/// Bytes of the header.
pub(super) const HEADER_BYTES: usize = 80;

/// The size of a page, the unit of checksums. Pages are counted from the start of a chunk's part.
pub(super) const PAGE_BYTES: usize = 64 * 1024;

/// Every part starts at a multiple of this: a cache line.
pub(super) const ALIGNMENT: usize = 64;

/// The next multiple of [`ALIGNMENT`].
pub(super) fn align(offset: usize) -> usize {
    offset.next_multiple_of(ALIGNMENT)
}

/// The header of a section.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct Header {
    pub(super) format: SectionFormat,
    pub(super) kind: TagKind,
    pub(super) population: u32,
    pub(super) rows: u64,
    pub(super) dictionary: Block,
    pub(super) texts: u32,
    pub(super) directory: Block,
}

/// A byte range of the section with one checksum.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub(super) struct Block {
    pub(super) offset: u64,
    pub(super) len: u64,
    pub(super) crc: u32,
}

/// Why a header is rejected.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum BadHeader {
    Damaged(&'static str),
    Version(u16),
}

impl Header {
    pub(super) fn encode(&self) -> [u8; HEADER_BYTES] {
        let mut out = Vec::with_capacity(HEADER_BYTES);
        out.extend_from_slice(&MAGIC);
        let version = match self.format {
            SectionFormat::Original => kind::format_version(self.kind),
            SectionFormat::Compact => 3,
        };
        out.extend_from_slice(&version.to_le_bytes());
        out.extend_from_slice(&kind::to_bytes(self.kind));
        out.extend_from_slice(&[0; 3]);
        out.extend_from_slice(&self.population.to_le_bytes());
        out.extend_from_slice(&chunk_count(self.population).to_le_bytes());
        out.extend_from_slice(&self.rows.to_le_bytes());
        out.extend_from_slice(&self.dictionary.offset.to_le_bytes());
        out.extend_from_slice(&self.dictionary.len.to_le_bytes());
        out.extend_from_slice(&self.texts.to_le_bytes());
        out.extend_from_slice(&self.dictionary.crc.to_le_bytes());
        out.extend_from_slice(&self.directory.offset.to_le_bytes());
        out.extend_from_slice(&(self.directory.len as u32).to_le_bytes());
        out.extend_from_slice(&self.directory.crc.to_le_bytes());
        out.extend_from_slice(&[0; 4]);
        let crc = crc32c::crc32c(&out);
        out.extend_from_slice(&crc.to_le_bytes());
        out.try_into().expect("the fields above are 80 bytes")
    }

    pub(super) fn decode(bytes: &[u8]) -> Result<Self, BadHeader> {
        use BadHeader::Damaged;
        let header = bytes.get(..HEADER_BYTES).ok_or(Damaged("too short"))?;
        if header[..8] != MAGIC {
            return Err(Damaged("not a tag section"));
        }
        let version = u16::from_le_bytes(read(header, 8));
        let crc = crc32c::crc32c(&header[..HEADER_BYTES - 4]);
        if crc != u32::from_le_bytes(read(header, HEADER_BYTES - 4)) {
            return Err(Damaged("checksum mismatch"));
        }
        if !(1..=FORMAT_VERSION).contains(&version) {
            return Err(BadHeader::Version(version));
        }
        let kind = kind::from_bytes(read(header, 10))
            .filter(|kind| kind::format_version(*kind) <= version)
            .ok_or(Damaged("unknown kind"))?;
        let population = u32::from_le_bytes(read(header, 16));
        if u32::from_le_bytes(read(header, 20)) != chunk_count(population) {
            return Err(Damaged("wrong number of chunks"));
        }
        Ok(Self {
            format: match version {
                3 => SectionFormat::Compact,
                _ => SectionFormat::Original,
            },
            kind,
            population,
            rows: u64::from_le_bytes(read(header, 24)),
            dictionary: Block {
                offset: u64::from_le_bytes(read(header, 32)),
                len: u64::from_le_bytes(read(header, 40)),
                crc: u32::from_le_bytes(read(header, 52)),
            },
            texts: u32::from_le_bytes(read(header, 48)),
            directory: Block {
                offset: u64::from_le_bytes(read(header, 56)),
                len: u64::from(u32::from_le_bytes(read(header, 64))),
                crc: u32::from_le_bytes(read(header, 68)),
            },
        })
    }
}

/// `N` bytes at `at`; the caller has checked the length.
pub(super) fn read<const N: usize>(bytes: &[u8], at: usize) -> [u8; N] {
    let mut out = [0; N];
    out.copy_from_slice(&bytes[at..at + N]);
    out
}

/// The layout of a chunk's codes.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[repr(u8)]
pub(super) enum CodeLayout {
    /// No codes: the chunk has no values, or the tag is a bool.
    None = 0,
    /// A code for every ordinal of the chunk; 0 where there is no value.
    Dense = 1,
    /// A code for every person who has a value, in the order of positions.
    Sparse = 2,
    /// For a set tag: a code for every string of every person, stored after the people's positions.
    Lists = 3,
}

/// A chunk's entry in the directory.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct Entry {
    pub(super) rows: u32,
    pub(super) presence: ContainerForm,
    pub(super) layout: CodeLayout,
    pub(super) width: u8,
    /// For a bool, the [`ContainerForm`] of the true values. For a category, 1 if it has a value
    /// index. For a set, 1. Otherwise 0.
    pub(super) extra: u8,
    pub(super) offset: u64,
    pub(super) presence_len: u32,
    pub(super) codes_len: u32,
    pub(super) extra_len: u32,
    pub(super) first_page: u32,
    pub(super) min: i64,
    pub(super) max: i64,
    pub(super) sum: i128,
    /// A raw value is `min + code × step`. At least 1.
    pub(super) step: u64,
}

impl Entry {
    /// The entry of a chunk that has no values, placed at `offset`.
    pub(super) fn empty(offset: u64, first_page: u32) -> Self {
        Self {
            rows: 0,
            presence: ContainerForm::Empty,
            layout: CodeLayout::None,
            width: 0,
            extra: 0,
            offset,
            presence_len: 0,
            codes_len: 0,
            extra_len: 0,
            first_page,
            min: 0,
            max: 0,
            sum: 0,
            step: 1,
        }
    }

    /// The byte offsets of the chunk's three parts (presence, codes, extra), and of its end.
    pub(super) fn parts(&self) -> [usize; 4] {
        let presence = self.offset as usize;
        let codes = align(presence + self.presence_len as usize);
        let extra = align(codes + self.codes_len as usize);
        [
            presence,
            codes,
            extra,
            align(extra + self.extra_len as usize),
        ]
    }

    /// The first page number of each part (presence, codes, extra), and the page after the chunk.
    pub(super) fn pages(&self) -> [usize; 4] {
        let pages = |len: u32| (len as usize).div_ceil(PAGE_BYTES);
        let presence = self.first_page as usize;
        let codes = presence + pages(self.presence_len);
        let extra = codes + pages(self.codes_len);
        [presence, codes, extra, extra + pages(self.extra_len)]
    }

    pub(super) fn encode(&self, format: SectionFormat, out: &mut Vec<u8>) {
        out.extend_from_slice(&self.rows.to_le_bytes());
        out.extend_from_slice(&[
            self.presence as u8,
            self.layout as u8,
            self.width,
            self.extra,
        ]);
        out.extend_from_slice(&self.offset.to_le_bytes());
        for number in [
            self.presence_len,
            self.codes_len,
            self.extra_len,
            self.first_page,
        ] {
            out.extend_from_slice(&number.to_le_bytes());
        }
        out.extend_from_slice(&self.min.to_le_bytes());
        out.extend_from_slice(&self.max.to_le_bytes());
        out.extend_from_slice(&self.sum.to_le_bytes());
        if format == SectionFormat::Compact {
            out.extend_from_slice(&(self.step - 1).to_le_bytes());
        }
    }

    /// Reads an entry of [`SectionFormat::entry_bytes`] bytes; only its own fields are checked.
    pub(super) fn decode(bytes: &[u8], format: SectionFormat) -> Option<Self> {
        let number = |at| u32::from_le_bytes(read(bytes, at));
        Some(Self {
            rows: number(0),
            presence: ContainerForm::from_number(bytes[4])?,
            layout: match bytes[5] {
                0 => CodeLayout::None,
                1 => CodeLayout::Dense,
                2 => CodeLayout::Sparse,
                3 => CodeLayout::Lists,
                _ => return None,
            },
            width: bytes[6],
            extra: bytes[7],
            offset: u64::from_le_bytes(read(bytes, 8)),
            presence_len: number(16),
            codes_len: number(20),
            extra_len: number(24),
            first_page: number(28),
            min: i64::from_le_bytes(read(bytes, 32)),
            max: i64::from_le_bytes(read(bytes, 40)),
            sum: i128::from_le_bytes(read(bytes, 48)),
            step: match format {
                SectionFormat::Original => 1,
                SectionFormat::Compact => u64::from_le_bytes(read(bytes, 64)).checked_add(1)?,
            },
        })
    }

    /// Validates the entry for `chunk` of a section with this header. Afterwards, every length,
    /// width and bound can be relied on.
    pub(super) fn check(&self, header: &Header, chunk: u32) -> Result<(), &'static str> {
        let len = chunk_len(header.population, chunk);
        if self.rows > len {
            return Err("more values than ordinals");
        }
        if self.rows == 0 {
            let empty = Self::empty(self.offset, self.first_page);
            return if *self == empty {
                Ok(())
            } else {
                Err("an empty chunk has data")
            };
        }
        if (self.presence == ContainerForm::Full) != (self.rows == len)
            || !container_len_fits(self.presence, self.presence_len, self.rows)
        {
            return Err("the presence bitmap does not match the number of values");
        }
        let (floor, ceiling) = kind::raw_limits(header.kind, header.texts);
        if self.min > self.max || self.min < floor || self.max > ceiling {
            return Err("minimum or maximum is out of range for the tag kind");
        }
        if self.step != 1 && !kind::is_quantity(header.kind) {
            return Err("the tag kind has no step");
        }
        match header.kind {
            TagKind::Bool => self.check_truth(),
            TagKind::Set => self.check_lists(),
            _ => self.check_codes(header, len),
        }
    }

    fn check_truth(&self) -> Result<(), &'static str> {
        let trues = u32::try_from(self.sum).map_err(|_| "more true values than values")?;
        let form = ContainerForm::from_number(self.extra)
            .ok_or("unknown container type for the true values")?;
        let fits = self.layout == CodeLayout::None
            && self.codes_len == 0
            && trues <= self.rows
            && container_len_fits(form, self.extra_len, trues);
        if fits {
            Ok(())
        } else {
            Err("the true values do not match the chunk entry")
        }
    }

    fn check_lists(&self) -> Result<(), &'static str> {
        let texts = u32::try_from(self.sum).ok();
        let texts = texts.filter(|texts| *texts >= self.rows);
        let texts = texts.ok_or("fewer strings than people")?;
        let codes_len = packed_len(texts, self.width).ok_or("invalid code width")?;
        let len = codes_len as u64 + u64::from(texts) * 2;
        if self.layout != CodeLayout::Lists || len != u64::from(self.codes_len) {
            return Err("wrong length of the string lists");
        }
        if self.extra != 1 || self.extra_len == 0 {
            return Err("invalid value index");
        }
        self.check_span()
    }

    fn check_span(&self) -> Result<(), &'static str> {
        let span = self.max.wrapping_sub(self.min).cast_unsigned();
        if !span.is_multiple_of(self.step) {
            return Err("the value range is not a multiple of the step");
        }
        if self.width < 64 && (span / self.step) >> self.width != 0 {
            return Err("the value range exceeds the code width");
        }
        Ok(())
    }

    fn check_codes(&self, header: &Header, len: u32) -> Result<(), &'static str> {
        let may_be_sparse = match header.format {
            SectionFormat::Original => self.presence == ContainerForm::Array,
            SectionFormat::Compact => self.rows < len,
        };
        let count = match self.layout {
            CodeLayout::Dense => len,
            CodeLayout::Sparse if may_be_sparse => self.rows,
            _ => return Err("invalid code layout"),
        };
        let codes_len = packed_len(count, self.width).ok_or("invalid code width")?;
        if codes_len != self.codes_len as usize {
            return Err("wrong length of the codes");
        }
        self.check_span()?;
        let indexed = header.kind == TagKind::Category && self.extra == 1;
        if indexed == (self.extra_len == 0) || (!indexed && self.extra != 0) {
            return Err("invalid value index");
        }
        Ok(())
    }
}

/// Whether a container of this form with `count` positions can have a payload of `len` bytes.
fn container_len_fits(form: ContainerForm, len: u32, count: u32) -> bool {
    match form {
        ContainerForm::Empty => len == 0 && count == 0,
        ContainerForm::Full => len == 0,
        ContainerForm::Array => len == count * 2 && len <= 8192,
        ContainerForm::Bitmap => len == 8192,
        ContainerForm::Runs => len % 4 == 2 && len < 8192,
    }
}
