//! Erases the child rows of an erased person's parent keys, wherever they are stored (ADR 135).

use bytes::Bytes;
use futures::TryStreamExt;
use tagma_core::{
    LogIndex,
    catalog::{Catalog, RequestId, TrashedTable},
    row_changes::{KeyScan, RelatedRows, RelatedScan, ScannedRows},
    schema::{Name, TableSchema},
};
use tagma_journal::{ErasedChildren, Erasure, KeyReader};

use crate::{
    error::Result,
    keys::blocking,
    service::{Context, identity::erase::erase, read::child_placement::related_tables},
};

/// Scans the keys of a parent table once, and passes the rows to `children`.
struct ParentReader {
    scan: Option<KeyScan>,
    children: ErasedChildren,
    add_rows: fn(&mut ErasedChildren, Bytes) -> Result<()>,
}

impl KeyReader for ParentReader {
    fn next_scan(&mut self) -> Option<KeyScan> {
        self.scan.take()
    }

    fn add(&mut self, rows: Bytes) -> Result<()> {
        (self.add_rows)(&mut self.children, rows)
    }
}

/// Erases every row version in the table `child` whose parent key is suppressed and has no parent
/// row in effect. Returns the entry's index, or 0 if there is no such row.
///
/// # Errors
/// Unavailable if a shard cannot be read; those of [`erase`].
#[tagma_macros::boxed]
pub(crate) async fn erase_children(context: &Context, child: &Name) -> Result<LogIndex> {
    let catalog = context.catalog();
    context.directory.reached_soon(catalog.applied).await?;
    let map = context.directory.snapshot();
    let related = related_tables(&catalog);
    let tables = related.iter().find(|tables| tables.child.name == *child);
    let Some(tables) = tables.filter(|_| map.has_suppressions()) else {
        return Ok(LogIndex::ZERO);
    };
    let children = ErasedChildren::new(tables.parent, tables.child, &map, context.directory.key());
    erase_orphans(context, &catalog, tables.parent, tables.child, children).await
}

/// In trashed child tables, erases the rows whose parent row was erased. Rows in the trash do not
/// move with their parents, so they may be stored with another person. Must run before the shards
/// are purged, because it reads the keys from the erased rows.
///
/// # Errors
/// As [`erase_children`].
#[tagma_macros::boxed]
pub(in crate::service) async fn erase_trashed_children(context: &Context) -> Result<()> {
    let catalog = context.catalog();
    let shards = Vec::from_iter(catalog.shards.keys().copied());
    let trashed = Vec::from_iter(catalog.trashed_tables());
    for table in trashed {
        let child = &table.schema;
        let Some((link, parent)) = child.parent.as_ref().zip(parent_of(&catalog, table)) else {
            continue;
        };
        // A key's hash contains the name that the child uses, not the parent's stored name.
        let named = TableSchema {
            name: link.table.clone(),
            ..parent.clone()
        };
        let map = context.directory.snapshot();
        let reader = ParentReader {
            scan: Some(KeyScan::new(parent.clone(), 0, ScannedRows::Erased)),
            children: ErasedChildren::new(&named, child, &map, context.directory.key()),
            add_rows: ErasedChildren::add_erased_parents,
        };
        let reader = context.router.read_keys(&catalog, &shards, reader).await?;
        if reader.children.has_erased_parents() {
            erase_orphans(context, &catalog, parent, child, reader.children).await?;
        }
    }
    Ok(())
}

/// The parent of a trashed child table; it may be in the trash too. `None` if the table has no
/// parent key, or if the parent is purged or has lost its table-wide keys.
pub(in crate::service) fn parent_of<'a>(
    catalog: &'a Catalog,
    child: &TrashedTable,
) -> Option<&'a TableSchema> {
    child.schema.parent_key()?;
    let name = &child.schema.parent.as_ref()?.table;
    let generation = catalog.table_generation(name, child.index);
    let mut trashed = catalog.trashed_tables();
    let trashed = trashed.find(|table| table.name == *name && table.generation == generation);
    let current = catalog.table_at(name.as_str(), catalog.applied);
    let current = current.filter(|_| catalog.table_generation(name, catalog.applied) == generation);
    let parent = trashed.map(|table| &table.schema).or(current)?;
    parent.has_table_keys().then_some(parent)
}

/// Passes the parent rows in effect and all row versions of `child` to `children`, and erases the
/// rows that it selects.
/// Returns the entry's index, or 0 if there is no such row.
async fn erase_orphans(
    context: &Context,
    catalog: &Catalog,
    parent: &TableSchema,
    child: &TableSchema,
    children: ErasedChildren,
) -> Result<LogIndex> {
    let reader = ParentReader {
        scan: Some(KeyScan::new(
            parent.clone(),
            catalog.replaced_before(&parent.name, None),
            ScannedRows::NotOutranked,
        )),
        children,
        add_rows: ErasedChildren::add_live_parents,
    };
    let shards = Vec::from_iter(catalog.shards.keys().copied());
    let reader = context.router.read_keys(catalog, &shards, reader).await?;
    let mut children = reader.children;
    let scan = RelatedScan {
        parent: parent.clone(),
        child: Some(child.clone()),
        rows: RelatedRows::ChildVersions,
    };
    let mut versions = context.router.scan_related(catalog, &scan).await?;
    while let Some(rows) = versions.try_next().await? {
        children = blocking(move || children.add_children(rows).map(|()| children)).await?;
    }
    let rows = children.finish();
    if rows.is_empty() {
        return Ok(LogIndex::ZERO);
    }
    let erasure = Erasure {
        dead_letters: rows,
        ..Erasure::default()
    };
    let request = RequestId(format!("erase-children-{}", tagma_store::Nonce::random()));
    Ok(erase(context, erasure, request).await?.index)
}
