//! The rules for defining and deleting parent tables, child tables and tables with guests.

use super::super::{
    command::ApplyDocuments, level::RELATED_TABLES_LEVEL, outcome::Refusal,
    related::event_of_derived, state::Catalog,
};
use crate::{
    Message,
    error::ErrorKind,
    id::LogIndex,
    message,
    schema::{Derivation, Name, TableSchema},
};

impl Catalog {
    /// Rejects a table's new definition if it changes a setting that decides where existing rows
    /// are stored: `parent`, `guests`, or the kind, key or time of a parent table.
    pub(super) fn check_placement_is_kept(
        &self,
        index: LogIndex,
        old: &TableSchema,
        new: &TableSchema,
    ) -> Result<(), Refusal> {
        let table = &new.name;
        if old.parent != new.parent {
            return Err(conflict(message!(
                "parent_is_fixed",
                "the `parent` of existing table `{table}` cannot be added, changed or removed: \
                 delete the table first, or use another name",
                table
            )));
        }
        let keeps_places = (old.kind, old.key_scope) == (new.kind, new.key_scope)
            && (&old.key, &old.time) == (&new.key, &new.time)
            && old.column_types(&old.key) == new.column_types(&new.key);
        // Use the previous index, because a child table that this entry adds has no rows yet.
        let children = self.all_children_of(table, LogIndex(index.0.saturating_sub(1)));
        if let Some(child) = children.first().filter(|_| !keeps_places) {
            return Err(conflict(message!(
                "table_has_children",
                "table `{table}` is the parent of `{child}`, so its kind, key, key types, key \
                 scope and time cannot change: delete `{child}` first",
                table,
                child = child.name
            )));
        }
        let was_written = self.table_rows.contains_key(table);
        let [old_by, new_by] = [old, new].map(|one| one.guests.as_ref().map(|guests| &guests.by));
        // A conversion ranks the rows again, and a copy could then count beside its original.
        let is_converted = old.has_table_keys() != new.has_table_keys();
        if was_written && old.has_regrouped_guests() && is_converted {
            return Err(conflict(message!(
                "guests_were_regrouped",
                "the guests of table `{table}` were regrouped by their orders, so its kind and \
                 key scope cannot change: load the data into a new table instead",
                table
            )));
        }
        if was_written && old_by.is_some() && old_by != new_by {
            return Err(conflict(message!(
                "guests_are_fixed",
                "table `{table}` has rows, so its `guests` cannot be changed or removed: keep the \
                 setting, or load the data into a new table",
                table
            )));
        }
        Ok(())
    }

    /// Checks a child table against its parent, after both are defined. Other tables always pass.
    pub(in crate::catalog) fn check_child(
        &self,
        index: LogIndex,
        name: &Name,
    ) -> Result<(), Refusal> {
        let child = self.table_at(name.as_str(), index);
        let Some((child, link)) = child.and_then(|child| Some((child, child.parent.as_ref()?)))
        else {
            return Ok(());
        };
        let Some(parent) = self.table_at(link.table.as_str(), index) else {
            return Err(invalid(Message::unknown("table", &link.table), name));
        };
        // Access to built-in tables depends on more than the labels of their columns.
        if self.check_user_table(&parent.name).is_err() {
            let message = message!(
                "parent_is_built_in",
                "the built-in table `{parent}` cannot be a parent",
                parent = parent.name
            );
            return Err(invalid(message, name));
        }
        let checked = child.check_parent(parent);
        checked.map_err(|message| invalid(message, name))
    }

    /// Checks that the derived tables of these documents have valid names that no table has.
    pub(super) fn check_derived_names(
        &self,
        index: LogIndex,
        documents: &ApplyDocuments,
    ) -> Result<(), Refusal> {
        if self.level < RELATED_TABLES_LEVEL {
            return Ok(());
        }
        let is_defined = |name: &str| documents.tables.iter().any(|t| t.name.as_str() == name);
        for name in self.table_names_at(index) {
            let is_child = (self.table_at(name.as_str(), index))
                .is_some_and(|table| table.parent_key().is_some());
            let has_guests = self.guests_of(name, index).is_some();
            let waiting = is_child.then_some(Derivation::WAITING_PREFIX);
            let guests = has_guests.then_some(Derivation::GUESTS_PREFIX);
            for prefix in waiting.into_iter().chain(guests) {
                let derived = format!("{prefix}{name}");
                if Name::new(&derived).is_err() || self.table_at(&derived, index).is_some() {
                    return Err(name_taken(&derived, name));
                }
            }
            let event = event_of_derived(name.as_str());
            if let Some(event) = event.and_then(|event| self.business_event_at(event, index)) {
                let mut events = documents.business_events.iter();
                if is_defined(name.as_str()) || events.any(|one| one.name == event.name) {
                    return Err(name_taken(name.as_str(), &event.name));
                }
            }
        }
        Ok(())
    }

    /// Rejects the deletion of a table that has child tables.
    pub(super) fn check_has_no_children(&self, table: &Name) -> Result<(), Refusal> {
        match self.all_children_of(table, self.applied).first() {
            None => Ok(()),
            Some(child) => Err(conflict(message!(
                "parent_not_deletable",
                "table `{table}` is the parent of `{child}`: delete `{child}` first",
                table,
                child = child.name
            ))),
        }
    }
}

fn name_taken(name: &str, of: &Name) -> Refusal {
    let message = message!(
        "derived_name_taken",
        "`{of}` needs the internal table name `{name}`, which is in use or longer than 128 bytes: \
         choose another name",
        of,
        name
    );
    Refusal::new(ErrorKind::Invalid, message)
}

fn invalid(message: Message, table: &Name) -> Refusal {
    Refusal::new(ErrorKind::Invalid, message.about("table", table))
}

fn conflict(message: Message) -> Refusal {
    Refusal::new(ErrorKind::Conflict, message)
}
