//! Numbers the distinct keys of each group, such as the orders of each person, in any row order.
//!
//! Keys are packed into 128 bits. Most groups have few, so a group's first keys form a linked list,
//! and only its further keys are hashed.

use arrow::array::{Array, AsArray, StringArray, UInt32Array};
use arrow::datatypes::{DataType, Date32Type, Decimal128Type};
use datafusion::common::{HashMap, Result, internal_err};

/// The packed NULL. As a decimal it would have more than 38 digits.
pub(super) const NULL_KEY: u128 = 1 << 127;

/// Marks a string that is too long to pack whole: it has the number of its prefix, and its suffix.
const LONG_KEY: u128 = 1 << 126;

/// The suffix of such a string. Order numbers mostly differ only there, so they have few prefixes.
const SUFFIX_BYTES: usize = 12;

/// A string of up to this many bytes is packed together with its length.
const PACKED_BYTES_MAX: usize = 15;

/// The maximum length of a group's list.
const LISTED_MAX: usize = 8;

/// Ends a list.
const END: u32 = u32::MAX;

/// Approximate bytes of an entry of a hash map.
const MAP_ENTRY_BYTES: usize = 56;

/// Whether values of this type can be packed.
pub(crate) fn is_key_type(data_type: &DataType) -> bool {
    use DataType::{Date32, Decimal128, Int64, Timestamp, Utf8};
    matches!(
        data_type,
        Utf8 | Int64 | Date32 | Timestamp(..) | Decimal128(..)
    )
}

/// Packs the values of columns of one type, so that only equal values get equal results.
#[derive(Debug, Default)]
pub(super) struct KeyPacker {
    /// The bits that stand for each prefix of long strings.
    prefixes: HashMap<Box<[u8]>, u128>,
    prefix_bytes: usize,
}

impl KeyPacker {
    pub(super) fn pack(&mut self, column: &dyn Array) -> Result<Vec<u128>> {
        packed(column, |prefix| {
            if let Some(bits) = self.prefixes.get(prefix) {
                return *bits;
            }
            let bits = LONG_KEY | ((self.prefixes.len() as u128) << (8 * SUFFIX_BYTES));
            self.prefixes.insert(Box::from(prefix), bits);
            self.prefix_bytes += prefix.len();
            bits
        })
    }

    /// As [`Self::pack`], but a string with a new prefix gets a key that `pack` gives no string.
    pub(super) fn pack_known(&self, column: &dyn Array) -> Result<Vec<u128>> {
        packed(column, |prefix| {
            self.prefixes.get(prefix).copied().unwrap_or(NULL_KEY)
        })
    }

    pub(super) fn bytes(&self) -> usize {
        self.prefixes.capacity() * MAP_ENTRY_BYTES + self.prefix_bytes
    }
}

fn packed(column: &dyn Array, bits_of: impl FnMut(&[u8]) -> u128) -> Result<Vec<u128>> {
    let mut keys: Vec<u128> = match column.data_type() {
        DataType::Utf8 => packed_strings(column.as_string::<i32>(), bits_of),
        DataType::Date32 => {
            let days = column.as_primitive::<Date32Type>().values().iter();
            days.map(|day| u128::from(day.cast_unsigned())).collect()
        }
        DataType::Decimal128(..) => {
            let values = column.as_primitive::<Decimal128Type>().values().iter();
            values.map(|value| value.cast_unsigned()).collect()
        }
        DataType::Int64 | DataType::Timestamp(..) => {
            let data = column.to_data();
            let values = &data.buffer::<u64>(0)[..column.len()];
            values.iter().map(|value| u128::from(*value)).collect()
        }
        other => return internal_err!("values of type {other} cannot be keys"),
    };
    if let Some(nulls) = column.nulls().filter(|nulls| nulls.null_count() > 0) {
        for row in (!nulls.inner()).set_indices() {
            keys[row] = NULL_KEY;
        }
    }
    Ok(keys)
}

fn packed_strings(strings: &StringArray, mut bits_of: impl FnMut(&[u8]) -> u128) -> Vec<u128> {
    let data = strings.value_data();
    let offsets = strings.value_offsets();
    let mut last_prefix = &data[..0];
    let mut prefix_bits = NULL_KEY;
    let pack = |(start, end): (&i32, &i32)| {
        let rest = &data[*start as usize..];
        let length = (end - start) as usize;
        if length > PACKED_BYTES_MAX {
            let (prefix, suffix) = rest[..length].split_at(length - SUFFIX_BYTES);
            if prefix != last_prefix {
                last_prefix = prefix;
                prefix_bits = bits_of(prefix);
            }
            let mut bytes = [0_u8; 16];
            bytes[..SUFFIX_BYTES].copy_from_slice(suffix);
            return prefix_bits | u128::from_le_bytes(bytes);
        }
        // A load of a fixed size is much faster than a copy of `length` bytes.
        let bytes = rest.first_chunk::<16>().copied().unwrap_or_else(|| {
            let mut padded = [0_u8; 16];
            padded[..rest.len()].copy_from_slice(rest);
            padded
        });
        let mask = (1_u128 << (8 * length)) - 1;
        (u128::from_le_bytes(bytes) & mask) | ((length as u128) << (8 * PACKED_BYTES_MAX))
    };
    offsets.iter().zip(&offsets[1..]).map(pack).collect()
}

/// The pairs of a group and a key, numbered from 0 in the order of their first rows. NULL is a key.
#[derive(Debug, Default)]
pub(super) struct KeyNumbers {
    packer: KeyPacker,
    /// By group: the number of its last listed key.
    newest: Vec<u32>,
    /// By number.
    entries: Vec<Entry>,
    /// The numbers of the keys that came when their group's list was full.
    unlisted: HashMap<(u32, u128), u32>,
}

#[derive(Debug)]
struct Entry {
    key: u128,
    group: u32,
    /// The number before it in its group's list.
    previous: u32,
}

impl KeyNumbers {
    /// The number of each row. `groups` are below `group_count`. The result is NULL where the key
    /// is, and has the number in its buffer there too.
    pub(super) fn number(
        &mut self,
        groups: &[usize],
        group_count: usize,
        column: &dyn Array,
    ) -> Result<UInt32Array> {
        self.newest.resize(group_count, END);
        let keys = self.packer.pack(column)?;
        let rows = groups.iter().zip(keys);
        let numbers = Vec::from_iter(rows.map(|(group, key)| self.find_or_add(*group, key)));
        Ok(UInt32Array::new(numbers.into(), column.nulls().cloned()))
    }

    #[inline]
    fn find_or_add(&mut self, group: usize, key: u128) -> u32 {
        let previous = self.newest[group];
        let mut number = previous;
        let mut listed = 0;
        while let Some(entry) = self.entries.get(number as usize) {
            if entry.key == key {
                return number;
            }
            number = entry.previous;
            listed += 1;
        }
        let new = self.entries.len() as u32;
        if listed < LISTED_MAX {
            self.newest[group] = new;
        } else {
            let known = *self.unlisted.entry((group as u32, key)).or_insert(new);
            if known != new {
                return known;
            }
        }
        self.entries.push(Entry {
            key,
            group: group as u32,
            previous,
        });
        new
    }

    /// How many numbers have been assigned.
    pub(super) fn count(&self) -> usize {
        self.entries.len()
    }

    /// The group that a number belongs to.
    pub(super) fn group(&self, number: u32) -> u32 {
        self.entries[number as usize].group
    }

    /// All numbers, ordered by their group.
    pub(super) fn by_group(&self) -> Vec<u32> {
        let mut starts = vec![0_u32; self.newest.len() + 1];
        for entry in &self.entries {
            starts[entry.group as usize + 1] += 1;
        }
        let mut total = 0;
        for start in &mut starts {
            total += *start;
            *start = total;
        }
        let mut numbers = vec![0_u32; self.entries.len()];
        for (number, entry) in (0_u32..).zip(&self.entries) {
            let next = &mut starts[entry.group as usize];
            numbers[*next as usize] = number;
            *next += 1;
        }
        numbers
    }

    pub(super) fn clear(&mut self) {
        self.packer = KeyPacker::default();
        self.newest.clear();
        self.entries.clear();
        self.unlisted.clear();
    }

    pub(super) fn bytes(&self) -> usize {
        self.packer.bytes()
            + self.newest.capacity() * size_of::<u32>()
            + self.entries.capacity() * size_of::<Entry>()
            + self.unlisted.capacity() * MAP_ENTRY_BYTES
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_equal_strings_get_equal_keys() {
        let texts = [
            Some("web:E000000000123"),
            Some("web:E000000000124"),
            Some("web:T000000000123"),
            Some("store:E000000000123"),
            Some("web:E000000000123"),
            Some("000000000123"),
            Some("123456789012345"),
            Some("1234567890123456"),
            Some("\0"),
            Some(""),
            None,
        ];
        let column = StringArray::from(texts.to_vec());
        let mut packer = KeyPacker::default();
        let keys = packer.pack(&column).expect("strings");
        for (left, left_key) in texts.iter().zip(&keys) {
            for (right, right_key) in texts.iter().zip(&keys) {
                assert_eq!(left == right, left_key == right_key, "{left:?} {right:?}");
            }
        }
        let again = packer.pack_known(&column.slice(1, 9)).expect("strings");
        assert_eq!(again, &keys[1..10]);
        let unknown = StringArray::from(vec!["app:E000000000123", "web:E000000000125"]);
        let unknown = packer.pack_known(&unknown).expect("strings");
        assert!(unknown.iter().all(|key| !keys.contains(key)));
    }
}
