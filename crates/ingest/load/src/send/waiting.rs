//! What a load reports about rows that belong to no person: waiting children, and missing guests.

use serde::Serialize;
use tagma_client::thousands;
use tagma_core::{
    quality::Reason,
    schema::{Name, TableKind, TableSchema},
};
use tagma_proto::pb::ingest::v1::{LoadQuality, WaitingRows};

/// The rows of a child table that have no parent row. Field names are a promise to scripts.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct WaitingChildren {
    /// The child table.
    pub table: String,
    /// Its parent table.
    pub parent: String,
    /// Rows whose parent has not arrived.
    pub rows: u64,
    /// Rows whose parent was deleted.
    pub of_deleted_parents: u64,
}

impl WaitingChildren {
    /// Those of `all` that are in `table` or in its children.
    pub fn of(table: &Name, all: Vec<WaitingRows>) -> Vec<Self> {
        let name = table.as_str();
        let related = (all.into_iter()).filter(|one| one.table == name || one.parent == name);
        Vec::from_iter(related.map(|one| Self {
            table: one.table,
            parent: one.parent,
            rows: one.rows,
            of_deleted_parents: one.of_deleted_parents,
        }))
    }

    /// A sentence for each kind of row that it has.
    pub fn lines(&self) -> Vec<String> {
        let Self { table, parent, .. } = self;
        let subject = |count: u64| match count {
            1 => format!("1 row of `{table}` is"),
            _ => format!("{} rows of `{table}` are", thousands(count)),
        };
        let mut lines = Vec::new();
        if self.rows > 0 {
            lines.push(format!(
                "{} waiting for a parent in `{parent}`, and not counted until it is loaded",
                subject(self.rows)
            ));
        }
        if self.of_deleted_parents > 0 {
            lines.push(format!(
                "{} not counted, because the parent in `{parent}` was deleted",
                subject(self.of_deleted_parents)
            ));
        }
        lines
    }
}

/// How to keep the rows that a load rejected for their empty identifiers, if the table could.
pub(super) fn guests_hint(table: &TableSchema, quality: Option<&LoadQuality>) -> Option<String> {
    let mut rejected = quality?.refused.iter();
    let has_empty = rejected.any(|one| one.reason == Reason::NoIdentifier.name() && one.rows > 0);
    let can_keep = table.kind == TableKind::Events || table.has_table_keys();
    (has_empty && can_keep && table.guests.is_none()).then(|| {
        format!(
            "  to keep orders without a customer, add `guests: {{by: ORDER_COLUMN}}` to the \
             definition of `{}`, and replay its dead letters",
            table.name
        )
    })
}
