//! The trash: deleted tables that can be restored until their grace period ends (ADR 139).
//!
//! Such a table moves to a *stored name* in the catalog and on every shard, which frees its own.
//! Its rows still follow merges and erasures. A purge is an ordinary deletion of the stored name.

use std::collections::BTreeMap;

use imbl::OrdMap;
use serde::{Deserialize, Serialize};

use super::{
    history::History,
    outcome::Refusal,
    state::{Catalog, ProducerId, Undone},
    table_deletion::{DeleteTable, OldLoadRows, TableDeletion},
};
use crate::{
    access::Label,
    error::ErrorKind,
    id::LogIndex,
    message,
    schema::{Name, TableSchema},
};

/// A table that is or was in the trash.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct TrashedTable {
    /// The name that it had.
    pub name: Name,
    /// Its last definition, under the stored name.
    pub schema: TableSchema,
    /// The entry that deleted it.
    pub index: LogIndex,
    /// The time of that entry, UTC microseconds.
    pub deleted_us: i64,
    /// The value of [`super::GracePeriod::running_us`] at that entry.
    pub since_us: i64,
    /// The number of rows that it had received.
    pub rows: u64,
    /// Its [`Catalog::table_generation`], which it gets back when it is restored.
    pub generation: LogIndex,
    /// As [`super::TableDeletion::tag_labels`].
    pub tag_labels: BTreeMap<Name, Label>,
    /// The entry that restored it; `None` if it has not been restored.
    pub restored: Option<LogIndex>,
    /// The [`Catalog::table_generation`] of its parent table at the deletion, if it has a parent.
    parent_generation: Option<LogIndex>,
    /// Its definitions; `None` once it is restored or purged.
    history: Option<History<TableSchema>>,
}

impl TrashedTable {
    /// The name that a table has in the trash, from the chain number of the entry that moves it.
    pub fn stored_name(chain: u64) -> Name {
        Name::new(&format!("_deleted_table_{chain}")).expect("a valid name")
    }

    /// Describes its move to the trash as a finished deletion that has changed no person.
    pub fn as_deletion(&self) -> TableDeletion {
        TableDeletion {
            schema: TableSchema {
                name: self.name.clone(),
                ..self.schema.clone()
            },
            rows: self.rows,
            undone: Undone {
                index: self.index,
                settled: Some(self.index),
                ..Undone::default()
            },
            tag_labels: self.tag_labels.clone(),
            identifier_types: Vec::new(),
            old_load_rows: OldLoadRows::new(),
        }
    }

    /// Whether it is still in the trash.
    pub fn is_restorable(&self) -> bool {
        self.history.is_some()
    }
}

impl Catalog {
    /// The tables in the trash.
    pub fn trashed_tables(&self) -> impl Iterator<Item = &TrashedTable> {
        self.trash.values().filter(|table| table.is_restorable())
    }

    /// The table in the trash that has this stored name.
    pub fn trashed_table(&self, stored: &Name) -> Option<&TrashedTable> {
        self.trash.get(stored).filter(|table| table.is_restorable())
    }

    /// The schemas of the current tables, and of those in the trash.
    pub fn tables_with_trash(&self) -> impl Iterator<Item = &TableSchema> {
        let current = self.tables.values().filter_map(History::current);
        current.chain(self.trashed_tables().map(|table| &table.schema))
    }

    /// Checks that a table can move to the trash.
    ///
    /// # Errors
    /// As [`Catalog::check_deletable`]. Conflict during the repair after one of its loads was
    /// undone, which finds the rows by the table's name.
    pub fn check_trashable(&self, delete: &DeleteTable) -> Result<(), Refusal> {
        self.check_not_trashed(&delete.table)?;
        self.check_deletable(delete)?;
        let pending = self.pending_undos.keys();
        let mut undone = pending.filter_map(|id| self.producers.get(id)?.load.as_ref());
        if undone.all(|load| load.table != delete.table) {
            return Ok(());
        }
        let message = message!(
            "table_being_undone",
            "a load of table `{table}` is still being undone: wait for that, and try again",
            table = delete.table
        );
        Err(Refusal::new(ErrorKind::Conflict, message))
    }

    /// The table with this stored name, if it can be restored now.
    ///
    /// # Errors
    /// NotFound if it is not in the trash; Conflict if its name is taken or its parent is gone;
    /// Invalid if it no longer fits its parent.
    pub fn check_restorable(&self, stored: &Name) -> Result<&TrashedTable, Refusal> {
        let table = self.trashed_table(stored);
        let table = table.ok_or_else(|| Self::not_in_trash(stored))?;
        let name = &table.name;
        self.check_name_is_free(name)?;
        let is_event = self.business_events.get(name).and_then(History::current);
        let is_table = self.table_at(name.as_str(), self.applied).is_some();
        if is_table || is_event.is_some() || self.views.contains_key(name) {
            let message = message!(
                "restored_name_taken",
                "table `{table}` cannot be restored, because its name is in use: delete what has \
                 the name first",
                table = name
            );
            return Err(Refusal::new(ErrorKind::Conflict, message));
        }
        let Some(parent) = table.schema.parent.as_ref().map(|parent| &parent.table) else {
            return Ok(table);
        };
        if Some(self.table_generation(parent, self.applied)) == table.parent_generation {
            // The parent's definition may have changed meanwhile.
            let mut next = self.clone();
            next.restore_table(self.applied, stored);
            return next.check_child(self.applied, name).map(|()| table);
        }
        let message = message!(
            "restored_parent_missing",
            "table `{table}` cannot be restored without its parent: restore `{parent}` first",
            table = name,
            parent
        );
        Err(Refusal::new(ErrorKind::Conflict, message))
    }

    /// The rejection of a table that is not in the trash.
    pub fn not_in_trash(table: &Name) -> Refusal {
        let message = message!(
            "not_in_trash",
            "table `{table}` is not in the trash: see `tagma trash list`",
            table
        );
        Refusal::new(ErrorKind::NotFound, message)
    }

    /// Rejects a change of the table in the trash that has this stored name.
    ///
    /// # Errors
    /// Conflict.
    pub fn check_not_trashed(&self, stored: &Name) -> Result<(), Refusal> {
        let Some(table) = self.trashed_table(stored) else {
            return Ok(());
        };
        let message = message!(
            "table_in_trash",
            "table `{table}` is in the trash: use `tagma trash restore` or `tagma trash purge`",
            table = table.name
        );
        Err(Refusal::new(ErrorKind::Conflict, message))
    }

    pub(super) fn trash_table(&mut self, index: LogIndex, chain: u64, delete: &DeleteTable) {
        let name = &delete.table;
        let stored = TrashedTable::stored_name(chain);
        let Some(mut schema) = self.tables.get(name).and_then(History::current).cloned() else {
            return;
        };
        schema.name = stored.clone();
        let parent = schema.parent.as_ref().map(|parent| &parent.table);
        let parent_generation = parent.map(|parent| self.table_generation(parent, index));
        let table = TrashedTable {
            name: name.clone(),
            schema,
            index,
            deleted_us: self.stamp,
            since_us: self.grace_period().running_us,
            rows: self.rows_of(name).rows,
            generation: self.table_generation(name, index),
            tag_labels: delete.tag_labels.clone(),
            restored: None,
            parent_generation,
            history: self.tables.get(name).cloned(),
        };
        self.trash.insert(stored.clone(), table);
        // Rename its loads, so that a new table with its name can load the same files.
        self.move_table(index, name, &stored, &|load| format!("{stored}/{load}"));
        self.end_table(index, delete);
    }

    pub(super) fn restore_table(&mut self, index: LogIndex, stored: &Name) {
        let Some(table) = self.trash.get_mut(stored) else {
            return;
        };
        table.restored = Some(index);
        let name = table.name.clone();
        let parent = table.schema.parent.clone();
        let history = table.history.take().unwrap_or_default();
        self.tables.insert(name.clone(), history);
        let parent = parent.and_then(|parent| self.table_at(parent.table.as_str(), index).cloned());
        let mut inherited = self.with_inheritance(parent.as_slice());
        inherited.retain(|table| table.name == name);
        if let Some((table, history)) = inherited.pop().zip(self.tables.get_mut(&name)) {
            history.set(index, Some(table));
        }
        let prefix = format!("{stored}/");
        let original = |load: &str| load.strip_prefix(&prefix).unwrap_or(load).to_owned();
        self.move_table(index, stored, &name, &original);
        // The parents of its rows may have moved to other people while it was in the trash.
        self.origins_changed = index;
        self.defined = index;
    }

    /// Removes a table from the trash so that it can be deleted, and returns its schema.
    pub(super) fn end_trashed(&mut self, stored: &Name) -> Option<TableSchema> {
        let table = self.trash.get_mut(stored)?;
        table.history.take().map(|_| table.schema.clone())
    }

    /// Moves a table's row counts, cutoffs and loads to another name.
    fn move_table(
        &mut self,
        index: LogIndex,
        from: &Name,
        to: &Name,
        load_name: &dyn Fn(&str) -> String,
    ) {
        move_key(&mut self.table_rows, from, to);
        move_key(&mut self.last_writes, from, to);
        move_key(&mut self.old_load_rows, from, to);
        move_key(&mut self.replacements, from, to);
        move_key(&mut self.coverages, from, to);
        move_key(&mut self.row_cutoffs, from, to);
        if self.tables_with_deletions.remove(from).is_some() {
            self.tables_with_deletions.insert(to.clone());
        }
        // Key files are published by table name, so those of both names are outdated.
        self.reranked.insert(from.clone(), index);
        self.reranked.insert(to.clone(), index);
        let loads: Vec<ProducerId> = self.loads_of(from).map(|(id, _)| id).collect();
        for id in loads {
            let Some(producer) = self.producers.get_mut(&id) else {
                continue;
            };
            if let Some(load) = &mut producer.load {
                load.table = to.clone();
            }
            let renamed = load_name(&producer.name);
            let old = std::mem::replace(&mut producer.name, renamed.clone());
            if self.producer_names.get(&old) == Some(&id) {
                self.producer_names.remove(&old);
                self.producer_names.insert(renamed, id);
            }
        }
    }
}

fn move_key<T: Clone>(map: &mut OrdMap<Name, T>, from: &Name, to: &Name) {
    if let Some(value) = map.remove(from) {
        map.insert(to.clone(), value);
    }
}
