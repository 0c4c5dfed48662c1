//! `Block`: all rows of some people, as a scan returns them.

use std::ops::Range;

use crate::Result;
use crate::bits::gather;
use crate::column::Column;
use crate::frame::Frame;
use crate::numbers::Numbers;
use crate::order::person_order;
use crate::simd::{mask_where, set_rows};

/// Rows that are ordered by person. A person who has any row here has all of them.
#[derive(Debug, Clone)]
pub struct Block {
    /// The `oneid` of each row.
    pub people: Numbers,
    /// Each with as many rows.
    pub columns: Vec<Column>,
}

impl Block {
    /// The number of rows.
    pub fn rows(&self) -> usize {
        self.people.rows()
    }

    /// The rows of these `oneids`, without a copy.
    #[must_use]
    pub fn within(&self, oneids: &Range<i64>) -> Self {
        let (min, max) = self.people.bounds();
        if oneids.contains(&min) && oneids.contains(&max) {
            return self.clone();
        }
        let start = self.people.rows_below(oneids.start);
        self.slice(
            start,
            self.people.rows_below(oneids.end).saturating_sub(start),
        )
    }

    /// Some consecutive rows, without a copy.
    #[must_use]
    pub fn slice(&self, start: usize, rows: usize) -> Self {
        let columns = self.columns.iter().map(|column| column.slice(start, rows));
        Self {
            people: self.people.slice(start, rows),
            columns: columns.collect(),
        }
    }

    /// Removes the rows of the people below `end`, and returns them.
    pub fn take_below(&mut self, end: i64) -> Self {
        if self.end_after(usize::MAX).is_none_or(|own| own <= end) {
            return std::mem::replace(self, self.slice(0, 0));
        }
        let rows = self.people.rows_below(end);
        let taken = self.slice(0, rows);
        *self = self.slice(rows, self.rows() - rows);
        taken
    }

    /// The `oneid` that follows the people of the first `rows` rows; `None` if it has no rows.
    pub fn end_after(&self, rows: usize) -> Option<i64> {
        let last = rows.max(1).min(self.rows()).checked_sub(1)?;
        Some(self.people.value(last) + 1)
    }

    /// The rows at `rows`.
    ///
    /// # Errors
    /// As [`Column::take`].
    pub fn take(&self, rows: &[u32]) -> Result<Self> {
        let columns = self.columns.iter().map(|column| column.take(rows));
        Ok(Self {
            people: self.people.take(rows),
            columns: columns.collect::<Result<_>>()?,
        })
    }

    /// The rows of at least one block with the same columns, ordered by person and then by block.
    ///
    /// # Errors
    /// As [`Column::concat`].
    pub fn merged(blocks: &[Self]) -> Result<Self> {
        let all = Self::concat(blocks)?;
        match person_order(&all.people) {
            Some(order) => all.take(&order),
            None => Ok(all),
        }
    }

    /// The rows of at least one block with the same columns, in turn.
    ///
    /// # Errors
    /// As [`Column::concat`].
    pub fn concat(blocks: &[Self]) -> Result<Self> {
        let column = |position: usize| {
            let parts = blocks.iter().map(|block| &block.columns[position]);
            Column::concat(&Vec::from_iter(parts))
        };
        let columns = (0..blocks[0].columns.len()).map(column);
        Ok(Self {
            people: Numbers::concat(&Vec::from_iter(blocks.iter().map(|block| &block.people))),
            columns: columns.collect::<Result<_>>()?,
        })
    }

    /// The same block, in which the ascending `people` lose the rows that `is_replaced` accepts,
    /// and get their rows of `fresh` after the others.
    ///
    /// # Errors
    /// As [`Column::concat`].
    pub fn replaced(
        &self,
        people: &[i64],
        is_replaced: impl Fn(usize) -> bool,
        fresh: Self,
    ) -> Result<Self> {
        let mut is_kept = vec![true; self.rows()];
        for person in people {
            let rows = self.people.rows_below(*person)..self.people.rows_below(person + 1);
            rows.for_each(|row| is_kept[row] = !is_replaced(row));
        }
        let mut rows = set_rows(&mask_where(&is_kept, |is_kept| is_kept));
        rows.extend((self.rows()..self.rows() + fresh.rows()).map(|row| row as u32));
        let people = self.people.appended(&fresh.people);
        let columns = self.columns.iter().zip(&fresh.columns);
        let all = Self {
            people: people.unwrap_or_else(|| Numbers::concat(&[&self.people, &fresh.people])),
            columns: columns
                .map(|(own, more)| own.appended(more))
                .collect::<Result<_>>()?,
        };
        if let Some(order) = person_order(&all.people.take(&rows)) {
            rows = gather(&rows, &order);
        }
        all.take(&rows)
    }

    /// The same rows in the fewest bytes.
    ///
    /// # Errors
    /// As [`Column::packed`].
    pub fn packed(&self) -> Result<Self> {
        let columns = self.columns.iter().map(Column::packed);
        Ok(Self {
            people: self.people.packed(),
            columns: columns.collect::<Result<_>>()?,
        })
    }

    /// As [`Self::packed`], but only for the columns that [`Self::replaced`] had to widen.
    ///
    /// # Errors
    /// The same.
    pub fn repacked(mut self) -> Result<Self> {
        if !self.people.is_packed() {
            self.people = self.people.packed();
        }
        for column in self.columns.iter_mut().filter(|own| !own.is_packed()) {
            *column = column.packed()?;
        }
        Ok(self)
    }

    /// Its memory.
    pub fn bytes(&self) -> usize {
        self.people.bytes() + self.columns.iter().map(Column::bytes).sum::<usize>()
    }
}

/// Removes the next people below `limit` from `blocks`, so that each gives about `rows` rows at
/// most. Only a block of an input that has ended may be empty. Returns a frame for each, and the
/// `oneid` at which their people end; `None` if there are none.
pub fn next_frames(blocks: &mut [Block], rows: usize, limit: i64) -> Option<(Vec<Frame>, i64)> {
    let end_after = |rows| blocks.iter().filter_map(|own| own.end_after(rows)).min();
    end_after(1).filter(|end| *end <= limit)?;
    let end = end_after(rows)?.min(limit);
    let frames = blocks.iter_mut().map(|own| own.take_below(end).into());
    Some((frames.collect(), end))
}
