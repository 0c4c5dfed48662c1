//! Values and conditions of the segment language, for the rows of a frame.
//!
//! They are computed a column at a time. That may fail for a value that no row needs, such as that
//! of a branch not taken. [`tagma_core::segment::scalar`] then decides for each row of that frame.

use std::sync::Arc;

use arrow::array::{
    ArrayRef, AsArray, BooleanArray, Date32Array, Decimal128Array, StringArray,
    TimestampMicrosecondArray,
};
use arrow::buffer::BooleanBuffer;
use arrow::datatypes::DataType;
use arrow::error::ArrowError;
use tagma_blocks::{self as blocks, Column, Expr, Frame, Function, Values};
use tagma_core::number::DIGITS_MAX;
use tagma_core::segment::scalar::{EvalError, Input, eval};
use tagma_core::segment::{CompareOp, LikePattern, Node, NodeKind};
use tagma_core::{Value, ValueType};

use super::cells::{Cell, Kept, cell_of};
use crate::arrow_types::{UTC, timestamp_type};
use crate::tables::Error;

/// Receives each row that has no value.
pub(super) type Fail<'a> = &'a mut dyn FnMut(usize, EvalError);

/// A node as a function of the columns that it reads.
#[derive(Debug)]
pub(super) struct Scalar {
    pub(super) node: Node,
    /// For each argument, the place by which `node` names it, and its type.
    pub(super) inputs: Vec<(usize, ValueType)>,
}

/// A value for each row.
#[derive(Debug)]
pub(super) struct Formula {
    pub(super) expr: Expr,
    pub(super) scalar: Scalar,
    /// The arguments of `scalar`.
    pub(super) columns: Vec<Expr>,
}

/// A condition on a row: TRUE where all of its parts are.
#[derive(Debug)]
pub(super) struct Condition {
    /// They have no error for any row.
    pub(super) tests: Vec<Formula>,
    /// All of them are asked about each row that the tests leave.
    pub(super) checks: Vec<Formula>,
}

impl Scalar {
    pub(super) fn value(&self, arguments: &[Column], row: usize) -> Result<Value, EvalError> {
        let mut failed = None;
        let value = eval(&self.node, &mut |input| {
            let mut inputs = self.inputs.iter().zip(arguments);
            let found = inputs.find(|((place, _), _)| input == Input::Column(*place));
            let Some(((_, value_type), column)) = found else {
                return Value::Null;
            };
            let cell = cell_of(column, row).unwrap_or_else(|error| {
                failed.get_or_insert(error);
                Cell::Null
            });
            cell.value(*value_type)
        });
        failed.map_or(value, Err)
    }

    fn values(&self, arguments: &[Column], rows: usize, fail: Fail<'_>) -> ArrayRef {
        let values = (0..rows).map(|row| {
            Kept::of(self.value(arguments, row).unwrap_or_else(|error| {
                fail(row, error);
                Value::Null
            }))
        });
        array_of(&Vec::from_iter(values), self.node.value_type)
    }
}

impl Function for Scalar {
    fn call(&self, arguments: Vec<ArrayRef>, rows: usize) -> blocks::Result<ArrayRef> {
        if let [only] = arguments.as_slice()
            && let Some(truths) = only.as_string_opt().and_then(|own| tested(&self.node, own))
        {
            return Ok(Arc::new(truths));
        }
        let columns = arguments.iter().map(Column::from_arrow);
        let columns = columns.collect::<blocks::Result<Vec<_>>>()?;
        let mut failed = None;
        let values = self.values(&columns, rows, &mut |_, error| failed = Some(error));
        let failed = failed.map(|error| ArrowError::ExternalError(Box::new(error)));
        failed.map_or(Ok(values), Err)
    }
}

/// The result of a plain test of one column, whose `texts` may all differ, as order numbers do.
fn tested(test: &Node, texts: &StringArray) -> Option<BooleanArray> {
    fn text_of(value: &Value) -> Option<&str> {
        let Value::Text(text) = value else {
            return None;
        };
        Some(text)
    }
    let NodeKind::Column(_) = test.operands().first()?.kind else {
        return None;
    };
    Some(match &test.kind {
        NodeKind::Compare { op, right, .. } => {
            let NodeKind::Literal(Value::Text(constant)) = &right.kind else {
                return None;
            };
            match op {
                CompareOp::Eq => BooleanArray::from_unary(texts, |text| text == constant),
                _ => BooleanArray::from_unary(texts, |text| op.holds(text.cmp(constant))),
            }
        }
        NodeKind::In { list, negated, .. } => {
            let list = list.iter().map(text_of).collect::<Option<Vec<_>>>()?;
            BooleanArray::from_unary(texts, |text| list.binary_search(&text).is_ok() != *negated)
        }
        NodeKind::Like {
            pattern, negated, ..
        } => {
            let pattern = LikePattern::new(pattern);
            BooleanArray::from_unary(texts, |text| pattern.matches(text) != *negated)
        }
        NodeKind::Prefix { start, .. } => {
            BooleanArray::from_unary(texts, |text| text.starts_with(start))
        }
        NodeKind::Contains { part, .. } => {
            BooleanArray::from_unary(texts, |text| text.contains(part))
        }
        _ => return None,
    })
}

/// The same values, with codes if they are the plain strings of a decoded batch.
pub(super) fn encoded(column: Column) -> Result<Column, Error> {
    if column.data_type == DataType::Utf8 && matches!(column.values, Values::Other(_)) {
        return Ok(Column::from_arrow(&column.to_arrow()?)?);
    }
    Ok(column)
}

impl Formula {
    /// Its values, with NULL for each row that `fail` receives. Numbers have the node's scale.
    pub(super) fn evaluate(&self, frame: &Frame, fail: Fail<'_>) -> Result<Column, Error> {
        if let Ok(values) = self.expr.evaluate(frame) {
            return encoded(values);
        }
        let columns = self
            .columns
            .iter()
            .map(|column| encoded(column.evaluate(frame)?));
        let columns = columns.collect::<Result<Vec<_>, _>>()?;
        let values = self.scalar.values(&columns, frame.rows(), fail);
        Ok(Column::from_arrow(&values)?)
    }

    /// The same, or [`Error::Row`] if a row has no value.
    pub(super) fn values(&self, frame: &Frame) -> Result<Column, Error> {
        strictly(|fail| self.evaluate(frame, fail))
    }
}

impl Condition {
    /// Whether it is TRUE for each row.
    pub(super) fn mask(&self, frame: &Frame, fail: Fail<'_>) -> Result<BooleanBuffer, Error> {
        let tested = strictly(|fail| all_true(&self.tests, frame, fail))?;
        if self.checks.is_empty() {
            return Ok(tested);
        }
        let checked = all_true(&self.checks, frame, &mut |row, error| {
            if tested.value(row) {
                fail(row, error);
            }
        })?;
        Ok(&tested & &checked)
    }

    /// The rows for which it is TRUE. `fail` receives the person of each that has no value.
    pub(super) fn filter(
        &self,
        frame: &Frame,
        fail: &mut dyn FnMut(i64, EvalError),
    ) -> Result<Frame, Error> {
        let tests = Vec::from_iter(self.tests.iter().map(|test| test.expr.clone()));
        let tested = match Expr::filter(&tests, frame.clone()) {
            Ok(tested) => tested,
            Err(_) => frame.filtered(&strictly(|fail| all_true(&self.tests, frame, fail))?),
        };
        if self.checks.is_empty() {
            return Ok(tested);
        }
        let checked = all_true(&self.checks, &tested, &mut |row, error| {
            if let Ok(people) = tested.people() {
                fail(people.value(row), error);
            }
        })?;
        Ok(tested.filtered(&checked))
    }

    /// The same, or [`Error::Row`] if a row has no value.
    pub(super) fn rows(&self, frame: &Frame) -> Result<Frame, Error> {
        strictly(|fail| self.filter(frame, &mut |_, error| fail(0, error)))
    }
}

fn all_true(parts: &[Formula], frame: &Frame, fail: Fail<'_>) -> Result<BooleanBuffer, Error> {
    let mut all = BooleanBuffer::new_set(frame.rows());
    for part in parts {
        all = &all & &part.evaluate(frame, fail)?.true_rows();
    }
    Ok(all)
}

/// The result of `compute`, unless a row fails.
fn strictly<T>(compute: impl FnOnce(Fail<'_>) -> Result<T, Error>) -> Result<T, Error> {
    let mut failed = None;
    let result = compute(&mut |_, error| {
        failed.get_or_insert(error);
    })?;
    failed.map_or(Ok(result), |error| Err(Error::Row(error)))
}

/// The type of computed values. An integer may have 38 digits.
pub(super) fn computed_type(value_type: ValueType) -> DataType {
    match value_type {
        ValueType::Int | ValueType::Decimal(_) => {
            DataType::Decimal128(DIGITS_MAX as u8, value_type.scale().cast_signed())
        }
        ValueType::Text => DataType::Utf8,
        ValueType::Date => DataType::Date32,
        ValueType::Timestamp => timestamp_type(UTC),
        // No value of a row is a set.
        ValueType::Bool | ValueType::Null | ValueType::Set => DataType::Boolean,
    }
}

/// `values` with the [`computed_type`] of `value_type`.
pub(super) fn array_of(values: &[Kept], value_type: ValueType) -> ArrayRef {
    let numbers = values.iter().map(|value| match value {
        Kept::Number(number) => Some(*number),
        Kept::Null | Kept::Text(_) => None,
    });
    let texts = values.iter().map(|value| match value {
        Kept::Text(text) => Some(&**text),
        Kept::Null | Kept::Number(_) => None,
    });
    let narrow = numbers.clone().map(|own| Some(own? as i64));
    match computed_type(value_type) {
        DataType::Utf8 => Arc::new(StringArray::from_iter(texts)),
        DataType::Boolean => Arc::new(BooleanArray::from_iter(narrow.map(|own| Some(own? != 0)))),
        DataType::Date32 => Arc::new(Date32Array::from_iter(narrow.map(|own| Some(own? as i32)))),
        DataType::Timestamp(_, zone) => {
            Arc::new(TimestampMicrosecondArray::from_iter(narrow).with_timezone_opt(zone))
        }
        decimal => Arc::new(Decimal128Array::from_iter(numbers).with_data_type(decimal)),
    }
}
