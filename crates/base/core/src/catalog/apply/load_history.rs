//! Limits what the catalog keeps about old loads (ADR 131).
//!
//! The record of a load that added rows is merged into a summary, because it prevents a second load
//! of that file. A dump, which replaces a table's contents, may be loaded again anyway, so only its
//! undo needs the record.

use super::super::{
    replacement::Replacement,
    state::{Catalog, Producer, ProducerId},
};
use crate::{id::LogIndex, schema::Name, time::MICROS_PER_DAY};

/// The level from which old loads are trimmed, and the last write to each table is recorded.
const LOAD_HISTORY_LEVEL: u32 = 7;

/// The minimum number of dumps (replacements of its contents) whose records a table keeps.
const DUMPS_KEPT: usize = 400;

/// The record of a dump is kept for at least this long.
const DUMPS_KEPT_MICROS: i64 = 90 * MICROS_PER_DAY;

impl Catalog {
    /// Records that the current entry has rows of `table`.
    pub(super) fn record_write(&mut self, table: &Name) {
        if self.level >= LOAD_HISTORY_LEVEL {
            self.last_writes.insert(table.clone(), self.stamp);
        }
    }

    /// Summarizes old loads, removes the records of old dumps, and drops the request outcomes of
    /// loads that ended below the floor.
    pub(super) fn trim_loads(&mut self) {
        if self.level < LOAD_HISTORY_LEVEL {
            return;
        }
        self.fold_old_loads();
        let mut ended = Vec::new();
        for (id, producer) in &self.producers {
            let load = producer.load.as_ref();
            let has_ended = load.is_some_and(|load| load.finished || load.undone.is_some());
            if has_ended && producer.last_index < self.floor && !producer.recorded.is_empty() {
                ended.push(*id);
            }
        }
        for id in ended {
            if let Some(producer) = self.producers.get_mut(&id) {
                producer.recorded = imbl::Vector::new();
            }
        }
        for (table, dumps) in self.replacements.clone() {
            let kept = self.remove_old_dumps(dumps);
            self.replacements.insert(table, kept);
        }
    }

    /// Removes a table's old dumps, and returns its remaining replacements. A replacement without
    /// loads takes the place of the removed ones: no undo cancels it, so their rows never return.
    fn remove_old_dumps(
        &mut self,
        mut dumps: imbl::Vector<(LogIndex, Replacement)>,
    ) -> imbl::Vector<(LogIndex, Replacement)> {
        let oldest = self.stamp.saturating_sub(DUMPS_KEPT_MICROS);
        let is_old = |index: LogIndex| self.arrival_time(index).is_some_and(|at| at.0 < oldest);
        let surplus = dumps.iter().take(dumps.len().saturating_sub(DUMPS_KEPT));
        let count = surplus.take_while(|dump| is_old(dump.0)).count();
        if count == 0 {
            return dumps;
        }
        let mut kept = dumps.split_off(count);
        let before = kept[0].1.before;
        for id in dumps.iter().flat_map(|dump| &dump.1.loads) {
            self.remove_replaced_load(*id, before);
        }
        if let Some((index, mut last)) = dumps.pop_back() {
            last.loads.clear();
            last.before = before;
            kept.push_front((index, last));
        }
        kept
    }

    /// Removes the record of a load, unless it has a row whose `_seq` is `before` or higher.
    fn remove_replaced_load(&mut self, id: ProducerId, before: i64) {
        let Some(Producer {
            name,
            rows,
            load: Some(load),
            ..
        }) = self.producers.get(&id)
        else {
            return;
        };
        if load.rows_at.iter().flatten().any(|(_, end)| *end > before) {
            return;
        }
        // Subtract the load's rows, because clients attribute rows without a listed load to
        // streams.
        if let Some(count) = self.table_rows.get_mut(&load.table) {
            count.rows = count.rows.saturating_sub(*rows);
            count.bytes = count.bytes.saturating_sub(load.stored_bytes);
        }
        self.producer_names.remove(name);
        if let Some(mut load) = self.producers.remove(&id).and_then(|old| old.load) {
            self.keep_old_rows(id, &mut load);
        }
        self.forgotten_producers += 1;
    }
}
