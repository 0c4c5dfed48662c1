//! The purge of tag values: every retained version from before an erasure is rewritten.
//!
//! Packs also hold the sections of expired and unpublished versions, so even a version in which no
//! erased person has a value is copied. That leaves all older `tag/` objects unreferenced.

use std::collections::{BTreeMap, BTreeSet};

use tagma_core::{
    LogIndex, RowSeq,
    catalog::{Catalog, Command, ObjectReplacement, Published, PurgeProgress},
    id::PeopleList,
    row_changes::RowCutoff,
};

use super::rewrite::{former_holders, rewrite_versions};
use crate::{
    error::Result,
    proposal::propose_accepted,
    service::{Context, host::NodeHost},
};

/// One step of the purge: rewrites the versions of one manifest that may have values of people
/// erased up to `through`. When none is left, it removes those people's values from the daily
/// figures of trends.
///
/// # Errors
/// Those of the workers, of the store and of proposing.
#[tagma_macros::boxed]
pub(in crate::service) async fn purge(
    context: &Context,
    through: LogIndex,
) -> Result<PurgeProgress> {
    let catalog = context.catalog();
    let is_old = |version: &Published| version.stored_by().0 <= through.0;
    let mut progress = PurgeProgress::default();
    if let Some(versions) = by_manifest(&catalog, &is_old).first() {
        let nobody = PeopleList::default();
        progress.bytes_rewritten = rewrite_versions(context, versions, &nobody).await?;
    } else if !catalog.jobs.values().any(|job| job.reads_up_to(through)) {
        let host = NodeHost::new(context.clone());
        progress.bytes_rewritten = tagma_insight::history::purge_trends(&host).await?;
        progress.done = true;
    }
    Ok(progress)
}

/// Rewrites the versions that show an erased person's values under another person. Hiding the
/// erased OneIDs does not hide those, so this does not wait for the purge.
///
/// # Errors
/// As [`purge`].
pub(super) async fn drop_values_of_former_holders(context: &Context) -> Result<()> {
    let catalog = context.catalog();
    if !catalog.erasures.has_unpurged() {
        return Ok(());
    }
    let directory = &context.directory;
    directory.reached_soon(catalog.erasures.last).await?;
    let map = directory.snapshot();
    if map.forest().erased().former_holders().next().is_none() {
        return Ok(());
    }
    let has_holders = |version: &Published| !former_holders(context, version).is_empty();
    for versions in by_manifest(&catalog, &has_holders) {
        rewrite_versions(context, &versions, &PeopleList::default()).await?;
    }
    Ok(())
}

/// Whether [`drop_values_of_former_holders`] has yet to rewrite a version of `catalog`.
///
/// # Errors
/// Unavailable if the identity map lags.
pub(in crate::service) async fn has_values_of_former_holders(
    context: &Context,
    catalog: &Catalog,
) -> Result<bool> {
    if !catalog.erasures.has_unpurged() {
        return Ok(false);
    }
    context
        .directory
        .reached_soon(catalog.erasures.last)
        .await?;
    let has_holders = |version: &Published| !former_holders(context, version).is_empty();
    Ok(!by_manifest(catalog, &has_holders).is_empty())
}

/// Drops the unused versions that were computed longer ago than the maximum age of a table that
/// their tag reads. Versions that share their packs are copied first, so that the packs are freed.
///
/// # Errors
/// As [`purge`].
#[tagma_macros::boxed]
pub(crate) async fn drop_expired_versions(context: &Context) -> Result<()> {
    let catalog = context.catalog();
    let cutoffs = catalog.row_cutoffs.iter();
    let cutoffs = cutoffs.map(|(table, cutoff)| (table, cutoff.removable()));
    let cutoffs = Vec::from_iter(cutoffs.filter(|(_, cutoff)| cutoff.max_age.is_some()));
    let is_before = |version: &Published, cutoff: &RowCutoff| {
        RowSeq::end_of(version.source_index).0 <= cutoff.arrived_before
    };
    let mut expired = catalog.unused_versions();
    expired.retain(|one| cutoffs.iter().any(|(_, cutoff)| is_before(one, cutoff)));
    if expired.is_empty() {
        return Ok(());
    }
    let lineage = context.lineage_of(&catalog).await;
    let readers = cutoffs.iter();
    let readers = readers.map(|(table, cutoff)| (lineage.tags_reading(table), *cutoff));
    let readers = Vec::from_iter(readers);
    expired.retain(|one| {
        let mut readers = readers.iter();
        readers.any(|(tags, at)| tags.contains_key(&one.definition.name) && is_before(one, at))
    });
    if expired.is_empty() {
        return Ok(());
    }
    let name = |one: &Published| (one.definition.name.clone(), one.version);
    let jobs = BTreeSet::from_iter(expired.iter().map(|one| one.stored_by()));
    let names = BTreeSet::from_iter(expired.into_iter().map(name));
    let shares_packs =
        |one: &Published| jobs.contains(&one.stored_by()) && !names.contains(&name(one));
    for versions in by_manifest(&catalog, &shares_packs) {
        rewrite_versions(context, &versions, &PeopleList::default()).await?;
    }
    let dropped = ObjectReplacement::ExpiredVersions(names.into_iter().collect());
    let command = Command::ReplaceObjects(Box::new(dropped));
    propose_accepted(&context.raft, command, None).await?;
    Ok(())
}

/// The selected retained versions, grouped by manifest, with one version of each tag.
pub(super) fn by_manifest(
    catalog: &Catalog,
    is_selected: &dyn Fn(&Published) -> bool,
) -> Vec<Vec<Published>> {
    let mut manifests = BTreeMap::<_, BTreeMap<_, _>>::new();
    let versions = catalog.tags.values().flat_map(|tag| &tag.versions);
    for version in versions.filter(|version| is_selected(version)) {
        let tags = manifests.entry(&version.manifest.key).or_default();
        tags.insert(&version.definition.name, version);
    }
    let manifests = manifests.into_values();
    manifests
        .map(|tags| tags.into_values().cloned().collect())
        .collect()
}
