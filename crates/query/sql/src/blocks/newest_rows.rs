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

/// The copies of one block, by their first time. Each has at least twice the rows of the next.
#[derive(Debug, Default)]
pub(super) struct NewestRows(BTreeMap<i64, RowCopy>);

#[derive(Debug)]
struct RowCopy {
    /// In the block.
    rows: Vec<u32>,
    people: Numbers,
    columns: BTreeMap<String, Column>,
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
        let known = self.0.range(..=first).next_back().map(|(_, copy)| copy);
        let source = known.map_or(all.rows(), |copy| copy.rows.len());
        if may_grow && source >= DIVIDED_ROWS_MIN {
            let copied = known.and_then(|copy| copy.columns.get(&names[time])?.numbers());
            let count = copied
                .unwrap_or(times)
                .within(first, i64::MAX)
                .count_set_bits();
            if count * ROWS_PER_COPIED_ROW <= source {
                let rows = set_rows(&times.within(first, i64::MAX));
                self.0
                    .retain(|own, copy| *own < first || 2 * copy.rows.len() <= count);
                let people = all.people.take(&rows);
                let columns = BTreeMap::new();
                self.0.insert(
                    first,
                    RowCopy {
                        rows,
                        people,
                        columns,
                    },
                );
            }
        }
        let Some((_, copy)) = self.0.range_mut(..=first).next_back() else {
            return Ok(all.clone());
        };
        let mut columns = Vec::with_capacity(names.len());
        for (name, whole) in names.iter().zip(&all.columns) {
            let known = copy.columns.get(name).cloned();
            let is_new = known.is_none();
            let mut column = known.map_or_else(|| whole.take(&copy.rows), Ok)?;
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

    pub(super) fn remove_column(&mut self, name: &str) {
        for copy in self.0.values_mut() {
            copy.columns.remove(name);
        }
    }

    pub(super) fn bytes(&self) -> usize {
        let copies = self.0.values().map(|copy| {
            let columns: usize = copy.columns.values().map(Column::row_bytes).sum();
            size_of_val(&copy.rows[..]) + copy.people.bytes() + columns
        });
        copies.sum()
    }
}
