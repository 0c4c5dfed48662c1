//! `People`: a table with at most one row for each person, which needs no search.
//!
//! A bitmap decides who has a row. A column is a function of the person, so it is read only if an
//! operator needs it, and only for the rows that remain by then.

use std::fmt;
use std::sync::Arc;

use arrow::buffer::BooleanBuffer;
use arrow::error::ArrowError;

use crate::Result;
use crate::column::Column;
use crate::frame::{Frame, Mapping};
use crate::groups::Groups;
use crate::numbers::Numbers;

/// A table with at most one row for each person, which is read for given people.
pub trait People: fmt::Debug + Send + Sync {
    /// The number of its columns.
    fn width(&self) -> usize;

    /// Whether each of `oneids`, which never descend, has a row.
    ///
    /// # Errors
    /// They cannot be read.
    fn contains(&self, oneids: &Numbers) -> Result<BooleanBuffer>;

    /// The column at `position` for the ascending, distinct `oneids`, which all have rows.
    ///
    /// # Errors
    /// It cannot be read.
    fn column(&self, position: usize, oneids: &Numbers) -> Result<Column>;
}

#[derive(Debug)]
struct PersonColumn {
    table: Arc<dyn People>,
    position: usize,
}

impl Mapping for PersonColumn {
    fn apply(&self, oneids: &Column) -> Result<Column> {
        let people = oneids.numbers().filter(|own| !own.descents().has_true());
        let people = people.ok_or_else(|| {
            ArrowError::InvalidArgumentError("rows are not ordered by person".into())
        })?;
        if !people.changes().has_false() {
            return self.table.column(self.position, people);
        }
        let Groups { of_row, firsts } = Groups::by_person(people);
        let distinct = self.table.column(self.position, &people.take(&firsts))?;
        distinct.take(&of_row)
    }
}

/// The rows of `frame` whose person is in `table`, and for each of them that person's row.
pub(crate) fn paired(table: &Arc<dyn People>, frame: &Frame) -> Result<[Frame; 2]> {
    let found = frame.filtered(&table.contains(frame.people()?)?);
    let columns = (0..table.width()).map(|position| {
        let table = Arc::clone(table);
        let column = Arc::new(PersonColumn { table, position });
        found.person_column().mapped(column)
    });
    let rows = found.with_columns(columns.collect::<Result<_>>()?);
    Ok([found, rows])
}
