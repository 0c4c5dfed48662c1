//! Adds one weight per position to running sums: the portable forms. All sums wrap.

use super::{WeightTable, Words};

/// For each byte value, eight masks: all ones where its bit is set, else 0.
pub(super) static MASKS: [[i32; 8]; 256] = {
    let mut masks = [[0; 8]; 256];
    let mut bit = 0;
    while bit < 256 * 8 {
        masks[bit / 8][bit % 8] = -((((bit / 8) >> (bit % 8)) & 1) as i32);
        bit += 1;
    }
    masks
};

#[inline(always)]
pub(super) fn add_where(people: &Words, weight: i32, sums: &mut [i32]) {
    for (block, word) in sums.as_chunks_mut::<64>().0.iter_mut().zip(people) {
        if *word == 0 {
            continue;
        }
        let eights = block.as_chunks_mut::<8>().0.iter_mut();
        for (eight, byte) in eights.zip(word.to_le_bytes()) {
            let (before, masks) = (*eight, &MASKS[usize::from(byte)]);
            *eight = std::array::from_fn(|lane| before[lane].wrapping_add(weight & masks[lane]));
        }
    }
}

pub(super) fn add_by_rank(people: &Words, weights: &[i32], sums: &mut [i32]) {
    let mut weights = weights.iter().copied();
    for (block, word) in sums.as_chunks_mut::<64>().0.iter_mut().zip(people) {
        let mut word = *word;
        while word != 0 {
            let sum = &mut block[word.trailing_zeros() as usize];
            *sum = sum.wrapping_add(weights.next().unwrap_or(0));
            word &= word - 1;
        }
    }
}

pub(super) fn add_planes(planes: &[u8], words: usize, table: &WeightTable, sums: &mut [i32]) {
    let (planes, _) = planes.as_chunks::<8>();
    let blocks = sums.as_chunks_mut::<64>().0.iter_mut().take(words);
    for (index, block) in blocks.enumerate() {
        let mut codes = [0_u8; 64];
        for (plane, word) in planes[index..].iter().step_by(words).enumerate() {
            for (eight, byte) in codes.as_chunks_mut::<8>().0.iter_mut().zip(word) {
                for (bit, code) in eight.iter_mut().enumerate() {
                    *code |= (byte >> bit & 1) << plane;
                }
            }
        }
        for (sum, code) in block.iter_mut().zip(codes) {
            *sum = sum.wrapping_add(table[usize::from(code & 15)]);
        }
    }
}

pub(super) fn add_ranges_16(codes: &[u8], ends: &[u32], table: &WeightTable, sums: &mut [i32]) {
    add_ranges::<2>(codes, ends, table, sums);
}

pub(super) fn add_ranges_24(codes: &[u8], ends: &[u32], table: &WeightTable, sums: &mut [i32]) {
    add_ranges::<3>(codes, ends, table, sums);
}

/// Compares a block of codes with one boundary at a time, which a compiler vectorizes.
fn add_ranges<const N: usize>(codes: &[u8], ends: &[u32], table: &WeightTable, sums: &mut [i32]) {
    for (block, sums) in codes.as_chunks::<N>().0.chunks(64).zip(sums.chunks_mut(64)) {
        let (mut wide, mut ranges) = ([0_u32; 64], [0_u32; 64]);
        for (wide, code) in wide.iter_mut().zip(block) {
            let bytes = std::array::from_fn(|byte| if byte < N { code[byte] } else { 0 });
            *wide = u32::from_le_bytes(bytes);
        }
        for end in ends {
            for (range, code) in ranges.iter_mut().zip(&wide) {
                *range = range.wrapping_add(u32::from(code > end));
            }
        }
        for (sum, range) in sums.iter_mut().zip(&ranges[..block.len()]) {
            *sum = sum.wrapping_add(table[*range as usize & 15]);
        }
    }
}
