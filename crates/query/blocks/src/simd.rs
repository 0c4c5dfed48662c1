//! The innermost loops, each compiled for several instruction sets and chosen at run time.
//!
//! A loop gains only if it is inlined into its dispatch, which iterator adapters may not be. So
//! these are plain loops over 64 rows at a time.

use arrow::buffer::{BooleanBuffer, Buffer};
use fearless_simd::{Level, dispatch, i64x4, prelude::*, u8x16, u8x64, u16x8, u32x8};

/// `compute` of each value.
#[inline]
pub(crate) fn mapped<T: Copy, U: Copy + Default>(values: &[T], compute: impl Fn(T) -> U) -> Vec<U> {
    zipped(values, values, |value, _| compute(value))
}

/// `compute` of the two values of each row.
#[inline]
pub(crate) fn zipped<A: Copy, B: Copy, U: Copy + Default>(
    left: &[A],
    right: &[B],
    compute: impl Fn(A, B) -> U,
) -> Vec<U> {
    let mut results = Vec::with_capacity(left.len());
    let (lefts, left_rest) = left.as_chunks::<64>();
    let (rights, right_rest) = right[..left.len()].as_chunks::<64>();
    dispatch!(Level::new(), _ => for (left, right) in lefts.iter().zip(rights) {
        results.extend_from_slice(&zipped_group(left, right, &compute));
    });
    let rest = left_rest.iter().zip(right_rest);
    results.extend(rest.map(|(left, right)| compute(*left, *right)));
    results
}

#[inline(always)]
fn zipped_group<A: Copy, B: Copy, U: Copy + Default>(
    left: &[A; 64],
    right: &[B; 64],
    compute: impl Fn(A, B) -> U,
) -> [U; 64] {
    let mut results = [U::default(); 64];
    for row in 0..64 {
        results[row] = compute(left[row], right[row]);
    }
    results
}

/// Whether each value satisfies `holds`.
#[inline]
pub fn mask_where<T: Copy>(values: &[T], holds: impl Fn(T) -> bool) -> BooleanBuffer {
    mask_pairs(values, values, |value, _| holds(value))
}

/// Whether the two values of each row satisfy `holds`.
#[inline]
pub(crate) fn mask_pairs<A: Copy, B: Copy>(
    left: &[A],
    right: &[B],
    holds: impl Fn(A, B) -> bool,
) -> BooleanBuffer {
    let (lefts, left_rest) = left.as_chunks::<64>();
    let (rights, right_rest) = right[..left.len()].as_chunks::<64>();
    let mut words = Vec::with_capacity(lefts.len() + 1);
    // The compiler vectorizes the comparisons only if their results are bytes.
    let flag = |left, right| u8::from(holds(left, right));
    dispatch!(Level::new(), simd => for (left, right) in lefts.iter().zip(rights) {
        let flags = u8x64::from_slice(simd, &zipped_group(left, right, flag));
        words.push(!flags.simd_eq(0).to_bitmask());
    });
    let rest = left_rest.iter().zip(right_rest).rev();
    words.push(rest.fold(0, |word, (l, r)| word * 2 + u64::from(holds(*l, *r))));
    BooleanBuffer::new(Buffer::from_vec(words), 0, left.len())
}

/// For each of `values` but the last, `holds` of it and the next.
#[inline]
pub(crate) fn mask_neighbours<T: Copy>(
    values: &[T],
    holds: impl Fn(T, T) -> bool,
) -> BooleanBuffer {
    let later = values.get(1..).unwrap_or_default();
    mask_pairs(&values[..later.len()], later, holds)
}

/// Whether no value is below the one before it.
pub(crate) fn ascends(values: &[u32]) -> bool {
    // The first few rows show most disorder.
    values[..values.len().min(64)].is_sorted() && !mask_neighbours(values, |a, b| a > b).has_true()
}

/// The least and the greatest value, or zeros.
pub(crate) fn bounds_of(values: &[i64]) -> (i64, i64) {
    let first = values.first().copied().unwrap_or(0);
    dispatch!(Level::new(), _ => {
        let mut min = first;
        let mut max = first;
        for value in values {
            min = min.min(*value);
            max = max.max(*value);
        }
        (min, max)
    })
}

/// The positions of the set bits.
pub fn set_rows(mask: &BooleanBuffer) -> Vec<u32> {
    dispatch!(Level::new(), simd => listed(simd, mask))
}

#[inline(always)]
fn listed<S: Simd>(simd: S, mask: &BooleanBuffer) -> Vec<u32> {
    let lanes = S::u32s::LEN;
    let count = count_set(mask);
    // Each vector is written whole, and the next overwrites its surplus.
    let mut rows = vec![0_u32; count + lanes];
    let mut written = 0;
    let offsets = S::u32s::from_fn(simd, |lane| lane as u32);
    for (mut word, first) in mask.bit_chunks().iter_padded().zip((0_u32..).step_by(64)) {
        if count < mask.len() / 64 {
            while word != 0 {
                rows[written] = first + word.trailing_zeros();
                written += 1;
                word &= word - 1;
            }
            continue;
        }
        for lane in (0..64).step_by(lanes) {
            let bits = word >> lane & (u64::MAX >> (64 - lanes));
            let all = offsets + (first + lane as u32);
            let kept = all.compress(S::mask32s::from_bitmask(simd, bits));
            kept.store_slice(&mut rows[written..written + lanes]);
            written += bits.count_ones() as usize;
        }
    }
    rows.truncate(count);
    rows
}

/// The number of set bits. The baseline of x86-64 has no instruction for it.
pub(crate) fn count_rows(mask: &BooleanBuffer) -> usize {
    dispatch!(Level::new(), _ => count_set(mask))
}

#[inline(always)]
fn count_set(mask: &BooleanBuffer) -> usize {
    let words = mask.inner().as_slice();
    let words =
        arrow::util::bit_chunk_iterator::UnalignedBitChunk::new(words, mask.offset(), mask.len());
    let mut count = words.prefix().map_or(0, u64::count_ones) as usize;
    for word in words.chunks() {
        count += word.count_ones() as usize;
    }
    count + words.suffix().map_or(0, u64::count_ones) as usize
}

/// A value of which a vector has many.
pub(crate) trait Lane: Copy + Default {
    /// Those of `values` for which `mask` is set, which are `count`.
    fn filtered(values: &[Self], mask: &BooleanBuffer, count: usize) -> Vec<Self>;
}

/// Only AVX-512 compresses a whole vector. The others shuffle a `$short` one by a table.
macro_rules! lane {
    ($type:ty, $vector:ident, $short:ident) => {
        impl Lane for $type {
            fn filtered(values: &[Self], mask: &BooleanBuffer, count: usize) -> Vec<Self> {
                #[inline(always)]
                fn run<S: Simd>(simd: S, all: &[$type], mask: &BooleanBuffer, kept: &mut [$type]) {
                    if S::u8s::LEN == 64 {
                        compress::<S, S::$vector>(simd, all, mask, kept);
                    } else {
                        compress::<S, $short<S>>(simd, all, mask, kept);
                    }
                }
                let mut kept = vec![0; count + 64];
                dispatch!(Level::new(), simd => run(simd, values, mask, &mut kept));
                kept.truncate(count);
                kept
            }
        }
    };
}

lane!(u8, u8s, u8x16);
lane!(u16, u16s, u16x8);
lane!(u32, u32s, u32x8);
lane!(i64, i64s, i64x4);

/// `kept` has room for one more vector, because each is written whole.
#[inline(always)]
fn compress<S: Simd, V: SimdBase<S>>(
    simd: S,
    values: &[V::Element],
    mask: &BooleanBuffer,
    kept: &mut [V::Element],
) {
    let (groups, rest) = values.as_chunks::<64>();
    let words = mask.bit_chunks();
    let mut written = 0;
    for (group, word) in groups.iter().zip(words.iter()) {
        for lane in (0..64).step_by(V::LEN) {
            let bits = word >> lane & (u64::MAX >> (64 - V::LEN));
            let all = V::from_slice(simd, &group[lane..lane + V::LEN]);
            let own = all.compress(V::Mask::from_bitmask(simd, bits));
            own.store_slice(&mut kept[written..written + V::LEN]);
            written += bits.count_ones() as usize;
        }
    }
    for (row, value) in rest.iter().enumerate() {
        kept[written] = *value;
        written += (words.remainder_bits() >> row & 1) as usize;
    }
}

/// Those of `bits` for which `mask` is set, which are `count`; `None` if the processor has no
/// instruction for it.
pub(crate) fn filtered_bits(
    bits: &BooleanBuffer,
    mask: &BooleanBuffer,
    count: usize,
) -> Option<BooleanBuffer> {
    #[cfg(target_arch = "x86_64")]
    if let Some(avx2) = Level::new().as_avx2() {
        let words = Buffer::from_vec(extracted(avx2, bits, mask, count));
        return Some(BooleanBuffer::new(words, 0, count));
    }
    let _unused = (bits, mask, count);
    None
}

#[cfg(target_arch = "x86_64")]
fearless_simd::kernel!(
    fn extracted(avx2: Avx2, bits: &BooleanBuffer, mask: &BooleanBuffer, count: usize) -> Vec<u64> {
        let mut words = vec![0_u64; count / 64 + 1];
        let mut written = 0;
        let mut last = 0_u64;
        for (word, kept) in bits
            .bit_chunks()
            .iter_padded()
            .zip(mask.bit_chunks().iter_padded())
        {
            let own = u128::from(std::arch::x86_64::_pext_u64(word, kept)) << (written % 64);
            last |= own as u64;
            words[written / 64] = last;
            let next = written + kept.count_ones() as usize;
            last = if next / 64 > written / 64 {
                (own >> 64) as u64
            } else {
                last
            };
            written = next;
        }
        words[written / 64] = last;
        words
    }
);

/// The opposite of [`filtered_bits`]: `bits` at the set bits of `mask`, and zeros at the others.
pub(crate) fn deposited_bits(bits: &BooleanBuffer, mask: &BooleanBuffer) -> Option<BooleanBuffer> {
    #[cfg(target_arch = "x86_64")]
    if let Some(avx2) = Level::new().as_avx2() {
        let words = Buffer::from_vec(deposited(avx2, bits, mask));
        return Some(BooleanBuffer::new(words, 0, mask.len()));
    }
    let _unused = (bits, mask);
    None
}

#[cfg(target_arch = "x86_64")]
fearless_simd::kernel!(
    fn deposited(avx2: Avx2, bits: &BooleanBuffer, mask: &BooleanBuffer) -> Vec<u64> {
        let bits = Vec::from_iter(bits.bit_chunks().iter_padded().chain([0]));
        let mut words = Vec::with_capacity(mask.len() / 64 + 1);
        let mut read = 0;
        for places in mask.bit_chunks().iter_padded() {
            let two = u128::from(bits[read / 64 + 1]) << 64 | u128::from(bits[read / 64]);
            words.push(std::arch::x86_64::_pdep_u64(
                (two >> (read % 64)) as u64,
                places,
            ));
            read += places.count_ones() as usize;
        }
        words
    }
);

/// For each position and one more, the number of set bits before it.
pub(crate) fn running_counts(mask: &BooleanBuffer) -> Vec<u32> {
    let mut counts = Vec::with_capacity(mask.len() + 65);
    counts.push(0);
    let mut before = 0;
    dispatch!(Level::new(), _ => for word in mask.bit_chunks().iter_padded() {
        let mut own = [0; 64];
        for (eight, byte) in own.as_chunks_mut::<8>().0.iter_mut().zip(word.to_le_bytes()) {
            for (count, added) in eight.iter_mut().zip(&BYTE_COUNTS[usize::from(byte)]) {
                *count = before + added;
            }
            before += byte.count_ones();
        }
        counts.extend_from_slice(&own);
    });
    counts.truncate(mask.len() + 1);
    counts
}

/// For each byte, the number of its set bits up to each.
static BYTE_COUNTS: [[u32; 8]; 256] = {
    let mut table = [[0; 8]; 256];
    let mut entry = 0;
    while entry < 256 * 8 {
        table[entry / 8][entry % 8] = ((entry / 8) & ((2 << (entry % 8)) - 1)).count_ones();
        entry += 1;
    }
    table
};
