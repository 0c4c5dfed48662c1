//! Stops a stream at the first change that has lost a column of its source table.
//!
//! Nothing is stored for this: a partition that starts reads the messages before its position
//! again, so it stops at the same change until the user accepts the loss.

use std::collections::BTreeMap;

use tagma_cells::key_column;
use tagma_core::schema::{Column, ColumnType, Name, TableSchema};

use super::event::{Changes, Object, RowChange};
use crate::table::missing_columns::{MissingColumns, RenameCandidate};

/// The keys of the last new row of each source table.
#[derive(Default)]
pub(super) struct SourceColumns {
    by_origin: BTreeMap<u32, Vec<String>>,
    /// Whether the next loss is accepted.
    allows_loss: bool,
    /// The columns of the loss that was accepted. Other shards of the source table may follow.
    accepted: Vec<Name>,
}

impl SourceColumns {
    pub(super) fn new(allows_loss: bool) -> Self {
        Self {
            allows_loss,
            ..Self::default()
        }
    }

    /// Whether no row has been recorded.
    pub(super) fn is_empty(&self) -> bool {
        self.by_origin.is_empty()
    }

    /// Records the columns of a change of the source table `origin`.
    pub(super) fn record(&mut self, origin: u32, changes: &Changes<'_>) {
        if let Some(row) = new_row(changes) {
            let keys = row.0.iter().map(|(key, _)| key.to_string());
            self.by_origin.insert(origin, keys.collect());
        }
    }

    /// Compares a change with the one before it, and records it. `adds_columns` is whether new keys
    /// become columns.
    ///
    /// # Errors
    /// The columns that are lost, and how to continue.
    pub(super) fn check(
        &mut self,
        table: &TableSchema,
        adds_columns: bool,
        origin: u32,
        changes: &Changes<'_>,
    ) -> Result<(), String> {
        let Some(row) = new_row(changes) else {
            return Ok(());
        };
        let earlier = self.by_origin.get(&origin).map_or(&[][..], Vec::as_slice);
        let keys = || row.0.iter().map(|(key, _)| &**key);
        if keys().eq(earlier.iter().map(String::as_str)) {
            return Ok(());
        }
        let before = Vec::from_iter(earlier.iter().filter_map(|key| key_column(key)));
        let after = Vec::from_iter(keys().filter_map(key_column));
        let mut lost = Vec::new();
        for name in before.iter().filter(|name| !after.contains(name)) {
            if (adds_columns || table.accepts(name)) && !self.accepted.contains(name) {
                let stored = table.column(name.as_str());
                lost.push(Column {
                    name: name.clone(),
                    column_type: stored.map_or(ColumnType::Text, |one| one.column_type),
                });
            }
        }
        let mut new = after;
        new.retain(|name| !before.contains(name));
        // Without a schema, a row may omit null or unchanged values, so only a rename is certain.
        let is_certain = changes.schema.is_some() || new.iter().any(|name| !table.accepts(name));
        let candidates = new.into_iter().map(|name| RenameCandidate {
            name,
            column_type: None,
        });
        let missing = MissingColumns::new(&lost, candidates.collect());
        if let Some(missing) = missing.filter(|_| is_certain) {
            if !std::mem::take(&mut self.allows_loss) {
                return Err(missing.message(&table.name, &remedy(&missing)).text);
            }
            self.accepted = lost.into_iter().map(|column| column.name).collect();
        }
        self.record(origin, changes);
        Ok(())
    }
}

fn new_row<'c, 'a>(changes: &'c Changes<'a>) -> Option<&'c Object<'a>> {
    match changes.rows.first()? {
        RowChange::Insert(after) | RowChange::Update { after, .. } => Some(after),
        RowChange::Delete(_) => None,
    }
}

fn remedy(missing: &MissingColumns) -> String {
    let accept = "accept rows without these values with --allow-missing-columns";
    match missing.renames.first() {
        Some((old, new)) => format!(
            "give the table the column `{new}`, read `coalesce({new}, {old})` in its definitions, \
             and then {accept}"
        ),
        None => accept.to_owned(),
    }
}
