//! Conversions between conditions, masks and lists of rows.

use arrow::buffer::{BooleanBuffer, Buffer};

/// Multiplying eight bytes of 0 or 1 by this gathers them in the bits of the highest byte.
const GATHER: u64 = 0x0102_0408_1020_4080;

/// Whether each value satisfies `holds`.
#[inline]
pub fn mask_where<T: Copy>(values: &[T], holds: impl Fn(T) -> bool) -> BooleanBuffer {
    let (groups, rest) = values.as_chunks::<64>();
    let mut words = Vec::with_capacity(groups.len() + 1);
    // The compiler vectorizes the comparisons only if their results are bytes.
    words.extend(groups.iter().map(|group| {
        let mut flags = [0_u8; 64];
        for (flag, value) in flags.iter_mut().zip(group) {
            *flag = u8::from(holds(*value));
        }
        word_of(&flags)
    }));
    let last = rest.iter().rev();
    words.push(last.fold(0, |word, value| word * 2 + u64::from(holds(*value))));
    BooleanBuffer::new(Buffer::from_vec(words), 0, values.len())
}

#[inline]
fn word_of(flags: &[u8; 64]) -> u64 {
    let mut word = 0;
    for (position, eight) in flags.as_chunks::<8>().0.iter().enumerate() {
        word |= (u64::from_le_bytes(*eight).wrapping_mul(GATHER) >> 56) << (8 * position);
    }
    word
}

/// The positions of the set bits.
pub fn set_rows(mask: &BooleanBuffer) -> Vec<u32> {
    let count = mask.count_set_bits();
    if count < mask.len() / 16 {
        let mut rows = Vec::with_capacity(count);
        rows.extend(mask.set_indices_u32());
        return rows;
    }
    // Each byte writes eight rows without a branch, and the next overwrites the surplus.
    let mut rows = vec![0_u32; count + 8];
    let mut written = 0;
    let mut first = 0;
    for word in mask.bit_chunks().iter_padded() {
        for byte in word.to_le_bytes() {
            let (positions, count) = &SET_BITS[usize::from(byte)];
            rows[written..written + 8].copy_from_slice(&positions.map(|bit| first + bit));
            written += count;
            first += 8;
        }
    }
    rows.truncate(count);
    rows
}

/// For each byte, the positions of its set bits and their number.
static SET_BITS: [([u32; 8], usize); 256] = {
    let mut table = [([0; 8], 0); 256];
    let mut byte = 0;
    while byte < 256 {
        let mut rest = byte;
        while rest != 0 {
            let count = table[byte].1;
            table[byte].0[count] = rest.trailing_zeros();
            table[byte].1 += 1;
            rest &= rest - 1;
        }
        byte += 1;
    }
    table
};

/// Replaces each of `values` for which `mask` is set by `other` of its row.
#[inline]
pub(crate) fn replace_where<T>(values: &mut [T], mask: &BooleanBuffer, other: impl Fn(usize) -> T) {
    for row in set_rows(mask) {
        values[row as usize] = other(row as usize);
    }
}

/// The values at `rows`.
#[inline]
pub(crate) fn gather<T: Copy>(values: &[T], rows: &[u32]) -> Vec<T> {
    rows.iter().map(|row| values[*row as usize]).collect()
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
