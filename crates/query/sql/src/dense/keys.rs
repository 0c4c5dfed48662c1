//! Numbers the distinct keys of each group, such as the orders of each person, in any row order.
//!
//! Keys are packed into 128 bits, from which their values can be restored.

use std::hash::{BuildHasher, RandomState};
use std::hint::black_box;
use std::sync::Arc;

use arrow::array::{Array, ArrayData, ArrayRef, AsArray, StringArray, UInt32Array, make_array};
use arrow::buffer::{BooleanBuffer, Buffer, NullBuffer, OffsetBuffer};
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

/// A slot of the hash table without a number.
const EMPTY: u32 = u32::MAX;

/// 2⁶⁴ divided by the golden ratio. The high bits of its multiples are evenly distributed.
const GOLDEN_RATIO: u64 = 0x9E37_79B9_7F4A_7C15;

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

    /// The column of `data_type` from which `keys` were packed. Strings must total less than 2 GiB.
    fn unpack(&self, keys: &[u128], data_type: &DataType) -> Result<ArrayRef> {
        let valid = BooleanBuffer::collect_bool(keys.len(), |row| keys[row] != NULL_KEY);
        let nulls = Some(NullBuffer::new(valid)).filter(|nulls| nulls.null_count() > 0);
        let number = |key: &u128| if *key == NULL_KEY { 0 } else { *key as i128 };
        let numbers = keys.iter().map(number);
        let values = match data_type {
            DataType::Utf8 => return self.unpack_strings(keys, nulls),
            DataType::Date32 => Buffer::from_vec(Vec::from_iter(numbers.map(|day| day as i32))),
            DataType::Decimal128(..) => Buffer::from_vec(Vec::from_iter(numbers)),
            _ => Buffer::from_vec(Vec::from_iter(numbers.map(|value| value as i64))),
        };
        let data = ArrayData::builder(data_type.clone())
            .len(keys.len())
            .add_buffer(values)
            .nulls(nulls);
        Ok(make_array(data.build()?))
    }

    fn unpack_strings(&self, keys: &[u128], nulls: Option<NullBuffer>) -> Result<ArrayRef> {
        let prefixes = self.prefixes_by_number();
        let mut data: Vec<u8> = Vec::with_capacity(self.unpacked_bytes(keys));
        let mut offsets = Vec::with_capacity(keys.len() + 1);
        offsets.push(0_i32);
        for key in keys {
            let mut length = (*key >> (8 * PACKED_BYTES_MAX)) as usize & PACKED_BYTES_MAX;
            if let Some(number) = prefix_number(*key) {
                data.extend_from_slice(prefixes[number]);
                length = SUFFIX_BYTES;
            }
            // As in packing, all 16 bytes are copied.
            let end = data.len() + length;
            data.extend_from_slice(&key.to_le_bytes());
            data.truncate(end);
            offsets.push(end as i32);
        }
        let offsets = OffsetBuffer::new(offsets.into());
        let strings = StringArray::try_new(offsets, Buffer::from_vec(data), nulls)?;
        Ok(Arc::new(strings))
    }

    /// The most bytes that the values of `keys` take.
    fn unpacked_bytes(&self, keys: &[u128]) -> usize {
        let mut bytes = size_of_val(keys);
        // Only strings have prefixes.
        if !self.prefixes.is_empty() {
            let prefixes = self.prefixes_by_number();
            let numbers = keys.iter().filter_map(|key| prefix_number(*key));
            bytes += numbers.map(|number| prefixes[number].len()).sum::<usize>();
        }
        bytes
    }

    fn prefixes_by_number(&self) -> Vec<&[u8]> {
        let mut prefixes: Vec<&[u8]> = vec![&[]; self.prefixes.len()];
        for (prefix, bits) in &self.prefixes {
            if let Some(number) = prefix_number(*bits) {
                prefixes[number] = prefix;
            }
        }
        prefixes
    }

    pub(super) fn bytes(&self) -> usize {
        self.prefixes.capacity() * MAP_ENTRY_BYTES + self.prefix_bytes
    }
}

/// The number of the prefix of a packed string, if it is long.
#[inline]
fn prefix_number(key: u128) -> Option<usize> {
    (key & LONG_KEY != 0).then_some(((key ^ LONG_KEY) >> (8 * SUFFIX_BYTES)) as usize)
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

/// Hashes a group and its key. The seeds are random, so no data can be made to collide.
#[derive(Debug, Clone, Copy)]
struct PairHasher {
    low_seed: u64,
    high_seed: u64,
}

impl Default for PairHasher {
    fn default() -> Self {
        let random = RandomState::new();
        Self {
            low_seed: random.hash_one(0_u8),
            high_seed: random.hash_one(1_u8),
        }
    }
}

impl PairHasher {
    /// The first slot to try in a table of 2 to the power of `bits` slots, where `bits` is not 0.
    #[inline]
    fn slot(self, group: u32, key: u128, bits: u32) -> usize {
        let low = key as u64 ^ self.low_seed;
        let high = (key >> 64) as u64 ^ self.high_seed;
        let product = u128::from(low) * u128::from(high);
        let folded = product as u64 ^ (product >> 64) as u64 ^ u64::from(group);
        (folded.wrapping_mul(GOLDEN_RATIO) >> (u64::BITS - bits)) as usize
    }
}

/// The pairs of a group and a key, numbered from 0 in the order of their first rows. NULL is a key.
#[derive(Debug, Default)]
pub(super) struct KeyNumbers {
    packer: KeyPacker,
    hasher: PairHasher,
    /// A hash table of the numbers, with linear probing. It is less than half full.
    slots: Vec<u32>,
    /// By number.
    keys: Vec<u128>,
    /// By number.
    groups: Vec<u32>,
}

impl KeyNumbers {
    /// The number of each row. The result is NULL where the key is, and has the number in its
    /// buffer there too.
    pub(super) fn number(&mut self, groups: &[usize], column: &dyn Array) -> Result<UInt32Array> {
        let packed = self.packer.pack(column)?;
        let mut count = self.count();
        let most = count + packed.len();
        self.grow_table(most);
        self.keys.resize(most, 0);
        self.groups.resize(most, 0);
        let hasher = self.hasher;
        let slots = self.slots.as_mut_slice();
        let known_keys = self.keys.as_mut_slice();
        let known_groups = self.groups.as_mut_slice();
        let bits = slots.len().trailing_zeros();
        let mut numbers = vec![0_u32; packed.len()];
        // The table has left the processor's cache since the last batch. In a loop without
        // branches, many of its slots are fetched at once.
        let mut fetched = 0;
        for ((first, group), key) in numbers.iter_mut().zip(groups).zip(&packed) {
            let slot = hasher.slot(*group as u32, *key, bits);
            fetched ^= slots[slot];
            *first = slot as u32;
        }
        black_box(fetched);
        // Whether a pair is new cannot be predicted. To avoid that branch, each pair is first
        // stored under the next number, and an empty slot refers to that number.
        for ((found, group), key) in numbers.iter_mut().zip(groups).zip(packed) {
            let group = *group as u32;
            known_keys[count] = key;
            known_groups[count] = group;
            let mut slot = *found as usize;
            let mut number = count.min(slots[slot] as usize);
            while known_keys[number] != key || known_groups[number] != group {
                slot = (slot + 1) & (slots.len() - 1);
                number = count.min(slots[slot] as usize);
            }
            slots[slot] = number as u32;
            count += usize::from(number == count);
            *found = number as u32;
        }
        self.keys.truncate(count);
        self.groups.truncate(count);
        Ok(UInt32Array::new(numbers.into(), column.nulls().cloned()))
    }

    /// Makes the table large enough for `count` numbers.
    fn grow_table(&mut self, count: usize) {
        let size = (2 * count + 2).next_power_of_two();
        if size <= self.slots.len() {
            return;
        }
        self.slots.clear();
        self.slots.resize(size, EMPTY);
        for (number, (group, key)) in self.groups.iter().zip(&self.keys).enumerate() {
            let mut slot = self.hasher.slot(*group, *key, size.trailing_zeros());
            while self.slots[slot] != EMPTY {
                slot = (slot + 1) & (size - 1);
            }
            self.slots[slot] = number as u32;
        }
    }

    /// How many numbers have been assigned.
    pub(super) fn count(&self) -> usize {
        self.keys.len()
    }

    /// The group that a number belongs to.
    pub(super) fn group(&self, number: u32) -> u32 {
        self.groups[number as usize]
    }

    /// All numbers, ordered by their group, which is below `group_count`.
    pub(super) fn by_group(&self, group_count: usize) -> Vec<u32> {
        let mut starts = vec![0_u32; group_count + 1];
        for group in &self.groups {
            starts[*group as usize + 1] += 1;
        }
        let mut total = 0;
        for start in &mut starts {
            total += *start;
            *start = total;
        }
        let mut numbers = vec![0_u32; self.groups.len()];
        for (number, group) in (0_u32..).zip(&self.groups) {
            let next = &mut starts[*group as usize];
            numbers[*next as usize] = number;
            *next += 1;
        }
        numbers
    }

    /// The keys of `numbers`, which came from columns of `data_type`. [`Self::value_bytes`] must be
    /// less than 2 GiB.
    pub(super) fn values(&self, numbers: &[u32], data_type: &DataType) -> Result<ArrayRef> {
        let keys = Vec::from_iter(numbers.iter().map(|number| self.keys[*number as usize]));
        self.packer.unpack(&keys, data_type)
    }

    /// The most bytes that the [`Self::values`] of all numbers take.
    pub(super) fn value_bytes(&self) -> usize {
        self.packer.unpacked_bytes(&self.keys)
    }

    pub(super) fn clear(&mut self) {
        // The next keys are probably as many. A table that was far too large starts again.
        if self.slots.len() > 16 * self.count() {
            self.slots.clear();
        }
        self.slots.fill(EMPTY);
        self.packer = KeyPacker::default();
        self.keys.clear();
        self.groups.clear();
    }

    pub(super) fn bytes(&self) -> usize {
        self.packer.bytes()
            + (self.slots.capacity() + self.groups.capacity()) * size_of::<u32>()
            + self.keys.capacity() * size_of::<u128>()
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use arrow::array::{Date32Array, Decimal128Array, Int64Array, TimestampMicrosecondArray};

    use super::*;

    #[test]
    fn pairs_keep_their_numbers_while_the_table_grows_and_restart_after_clearing() {
        let mut numbers = KeyNumbers::default();
        for sizes in [[0, 1, 30, 5_000], [2, 0, 0, 1], [900, 7, 900, 1]] {
            let mut expected: BTreeMap<(usize, Option<i64>), u32> = BTreeMap::new();
            for size in sizes {
                let groups = Vec::from_iter((0..size).map(|row: usize| row % 7));
                let key = |row: usize| (row % 11 != 3).then_some((row * row % 601) as i64 - 300);
                let column = Int64Array::from_iter((0..size).map(key));
                let found = numbers.number(&groups, &column).expect("integers");
                assert_eq!(found.nulls(), column.nulls());
                for (row, number) in found.values().iter().enumerate() {
                    let next = expected.len() as u32;
                    let wanted = *expected.entry((groups[row], key(row))).or_insert(next);
                    assert_eq!(*number, wanted, "row {row} of {size}");
                }
            }
            assert_eq!(numbers.count(), expected.len());
            numbers.clear();
        }
    }

    #[test]
    fn the_values_of_every_key_type_are_restored() {
        let long = "订单".repeat(40);
        let texts = [
            "",
            "\0",
            "123456789012345",
            "a中文订单号码1",
            long.as_str(),
            "web:E000000000123",
        ];
        let decimals = Decimal128Array::from(vec![Some(-1), None, Some(10_i128.pow(37))]);
        let times = TimestampMicrosecondArray::from(vec![Some(-5), None, Some(1 << 50)]);
        let columns: [ArrayRef; 5] = [
            Arc::new(StringArray::from_iter(
                texts.map(Some).into_iter().chain([None]),
            )),
            Arc::new(Int64Array::from(vec![Some(i64::MIN), None, Some(-1)])),
            Arc::new(Date32Array::from(vec![Some(-1), None, Some(20_000)])),
            Arc::new(decimals.with_precision_and_scale(38, 2).expect("a type")),
            Arc::new(times.with_timezone("Asia/Shanghai")),
        ];
        for column in columns {
            let mut numbers = KeyNumbers::default();
            let groups = vec![0; column.len()];
            let found = numbers.number(&groups, column.as_ref()).expect("keys");
            let values = numbers.values(found.values(), column.data_type());
            assert_eq!(values.expect("valid").to_data(), column.to_data());
            let texts = column.as_string_opt::<i32>();
            assert!(numbers.value_bytes() >= texts.map_or(0, |own| own.value_data().len()));
        }
    }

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
