//! Turns the rows that a timeline index selects into frames, section by section.

use std::ops::Range;
use std::sync::Arc;

use arrow::array::{Array, ArrayRef, AsArray, RecordBatch};
use arrow::buffer::NullBuffer;
use arrow::datatypes::{DataType, Int32Type};
use tagma_blocks::{Block, Column, Expr, Frame, Numbers};
use tagma_cells::convert_column;
use tagma_core::schema::Name;
use tagma_core::segment::{RowColumn, RowSource};

use crate::arrow_types::column_data_type;
use crate::person_rows::indexed::IndexedSection;
use crate::run::{CURSOR_BATCH_ROWS, StoredBlock};
use crate::tables::Error;

/// The frames of one section. They have some stored columns, and then the time.
pub(super) struct SectionFrames {
    section: IndexedSection,
    columns: Vec<StoredColumn>,
    /// The current block of the index, its selected rows, and how many have been returned.
    block: Option<StoredBlock>,
    selected: Vec<u32>,
    returned: usize,
}

/// A Parquet column with its declared type.
#[derive(Clone)]
pub(super) struct StoredColumn {
    name: Name,
    data_type: DataType,
    /// The strings of its last dictionary, and the same as a column.
    dictionary: Option<(ArrayRef, Column)>,
}

/// `source` as the index reads it: without its lookups, but with all stored columns. `None` if the
/// index does not have the time at the place `time`.
pub(super) fn indexed_source(source: &RowSource, time: usize) -> Option<RowSource> {
    let declared = [source.table.time.as_ref(), source.table.event.as_ref()];
    // The index finds its two columns by their names.
    let is_ambiguous = |own: &RowColumn| own.joined && declared.contains(&Some(&own.name));
    if declared[0] != Some(&source.columns[time].name)
        || source.columns.iter().any(is_ambiguous)
        || source.table.derivation.is_some()
    {
        return None;
    }
    let mut plain = source.clone();
    plain.lookups.clear();
    for name in source.stored_columns() {
        plain.place(RowColumn {
            joined: false,
            lookup: None,
            name: name.clone(),
            column_type: source.table.column(name.as_str())?.column_type,
        });
    }
    Some(plain)
}

impl SectionFrames {
    pub(super) fn new(mut section: IndexedSection, columns: Vec<StoredColumn>) -> Self {
        let types = columns.iter();
        let types = types.map(|own| (own.name.to_string(), own.data_type.clone()));
        section.columns.read_compactly(types.collect());
        Self {
            section,
            columns,
            block: None,
            selected: Vec::new(),
            returned: 0,
        }
    }

    /// The time in its frames.
    pub(super) fn time(&self) -> Expr {
        Expr::input(self.columns.len())
    }

    /// More rows of the chunk with these `oneids`; `None` at its end. Chunks must ascend. Unless
    /// the caller `reads_people`, all rows have the first of them.
    pub(super) async fn next(
        &mut self,
        oneids: &Range<i64>,
        reads_people: bool,
    ) -> Result<Option<Frame>, Error> {
        while self.returned == self.selected.len() {
            self.selected.clear();
            self.returned = 0;
            self.block = self.section.timeline.next_block(oneids.start).await?;
            let Some((stored, filter)) = self.block.as_ref().zip(self.section.filters[0].as_ref())
            else {
                return Ok(None);
            };
            let block = stored.block();
            let rows = block.rows_of(0..(oneids.end - oneids.start) as u32);
            filter.select(&block, rows, &mut self.selected);
        }
        let stored = self.block.as_ref();
        let stored = stored.ok_or(Error::Shape("selected rows have no block"))?;
        let mut rows = &self.selected[self.returned..];
        let first = rows[0];
        // A frame ends with a decoded batch of its columns.
        let mut length = CURSOR_BATCH_ROWS.min((rows[rows.len() - 1] - first) as usize + 1);
        let mut batch = None;
        if !self.columns.is_empty() {
            let start = stored.rows.start + first as usize;
            let read = self.section.columns.read_some(start..start + length);
            length = batch.insert(read.await?).num_rows();
        }
        rows = &rows[..rows.partition_point(|row| ((row - first) as usize) < length)];
        self.returned += rows.len();
        let mut columns = Vec::with_capacity(self.columns.len() + 1);
        if let Some(batch) = &batch {
            let offsets = Vec::from_iter(rows.iter().map(|row| row - first));
            for column in &mut self.columns {
                columns.push(column.values(batch, &offsets)?);
            }
        }
        let block = stored.block();
        let times = Vec::from_iter(rows.iter().map(|row| block.time(*row as usize)));
        columns.push(Column::of_integers(Numbers::bounded(
            times,
            i64::MIN,
            i64::MAX,
        )));
        let mut people = Numbers::constant(oneids.start, rows.len());
        if reads_people {
            let oneid = |row: &u32| oneids.start + i64::from(block.position(*row as usize));
            let all = Vec::from_iter(rows.iter().map(oneid));
            people = Numbers::bounded(all, oneids.start, oneids.end - 1);
        }
        Ok(Some(Block { people, columns }.into()))
    }
}

impl StoredColumn {
    pub(super) fn new(column: &RowColumn) -> Self {
        Self {
            name: column.name.clone(),
            data_type: column_data_type(column.column_type),
            dictionary: None,
        }
    }

    /// Its values at `rows` of a batch. Batches with the same strings share one dictionary.
    fn values(&mut self, batch: &RecordBatch, rows: &[u32]) -> Result<Column, Error> {
        let Some(array) = batch.column_by_name(self.name.as_str()) else {
            return Ok(Column::of_nulls(&self.data_type, rows.len())?);
        };
        let Some(coded) = array.as_dictionary_opt::<Int32Type>() else {
            let column = match (array.data_type(), &self.data_type) {
                (DataType::Decimal64(digits, scale), DataType::Decimal128(digits_max, wanted))
                    if digits <= digits_max && scale == wanted =>
                {
                    Column::from_arrow(array)?
                }
                _ => Column::from_arrow(&convert_column(array, &self.data_type)?)?,
            };
            if rows.len() == column.rows() {
                return Ok(column);
            }
            return Ok(column.take(rows)?);
        };
        let Some(last) = coded.values().len().checked_sub(1) else {
            return Ok(Column::of_nulls(&self.data_type, rows.len())?);
        };
        let is_same = |known: &ArrayRef| known.to_data().ptr_eq(&coded.values().to_data());
        let strings = match self.dictionary.take().filter(|(known, _)| is_same(known)) {
            Some((_, strings)) => strings,
            None => Column::from_arrow(coded.values())?,
        };
        // The code of a NULL is arbitrary.
        let codes = coded.keys().values();
        let code = |row: &u32| codes[*row as usize].cast_unsigned().min(last as u32);
        let mut column = strings.take(&Vec::from_iter(rows.iter().map(code)))?;
        self.dictionary = Some((Arc::clone(coded.values()), strings));
        if let Some(nulls) = coded.nulls().filter(|nulls| nulls.null_count() > 0) {
            let valid = Column::of_bools(nulls.inner().clone(), None).take(rows)?;
            let valid = NullBuffer::new(valid.true_rows());
            let nulls = NullBuffer::union(column.nulls.as_ref(), Some(&valid));
            column = Column::new(column.data_type, column.values, nulls);
        }
        Ok(column)
    }
}
