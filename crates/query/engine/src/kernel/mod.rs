//! The innermost loops: over 1,024 words of a chunk's bitmap, and over its codes.
//!
//! Contains every `unsafe` block of the engine. Each kernel has a portable form, which is always
//! built and tested. On x86-64, AVX2 and AVX-512 forms are chosen at run time, because builds
//! target the baseline CPU, on which counting bits alone is three times slower. Must not know
//! sections, values or errors.

#[cfg(target_arch = "x86_64")]
#[allow(unsafe_code, reason = "vector loads")]
mod avx2;
#[cfg(target_arch = "x86_64")]
#[allow(unsafe_code, reason = "vector loads")]
mod avx512;
mod bits;
mod dispatch;
mod planes;
mod portable;
mod sums;
#[cfg(target_arch = "x86_64")]
#[allow(unsafe_code, reason = "vector loads and stores")]
mod sums_avx2;
#[cfg(test)]
mod tests;

pub(crate) use dispatch::{
    BITMAP_BYTES, ByteTable, LISTED_WORDS, PACKED_BITS_MAX, PlaneCounts, PlaneTable, PositionList,
    WeightTable, Words, add_by_rank, add_planes, add_ranges_16, add_ranges_24, add_where,
    and_bytes, and_not_array, and_not_bytes, and_not_words, and_words, count_planes, count_words,
    deposit, extract, list_ones, members_1, members_2, members_4, members_8, or_array, or_bytes,
    or_words, positions_where, prefetch, range, range_packed, vectorized,
};
pub(crate) use portable::pack as pack_flags;
