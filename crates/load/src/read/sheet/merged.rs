//! Merged cells: each of them says what the first one says.

use std::io;

use calamine::Dimensions;

use super::limits::{COLUMNS_MAX, ROW_BYTES_MAX, too_long};

/// Merged cells of a sheet, row by row.
#[derive(Debug, Default)]
pub(super) struct Merged {
    /// Those that have not begun, the next one last.
    later: Vec<Dimensions>,
    /// Those that go on, with their text.
    open: Vec<(Dimensions, String)>,
}

impl Merged {
    pub(super) fn new(mut all: Vec<Dimensions>) -> Self {
        all.sort_unstable_by_key(|one| std::cmp::Reverse(one.start));
        Self {
            later: all,
            open: Vec::new(),
        }
    }

    /// Fills the empty cells of a row; rows come in order. Columns before `end` count.
    ///
    /// # Errors
    /// Where that takes too much.
    pub(super) fn fill(&mut self, row: u32, end: usize, cells: &mut Vec<String>) -> io::Result<()> {
        self.open.retain(|(one, _)| one.end.0 >= row);
        let held: usize = self.open.iter().map(|(_, text)| text.len()).sum();
        let mut left = ROW_BYTES_MAX.saturating_sub(held);
        let mut take = |text: &str| {
            left = left.checked_sub(text.len()).ok_or_else(|| too_long(row))?;
            Ok::<_, io::Error>(text.to_owned())
        };
        while let Some(one) = self.later.pop_if(|one| one.start.0 <= row) {
            let first = cells.get(one.start.1 as usize);
            // One that began in a row without cells says nothing.
            let is_new = one.start.0 == row && one.end.0 >= row;
            if let Some(text) = first.filter(|text| is_new && !text.is_empty()) {
                self.open.push((one, take(text)?));
            }
        }
        if self.open.len() > COLUMNS_MAX {
            return Err(io::Error::other("merged cells of the sheet overlap"));
        }
        for (one, text) in &self.open {
            let columns = one.start.1 as usize..end.min(one.end.1 as usize + 1);
            if cells.len() < columns.end {
                cells.resize(columns.end, String::new());
            }
            for cell in cells.get_mut(columns).into_iter().flatten() {
                if cell.is_empty() {
                    *cell = take(text)?;
                }
            }
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_text_is_not_spread_over_more_than_a_row_may_have() {
        let merged = |last: u32| {
            Merged::new(vec![Dimensions {
                start: (1, 0),
                end: (1, last),
            }])
        };
        let mut cells = vec!["x".repeat(1 << 20)];
        let spread = merged(9).fill(1, 100, &mut cells);
        assert!(spread.is_ok() && cells.len() == 10 && cells[0] == cells[9]);
        let refused = merged(99).fill(1, 100, &mut cells);
        let refused = refused.expect_err("too much").to_string();
        assert_eq!(refused, "row 2 of the sheet has more than 64 MiB of text");
    }
}
