//! Calls to one holder of a single shard.

use std::{
    sync::atomic::{AtomicBool, Ordering::Relaxed},
    time::Duration,
};

use futures::{StreamExt, stream};
use tagma_core::{
    LogIndex, OneId, ShardEpoch, ShardId, Value, catalog::Catalog, segment::LinePlan,
};

use super::{Attempts, DEADLINE, HEDGE_AFTER, Router, TIME_PER_TAG, only, within};
use crate::{
    error::Result,
    query::{
        calls::{SqlPartCall, SqlRows},
        holders::hedged,
        request::CHEAP_TAGS_MAX,
    },
};

impl Router {
    /// Streams one shard's rows for a part of a global SQL query. If the call cannot be started,
    /// its error is the stream's only item.
    #[tagma_macros::boxed]
    pub(in crate::query) async fn sql_part(self, shard: ShardId, call: SqlPartCall) -> SqlRows {
        // The worker opens the section of every tag before it responds, so many tags need more
        // time.
        let tags = call
            .tag_manifests
            .iter()
            .filter(|key| !key.is_empty())
            .count();
        let extra_time = TIME_PER_TAG * tags.saturating_sub(CHEAP_TAGS_MAX) as u32;
        let opened = self.ask_with_extra_time(shard, call.index, extra_time, |address, epoch| {
            let calls = self.calls.clone();
            let call = call.clone();
            async move { calls.sql_part(&address, (shard, epoch), call).await }
        });
        opened
            .await
            .unwrap_or_else(|error| stream::iter([Err(error)]).boxed())
    }

    /// The values and the `_seq` of each of a person's lines of a business event; `None` if SQL
    /// must read the lines instead.
    ///
    /// # Errors
    /// As [`Router::count`].
    #[tagma_macros::boxed]
    pub(crate) async fn person_lines(
        &self,
        catalog: &Catalog,
        index: LogIndex,
        plan: &LinePlan,
        person: OneId,
    ) -> Result<Option<Vec<Vec<Value>>>> {
        let shard = person.shard();
        let cluster = catalog.cluster_id();
        self.ask(shard, index, |address, epoch| async move {
            self.calls
                .person_lines(&address, cluster, index, (shard, epoch), plan, person)
                .await
        })
        .await
    }

    /// Calls a holder of a shard, and another one if that one fails or does not respond.
    pub(super) async fn ask<T, F, R>(&self, shard: ShardId, index: LogIndex, call: F) -> Result<T>
    where
        F: Fn(String, ShardEpoch) -> R,
        R: Future<Output = Result<T>>,
    {
        self.ask_with_extra_time(shard, index, Duration::ZERO, call)
            .await
    }

    /// Like `ask`, with `extra_time` added to the deadline. If that is not zero, the call is hedged
    /// late, like an expensive query.
    async fn ask_with_extra_time<T, F, R>(
        &self,
        shard: ShardId,
        index: LogIndex,
        extra_time: Duration,
        call: F,
    ) -> Result<T>
    where
        F: Fn(String, ShardEpoch) -> R,
        R: Future<Output = Result<T>>,
    {
        let mut attempts = Attempts::new(index, DEADLINE + extra_time);
        loop {
            let groups = attempts.groups(&self.holders, &[shard]).await?;
            let group = only(groups, shard)?;
            let is_working = AtomicBool::new(!extra_time.is_zero());
            let other = async {
                self.delay_hedge(&is_working, &attempts, group.worker).await;
                let other = only(attempts.others(&self.holders, &group)?, shard)?;
                call(other.address, other.shards[0].1).await
            };
            let _call = self.holders.served.start_call(group.worker);
            let first = async {
                let result = call(group.address.clone(), group.shards[0].1).await;
                is_working.store(false, Relaxed);
                result
            };
            match within(attempts.deadline, hedged(HEDGE_AFTER, first, other)).await {
                Ok(result) => return Ok(result),
                Err(error) => attempts.fail(&self.holders, &group, error)?,
            }
        }
    }
}
