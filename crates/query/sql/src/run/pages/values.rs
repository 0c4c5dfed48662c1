//! Decodes a few consecutive values of a page, and skips the others without materializing them.
//!
//! It handles the flat columns and the encodings that Tagma writes. For anything else, including
//! malformed bytes, a function returns `None`, and the caller uses Parquet's general reader.

use std::ops::Range;

use bytes::Bytes;
use parquet::basic::{Encoding, Type};
use parquet::column::page::Page;
use parquet::schema::types::ColumnDescriptor;

use super::delta::{DeltaValues, varint};

/// One value in its physical type.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) enum StoredValue {
    Null,
    /// An integer, an unscaled decimal, a bool as 0 or 1, or the bits of a float.
    Number(i128),
    Bytes(Vec<u8>),
    /// A position in the dictionary of the column chunk.
    Code(usize),
}

/// The values of `rows` in a data page.
pub(super) fn page_values(
    page: &Page,
    column: &ColumnDescriptor,
    rows: Range<usize>,
) -> Option<Vec<StoredValue>> {
    let Page::DataPage {
        buf,
        encoding,
        def_level_encoding,
        ..
    } = page
    else {
        return None;
    };
    match (column.max_def_level(), def_level_encoding) {
        (0, _) => return present_values(buf.clone(), *encoding, column, rows),
        (1, Encoding::RLE) => {}
        _ => return None,
    }
    let mut rest = &buf[..];
    let (start, levels) = hybrid_values(length_prefixed(&mut rest)?, 1, rows)?;
    let present = start..start + levels.iter().sum::<usize>();
    let content = buf.slice(buf.len() - rest.len()..);
    let mut values = present_values(content, *encoding, column, present)?.into_iter();
    let value = |level: usize| match level {
        0 => Some(StoredValue::Null),
        _ => values.next(),
    };
    levels.into_iter().map(value).collect()
}

/// Replaces the codes among `values` by their entries in a dictionary page.
pub(super) fn resolve_codes(
    page: &Page,
    column: &ColumnDescriptor,
    values: &mut [StoredValue],
) -> Option<()> {
    let Page::DictionaryPage { buf, .. } = page else {
        return None;
    };
    let mut coded = Vec::with_capacity(values.len());
    for (position, value) in values.iter().enumerate() {
        if let StoredValue::Code(code) = *value {
            coded.push((code, position));
        }
    }
    coded.sort_unstable();
    let mut entries = PlainValues::new(buf, column);
    for (code, position) in coded {
        values[position] = entries.get(code)?;
    }
    Some(())
}

/// `range` counts only the values that are not null.
fn present_values(
    bytes: Bytes,
    encoding: Encoding,
    column: &ColumnDescriptor,
    range: Range<usize>,
) -> Option<Vec<StoredValue>> {
    if range.is_empty() {
        return Some(Vec::new());
    }
    match (encoding, column.physical_type()) {
        (Encoding::PLAIN, _) => {
            let mut values = PlainValues::new(&bytes, column);
            range.map(|position| values.get(position)).collect()
        }
        (Encoding::RLE_DICTIONARY, _) => {
            let (width, runs) = bytes.split_first()?;
            let (_, codes) = hybrid_values(runs, usize::from(*width), range)?;
            Some(codes.into_iter().map(StoredValue::Code).collect())
        }
        (Encoding::DELTA_BINARY_PACKED, physical) => {
            // The sums of 32-bit deltas wrap at 32 bits.
            let number = |value: i64| match physical {
                Type::INT32 => StoredValue::Number((value as i32).into()),
                _ => StoredValue::Number(value.into()),
            };
            let values = DeltaValues::parse(bytes)?.values(range)?;
            Some(values.into_iter().map(number).collect())
        }
        // The first byte of every value, then the second, and so on.
        (Encoding::BYTE_STREAM_SPLIT, Type::INT64) if range.end <= bytes.len() / 8 => {
            let count = bytes.len() / 8;
            let value = |position: usize| {
                let own = std::array::from_fn(|byte| bytes[byte * count + position]);
                StoredValue::Number(i64::from_le_bytes(own).into())
            };
            Some(range.map(value).collect())
        }
        (Encoding::DELTA_BYTE_ARRAY, Type::BYTE_ARRAY) => prefixed_values(&bytes, range),
        _ => None,
    }
}

/// `DELTA_BYTE_ARRAY`: the length of each value's prefix, which it shares with the previous value,
/// then the length of each suffix, then the suffixes.
fn prefixed_values(bytes: &Bytes, range: Range<usize>) -> Option<Vec<StoredValue>> {
    let prefixes = DeltaValues::parse(bytes.clone())?;
    let suffixes = DeltaValues::parse(bytes.slice(prefixes.length..))?;
    let mut rest = &bytes[prefixes.length + suffixes.length..];
    let lengths = prefixes.values(0..range.end)?.into_iter();
    let lengths = lengths.zip(suffixes.values(0..range.end)?);
    let (mut value, mut values) = (Vec::<u8>::new(), Vec::with_capacity(range.len()));
    for (position, (prefix, suffix)) in lengths.enumerate() {
        value.truncate(usize::try_from(prefix).ok()?);
        value.extend_from_slice(rest.split_off(..usize::try_from(suffix).ok()?)?);
        if position >= range.start {
            values.push(StoredValue::Bytes(value.clone()));
        }
    }
    Some(values)
}

/// The `PLAIN` encoding.
struct PlainValues<'a> {
    column: &'a ColumnDescriptor,
    /// For byte arrays, those after the first `skipped`.
    bytes: &'a [u8],
    skipped: usize,
}

impl<'a> PlainValues<'a> {
    fn new(bytes: &'a [u8], column: &'a ColumnDescriptor) -> Self {
        Self {
            column,
            bytes,
            skipped: 0,
        }
    }

    /// Positions must not descend.
    fn get(&mut self, position: usize) -> Option<StoredValue> {
        let bytes = self.bytes;
        let from = |width: usize| bytes.get(position.checked_mul(width)?..);
        let number: i128 = match self.column.physical_type() {
            Type::BOOLEAN => ((*bytes.get(position / 8)? >> (position % 8)) & 1_u8).into(),
            Type::INT32 => i32::from_le_bytes(*from(4)?.first_chunk()?).into(),
            Type::INT64 | Type::DOUBLE => i64::from_le_bytes(*from(8)?.first_chunk()?).into(),
            // A decimal, big-endian.
            Type::FIXED_LEN_BYTE_ARRAY => {
                let width = usize::try_from(self.column.type_length()).ok()?;
                let (first, rest) = from(width)?.get(..width)?.split_first()?;
                let append = |number: i128, byte: &u8| (number << 8) | i128::from(*byte);
                rest.iter().fold(i128::from(first.cast_signed()), append)
            }
            Type::BYTE_ARRAY => {
                let mut rest = bytes;
                for _ in 0..position.checked_sub(self.skipped)? {
                    length_prefixed(&mut rest)?;
                }
                self.bytes = rest;
                self.skipped = position;
                return Some(StoredValue::Bytes(length_prefixed(&mut rest)?.to_vec()));
            }
            Type::INT96 | Type::FLOAT => return None,
        };
        Some(StoredValue::Number(number))
    }
}

/// Takes four bytes with a length, and then so many bytes, from the front of `bytes`.
pub(super) fn length_prefixed<'a>(bytes: &mut &'a [u8]) -> Option<&'a [u8]> {
    let length = u32::from_le_bytes(*bytes.split_off(..4)?.first_chunk()?);
    bytes.split_off(..length as usize)
}

/// The values at `range` in Parquet's hybrid of run lengths and bit packing. With a `width` of one
/// bit, it also returns the number of ones before them.
pub(super) fn hybrid_values(
    mut bytes: &[u8],
    width: usize,
    range: Range<usize>,
) -> Option<(usize, Vec<usize>)> {
    if width > 32 {
        return None;
    }
    let (mut position, mut ones, mut values) = (0, 0, Vec::with_capacity(range.len()));
    while position < range.end {
        let header = u32::try_from(varint(&mut bytes)?).ok()? as usize;
        // A packed run has groups of eight values, and any other repeats one value.
        let (count, length, step) = match header & 1 {
            1 => (header / 2 * 8, header / 2 * width, width),
            _ => (header / 2, width.div_ceil(8), 0),
        };
        let run = bytes.split_off(..length)?;
        let value = |index: usize| bits(run, index * step, width);
        let skipped = range.start.saturating_sub(position).min(count);
        if width == 1 && step == 0 {
            ones += skipped * value(0);
        } else if width == 1 {
            let whole = run[..skipped / 8].iter().map(|byte| byte.count_ones());
            ones += whole.sum::<u32>() as usize;
            ones += (skipped / 8 * 8..skipped).map(value).sum::<usize>();
        }
        values.extend((skipped..count.min(range.end - position)).map(value));
        position += count;
    }
    Some((ones, values))
}

/// Up to 32 bits from bit `offset` on, lowest first.
fn bits(bytes: &[u8], offset: usize, width: usize) -> usize {
    let bytes = &bytes[offset / 8..];
    let append = |word: u64, byte: &u8| (word << 8) | u64::from(*byte);
    let word = match bytes.first_chunk() {
        Some(word) => u64::from_le_bytes(*word),
        None => bytes.iter().rev().fold(0, append),
    };
    ((word >> (offset % 8)) & ((1_u64 << width) - 1)) as usize
}
