//! One block of a timeline index: rows of one chunk of people, read in place.
//!
//! | bytes | content |
//! | --- | --- |
//! | 8 | base: the minimum time in microseconds (i64) |
//! | 4 | unit of the time offsets in microseconds (u32) |
//! | 1, 1 | bits per time offset; bits per event code |
//! | 2 per row | the person's position in the chunk, ascending (u16) |
//! | packed | time offsets, then event codes: lowest bit first, each padded to a whole byte |
//! | 8 | zeros, so that every value can be read with one load |

use std::ops::Range;

use super::filter::TimeRange;
use crate::chunk::ChunkSet;
use crate::kernel::{self, LISTED_WORDS, PositionList};

const HEADER_BYTES: usize = 14;
const PADDING_BYTES: usize = 8;

/// The maximum packed width. Wider values could span nine bytes, so they are stored with 64 bits.
const PACKED_BITS_MAX: u32 = 56;

/// A block of the timeline index: the person, time and event code of rows, sorted by person.
#[derive(Debug, Clone, Copy)]
pub struct Block<'a> {
    pub(super) positions: &'a [[u8; 2]],
    base: i64,
    unit: u64,
    offsets: Packed<'a>,
    codes: Packed<'a>,
}

#[derive(Debug, Clone, Copy)]
struct Packed<'a> {
    /// The bytes from the first value to the end of the block, whose padding allows eight-byte
    /// loads.
    bytes: &'a [u8],
    bits: usize,
    mask: u64,
}

impl<'a> Packed<'a> {
    /// Splits off `rows` packed values of `bits` bits, and returns them with the remaining bytes.
    fn split(bytes: &'a [u8], bits: u8, rows: usize) -> Option<(Self, &'a [u8])> {
        let mask = match u32::from(bits) {
            0..=PACKED_BITS_MAX => (1 << bits) - 1,
            u64::BITS => u64::MAX,
            _ => return None,
        };
        let bits = usize::from(bits);
        let rest = bytes.get(rows.checked_mul(bits)?.div_ceil(8)..)?;
        Some((Self { bytes, bits, mask }, rest))
    }

    #[inline]
    fn get(&self, row: usize) -> u64 {
        let bit = row.wrapping_mul(self.bits);
        let word = self.bytes[bit / 8..].first_chunk();
        let word = word.expect("a block ends with padding");
        (u64::from_le_bytes(*word) >> (bit % 8)) & self.mask
    }
}

impl<'a> Block<'a> {
    /// A block of `rows` rows; `None` if `bytes` cannot be one.
    pub fn parse(bytes: &'a [u8], rows: usize) -> Option<Self> {
        let (base, rest) = bytes.split_first_chunk()?;
        let (unit, rest) = rest.split_first_chunk()?;
        let ([time_bits, code_bits], rest) = rest.split_first_chunk::<2>()?;
        let (positions, rest) = rest.split_at_checked(rows.checked_mul(2)?)?;
        let (offsets, rest) = Packed::split(rest, *time_bits, rows)?;
        let (codes, rest) = Packed::split(rest, *code_bits, rows)?;
        (rest.len() == PADDING_BYTES).then(|| Self {
            positions: positions.as_chunks().0,
            base: i64::from_le_bytes(*base),
            unit: u32::from_le_bytes(*unit).into(),
            offsets,
            codes,
        })
    }

    /// An upper bound for the size of a block of `rows` rows.
    pub fn max_bytes(rows: usize) -> usize {
        HEADER_BYTES + rows * (size_of::<u16>() * 2 + size_of::<i64>()) + PADDING_BYTES
    }

    /// The rows of the people at `positions`.
    pub fn rows_of(&self, positions: Range<u32>) -> Range<usize> {
        rows_of(self.positions, positions, |own| u16::from_le_bytes(*own))
    }

    /// The position of each row's person.
    pub fn positions(&self) -> Vec<u32> {
        let positions = self.positions.iter();
        Vec::from_iter(positions.map(|own| u32::from(u16::from_le_bytes(*own))))
    }

    /// Adds the people of `rows`, which are distinct row numbers of the block, to `people`.
    pub fn add_people(&self, rows: &[u32], people: &mut ChunkSet) {
        let position = |row: &u32| self.position(*row as usize);
        if rows.len() == self.positions.len() {
            add_positions(self.positions, |own| u16::from_le_bytes(*own), people);
        } else {
            add_positions(rows, position, people);
        }
    }

    /// Replaces `selected` with those of `rows` whose time is in `times`, by comparing the packed
    /// offsets. Returns `false`, and does nothing, if the kernel does not support their width.
    pub(super) fn select_times(
        &self,
        rows: Range<usize>,
        times: TimeRange,
        selected: &mut Vec<u32>,
    ) -> bool {
        let Packed { bytes, bits, mask } = self.offsets;
        if !(1..=kernel::PACKED_BITS_MAX).contains(&bits) || self.unit == 0 {
            return false;
        }
        selected.clear();
        let offset = |time: i64| time.max(self.base).abs_diff(self.base);
        let low = offset(times.first).div_ceil(self.unit);
        let high = mask.min(offset(times.last) / self.unit);
        if times.last < self.base || low > high {
            return true;
        }
        let (mut words, mut list): (_, PositionList) = ([0; LISTED_WORDS], [0; _]);
        for start in (rows.start / 64 * 64..rows.end).step_by(LISTED_WORDS * 64) {
            let words = &mut words[..(rows.end - start).div_ceil(64).min(LISTED_WORDS)];
            kernel::range_packed(
                &bytes[start / 8 * bits..],
                bits,
                low as u32,
                high as u32,
                words,
            );
            let count = kernel::list_ones(words, 0, &mut list);
            let wanted = rows.start.saturating_sub(start) as u32..(rows.end - start) as u32;
            let found = &list[rows_of(&list[..count], wanted, |row| *row)];
            selected.extend(
                found
                    .iter()
                    .map(|row| (start as u32).wrapping_add(u32::from(*row))),
            );
        }
        true
    }

    /// The position of a row's person in the chunk.
    #[inline]
    pub fn position(&self, row: usize) -> u16 {
        u16::from_le_bytes(self.positions[row])
    }

    /// The time of a row that has one, in microseconds.
    #[inline]
    pub fn time(&self, row: usize) -> i64 {
        let offset = self.offsets.get(row).wrapping_mul(self.unit);
        self.base.wrapping_add_unsigned(offset)
    }

    #[inline]
    pub(super) fn code(&self, row: usize) -> usize {
        self.codes.get(row) as usize
    }
}

fn add_positions<T>(rows: &[T], position: impl Fn(&T) -> u16, people: &mut ChunkSet) {
    let words = people.words_mut();
    kernel::vectorized(
        #[inline(always)]
        move || {
            let mut add = |row: &T| {
                let position = usize::from(position(row));
                words[position / 64] |= 1 << (position % 64);
            };
            // Neighboring rows update the same word and would stall, so two halves are interleaved.
            let (lower, upper) = rows.split_at(rows.len() / 2);
            for (left, right) in lower.iter().zip(upper) {
                add(left);
                add(right);
            }
            upper.last().into_iter().for_each(add);
        },
    );
}

/// The rows whose position is in `wanted`, among rows in ascending order of their positions.
pub(super) fn rows_of<T>(
    rows: &[T],
    wanted: Range<u32>,
    position: impl Fn(&T) -> u16,
) -> Range<usize> {
    let below = |bound: u32| {
        let is_below = |row: &T| u32::from(position(row)) < bound;
        match (rows.first(), rows.last()) {
            (Some(first), _) if !is_below(first) => 0,
            (_, Some(last)) if is_below(last) => rows.len(),
            _ => rows.partition_point(is_below),
        }
    };
    below(wanted.start)..below(wanted.end)
}

/// Appends a block to `out`. The slices have one element per row, and `positions` ascend.
pub fn encode_block(positions: &[u16], times: &[i64], codes: &[u16], out: &mut Vec<u8>) {
    let base = times.iter().copied().min().unwrap_or(0);
    let offsets = || times.iter().map(move |time| time.abs_diff(base));
    let (unit, offsets): (u32, Vec<u64>) = if offsets().all(|n| n.is_multiple_of(1_000_000)) {
        (1_000_000, offsets().map(|n| n / 1_000_000).collect())
    } else if offsets().all(|n| n.is_multiple_of(1_000)) {
        (1_000, offsets().map(|n| n / 1_000).collect())
    } else {
        (1, offsets().collect())
    };
    let codes = codes.iter().map(|code| u64::from(*code));
    let (time_bits, code_bits) = (width(offsets.iter().copied()), width(codes.clone()));
    out.extend(base.to_le_bytes());
    out.extend(unit.to_le_bytes());
    out.extend([time_bits as u8, code_bits as u8]);
    out.extend(positions.iter().flat_map(|own| own.to_le_bytes()));
    pack(offsets.into_iter(), time_bits, out);
    pack(codes, code_bits, out);
    out.extend([0; PADDING_BYTES]);
}

fn width(values: impl Iterator<Item = u64>) -> u32 {
    match u64::BITS - values.fold(0, |all, value| all | value).leading_zeros() {
        bits @ 0..=PACKED_BITS_MAX => bits,
        _ => u64::BITS,
    }
}

fn pack(values: impl Iterator<Item = u64>, bits: u32, out: &mut Vec<u8>) {
    let (mut pending, mut filled) = (0_u128, 0);
    for value in values {
        pending |= u128::from(value) << filled;
        filled += bits;
        if filled >= u64::BITS {
            out.extend_from_slice(&(pending as u64).to_le_bytes());
            pending >>= u64::BITS;
            filled -= u64::BITS;
        }
    }
    out.extend_from_slice(&pending.to_le_bytes()[..filled.div_ceil(8) as usize]);
}
