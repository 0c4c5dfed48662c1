//! The order in which a scan reads unsorted rows, and a flush writes them section by section.
//!
//! A row is one 64-bit number: its person, then its batch and its position there. Sorting these
//! numbers orders the rows by person. Times are compared only within a person, and only if the rows
//! did not arrive in the order of their times.

use std::collections::BTreeMap;

use arrow::array::{Array, RecordBatch};
use tagma_core::schema::TableSchema;

use super::error::Error;
use super::keys::{Key, Keys};
use super::split::{events, least_rows};

/// Slots of the cache of event names.
const CACHED_EVENTS: usize = 256;

/// Bits that one pass of the radix sort orders.
const DIGIT_BITS: u32 = 8;

/// The rows of some batches.
pub(super) struct RowOrder {
    keys: Vec<Keys>,
    /// Bits of a row's position in its batch.
    row_bits: u32,
    /// Bits of the batch and the position together.
    place_bits: u32,
    first_oneid: i64,
    /// Low bits of a OneID's distance from the first that do not fit into the number.
    dropped_bits: u32,
}

/// Packed rows by their section's event.
pub(super) type Sections<'a> = BTreeMap<Option<&'a str>, Vec<u64>>;

impl RowOrder {
    /// Sorts `batches`, which have the stored columns of `table`. `section_rows` is as in
    /// [`super::RunOptions`].
    pub(super) fn sort<'a>(
        table: &TableSchema,
        batches: &'a [RecordBatch],
        section_rows: usize,
    ) -> Result<(Self, Sections<'a>), Error> {
        let order = Self::new(table, batches)?;
        let (mut by_event, mut last) = (RowsByEvent::new(), None);
        let mut is_final = order.dropped_bits == 0;
        for ((number, batch), keys) in (0_u64..).zip(batches).zip(&order.keys) {
            let events = events(table, batch)?;
            for row in 0..batch.num_rows() {
                let (oneid, time, seq) = keys.at(row);
                is_final &= last.replace((time, seq)) <= Some((time, seq));
                let person = oneid.abs_diff(order.first_oneid) >> order.dropped_bits;
                let packed = person << order.place_bits | number << order.row_bits | row as u64;
                let event = events.filter(|events| events.is_valid(row));
                by_event.push(event.map(|events| events.value(row)), packed);
            }
        }
        let mut sections = by_event.into_sections(section_rows);
        for rows in sections.values_mut() {
            sort_by_person(rows, order.place_bits);
            if !is_final {
                order.sort_within_people(rows);
            }
        }
        Ok((order, sections))
    }

    /// The positions of the rows of `batch` in the order of `table`. Equal rows keep their order.
    pub(super) fn positions(table: &TableSchema, batch: &RecordBatch) -> Result<Vec<u32>, Error> {
        let order = Self::new(table, std::slice::from_ref(batch))?;
        let pack = |(row, oneid): (usize, &i64)| {
            let person = oneid.abs_diff(order.first_oneid) >> order.dropped_bits;
            person << order.place_bits | row as u64
        };
        let mut rows = Vec::from_iter(order.keys[0].oneids().iter().enumerate().map(pack));
        sort_by_person(&mut rows, order.place_bits);
        order.sort_within_people(&mut rows);
        Ok(rows.iter().map(|row| order.place(*row).1 as u32).collect())
    }

    /// The batch of a packed row, and its position there.
    #[inline]
    pub(super) fn place(&self, packed: u64) -> (usize, usize) {
        let place = packed & ((1 << self.place_bits) - 1);
        let row = place & ((1 << self.row_bits) - 1);
        ((place >> self.row_bits) as usize, row as usize)
    }

    fn new(table: &TableSchema, batches: &[RecordBatch]) -> Result<Self, Error> {
        let keys = batches.iter().map(|batch| Keys::new(table, batch));
        let keys = keys.collect::<Result<Vec<_>, _>>()?;
        let (mut first, mut last) = (i64::MAX, i64::MIN);
        for oneid in keys.iter().flat_map(Keys::oneids) {
            (first, last) = (first.min(*oneid), last.max(*oneid));
        }
        let bits = |number: u64| u64::BITS - number.leading_zeros();
        let rows = batches.iter().map(RecordBatch::num_rows).max();
        let row_bits = bits(rows.unwrap_or(0) as u64);
        let place_bits = row_bits + bits(batches.len() as u64);
        Ok(Self {
            keys,
            row_bits,
            place_bits,
            first_oneid: first,
            dropped_bits: (bits(last.abs_diff(first)) + place_bits).saturating_sub(u64::BITS),
        })
    }

    fn sort_within_people(&self, rows: &mut [u64]) {
        let mut keyed: Vec<(Key, u64)> = Vec::new();
        let same_person = |a: &u64, b: &u64| (a ^ b) >> self.place_bits == 0;
        for own in rows.chunk_by_mut(same_person).filter(|own| own.len() > 1) {
            keyed.extend(own.iter().map(|packed| {
                let (batch, row) = self.place(*packed);
                (self.keys[batch].at(row), *packed)
            }));
            keyed.sort_unstable();
            for (place, (_, packed)) in own.iter_mut().zip(keyed.drain(..)) {
                *place = packed;
            }
        }
    }
}

/// Sorts packed rows. If they are in the order of their places, as those of one event are, a stable
/// radix sort of the bits above `place_bits` is enough.
fn sort_by_person(rows: &mut Vec<u64>, place_bits: u32) {
    if rows.is_sorted() {
        return;
    }
    if !rows.is_sorted_by_key(|packed| packed & ((1_u64 << place_bits) - 1)) {
        return rows.sort_unstable();
    }
    let any = rows.iter().fold(0_u64, |any, packed| any | packed);
    let mut sorted = vec![0; rows.len()];
    for shift in (place_bits..u64::BITS - any.leading_zeros()).step_by(DIGIT_BITS as usize) {
        let digit = |packed: u64| (packed >> shift) as usize % (1_usize << DIGIT_BITS);
        let mut next = [0_usize; 1 << DIGIT_BITS];
        for packed in rows.iter() {
            next[digit(*packed)] += 1;
        }
        let mut start = 0;
        for position in &mut next {
            let count = std::mem::replace(position, start);
            start += count;
        }
        for packed in rows.iter() {
            let position = &mut next[digit(*packed)];
            sorted[*position] = *packed;
            *position += 1;
        }
        std::mem::swap(rows, &mut sorted);
    }
}

/// Packed rows, collected by event.
struct RowsByEvent<'a> {
    /// The first list has the rows without an event.
    lists: Vec<Vec<u64>>,
    numbers: BTreeMap<&'a str, usize>,
    /// Saves the search in `numbers` for most rows.
    cached: [Option<(&'a str, usize)>; CACHED_EVENTS],
}

impl<'a> RowsByEvent<'a> {
    fn new() -> Self {
        Self {
            lists: vec![Vec::new()],
            numbers: BTreeMap::new(),
            cached: [None; CACHED_EVENTS],
        }
    }

    #[inline]
    fn push(&mut self, event: Option<&'a str>, packed: u64) {
        let number = event.map_or(0, |event| self.number(event));
        self.lists[number].push(packed);
    }

    #[inline]
    fn number(&mut self, event: &'a str) -> usize {
        let byte = |position: usize| event.as_bytes().get(position).map_or(0, |b| *b as usize);
        let length = event.len();
        let hash = length * 97 + byte(0) * 31 + byte(length / 2) * 7 + byte(length.wrapping_sub(1));
        let slot = &mut self.cached[hash % CACHED_EVENTS];
        if let Some((_, number)) = slot.filter(|(name, _)| *name == event) {
            return number;
        }
        let number = *self.numbers.entry(event).or_insert_with(|| {
            self.lists.push(Vec::new());
            self.lists.len() - 1
        });
        *slot = Some((event, number));
        number
    }

    /// Rows of events that earn no section of their own are under `None`.
    fn into_sections(mut self, section_rows: usize) -> Sections<'a> {
        let mut others = std::mem::take(&mut self.lists[0]);
        let counts = self.lists.iter().map(|rows| rows.len() as u64);
        let least = least_rows(counts, section_rows);
        let mut sections = Sections::new();
        for (event, number) in self.numbers {
            let mut rows = std::mem::take(&mut self.lists[number]);
            if rows.len() as u64 >= least {
                sections.insert(Some(event), rows);
            } else {
                others.append(&mut rows);
            }
        }
        sections.insert(None, others);
        sections
    }
}

#[cfg(test)]
mod tests {
    use rand::rngs::StdRng;
    use rand::{RngExt, SeedableRng};

    use super::*;

    #[test]
    fn rows_are_sorted_for_people_of_any_width_and_places_in_any_order() {
        let mut random = StdRng::seed_from_u64(1);
        for (shift, rotation) in (10_u32..64).flat_map(|shift| [(shift, 0), (shift, 7)]) {
            let packed = |place: u64| ((random.random::<u64>() >> shift) << 10) | place;
            let mut rows: Vec<u64> = (0..1_000).map(packed).collect();
            rows.rotate_left(rotation);
            let mut expected = rows.clone();
            expected.sort_unstable();
            sort_by_person(&mut rows, 10);
            assert_eq!(rows, expected, "{shift}, {rotation}");
        }
    }
}
