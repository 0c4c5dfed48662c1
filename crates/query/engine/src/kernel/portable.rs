//! The portable forms: plain Rust that a compiler vectorises.
//!
//! The bodies are `inline(always)`, so that the AVX2 forms are the same code built with more
//! features. Must not use `unsafe`.

use super::{BITMAP_BYTES, ByteTable, PlaneCounts, PlaneTable, PositionList, Words, bits, planes};

/// `into[i] = op(into[i], from[i])` for every word.
#[inline(always)]
fn zip_words(into: &mut Words, from: &Words, op: impl Fn(u64, u64) -> u64) {
    for (word, other) in into.iter_mut().zip(from) {
        *word = op(*word, *other);
    }
}

#[inline(always)]
fn zip_bytes(into: &mut Words, from: &[u8; BITMAP_BYTES], op: impl Fn(u64, u64) -> u64) {
    let (words, _) = from.as_chunks::<8>();
    for (word, other) in into.iter_mut().zip(words) {
        *word = op(*word, u64::from_le_bytes(*other));
    }
}

#[inline(always)]
pub(super) fn and_words(into: &mut Words, from: &Words) {
    zip_words(into, from, |a, b| a & b);
}

#[inline(always)]
pub(super) fn or_words(into: &mut Words, from: &Words) {
    zip_words(into, from, |a, b| a | b);
}

#[inline(always)]
pub(super) fn and_not_words(into: &mut Words, from: &Words) {
    zip_words(into, from, |a, b| a & !b);
}

#[inline(always)]
pub(super) fn and_bytes(into: &mut Words, from: &[u8; BITMAP_BYTES]) {
    zip_bytes(into, from, |a, b| a & b);
}

#[inline(always)]
pub(super) fn or_bytes(into: &mut Words, from: &[u8; BITMAP_BYTES]) {
    zip_bytes(into, from, |a, b| a | b);
}

#[inline(always)]
pub(super) fn and_not_bytes(into: &mut Words, from: &[u8; BITMAP_BYTES]) {
    zip_bytes(into, from, |a, b| a & !b);
}

#[inline(always)]
pub(super) fn count_words(words: &Words) -> u32 {
    // Wrapping, because overflow checks would prevent vectorization.
    let add = |sum: u64, word: &u64| sum.wrapping_add(u64::from(word.count_ones()));
    words.iter().fold(0, add) as u32
}

#[inline(always)]
pub(super) fn count_planes(bytes: &[u8], words: usize, bits: u32, people: &Words) -> PlaneCounts {
    match bits {
        1 => planes::count::<1>(bytes, words, people),
        2 => planes::count::<2>(bytes, words, people),
        3 => planes::count::<3>(bytes, words, people),
        _ => planes::count::<4>(bytes, words, people),
    }
}

/// Writes six positions at a time whether they exist or not, because the number of ones in a word
/// cannot be predicted (Langdale and Lemire, "Parsing Gigabytes of JSON per Second", 2019).
#[inline(always)]
pub(super) fn list_ones(words: &[u64], mut first: u16, out: &mut PositionList) -> usize {
    let mut len = 0_usize;
    for mut word in words.iter().copied() {
        let mut next = len;
        len = len.wrapping_add(word.count_ones() as usize);
        loop {
            for slot in &mut out[next..][..6] {
                *slot = first.wrapping_add(word.trailing_zeros() as u16);
                word &= word.wrapping_sub(1);
            }
            next = next.wrapping_add(6);
            if next >= len {
                break;
            }
        }
        first = first.wrapping_add(64);
    }
    len
}

#[inline(always)]
pub(super) fn or_array(into: &mut Words, positions: &[[u8; 2]]) {
    for position in positions {
        let position = usize::from(u16::from_le_bytes(*position));
        into[position / 64] |= 1 << (position % 64);
    }
}

#[inline(always)]
pub(super) fn and_not_array(into: &mut Words, positions: &[[u8; 2]]) {
    for position in positions {
        let position = usize::from(u16::from_le_bytes(*position));
        into[position / 64] &= !(1 << (position % 64));
    }
}

#[inline(always)]
pub(super) fn deposit(mask: &mut Words, ranks: &Words) {
    bits::deposit(mask, ranks, bits::pdep);
}

#[inline(always)]
pub(super) fn extract(mask: &mut Words, positions: &Words) {
    bits::extract(mask, positions, bits::pext);
}

#[inline(always)]
pub(super) fn prefetch(_bytes: &[u8]) {}

/// An unsigned code of `N` bytes.
pub(super) trait Code<const N: usize>: Copy {
    fn load(bytes: [u8; N]) -> Self;
    /// Whether the code is in `low..=low + span`, tested as the unsigned `self - low <= span`.
    fn within(self, low: Self, span: Self) -> bool;
}

macro_rules! code {
    ($($ty:ty, $bytes:literal);*) => {$(
        impl Code<$bytes> for $ty {
            #[inline(always)]
            fn load(bytes: [u8; $bytes]) -> Self {
                Self::from_le_bytes(bytes)
            }

            #[inline(always)]
            fn within(self, low: Self, span: Self) -> bool {
                self.wrapping_sub(low) <= span
            }
        }
    )*};
}
code!(u8, 1; u16, 2; u32, 4; u64, 8);

/// Packs 64 bytes, each 0 or 1, into 64 bits.
#[inline(always)]
pub(crate) fn pack(flags: &[u8; 64]) -> u64 {
    let (eights, _) = flags.as_chunks::<8>();
    let mut word = 0;
    for (index, eight) in eights.iter().enumerate() {
        // The product moves byte i's low bit to bit 56 + i; no two terms overlap, so nothing
        // carries.
        let bits = u64::from_le_bytes(*eight).wrapping_mul(0x0102_0408_1020_4080) >> 56;
        word |= bits << (index * 8);
    }
    word
}

/// Tests up to 64 codes: bit `i` of the result is set if code `i` is within `low..=low + span`.
#[inline(always)]
pub(super) fn range_word<T: Code<N>, const N: usize>(codes: &[u8], low: T, span: T) -> u64 {
    let mut flags = [0_u8; 64];
    let (codes, _) = codes.as_chunks::<N>();
    for (flag, code) in flags.iter_mut().zip(codes) {
        *flag = u8::from(T::load(*code).within(low, span));
    }
    pack(&flags)
}

#[inline(always)]
fn range<T: Code<N>, const N: usize>(codes: &[u8], low: T, span: T, out: &mut Words) {
    for (block, word) in codes.chunks(64 * N).zip(out.iter_mut()) {
        *word |= range_word::<T, N>(block, low, span);
    }
}

#[inline(always)]
pub(super) fn range_8(codes: &[u8], low: u8, high: u8, out: &mut Words) {
    range::<u8, 1>(codes, low, high - low, out);
}

#[inline(always)]
pub(super) fn range_16(codes: &[u8], low: u16, high: u16, out: &mut Words) {
    range::<u16, 2>(codes, low, high - low, out);
}

#[inline(always)]
pub(super) fn range_24(codes: &[u8], low: u32, high: u32, out: &mut Words) {
    for (block, word) in codes.chunks(64 * 3).zip(out.iter_mut()) {
        *word |= range_word_24(block, low, high - low);
    }
}

/// As [`range_word`], of codes of three bytes.
#[inline(always)]
pub(super) fn range_word_24(codes: &[u8], low: u32, span: u32) -> u64 {
    let mut flags = [0_u8; 64];
    let (codes, _) = codes.as_chunks::<3>();
    for (flag, [a, b, c]) in flags.iter_mut().zip(codes) {
        *flag = u8::from(u32::from_le_bytes([*a, *b, *c, 0]).within(low, span));
    }
    pack(&flags)
}

#[inline(always)]
pub(super) fn range_32(codes: &[u8], low: u32, high: u32, out: &mut Words) {
    range::<u32, 4>(codes, low, high - low, out);
}

#[inline(always)]
pub(super) fn range_48(codes: &[u8], low: u64, high: u64, out: &mut Words) {
    for (block, word) in codes.chunks(64 * 6).zip(out.iter_mut()) {
        *word |= range_word_48(block, low, high - low);
    }
}

/// As [`range_word`], of codes of six bytes.
#[inline(always)]
pub(super) fn range_word_48(codes: &[u8], low: u64, span: u64) -> u64 {
    let mut flags = [0_u8; 64];
    let (codes, _) = codes.as_chunks::<6>();
    for (flag, [a, b, c, d, e, f]) in flags.iter_mut().zip(codes) {
        let code = u64::from_le_bytes([*a, *b, *c, *d, *e, *f, 0, 0]);
        *flag = u8::from(code.within(low, span));
    }
    pack(&flags)
}

#[inline(always)]
pub(super) fn range_64(codes: &[u8], low: u64, high: u64, out: &mut Words) {
    range::<u64, 8>(codes, low, high - low, out);
}

pub(super) fn range_packed(bytes: &[u8], bits: usize, low: u32, high: u32, out: &mut [u64]) {
    let mask = (1 << bits) - 1;
    for (word, block) in out.iter_mut().zip(bytes.chunks(8 * bits)) {
        let mut padded = [0; 8 * super::PACKED_BITS_MAX + 4];
        padded[..block.len()].copy_from_slice(block);
        *word = (0..64).rev().fold(0, |word, row| {
            let stored = padded[row * bits / 8..]
                .first_chunk()
                .expect("it is padded");
            let value = (u32::from_le_bytes(*stored) >> (row * bits % 8)) & mask;
            word << 1 | u64::from(value.wrapping_sub(low) <= high - low)
        });
    }
}

#[inline(always)]
pub(super) fn members_8(codes: &[u8], table: &ByteTable, out: &mut Words) {
    for (block, word) in codes.chunks(64).zip(out.iter_mut()) {
        let mut flags = [0_u8; 64];
        for (flag, code) in flags.iter_mut().zip(block) {
            *flag = table[usize::from(*code)];
        }
        *word |= pack(&flags);
    }
}

#[inline(always)]
pub(super) fn members_1(bytes: &[u8], words: usize, table: &PlaneTable, out: &mut Words) {
    planes::members::<1>(bytes, words, table, out);
}

#[inline(always)]
pub(super) fn members_2(bytes: &[u8], words: usize, table: &PlaneTable, out: &mut Words) {
    planes::members::<2>(bytes, words, table, out);
}

#[inline(always)]
pub(super) fn members_4(bytes: &[u8], words: usize, table: &PlaneTable, out: &mut Words) {
    planes::members::<4>(bytes, words, table, out);
}
