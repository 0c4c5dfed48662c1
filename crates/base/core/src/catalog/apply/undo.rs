//! Undoes loads: first retracts their rows, then repairs the identities that only those rows
//! linked.
//!
//! This module also records the `_seq` ranges of each load. A batch numbers its rows request by
//! request, dead letters included, so the ranges can be derived and the entry need not list them.

use std::ops::Range;

use super::super::{
    change_people::{ChangePeople, PeopleOperation},
    outcome::{Outcome, Refusal},
    state::{Catalog, LoadInfo, Producer, ProducerId, SettledPeople, Undone},
    table_deletion::TableDeletion,
};
use crate::{
    error::ErrorKind,
    id::{LogIndex, RowSeq},
    message,
};

/// A cursor over the `_seq` ranges of a batch's requests.
pub(super) struct NextRows {
    /// The `_seq` after the previous request's rows, which may be in an earlier batch.
    before: i64,
    start: i64,
}

impl NextRows {
    /// A cursor at the first request of the batch at `index`.
    pub(super) fn of_batch(index: LogIndex, rows_end: i64) -> Self {
        let earlier = LogIndex(index.0.saturating_sub(1));
        Self {
            before: rows_end,
            start: RowSeq::end_of(earlier).0,
        }
    }

    /// Assigns the next `rows` row numbers to `producer`, and advances the cursor.
    pub(super) fn give(&mut self, producer: &mut Producer, rows: u64) {
        let rows = self.start..self.start.saturating_add_unsigned(rows);
        if !rows.is_empty() {
            producer.note_rows(self.before, rows.clone());
            (self.before, self.start) = (rows.end, rows.end);
        }
    }

    /// The `_seq` after all rows so far.
    pub(super) fn end(&self) -> i64 {
        self.before
    }
}

impl Producer {
    /// Records a range of a load's rows. `before` is the end of the preceding rows. If those were
    /// this load's too, its last range is extended, since no other rows are in between.
    fn note_rows(&mut self, before: i64, rows: Range<i64>) {
        let known = self.load.as_mut().and_then(|load| load.rows_at.as_mut());
        let Some(known) = known else {
            return;
        };
        match known.back_mut() {
            Some((_, end)) if *end == before => *end = rows.end,
            _ => known.push_back((rows.start, rows.end)),
        }
    }
}

impl LoadInfo {
    fn has(&self, row: RowSeq) -> bool {
        let mut ranges = self.rows_at.iter().flatten();
        ranges.any(|(start, end)| (*start..*end).contains(&row.0))
    }
}

impl Catalog {
    /// The load, if it can be undone.
    ///
    /// # Errors
    /// NotFound for an unknown load; Invalid for a stream; Conflict if it is already undone, is a
    /// summary of old loads, has expired, is of a table in the trash, has no recorded row ranges,
    /// or is incomplete at feature level 0.
    pub fn undoable(&self, id: ProducerId) -> Result<&LoadInfo, Refusal> {
        let refuse = |kind, message| Err(Refusal::new(kind, message));
        let number = id.0;
        let Some(producer) = self.producers.get(&id) else {
            let message = message!(
                "unknown_name",
                "load {name} does not exist: see `tagma load list`",
                name = number,
                kind = "load"
            );
            return refuse(ErrorKind::NotFound, message);
        };
        let Some(load) = &producer.load else {
            let name = producer.stream_name().unwrap_or(&producer.name);
            let message = message!(
                "stream_not_undoable",
                "{number} is the ID of stream `{name}`: only file loads can be undone",
                number,
                name
            );
            return refuse(ErrorKind::Invalid, message);
        };
        let file = &load.file;
        if let Some(undone) = &load.undone {
            let message = message!(
                "load_already_undone",
                "load {number} ({file}) was already undone at index {index}",
                number,
                file,
                index = undone.index
            );
            return refuse(ErrorKind::Conflict, message);
        }
        // Decide by the log's feature level, not this node's version: all coordinators must agree.
        if !load.finished && self.level == 0 {
            let message = message!(
                "load_incomplete",
                "load {number} ({file}) is not complete: load the file again to complete it, or \
                 upgrade all coordinators",
                number,
                file
            );
            return refuse(ErrorKind::Conflict, message);
        }
        if !load.folded.is_empty() {
            let message = message!(
                "load_is_summary",
                "load {number} stands for old loads, which can no longer be undone",
                number
            );
            return refuse(ErrorKind::Conflict, message);
        }
        if load.rows_at.is_none() {
            let message = message!(
                "load_too_old",
                "load {number} ({file}) cannot be undone: it was started by an older version that \
                 did not record where its rows are stored",
                number,
                file
            );
            return refuse(ErrorKind::Conflict, message);
        }
        self.check_not_trashed(&load.table)?;
        self.check_not_expired(number, load)?;
        Ok(load)
    }

    /// The undo of the load that contained `row`, if that load was undone.
    pub fn undone_with(&self, row: RowSeq) -> Option<&Undone> {
        let loads = self.producers.values().filter_map(|p| p.load.as_ref());
        let mut undone = loads.filter(|load| load.undone.is_some());
        let load = undone.find(|load| load.has(row));
        load.and_then(|load| load.undone.as_ref()).or_else(|| {
            let has_row = |(_, start, end): &(_, i64, i64)| (*start..*end).contains(&row.0);
            let mut deletions = self.table_deletions.values();
            let deletion = deletions.find(|one| one.old_load_rows.iter().any(has_row));
            deletion.map(|deletion| &deletion.undone)
        })
    }

    /// Whether `row` belongs to `load`, as a table row or a dead letter.
    pub fn has_row(&self, load: ProducerId, row: RowSeq) -> bool {
        let load = self.producers.get(&load).and_then(|p| p.load.as_ref());
        load.is_some_and(|load| load.has(row))
    }

    /// Rejects an operation that the state of its load or table does not allow.
    pub(super) fn check_undo(&self, operation: Option<&PeopleOperation>) -> Result<(), Refusal> {
        match operation {
            Some(PeopleOperation::Retract { load }) => self.undoable(*load).map(|_| ()),
            Some(PeopleOperation::Settle { load, .. }) => self.check_pending(*load),
            Some(PeopleOperation::DeleteTable(delete)) => self.check_deletable(delete),
            Some(PeopleOperation::TrashTable(delete)) => self.check_trashable(delete),
            Some(PeopleOperation::RestoreTable(table)) => self.check_restorable(table).map(|_| ()),
            Some(PeopleOperation::DropTable(step)) => self.check_pending(step.deletion),
            Some(PeopleOperation::Replace(planned)) => self.check_replacement(planned),
            Some(PeopleOperation::Cover { table, coverage }) => {
                self.check_coverage(table, coverage)
            }
            _ => Ok(()),
        }
    }

    fn check_pending(&self, load: ProducerId) -> Result<(), Refusal> {
        if self.pending_undos.contains_key(&load) {
            return Ok(());
        }
        Err(Refusal::new(
            ErrorKind::Conflict,
            format!("no undo of load {} is pending", load.0),
        ))
    }

    /// Applies an operation that [`Catalog::check_undo`] has accepted.
    pub(super) fn undo(&mut self, index: LogIndex, change: &ChangePeople) {
        match &change.operation {
            Some(PeopleOperation::DeleteTable(delete)) => {
                self.delete_table(index, TableDeletion::id(change.chain), delete);
            }
            Some(PeopleOperation::DropTable(step)) => self.drop_table(index, step),
            Some(PeopleOperation::TrashTable(delete)) => {
                self.trash_table(index, change.chain, delete);
            }
            Some(PeopleOperation::RestoreTable(table)) => self.restore_table(index, table),
            Some(PeopleOperation::Replace(planned)) => self.replace_table(index, planned),
            Some(PeopleOperation::Cover { table, coverage }) => {
                self.cover_rows(index, table, coverage);
                // A running replay of dead letters has not compared its rows with this coverage.
                self.fence_replay();
            }
            Some(PeopleOperation::Retract { load }) => self.retract(index, *load),
            Some(PeopleOperation::Settle { load, people }) => {
                self.change_undone(*load, |undone| undone.people.add(people));
            }
            _ => {}
        }
    }

    /// Starts the undo of a load. Loading the same file again then creates a new load.
    fn retract(&mut self, index: LogIndex, id: ProducerId) {
        let undone = Undone {
            index,
            settled: None,
            people: SettledPeople::default(),
        };
        self.mark_undone(id, undone);
        self.fence_replay();
        self.pending_undos.insert(id, index);
    }

    /// Marks a load as undone, and removes it from its table's counts and from `producer_names`, so
    /// that the same file can be loaded again.
    pub(super) fn mark_undone(&mut self, id: ProducerId, undone: Undone) {
        let Some(producer) = self.producers.get_mut(&id) else {
            return;
        };
        // Fence any client that is still sending.
        producer.epoch += 1;
        let Some(load) = &mut producer.load else {
            return;
        };
        load.undone = Some(undone);
        load.folded.clear();
        if let Some(count) = self.table_rows.get_mut(&load.table) {
            count.rows = count.rows.saturating_sub(producer.rows);
            count.bytes = count.bytes.saturating_sub(load.stored_bytes);
        }
        if let Some(kept) = self.load_quality.get_mut(&load.table) {
            kept.retain(|quality| quality.load != id);
        }
        let table = load.table.clone();
        self.producer_names.remove(&producer.name);
        self.load_counts.remove(&id);
        self.lift_replacements(&table, id);
        self.lift_coverages(&table, id);
    }

    pub(super) fn finish_undo(
        &mut self,
        index: LogIndex,
        (load, kept): (ProducerId, u64),
    ) -> Outcome {
        if let Err(refusal) = self.check_pending(load) {
            return Outcome::Refused(refusal);
        }
        self.pending_undos.remove(&load);
        self.change_undone(load, |undone| {
            undone.settled = Some(index);
            undone.people.kept = kept;
        });
        Outcome::Done
    }

    fn change_undone(&mut self, load: ProducerId, change: impl FnOnce(&mut Undone)) {
        if let Some(deletion) = self.table_deletions.get_mut(&load) {
            return change(&mut deletion.undone);
        }
        let producer = self.producers.get_mut(&load);
        let load = producer.and_then(|producer| producer.load.as_mut());
        if let Some(undone) = load.and_then(|load| load.undone.as_mut()) {
            change(undone);
        }
    }
}
