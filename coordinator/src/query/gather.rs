//! Gathers the rows of all shards for a global SQL query.
//!
//! A few shards are opened ahead of the one that is being consumed, so that they compute in the
//! meantime. Each pauses once a few of its batches are buffered.

use std::{fmt, sync::Arc};

use arrow::array::RecordBatch;
use bytes::Bytes;
use futures::{FutureExt, StreamExt, TryStreamExt, stream};
use tagma_core::{ErrorKind, LogIndex, ShardId, catalog::codec, job::SqlQuestion};
use tagma_proto::channel::CallContext;
use tagma_sql::{
    from_ipc,
    global::{
        ChildRows, Gather, GatherError, GatheredRows, PartRef, ScanFallback, ShardLocation,
        Topology,
    },
    metrics,
};
use tokio::runtime::Handle;
use tokio_util::task::AbortOnDropHandle;

use super::{Router, calls::SqlPartCall};
use crate::error::Error;

/// The maximum number of shards that compute one part of a query concurrently.
const SHARDS_AHEAD: usize = 8;

/// The minimum number of input rows for which a join, window or aggregation runs on the workers.
const EXCHANGE_ROWS_MIN: usize = 50_000;

/// The shards as the source of rows for one query.
#[derive(Clone)]
pub(crate) struct ShardRows {
    router: Router,
    cluster_id: String,
    index: LogIndex,
    question: Bytes,
    /// The runtime for calls to workers. Their connections must not run on the SQL threads.
    runtime: Handle,
    /// The request id and trace of the query.
    context: CallContext,
    /// (tag, manifest key), in the order of the query's published tags.
    tags: Arc<[(String, String)]>,
    /// What is needed to compute a rejected part from table scans. It is set while a worker may run
    /// another version, and so plan the SQL differently.
    fallback: Option<Arc<(ScanFallback, SqlQuestion)>>,
    /// The only shard to read; `None`: all.
    shard: Option<ShardId>,
    /// Whether the batches of a global tag's SQL may be returned in any order of shards.
    interleaves: bool,
    children: ChildRows,
}

impl ShardRows {
    /// Reads at `index`. `manifests` has the key for each of `question.published`, in that order.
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
            fallback: None,
            shard: None,
            interleaves: false,
            children: ChildRows::Anywhere,
        }
    }

    /// Reads only `shard`, for a query that selects none of the other shards' people.
    pub(crate) fn restrict_to(&mut self, shard: ShardId) {
        self.shard = Some(shard);
    }

    /// Makes the batches of a global tag's SQL be returned as they arrive, so that no shard waits
    /// for those before it.
    pub(crate) fn interleave_shards(&mut self) {
        self.interleaves = true;
    }

    /// Lets each shard join child rows with their parents locally. Every child row must be in its
    /// parent's shard.
    pub(crate) fn join_children_locally(&mut self) {
        self.children = ChildRows::WithParents;
    }

    /// Computes from table scans the parts of `question` that a worker rejects.
    pub(crate) fn set_fallback(&mut self, fallback: ScanFallback, question: SqlQuestion) {
        self.fallback = Some(Arc::new((fallback, question)));
    }

    /// Handles a shard's `error` before its first row: computes the part from table scans if the
    /// worker rejected it and a fallback is set, and otherwise returns the error.
    fn instead(&self, shard: ShardId, part: PartRef, error: GatherError) -> GatheredRows {
        // An older worker also rejects syntax and functions that it does not know.
        let is_rejected = matches!(error.kind, ErrorKind::Incompatible | ErrorKind::Invalid);
        let Some((fallback, question)) = self.fallback.as_deref().filter(|_| is_rejected) else {
            return stream::iter([Err(error)]).boxed();
        };
        let all = self.clone();
        let question = question.clone();
        let source = move |sql: &str| -> Arc<dyn Gather> {
            let scan = SqlQuestion {
                sql: sql.to_owned(),
                tag: None,
                ..question.clone()
            };
            Arc::new(Self {
                question: codec::encode(&scan).into(),
                fallback: None,
                shard: Some(shard),
                ..all.clone()
            })
        };
        fallback.rows(part, Arc::new(source))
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
        let mut shards = self
            .shard
            .map_or_else(|| self.router.shards(self.index), |shard| vec![shard]);
        if !part.of_people {
            shards.truncate(1);
        }
        let (router, call) = (self.router.clone(), self.call(part.clone()));
        let (runtime, context) = (self.runtime.clone(), self.context.clone());
        // Each shard is opened in its own task, because the stream does not poll it while the rows
        // of earlier shards are consumed.
        let open = move |shard: ShardId| {
            let opening = router.clone().sql_part(shard, call.clone());
            AbortOnDropHandle::new(runtime.spawn(context.clone().scope(opening)))
        };
        let mut first = shards.clone();
        let rest = first.split_off(opened_alone(part.is_full_scan, shards.len()));
        let first = stream::iter(first).then(open.clone());
        let rest = stream::iter(rest).map(open).buffered(SHARDS_AHEAD);
        let opened = first.chain(rest).map(|opened| {
            let broken = |_| {
                Error::new(
                    ErrorKind::Internal,
                    "a call to a worker panicked or was cancelled",
                )
            };
            opened.unwrap_or_else(|error| stream::iter([Err(broken(error))]).boxed())
        });
        let all = self.clone();
        let rows = opened
            .zip(stream::iter(shards))
            .flat_map(move |(rows, shard)| {
                let all = all.clone();
                let part = part.clone();
                let mut rows = rows.map(decoded).boxed();
                let started = async move {
                    match rows.next().await {
                        None => stream::empty().boxed(),
                        Some(Err(error)) => all.instead(shard, part, error),
                        first => stream::iter(first).chain(rows).boxed(),
                    }
                };
                started.flatten_stream().boxed()
            });
        rows.inspect_ok(|batch| metrics::received(batch.num_rows()))
            .boxed()
    }

    fn tag_rows(&self, part: PartRef) -> Option<GatheredRows> {
        if self.fallback.is_some() {
            return None;
        }
        if !self.interleaves {
            return Some(self.rows(part));
        }
        let shards = stream::iter(self.rows_by_shard(part));
        Some(shards.flatten_unordered(SHARDS_AHEAD).boxed())
    }

    fn rows_by_shard(&self, part: PartRef) -> Vec<GatheredRows> {
        if self.shard.is_some() || !part.of_people {
            return vec![self.rows(part)];
        }
        let rows_of = |shard: ShardId| {
            let mut one = self.clone();
            one.restrict_to(shard);
            one.rows(part.clone())
        };
        Vec::from_iter(self.router.shards(self.index).into_iter().map(rows_of))
    }

    fn child_rows(&self) -> ChildRows {
        self.children
    }

    fn topology(&self) -> Option<Topology> {
        // Workers of different versions cannot exchange plans, and an exchange reads all shards.
        if self.fallback.is_some() || self.shard.is_some() {
            return None;
        }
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

/// How many shards (0 or 1) are read before any is opened ahead. Most SQL cursors stop in the first
/// shard of a full scan, and each open shard holds its row groups in memory. Up to `SHARDS_AHEAD`
/// shards are all opened at the start, because an open shard no longer needs the query's log index
/// to stay readable.
fn opened_alone(is_full_scan: bool, shards: usize) -> usize {
    usize::from(is_full_scan && shards > SHARDS_AHEAD)
}

fn decoded(rows: Result<Bytes, Error>) -> Result<RecordBatch, GatherError> {
    from_ipc(rows.map_err(|error| gone(&error))?).map_err(|error| GatherError {
        kind: ErrorKind::Internal,
        message: format!("the rows returned by a worker cannot be decoded: {error}"),
    })
}

fn gone(error: &Error) -> GatherError {
    GatherError {
        kind: error.kind(),
        message: error.to_string(),
    }
}
