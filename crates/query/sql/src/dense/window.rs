//! The state of all aggregates for one window of consecutive OneIDs.
//!
//! An *offset* is a OneID minus the first one of the window. Each selection numbers its people in
//! the order in which they appear; these numbers are the group indexes of its accumulators.

use std::sync::Arc;

use arrow::array::{
    Array, ArrayRef, AsArray, BooleanArray, Int64Array, RecordBatch, UInt32Array, new_empty_array,
};
use arrow::compute::prep_null_mask_filter;
use arrow::datatypes::Int64Type;
use datafusion::common::Result;
use datafusion::common::cast::as_boolean_array;
use datafusion::logical_expr::{EmitTo, GroupsAccumulator};

use super::program::{Aggregate, Program, Selection, Unmatched};
use super::spread::{with_nulls, with_zeros};
use crate::tables::WindowSize;

/// The state of one selection.
struct Groups {
    /// By offset: the group index plus one, or 0 for a person without selected rows.
    slots: Vec<u16>,
    /// By group index.
    offsets: Vec<u32>,
    /// By group index, if the selection counts rows.
    row_counts: Vec<u64>,
    accumulators: Vec<Box<dyn GroupsAccumulator>>,
}

impl Groups {
    /// Replaces each of `indexes`, an offset, with its group index.
    fn assign(&mut self, indexes: &mut [usize]) {
        let mut count = self.offsets.len();
        let most = self.slots.len().min(count + indexes.len());
        self.offsets.resize(most + 1, 0);
        let (slots, offsets) = (self.slots.as_mut_slice(), self.offsets.as_mut_slice());
        // Without a branch: whether a row is a person's first cannot be predicted.
        for index in indexes {
            let known = slots[*index];
            offsets[count] = *index as u32;
            count += usize::from(known == 0);
            let slot = known | (count as u16 * u16::from(known == 0));
            slots[*index] = slot;
            *index = slot as usize - 1;
        }
        self.offsets.truncate(count);
    }

    fn bytes(&self) -> usize {
        let accumulators = self.accumulators.iter();
        let accumulated: usize = accumulators.map(|accumulator| accumulator.size()).sum();
        accumulated
            + self.slots.len() * size_of::<u16>()
            + self.offsets.capacity() * size_of::<u32>()
            + self.row_counts.capacity() * size_of::<u64>()
    }
}

/// The state of all selections. It is reused for one window after the other.
pub(super) struct Window {
    program: Arc<Program>,
    /// By offset: whether the person has a row.
    present: Vec<u64>,
    /// By offset, if any selection counts rows: the person's rows.
    row_counts: Vec<u64>,
    /// By offset: the person's position in the output.
    ranks: Vec<u16>,
    groups: Vec<Groups>,
}

impl Window {
    pub(super) fn new(program: Arc<Program>, size: WindowSize) -> Result<Self> {
        let size = usize::from(u16::try_from(size.0).expect("the rule limits windows to 32,768"));
        let mut groups = Vec::with_capacity(program.selections.len());
        for selection in &program.selections {
            let aggregates = selection.aggregates.iter();
            let accumulators = aggregates.map(Aggregate::accumulator);
            groups.push(Groups {
                slots: vec![0; size],
                offsets: Vec::new(),
                row_counts: Vec::new(),
                accumulators: accumulators.collect::<Result<_>>()?,
            });
        }
        let counts_rows = program.selections.iter().any(|one| one.counts_rows);
        Ok(Self {
            program,
            present: vec![0; size.div_ceil(64)],
            row_counts: vec![0; if counts_rows { size } else { 0 }],
            ranks: vec![0; size],
            groups,
        })
    }

    /// The memory in use.
    pub(super) fn bytes(&self) -> usize {
        let groups: usize = self.groups.iter().map(Groups::bytes).sum();
        groups
            + (self.present.len() + self.row_counts.len()) * size_of::<u64>()
            + self.ranks.len() * size_of::<u16>()
    }

    /// Adds `batch`, all of whose rows are in the window that begins at the OneID `start`.
    pub(super) fn update(&mut self, start: i64, batch: &RecordBatch) -> Result<()> {
        let offsets = Vec::from_iter(offsets_of(batch, self.program.key, start));
        self.mark(offsets.iter().copied());
        if !self.row_counts.is_empty() {
            count_rows(&mut self.row_counts, &offsets);
        }
        let selections = &self.program.selections;
        let routed = self.program.router.route(batch, selections.len());
        for ((selection, groups), routed) in selections.iter().zip(&mut self.groups).zip(routed) {
            if selection.is_routed && routed.is_empty() {
                continue;
            }
            let candidates = selection.is_routed.then(|| UInt32Array::from(routed));
            let rows = selected(selection, batch, candidates)?;
            let mut indexes: Vec<usize> = match &rows {
                Some(rows) if rows.is_empty() => continue,
                Some(rows) => {
                    Vec::from_iter(rows.values().iter().map(|row| offsets[*row as usize]))
                }
                None => offsets.clone(),
            };
            groups.assign(&mut indexes);
            let count = groups.offsets.len();
            if selection.counts_rows {
                groups.row_counts.resize(count, 0);
                count_rows(&mut groups.row_counts, &indexes);
            }
            let arguments = selection.arguments.evaluate(batch, rows.as_ref())?;
            let accumulators = groups.accumulators.iter_mut();
            for (accumulator, aggregate) in accumulators.zip(&selection.aggregates) {
                let argument = std::slice::from_ref(&arguments[aggregate.argument]);
                accumulator.update_batch(argument, &indexes, None, count)?;
            }
        }
        Ok(())
    }

    /// The ascending OneIDs of the window that begins at `start`, followed by the aggregates.
    /// The window is empty afterwards.
    pub(super) fn finish(&mut self, start: i64) -> Result<Vec<ArrayRef>> {
        let oneids = self.take_people(start);
        let people = oneids.len();
        let oneids: ArrayRef = Arc::new(Int64Array::from(oneids));
        let accumulators = self.groups.iter().map(|groups| groups.accumulators.len());
        let mut columns = vec![oneids; 1 + accumulators.sum::<usize>()];
        for (selection, groups) in self.program.selections.iter().zip(&mut self.groups) {
            let (ranks, slots) = (self.ranks.as_slice(), groups.slots.as_mut_slice());
            let positions = Vec::from_iter(groups.offsets.iter().map(|offset| {
                slots[*offset as usize] = 0;
                u32::from(ranks[*offset as usize])
            }));
            let has_all_rows = |group: usize| {
                groups.row_counts[group] == self.row_counts[groups.offsets[group] as usize]
            };
            let accumulators = groups.accumulators.iter_mut();
            for (accumulator, aggregate) in accumulators.zip(&selection.aggregates) {
                let values = if positions.is_empty() {
                    new_empty_array(aggregate.function.field().data_type())
                } else {
                    accumulator.evaluate(EmitTo::All)?
                };
                columns[1 + aggregate.position] = match aggregate.unmatched {
                    Unmatched::Null => with_nulls(&values, &positions, people)?,
                    Unmatched::Zero => with_zeros(&values, &positions, people, |_| false)?,
                    Unmatched::ElseZero => with_zeros(&values, &positions, people, has_all_rows)?,
                };
            }
            groups.offsets.clear();
            groups.row_counts.clear();
        }
        self.row_counts.fill(0);
        Ok(columns)
    }

    /// For an unfiltered program: ranks the people of `batches`, which are all rows of a window,
    /// and returns their ascending OneIDs. With ranks as group indexes, results need no spreading.
    pub(super) fn rank(&mut self, start: i64, batches: &[RecordBatch]) -> Result<ArrayRef> {
        for batch in batches {
            self.mark(offsets_of(batch, self.program.key, start));
        }
        let oneids = self.take_people(start);
        // Without a filter, DataFusion assumes that a batch has a row for every new group.
        let none = BooleanArray::from(Vec::<bool>::new());
        self.accumulate(&batches[0].slice(0, 1), &[], Some(&none), oneids.len())?;
        Ok(Arc::new(Int64Array::from(oneids)))
    }

    /// Adds one of the batches that were ranked, which together have `people`.
    pub(super) fn update_ranked(
        &mut self,
        start: i64,
        batch: &RecordBatch,
        people: usize,
    ) -> Result<()> {
        let (offsets, ranks) = (
            offsets_of(batch, self.program.key, start),
            self.ranks.as_slice(),
        );
        let indexes = Vec::from_iter(offsets.map(|offset| usize::from(ranks[offset])));
        self.accumulate(batch, &indexes, None, people)
    }

    /// The aggregates of the ranked people. The window is empty afterwards.
    pub(super) fn finish_ranked(&mut self) -> Result<Vec<ArrayRef>> {
        let accumulators = self.groups[0].accumulators.iter_mut();
        accumulators.map(|own| own.evaluate(EmitTo::All)).collect()
    }

    /// Adds as many rows of `batch` as there are `indexes`.
    fn accumulate(
        &mut self,
        batch: &RecordBatch,
        indexes: &[usize],
        filter: Option<&BooleanArray>,
        people: usize,
    ) -> Result<()> {
        let selection = &self.program.selections[0];
        let arguments = selection.arguments.evaluate(batch, None)?;
        let accumulators = self.groups[0].accumulators.iter_mut();
        for (accumulator, aggregate) in accumulators.zip(&selection.aggregates) {
            let argument = arguments[aggregate.argument].slice(0, indexes.len());
            accumulator.update_batch(&[argument], indexes, filter, people)?;
        }
        Ok(())
    }

    fn mark(&mut self, offsets: impl Iterator<Item = usize>) {
        let present = self.present.as_mut_slice();
        offsets.for_each(|offset| present[offset / 64] |= 1 << (offset % 64));
    }

    /// Clears `present` and sets `ranks`; the OneIDs of the people, ascending.
    fn take_people(&mut self, start: i64) -> Vec<i64> {
        let count: u32 = self.present.iter().map(|word| word.count_ones()).sum();
        let mut oneids = Vec::with_capacity(count as usize);
        for (number, word) in self.present.iter_mut().enumerate() {
            let mut bits = std::mem::take(word);
            while bits != 0 {
                let offset = number * 64 + bits.trailing_zeros() as usize;
                self.ranks[offset] = oneids.len() as u16;
                oneids.push(start + offset as i64);
                bits &= bits - 1;
            }
        }
        oneids
    }
}

fn offsets_of(batch: &RecordBatch, key: usize, start: i64) -> impl Iterator<Item = usize> {
    let oneids = batch.column(key).as_primitive::<Int64Type>().values();
    oneids.iter().map(move |oneid| (oneid - start) as usize)
}

fn count_rows(counts: &mut [u64], indexes: &[usize]) {
    for index in indexes {
        counts[*index] += 1;
    }
}

/// Those of `candidates` that pass the selection's residual filter; `None`: all rows of `batch`.
fn selected(
    selection: &Selection,
    batch: &RecordBatch,
    candidates: Option<UInt32Array>,
) -> Result<Option<UInt32Array>> {
    let Some(residual) = &selection.residual else {
        return Ok(candidates);
    };
    let passes = residual.evaluate(batch, candidates.as_ref())?;
    let mut passes = as_boolean_array(&passes[0])?.clone();
    if passes.null_count() > 0 {
        passes = prep_null_mask_filter(&passes);
    }
    if passes.true_count() == passes.len() {
        return Ok(candidates);
    }
    let indexes = passes.values().set_indices();
    let rows: Vec<u32> = match &candidates {
        Some(candidates) => indexes.map(|index| candidates.value(index)).collect(),
        None => indexes.map(|index| index as u32).collect(),
    };
    Ok(Some(rows.into()))
}
