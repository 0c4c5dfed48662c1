//! What has happened to the rows that a live tag follows, between two indexes.

use std::collections::BTreeSet;
use std::sync::Arc;

use arrow::array::{Array, RecordBatch};
use arrow::datatypes::SchemaRef;
use tagma_core::live::LiveBase;
use tagma_core::schema::{Column, HIDDEN_COLUMNS, Name, TableSchema};
use tagma_core::time::Zone;
use tagma_core::{LogIndex, OneId};
use tagma_sql::{TableAt, column_type};

use crate::exec::Result;
use crate::exec::snapshot::Snapshot;

/// The difference between the rows at a snapshot's index and at an earlier one.
pub(super) struct Changes {
    /// The table with those rows alone that have come, or moved in.
    pub(super) came: TableAt,
    /// Whom rows have left; they may be alive no longer.
    pub(super) left: BTreeSet<OneId>,
    /// Whether a load was undone or rows have expired: anybody may have lost rows.
    pub(super) undone: bool,
}

impl Changes {
    /// What has happened after `since`.
    ///
    /// # Errors
    /// Where the table's zone is unknown.
    pub(super) fn since(snapshot: &Snapshot, base: &LiveBase, since: LogIndex) -> Result<Self> {
        let (state, came) = (&snapshot.state, table_since(snapshot, base, since)?);
        let has_expired = came.hidden.cutoff().is_some_and(|at| at.index > since);
        Ok(Self {
            came,
            left: state.departed.left(since, snapshot.index),
            undone: has_expired || state.retracted.has_between(since, snapshot.index),
        })
    }

    /// Whether every value is what it was.
    pub(super) fn is_empty(&self) -> bool {
        !self.undone && self.left.is_empty() && !self.came.may_have_rows()
    }

    /// Whether rows may have moved in, which are older than others that were there.
    pub(super) fn may_hold_older_rows(&self) -> bool {
        let [_, _, from, ..] = HIDDEN_COLUMNS;
        let has_moved = |batch: &RecordBatch| {
            let from = batch.column_by_name(from);
            from.is_none_or(|from| from.null_count() < from.len())
        };
        self.came.hot.iter().any(has_moved) || self.came.may_have_moved_rows()
    }
}

/// The table that the tag follows, with the rows that have come after `since`; 0: all.
pub(super) fn table_since(
    snapshot: &Snapshot,
    base: &LiveBase,
    since: LogIndex,
) -> Result<TableAt> {
    snapshot.check_not_deleted(&base.table.name, base.index)?;
    let schema = Arc::new(as_wide_as_its_rows(snapshot, &base.table));
    // The zone is said by the schema.
    Ok(snapshot.table_since(schema, Zone::UTC, since)?)
}

/// A table may have become wider since the version was published: rows tell.
fn as_wide_as_its_rows(snapshot: &Snapshot, table: &TableSchema) -> TableSchema {
    let Some(state) = snapshot.state.tables.get(&table.name) else {
        return table.clone();
    };
    let hot = state.hot.iter().filter(|hot| hot.index <= snapshot.index);
    let mut looks: Vec<SchemaRef> = Vec::new();
    for batch in hot.flat_map(|hot| &hot.batches) {
        if !looks.iter().any(|known| *known == batch.schema()) {
            looks.push(batch.schema());
        }
    }
    let fields = looks.iter().flat_map(|schema| schema.fields());
    let columns = fields.filter_map(|field| {
        Some(Column {
            name: Name::new(field.name()).ok()?,
            column_type: column_type(field.data_type())?,
        })
    });
    let columns: Vec<Column> = columns.collect();
    let stored = state.runs.iter().flat_map(|run| &run.decimals);
    table.widened_by(stored.chain(&columns))
}
