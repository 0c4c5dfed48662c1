//! Scans the keys, versions and locations of a table's rows on one shard, for a coordinator.

use std::sync::Arc;

use bytes::Bytes;
use futures::stream::StreamExt;
use tagma_core::row_changes::{KeyScan, RelatedScan};
use tagma_core::schema::TableSchema;
use tagma_core::time::Zone;
use tagma_sql::{SqlThreads, Stop, tables, to_ipc};

use super::error::Result;
use super::snapshot::Snapshot;
use super::sql_part::PartStream;

/// Streams the result of `scan`, computed on the SQL threads. Dropping the stream ends the work.
///
/// # Errors
/// See [`super::Error`].
pub async fn scan_keys(
    threads: &SqlThreads,
    snapshot: &Snapshot,
    scan: KeyScan,
) -> Result<PartStream> {
    let table = snapshot.table(Arc::new(scan.table.clone()), Zone::UTC)?;
    let sql = threads.sql().clone();
    let stop = Stop::after(sql.time_limit());
    let open = async move { tables::scan_keys(&sql, table, scan) };
    let rows = threads.run(open).await??;
    let rows = rows.map(|batch| -> Result<Bytes> { Ok(to_ipc(&batch?)?) });
    Ok(threads.ahead(rows.boxed(), stop))
}

/// As [`scan_keys`], for rows of a parent table or its child.
///
/// # Errors
/// See [`super::Error`].
pub async fn scan_related(
    threads: &SqlThreads,
    snapshot: &Snapshot,
    scan: RelatedScan,
) -> Result<PartStream> {
    let table = |schema: TableSchema| snapshot.table(Arc::new(schema), Zone::UTC);
    let parent = table(scan.parent)?;
    let child = scan.child.map(table).transpose()?;
    let wanted = scan.rows;
    let sql = threads.sql().clone();
    let stop = Stop::after(sql.time_limit());
    let open = async move { tables::scan_related(&sql, parent, child, wanted) };
    let rows = threads.run(open).await??;
    let rows = rows.map(|batch| -> Result<Bytes> { Ok(to_ipc(&batch?)?) });
    Ok(threads.ahead(rows.boxed(), stop))
}
