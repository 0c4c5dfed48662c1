//! Commits the entry that hides people, with the hashes of their rows that are dated in the future.

use futures::future::try_join_all;
use tagma_core::{
    LogIndex, RowSeq,
    catalog::{Catalog, RequestId},
    row_changes::RowSet,
};
use tagma_identity::{IdentifierHash, Suppression};
use tagma_journal::{Erasure, ErasureTarget, PlannedRows, PlannedSearch};
use tagma_privacy::Hide;

use crate::{
    error::Result,
    service::{Context, identity::erase::erase},
};

/// Returns the index of the entry.
pub(super) async fn hide(context: &Context, hide: Hide, request: RequestId) -> Result<LogIndex> {
    let (before, search) = (context.catalog(), planned_search(context, &hide));
    let people = hide.people.into_iter().map(|person| ErasureTarget {
        person: person.oneid,
        previewed: hide.is_confirmed.then_some(person.identifiers),
    });
    let erasure = Erasure {
        people: people.collect(),
        blocked: hide.blocked,
        planned_rows: planned_rows(context, &before, search.as_ref()).await?,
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
    Ok(index)
}

/// Adds the rows that arrived after the first search, at `searched`, and before the entry.
async fn add_late_rows(
    context: &Context,
    mut search: PlannedSearch,
    searched: LogIndex,
    request: &RequestId,
) -> Result<()> {
    let catalog = context.catalog();
    let mut producers = catalog.producers.values();
    if producers.all(|producer| producer.last_index <= searched) {
        return Ok(());
    }
    search.from = RowSeq::end_of(searched).0;
    let late = Erasure {
        planned_rows: planned_rows(context, &catalog, Some(&search)).await?,
        suppression: Some(Suppression::Before(search.cutoff_us)),
        ..Erasure::default()
    };
    if !late.planned_rows.is_empty() {
        erase(context, late, RequestId(format!("{}/late", request.0))).await?;
    }
    Ok(())
}

/// `None` unless a newer row can bring one of the people back.
fn planned_search(context: &Context, hide: &Hide) -> Option<PlannedSearch> {
    let Some(Suppression::Before(cutoff_us)) = hide.suppression else {
        return None;
    };
    let people = hide.people.iter();
    let oneids = people.flat_map(|person| person.merged.iter().chain([&person.oneid]));
    let mut oneids = Vec::from_iter(oneids.map(|oneid| oneid.get()));
    oneids.sort_unstable();
    (!oneids.is_empty()).then(|| PlannedSearch {
        people: RowSet::of(&oneids),
        map: context.directory.snapshot(),
        key: context.directory.key().clone(),
        cutoff_us,
        from: 0,
    })
}

async fn planned_rows(
    context: &Context,
    catalog: &Catalog,
    search: Option<&PlannedSearch>,
) -> Result<Vec<IdentifierHash>> {
    let readers = search.map_or(Ok(Vec::new()), |search| search.readers(catalog))?;
    let shards = Vec::from_iter(catalog.shards.keys().copied());
    let mut scans = Vec::with_capacity(readers.len());
    for reader in readers {
        scans.push(context.router.read_keys(catalog, &shards, reader));
    }
    let readers = try_join_all(scans).await?.into_iter();
    Ok(readers.flat_map(PlannedRows::finish).collect())
}
