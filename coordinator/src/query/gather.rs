//! Rows of all shards for a query over everybody.
//!
//! Shards are asked a few ahead of the one whose rows are taken, so that they compute meanwhile;
//! each holds back once a few of its batches wait.

use std::{fmt, sync::Arc};

use bytes::Bytes;
use futures::{StreamExt, TryStreamExt, stream};
use tagma_core::{ErrorKind, LogIndex, catalog::codec, job::SqlQuestion};
use tagma_proto::channel::CallContext;
use tagma_sql::{
    from_ipc,
    global::{Gather, GatherError, GatheredRows, PartRef, ShardLocation, Topology},
    metrics,
};
use tokio::runtime::Handle;
use tokio_util::task::AbortOnDropHandle;

use super::{Router, calls::SqlPartCall};
use crate::error::Error;

/// Shards that compute at once for one part.
const SHARDS_AHEAD: usize = 8;

/// Input rows from which a join, window or aggregation runs on the workers.
const EXCHANGE_ROWS_MIN: usize = 50_000;

/// The shards as one question sees them.
#[derive(Clone)]
pub(crate) struct ShardRows {
    router: Router,
    cluster_id: String,
    index: LogIndex,
    question: Bytes,
    /// Where calls run: what they open must not live on threads that run SQL.
    runtime: Handle,
    /// The request id and trace of the query.
    context: CallContext,
    /// (tag, manifest object), in the order of the question.
    tags: Arc<[(String, String)]>,
}

impl ShardRows {
    /// At `index`, with the tags' `manifests` in the order of the question.
    pub(crate) fn new(
        router: Router,
        (cluster_id, index): (String, LogIndex),
        question: &SqlQuestion,
        manifests: &[String],
    ) -> Self {
        let names = question.published.iter().map(|slot| slot.name.to_string());
        Self {
            router,
            cluster_id,
            index,
            question: codec::encode(question).into(),
            runtime: Handle::current(),
            context: CallContext::current(),
            tags: names.zip(manifests.iter().cloned()).collect(),
        }
    }

    fn call(&self, part: PartRef) -> SqlPartCall {
        let manifests = self.tags.iter().map(|(tag, manifest)| {
            let is_read = part.reads_tags.contains(tag);
            if is_read {
                manifest.clone()
            } else {
                String::new()
            }
        });
        SqlPartCall {
            cluster_id: self.cluster_id.clone(),
            index: self.index,
            removed: self.router.holders.last_removal(),
            question: self.question.clone(),
            tag_manifests: manifests.collect(),
            part,
        }
    }
}

impl fmt::Debug for ShardRows {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "the shards at index {}", self.index)
    }
}

impl Gather for ShardRows {
    fn rows(&self, part: PartRef) -> GatheredRows {
        let mut shards = self.router.shards();
        if !part.of_people {
            shards.truncate(1);
        }
        let (router, call) = (self.router.clone(), self.call(part));
        let (runtime, context) = (self.runtime.clone(), self.context.clone());
        // Each opens by itself: nobody asks after it while rows of the shards before it are taken.
        let opening = stream::iter(shards).map(move |shard| {
            let opening = router.clone().sql_part(shard, call.clone());
            AbortOnDropHandle::new(runtime.spawn(context.clone().scope(opening)))
        });
        let opened = opening.buffered(SHARDS_AHEAD).map(|opened| {
            let broken = |_| {
                Error::new(
                    ErrorKind::Internal,
                    "a call to a worker panicked or was cancelled",
                )
            };
            opened.unwrap_or_else(|error| stream::iter([Err(broken(error))]).boxed())
        });
        let rows = opened.flatten().map(|rows| match rows {
            Ok(bytes) => from_ipc(bytes).map_err(|error| GatherError {
                kind: ErrorKind::Internal,
                message: format!("the rows returned by a worker cannot be decoded: {error}"),
            }),
            Err(error) => Err(gone(&error)),
        });
        rows.inspect_ok(|batch| metrics::received(batch.num_rows()))
            .boxed()
    }

    fn topology(&self) -> Option<Topology> {
        let groups = self.router.holders.exchange_groups(self.index)?;
        let transport = self.router.calls.exchange()?;
        let workers = groups.into_iter().map(|group| {
            let locate = |(shard, epoch)| ShardLocation {
                shard,
                epoch,
                address: group.address.clone(),
            };
            group.shards.iter().copied().map(locate).collect()
        });
        let (shards, encode) = (self.clone(), transport.encode);
        Some(Topology {
            workers: workers.collect(),
            peers: transport.peers,
            encode: Arc::new(move |part| encode(shards.call(part)).map_err(|error| gone(&error))),
            rows_min: EXCHANGE_ROWS_MIN,
        })
    }
}

fn gone(error: &Error) -> GatherError {
    GatherError {
        kind: error.kind(),
        message: error.to_string(),
    }
}
