//! Adds the weights of packed codes to running sums, without decoding the values.

use super::weights::RawWeights;
use crate::{
    kernel::{self, WeightTable},
    section::Codes,
};

/// The size of the weight lookup table for numeric codes of 16 bits or more. It fits the L1 cache.
const SLOTS: usize = 4_096;

/// Marks a slot of the weight lookup table whose codes may have different weights.
const MIXED: i32 = i32::MIN;

/// Adds the weight of each code, minus that of code 0, to the sum with the same index. `sums` has
/// a whole chunk. In dense codes, people without a value have code 0 and therefore get nothing.
pub(super) fn add_codes(codes: &Codes<'_>, weights: &RawWeights<'_>, sums: &mut [i32]) {
    let zero = weights.of(codes.base());
    let weight = |code: u64| weights.of(codes.raw_of(code)).wrapping_sub(zero);
    let bytes = codes.bytes();
    match (codes.width(), few_ranges(codes, weights, zero)) {
        (0, _) => {}
        (1..=4, _) => {
            let table = std::array::from_fn(|code| weight(code as u64));
            kernel::add_planes(bytes, codes.plane_words(), &table, sums);
        }
        (8, _) => {
            let table: [i32; 256] = std::array::from_fn(|code| weight(code as u64));
            add_each::<1>(codes, sums, |code| table[code as usize]);
        }
        (16, Some((ends, table))) => kernel::add_ranges_16(bytes, &ends, &table, sums),
        (24, Some((ends, table))) => kernel::add_ranges_24(bytes, &ends, &table, sums),
        (16, _) => add_wide::<2>(codes, weights, sums),
        (24, _) => add_wide::<3>(codes, weights, sums),
        (32, _) => add_wide::<4>(codes, weights, sums),
        (48, _) => add_wide::<6>(codes, weights, sums),
        _ => add_wide::<8>(codes, weights, sums),
    }
}

/// The arguments of the `add_ranges` kernels: the last code of each range but the last, and the
/// ranges' weights minus `zero`. `None` unless there are at most 16 ranges of 16-bit or 24-bit
/// codes.
fn few_ranges(
    codes: &Codes<'_>,
    weights: &RawWeights<'_>,
    zero: i32,
) -> Option<(Vec<u32>, WeightTable)> {
    let (RawWeights::Ranges(ends, by_group), 16 | 24) = (weights, codes.width()) else {
        return None;
    };
    let first = ends.partition_point(|end| *end < codes.base());
    let last_codes = ends[first..].iter().map(|end| last_code(codes, *end));
    let last_codes = last_codes.take_while(|code| code >> codes.width() == 0);
    let last_codes: Vec<u32> = last_codes.map(|code| code as u32).collect();
    let weight = |range: usize| by_group.get(first + range).copied().unwrap_or(0);
    let table = std::array::from_fn(|range| weight(range).wrapping_sub(zero));
    (last_codes.len() < table.len()).then_some((last_codes, table))
}

/// The last code whose raw value is at most `end`, which is not below the base.
fn last_code(codes: &Codes<'_>, end: i64) -> u64 {
    end.abs_diff(codes.base()) / codes.step()
}

/// [`add_codes`] for codes of `N` bytes. A number's weight is looked up by the code's leading bits,
/// and found by binary search only near a range boundary.
fn add_wide<const N: usize>(codes: &Codes<'_>, weights: &RawWeights<'_>, sums: &mut [i32]) {
    let zero = weights.of(codes.base());
    let exact = |code: u64| weights.of(codes.raw_of(code)).wrapping_sub(zero);
    let RawWeights::Ranges(ends, by_group) = weights else {
        return add_each::<N>(codes, sums, exact);
    };
    let last_code = |end: &i64| last_code(codes, *end);
    let first = ends.partition_point(|end| *end < codes.base());
    let span = ends[first..].iter().map(last_code).max().unwrap_or(0);
    // The last slot stays free for the codes above all boundaries.
    let shift = (span / (SLOTS as u64 - 1))
        .checked_ilog2()
        .map_or(0, |log| log + 1);
    let mut table = [by_group.last().unwrap_or(&0).wrapping_sub(zero); SLOTS];
    for (end, weight) in ends.iter().zip(by_group.iter()).skip(first).rev() {
        let slot = (last_code(end) >> shift) as usize;
        let weight = weight.wrapping_sub(zero);
        table[..slot].fill(weight);
        table[slot] = if shift == 0 { weight } else { MIXED };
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
