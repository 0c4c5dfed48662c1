//! Numbers the occurrences of a business event among the rows of one range of people.

use std::collections::HashMap;

use tagma_core::segment::OccurrenceKey;

use super::batch::RowBatch;
use super::cells::{Cell, Cells};
use super::error::Error;

/// Approximate bytes of an entry of the map, without its key.
const ENTRY_BYTES: usize = 40;

/// The occurrences seen so far. They are numbered from 0, in the order of their first rows.
#[derive(Debug, Default)]
pub(super) struct Occurrences {
    /// By encoded person, source and key.
    numbers: HashMap<Box<[u8]>, u32>,
    count: u32,
    key_bytes: usize,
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
            if encode(&columns, row, &mut encoded)? {
                if let Some(number) = self.numbers.get(encoded.as_slice()) {
                    numbers.push(*number);
                    continue;
                }
                self.key_bytes += encoded.len();
                self.numbers.insert(encoded.as_slice().into(), self.count);
            }
            numbers.push(self.count);
            self.count += 1;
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
        self.numbers.capacity() * ENTRY_BYTES + self.key_bytes
    }
}

/// Appends the key of a row. Returns false if a part of it is NULL.
fn encode(columns: &[Cells<'_>], row: usize, encoded: &mut Vec<u8>) -> Result<bool, Error> {
    for column in columns {
        match column.cell(row).map_err(Error::Row)? {
            Cell::Null => return Ok(false),
            Cell::Number(number) => encoded.extend(number.to_le_bytes()),
            Cell::Text(text) => {
                encoded.extend(text.as_bytes());
                // UTF-8 never has this byte.
                encoded.push(0xff);
            }
        }
    }
    Ok(true)
}
