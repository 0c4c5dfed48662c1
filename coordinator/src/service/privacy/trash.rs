//! The deleted tables in the trash, as a person's export and an erasure's receipt show them.

use std::collections::BTreeSet;

use arrow::array::RecordBatch;
use futures::TryStreamExt;
use tagma_cells::{columns::numbers, from_ipc};
use tagma_core::{
    ErrorKind, OneId, Value,
    catalog::Catalog,
    row_changes::{RelatedRows, RelatedScan, RowSet},
    schema::{HIDDEN_COLUMNS, Name, TableSchema},
};
use tagma_sql::person_rows::text_of;

use crate::{
    error::{Error, Result},
    query::RecentRow,
    service::{Context, ingest::erased_children::parent_of, read::internal_sql::value},
};

/// The name to show for a table. A deleted table is shown as `TABLE_deleted_at_INDEX`, because
/// other tables may have its old name. Any other name, or one that would be too long, stays.
pub(super) fn shown_name(catalog: &Catalog, stored: &Name) -> Name {
    let trashed = catalog.trashed_table(stored);
    let shown = trashed.map(|table| format!("{}_deleted_at_{}", table.name, table.index.0));
    let shown = shown.and_then(|shown| Name::new(&shown).ok());
    shown.unwrap_or_else(|| stored.clone())
}

/// If `table` is a deleted child table, changes `rows` from those stored with `person` to the
/// children of that person's parent rows. Its rows do not follow their parents while it is in the
/// trash.
///
/// # Errors
/// Unavailable if a shard cannot be read.
#[tagma_macros::boxed]
pub(super) async fn follow_parents(
    context: &Context,
    catalog: &Catalog,
    table: &TableSchema,
    person: OneId,
    rows: &mut Vec<RecentRow>,
) -> Result<()> {
    let trashed = catalog.trashed_table(&table.name);
    let parent = trashed.and_then(|trashed| parent_of(catalog, trashed));
    let Some((parent, on)) = parent.zip(table.parent_key()) else {
        return Ok(());
    };
    let scan = |rows| RelatedScan {
        parent: parent.clone(),
        child: Some(table.clone()),
        rows,
    };
    let people = RowSet::of(&[person.get()]);
    let mut own_keys = BTreeSet::new();
    let parents = scan(RelatedRows::OwnParents { people });
    for_each_row(context, catalog, parents, &mut |batch, row, _| {
        own_keys.insert(key(batch, &parent.key, row)?);
        Ok(())
    })
    .await?;

    let stored = BTreeSet::from_iter(rows.iter().map(|row| row.sequence));
    let mut arriving = Vec::new();
    let mut leaving = BTreeSet::new();
    let strays = scan(RelatedRows::Strays { owners: None });
    for_each_row(context, catalog, strays, &mut |batch, row, seq| {
        let is_own = own_keys.contains(&key(batch, on, row)?);
        if is_own && !stored.contains(&seq) {
            arriving.push(seq);
        } else if !is_own && stored.contains(&seq) {
            leaving.insert(seq);
        }
        Ok(())
    })
    .await?;
    rows.retain(|row| !leaving.contains(&row.sequence));

    arriving.sort_unstable();
    let listed = scan(RelatedRows::Listed {
        rows: RowSet::of(&arriving),
    });
    for_each_row(context, catalog, listed, &mut |batch, row, seq| {
        let values = table.columns.iter().filter_map(|column| {
            let values = batch.column_by_name(column.name.as_str())?;
            let text = text_of(column.column_type, values, row)?;
            Some((column.name.to_string(), text))
        });
        rows.push(RecentRow {
            at: None,
            sequence: seq,
            values: values.collect(),
        });
        Ok(())
    })
    .await
}

/// Receives a batch, the position of a row in it, and the row's `_seq`.
type RowVisitor<'a> = dyn FnMut(&RecordBatch, usize, i64) -> Result<()> + Send + 'a;

async fn for_each_row(
    context: &Context,
    catalog: &Catalog,
    scan: RelatedScan,
    visit: &mut RowVisitor<'_>,
) -> Result<()> {
    let corrupt = |error| Error::wrap(ErrorKind::Corrupt, &error);
    let [_, seq, ..] = HIDDEN_COLUMNS;
    let mut found = context.router.scan_related(catalog, &scan).await?;
    while let Some(rows) = found.try_next().await? {
        let batch = from_ipc(rows).map_err(corrupt)?;
        let seqs = numbers(&batch, seq).map_err(corrupt)?;
        for (row, seq) in seqs.values().iter().enumerate() {
            visit(&batch, row, *seq)?;
        }
    }
    Ok(())
}

fn key(batch: &RecordBatch, columns: &[Name], row: usize) -> Result<Vec<Value>> {
    let columns = columns.iter();
    let columns = columns.filter_map(|name| batch.column_by_name(name.as_str()));
    columns.map(|column| value(column.as_ref(), row)).collect()
}
