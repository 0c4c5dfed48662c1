//! Numbers the occurrences of a business event among the rows of one range of people.
//!
//! The lines of an order are usually adjacent, so only the first of such a run is looked up. Each
//! person has a list of keys with a Bloom filter of 32 bits, which shows most keys to be new
//! without reading the list. The lists last for the whole range, because the lines of an order can
//! be in several sections.

use std::hash::BuildHasher;
use std::hint::black_box;
use std::ops::Range;

use datafusion::common::HashMap;
use tagma_core::segment::OccurrenceKey;

use super::batch::RowBatch;
use super::cells::{Cell, Cells, InlineKey};
use super::error::Error;
use super::key_runs::{BLOCK_ROWS, KeyReader, Run};

/// The keys of a person move to a hash map when a search passes more of them.
const LISTED_MAX: usize = 24;

/// The position that ends every list.
const END: u32 = 0;

/// Replaces the list of a person whose keys are in the map.
const IN_MAP: u32 = u32::MAX;

/// Occurrences whose memory is kept for the next range.
const KEPT_OCCURRENCES: usize = 1 << 18;

/// Clearing one person's head costs about as much as clearing so many adjacent ones.
const HEAD_COST: usize = 8;

/// Approximate bytes of an entry of the map.
const ENTRY_BYTES: usize = 40;

/// The occurrences seen so far. They are numbered from 0, in the order of their first rows.
#[derive(Debug, Default)]
pub(super) struct Occurrences {
    /// By place of the person.
    heads: Vec<ListHead>,
    /// By number. An occurrence's position in a list is its number plus one.
    listed: Vec<ListedOccurrence>,
    /// The encoded keys that are not inline, and where each of them is.
    long_bytes: Vec<u8>,
    long_keys: Vec<Range<usize>>,
    /// For people with many occurrences, a list for each key without its position in `long_keys`.
    map: HashMap<(u32, InlineKey), u32>,
    count: u32,
    /// The key that is being looked up, if it is not inline.
    encoded: Vec<u8>,
}

/// The start of a person's list. A new key needs no other read from memory.
#[derive(Debug, Clone, Copy, Default)]
struct ListHead {
    /// The Bloom filter of the keys. It has all bits if they are in the map.
    filter: u32,
    /// The position of the newest occurrence.
    newest: u32,
}

#[derive(Debug, Clone, Copy, Default)]
struct ListedOccurrence {
    /// A long key has its hash in the low word, and adds its position in `long_keys` to the other.
    key: InlineKey,
    /// The position of the next entry of the list.
    previous: u32,
    source: u16,
    /// That of the person. A range is at most a chunk.
    place: u16,
}

impl Occurrences {
    /// The number of each of `rows`. `places` has the person of each of them, by row of the batch.
    pub(super) fn number(
        &mut self,
        key: &OccurrenceKey,
        batch: &RowBatch,
        rows: &[u32],
        places: &[u32],
    ) -> Result<Vec<u32>, Error> {
        let mut numbers = vec![u32::MAX; rows.len()];
        self.each_run(key, batch, rows, places, |at, number| numbers[at] = number)?;
        let mut of_run = 0;
        for number in &mut numbers {
            of_run = if *number == u32::MAX { of_run } else { *number };
            *number = of_run;
        }
        Ok(numbers)
    }

    /// Keeps only the first row of each new occurrence.
    pub(super) fn retain_new(
        &mut self,
        key: &OccurrenceKey,
        batch: &RowBatch,
        rows: &mut Vec<u32>,
        places: &[u32],
    ) -> Result<(), Error> {
        let first = self.count;
        let mut kept: Vec<u32> = Vec::with_capacity(rows.len());
        let all = rows.as_slice();
        self.each_run(key, batch, all, places, |at, number| {
            if number == first + kept.len() as u32 {
                kept.push(all[at]);
            }
        })?;
        *rows = kept;
        Ok(())
    }

    /// As [`Self::number`]. Without a key, every row is a new occurrence.
    pub(super) fn number_lines(
        &mut self,
        key: Option<&OccurrenceKey>,
        batch: &RowBatch,
        rows: &[u32],
        places: &[u32],
    ) -> Result<Vec<u32>, Error> {
        if let Some(key) = key {
            return self.number(key, batch, rows, places);
        }
        let first = self.count;
        self.count += rows.len() as u32;
        Ok((first..self.count).collect())
    }

    /// Treats each value of a person as an occurrence, and returns whether this one is new. NULL is
    /// not a value.
    pub(super) fn insert(&mut self, place: u32, value: Cell<'_>) -> bool {
        let mut key = InlineKey::of(value);
        if !key.is_value() {
            self.encoded.clear();
            if !encode_cell(value, &mut self.encoded) {
                return false;
            }
            key = self.long_key();
        }
        self.prepare(place);
        let next = self.count;
        self.find_or_add(place, 0, key) == next
    }

    /// Drops all occurrences. The lists keep their memory for the next range, unless they are long.
    pub(super) fn clear(&mut self) {
        if self.listed.len() * HEAD_COST < self.heads.len() {
            for occurrence in &self.listed {
                self.heads[usize::from(occurrence.place)] = ListHead::default();
            }
        } else {
            self.heads.fill(ListHead::default());
        }
        self.listed.clear();
        self.listed.shrink_to(KEPT_OCCURRENCES);
        *self = Self {
            heads: std::mem::take(&mut self.heads),
            listed: std::mem::take(&mut self.listed),
            ..Self::default()
        };
    }

    pub(super) fn bytes(&self) -> usize {
        self.heads.capacity() * size_of::<ListHead>()
            + self.listed.capacity() * size_of::<ListedOccurrence>()
            + self.long_bytes.capacity()
            + self.long_keys.capacity() * size_of::<Range<usize>>()
            + self.map.capacity() * ENTRY_BYTES
    }

    /// Calls `found` with the position in `rows` and the number of each row, except for some that
    /// have the number of the row before them.
    fn each_run(
        &mut self,
        key: &OccurrenceKey,
        batch: &RowBatch,
        rows: &[u32],
        places: &[u32],
        mut found: impl FnMut(usize, u32),
    ) -> Result<(), Error> {
        let columns = key.columns.iter().map(|place| {
            let column = batch.columns.get(*place);
            Cells::of(column.ok_or(Error::Shape("a column was not read"))?)
        });
        let columns = columns.collect::<Result<Vec<_>, _>>()?;
        let source = u16::try_from(key.source);
        let source = source.map_err(|_| Error::Shape("an event has too many sources"))?;
        if let Some(last) = rows.last() {
            self.prepare(places[*last as usize]);
        }
        let keys = KeyReader::new(&columns, rows.len());
        let mut space = [Run::default(); BLOCK_ROWS];
        for (block, rows) in rows.chunks(BLOCK_ROWS).enumerate() {
            let count = keys.find_runs(rows, places, &mut space);
            // In a loop without branches, the processor waits for many of the heads at once.
            let heads = space[..count]
                .iter()
                .map(|run| self.heads[run.place as usize]);
            black_box(heads.fold(0, |all, head| all ^ head.filter));
            for run in &space[..count] {
                let at = run.at as usize;
                let number = if run.key.is_value() {
                    self.find_or_add(run.place, source, run.key)
                } else {
                    self.number_of_other(&columns, rows[at] as usize, run.place, source)?
                };
                found(block * BLOCK_ROWS + at, number);
            }
        }
        Ok(())
    }

    /// The number of a row whose key is long or has a NULL.
    fn number_of_other(
        &mut self,
        columns: &[Cells<'_>],
        row: usize,
        place: u32,
        source: u16,
    ) -> Result<u32, Error> {
        self.encoded.clear();
        for column in columns {
            if !encode_cell(column.cell(row).map_err(Error::Row)?, &mut self.encoded) {
                return Ok(self.add(ListedOccurrence::default()));
            }
        }
        let key = self.long_key();
        Ok(self.find_or_add(place, source, key))
    }

    /// The key that stands for `encoded`.
    fn long_key(&self) -> InlineKey {
        InlineKey {
            low: self.map.hasher().hash_one(self.encoded.as_slice()),
            ..InlineKey::LONG
        }
    }

    /// Makes heads for the people up to `place`, and empty entries for rows that had no key.
    #[inline]
    fn prepare(&mut self, place: u32) {
        if self.heads.len() <= place as usize {
            let people = (place as usize + 1).next_power_of_two();
            self.heads.resize(people, ListHead::default());
        }
        if self.listed.len() < self.count as usize {
            self.listed
                .resize(self.count as usize, ListedOccurrence::default());
        }
    }

    /// The number of a person's key, after [`Self::prepare`]. A new key gets the next number.
    #[inline(always)]
    fn find_or_add(&mut self, place: u32, source: u16, key: InlineKey) -> u32 {
        let bits = filter_bits(key);
        let head = self.heads[place as usize];
        if head.filter & bits == bits
            && let Some(number) = self.search(place, source, key)
        {
            return number;
        }
        self.heads[place as usize] = ListHead {
            filter: head.filter | bits,
            newest: self.count + 1,
        };
        self.add(ListedOccurrence {
            key,
            previous: head.newest,
            source,
            place: place as u16,
        })
    }

    /// The number of a key that passes its person's filter; `None` if it must be added to the list.
    #[cold]
    fn search(&mut self, place: u32, source: u16, key: InlineKey) -> Option<u32> {
        let mut position = self.heads[place as usize].newest;
        if position != IN_MAP {
            let found = self.find(&mut position, LISTED_MAX, source, key);
            if found.is_some() || position == END {
                return found;
            }
        }
        Some(self.find_or_add_in_map(place, source, key))
    }

    fn find_or_add_in_map(&mut self, place: u32, source: u16, key: InlineKey) -> u32 {
        let head = &mut self.heads[place as usize];
        head.filter = u32::MAX;
        let mut position = std::mem::replace(&mut head.newest, IN_MAP);
        while position != END && position != IN_MAP {
            let moved = &mut self.listed[position as usize - 1];
            let high = moved.key.high.min(InlineKey::LONG.high);
            let key = InlineKey { high, ..moved.key };
            let others = self.map.insert((place, key), position).unwrap_or(END);
            position = std::mem::replace(&mut moved.previous, others);
        }
        let previous = self.map.get(&(place, key)).copied().unwrap_or(END);
        position = previous;
        if let Some(number) = self.find(&mut position, usize::MAX, source, key) {
            return number;
        }
        let number = self.add(ListedOccurrence {
            key,
            previous,
            source,
            place: place as u16,
        });
        self.map.insert((place, key), number + 1);
        number
    }

    /// The number of a key among at most `entries` of the list at `position`, which it advances.
    fn find(&self, position: &mut u32, entries: usize, source: u16, key: InlineKey) -> Option<u32> {
        for _ in 0..entries {
            let number = position.checked_sub(1)?;
            let known = &self.listed[number as usize];
            if known.key.low == key.low && known.source == source && self.is_same(known.key, key) {
                return Some(number);
            }
            *position = known.previous;
        }
        None
    }

    fn is_same(&self, known: InlineKey, key: InlineKey) -> bool {
        if known.is_value() || key.is_value() {
            return known == key;
        }
        let bytes = &self.long_keys[(known.high - InlineKey::LONG.high) as usize];
        self.long_bytes[bytes.clone()] == self.encoded[..]
    }

    /// Returns the occurrence's number.
    #[inline(always)]
    fn add(&mut self, mut occurrence: ListedOccurrence) -> u32 {
        if !occurrence.key.is_value() {
            occurrence.key.high += self.long_keys.len() as u64;
            let start = self.long_bytes.len();
            self.long_bytes.extend_from_slice(&self.encoded);
            self.long_keys.push(start..self.long_bytes.len());
        }
        self.listed.push(occurrence);
        self.count += 1;
        self.count - 1
    }
}

/// The two bits that a key sets in a Bloom filter.
#[inline]
fn filter_bits(key: InlineKey) -> u32 {
    const ODD: u64 = 0x9e37_79b9_7f4a_7c15;
    let mixed = (key.low.wrapping_mul(ODD) ^ key.high).wrapping_mul(ODD);
    let hash = (mixed ^ (mixed >> 32)).wrapping_mul(ODD);
    (1_u32 << (hash >> 59)) | (1_u32 << ((hash >> 54) & 31))
}

/// Appends a part of a key. Returns false if it is NULL.
#[inline]
fn encode_cell(cell: Cell<'_>, encoded: &mut Vec<u8>) -> bool {
    match cell {
        Cell::Null => return false,
        Cell::Number(number) => encoded.extend(number.to_le_bytes()),
        Cell::Text(text) => {
            encoded.extend(text.as_bytes());
            // UTF-8 never has this byte.
            encoded.push(0xff);
        }
    }
    true
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;
    use std::sync::Arc;

    use arrow::array::{ArrayRef, DictionaryArray, Int64Array, StringArray};
    use arrow::datatypes::Int32Type;
    use rand::rngs::StdRng;
    use rand::{Rng, SeedableRng};

    use super::*;

    /// Columns that each identify `orders`: strings of 1 to 20 bytes, and numbers.
    fn batch_of(orders: &[Option<i64>], is_coded: bool) -> RowBatch {
        let text = |order: i64| format!("{order:0width$}", width = order as usize % 21);
        let texts = StringArray::from_iter(orders.iter().map(|order| order.map(text)));
        let texts: ArrayRef = if is_coded {
            Arc::new(texts.iter().collect::<DictionaryArray<Int32Type>>())
        } else {
            Arc::new(texts)
        };
        let mut batch = RowBatch::placeholders(0, vec![0_i64; orders.len()].into());
        batch.columns = vec![texts, Arc::new(Int64Array::from(orders.to_vec()))];
        batch
    }

    #[test]
    fn no_key_outlasts_a_range_with_few_or_with_many_occurrences() {
        let mut occurrences = Occurrences::default();
        for people in [3, 3, 900, 900, 3] {
            let singles = (0..people).map(|place: u32| (place, 0_i128));
            // The last person's keys move to the map.
            let keys = Vec::from_iter(singles.chain((0..80).map(|key| (999, key))));
            for is_new in [true, false] {
                for (place, key) in &keys {
                    assert_eq!(occurrences.insert(*place, Cell::Number(*key)), is_new);
                }
            }
            occurrences.clear();
        }
    }

    #[test]
    fn occurrences_are_numbered_in_the_order_of_their_first_rows() {
        for columns in [vec![0], vec![1], vec![1, 0]] {
            let mut random = StdRng::seed_from_u64(1);
            let mut numbered = Occurrences::default();
            let mut retained = Occurrences::default();
            let mut known = BTreeMap::new();
            let mut count = 0_u32;
            for section in 0..12_usize {
                let places = Vec::from_iter((0..400_u32).map(|row| row / 20));
                // The later people have too many orders for a list.
                let orders = Vec::from_iter(places.iter().map(|place| {
                    let order = random.random_range(0..=i64::from(*place) * 3);
                    (section % 4 != 1 || random.random_bool(0.9)).then_some(order)
                }));
                let mut rows = Vec::from_iter((0..400_u32).filter(|row| row % 7 != 3));
                let source = section % 2;
                let mut numbers = Vec::new();
                let mut first_rows = Vec::new();
                for row in &rows {
                    let place = places[*row as usize];
                    let key = orders[*row as usize].map(|order| (place, source, order));
                    let number = key.map_or(count, |key| *known.entry(key).or_insert(count));
                    first_rows.extend((number == count).then_some(*row));
                    count += u32::from(number == count);
                    numbers.push(number);
                }
                let batch = batch_of(&orders, section % 3 == 2);
                let columns = columns.clone();
                let key = OccurrenceKey { source, columns };
                let found = numbered.number(&key, &batch, &rows, &places);
                assert_eq!(found.expect("keys"), numbers, "{key:?}");
                let kept = retained.retain_new(&key, &batch, &mut rows, &places);
                kept.expect("keys");
                assert_eq!(rows, first_rows, "{key:?}");
            }
        }
    }
}
