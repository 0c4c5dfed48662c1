//! `RowSet`: a set of `_seq` values, as bitmaps of 4,096 values each. A clone is O(1).
//!
//! The encoding lists the bitmaps that are not empty, ascending. Numbers are LEB128 varints.
//!
//! | field | meaning |
//! | --- | --- |
//! | number | `_seq >> 12` of the bitmap, minus that of the previous one |
//! | number n > 0 | n ranges follow, each as its distance from the previous end and its length |
//! | number 0 | a count of words follows, and then each word as u64 LE |

use std::{
    collections::BTreeMap,
    fmt,
    sync::{Arc, LazyLock},
};

use imbl::OrdMap;
use serde::{Deserialize, Deserializer, Serialize, Serializer, de};

use crate::{id::LogIndex, limits::ROW_BITS};

pub(super) const BITMAP_BITS: u32 = 12;
const BITMAP_ROWS: u64 = 1 << BITMAP_BITS;

/// The allocation that all full bitmaps share. They are common, because each full reload of a table
/// supersedes nearly all rows of the previous one.
static FULL_BITMAP: LazyLock<Arc<[u64]>> =
    LazyLock::new(|| vec![u64::MAX; BITMAP_ROWS as usize / 64].into());

/// A set of non-negative `_seq` values.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct RowSet {
    /// The non-empty bitmaps, by `_seq >> BITMAP_BITS`. The last word of a bitmap is never zero.
    pub(super) bitmaps: OrdMap<i64, Arc<[u64]>>,
}

/// Collects the values of a [`RowSet`] in any order.
#[derive(Debug, Default)]
pub struct RowSetBuilder(BTreeMap<i64, Vec<u64>>);

/// A valid encoding of a [`RowSet`], which takes less memory if the set is sparse.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct PackedRows(Arc<[u8]>);

impl RowSetBuilder {
    /// Adds a value.
    pub fn insert(&mut self, seq: i64) {
        let words = self.0.entry(seq >> BITMAP_BITS).or_default();
        set_bit(words, seq.cast_unsigned() % BITMAP_ROWS);
    }

    /// The set of the values.
    pub fn finish(self) -> RowSet {
        let bitmaps = self.0.into_iter();
        let bitmaps = bitmaps.map(|(key, words)| (key, bitmap(words)));
        RowSet {
            bitmaps: bitmaps.collect(),
        }
    }
}

impl RowSet {
    /// The set of these values.
    pub fn of(seqs: &[i64]) -> Self {
        let mut builder = RowSetBuilder::default();
        seqs.iter().for_each(|seq| builder.insert(*seq));
        builder.finish()
    }

    /// Whether it has no value.
    pub fn is_empty(&self) -> bool {
        self.bitmaps.is_empty()
    }

    /// Whether it has `seq`.
    pub fn contains(&self, seq: i64) -> bool {
        let words = self.bitmaps.get(&(seq >> BITMAP_BITS));
        words.is_some_and(|words| has_bit(words, seq))
    }

    /// For each of `seqs`, whether the set has it.
    pub fn contains_each(&self, seqs: &[i64]) -> Vec<bool> {
        let Some((last, _)) = self.bitmaps.get_max() else {
            return vec![false; seqs.len()];
        };
        let (mut key, mut words) = (-1, &[][..]);
        let contains = |seq: &i64| {
            // Skip values beyond the set: after a full reload of a table, all current rows are
            // newer.
            if seq >> BITMAP_BITS > *last {
                return false;
            }
            if seq >> BITMAP_BITS != key {
                key = seq >> BITMAP_BITS;
                words = self.bitmaps.get(&key).map_or(&[][..], |words| &words[..]);
            }
            has_bit(words, *seq)
        };
        seqs.iter().map(contains).collect()
    }

    /// The values, ascending.
    pub fn iter(&self) -> impl Iterator<Item = i64> + '_ {
        self.bitmaps
            .iter()
            .flat_map(|(key, words)| values(*key, words))
    }

    /// Whether it has a value from `first` to `last`, both included.
    pub fn overlaps(&self, first: i64, last: i64) -> bool {
        let later = self.bitmaps.range(first >> BITMAP_BITS..);
        let mut later = later.flat_map(|(key, words)| values(*key, words));
        later
            .find(|value| *value >= first)
            .is_some_and(|value| value <= last)
    }

    /// A subset that includes the set's values from `first` to `last`, and maybe some nearby ones.
    /// Requires `first <= last`.
    #[must_use]
    pub fn around(&self, first: i64, last: i64) -> Self {
        let keys = (first >> BITMAP_BITS)..=(last >> BITMAP_BITS);
        let bitmaps = self.bitmaps.range(keys);
        let bitmaps = bitmaps.map(|(key, words)| (*key, Arc::clone(words)));
        Self {
            bitmaps: bitmaps.collect(),
        }
    }

    /// Whether [`Self::around`] would return the same for both sets.
    pub fn equals_around(&self, other: &Self, first: i64, last: i64) -> bool {
        let keys = (first >> BITMAP_BITS)..=(last >> BITMAP_BITS);
        let own = self.bitmaps.range(keys.clone());
        own.eq(other.bitmaps.range(keys))
    }

    /// The approximate memory of its bitmaps, including those that it shares with other sets.
    pub fn memory_bytes(&self) -> usize {
        let words = self.bitmaps.values().map(|words| words.len());
        // Each bitmap needs five more words: a key, a pointer with a length, and two reference
        // counts.
        words.map(|words| (words + 5) * size_of::<u64>()).sum()
    }

    /// The lowest and the highest value.
    pub(super) fn bounds(&self) -> Option<(i64, i64)> {
        let (low, low_words) = self.bitmaps.get_min()?;
        let (high, high_words) = self.bitmaps.get_max()?;
        let first = ranges(low_words).first()?.0.cast_signed();
        let end = ranges(high_words).last()?.1.cast_signed();
        Some((
            (low << BITMAP_BITS) + first,
            (high << BITMAP_BITS) + end - 1,
        ))
    }

    /// Adds the values of `other`.
    pub fn add(&mut self, other: &Self) {
        self.combine(other, |own, other| own | other);
    }

    /// Replaces the set with its symmetric difference with `other`.
    pub(super) fn toggle(&mut self, other: &Self) {
        self.combine(other, |own, other| own ^ other);
    }

    /// The values that `other` lacks. The cost depends only on the size of `self`.
    pub(super) fn without(&self, other: &Self) -> Self {
        let mut rest = self.clone();
        for key in self.bitmaps.keys() {
            if let Some(words) = other.bitmaps.get(key) {
                rest.combine_bitmap(*key, words, |own, other| own & !other);
            }
        }
        rest
    }

    /// Turns the values below 2^23, which are row numbers within the entry at `index`, into `_seq`.
    pub(super) fn in_entry(&self, index: LogIndex) -> Self {
        let per_entry = 1_i64 << (ROW_BITS - BITMAP_BITS);
        let mut placed = self.clone();
        for (key, words) in self.bitmaps.iter().take_while(|(key, _)| **key < per_entry) {
            placed.bitmaps.remove(key);
            let key = index.0.cast_signed() * per_entry + key;
            placed.bitmaps.insert(key, Arc::clone(words));
        }
        placed
    }

    fn combine(&mut self, other: &Self, operation: fn(u64, u64) -> u64) {
        for (key, words) in &other.bitmaps {
            self.combine_bitmap(*key, words, operation);
        }
    }

    fn combine_bitmap(&mut self, key: i64, other: &[u64], operation: fn(u64, u64) -> u64) {
        let mut words = self
            .bitmaps
            .get(&key)
            .map_or(Vec::new(), |own| own.to_vec());
        words.resize(words.len().max(other.len()), 0);
        for (own, other) in words.iter_mut().zip(other) {
            *own = operation(*own, *other);
        }
        while words.pop_if(|word| *word == 0).is_some() {}
        if words.is_empty() {
            self.bitmaps.remove(&key);
        } else {
            self.bitmaps.insert(key, bitmap(words));
        }
    }

    pub(super) fn pack(&self) -> PackedRows {
        let (mut bytes, mut previous) = (Vec::new(), 0);
        for (key, words) in &self.bitmaps {
            push_number(&mut bytes, (key - previous).cast_unsigned());
            previous = *key;
            let starts = words.iter().map(|word| (word & !(word << 1)).count_ones());
            if starts.sum::<u32>() as usize > 4 * words.len() {
                push_number(&mut bytes, 0);
                push_number(&mut bytes, words.len() as u64);
                bytes.extend(words.iter().flat_map(|word| word.to_le_bytes()));
                continue;
            }
            let (ranges, mut last_end) = (ranges(words), 0);
            push_number(&mut bytes, ranges.len() as u64);
            for (start, end) in ranges {
                push_number(&mut bytes, start - last_end);
                push_number(&mut bytes, end - start);
                last_end = end;
            }
        }
        PackedRows(bytes.into())
    }

    fn decode(mut bytes: &[u8]) -> Option<Self> {
        let (mut set, mut key) = (Self::default(), 0_i64);
        while !bytes.is_empty() {
            key = key.checked_add_unsigned(take_number(&mut bytes)?)?;
            let words = take_bitmap(&mut bytes)?;
            let is_valid = key <= i64::MAX >> BITMAP_BITS && *words.last()? != 0;
            if !is_valid || set.bitmaps.insert(key, bitmap(words)).is_some() {
                return None;
            }
        }
        Some(set)
    }
}

impl PackedRows {
    pub(super) fn unpack(&self) -> RowSet {
        RowSet::decode(&self.0).expect("it was encoded here or validated")
    }
}

fn bitmap(words: Vec<u64>) -> Arc<[u64]> {
    let full: &Arc<[u64]> = &FULL_BITMAP;
    if words[..] == full[..] {
        Arc::clone(full)
    } else {
        words.into()
    }
}

/// The values in one bitmap, ascending.
fn values(key: i64, words: &[u64]) -> impl Iterator<Item = i64> + use<> {
    let bits = ranges(words)
        .into_iter()
        .flat_map(|(start, end)| start..end);
    bits.map(move |bit| (key << BITMAP_BITS) + bit.cast_signed())
}

fn set_bit(words: &mut Vec<u64>, bit: u64) {
    let word = (bit / 64) as usize;
    words.resize(words.len().max(word + 1), 0);
    words[word] |= 1 << (bit % 64);
}

pub(super) fn has_bit(words: &[u64], seq: i64) -> bool {
    let bit = seq.cast_unsigned() % BITMAP_ROWS;
    let word = words.get((bit / 64) as usize);
    word.is_some_and(|word| (word >> (bit % 64)) & 1 == 1)
}

/// The half-open ranges of set bits, ascending.
fn ranges(words: &[u64]) -> Vec<(u64, u64)> {
    let mut ranges: Vec<(u64, u64)> = Vec::new();
    for (base, word) in (0_u64..).step_by(64).zip(words) {
        let mut rest = *word;
        while rest != 0 {
            let first = rest.trailing_zeros();
            let last = first + (rest >> first).trailing_ones();
            let (start, end) = (base + u64::from(first), base + u64::from(last));
            match ranges.last_mut() {
                Some((_, open)) if *open == start => *open = end,
                _ => ranges.push((start, end)),
            }
            rest &= u64::MAX.checked_shl(last).unwrap_or(0);
        }
    }
    ranges
}

fn push_number(bytes: &mut Vec<u8>, mut number: u64) {
    while number >= 0x80 {
        bytes.push(number as u8 | 0x80);
        number >>= 7;
    }
    bytes.push(number as u8);
}

fn take_number(bytes: &mut &[u8]) -> Option<u64> {
    let mut number = 0;
    for shift in (0..63).step_by(7) {
        let (byte, rest) = bytes.split_first()?;
        *bytes = rest;
        number |= u64::from(byte & 0x7f) << shift;
        if *byte < 0x80 {
            return Some(number);
        }
    }
    None
}

fn take_bitmap(bytes: &mut &[u8]) -> Option<Vec<u64>> {
    let small = |bytes: &mut &[u8]| take_number(bytes).filter(|number| *number <= BITMAP_ROWS);
    let (mut words, mut end) = (Vec::new(), 0);
    let ranges = small(bytes)?;
    if ranges == 0 {
        for _ in 0..small(bytes).filter(|count| *count <= BITMAP_ROWS / 64)? {
            let (word, rest) = bytes.split_first_chunk::<8>()?;
            words.push(u64::from_le_bytes(*word));
            *bytes = rest;
        }
    }
    for _ in 0..ranges {
        let start = end + small(bytes)?;
        end = Some(start + small(bytes)?).filter(|end| *end <= BITMAP_ROWS)?;
        if end - start == BITMAP_ROWS {
            words = FULL_BITMAP.to_vec();
        } else {
            (start..end).for_each(|bit| set_bit(&mut words, bit));
        }
    }
    Some(words)
}

/// Reads a set and its encoding.
struct EncodedSet;

impl de::Visitor<'_> for EncodedSet {
    type Value = (RowSet, PackedRows);

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("an encoded set of rows")
    }

    fn visit_bytes<E: de::Error>(self, bytes: &[u8]) -> Result<Self::Value, E> {
        let set = RowSet::decode(bytes).ok_or_else(|| E::custom("a set of rows is corrupt"))?;
        Ok((set, PackedRows(bytes.into())))
    }
}

impl Serialize for PackedRows {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.serialize_bytes(&self.0)
    }
}

impl<'de> Deserialize<'de> for PackedRows {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        Ok(deserializer.deserialize_bytes(EncodedSet)?.1)
    }
}

impl Serialize for RowSet {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        self.pack().serialize(serializer)
    }
}

impl<'de> Deserialize<'de> for RowSet {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        Ok(deserializer.deserialize_bytes(EncodedSet)?.0)
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use proptest::prelude::*;

    use super::*;

    /// Ranges with a stride, so that both encodings and the borders of bitmaps occur.
    fn values() -> impl Strategy<Value = BTreeSet<i64>> {
        let ranges = prop::collection::vec((0..12_000_i64, 1..600_i64, 1..4_usize), 0..5);
        ranges.prop_map(|ranges| {
            let ranges = ranges.into_iter();
            let values =
                |(start, length, step): (i64, i64, usize)| (start..start + length).step_by(step);
            ranges.flat_map(values).collect()
        })
    }

    fn set<'a>(values: impl IntoIterator<Item = &'a i64>) -> RowSet {
        RowSet::of(&Vec::from_iter(values.into_iter().copied()))
    }

    proptest! {
        #![proptest_config(ProptestConfig::with_cases(64))]
        #[test]
        fn operations_agree_with_an_ordered_set(a in values(), b in values()) {
            let probes = Vec::from_iter(0..13_000);
            let expected = Vec::from_iter(probes.iter().map(|seq| a.contains(seq)));
            prop_assert_eq!(set(&a).contains_each(&probes), expected);
            prop_assert_eq!(set(&a).bounds(), a.first().copied().zip(a.last().copied()));
            prop_assert_eq!(set(&a).pack().unpack(), set(&a));
            prop_assert_eq!(set(&a).without(&set(&b)), set(a.difference(&b)));
            let (mut union, mut toggled) = (set(&a), set(&a));
            union.add(&set(&b));
            toggled.toggle(&set(&b));
            prop_assert_eq!(union, set(a.union(&b)));
            prop_assert_eq!(toggled, set(a.symmetric_difference(&b)));
        }
    }

    #[test]
    fn full_bitmaps_share_their_memory_and_change_independently() {
        let all = Vec::from_iter(0..8_192);
        let mut added = RowSet::of(&all[..100]);
        added.add(&RowSet::of(&all[100..]));
        for mut rows in [RowSet::of(&all), added.pack().unpack(), added] {
            assert!(Arc::ptr_eq(&rows.bitmaps[&0_i64], &rows.bitmaps[&1_i64]));
            rows.toggle(&RowSet::of(&[0]));
            assert_eq!(Vec::from_iter(rows.iter()), all[1..]);
        }
    }

    #[test]
    fn the_encoding_is_stable_and_corrupt_bytes_are_rejected() {
        let alternating = (0..32).map(|bit| 8_192 + 2 * bit);
        let rows = RowSet::of(&Vec::from_iter([3, 4, 200].into_iter().chain(alternating)));
        let bytes = [&[0, 2, 3, 2, 195, 1, 1, 2, 0, 1][..], &[0x55; 8][..]].concat();
        assert_eq!(&*rows.pack().0, bytes);
        for corrupt in [&bytes[..5], &[0, 1, 0, 0], &[0, 1, 255, 31, 2], &[0, 0, 0]] {
            assert_eq!(RowSet::decode(corrupt), None, "{corrupt:?}");
        }
    }
}
