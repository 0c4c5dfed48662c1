//! Implements `tagma_insight::Host`: opens snapshots and caches counts.

use std::sync::Arc;

use futures::{TryFutureExt, future::BoxFuture};
use tagma_core::{AsOf, LogIndex, segment::TagSlot};
use tagma_insight::{Result, Snapshot, ValueCounts};

use crate::service::{
    host::{NodeHost, NodeSnapshot},
    read::{point::ReadRequest, result_cache::ResultCache},
};

/// The values of all visible tags at an index, so that each keystroke of a search only filters.
type TagValuesCache = ResultCache<(LogIndex, Vec<TagSlot>), ValueCounts, 4>;

#[tagma_macros::async_impl]
impl tagma_insight::Host for NodeHost {
    async fn snapshot(&self) -> Result<Box<dyn Snapshot>> {
        Ok(self.open_snapshot().await?)
    }

    async fn cached_counts(
        &self,
        index: LogIndex,
        tags: &[TagSlot],
        count: BoxFuture<'_, Result<ValueCounts>>,
    ) -> Result<Arc<ValueCounts>> {
        let cache = self.context.state::<TagValuesCache>();
        let key = (index, tags.to_vec());
        cache.get(&self.context, key, count.err_into()).await
    }

    async fn leader_snapshot(&self, as_of: Option<AsOf>) -> Result<Box<dyn Snapshot>> {
        let context = self.context.acting_for(Arc::default());
        context.leads().await;
        let read = ReadRequest {
            as_of,
            linearizable: true,
            ..ReadRequest::default()
        };
        let mut snapshot = NodeSnapshot::open(&context, &read).await?;
        snapshot.point.limit_to_past_day(&context, &read).await;
        Ok(snapshot)
    }
}
