//! Selects the rows of a batch by tests, the conditions that have no error for any row.
//!
//! A test that several queries share is evaluated once per batch. A test of one dictionary-coded
//! column is evaluated once per code. Most batches are of one month, so their earliest and latest
//! times decide most comparisons of a timestamp.

use std::collections::BTreeMap;

use arrow::array::{
    Array, ArrayRef, AsArray, DictionaryArray, TimestampMicrosecondArray, new_null_array,
};
use arrow::buffer::BooleanBuffer;
use arrow::compute::concat;
use arrow::datatypes::{Int32Type, TimestampMicrosecondType};
use tagma_core::ValueType;
use tagma_core::segment::{Node, NodeKind};

use super::batch::RowBatch;
use super::conditions::truth;
use super::dictionary_cache::CodeResults;
use super::error::Error;
use super::index_plan::columns_of;
use super::span::Span;
use crate::run::Bounds;

/// A batch, with the tests that have been evaluated for it.
pub(super) struct BatchFilter<'b, 'p> {
    pub(super) batch: &'b RowBatch,
    codes: &'b mut CodeResults<'p>,
    /// By test, the rows for which it is TRUE.
    passed: BTreeMap<&'p Node, BooleanBuffer>,
    /// By place, the result of [`time_bounds`] for the columns that have been compared.
    times: BTreeMap<usize, Option<Bounds>>,
}

/// The rows for which all `tests` are TRUE, for a batch that shares nothing with others.
pub(super) fn certain(batch: &RowBatch, tests: &[Node]) -> Result<Vec<u32>, Error> {
    let mut codes = CodeResults::default();
    BatchFilter::new(batch, &mut codes).rows(tests)
}

impl<'b, 'p> BatchFilter<'b, 'p> {
    /// `codes` belongs to the section that the batch is from.
    pub(super) fn new(batch: &'b RowBatch, codes: &'b mut CodeResults<'p>) -> Self {
        Self {
            batch,
            codes,
            passed: BTreeMap::new(),
            times: BTreeMap::new(),
        }
    }

    /// The rows for which all `tests` are TRUE, in ascending order.
    pub(super) fn rows(&mut self, tests: &'p [Node]) -> Result<Vec<u32>, Error> {
        if tests.is_empty() {
            return Ok((0..self.batch.rows() as u32).collect());
        }
        Ok(self.mask(tests)?.set_indices_u32().collect())
    }

    /// For each row, whether all `tests` are TRUE.
    pub(super) fn mask(
        &mut self,
        tests: impl IntoIterator<Item = &'p Node>,
    ) -> Result<BooleanBuffer, Error> {
        let mut mask = BooleanBuffer::new_set(self.batch.rows());
        for test in tests {
            let passed = match self.passed.get(test) {
                Some(passed) => passed.clone(),
                None => self.evaluate(test)?,
            };
            mask = &mask & &passed;
            self.passed.insert(test, passed);
            // In sections of other events, the first test leaves no row.
            if !mask.has_true() {
                break;
            }
        }
        Ok(mask)
    }

    fn evaluate(&mut self, test: &'p Node) -> Result<BooleanBuffer, Error> {
        let batch = self.batch;
        match self.common_result(test) {
            Some(true) => return Ok(BooleanBuffer::new_set(batch.rows())),
            Some(false) => return Ok(BooleanBuffer::new_unset(batch.rows())),
            None => {}
        }
        if let Some((place, column)) = coded_column(batch, test) {
            let cache = self.codes.passes.entry(test).or_default();
            let compute = || passing_codes(test, place, column.values());
            if let Some(passes) = cache.get_if_worthwhile(column, &compute)? {
                return Ok(by_code(column, passes));
            }
        }
        passing(batch, test)
    }

    /// The result of a comparison of a timestamp with a constant, if it is the same for all rows.
    fn common_result(&mut self, test: &Node) -> Option<bool> {
        let NodeKind::Compare { op, left, right } = &test.kind else {
            return None;
        };
        let (NodeKind::Column(place), NodeKind::Literal(value)) = (&left.kind, &right.kind) else {
            return None;
        };
        let batch = self.batch;
        let column = batch.columns.get(*place)?;
        let times = column.as_primitive_opt::<TimestampMicrosecondType>()?;
        let span = Span::of(*op, value, ValueType::Timestamp)?;
        let bounds = self.times.entry(*place);
        let bounds = (*bounds.or_insert_with(|| time_bounds(times)))?;
        let first = i128::from(bounds.min);
        let last = i128::from(bounds.max);
        if span.low <= first && last <= span.high {
            return Some(!span.outside);
        }
        (last < span.low || span.high < first).then_some(span.outside)
    }
}

/// The earliest and the latest time; `None` if there is none, or a row lacks one.
fn time_bounds(times: &TimestampMicrosecondArray) -> Option<Bounds> {
    if times.null_count() > 0 {
        return None;
    }
    let each = times.values().iter().map(|time| Bounds {
        min: *time,
        max: *time,
    });
    each.reduce(Bounds::union)
}

/// The only column that a test reads, with its place, if it is dictionary-coded.
fn coded_column<'b>(
    batch: &'b RowBatch,
    test: &Node,
) -> Option<(usize, &'b DictionaryArray<Int32Type>)> {
    let places = columns_of(test);
    let first = *places.first()?;
    let column = batch.columns.get(first)?.as_dictionary_opt::<Int32Type>()?;
    let is_only = places.iter().all(|place| *place == first);
    is_only.then_some((first, column))
}

fn passing(batch: &RowBatch, test: &Node) -> Result<BooleanBuffer, Error> {
    let truth = truth(batch, test)?;
    Ok(match truth.nulls() {
        Some(valid) => truth.values() & valid.inner(),
        None => truth.values().clone(),
    })
}

/// Whether each string of a dictionary, and then NULL, passes a test of the column at `place`.
fn passing_codes(test: &Node, place: usize, strings: &ArrayRef) -> Result<BooleanBuffer, Error> {
    let null = new_null_array(strings.data_type(), 1);
    let column = concat(&[strings.as_ref(), null.as_ref()])?;
    let mut batch = RowBatch::placeholders(place + 1, vec![0_i64; column.len()].into());
    batch.columns[place] = column;
    passing(&batch, test)
}

/// For each row, the entry of its code in the result of [`passing_codes`].
fn by_code(column: &DictionaryArray<Int32Type>, passes: &BooleanBuffer) -> BooleanBuffer {
    let null = passes.len() - 1;
    let codes: &[i32] = column.keys().values();
    // The code of a NULL is arbitrary.
    let is_passed = |row: usize| passes.value((codes[row] as usize).min(null));
    let passed = BooleanBuffer::collect_bool(codes.len(), is_passed);
    match column.nulls() {
        Some(valid) if passes.value(null) => &passed | &!valid.inner(),
        Some(valid) => &passed & valid.inner(),
        None => passed,
    }
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use tagma_core::Value;
    use tagma_core::segment::CompareOp;

    use super::*;

    #[test]
    fn times_are_compared_as_row_by_row_on_either_side_of_their_bounds() {
        use CompareOp::{Eq, Gt, GtEq, Lt, LtEq, NotEq};
        let operand = |kind: NodeKind| {
            let value_type = ValueType::Timestamp;
            Box::new(Node { value_type, kind })
        };
        let columns: [[Option<i64>; 3]; 3] = [
            [Some(4), Some(2), Some(3)],
            [Some(3); 3],
            [Some(4), None, Some(2)],
        ];
        for times in columns {
            let mut batch = RowBatch::placeholders(1, vec![0_i64; 3].into());
            batch.columns[0] = Arc::new(TimestampMicrosecondArray::from(times.to_vec()));
            let ops = [Eq, NotEq, Lt, LtEq, Gt, GtEq];
            for (constant, op) in (1..=5_i64).flat_map(|constant| ops.map(|op| (constant, op))) {
                let test = Node {
                    value_type: ValueType::Bool,
                    kind: NodeKind::Compare {
                        op,
                        left: operand(NodeKind::Column(0)),
                        right: operand(NodeKind::Literal(Value::Timestamp(constant))),
                    },
                };
                let holds = |time: i64| op.holds(time.cmp(&constant));
                let expected = (0..3_u32).filter(|row| times[*row as usize].is_some_and(holds));
                let found = certain(&batch, &[test]).expect("a test");
                assert_eq!(
                    found,
                    Vec::from_iter(expected),
                    "{times:?} {op:?} {constant}"
                );
            }
        }
    }
}
