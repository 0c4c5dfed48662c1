//! Computes the cell (group number) of each person of a chunk from the codes of the key tags.

use std::{array::from_fn, sync::Arc};

use crate::{
    chunk::{CHUNK_ORDINALS, ChunkSet},
    kernel::vectorized,
    section::{Codes, ColumnData, DecodedChunk, Error, TagSection},
};

/// From this many people of a chunk on, unpacking every code is faster than decoding only theirs.
const UNPACKED_PEOPLE_MIN: u32 = CHUNK_ORDINALS / 8;

/// One tag to group by. Its **digit** is 0 for NULL and otherwise `raw − min + 1`, and a cell is
/// the sum of `digit × stride` over all keys.
#[derive(Debug)]
pub(super) struct Key {
    section: Option<Arc<TagSection>>,
    min: i64,
    /// Number of different digits.
    pub(super) digits: u32,
    pub(super) stride: u32,
}

/// Buffers that are reused from chunk to chunk.
#[derive(Default)]
pub(super) struct Scratch {
    pub(super) people: ChunkSet,
    pub(super) unpatched: ChunkSet,
    pub(super) decoded: DecodedChunk,
}

impl Scratch {
    /// Calls `visit(position, raw)` for those of `people` who have a value.
    #[inline]
    pub(super) fn for_each_value(
        &mut self,
        section: &TagSection,
        chunk: u32,
        people: &ChunkSet,
        mut visit: impl FnMut(usize, i64),
    ) -> Result<(), Error> {
        self.people.assign(people);
        section.keep_present(chunk, &mut self.people)?;
        section.decode_present(chunk, &self.people, &mut self.decoded)?;
        let mut raws = self.decoded.raws.iter();
        self.people.for_each(|position| {
            if let Some(raw) = raws.next() {
                visit(position, *raw);
            }
        });
        Ok(())
    }
}

impl Key {
    /// Creates a key with stride 1; `None` if the tag's range of raw values does not fit in a
    /// `u32`.
    pub(super) fn new(section: Option<Arc<TagSection>>) -> Option<Self> {
        let (min, digits) = match section.as_deref().and_then(TagSection::all_bounds) {
            Some(bounds) => {
                let span = u32::try_from(bounds.max.abs_diff(bounds.min)).ok()?;
                (bounds.min, span.checked_add(2)?)
            }
            None => (0, 1),
        };
        Some(Self {
            section,
            min,
            digits,
            stride: 1,
        })
    }

    /// The raw value of this key in a cell; `None` for NULL.
    pub(super) fn raw(&self, cell: u32) -> Option<i64> {
        let offset = (cell / self.stride % self.digits).checked_sub(1)?;
        Some(self.min + i64::from(offset))
    }

    /// The amount that a raw value adds to a cell number.
    #[inline]
    fn weight(&self, raw: i64) -> u32 {
        let digit = (raw.wrapping_sub(self.min) as u32).wrapping_add(1);
        digit.wrapping_mul(self.stride)
    }

    /// Adds this key to `cells` for every position of the chunk. Returns `false`, and changes
    /// nothing, if the codes are not stored by position or are too wide.
    fn add_all(&self, chunk: u32, cells: &mut [u32], bits: &mut ChunkSet) -> Result<bool, Error> {
        let Some(section) = &self.section else {
            return Ok(true);
        };
        let column = section.stored(chunk).column()?;
        // A position without a value has code 0 and no presence bit, so nothing is added to it.
        let base = match &column.data {
            ColumnData::Bool(truth) => {
                bits.assign_container(truth);
                add_bits(cells, bits.word_values(), self.stride);
                0
            }
            ColumnData::Dense(codes) if codes.width() <= 16 => {
                let weight = (codes.step() as u32).wrapping_mul(self.stride);
                add_codes(cells, codes, weight);
                codes.base()
            }
            _ => return Ok(false),
        };
        bits.assign_container(&column.presence);
        add_bits(cells, bits.word_values(), self.weight(base));
        let weight = |raw: Option<i64>| raw.map_or(0, |raw| self.weight(raw));
        for (position, own) in section.patches(chunk).people() {
            let change = weight(own[0].raw()).wrapping_sub(weight(column.raw(position)));
            let cell = &mut cells[usize::from(position)];
            *cell = cell.wrapping_add(change);
        }
        Ok(true)
    }
}

/// Sets `cells[position]` for each of `people`. The other positions are left with any value.
pub(super) fn locate(
    keys: &[Key],
    chunk: u32,
    people: &ChunkSet,
    cells: &mut [u32],
    scratch: &mut Scratch,
) -> Result<(), Error> {
    let unpacks = people.count() >= UNPACKED_PEOPLE_MIN;
    if unpacks {
        cells.fill(0);
    } else {
        people.for_each(|position| cells[position] = 0);
    }
    for key in keys {
        if unpacks && key.add_all(chunk, cells, &mut scratch.people)? {
            continue;
        }
        if let Some(section) = &key.section {
            scratch.for_each_value(section, chunk, people, |position, raw| {
                cells[position] = cells[position].wrapping_add(key.weight(raw));
            })?;
        }
    }
    Ok(())
}

/// Adds `code × weight` to each cell, for codes of at most 16 bits.
fn add_codes(cells: &mut [u32], codes: &Codes<'_>, weight: u32) {
    let bytes = codes.bytes();
    match codes.width() {
        0 => {}
        8 => add_numbers(cells, bytes, weight, u32::from),
        16 => add_numbers(cells, bytes.as_chunks::<2>().0, weight, |code| {
            u32::from(u16::from_le_bytes(code))
        }),
        _ => {
            let planes = bytes.as_chunks::<8>().0.chunks(codes.plane_words().max(1));
            for (bit, plane) in planes.enumerate() {
                let words = plane.iter().map(|word| u64::from_le_bytes(*word));
                add_bits(cells, words, weight << bit);
            }
        }
    }
}

#[inline]
fn add_numbers<T: Copy>(cells: &mut [u32], codes: &[T], weight: u32, number: impl Fn(T) -> u32) {
    vectorized(
        #[inline(always)]
        move || {
            for (cell, code) in cells.iter_mut().zip(codes) {
                *cell = cell.wrapping_add(number(*code).wrapping_mul(weight));
            }
        },
    );
}

/// Adds `weight` to the cells whose bit is set, eight cells per table lookup.
fn add_bits(cells: &mut [u32], words: impl Iterator<Item = u64>, weight: u32) {
    vectorized(
        #[inline(always)]
        move || {
            let table: [[u32; 8]; 256] =
                from_fn(|bits| from_fn(|bit| (bits as u32 >> bit & 1).wrapping_mul(weight)));
            for (block, word) in cells.as_chunks_mut::<64>().0.iter_mut().zip(words) {
                let eights = block.as_chunks_mut::<8>().0.iter_mut();
                for (eight, byte) in eights.zip(word.to_le_bytes()) {
                    let added = table[usize::from(byte)];
                    *eight = from_fn(|lane| eight[lane].wrapping_add(added[lane]));
                }
            }
        },
    );
}
