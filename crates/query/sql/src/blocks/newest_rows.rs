//! `NewestRows`: the rows of a kept block from some times on, in the same order.
//!
//! Most questions are about the last days or months. A block is ordered by person, so those rows
//! are spread over all of it. A scan copies them once, and later scans of that time or less read
//! the copy.

use std::collections::BTreeMap;

use datafusion::common::Result;
use tagma_blocks::{Block, Column, Numbers, Values, set_rows};

/// A copy has at most one row in so many of the smallest one that could serve instead.
const ROWS_PER_COPIED_ROW: usize = 3;

/// Fewer rows than this are not divided.
const DIVIDED_ROWS_MIN: usize = if cfg!(test) { 4 } else { 8_192 };

/// The copies of one block.
#[derive(Debug, Default)]
pub(super) struct NewestRows {
    /// By their first time. Each has at least twice the rows of the next.
    copies: BTreeMap<i64, RowCopy>,
    /// See [`last_undivided`], of the whole block.
    last_undivided: Option<i64>,
}

#[derive(Debug)]
struct RowCopy {
    /// In the block.
    rows: Vec<u32>,
    people: Numbers,
    columns: BTreeMap<String, Column>,
    /// See [`last_undivided`], of its rows.
    last_undivided: Option<i64>,
}

impl NewestRows {
    /// At least those rows of `all` whose column number `time` is `first` or later. `names` are
    /// those of its columns. Unless it `may_grow`, nothing is copied.
    pub(super) fn since(
        &mut self,
        all: &Block,
        names: &[String],
        (time, first): (usize, i64),
        may_grow: bool,
    ) -> Result<Block> {
        let Some(times) = all.columns[time].numbers() else {
            return Ok(all.clone());
        };
        if may_grow && self.is_worth_copying(times, first) {
            let rows = set_rows(&times.within(first, i64::MAX));
            self.copies
                .retain(|own, copy| *own < first || 2 * copy.rows.len() <= rows.len());
            let copy = RowCopy {
                people: all.people.take(&rows),
                rows,
                columns: BTreeMap::new(),
                last_undivided: None,
            };
            self.copies.insert(first, copy);
        }
        let Some((_, copy)) = self.copies.range_mut(..=first).next_back() else {
            return Ok(all.clone());
        };
        let mut columns = Vec::with_capacity(names.len());
        for (name, whole) in names.iter().zip(&all.columns) {
            let known = copy.columns.get(name).cloned();
            let is_new = known.is_none();
            let mut column = known.map_or_else(|| copied(whole, &copy.rows), Ok)?;
            // A shared dictionary may have grown since.
            if let (Values::Texts(_, own), Values::Texts(_, newest)) =
                (&mut column.values, &whole.values)
                && own.size() < newest.size()
            {
                own.clone_from(newest);
            }
            if is_new && may_grow {
                copy.columns.insert(name.clone(), column.clone());
            }
            columns.push(column);
        }
        let people = copy.people.clone();
        Ok(Block { people, columns })
    }

    /// Whether few rows of the copy that would serve, or of the block, are from `first` on.
    fn is_worth_copying(&mut self, times: &Numbers, first: i64) -> bool {
        let last = match self.copies.range_mut(..=first).next_back() {
            Some((_, copy)) => copy
                .last_undivided
                .get_or_insert_with(|| last_undivided(&times.take(&copy.rows))),
            None => self
                .last_undivided
                .get_or_insert_with(|| last_undivided(times)),
        };
        first > *last
    }

    pub(super) fn remove_column(&mut self, name: &str) {
        for copy in self.copies.values_mut() {
            copy.columns.remove(name);
        }
    }

    pub(super) fn bytes(&self) -> usize {
        let copies = self.copies.values().map(|copy| {
            let columns: usize = copy.columns.values().map(Column::row_bytes).sum();
            size_of_val(&copy.rows[..]) + copy.people.bytes() + columns
        });
        copies.sum()
    }
}

/// The values at `rows`. Numbers get their own bounds, so that a function of the day is computed
/// for few days. Text keeps its dictionary.
fn copied(whole: &Column, rows: &[u32]) -> Result<Column> {
    let column = whole.take(rows)?;
    if column.numbers().is_none() {
        return Ok(column);
    }
    Ok(column.packed()?)
}

/// The latest time from which on too many of `times` remain for a copy.
fn last_undivided(times: &Numbers) -> i64 {
    let rows = times.rows();
    if rows < DIVIDED_ROWS_MIN {
        return i64::MAX;
    }
    let mut times = times.map(|time| time);
    let position = rows - rows / ROWS_PER_COPIED_ROW - 1;
    *times.select_nth_unstable(position).1
}
