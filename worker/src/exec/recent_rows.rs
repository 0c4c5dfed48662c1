//! The newest rows of one person, table by table.

use std::sync::Arc;

use tagma_core::OneId;
use tagma_core::schema::TableSchema;
use tagma_core::time::Zone;
use tagma_sql::SqlThreads;
use tagma_sql::person_rows::{self, RecentRow, RowPosition};

use super::error::Result;
use super::snapshot::Snapshot;

/// Which rows are wanted.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Recent {
    /// Whose.
    pub person: OneId,
    /// Of these tables, as they are declared at the index, with their zones.
    pub tables: Vec<TableSchema>,
    /// Of each at most.
    pub limit: usize,
    /// Only rows that are older than this.
    pub before: Option<RowPosition>,
}

/// The newest rows at the snapshot's index, per table.
///
/// # Errors
/// See [`super::Error`].
pub async fn recent_rows(
    threads: &SqlThreads,
    snapshot: &Snapshot,
    recent: Recent,
) -> Result<Vec<Vec<RecentRow>>> {
    let Recent {
        person,
        tables,
        limit,
        before,
    } = recent;
    let mut found = Vec::with_capacity(tables.len());
    for schema in tables {
        let table = snapshot.table(Arc::new(schema), Zone::UTC)?;
        let sql = threads.sql().clone();
        let rows =
            async move { person_rows::recent_rows(&sql, &table, person, limit, before).await };
        found.push(threads.run(rows).await??);
    }
    Ok(found)
}
