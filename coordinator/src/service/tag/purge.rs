//! The purge of tag values: every retained version from before an erasure is rewritten.
//!
//! Packs also hold the sections of expired and unpublished versions, so even a version in which no
//! erased person has a value is copied. That leaves all older `tag/` objects unreferenced.

use std::collections::BTreeMap;

use tagma_core::{
    LogIndex,
    catalog::{Catalog, Published, PurgeProgress},
    id::PeopleList,
};

use super::rewrite::{former_holders, rewrite_versions};
use crate::{
    error::Result,
    service::{Context, insight::InsightHost},
};

/// Rewrites the versions of one manifest that may have values of people erased up to `through`.
/// When none is left, it removes those people's values from the daily figures of trends.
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
        let host = InsightHost::new(context.clone());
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
    let map = context.directory.snapshot();
    if map.forest().erased().former_holders().next().is_none() {
        return Ok(());
    }
    let has_holders = |version: &Published| !former_holders(context, version).is_empty();
    for versions in by_manifest(&catalog, &has_holders) {
        rewrite_versions(context, &versions, &PeopleList::default()).await?;
    }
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
