//! Replacing a table's contents by a *dump*, which is a set of complete loads. Undoing one of those
//! loads *lifts* the replacement, so that the replaced rows count again.

use serde::{Deserialize, Serialize};

use super::{
    outcome::Refusal,
    state::{Catalog, ProducerId},
};
use crate::{
    Message,
    error::ErrorKind,
    id::{LogIndex, RowSeq},
    message,
    schema::{Name, TableKind},
};

/// A replacement of a table's contents.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Replacement {
    /// The table.
    pub table: Name,
    /// The loads that become its contents, ascending.
    pub loads: Vec<ProducerId>,
    /// Rows with a lower `_seq` are replaced.
    pub before: i64,
    /// The number of keys or people that the replacement deletes, because the loads lack them.
    pub deleted: u64,
    /// The number of keys or people that the replaced rows had.
    pub total: u64,
}

impl Catalog {
    /// The last replacement of a table that has not been undone, and its index.
    pub fn last_replacement(&self, table: &Name) -> Option<&(LogIndex, Replacement)> {
        self.replacements.get(table)?.last()
    }

    /// The `_seq` below which the rows of a table are replaced; 0 if none are. With `undone`, it is
    /// the value that would apply after undoing that load.
    pub fn replaced_before(&self, table: &Name, undone: Option<ProducerId>) -> i64 {
        let all = self.replacements.get(table).into_iter().flatten();
        let standing = all.filter(|(_, one)| undone.is_none_or(|load| !one.loads.contains(&load)));
        standing.map(|(_, one)| one.before).max().unwrap_or(0)
    }

    /// The index at which a table stopped having table-wide keys: `None` if it never had them, and
    /// the index after the applied one if it still has them.
    pub fn table_keys_end(&self, table: &Name) -> Option<LogIndex> {
        let mut end = self.applied.next();
        for (from, schema) in self.tables.get(table)?.iter().rev() {
            if schema?.has_table_keys() {
                return Some(end);
            }
            end = from;
        }
        None
    }

    /// Checks that a table can be converted: none of its rows was deleted, or replaced by a full
    /// dump. Under another kind or key, such rows would return, or a deletion would hit other rows.
    ///
    /// # Errors
    /// Conflict.
    pub fn check_convertible(&self, table: &Name) -> Result<(), Refusal> {
        if !self.tables_with_deletions.contains(table) && self.last_replacement(table).is_none() {
            return Ok(());
        }
        let message = message!(
            "conversion_after_deletions",
            "table `{table}` cannot be converted, because some of its rows were deleted or \
             replaced by a full dump, and would count again: load the data into a new table",
            table
        );
        Err(Refusal::new(ErrorKind::Conflict, message))
    }

    /// Plans the replacement of a table by `loads`, which must ascend. Its counts are left at 0.
    ///
    /// # Errors
    /// NotFound for an unknown table or load; Invalid for an `events` table, no loads or another
    /// table's load; Conflict for loads that are incomplete, undone, without recorded row ranges,
    /// or not the newest full dump.
    pub fn plan_replacement(
        &self,
        table: &Name,
        loads: &[ProducerId],
    ) -> Result<Replacement, Refusal> {
        let Some(schema) = self.table_at(table.as_str(), self.applied) else {
            let message = Message::unknown("table", &table);
            return Err(Refusal::new(ErrorKind::NotFound, message));
        };
        if schema.kind == TableKind::Events {
            return Err(invalid(message!(
                "events_not_replaceable",
                "table `{table}` is of kind events, whose rows cannot be replaced: first convert \
                 it to keyed or attributes (`tagma table convert`)",
                table
            )));
        }
        if loads.is_empty() {
            return Err(invalid("a replacement needs at least one load".to_owned()));
        }
        let mut starts = Vec::new();
        for load in loads {
            let rows = self.complete_load_rows(table, *load)?;
            starts.extend(rows.front().map(|(start, _)| *start));
        }
        let before = starts.iter().min().copied();
        let replacement = Replacement {
            table: table.clone(),
            loads: loads.to_vec(),
            before: before.unwrap_or(RowSeq::end_of(self.applied).0),
            deleted: 0,
            total: 0,
        };
        self.check_newest_dump(&replacement, starts.into_iter().max())?;
        Ok(replacement)
    }

    /// The ranges of `_seq` of a complete load of `table`.
    pub(super) fn complete_load_rows(
        &self,
        table: &Name,
        id: ProducerId,
    ) -> Result<&imbl::Vector<(i64, i64)>, Refusal> {
        let number = id.0;
        let Some(load) = self.producers.get(&id).and_then(|one| one.load.as_ref()) else {
            let message = format!("load {number} does not exist: see `tagma load list`");
            return Err(Refusal::new(ErrorKind::NotFound, message));
        };
        let problem = match &load.rows_at {
            _ if load.table != *table => {
                return Err(invalid(format!("load {number} is not of table `{table}`")));
            }
            _ if load.undone.is_some() => "was undone",
            _ if !load.finished => "is not complete",
            None => "was started by a version that did not record where its rows are stored",
            Some(rows) => return Ok(rows),
        };
        Err(conflict(format!(
            "load {number} ({}) {problem}, so it cannot replace table `{table}`: load the file \
             again",
            load.file
        )))
    }

    /// Checks that the loads of `new` are the table's newest dump. Only rows before them are
    /// replaced, so their own rows must not be replaced already, and no other load may be stored
    /// between them or belong to an earlier dump that they overlap.
    fn check_newest_dump(&self, new: &Replacement, last_start: Option<i64>) -> Result<(), Refusal> {
        let table = &new.table;
        if new.before < self.replaced_before(table, None) {
            return Err(conflict(message!(
                "replaced_by_later_load",
                "a later dump has already replaced these loads of table `{table}`: load the files \
                 again",
                table
            )));
        }
        let last = self.last_replacement(table);
        for (id, load) in self.loads_of(table) {
            let rows = load.rows_at.as_ref().filter(|_| !new.loads.contains(&id));
            // Copies of child rows extend a load's ranges after its last batch, so ignore those.
            let last_batch = self.producers.get(&id).map(|one| one.last_index);
            let limit = RowSeq::end_of(last_batch.unwrap_or(self.applied)).0;
            let own = rows.and_then(|rows| rows.iter().rfind(|(start, _)| *start < limit));
            let Some(((first, _), (_, end))) = rows.and_then(|rows| rows.front()).zip(own) else {
                continue;
            };
            let first = *first;
            let end = limit.min(*end);
            let is_between = last_start.is_some_and(|start| end <= start);
            let is_of_dump = last.is_some_and(|(_, last)| last.loads.contains(&id));
            if first >= new.before && (is_between || is_of_dump) {
                return Err(conflict(message!(
                    "load_in_between",
                    "load {number} ({file}) came after the first of these loads, so its rows would \
                     stay in table `{table}`: undo it, or load all files of the dump again",
                    number = id.0,
                    file = load.file,
                    table
                )));
            }
        }
        Ok(())
    }

    /// Checks that a planned replacement is still possible.
    ///
    /// # Errors
    /// Those of [`Catalog::plan_replacement`]; Conflict if it or a later one has been applied.
    pub fn check_replacement(&self, planned: &Replacement) -> Result<(), Refusal> {
        self.plan_replacement(&planned.table, &planned.loads)?;
        match self.last_replacement(&planned.table) {
            Some((_, last)) if last.loads == planned.loads || last.before > planned.before => {
                let message = format!("table `{}` has just been replaced", planned.table);
                Err(conflict(message))
            }
            _ => Ok(()),
        }
    }

    pub(super) fn replace_table(&mut self, index: LogIndex, replacement: &Replacement) {
        let all = self.replacements.entry(replacement.table.clone());
        all.or_default().push_back((index, replacement.clone()));
    }

    /// Cancels the replacements of `table` that included an undone load.
    pub(super) fn lift_replacements(&mut self, table: &Name, load: ProducerId) {
        let Some(all) = self.replacements.remove(table) else {
            return;
        };
        let standing = all
            .into_iter()
            .filter(|(_, one)| !one.loads.contains(&load));
        let standing: imbl::Vector<_> = standing.collect();
        if !standing.is_empty() {
            self.replacements.insert(table.clone(), standing);
        }
    }
}

fn invalid(message: impl Into<Message>) -> Refusal {
    Refusal::new(ErrorKind::Invalid, message)
}

fn conflict(message: impl Into<Message>) -> Refusal {
    Refusal::new(ErrorKind::Conflict, message)
}
