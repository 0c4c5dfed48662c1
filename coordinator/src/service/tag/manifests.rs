//! Reads tag manifests, each at most once: all tags of a run share one.

use std::collections::BTreeMap;

use tagma_core::{
    ErrorKind,
    catalog::{Published, codec},
    job::{TagManifest, TagManifestEntry, TagStats},
    schema::Name,
};
use tagma_store::{ObjectKind, Store, decode_single};

use super::{PublishedVersion, recount::Recount, rewrite::former_holders};
use crate::{
    error::{Error, Result},
    service::Context,
};

/// The manifests that one request has read.
#[derive(Default)]
pub(in crate::service) struct ManifestCache(BTreeMap<String, BTreeMap<Name, TagManifestEntry>>);

impl ManifestCache {
    /// As [`ManifestReader::entry`].
    pub(in crate::service) async fn entry(
        &mut self,
        store: &Store,
        published: &Published,
    ) -> Result<&TagManifestEntry> {
        let (key, name) = (&published.manifest.key, &published.definition.name);
        if !self.0.contains_key(key) {
            let object = store.read(key).await?;
            let (_, bytes) = decode_single(ObjectKind::TagManifest, object, key)?;
            let manifest: TagManifest = codec::decode(&bytes, "tag manifest")
                .map_err(|error| Error::wrap(error.kind(), &error))?;
            let entries = manifest.tags.into_iter();
            let entries = entries.map(|entry| (entry.name.clone(), entry));
            self.0.insert(key.clone(), entries.collect());
        }
        self.0[key].get(name).ok_or_else(|| {
            let message = format!("manifest {key} does not list tag `{name}`");
            Error::new(ErrorKind::Corrupt, message)
        })
    }
}

/// Reads the manifests of a store through a cache.
pub(in crate::service) struct ManifestReader<'a> {
    store: &'a Store,
    manifests: ManifestCache,
}

impl<'a> ManifestReader<'a> {
    pub(in crate::service) fn new(store: &'a Store) -> Self {
        Self {
            store,
            manifests: ManifestCache::default(),
        }
    }

    /// What the manifest of a version records about it.
    ///
    /// # Errors
    /// Corrupt if the manifest is; those of the store.
    pub(in crate::service) async fn entry(
        &mut self,
        published: &Published,
    ) -> Result<&TagManifestEntry> {
        self.manifests.entry(self.store, published).await
    }

    /// A version with its statistics. If people were erased since it was stored, the statistics are
    /// counted again; while that is not possible, those that show values are omitted.
    ///
    /// # Errors
    /// As [`Self::entry`].
    pub(super) async fn version(
        &mut self,
        context: &Context,
        published: &Published,
    ) -> Result<PublishedVersion> {
        let entry = self.entry(published).await?;
        let (mut published, mut stats) = (published.clone(), entry.stats.clone());
        let erasure = context.catalog().erasures.last;
        if erasure.0 > published.stored_by().0 {
            context.directory.reached_soon(erasure).await?;
            let holders = former_holders(context, &published);
            let index = *context.served.watch().borrow();
            let recount = Recount::new(context, index, &published.manifest.key);
            stats = recount.stats(entry, holders).await.unwrap_or_else(|error| {
                tracing::debug!(%error, tag = %entry.name, "failed to recount a tag's statistics");
                TagStats {
                    rows: entry.stats.rows,
                    rules: entry.stats.rules,
                    unfit: entry.stats.unfit,
                    ..TagStats::default()
                }
            });
            // `published.rows` is 0 for a caller who may not see statistics, and must stay 0.
            published.rows = published.rows.min(stats.rows);
        }
        let removed = entry.stats.rows.saturating_sub(stats.rows);
        Ok(PublishedVersion {
            stats,
            population: entry.population.saturating_sub(removed),
            duration_ms: published.reused.map_or(entry.duration_ms, |_| 0),
            inputs: entry.inputs.clone(),
            published,
        })
    }
}
