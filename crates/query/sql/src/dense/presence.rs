//! `bool_or(TRUE)`, with which a shared scan finds the groups that have a row for a tag.

use std::sync::Arc;

use arrow::array::{ArrayRef, BooleanArray};
use arrow::buffer::{BooleanBuffer, NullBuffer};
use datafusion::common::Result;
use datafusion::logical_expr::{EmitTo, GroupsAccumulator};

use super::distinct::single_phase;

/// The accumulator. Unlike DataFusion's, it reads no values and writes no single bits.
#[derive(Debug, Default)]
pub(super) struct Presence {
    /// By group index.
    has_row: Vec<bool>,
}

impl GroupsAccumulator for Presence {
    fn update_batch(
        &mut self,
        _values: &[ArrayRef],
        groups: &[usize],
        filter: Option<&BooleanArray>,
        group_count: usize,
    ) -> Result<()> {
        self.has_row.resize(group_count, false);
        let has_row = self.has_row.as_mut_slice();
        if let Some(filter) = filter {
            for (group, passes) in groups.iter().zip(filter) {
                has_row[*group] |= passes == Some(true);
            }
        } else {
            for group in groups {
                has_row[*group] = true;
            }
        }
        Ok(())
    }

    fn evaluate(&mut self, emit_to: EmitTo) -> Result<ArrayRef> {
        let has_row = emit_to.take_needed(&mut self.has_row);
        let bits = BooleanBuffer::collect_bool(has_row.len(), |group| has_row[group]);
        let nulls = NullBuffer::new(bits.clone());
        Ok(Arc::new(BooleanArray::new(bits, Some(nulls))))
    }

    fn state(&mut self, _: EmitTo) -> Result<Vec<ArrayRef>> {
        single_phase()
    }

    fn merge_batch(&mut self, _: &[ArrayRef], _: &[usize], _: usize) -> Result<()> {
        single_phase()
    }

    fn convert_to_state(&self, _: &[ArrayRef], _: Option<&BooleanArray>) -> Result<Vec<ArrayRef>> {
        single_phase()
    }

    fn size(&self) -> usize {
        self.has_row.capacity()
    }
}
