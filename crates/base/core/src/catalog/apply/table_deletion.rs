//! Deleting a table: its definition, its loads and the identifier types that its loads created.

use std::collections::BTreeSet;

use super::super::{
    command::ApplyDocuments,
    history::History,
    outcome::{ChangeKind, Refusal},
    readers::DefinitionKind,
    state::{Catalog, LoadInfo, ProducerId, Undone},
    table_deletion::{DeleteTable, DropTable, TableDeletion},
};
use crate::{
    Message,
    error::ErrorKind,
    id::LogIndex,
    message,
    schema::{IdentifierType, Name},
};

impl Catalog {
    /// Checks that a table can be deleted. The caller has checked that no definition reads it.
    ///
    /// # Errors
    /// NotFound for an unknown table; Invalid for the tables of outcomes and of consent; Conflict
    /// if it has child tables or an incomplete load, or if definitions have changed.
    pub fn check_deletable(&self, delete: &DeleteTable) -> Result<(), Refusal> {
        let table = &delete.table;
        if self.trashed_table(table).is_some() {
            return Ok(());
        }
        self.check_removable_table(table)?;
        if self.tables.get(table).and_then(History::current).is_none() {
            return Err(Refusal::new(
                ErrorKind::NotFound,
                Message::unknown("table", &table),
            ));
        }
        self.check_has_no_children(table)?;
        if delete.checked != self.defined {
            return Err(conflict(message!(
                "definitions_changed",
                "definitions changed while the dependents of table `{name}` were being checked: \
                 retry the deletion",
                name = table
            )));
        }
        // A load without recorded row ranges cannot be undone, so it must not block the deletion.
        let loads = self.loads_of(table);
        let open = loads.filter(|(_, load)| !load.finished && load.rows_at.is_some());
        let open = open.map(|(id, load)| format!("load {} ({})", id.0, load.file));
        let open: Vec<String> = open.collect();
        if open.is_empty() {
            return Ok(());
        }
        Err(conflict(message!(
            "table_being_loaded",
            "table `{table}` is being written by {loads}: wait until it is complete, or end it \
             with `tagma load undo ID`",
            table,
            loads = open.join(", ")
        )))
    }

    /// The loads of a table that are not undone.
    pub fn loads_of<'a>(
        &'a self,
        table: &'a Name,
    ) -> impl Iterator<Item = (ProducerId, &'a LoadInfo)> {
        let producers = self.producers.iter();
        let loads = producers.filter_map(|(id, producer)| Some((*id, producer.load.as_ref()?)));
        loads.filter(move |(_, load)| load.table == *table && load.undone.is_none())
    }

    /// The `_seq` ranges of a table's loads, ascending, including those in `old_load_rows`.
    pub fn loaded_rows(&self, table: &Name) -> Vec<(i64, i64)> {
        let listed = self.loads_of(table).flat_map(|(_, load)| &load.rows_at);
        let mut ranges: Vec<(i64, i64)> = listed.flatten().copied().collect();
        let old = self.old_load_rows.get(table).into_iter().flatten();
        ranges.extend(old.map(|(_, start, end)| (*start, *end)));
        ranges.sort_unstable();
        ranges
    }

    /// The IDs of the loads whose ranges [`Catalog::loaded_rows`] returns.
    pub fn load_ids(&self, table: &Name) -> BTreeSet<ProducerId> {
        let listed = self.loads_of(table).map(|(id, _)| id);
        let old = self.old_load_rows.get(table).into_iter().flatten();
        listed.chain(old.map(|(id, ..)| *id)).collect()
    }

    /// Moves the `_seq` ranges of a load whose record is removed to `old_load_rows`, for a later
    /// deletion of its table.
    pub(super) fn keep_old_rows(&mut self, id: ProducerId, load: &mut LoadInfo) {
        let ranges = self.old_load_rows.entry(load.table.clone()).or_default();
        let own = load.rows_at.take().into_iter().flatten();
        ranges.extend(own.map(|(start, end)| (id, start, end)));
    }

    pub(super) fn delete_table(&mut self, index: LogIndex, id: ProducerId, delete: &DeleteTable) {
        let table = &delete.table;
        let current = self.tables.get(table).and_then(History::current).cloned();
        let Some(schema) = current.or_else(|| self.end_trashed(table)) else {
            return;
        };
        let undone = Undone {
            index,
            ..Undone::default()
        };
        let deletion = TableDeletion {
            schema,
            rows: self.rows_of(table).rows,
            undone,
            tag_labels: delete.tag_labels.clone(),
            identifier_types: Vec::new(),
            old_load_rows: self.old_load_rows.remove(table).unwrap_or_default(),
        };
        self.table_deletions.insert(id, deletion);
        self.end_table(index, delete);
        self.table_rows.remove(table);
        self.last_writes.remove(table);
        self.tables_with_deletions.remove(table);
        self.row_cutoffs.remove(table);
        self.coverages.remove(table);
        let loads: Vec<ProducerId> = self.loads_of(table).map(|(id, _)| id).collect();
        for load in loads {
            // Mark each load's undo as finished: the deletion repairs all identities in one pass.
            let settled = Some(index);
            self.mark_undone(load, Undone { settled, ..undone });
        }
        // Undoing the loads cancelled all replacements but the placeholder for old, removed ones.
        self.replacements.remove(table);
        self.pending_undos.insert(id, index);
    }

    /// Removes the definition of a table that is deleted or moves to the trash.
    pub(in crate::catalog) fn end_table(&mut self, index: LogIndex, delete: &DeleteTable) {
        let table = &delete.table;
        // Drop earlier definitions too: the rows will not be readable at any index.
        let mut history = History::default();
        history.set(index, None);
        self.tables.insert(table.clone(), history);
        self.drop_last_change(DefinitionKind::Table, table);
        for tag in &delete.tags {
            self.end_tag(index, tag);
        }
        self.load_quality.remove(table);
        self.fence_replay();
        self.defined = index;
    }

    pub(super) fn drop_table(&mut self, index: LogIndex, step: &DropTable) {
        self.finish_undo(index, (step.deletion, step.kept));
        let types = step.identifier_types.iter();
        let types = types.filter(|name| !self.is_identifier_used(name, None));
        let types: Vec<Name> = types.cloned().collect();
        self.deleted_identifiers.extend(types.iter().cloned());
        if let Some(deletion) = self.table_deletions.get_mut(&step.deletion) {
            deletion.identifier_types = types;
        }
    }

    /// Rejects the name of a table that is still being deleted, or the internal name of one in the
    /// trash.
    pub(in crate::catalog) fn check_name_is_free(&self, table: &Name) -> Result<(), Refusal> {
        self.check_not_trashed(table)?;
        let mut deletions = self.deletions_of(table);
        if deletions.all(|(_, deletion)| deletion.undone.settled.is_some()) {
            return Ok(());
        }
        Err(conflict(message!(
            "table_being_deleted",
            "table `{table}` is still being deleted: run `tagma table delete {table}` to wait for \
             it, and try again",
            table
        )))
    }

    /// Rejects documents that were validated before a table was deleted: they may read it.
    pub(super) fn refuse_table_deleted_since(
        &self,
        documents: &ApplyDocuments,
    ) -> Result<(), Refusal> {
        let is_later = |index| documents.checked.is_some_and(|checked| checked < index);
        let trashed = self.trash.values().map(|one| (one.index, &one.name));
        let deletions = self.table_deletions.values();
        let deletions = deletions.filter(|one| !self.trash.contains_key(&one.schema.name));
        let deleted = deletions.map(|one| (one.undone.index, &one.schema.name));
        match deleted.chain(trashed).find(|(index, _)| is_later(*index)) {
            None => Ok(()),
            Some((_, name)) => Err(conflict(message!(
                "definitions_changed",
                "table `{name}` was deleted while these documents were being validated: apply them \
                 again",
                name
            ))),
        }
    }

    /// Replaces an identifier type that was deleted, or changes the normalization of one that only
    /// deleted tables used. The type keeps its number. Returns `None` in every other case.
    pub(super) fn replace_identifier(
        &mut self,
        new: &IdentifierType,
        keep_existing: bool,
    ) -> Option<ChangeKind> {
        let known = self.identifiers.get(&new.name)?;
        let change = if self.deleted_identifiers.contains(&new.name) {
            ChangeKind::Added
        } else {
            let differs = known.normalize != new.normalize || known.region != new.region;
            let is_replaced = !keep_existing && differs && self.is_identifier_released(&new.name);
            is_replaced.then_some(ChangeKind::Changed)?
        };
        let replaced = IdentifierType {
            number: known.number,
            ..new.clone()
        };
        self.identifiers.insert(new.name.clone(), replaced);
        self.deleted_identifiers.remove(&new.name);
        Some(change)
    }
}

fn conflict(message: impl Into<Message>) -> Refusal {
    Refusal::new(ErrorKind::Conflict, message)
}
