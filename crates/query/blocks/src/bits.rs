//! Reads and replaces the values of listed rows.

use arrow::buffer::BooleanBuffer;

use crate::simd::{mask_where, set_rows};

/// Replaces each of `values` for which `mask` is set by `other` of its row.
#[inline]
pub(crate) fn replace_where<T>(values: &mut [T], mask: &BooleanBuffer, other: impl Fn(usize) -> T) {
    for row in set_rows(mask) {
        values[row as usize] = other(row as usize);
    }
}

/// The values at `rows`.
#[inline]
pub(crate) fn gather<T: Copy, R: Copy + Into<u32>>(values: &[T], rows: &[R]) -> Vec<T> {
    rows.iter()
        .map(|row| values[(*row).into() as usize])
        .collect()
}

/// The bits at `rows`.
pub(crate) fn gather_bits(bits: &BooleanBuffer, rows: &[u32]) -> BooleanBuffer {
    let bytes = bits.values();
    let offset = bits.offset();
    mask_where(rows, |row| {
        let bit = offset + row as usize;
        bytes[bit / 8] >> (bit % 8) & 1 == 1
    })
}
