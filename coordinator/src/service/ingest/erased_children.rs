//! Erases the child rows of an erased person's parent keys, wherever they are stored (ADR 135).

use bytes::Bytes;
use futures::TryStreamExt;
use tagma_core::{
    LogIndex,
    catalog::RequestId,
    row_changes::{KeyScan, RelatedRows, RelatedScan, ScannedRows},
    schema::Name,
};
use tagma_journal::{ErasedChildren, Erasure, KeyReader};

use crate::{
    error::Result,
    keys::blocking,
    service::{
        Context,
        identity::{child_placement::related_tables, erase::erase},
    },
};

/// Passes the parents that are in effect to `children`.
struct LiveParents {
    scan: Option<KeyScan>,
    children: ErasedChildren,
}

impl KeyReader for LiveParents {
    fn next_scan(&mut self) -> Option<KeyScan> {
        self.scan.take()
    }

    fn add(&mut self, rows: Bytes) -> Result<()> {
        self.children.add_live_parents(rows)
    }
}

/// Erases every version in the table `child` whose parent key is suppressed and has no parent in
/// effect. Returns the entry's index, or 0 if there is no such row.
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
    let reader = LiveParents {
        scan: Some(KeyScan {
            table: tables.parent.clone(),
            from: catalog.replaced_before(&tables.parent.name, None),
            rows: ScannedRows::NotOutranked,
            places: false,
        }),
        children: ErasedChildren::new(tables.parent, tables.child, &map, context.directory.key()),
    };
    let shards = Vec::from_iter(catalog.shards.keys().copied());
    let reader = context.router.read_keys(&catalog, &shards, reader).await?;
    let mut children = reader.children;
    let scan = RelatedScan {
        parent: tables.parent.clone(),
        child: Some(tables.child.clone()),
        rows: RelatedRows::ChildVersions,
    };
    let mut versions = context.router.scan_related(&catalog, &scan).await?;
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
