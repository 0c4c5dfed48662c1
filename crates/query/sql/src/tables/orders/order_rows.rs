//! The orders of one window: which rows stand for them, with their totals and refunds.

use arrow::array::{RecordBatch, UInt32Array};
use arrow::buffer::BooleanBuffer;
use datafusion::common::Result;
use tagma_blocks::mask_where;
use tagma_core::schema::LineJoin;

use super::columns::{is_within, times};
use super::index::{KeyIndex, NO_MATCH};
use super::keys::{KeyColumns, KeyedRows};
use super::plan_reader::PlanReader;
use super::window::Window;
use crate::arrow_types::SEQ;
use crate::columns::numbers;
use crate::run::Bounds;

/// The rows of the orders' table. A row's *position* is its number among those of all batches.
pub(super) struct OrderRows {
    pub(super) batches: Vec<RecordBatch>,
    /// By batch, the rows that pass the conditions.
    selected: Vec<BooleanBuffer>,
    /// By position, that of the order row of its order, or [`NO_MATCH`].
    pub(super) order_of: Vec<u32>,
    /// By position of an order row, that of the row with the order's time. `None`: the same.
    pub(super) time_rows: Option<UInt32Array>,
    /// By position; empty if the source has none.
    totals: Vec<Option<i128>>,
    refunds: Vec<Option<i128>>,
}

impl OrderRows {
    /// Each selected row of `batches` whose time is within `bounds` is an order.
    pub(super) fn select(
        batches: Vec<RecordBatch>,
        join: &LineJoin,
        reader: &dyn PlanReader,
        bounds: Option<Bounds>,
    ) -> Result<Self> {
        let rows: usize = batches.iter().map(RecordBatch::num_rows).sum();
        let mut selected = Vec::with_capacity(batches.len());
        let mut order_of = vec![NO_MATCH; rows];
        let mut totals = Vec::new();
        let mut refunds = Vec::new();
        let mut offset = 0;
        for batch in &batches {
            let candidates = match bounds {
                Some(bounds) => {
                    let times = times(batch, join.time.as_str())?;
                    mask_where(&times[..], |time| is_within(time, bounds))
                }
                None => BooleanBuffer::new_set(batch.num_rows()),
            };
            let own = reader.read(batch, candidates)?;
            for row in own.selected.set_indices() {
                order_of[offset + row] = (offset + row) as u32;
            }
            for (node, values) in [(join.total(), &mut totals), (join.refund(), &mut refunds)] {
                if let Some(node) = node {
                    let found = own.numbers(node)?;
                    values.extend((0..batch.num_rows()).map(|row| found.get(row)));
                }
            }
            selected.push(own.selected);
            offset += batch.num_rows();
        }
        Ok(Self {
            batches,
            selected,
            order_of,
            time_rows: None,
            totals,
            refunds,
        })
    }

    /// The keys of the selected rows, by batch.
    pub(super) fn keys(&self, key: &KeyColumns) -> Result<Vec<KeyedRows>> {
        let batches = self.batches.iter().zip(&self.selected);
        let keys = batches.map(|(batch, selected)| key.read(batch, Some(selected)));
        keys.collect()
    }

    /// Makes one order of a person's rows with one key, as [`tagma_core::schema::LineLink`]
    /// describes. Only the orders whose earliest `time` is within `bounds` remain.
    pub(super) fn group(
        &mut self,
        window: &Window,
        key: &KeyColumns,
        time: &str,
        bounds: Option<Bounds>,
    ) -> Result<()> {
        let rows = self.order_of.len();
        let keys = self.keys(key)?;
        let index = KeyIndex::new(window, &keys);
        // By position, the lowest one of its group.
        let mut groups: Vec<u32> = Vec::with_capacity(rows);
        let mut row_times: Vec<i64> = Vec::with_capacity(rows);
        let mut seqs: Vec<i64> = Vec::with_capacity(rows);
        for (batch, keys) in self.batches.iter().zip(&keys) {
            groups.extend(index.find(keys));
            row_times.extend_from_slice(&times(batch, time)?);
            seqs.extend_from_slice(numbers(batch, SEQ)?.values());
        }
        // A selected row with a NULL in its key is its own group.
        for (group, own) in groups.iter_mut().zip(&self.order_of) {
            *group = (*group).min(*own);
        }
        let rank = |row: usize| (self.total(row).is_none(), row_times[row], seqs[row]);
        let mut order_rows = Vec::from_iter(0..rows);
        let mut earliest = order_rows.clone();
        for (row, group) in groups.iter().enumerate() {
            if *group == NO_MATCH {
                continue;
            }
            let group = *group as usize;
            if rank(row) < rank(order_rows[group]) {
                order_rows[group] = row;
            }
            if row_times[row] < row_times[earliest[group]] {
                earliest[group] = row;
            }
        }
        let mut time_rows = Vec::from_iter(0..rows as u32);
        for (order, group) in self.order_of.iter_mut().zip(groups) {
            *order = NO_MATCH;
            let Some(first) = earliest.get(group as usize).copied() else {
                continue;
            };
            if bounds.is_none_or(|bounds| is_within(row_times[first], bounds)) {
                let order_row = order_rows[group as usize];
                *order = order_row as u32;
                time_rows[order_row] = first as u32;
            }
        }
        self.time_rows = Some(UInt32Array::from(time_rows));
        Ok(())
    }

    #[inline]
    pub(super) fn is_order(&self, position: usize) -> bool {
        self.order_of[position] as usize == position
    }

    #[inline]
    pub(super) fn total(&self, position: usize) -> Option<i128> {
        self.totals.get(position).copied().flatten()
    }

    #[inline]
    pub(super) fn refund(&self, position: usize) -> Option<i128> {
        self.refunds.get(position).copied().flatten()
    }
}
