//! Adds the weights of packed codes to running sums, without decoding the values.

use super::weights::RawWeights;
use crate::{chunk::ChunkSet, section::Codes};

/// Entries of the lookup table for wide codes of numbers. It fits the L1 cache.
const SLOTS: usize = 4_096;

/// Marks an entry of that table whose codes have different weights.
const MIXED: i32 = i32::MIN;

/// For each byte, its bits as eight masks.
static MASKS: [[i32; 8]; 256] = {
    let mut masks = [[0; 8]; 256];
    let mut bit = 0;
    while bit < 256 * 8 {
        masks[bit / 8][bit % 8] = -((((bit / 8) >> (bit % 8)) & 1) as i32);
        bit += 1;
    }
    masks
};

/// Adds `weight` at the positions of `people`.
pub(super) fn add_where(people: &ChunkSet, weight: i32, sums: &mut [i32]) {
    let blocks = sums.as_chunks_mut::<64>().0.iter_mut();
    for (block, word) in blocks.zip(people.word_values()) {
        if word != 0 {
            add_bits(&word.to_le_bytes(), weight, block);
        }
    }
}

#[inline(always)]
fn add_bits(bits: &[u8], weight: i32, sums: &mut [i32]) {
    for (eight, byte) in sums.as_chunks_mut::<8>().0.iter_mut().zip(bits) {
        for (sum, mask) in eight.iter_mut().zip(MASKS[usize::from(*byte)]) {
            *sum = sum.wrapping_add(weight & mask);
        }
    }
}

/// Adds the weight of each code to the sum with the same index. `sums` has a whole chunk.
pub(super) fn add_codes(codes: &Codes<'_>, weights: &RawWeights<'_>, sums: &mut [i32]) {
    let weight = |code: usize| weights.of(codes.raw_of(code as u64));
    match codes.width() {
        0..=4 => add_planes(codes, &std::array::from_fn(weight), sums),
        8 => {
            let table: [i32; 256] = std::array::from_fn(weight);
            add_each::<1>(codes, sums, |code| table[code as usize]);
        }
        16 => add_wide::<2>(codes, weights, sums),
        24 => add_wide::<3>(codes, weights, sums),
        32 => add_wide::<4>(codes, weights, sums),
        48 => add_wide::<6>(codes, weights, sums),
        _ => add_wide::<8>(codes, weights, sums),
    }
}

/// For each byte, its bit `i` moved to bit `4 * i`.
static NIBBLES: [u32; 256] = {
    let mut nibbles = [0; 256];
    let mut bit = 0;
    while bit < 256 * 8 {
        nibbles[bit / 8] |= ((((bit / 8) >> (bit % 8)) & 1) as u32) << (bit % 8 * 4);
        bit += 1;
    }
    nibbles
};

/// Looks up the weights of two neighbours at once.
fn add_planes(codes: &Codes<'_>, table: &[i32; 16], sums: &mut [i32]) {
    let pairs: [[i32; 2]; 256] = std::array::from_fn(|two| [table[two % 16], table[two / 16]]);
    let count = codes.count() as usize;
    let mut packed = vec![0_u32; count / 8];
    let planes = codes.bytes().chunks((codes.plane_words() * 8).max(1));
    for (number, plane) in (0..).zip(planes) {
        for (eight, byte) in packed.iter_mut().zip(plane) {
            *eight |= NIBBLES[usize::from(*byte)].wrapping_shl(number);
        }
    }
    for (sums, eight) in sums.as_chunks_mut::<8>().0.iter_mut().zip(packed) {
        let weights = eight.to_le_bytes().map(|two| pairs[usize::from(two)]);
        for (sum, weight) in sums.iter_mut().zip(weights.as_flattened()) {
            *sum = sum.wrapping_add(*weight);
        }
    }
    for (index, sum) in sums.iter_mut().enumerate().take(count).skip(count / 8 * 8) {
        *sum = sum.wrapping_add(table[codes.code(index) as usize]);
    }
}

/// Numbers are looked up by their leading bits, and searched only next to a boundary.
fn add_wide<const N: usize>(codes: &Codes<'_>, weights: &RawWeights<'_>, sums: &mut [i32]) {
    let exact = |code: u64| weights.of(codes.raw_of(code));
    let RawWeights::Ranges(ends, by_group) = weights else {
        return add_each::<N>(codes, sums, exact);
    };
    let last_code = |end: &i64| end.abs_diff(codes.base()) / codes.step();
    let first = ends.partition_point(|end| *end < codes.base());
    let span = ends[first..].iter().map(last_code).max().unwrap_or(0);
    // The last slot stays free for the codes above all boundaries.
    let shift = (span / (SLOTS as u64 - 1))
        .checked_ilog2()
        .map_or(0, |log| log + 1);
    let mut table = [by_group.last().copied().unwrap_or(0); SLOTS];
    for (end, weight) in ends.iter().zip(by_group.iter()).skip(first).rev() {
        let slot = (last_code(end) >> shift) as usize;
        table[..slot].fill(*weight);
        table[slot] = if shift == 0 { *weight } else { MIXED };
    }
    let entry = |slot: u64| table[slot.min(SLOTS as u64 - 1) as usize];
    if shift == 0 {
        return add_each::<N>(codes, sums, entry);
    }
    add_each::<N>(codes, sums, |code| match entry(code.wrapping_shr(shift)) {
        MIXED => exact(code),
        weight => weight,
    });
}

#[inline(always)]
fn add_each<const N: usize>(codes: &Codes<'_>, sums: &mut [i32], weight: impl Fn(u64) -> i32) {
    for (sum, code) in sums.iter_mut().zip(codes.bytes().as_chunks::<N>().0) {
        let bytes = std::array::from_fn(|byte| if byte < N { code[byte] } else { 0 });
        *sum = sum.wrapping_add(weight(u64::from_le_bytes(bytes)));
    }
}
