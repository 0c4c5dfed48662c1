//! Numbers the occurrences of a business event among the rows of one range of people.
//!
//! A person's rows are adjacent in each section, and most people have few occurrences. A key is
//! therefore compared with a short list of its person's keys, which is in the processor's cache.
//! The lists last for the whole range, because the lines of an order can be in several sections.

use std::ops::Range;

use datafusion::common::HashMap;
use tagma_core::segment::OccurrenceKey;

use super::batch::RowBatch;
use super::cells::{Cell, Cells};
use super::error::Error;

/// The keys of a person with more occurrences move to a hash map.
const LISTED_MAX: usize = 16;

/// Ends a list.
const END: u32 = u32::MAX;

/// Replaces the list of a person whose keys are in the map.
const IN_MAP: u32 = u32::MAX - 1;

/// Approximate bytes of an entry of the map, without its key.
const ENTRY_BYTES: usize = 40;

/// The occurrences seen so far. They are numbered from 0, in the order of their first rows.
#[derive(Debug, Default)]
pub(super) struct Occurrences {
    /// By place of the person, the position of the newest occurrence in `listed`.
    newest: Vec<u32>,
    listed: Vec<ListedOccurrence>,
    /// The encoded keys of `listed`: the person, the source and the key's columns.
    keys: Vec<u8>,
    /// The numbers of people with many occurrences, by encoded key.
    map: HashMap<Box<[u8]>, u32>,
    map_key_bytes: usize,
    count: u32,
    /// The buffer of [`Self::insert`].
    encoded: Vec<u8>,
}

#[derive(Debug)]
struct ListedOccurrence {
    /// In [`Occurrences::keys`].
    key: Range<usize>,
    number: u32,
    /// The position of the same person's previous occurrence.
    previous: u32,
}

impl Occurrences {
    /// The number of each of `rows`. `places` has the person of every row of the batch.
    pub(super) fn number(
        &mut self,
        key: &OccurrenceKey,
        batch: &RowBatch,
        rows: &[u32],
        places: &[u32],
    ) -> Result<Vec<u32>, Error> {
        let columns = key.columns.iter().map(|place| {
            let column = batch.columns.get(*place);
            Cells::of(column.ok_or(Error::Shape("a column was not read"))?)
        });
        let columns = columns.collect::<Result<Vec<_>, _>>()?;
        let mut numbers = Vec::with_capacity(rows.len());
        let mut encoded: Vec<u8> = Vec::new();
        for row in rows.iter().map(|row| *row as usize) {
            encoded.clear();
            encoded.extend(places[row].to_le_bytes());
            encoded.extend((key.source as u32).to_le_bytes());
            let number = if encode(&columns, row, &mut encoded)? {
                self.find_or_add(places[row] as usize, &encoded)
            } else {
                self.count
            };
            self.count += u32::from(number == self.count);
            numbers.push(number);
        }
        Ok(numbers)
    }

    /// Treats each value of a person as an occurrence, and returns whether this one is new. NULL is
    /// not a value.
    pub(super) fn insert(&mut self, place: u32, value: Cell<'_>) -> bool {
        let mut encoded = std::mem::take(&mut self.encoded);
        encoded.clear();
        encoded.extend(place.to_le_bytes());
        let is_new = encode_cell(value, &mut encoded)
            && self.find_or_add(place as usize, &encoded) == self.count;
        self.count += u32::from(is_new);
        self.encoded = encoded;
        is_new
    }

    /// The number of a person's key. A new key gets the number `self.count`.
    fn find_or_add(&mut self, place: usize, key: &[u8]) -> u32 {
        if self.newest.len() <= place {
            self.newest.resize(place + 1, END);
        }
        let newest = self.newest[place];
        let mut length = 0;
        for known in list(&self.listed, newest) {
            if self.keys[known.key.clone()] == *key {
                return known.number;
            }
            length += 1;
        }
        if newest == IN_MAP || length == LISTED_MAX {
            return self.find_or_add_in_map(place, key);
        }
        self.newest[place] = self.listed.len() as u32;
        self.listed.push(ListedOccurrence {
            key: self.keys.len()..self.keys.len() + key.len(),
            number: self.count,
            previous: newest,
        });
        self.keys.extend_from_slice(key);
        self.count
    }

    fn find_or_add_in_map(&mut self, place: usize, key: &[u8]) -> u32 {
        let newest = std::mem::replace(&mut self.newest[place], IN_MAP);
        for known in list(&self.listed, newest) {
            self.map_key_bytes += known.key.len();
            let moved = Box::<[u8]>::from(&self.keys[known.key.clone()]);
            self.map.insert(moved, known.number);
        }
        if let Some(number) = self.map.get(key) {
            return *number;
        }
        self.map_key_bytes += key.len();
        self.map.insert(key.into(), self.count);
        self.count
    }

    /// Keeps only the first row of each new occurrence.
    pub(super) fn retain_new(
        &mut self,
        key: &OccurrenceKey,
        batch: &RowBatch,
        rows: &mut Vec<u32>,
        places: &[u32],
    ) -> Result<(), Error> {
        let mut next = self.count;
        let mut numbers = self.number(key, batch, rows, places)?.into_iter();
        rows.retain(|_| {
            let is_new = numbers.next() == Some(next);
            next += u32::from(is_new);
            is_new
        });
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

    pub(super) fn bytes(&self) -> usize {
        self.newest.capacity() * size_of::<u32>()
            + self.listed.capacity() * size_of::<ListedOccurrence>()
            + self.keys.capacity()
            + self.map.capacity() * ENTRY_BYTES
            + self.map_key_bytes
    }
}

/// A person's occurrences, from the one at `newest` back. [`END`] and [`IN_MAP`] have none.
fn list(listed: &[ListedOccurrence], newest: u32) -> impl Iterator<Item = &ListedOccurrence> {
    let first = listed.get(newest as usize);
    std::iter::successors(first, move |known| listed.get(known.previous as usize))
}

/// Appends the key of a row. Returns false if a part of it is NULL.
fn encode(columns: &[Cells<'_>], row: usize, encoded: &mut Vec<u8>) -> Result<bool, Error> {
    for column in columns {
        if !encode_cell(column.cell(row).map_err(Error::Row)?, encoded) {
            return Ok(false);
        }
    }
    Ok(true)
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
