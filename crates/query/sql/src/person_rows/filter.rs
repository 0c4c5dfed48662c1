//! Selects the rows of a batch by tests, the conditions that have no error for any row.
//!
//! A test that several queries share is evaluated once per batch. A test of one dictionary-coded
//! column is evaluated once per code. Most batches are of one month, so their earliest and latest
//! times decide most comparisons of a timestamp.

use std::collections::BTreeMap;

use arrow::array::{Array, ArrayRef, AsArray, DictionaryArray, new_null_array};
use arrow::buffer::BooleanBuffer;
use arrow::compute::concat;
use arrow::datatypes::{Int32Type, TimestampMicrosecondType};
use datafusion::common::HashMap;
use tagma_core::ValueType;
use tagma_core::segment::{CompareOp, Node, NodeKind};

use super::batch::RowBatch;
use super::conditions::{mask_where, truth};
use super::dictionary_cache::{CodeResults, DictionaryCache};
use super::error::Error;
use super::index_plan::columns_of;
use super::span::Span;
use crate::run::Bounds;

/// The distinct tests of a query, numbered as they are first used.
#[derive(Default)]
pub(super) struct KnownTests<'p> {
    tests: Vec<KnownTest<'p>>,
    by_node: BTreeMap<&'p Node, usize>,
    /// The same by the address of a node, so that each node is compared with others only once.
    by_address: HashMap<usize, usize>,
}

struct KnownTest<'p> {
    node: &'p Node,
    /// The only column that it reads.
    place: Option<usize>,
    /// The times for which it is TRUE, if it compares a timestamp column with constants.
    times: Option<Span>,
    /// Whether each code passes it, and then whether NULL does.
    passes: DictionaryCache<Vec<bool>>,
}

/// The rows of a batch for which some tests are TRUE.
#[derive(Clone)]
enum Passed {
    All,
    Nothing,
    Rows(BooleanBuffer),
}

/// A batch, with the tests that have been evaluated for it.
pub(super) struct BatchFilter<'b, 'p> {
    pub(super) batch: &'b RowBatch,
    known: &'b mut KnownTests<'p>,
    /// By number of the test.
    passed: Vec<Option<Passed>>,
    /// The places of timestamp columns, with bounds of their values.
    times: Vec<(usize, Option<Bounds>)>,
    /// The last result of [`Self::rows`], with its mask.
    selected: Option<(BooleanBuffer, Vec<u32>)>,
    /// How often `selected` has been set.
    selections: usize,
}

/// The rows for which all `tests` are TRUE, for a batch that shares nothing with others.
pub(super) fn certain(batch: &RowBatch, tests: &[Node]) -> Result<Vec<u32>, Error> {
    let mut codes = CodeResults::default();
    BatchFilter::new(batch, &mut codes).rows(tests)
}

impl<'p> KnownTests<'p> {
    fn number(&mut self, node: &'p Node) -> usize {
        let address = std::ptr::from_ref(node).addr();
        if let Some(number) = self.by_address.get(&address) {
            return *number;
        }
        let number = *self.by_node.entry(node).or_insert(self.tests.len());
        if number == self.tests.len() {
            let places = columns_of(node);
            let is_only = |first: &usize| places.iter().all(|place| place == first);
            self.tests.push(KnownTest {
                node,
                place: places.first().copied().filter(is_only),
                times: time_span(node),
                passes: DictionaryCache::default(),
            });
        }
        self.by_address.insert(address, number);
        number
    }
}

impl<'b, 'p> BatchFilter<'b, 'p> {
    /// `codes` belongs to the source that the batch is from.
    pub(super) fn new(batch: &'b RowBatch, codes: &'b mut CodeResults<'p>) -> Self {
        Self {
            batch,
            passed: vec![None; codes.tests.tests.len()],
            known: &mut codes.tests,
            times: Vec::new(),
            selected: None,
            selections: 0,
        }
    }

    /// Sets bounds that contain the timestamps at `place`, such as those of the batch's section.
    /// The column is then not read for a test that they decide.
    pub(super) fn set_time_bounds(&mut self, place: usize, bounds: Bounds) {
        self.times.push((place, Some(bounds)));
    }

    /// The rows for which all `tests` are TRUE, in ascending order.
    pub(super) fn rows(&mut self, tests: &'p [Node]) -> Result<Vec<u32>, Error> {
        let mask = match self.passed_all(tests)? {
            Passed::All => return Ok((0..self.batch.rows() as u32).collect()),
            Passed::Nothing => return Ok(Vec::new()),
            Passed::Rows(mask) => mask,
        };
        if let Some((known, rows)) = &self.selected
            && *known == mask
        {
            return Ok(rows.clone());
        }
        let rows = set_rows(&mask);
        self.selected = Some((mask, rows.clone()));
        self.selections += 1;
        Ok(rows)
    }

    /// A number for `rows`, the last result of [`Self::rows`], which must not be empty. Results
    /// with the same number are equal.
    pub(super) fn selection(&self, rows: &[u32]) -> usize {
        if rows.len() == self.batch.rows() {
            return 0;
        }
        self.selections
    }

    /// For each row, whether all `tests` are TRUE.
    pub(super) fn mask(
        &mut self,
        tests: impl IntoIterator<Item = &'p Node>,
    ) -> Result<BooleanBuffer, Error> {
        Ok(match self.passed_all(tests)? {
            Passed::All => BooleanBuffer::new_set(self.batch.rows()),
            Passed::Nothing => BooleanBuffer::new_unset(self.batch.rows()),
            Passed::Rows(mask) => mask,
        })
    }

    fn passed_all(&mut self, tests: impl IntoIterator<Item = &'p Node>) -> Result<Passed, Error> {
        let mut all: Option<BooleanBuffer> = None;
        for test in tests {
            let mask = match (self.passed(test)?, &all) {
                (Passed::All, _) => continue,
                (Passed::Nothing, _) => return Ok(Passed::Nothing),
                (Passed::Rows(own), Some(others)) => &own & others,
                (Passed::Rows(own), None) => own,
            };
            // In sections of other events, the first test leaves no row.
            if !mask.has_true() {
                return Ok(Passed::Nothing);
            }
            all = Some(mask);
        }
        Ok(all.map_or(Passed::All, Passed::Rows))
    }

    fn passed(&mut self, test: &'p Node) -> Result<Passed, Error> {
        let number = self.known.number(test);
        self.passed.resize(self.known.tests.len(), None);
        if let Some(passed) = &self.passed[number] {
            return Ok(passed.clone());
        }
        let passed = self.evaluate(number)?;
        self.passed[number] = Some(passed.clone());
        Ok(passed)
    }

    fn evaluate(&mut self, number: usize) -> Result<Passed, Error> {
        let batch = self.batch;
        let known = &self.known.tests[number];
        let node = known.node;
        let span = known.times;
        let Some(place) = known.place else {
            return Ok(Passed::Rows(passing(batch, node)?));
        };
        if let Some(passed) = span.and_then(|span| self.within(place, span)) {
            return Ok(passed);
        }
        let column = batch.columns.get(place);
        if let Some(coded) = column.and_then(|column| column.as_dictionary_opt::<Int32Type>()) {
            let cache = &mut self.known.tests[number].passes;
            let compute = || passing_codes(node, place, coded.values());
            if let Some(passes) = cache.get_if_worthwhile(coded, &compute)? {
                return Ok(Passed::Rows(by_code(coded, passes)));
            }
        }
        Ok(Passed::Rows(passing(batch, node)?))
    }

    /// The rows whose timestamp at `place` is in `span`; `None` for a column of another type.
    fn within(&mut self, place: usize, span: Span) -> Option<Passed> {
        let batch = self.batch;
        let column = batch.columns.get(place)?;
        let times = column.as_primitive_opt::<TimestampMicrosecondType>()?;
        let values: &[i64] = times.values();
        let bounds = if span == ANY_TIME {
            Some(Bounds { min: 0, max: 0 })
        } else if let Some((_, bounds)) = self.times.iter().find(|(own, _)| *own == place) {
            *bounds
        } else {
            // The arbitrary values of NULLs can only widen the bounds.
            let bounds = bounds_of(values);
            self.times.push((place, bounds));
            bounds
        };
        let valid = times.nulls().filter(|nulls| nulls.null_count() > 0);
        Some(match (bounds.and_then(|own| decided(span, own)), valid) {
            (Some(false), _) => Passed::Nothing,
            (Some(true), None) => Passed::All,
            (Some(true), Some(valid)) => Passed::Rows(valid.inner().clone()),
            (None, None) => Passed::Rows(mask_where(values, span.narrow())),
            (None, Some(valid)) => Passed::Rows(&mask_where(values, span.narrow()) & valid.inner()),
        })
    }
}

/// The span of `IS NOT NULL`.
const ANY_TIME: Span = Span {
    low: i128::MIN,
    high: i128::MAX,
    outside: false,
};

/// See [`KnownTest::times`].
fn time_span(test: &Node) -> Option<Span> {
    let is_time = |own: &Node| {
        own.value_type == ValueType::Timestamp && matches!(own.kind, NodeKind::Column(_))
    };
    let span = |op: CompareOp, constant: &Node| match &constant.kind {
        NodeKind::Literal(value) => Span::of(op, value, ValueType::Timestamp),
        _ => None,
    };
    match &test.kind {
        NodeKind::Compare { op, left, right } if is_time(left) => span(*op, right),
        NodeKind::Between {
            value,
            low,
            high,
            negated,
        } if is_time(value) => Some(Span {
            low: span(CompareOp::GtEq, low)?.low,
            high: span(CompareOp::LtEq, high)?.high,
            outside: *negated,
        }),
        NodeKind::IsNull { value, negated } if *negated && is_time(value) => Some(ANY_TIME),
        _ => None,
    }
}

/// Whether `span` holds the values within `bounds`, if that is the same for all of them.
fn decided(span: Span, bounds: Bounds) -> Option<bool> {
    let first = i128::from(bounds.min);
    let last = i128::from(bounds.max);
    if span.low <= first && last <= span.high {
        return Some(!span.outside);
    }
    (last < span.low || span.high < first).then_some(span.outside)
}

fn bounds_of(values: &[i64]) -> Option<Bounds> {
    let mut min = *values.first()?;
    let mut max = min;
    for value in values {
        min = min.min(*value);
        max = max.max(*value);
    }
    Some(Bounds { min, max })
}

/// The positions of the set bits.
fn set_rows(mask: &BooleanBuffer) -> Vec<u32> {
    let mut rows = vec![0; mask.count_set_bits()];
    let mut rest = rows.as_mut_slice();
    for (number, mut word) in mask.bit_chunks().iter_padded().enumerate() {
        let (own, later) = rest.split_at_mut(word.count_ones() as usize);
        for row in own {
            *row = number as u32 * 64 + word.trailing_zeros();
            word &= word - 1;
        }
        rest = later;
    }
    rows
}

fn passing(batch: &RowBatch, test: &Node) -> Result<BooleanBuffer, Error> {
    let truth = truth(batch, test)?;
    Ok(match truth.nulls() {
        Some(valid) => truth.values() & valid.inner(),
        None => truth.values().clone(),
    })
}

/// Whether each string of a dictionary, and then NULL, passes a test of the column at `place`.
fn passing_codes(test: &Node, place: usize, strings: &ArrayRef) -> Result<Vec<bool>, Error> {
    let null = new_null_array(strings.data_type(), 1);
    let column = concat(&[strings.as_ref(), null.as_ref()])?;
    let mut batch = RowBatch::placeholders(place + 1, vec![0_i64; column.len()].into());
    batch.columns[place] = column;
    Ok(passing(&batch, test)?.iter().collect())
}

/// For each row, the entry of its code in the result of [`passing_codes`].
fn by_code(column: &DictionaryArray<Int32Type>, passes: &[bool]) -> BooleanBuffer {
    let null = passes.len() - 1;
    let codes: &[i32] = column.keys().values();
    // The code of a NULL is arbitrary.
    let passed = mask_where(codes, |code| passes.get(code as usize) == Some(&true));
    match column.nulls() {
        Some(valid) if passes[null] => &passed | &!valid.inner(),
        Some(valid) => &passed & valid.inner(),
        None => passed,
    }
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use arrow::array::TimestampMicrosecondArray;
    use tagma_core::Value;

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
                let expected = Vec::from_iter(expected);
                let tests = [test];
                let found = certain(&batch, &tests).expect("a test");
                assert_eq!(found, expected, "{times:?} {op:?} {constant}");
                let mut codes = CodeResults::default();
                let mut filter = BatchFilter::new(&batch, &mut codes);
                filter.set_time_bounds(0, Bounds { min: 2, max: 4 });
                let found = filter.rows(&tests).expect("a test");
                assert_eq!(found, expected, "{times:?} {op:?} {constant}, with bounds");
            }
        }
    }

    #[test]
    fn masks_of_any_length_and_offset_become_their_rows() {
        let values = Vec::from_iter(0..200_u32);
        let holds = |value: u32| value % 7 != 3 && value / 64 != 1;
        for rows in [0, 1, 8, 63, 64, 65, 128, 195] {
            let expected = Vec::from_iter((0..rows as u32).filter(|row| holds(row + 5)));
            assert_eq!(set_rows(&mask_where(&values[5..5 + rows], holds)), expected);
            assert_eq!(
                set_rows(&mask_where(&values, holds).slice(5, rows)),
                expected
            );
        }
    }
}
