//! `Groups`: numbers the people of a frame, and the keys of each person.

use crate::Result;
use crate::column::{Column, Values};
use crate::numbering::Numbering;
use crate::numbers::Numbers;

/// The order of keys is tested for so many rows at a time.
const TESTED_ROWS: usize = 512;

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
        let (min, max) = people.bounds();
        if max.abs_diff(min) <= u32::MAX.into() {
            Self::of_runs(&people.distances(min))
        } else {
            Self::of_runs(&people.values())
        }
    }

    fn of_runs<T: Copy + PartialEq>(values: &[T]) -> Self {
        let mut of_row = vec![0_u32; values.len()];
        let mut firsts = vec![0_u32; values.len() + 1];
        let mut group = 0_u32;
        // No branch depends on the data: the slot of the next group is written at every row.
        for (row, (pair, own)) in (1..).zip(values.windows(2).zip(of_row.iter_mut().skip(1))) {
            firsts[group as usize + 1] = row;
            group += u32::from(pair[0] != pair[1]);
            *own = group;
        }
        firsts.truncate(values.len().min(group as usize + 1));
        Self { of_row, firsts }
    }

    /// Divides each group by `keys`. The rows of each group must be adjacent.
    ///
    /// # Errors
    /// A key has a type that cannot be compared.
    pub fn divided(self, keys: &[Column]) -> Result<Self> {
        if keys.is_empty() {
            return Ok(self);
        }
        if let [key] = keys
            && let (Values::Numbers(keys) | Values::Texts(keys, _), None) =
                (&key.values, &key.nulls)
            && self.has_ascending(keys)
        {
            return Ok(self.divided_into_runs(&keys.values()));
        }
        let rows = self.of_row.len();
        let (numbering, numbers) = Numbering::new(keys, rows)?;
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

    /// Whether there are several groups, and no key of one is below an earlier one. That is usual
    /// for days and for order numbers, whose codes are in the order of their first rows.
    fn has_ascending(&self, keys: &Numbers) -> bool {
        let ascends = |start: usize| {
            let rows = (TESTED_ROWS + 1).min(keys.rows() - start);
            let keys = keys.slice(start, rows).values();
            let pairs = self.of_row[start..].windows(2).zip(keys.windows(2));
            pairs.fold(true, |all, (groups, keys)| {
                all & ((groups[0] != groups[1]) | (keys[0] <= keys[1]))
            })
        };
        self.firsts.len() > 1 && (0..keys.rows()).step_by(TESTED_ROWS).all(ascends)
    }

    /// Divides each group where its key changes.
    fn divided_into_runs(self, keys: &[i64]) -> Self {
        let mut of_row = self.of_row;
        let mut firsts = vec![0_u32; keys.len() + 1];
        let mut last = (0, keys[0]);
        let mut count = 0_u32;
        for ((group, key), row) in of_row.iter_mut().zip(keys).zip(0..) {
            firsts[count as usize + 1] = row;
            count += u32::from((*group != last.0) | (*key != last.1));
            last = (*group, *key);
            *group = count;
        }
        firsts.truncate(count as usize + 1);
        Self { of_row, firsts }
    }
}
