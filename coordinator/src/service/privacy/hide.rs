//! Commits the log entry that hides erased people. It includes the hashes of their rows that are
//! dated in the future, and of their keys in the tables that can have child tables.

use std::collections::BTreeSet;

use futures::{TryStreamExt, future::try_join_all};
use tagma_core::{
    LogIndex, RowSeq,
    catalog::{Catalog, RequestId},
    row_changes::{RelatedRows, RelatedScan, RowSet},
    schema::TableSchema,
};
use tagma_identity::{IdentifierHash, Suppression};
use tagma_journal::{Erasure, ErasureTarget, PlannedRows, PlannedSearch, parent_key_hashes};
use tagma_privacy::Hide;

use crate::{
    error::Result,
    keys::blocking,
    service::{Context, identity::erase::erase, ingest::erased_children::erase_trashed_children},
};

/// The search for the erased people's rows whose hashes are suppressed.
struct RowSearch {
    rows: PlannedSearch,
    suppression: Suppression,
}

/// Commits an erasure, and returns the index of its log entry.
pub(super) async fn hide(context: &Context, hide: Hide, request: RequestId) -> Result<LogIndex> {
    let (before, search) = (context.catalog(), row_search(context, &hide));
    let people = hide.people.into_iter().map(|person| ErasureTarget {
        person: person.oneid,
        previewed: hide.is_confirmed.then_some(person.identifiers),
    });
    let erasure = Erasure {
        people: people.collect(),
        blocked: hide.blocked,
        planned_rows: row_hashes(context, &before, search.as_ref()).await?,
        suppression: hide.suppression,
        dead_letters: hide.dead_letters,
        ..Erasure::default()
    };
    let index = erase(context, erasure, request.clone()).await?.index;
    // The people are erased, so a failure here must not end the request.
    if let Some(search) = search
        && let Err(error) = add_late_rows(context, search, before.applied, &request).await
    {
        tracing::warn!(%error, "cannot search the rows that arrived during an erasure");
    }
    // A failure is only logged, because the purge repeats this step.
    if let Err(error) = erase_trashed_children(context).await {
        tracing::warn!(%error, "cannot search the child tables in the trash for an erasure");
    }
    Ok(index)
}

/// Suppresses the people's rows that arrived after the first search, at the index `searched`, and
/// before the erasure's entry.
async fn add_late_rows(
    context: &Context,
    mut search: RowSearch,
    searched: LogIndex,
    request: &RequestId,
) -> Result<()> {
    let catalog = context.catalog();
    let mut producers = catalog.producers.values();
    if producers.all(|producer| producer.last_index <= searched) {
        return Ok(());
    }
    search.rows.from = RowSeq::end_of(searched).0;
    let late = Erasure {
        planned_rows: row_hashes(context, &catalog, Some(&search)).await?,
        suppression: Some(search.suppression),
        ..Erasure::default()
    };
    if !late.planned_rows.is_empty() {
        erase(context, late, RequestId(format!("{}/late", request.0))).await?;
    }
    Ok(())
}

/// The search for the rows to suppress; `None` if the erasure has no suppression or no people.
fn row_search(context: &Context, hide: &Hide) -> Option<RowSearch> {
    let suppression = hide.suppression?;
    let people = hide.people.iter();
    let oneids = people.flat_map(|person| person.merged.iter().chain([&person.oneid]));
    let mut oneids = Vec::from_iter(oneids.map(|oneid| oneid.get()));
    oneids.sort_unstable();
    let rows = PlannedSearch {
        people: RowSet::of(&oneids),
        map: context.directory.snapshot(),
        key: context.directory.key().clone(),
        cutoff_us: match suppression {
            Suppression::Before(cutoff_us) => cutoff_us,
            Suppression::Permanent => i64::MAX,
        },
        from: 0,
    };
    (!oneids.is_empty()).then_some(RowSearch { rows, suppression })
}

async fn row_hashes(
    context: &Context,
    catalog: &Catalog,
    search: Option<&RowSearch>,
) -> Result<Vec<IdentifierHash>> {
    let Some(search) = search else {
        return Ok(Vec::new());
    };
    let every_version = RelatedRows::ParentKeys {
        people: search.rows.people.clone(),
        from: search.rows.from,
    };
    let mut hashes = parent_keys(context, catalog, &every_version).await?;
    // With a permanent suppression, no row can bring the people back, whatever its date.
    if let Suppression::Before(_) = search.suppression {
        hashes.extend(planned_rows(context, catalog, &search.rows).await?);
    }
    Ok(hashes.into_iter().collect())
}

/// The tables that have child tables or can get them. A child is often declared long after its
/// parent.
fn possible_parents(catalog: &Catalog) -> Vec<&TableSchema> {
    let tables = catalog.tables_with_trash();
    let parents = tables.filter(|table| table.has_table_keys() && table.parent.is_none());
    parents.collect()
}

/// The hashes of the keys of the rows `wanted` in all [`possible_parents`].
pub(super) async fn parent_keys(
    context: &Context,
    catalog: &Catalog,
    wanted: &RelatedRows,
) -> Result<BTreeSet<IdentifierHash>> {
    let mut hashes = BTreeSet::new();
    for table in possible_parents(catalog) {
        // A hash includes the table's name. For a deleted table, it must not cover the keys of a
        // new table with that name.
        let mut named = table.clone();
        if let Some(trashed) = catalog.trashed_table(&table.name) {
            if catalog
                .table_at(trashed.name.as_str(), catalog.applied)
                .is_some()
            {
                continue;
            }
            named.name = trashed.name.clone();
        }
        let scan = RelatedScan {
            parent: table.clone(),
            child: None,
            rows: wanted.clone(),
        };
        let mut found = context.router.scan_related(catalog, &scan).await?;
        while let Some(rows) = found.try_next().await? {
            let parent = named.clone();
            let key = context.directory.key().clone();
            hashes.extend(blocking(move || parent_key_hashes(&parent, &key, rows)).await?);
        }
    }
    Ok(hashes)
}

async fn planned_rows(
    context: &Context,
    catalog: &Catalog,
    search: &PlannedSearch,
) -> Result<Vec<IdentifierHash>> {
    let readers = search.readers(catalog)?;
    let shards = Vec::from_iter(catalog.shards.keys().copied());
    let mut scans = Vec::with_capacity(readers.len());
    for reader in readers {
        scans.push(context.router.read_keys(catalog, &shards, reader));
    }
    let readers = try_join_all(scans).await?.into_iter();
    Ok(readers.flat_map(PlannedRows::finish).collect())
}
