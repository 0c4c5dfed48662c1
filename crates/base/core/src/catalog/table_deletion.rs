//! The record of a deleted table, and the two log entries that delete one.
//!
//! [`DeleteTable`] removes the definition and hides the rows. Identities are then repaired as after
//! an undone load. [`DropTable`] removes the rows and frees the name.

use std::collections::BTreeMap;

use imbl::Vector;
use serde::{Deserialize, Serialize};

use super::state::{Catalog, ProducerId, Undone};
use crate::{
    access::Label,
    id::LogIndex,
    schema::{Name, TableSchema},
};

/// A deletion's identity repair has an ID, like a load's. These IDs start above all producer IDs.
const FIRST_DELETION_ID: u64 = 1 << 62;

/// The first step of a table's deletion, which removes its definition and hides its rows.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct DeleteTable {
    /// The table.
    pub table: Name,
    /// The [`Catalog::defined`] at which nothing was found to read the table. The step is rejected
    /// if definitions have changed since.
    pub checked: LogIndex,
    /// The value for [`TableDeletion::tag_labels`].
    pub tag_labels: BTreeMap<Name, Label>,
    /// Tags that are deleted with it. Nothing else was found to read them.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub tags: Vec<Name>,
}

/// The last step of a table's deletion, which removes its rows and frees its name.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct DropTable {
    /// The deletion's ID.
    pub deletion: ProducerId,
    /// The number of people who stay unchanged because they have too many rows to be split.
    pub kept: u64,
    /// Identifier types that are deleted with the table.
    pub identifier_types: Vec<Name>,
}

/// A table that is being deleted, or was deleted.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct TableDeletion {
    /// Its last definition. A shard that is behind still flushes rows with it.
    pub schema: TableSchema,
    /// The number of rows that it had received.
    pub rows: u64,
    /// The indexes of the deletion's two steps, and its effect on people.
    pub undone: Undone,
    /// The confidentiality labels of the tags whose earlier definitions read the table. The
    /// versions that were computed before the deletion keep these labels.
    pub tag_labels: BTreeMap<Name, Label>,
    /// Identifier types that were deleted with it.
    pub identifier_types: Vec<Name>,
    /// The table's entry of [`Catalog::old_load_rows`]. The identity links of these rows are
    /// undone.
    #[serde(default, skip_serializing_if = "Vector::is_empty")]
    pub old_load_rows: OldLoadRows,
}

/// For each range of rows: its load, its first `_seq`, and the `_seq` after its last. These are
/// tuples because field names would double their stored size.
pub type OldLoadRows = Vector<(ProducerId, i64, i64)>;

impl TableDeletion {
    /// The ID of the deletion that starts with this number of the chain.
    pub fn id(chain: u64) -> ProducerId {
        ProducerId(FIRST_DELETION_ID.saturating_add(chain))
    }
}

impl Catalog {
    /// The deletions of tables with this name, oldest first.
    pub fn deletions_of<'a>(
        &'a self,
        table: &'a Name,
    ) -> impl Iterator<Item = (ProducerId, &'a TableDeletion)> {
        let deletions = self.table_deletions.iter();
        let named = deletions.filter(move |(_, deletion)| deletion.schema.name == *table);
        named.map(|(id, deletion)| (*id, deletion))
    }

    /// Distinguishes tables that had the same name: the index at which the name was last freed
    /// before `index`, or 0. A restored table has its earlier generation again.
    pub fn table_generation(&self, table: &Name, index: LogIndex) -> LogIndex {
        let deletions = self.deletions_of(table);
        let dropped = deletions.filter_map(|(_, deletion)| deletion.undone.settled);
        let mut changes = Vec::from_iter(dropped.map(|at| (at, at)));
        for trashed in self.trash.values().filter(|one| one.name == *table) {
            changes.push((trashed.index, trashed.index));
            changes.extend(trashed.restored.map(|at| (at, trashed.generation)));
        }
        let last = changes.into_iter().filter(|(at, _)| *at <= index).max();
        last.map(|(_, generation)| generation).unwrap_or_default()
    }

    /// The identifier types that a pending deletion also deletes: those that a load created and
    /// that no other table uses.
    pub fn identifier_types_deleted_by(&self, id: ProducerId) -> Vec<Name> {
        let deletion = self.table_deletions.get(&id).into_iter();
        let used = deletion.flat_map(|deletion| &deletion.schema.identifiers);
        used.map(|(name, _)| name)
            .filter(|name| self.implicit_identifiers.contains(*name))
            .filter(|name| !self.is_identifier_used(name, Some(id)))
            .cloned()
            .collect()
    }

    /// Whether a deleted table used an identifier type and no other does, so that it has no values.
    pub(super) fn is_identifier_released(&self, name: &Name) -> bool {
        let mut deletions = self.table_deletions.values();
        deletions.any(|deletion| uses(&deletion.schema, name))
            && !self.is_identifier_used(name, None)
    }

    /// Whether an identifier type is used by a table, in the trash or not, or by a pending deletion
    /// other than `except`. A hashed form and its plain type always count as used.
    pub(super) fn is_identifier_used(&self, name: &Name, except: Option<ProducerId>) -> bool {
        let pending = self.pending_undos.keys().filter(|id| Some(**id) != except);
        let pending = pending.filter_map(|id| Some(&self.table_deletions.get(id)?.schema));
        let tables = self.tables_with_trash();
        let mut forms = self
            .identifiers
            .values()
            .filter(|one| one.hash_of.is_some());
        tables.chain(pending).any(|table| uses(table, name))
            || forms.any(|form| form.name == *name || form.is_hash_of(name))
    }
}

fn uses(table: &TableSchema, identifier: &Name) -> bool {
    table.identifiers.iter().any(|(name, _)| name == identifier)
}
