//! Selects the rows of a batch by tests, the conditions that have no error for any row.
//!
//! A test that several queries share is evaluated once per batch. A test of one dictionary-coded
//! column is evaluated once per code.

use std::collections::BTreeMap;

use arrow::array::{Array, ArrayRef, AsArray, DictionaryArray, new_null_array};
use arrow::buffer::BooleanBuffer;
use arrow::compute::concat;
use arrow::datatypes::Int32Type;
use tagma_core::segment::Node;

use super::batch::RowBatch;
use super::conditions::truth;
use super::dictionary_cache::CodeResults;
use super::error::Error;
use super::index_plan::columns_of;

/// A batch, with the tests that have been evaluated for it.
pub(super) struct BatchFilter<'b, 'p> {
    pub(super) batch: &'b RowBatch,
    codes: &'b mut CodeResults<'p>,
    /// By test, the rows for which it is TRUE.
    passed: BTreeMap<&'p Node, BooleanBuffer>,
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
        if let Some((place, column)) = coded_column(batch, test) {
            let cache = self.codes.passes.entry(test).or_default();
            let compute = || passing_codes(test, place, column.values());
            if let Some(passes) = cache.get_if_worthwhile(column, &compute)? {
                return Ok(by_code(column, passes));
            }
        }
        passing(batch, test)
    }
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
