//! The value index of one chunk of a category or set tag: a container of people per value.
//!
//! A set tag always has one. A category has one if its codes are 16 bits or wider, and its values
//! are common enough that the lists are no larger than the codes. Then "one of ten cities" reads
//! ten lists instead of every code. Narrower codes are scanned as fast as lists are read.
//!
//! Layout: u32 number of values; per value, ascending by code, 12 bytes (u32 code, u8 form, u8 0,
//! u16 people − 1, u32 end of its payload); then the payloads.

use super::format::read;
use crate::chunk::{ARRAY_POSITIONS_MAX, Container, ContainerForm, encode_positions};

const ENTRY_BYTES: usize = 12;

/// A category's chunk gets an index only if it has at least this many people per value on average.
pub(super) const PEOPLE_PER_VALUE_MIN: usize = 32;

/// Bits of a code that one pass of the radix sort orders.
const RADIX_BITS: u32 = 11;

/// Sorts `(code, position)` pairs by code, which is at most `max`. The sort is stable.
pub(super) fn sort_by_code(mut pairs: Vec<(u32, u16)>, max: u32) -> Vec<(u32, u16)> {
    let mut sorted = vec![(0, 0); pairs.len()];
    for shift in (0..u32::BITS - max.leading_zeros()).step_by(RADIX_BITS as usize) {
        let digit = |code: u32| (code >> shift) as usize % (1 << RADIX_BITS);
        let mut starts = [0_usize; 1 << RADIX_BITS];
        pairs.iter().for_each(|(code, _)| starts[digit(*code)] += 1);
        let mut total = 0;
        for start in &mut starts {
            total += std::mem::replace(start, total);
        }
        for pair in &pairs {
            let start = &mut starts[digit(pair.0)];
            sorted[*start] = *pair;
            *start += 1;
        }
        std::mem::swap(&mut pairs, &mut sorted);
    }
    pairs
}

/// Appends a chunk's value index. `pairs` are sorted `(code, position)`; `len` is the chunk's size.
pub(super) fn encode(pairs: &[(u32, u16)], len: u32, out: &mut Vec<u8>) {
    let mut entries = Vec::new();
    let mut payloads = Vec::new();
    let mut positions = Vec::new();
    let mut values = 0_u32;
    for group in pairs.chunk_by(|a, b| a.0 == b.0) {
        positions.clear();
        positions.extend(group.iter().map(|(_, position)| *position));
        let form = encode_positions(&positions, len, ARRAY_POSITIONS_MAX, &mut payloads);
        entries.extend_from_slice(&group[0].0.to_le_bytes());
        entries.extend_from_slice(&[form as u8, 0]);
        entries.extend_from_slice(&((group.len() - 1) as u16).to_le_bytes());
        entries.extend_from_slice(&(payloads.len() as u32).to_le_bytes());
        values += 1;
    }
    out.extend_from_slice(&values.to_le_bytes());
    out.append(&mut entries);
    out.append(&mut payloads);
}

/// The people of every value of one chunk, read in place.
#[derive(Debug, Clone, Copy)]
pub struct ValueIndex<'a> {
    entries: &'a [[u8; ENTRY_BYTES]],
    payloads: &'a [u8],
    len: u32,
}

impl<'a> ValueIndex<'a> {
    /// Splits the bytes into entries and payloads; `None` if they are too short.
    pub(super) fn view(bytes: &'a [u8], len: u32) -> Option<Self> {
        let (values, rest) = bytes.split_first_chunk::<4>()?;
        let table = (u32::from_le_bytes(*values) as usize).checked_mul(ENTRY_BYTES)?;
        let (entries, payloads) = rest.split_at_checked(table)?;
        Some(Self {
            entries: entries.as_chunks().0,
            payloads,
            len,
        })
    }

    /// Validates what reads rely on: the codes ascend, each container is valid, and the containers
    /// have `listed` people in total.
    pub(super) fn check(&self, listed: u32) -> Option<()> {
        let mut total = 0_u32;
        let mut before: Option<u32> = None;
        for index in 0..self.entries.len() {
            let (code, people, container) = self.entry(index)?;
            if before.is_some_and(|before| before >= code) {
                return None;
            }
            container.check(self.len, people).ok()?;
            before = Some(code);
            total = total.checked_add(people)?;
        }
        (total == listed).then_some(())
    }

    fn entry(&self, index: usize) -> Option<(u32, u32, Container<'a>)> {
        let end = |entry: &[u8; ENTRY_BYTES]| u32::from_le_bytes(read(entry, 8)) as usize;
        let entry = self.entries.get(index)?;
        let start = index
            .checked_sub(1)
            .map_or(0, |before| end(&self.entries[before]));
        let payload = self.payloads.get(start..end(entry))?;
        let form = ContainerForm::from_number(entry[4])?;
        let container = Container::view(form, payload, self.len).ok()?;
        let people = u32::from(u16::from_le_bytes(read(entry, 6))) + 1;
        Some((u32::from_le_bytes(read(entry, 0)), people, container))
    }

    /// Every value's code and number of people, ascending by code.
    pub fn people(&self) -> impl Iterator<Item = (u32, u32)> + '_ {
        self.entries.iter().map(|entry| {
            let people = u32::from(u16::from_le_bytes(read(entry, 6))) + 1;
            (u32::from_le_bytes(read(entry, 0)), people)
        })
    }

    /// For each value whose code is in `low..=high`: the number of its people, and their set.
    pub fn lists(&self, low: u32, high: u32) -> impl Iterator<Item = (u32, Container<'a>)> + '_ {
        let code = |entry: &[u8; ENTRY_BYTES]| u32::from_le_bytes(read(entry, 0));
        // If the chunk has every code up to `low`, no search is needed.
        let guess = low.saturating_sub(self.entries.first().map_or(0, code)) as usize;
        let first = match self.entries.get(guess) {
            Some(entry) if code(entry) == low => guess,
            _ => self.entries.partition_point(|entry| code(entry) < low),
        };
        (first..self.entries.len())
            .take_while(move |index| code(&self.entries[*index]) <= high)
            .map_while(move |index| self.entry(index))
            .map(|(_, people, container)| (people, container))
    }
}
