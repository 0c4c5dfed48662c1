//! Fixed-width codes: packing, and reading in place.
//!
//! A code is `(raw − base) / step`, unsigned. Widths of 1, 2 and 4 bits are stored as bit planes
//! (plane `j` holds bit `j` of every code, in whole 64-bit words), so that matching any set of
//! codes takes a few word operations. Widths of whole bytes are little-endian arrays. With width 0,
//! every code is 0 and nothing is stored.

use super::format::Entry;
use crate::{
    chunk::ChunkSet,
    kernel::{self, pack_flags},
};

/// Widths that the format has, in bits.
pub(super) const WIDTHS: [u8; 10] = [0, 1, 2, 4, 8, 16, 24, 32, 48, 64];

/// The smallest width that holds `span`.
pub(super) fn width_for(span: u64) -> u8 {
    let bits = (64 - span.leading_zeros()) as u8;
    *WIDTHS
        .iter()
        .find(|width| **width >= bits)
        .expect("64 holds every span")
}

/// Bytes of `count` codes; `None` if there is no such width.
pub(super) fn packed_len(count: u32, width: u8) -> Option<usize> {
    if !WIDTHS.contains(&width) {
        return None;
    }
    let count = count as usize;
    Some(match width {
        0..=4 => usize::from(width) * count.div_ceil(64) * 8,
        _ => count * usize::from(width / 8),
    })
}

/// Appends `count` codes of `width` bits, given as (index, code). The other codes are 0.
pub(super) fn pack(
    codes: impl Iterator<Item = (usize, u64)>,
    count: usize,
    width: u8,
    out: &mut Vec<u8>,
) {
    match width {
        0 => {}
        8 => pack_bytes::<1>(codes, count, out),
        16 => pack_bytes::<2>(codes, count, out),
        24 => pack_bytes::<3>(codes, count, out),
        32 => pack_bytes::<4>(codes, count, out),
        48 => pack_bytes::<6>(codes, count, out),
        64 => pack_bytes::<8>(codes, count, out),
        planes => {
            let mut bytes = Vec::new();
            pack_bytes::<1>(codes, count.next_multiple_of(64), &mut bytes);
            for plane in 0..planes {
                for block in bytes.as_chunks::<64>().0 {
                    let word = pack_flags(&block.map(|code| code >> plane & 1));
                    out.extend_from_slice(&word.to_le_bytes());
                }
            }
        }
    }
}

fn pack_bytes<const N: usize>(
    codes: impl Iterator<Item = (usize, u64)>,
    count: usize,
    out: &mut Vec<u8>,
) {
    let start = out.len();
    out.resize(start + count * N, 0);
    let (slots, _) = out[start..].as_chunks_mut::<N>();
    codes.for_each(|(index, code)| {
        let bytes = code.to_le_bytes();
        slots[index] = std::array::from_fn(|byte| bytes[byte]);
    });
}

/// Zero-extends a code of `N` bytes. It avoids `copy_from_slice`, which with debug assertions goes
/// through the stack, where the wide load stalls on the narrow stores.
#[inline(always)]
fn widen<const N: usize>(code: &[u8; N]) -> u64 {
    let byte = |index: usize| if index < N { code[index] } else { 0 };
    u64::from_le_bytes(std::array::from_fn(byte))
}

/// Appends `raw(code)` for the codes of `block`, 1 to 64 of them, whose bit is set in `word`.
#[inline(always)]
fn pick<T>(block: &[T], word: u64, out: &mut Vec<i64>, raw: impl Fn(&T) -> i64) {
    let all = u64::MAX >> (64 - block.len());
    let mut word = word & all;
    if word == all {
        return out.extend(block.iter().map(raw));
    }
    out.extend((0..word.count_ones()).map(|_| {
        let index = word.trailing_zeros() as usize;
        word &= word.wrapping_sub(1);
        raw(&block[index])
    }));
}

/// Moves bit `i` of `byte` to the lowest bit of byte `i`.
fn spread(byte: u8) -> u64 {
    const LOW_BITS: u64 = 0x0101_0101_0101_0101;
    let isolated = u64::from(byte).wrapping_mul(LOW_BITS) & 0x8040_2010_0804_0201;
    isolated.wrapping_add(0x7f * LOW_BITS) >> 7 & LOW_BITS
}

/// Codes of one chunk, read in place.
#[derive(Debug, Clone, Copy)]
pub struct Codes<'a> {
    bytes: &'a [u8],
    width: u8,
    count: u32,
    base: i64,
    step: u64,
    /// The largest raw value minus `base`.
    span: u64,
}

impl<'a> Codes<'a> {
    /// `bytes` holds exactly `count` codes of the entry's width.
    pub(super) fn new(bytes: &'a [u8], count: u32, entry: &Entry) -> Self {
        debug_assert_eq!(packed_len(count, entry.width), Some(bytes.len()));
        Self {
            bytes,
            width: entry.width,
            count,
            base: entry.min,
            step: entry.step,
            span: entry.max.abs_diff(entry.min),
        }
    }

    /// The packed bytes.
    pub fn bytes(&self) -> &'a [u8] {
        self.bytes
    }

    /// Bits of a code: 0, 1, 2, 4, 8, 16, 24, 32, 48 or 64.
    pub fn width(&self) -> u8 {
        self.width
    }

    /// Bits that the largest code needs; at most [`Self::width`].
    pub(crate) fn used_bits(&self) -> u32 {
        (u64::BITS - (self.span / self.step).leading_zeros()).min(self.width.into())
    }

    /// Number of codes.
    pub fn count(&self) -> u32 {
        self.count
    }

    /// The raw value whose code is 0.
    pub fn base(&self) -> i64 {
        self.base
    }

    /// The difference between the raw values of consecutive codes; 1 for dictionary codes.
    pub fn step(&self) -> u64 {
        self.step
    }

    /// The raw value of a code.
    #[inline]
    pub fn raw_of(&self, code: u64) -> i64 {
        let distance = code.wrapping_mul(self.step);
        self.base.wrapping_add(distance.cast_signed())
    }

    /// The first and last code whose raw value is in `low..=high`, if there is one. Both bounds
    /// must be at least [`Self::base`].
    pub(crate) fn code_range(&self, low: i64, high: i64) -> Option<(u64, u64)> {
        let distance = |raw: i64| raw.wrapping_sub(self.base).cast_unsigned();
        let (first, last) = (
            distance(low).div_ceil(self.step),
            distance(high) / self.step,
        );
        (first <= last).then_some((first, last))
    }

    /// Words of one bit plane.
    pub(crate) fn plane_words(&self) -> usize {
        (self.count as usize).div_ceil(64)
    }

    /// Sets `out` to the indexes whose value is not `raw`, and perhaps some beyond the last.
    /// Returns `false` instead if no code means `raw`.
    pub(crate) fn other_than(&self, raw: i64, out: &mut ChunkSet) -> bool {
        let code = self.code_range(raw, raw).filter(|_| raw >= self.base);
        let fits = |code: &u64| code.checked_shr(self.width.into()).unwrap_or(0) == 0;
        let Some(code) = code.map(|(code, _)| code).filter(fits) else {
            return false;
        };
        out.clear();
        if self.width >= 8 {
            kernel::range(self.bytes, self.width, code, code, out.words_mut());
            out.words_mut().iter_mut().for_each(|word| *word = !*word);
            return true;
        }
        let (words, _) = self.bytes.as_chunks::<8>();
        for (plane, bit) in words.chunks(self.plane_words().max(1)).zip(0..) {
            let same = (code >> bit & 1).wrapping_neg();
            for (found, word) in out.words_mut().iter_mut().zip(plane) {
                *found |= u64::from_le_bytes(*word) ^ same;
            }
        }
        true
    }

    /// The code at `index`, which is below [`Self::count`].
    pub fn code(&self, index: usize) -> u64 {
        match self.width {
            0 => 0,
            8 => u64::from(self.bytes[index]),
            16 => widen(&self.bytes.as_chunks::<2>().0[index]),
            24 => widen(&self.bytes.as_chunks::<3>().0[index]),
            32 => widen(&self.bytes.as_chunks::<4>().0[index]),
            48 => widen(&self.bytes.as_chunks::<6>().0[index]),
            64 => widen(&self.bytes.as_chunks::<8>().0[index]),
            planes => (0..usize::from(planes)).fold(0, |code, plane| {
                let byte = self.bytes[plane * self.plane_words() * 8 + index / 8];
                code | u64::from(byte >> (index % 8) & 1) << plane
            }),
        }
    }

    /// The raw value at `index`, which is below [`Self::count`].
    pub fn raw(&self, index: usize) -> i64 {
        self.raw_of(self.code(index))
    }

    /// Appends the raw values at `indexes`, in order. Indexes from [`Self::count`] on are ignored.
    pub fn gather(&self, indexes: &ChunkSet, out: &mut Vec<i64>) {
        match self.width {
            8 => self.gather_bytes::<1>(indexes, out),
            16 => self.gather_bytes::<2>(indexes, out),
            24 => self.gather_bytes::<3>(indexes, out),
            32 => self.gather_bytes::<4>(indexes, out),
            48 => self.gather_bytes::<6>(indexes, out),
            64 => self.gather_bytes::<8>(indexes, out),
            _ => self.gather_planes(indexes, out),
        }
    }

    fn gather_bytes<const N: usize>(self, indexes: &ChunkSet, out: &mut Vec<i64>) {
        let (codes, _) = self.bytes.as_chunks::<N>();
        if indexes.is_scattered(self.count) {
            // Without mispredicted branches between the loads, their cache misses overlap.
            let raw = move |index: &u16| self.raw_of(widen(&codes[usize::from(*index)]));
            return indexes.for_each_batch(self.count, |batch| out.extend(batch.iter().map(raw)));
        }
        let mut from = 0;
        while let Some(index) = indexes.next_word(from)
            && let Some(block) = codes.chunks(64).nth(index)
        {
            from = index + 1;
            pick(block, indexes.word(index), out, move |code| {
                self.raw_of(widen(code))
            });
        }
    }

    fn gather_planes(self, indexes: &ChunkSet, out: &mut Vec<i64>) {
        let (words, _) = self.bytes.as_chunks::<8>();
        let raws: [i64; 16] = std::array::from_fn(|code| self.raw_of(code as u64));
        for index in 0..self.plane_words() {
            let wanted = indexes.word(index);
            if wanted == 0 {
                continue;
            }
            let mut eights = [0_u64; 8];
            for plane in 0..usize::from(self.width) {
                let word = words[plane * self.plane_words() + index];
                for (eight, byte) in eights.iter_mut().zip(word) {
                    *eight |= spread(byte) << plane;
                }
            }
            let block = eights.map(u64::to_le_bytes);
            let block = &block.as_flattened()[..(self.count as usize - index * 64).min(64)];
            pick(block, wanted, out, |code| raws[usize::from(code & 15)]);
        }
    }

    /// The byte range of the packed form that must be verified to read code `index`.
    pub(super) fn bytes_of(width: u8, index: usize) -> std::ops::Range<usize> {
        match width {
            // All planes of a chunk fit one page.
            0..=4 => 0..1,
            _ => {
                let bytes = usize::from(width / 8);
                index * bytes..(index + 1) * bytes
            }
        }
    }
}
