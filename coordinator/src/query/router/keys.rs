//! Runs the key scans of a `KeyReader` on shards, and feeds it their rows. Also runs the scans of
//! parent and child tables.

use bytes::Bytes;
use futures::{StreamExt, TryStreamExt, future::try_join_all, stream::select_all};
use tagma_core::{
    ErrorKind, ShardId,
    catalog::{Catalog, Coverage, ProducerId, codec},
    row_changes::RelatedScan,
    schema::TableSchema,
};
use tagma_journal::{Covers, KeyReader, KeyRebuild, KeySpace};

use super::Router;
use crate::{
    error::{Error, Result},
    query::calls::{EncodedScan, SqlRows},
};

impl Router {
    /// Runs `reader` over `shards` at the index of `catalog`, off the async threads.
    ///
    /// # Errors
    /// Those of the reader; Unavailable if a shard has no holder, or loses it during a scan.
    pub(crate) async fn read_keys<R: KeyReader>(
        &self,
        catalog: &Catalog,
        shards: &[ShardId],
        mut reader: R,
    ) -> Result<R> {
        while let Some(scan) = reader.next_scan() {
            let scan = EncodedScan::Keys(Bytes::from(codec::encode(&scan)));
            let mut rows = self.scan_shards(catalog, shards, scan).await?;
            while let Some(batch) = rows.try_next().await? {
                let added = tokio::task::spawn_blocking(move || reader.add(batch).map(|()| reader));
                let added = added.await;
                reader = added.map_err(|error| Error::wrap(ErrorKind::Internal, &error))??;
            }
            reader.end_scan()?;
        }
        Ok(reader)
    }

    /// The `coverages` of `table`, with the orders that their loads name at the index of `catalog`.
    ///
    /// # Errors
    /// As [`Router::read_keys`].
    pub(crate) async fn read_covers(
        &self,
        catalog: &Catalog,
        table: &TableSchema,
        coverages: Vec<Coverage>,
        space: &KeySpace,
    ) -> Result<Covers> {
        let shards = Vec::from_iter(catalog.shards.keys().copied());
        self.read_keys(catalog, &shards, Covers::new(table, coverages, space))
            .await
    }

    /// Gives `rebuild` the coverages of `table` that remain without the load `undone`, if it needs
    /// them.
    ///
    /// # Errors
    /// As [`Router::read_keys`].
    pub(crate) async fn with_covers(
        &self,
        catalog: &Catalog,
        table: &TableSchema,
        undone: Option<ProducerId>,
        rebuild: KeyRebuild,
        space: &KeySpace,
    ) -> Result<KeyRebuild> {
        if !rebuild.needs_covers() {
            return Ok(rebuild);
        }
        let coverages = catalog.coverages_of(&table.name, undone);
        Ok(rebuild.with_covers(self.read_covers(catalog, table, coverages, space).await?))
    }

    /// The result of `scan` over all shards at the index of `catalog`, in any order.
    ///
    /// # Errors
    /// Unavailable if a shard has no holder, or loses it during the scan.
    pub(crate) async fn scan_related(
        &self,
        catalog: &Catalog,
        scan: &RelatedScan,
    ) -> Result<SqlRows> {
        let shards = Vec::from_iter(catalog.shards.keys().copied());
        let scan = EncodedScan::Related(Bytes::from(codec::encode(scan)));
        self.scan_shards(catalog, &shards, scan).await
    }

    #[tagma_macros::boxed]
    async fn scan_shards(
        &self,
        catalog: &Catalog,
        shards: &[ShardId],
        scan: EncodedScan,
    ) -> Result<SqlRows> {
        let open = |shard: &ShardId| self.scan_keys(catalog, *shard, scan.clone());
        let opening: Vec<_> = shards.iter().map(open).collect();
        Ok(select_all(try_join_all(opening).await?).boxed())
    }

    #[tagma_macros::boxed]
    async fn scan_keys(
        &self,
        catalog: &Catalog,
        shard: ShardId,
        scan: EncodedScan,
    ) -> Result<SqlRows> {
        let (cluster, index) = (catalog.cluster_id().to_owned(), catalog.applied);
        self.ask(shard, index, |address, epoch| {
            let (calls, cluster, scan) = (self.calls.clone(), cluster.clone(), scan.clone());
            async move {
                calls
                    .scan_keys(&address, &cluster, index, (shard, epoch), scan)
                    .await
            }
        })
        .await
    }
}
