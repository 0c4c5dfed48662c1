//! The host of `tagma-models`, which trains and explains predicted tags.

use tagma_core::{
    AsOf, ErrorKind, LogIndex, OneId, Value,
    catalog::{Catalog, Published, codec},
    schema::TableSchema,
    segment::Scope,
};
use tagma_models::{
    Fitting, Host, StoredModel,
    predict::scan::{Scan, ScanResult},
};

use super::manifests::ManifestReader;
use crate::{
    error::{Error, Result},
    query::CatalogScope,
    service::{
        Context,
        insight::InsightSnapshot,
        read::{
            global_sql::SqlSnapshot,
            internal_sql::select_in,
            point::{ReadPoint, ReadRequest},
        },
    },
};

/// This coordinator at one snapshot, acting for one request or tag run.
pub(crate) struct ModelHost(pub(super) InsightSnapshot);

/// Opens a [`ModelHost`] for each request.
#[derive(Clone)]
pub(crate) struct ModelService {
    context: Context,
}

impl ModelService {
    pub(crate) fn new(context: Context) -> Self {
        Self { context }
    }

    /// The host at the served index.
    ///
    /// # Errors
    /// Unavailable without contact to a leader.
    pub(crate) async fn host(self) -> Result<ModelHost> {
        let point = ReadPoint::resolve(&self.context, &ReadRequest::default()).await?;
        Ok(ModelHost(InsightSnapshot::new(self.context, point)))
    }
}

#[tagma_macros::async_impl]
impl Host for ModelHost {
    fn catalog(&self) -> &Catalog {
        &self.0.point.catalog
    }

    fn index(&self) -> LogIndex {
        self.0.point.index
    }

    fn as_of(&self) -> AsOf {
        self.0.point.as_of
    }

    fn cluster_zone(&self) -> &str {
        &self.0.point.cluster_zone
    }

    fn tables(&self) -> Vec<TableSchema> {
        let scope = CatalogScope::new(self.catalog(), self.index(), self.cluster_zone());
        let names = self.catalog().tables.keys();
        names
            .filter_map(|name| scope.table(name.as_str()))
            .collect()
    }

    fn sees_statistics(&self) -> bool {
        self.0.context.caller.sees_statistics()
    }

    async fn scan(&self, scan: Scan) -> Result<ScanResult> {
        let (context, shard) = (&self.0.context, scan.person.map(OneId::shard));
        // A run has no caller who could retry.
        let _permit = match shard {
            Some(_) => Some(context.gates.insights.enter().await?),
            None => None,
        };
        let (cluster, scan) = (self.catalog().cluster_id(), codec::encode(&scan).into());
        let shards = context
            .router
            .scan_for_model(cluster, self.index(), shard, scan);
        let shards = shards.await?;
        let adding = tokio::task::spawn_blocking(move || {
            let mut all = ScanResult::default();
            let added = shards.into_iter().try_for_each(|one| all.add_shard(&one));
            added.map(|()| all)
        });
        let added = adding.await;
        Ok(added.map_err(|error| Error::wrap(ErrorKind::Internal, &error))??)
    }

    async fn fit(&self, work: Fitting) -> Result<StoredModel> {
        let fitted = tokio::task::spawn_blocking(work).await;
        fitted.map_err(|error| Error::wrap(ErrorKind::Internal, &error))?
    }

    async fn stored_model(&self, version: &Published) -> Result<Vec<u8>> {
        let context = &self.0.context;
        context.caller.note("tag", &version.definition.name);
        let mut manifests = ManifestReader::new(&context.store);
        Ok(manifests.entry(version).await?.model.clone())
    }

    async fn select(&self, sql: &str, zone: &str, version: &Published) -> Result<Vec<Vec<Value>>> {
        let point = self.0.point.clone().in_zone(zone.to_owned());
        let at = (point.index, point.as_of);
        let mut seen = SqlSnapshot::at(&point.catalog, at, &point.cluster_zone);
        let tag = &version.definition;
        if let Some(slot) = seen.published.iter().position(|slot| slot.name == tag.name) {
            seen.published[slot].kind = tag.kind;
            seen.manifests[slot].clone_from(&version.manifest.key);
        }
        select_in(&self.0.context, &point, seen, sql).await
    }

    async fn find_person(&self, name: &str) -> Result<OneId> {
        tagma_lookalike::Snapshot::find_person(&self.0, name).await
    }
}
