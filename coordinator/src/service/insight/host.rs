//! Implements [`Host`]: opens snapshots, caches counts, and stores daily figures.

use std::sync::Arc;

use bytes::Bytes;
use futures::{TryFutureExt, future::BoxFuture};
use tagma_core::{
    AsOf, LogIndex, Term,
    catalog::{Command, GOVERNANCE_LEVEL, ObjectRef, Outcome, RecordChange},
    segment::TagSlot,
};
use tagma_insight::{Host, Result, Snapshot, ValueCounts};
use tagma_store::{Nonce, ObjectKind, decode_single, encode_single};

use super::InsightSnapshot;
use crate::{
    clock::now_micros,
    error::Error,
    proposal::propose,
    service::{
        Context,
        read::{point::ReadRequest, result_cache::ResultCache},
    },
};

/// The values of all visible tags at an index, so that each keystroke of a search only filters.
type TagValuesCache = ResultCache<(LogIndex, Vec<TagSlot>), ValueCounts, 4>;

/// This coordinator, acting for one request. The hosts of partners and lookalikes wrap it.
#[derive(Clone)]
pub(crate) struct InsightHost {
    pub(in crate::service) context: Context,
    read: ReadRequest,
}

impl InsightHost {
    /// A host that reads the served index.
    pub(crate) fn new(context: Context) -> Self {
        let read = ReadRequest::default();
        Self { context, read }
    }

    /// The same host, reading the snapshot that a request specifies.
    pub(crate) fn at(self, read: ReadRequest) -> Self {
        Self { read, ..self }
    }

    pub(in crate::service) async fn open(&self) -> Result<Box<InsightSnapshot>> {
        InsightSnapshot::open(self.context.clone(), &self.read).await
    }
}

#[tagma_macros::async_impl]
impl Host for InsightHost {
    async fn snapshot(&self) -> Result<Box<dyn Snapshot>> {
        Ok(self.open().await?)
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

    async fn leader_snapshot(&self, as_of: Option<AsOf>) -> Result<(Box<dyn Snapshot>, Term)> {
        let context = self.context.acting_for(Arc::default());
        context.leads().await;
        context.reaches(GOVERNANCE_LEVEL).await;
        let term = context.raft.leadership().borrow().term;
        let read = ReadRequest {
            as_of,
            linearizable: true,
            ..ReadRequest::default()
        };
        Ok((InsightSnapshot::open(context, &read).await?, term))
    }

    fn now_us(&self) -> i64 {
        now_micros()
    }

    async fn read_object(&self, object: &ObjectRef) -> Result<Bytes> {
        let framed = self.context.store.read(&object.key).await;
        let read = framed.and_then(|all| decode_single(ObjectKind::Delivery, all, &object.key));
        Ok(read.map_err(Error::from)?.1)
    }

    /// Stores it where garbage collection expects the objects of records.
    async fn write_object(&self, term: Term, content: &[u8]) -> Result<ObjectRef> {
        self.context.room.check()?;
        let nonce = Nonce::random();
        let framed = encode_single(ObjectKind::Delivery, nonce, content);
        let object = ObjectRef {
            key: format!("delivery/{:016}/{nonce}", term.0),
            bytes: framed.len() as u64,
        };
        let created = self.context.store.create(&object.key, framed, nonce).await;
        created.map_err(Error::from)?;
        Ok(object)
    }

    async fn change_records(&self, term: Term, changes: Vec<RecordChange>) -> Result<LogIndex> {
        let command = Command::ChangeRecords(changes);
        let applied = propose(&self.context.raft, command, None, Some(term)).await?;
        match applied.outcome {
            Outcome::Refused(refusal) => Err(Error::from(refusal)),
            _ => Ok(applied.index),
        }
    }
}
