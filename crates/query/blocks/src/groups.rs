//! `Groups`: numbers the people of a frame, and the keys of each person.

use arrow::array::BooleanBufferBuilder;
use arrow::buffer::BooleanBuffer;

use crate::column::{Column, Values};
use crate::frame::Frame;
use crate::numbering::Numbering;
use crate::numbers::Numbers;
use crate::simd::{mask_neighbours, running_counts, set_rows};
use crate::{NONE, Result};

/// A division of rows. Groups are numbered from 0, in the order of their first rows.
#[derive(Debug)]
pub struct Groups {
    /// The group of each row.
    pub of_row: Vec<u32>,
    /// The first row of each group.
    pub firsts: Vec<u32>,
}

impl Groups {
    /// One group of all `rows`, unless there are none.
    pub(crate) fn of_all(rows: usize) -> Self {
        Self {
            of_row: vec![0; rows],
            firsts: vec![0; rows.min(1)],
        }
    }

    /// A group for each run of equal `people`.
    pub fn by_person(people: &Numbers) -> Self {
        if people.rows() == 0 {
            return Self::of_all(0);
        }
        Self::of_runs(&people.changes())
    }

    /// A group for each person and `keys`.
    pub(crate) fn by_person_and(people: &Numbers, keys: &[Column]) -> Result<Self> {
        if people.rows() == 0 {
            return Ok(Self::of_all(0));
        }
        let (ends, unordered) = runs_of(people.changes(), keys);
        Self::of_runs(&ends).numbered(&unordered)
    }

    /// The first row of `frame` for each person and `keys`.
    pub(crate) fn first_rows(frame: &Frame, keys: &[Column]) -> Result<Frame> {
        if frame.rows() == 0 {
            return Ok(frame.clone());
        }
        let (ends, unordered) = runs_of(frame.people()?.changes(), keys);
        if !unordered.is_empty() {
            return Ok(frame.selected(Self::of_runs(&ends).numbered(&unordered)?.firsts));
        }
        let mut firsts = BooleanBufferBuilder::new(frame.rows());
        firsts.append(true);
        firsts.append_buffer(&ends);
        Ok(frame.filtered(&firsts.finish()))
    }

    /// `ends` has a bit for each row but the last, which is set if the next starts a group.
    pub(crate) fn of_runs(ends: &BooleanBuffer) -> Self {
        let mut firsts = vec![0];
        firsts.extend(set_rows(ends).iter().map(|last| last + 1));
        let of_row = running_counts(ends);
        Self { of_row, firsts }
    }

    /// Divides each group by `keys`. The rows of each group must be adjacent.
    ///
    /// # Errors
    /// A key has a type that cannot be compared.
    pub fn divided(self, keys: &[Column]) -> Result<Self> {
        if keys.is_empty() || self.firsts.len() <= 1 {
            return self.numbered(keys);
        }
        let ends = mask_neighbours(&self.of_row, |a, b| a != b);
        let (ends, unordered) = runs_of(ends, keys);
        if unordered.len() == keys.len() {
            return self.numbered(keys);
        }
        Self::of_runs(&ends).numbered(&unordered)
    }

    /// [`Self::divided`] for keys in any order.
    fn numbered(self, keys: &[Column]) -> Result<Self> {
        if keys.is_empty() {
            return Ok(self);
        }
        let rows = self.of_row.len();
        let (numbering, numbers) = Numbering::new(keys, rows)?;
        if self.firsts.len() == 1 {
            return Ok(Self::of_numbers(&numbers, numbering.count));
        }
        // By the number of a key, its newest group plus one. It counts if it is above `floor`.
        let mut newest = vec![0_u32; numbering.count];
        let mut of_row = self.of_row;
        let mut firsts = vec![0_u32; rows + 1];
        let mut count = 0_u32;
        let mut floor = 0;
        let mut last_run = 0;
        for ((group, number), row) in of_row.iter_mut().zip(numbers.iter()).zip(0..) {
            floor = if *group == last_run { floor } else { count };
            last_run = *group;
            let known = &mut newest[*number as usize];
            let is_new = *known <= floor;
            firsts[count as usize] = row;
            count += u32::from(is_new);
            *known = std::hint::select_unpredictable(is_new, count, *known);
            *group = *known - 1;
        }
        firsts.truncate(count as usize);
        Ok(Self { of_row, firsts })
    }

    /// A group for each of `numbers`, which are below `count`.
    fn of_numbers(numbers: &[u32], count: usize) -> Self {
        let mut known = vec![NONE; count];
        let mut firsts = Vec::new();
        let of_row = numbers
            .iter()
            .zip(0..numbers.len() as u32)
            .map(|(number, row)| {
                let group = &mut known[*number as usize];
                if *group == NONE {
                    *group = firsts.len() as u32;
                    firsts.push(row);
                }
                *group
            });
        let of_row = of_row.collect();
        Self { of_row, firsts }
    }
}

/// Divides the groups that have these `ends` by each of `keys` that never falls within a group, and
/// returns the new ends with the other keys. Days and order numbers rarely fall: their codes are in
/// the order of their first rows.
fn runs_of(mut ends: BooleanBuffer, keys: &[Column]) -> (BooleanBuffer, Vec<Column>) {
    let mut unordered = Vec::new();
    for key in keys {
        match (&key.values, &key.nulls) {
            (Values::Numbers(own) | Values::Texts(own, _), None)
                if !(&own.descents() & &!&ends).has_true() =>
            {
                ends = &ends | &own.changes();
            }
            _ => unordered.push(key.clone()),
        }
    }
    (ends, unordered)
}
