//! Collects the values of one chunk, chooses its layout and writes its parts.

use tagma_core::schema::TagKind;

use super::{
    codes::{pack, width_for},
    format::{CodeLayout, Entry, PAGE_BYTES, SectionFormat, align},
    kind,
    step::Step,
    value_index,
};
use crate::chunk::{ARRAY_POSITIONS_MAX, ChunkSet, ContainerForm, encode_positions, encode_words};

/// The minimum code width, in bits, for a category's value index. Narrower codes are scanned as
/// fast as an index is read.
const INDEXED_WIDTH_MIN: u8 = 16;

/// In the compact format, a chunk with more `true` values than this does not store them as an
/// array, because a bitmap is faster to combine.
const TRUE_ARRAY_MAX: usize = 1_024;

/// The values of the chunk being written.
#[derive(Debug, Default)]
pub(super) struct ChunkWriter {
    pub(super) format: SectionFormat,
    /// The position of each buffered value, ascending. For a set tag, it is repeated for each
    /// string.
    positions: Vec<u16>,
    raws: Vec<i64>,
    /// Set if some people get the default value. It is then the last of `raws`, with no position.
    defaulted: Option<Defaulted>,
}

/// The people of a chunk who get the default value.
#[derive(Debug)]
struct Defaulted {
    people: ChunkSet,
    /// `people` and those who have a value of their own.
    all: ChunkSet,
}

impl ChunkWriter {
    pub(super) fn with_capacity(format: SectionFormat, values: usize) -> Self {
        Self {
            format,
            positions: Vec::with_capacity(values),
            raws: Vec::with_capacity(values),
            defaulted: None,
        }
    }

    pub(super) fn memory_bytes(&self) -> usize {
        2 * self.positions.capacity() + 8 * self.raws.capacity()
    }

    /// The number of buffered values, counting each string of a set.
    pub(super) fn held(&self) -> usize {
        self.raws.len()
    }

    pub(super) fn push(&mut self, position: u16, raw: i64) {
        self.positions.push(position);
        self.raws.push(raw);
    }

    /// Adds values whose ordinals are all in this chunk.
    pub(super) fn extend(&mut self, ordinals: &[u32], raws: &[i64]) {
        let positions = ordinals.iter().map(|ordinal| *ordinal as u16);
        self.positions.extend(positions);
        self.raws.extend_from_slice(raws);
    }

    /// Adds values by their positions.
    pub(super) fn extend_positions(&mut self, positions: &[u16], raws: &[i64]) {
        self.positions.extend_from_slice(positions);
        self.raws.extend_from_slice(raws);
    }

    /// Gives `raw` to those of `people` who have no value, and returns their number. No value may
    /// be added afterwards. `len` is the number of ordinals in the chunk.
    pub(super) fn fill(&mut self, kind: TagKind, len: u32, people: &ChunkSet, raw: i64) -> u32 {
        let mut all = ChunkSet::default();
        all.insert_ascending(self.positions.iter().copied());
        let mut people = people.clone();
        people.truncate(len);
        people.and_not(&all);
        all.or(&people);
        let count = people.count();
        if count == 0 {
            return 0;
        }
        // The default need not be expanded per person if the chunk gets dense codes and no value
        // index.
        let is_byte = |code: &i64| *code <= i64::from(u8::MAX);
        let has_no_index = kind::is_quantity(kind)
            || (kind == TagKind::Category && self.raws.iter().chain([&raw]).all(is_byte));
        if has_no_index && (len - all.count()) * 4 < len {
            self.raws.push(raw);
            self.defaulted = Some(Defaulted { people, all });
            return count;
        }
        let mut by_position = vec![raw; len as usize];
        for (position, own) in self.positions.iter().zip(&self.raws) {
            by_position[usize::from(*position)] = *own;
        }
        self.positions = all.list();
        let positions = self.positions.iter();
        self.raws = Vec::from_iter(positions.map(|at| by_position[usize::from(*at)]));
        count
    }

    /// Appends the chunk's aligned parts and their page checksums, and resets the writer.
    /// `len` is the number of ordinals in the chunk.
    pub(super) fn write(
        &mut self,
        kind: TagKind,
        len: u32,
        out: &mut Vec<u8>,
        pages: &mut Vec<u32>,
    ) -> Entry {
        out.resize(align(out.len()), 0);
        let mut entry = Entry::empty(out.len() as u64, pages.len() as u32);
        if self.raws.is_empty() {
            return entry;
        }
        self.summarize(&mut entry);
        self.write_presence(kind, &mut entry, len, out);
        entry.presence_len = end_part(entry.parts()[0], out, pages);
        match kind {
            TagKind::Bool => {}
            TagKind::Set => self.write_lists(&mut entry, out),
            _ => self.write_codes(kind, &mut entry, len, out),
        }
        entry.codes_len = end_part(entry.parts()[1], out, pages);
        entry.extra = match kind {
            TagKind::Bool => self.write_truth(len, out) as u8,
            _ => u8::from(self.write_index(kind, &entry, len, out)),
        };
        entry.extra_len = end_part(entry.parts()[2], out, pages);
        self.positions.clear();
        self.raws.clear();
        self.defaulted = None;
        entry
    }

    fn summarize(&self, entry: &mut Entry) {
        let (mut min, mut max, mut sum) = (i64::MAX, i64::MIN, 0_i128);
        for raw in &self.raws {
            (min, max) = (min.min(*raw), max.max(*raw));
            sum = sum.wrapping_add(i128::from(*raw));
        }
        if let (Some(defaulted), Some(raw)) = (&self.defaulted, self.raws.last()) {
            sum += i128::from(*raw) * i128::from(defaulted.people.count() - 1);
        }
        (entry.min, entry.max, entry.sum) = (min, max, sum);
    }

    fn write_presence(&self, kind: TagKind, entry: &mut Entry, len: u32, out: &mut Vec<u8>) {
        if let Some(defaulted) = &self.defaulted {
            entry.rows = defaulted.all.count();
            entry.presence = encode_words(&defaulted.all, len, out);
            return;
        }
        let mut distinct;
        let mut people = &self.positions;
        if kind == TagKind::Set {
            distinct = people.clone();
            distinct.dedup();
            people = &distinct;
        }
        entry.rows = people.len() as u32;
        entry.presence = encode_positions(people, len, ARRAY_POSITIONS_MAX, out);
    }

    fn write_truth(&mut self, len: u32, out: &mut Vec<u8>) -> ContainerForm {
        let mut trues = 0;
        for (index, raw) in self.raws.iter().enumerate() {
            self.positions[trues] = self.positions[index];
            trues += usize::from(*raw != 0);
        }
        let array_max = match self.format {
            SectionFormat::Original => ARRAY_POSITIONS_MAX,
            SectionFormat::Compact => TRUE_ARRAY_MAX,
        };
        encode_positions(&self.positions[..trues], len, array_max, out)
    }

    /// Writes the strings of a set tag: all positions, then all codes.
    fn write_lists(&self, entry: &mut Entry, out: &mut Vec<u8>) {
        entry.layout = CodeLayout::Lists;
        // A sum of codes would be meaningless, so the field holds their count.
        entry.sum = self.raws.len() as i128;
        entry.width = width_for(entry.max.abs_diff(entry.min));
        let positions = self.positions.iter();
        out.extend(positions.flat_map(|position| position.to_le_bytes()));
        let codes = self.raws.iter().map(|raw| raw.abs_diff(entry.min));
        pack(codes.enumerate(), self.raws.len(), entry.width, out);
    }

    fn write_codes(&self, kind: TagKind, entry: &mut Entry, len: u32, out: &mut Vec<u8>) {
        let (min, span) = (entry.min, entry.max.abs_diff(entry.min));
        let mut step = Step::new(1);
        if self.format == SectionFormat::Compact && kind::is_quantity(kind) {
            let common = Step::common(&self.raws, min, span);
            if width_for(common.divide(span)) < width_for(span) {
                step = common;
            }
        }
        entry.step = step.value();
        entry.width = width_for(step.divide(span));
        let code = move |raw: &i64| step.divide(raw.wrapping_sub(min).cast_unsigned());
        let codes = self.raws.iter().map(code);
        if self.is_sparse(entry, len) {
            entry.layout = CodeLayout::Sparse;
            pack(codes.enumerate(), self.raws.len(), entry.width, out);
        } else {
            entry.layout = CodeLayout::Dense;
            let own = self.positions.iter().map(|position| usize::from(*position));
            let own = own.zip(codes);
            // `pack` writes 0 for omitted positions, so a default whose code is 0 needs no entries.
            match (&self.defaulted, self.raws.last().map(code)) {
                (Some(defaulted), Some(default @ 1..)) => {
                    let others = defaulted.people.list().into_iter();
                    let others = others.map(|position| (usize::from(position), default));
                    pack(own.chain(others), len as usize, entry.width, out);
                }
                _ => pack(own, len as usize, entry.width, out),
            }
        }
    }

    /// Whether codes are stored only for the people who have a value.
    fn is_sparse(&self, entry: &Entry, len: u32) -> bool {
        let is_rare = entry.rows * 16 < len && entry.presence == ContainerForm::Array;
        // Mapping ranks to positions has a fixed cost that only wider codes repay, so sparse codes
        // must save 2 bits per position, and a quarter of the dense size.
        let absent = len - entry.rows;
        let is_smaller = absent * 4 >= len && absent * u32::from(entry.width) >= len * 2;
        is_rare || (is_smaller && self.format == SectionFormat::Compact)
    }

    /// Writes a value index if the chunk should have one, and returns whether it did.
    fn write_index(&self, kind: TagKind, entry: &Entry, len: u32, out: &mut Vec<u8>) -> bool {
        let is_scan_slow = entry.width >= INDEXED_WIDTH_MIN
            && match self.format {
                SectionFormat::Original => entry.layout == CodeLayout::Dense,
                SectionFormat::Compact => entry.rows * 4 >= len,
            };
        if kind != TagKind::Set && (kind != TagKind::Category || !is_scan_slow) {
            return false;
        }
        let codes = self.raws.iter().map(|raw| *raw as u32);
        let pairs = codes.zip(self.positions.iter().copied()).collect();
        let pairs = value_index::sort_by_code(pairs, entry.max as u32);
        let values = pairs.chunk_by(|a, b| a.0 == b.0).count();
        if kind == TagKind::Category && pairs.len() < values * value_index::PEOPLE_PER_VALUE_MIN {
            return false;
        }
        value_index::encode(&pairs, len, out);
        true
    }
}

/// Adds the checksums of the part that began at `start`, and pads it. Returns its length.
fn end_part(start: usize, out: &mut Vec<u8>, pages: &mut Vec<u32>) -> u32 {
    let len = out.len() - start;
    pages.extend(out[start..].chunks(PAGE_BYTES).map(crc32c::crc32c));
    out.resize(align(out.len()), 0);
    len as u32
}
