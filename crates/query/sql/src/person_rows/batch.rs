//! Some rows with the columns that questions read.

use std::sync::{Arc, OnceLock};

use arrow::array::{Array, ArrayRef, Int64Array, NullArray, RecordBatch};
use arrow::datatypes::DataType;
use tagma_cells::convert_column;
use tagma_core::Value;
use tagma_core::schema::{Name, TableSchema};
use tagma_core::segment::scalar::{EvalError, Input, eval};
use tagma_core::segment::{Node, NodeKind, RowSource};

use super::arithmetic;
use super::cells::{Cells, Kept};
use super::error::Error;
use super::uniform::is_uniform;
use crate::arrow_types::{ONEID, SEQ, column_data_type};
use crate::columns::numbers;

/// Rows of people, in the order of their OneIDs.
#[derive(Debug, Clone)]
pub(super) struct RowBatch {
    pub(super) oneids: Int64Array,
    /// Arrival. It has arbitrary values if no query depends on it, because `_seq` is not read then.
    pub(super) seqs: Int64Array,
    /// The declared time.
    pub(super) time: Option<ArrayRef>,
    /// By place in `RowSource::columns`; those of a reference table are put in by the lookup.
    /// Strings may be dictionary-coded and decimals of 64 bits, so read them through [`Cells`].
    pub(super) columns: Vec<ArrayRef>,
    /// By the same: whether all rows have one text; see [`RowBatch::is_uniform`].
    pub(super) uniform: OnceLock<Vec<bool>>,
}

impl RowBatch {
    /// Reads stored rows as the table declares them.
    pub(super) fn of(source: &RowSource, stored: &RecordBatch) -> Result<Self, Error> {
        let table = &source.table;
        let time = source.time_column().map(|column| &column.name);
        let own = source.columns.iter().filter(|column| !column.joined);
        let arrival = stored.column_by_name(SEQ).map_or(ONEID, |_| SEQ);
        Ok(Self {
            oneids: numbers(stored, ONEID)?.clone(),
            seqs: numbers(stored, arrival)?.clone(),
            time: time.map(|time| declared(table, stored, time)).transpose()?,
            columns: own
                .map(|column| declared(table, stored, &column.name))
                .collect::<Result<_, _>>()?,
            uniform: OnceLock::new(),
        })
    }

    /// Rows with `columns` columns that are not read. `zeros` stand for OneIDs and arrivals.
    pub(super) fn placeholders(columns: usize, zeros: Int64Array) -> Self {
        let unread: ArrayRef = Arc::new(NullArray::new(zeros.len()));
        Self {
            oneids: zeros.clone(),
            seqs: zeros,
            time: None,
            columns: vec![unread; columns],
            uniform: OnceLock::new(),
        }
    }

    /// Whether a column has one text in all rows. A single row is not asked.
    pub(super) fn is_uniform(&self, place: usize) -> bool {
        let uniform = || self.columns.iter().map(is_uniform).collect();
        self.uniform.get_or_init(uniform).get(place) == Some(&true)
    }

    /// The first row alone.
    pub(super) fn first(&self) -> Self {
        Self {
            oneids: self.oneids.slice(0, 1),
            seqs: self.seqs.slice(0, 1),
            time: self.time.as_ref().map(|time| time.slice(0, 1)),
            columns: self
                .columns
                .iter()
                .map(|column| column.slice(0, 1))
                .collect(),
            uniform: OnceLock::new(),
        }
    }

    pub(super) fn rows(&self) -> usize {
        self.oneids.len()
    }

    /// The value of a column in an expression.
    fn value(&self, place: usize, row: usize, node: &Node) -> Result<Value, EvalError> {
        let column = self.columns.get(place);
        let cells = column.and_then(|column| Cells::of(column).ok());
        let cells = cells.ok_or(EvalError::Malformed("row column"))?;
        Ok(cells.cell(row)?.value(node.value_type))
    }

    /// The value of a node for one row.
    pub(super) fn eval(&self, prepared: &PreparedNode<'_>, row: usize) -> Result<Value, EvalError> {
        let mut failed = None;
        let value = eval(prepared.node, &mut |input| {
            let Input::Column(place) = input else {
                return Value::Null;
            };
            let column = prepared.columns.iter().find(|(own, _)| *own == place);
            let value = match column {
                Some((_, node)) => self.value(place, row, node),
                None => Err(EvalError::Malformed("row column")),
            };
            value.unwrap_or_else(|error| {
                failed.get_or_insert(error);
                Value::Null
            })
        });
        match failed {
            Some(error) => Err(error),
            None => value,
        }
    }

    /// The values of a node for `rows`, which are the only ones that may be read. Errors are
    /// reported to `fail`.
    pub(super) fn cells(
        &self,
        node: &Node,
        rows: &[u32],
        fail: &mut dyn FnMut(usize, EvalError),
    ) -> Result<Cells<'_>, Error> {
        if let NodeKind::Column(place) = node.kind {
            let column = self.columns.get(place);
            return Cells::of(column.ok_or(Error::Shape("a column was not read"))?);
        }
        if arithmetic::is_worthwhile(self, rows)
            && let Some(numbers) = arithmetic::numbers(self, node)
        {
            return Ok(numbers);
        }
        let mut values = vec![Kept::Null; self.rows()];
        let prepared = PreparedNode::new(node);
        for row in rows.iter().map(|row| *row as usize) {
            match self.eval(&prepared, row) {
                Ok(value) => values[row] = Kept::of(value),
                Err(error) => fail(row, error),
            }
        }
        Ok(Cells::Computed(values))
    }
}

/// A node with the columns that it reads.
pub(super) struct PreparedNode<'n> {
    node: &'n Node,
    /// The place of each, and the node that names it.
    columns: Vec<(usize, &'n Node)>,
}

impl<'n> PreparedNode<'n> {
    pub(super) fn new(node: &'n Node) -> Self {
        let mut columns = Vec::new();
        let mut open = vec![node];
        while let Some(part) = open.pop() {
            if let NodeKind::Column(place) = part.kind {
                columns.push((place, part));
            }
            open.extend(part.operands());
        }
        Self { node, columns }
    }
}

/// A stored column with its declared type: rows that a later, wider schema has stored fit it.
/// Strings keep their dictionary, and decimals their 64 bits.
pub(super) fn declared(
    table: &TableSchema,
    stored: &RecordBatch,
    name: &Name,
) -> Result<ArrayRef, Error> {
    let array = stored.column_by_name(name.as_str());
    let array = array.ok_or(Error::Shape("a column is not stored"))?;
    let column = table.column(name.as_str());
    let column = column.ok_or(Error::Shape("a column is not declared"))?;
    let data_type = column_data_type(column.column_type);
    match (array.data_type(), &data_type) {
        (DataType::Dictionary(..), DataType::Utf8) => Ok(Arc::clone(array)),
        (DataType::Decimal64(digits, scale), DataType::Decimal128(digits_max, wanted))
            if digits <= digits_max && scale == wanted =>
        {
            Ok(Arc::clone(array))
        }
        _ => Ok(convert_column(array, &data_type)?),
    }
}
