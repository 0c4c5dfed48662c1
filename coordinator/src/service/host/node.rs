//! `NodeHost`: the clock, records and objects of this coordinator.

use std::{sync::Arc, time::Duration};

use bytes::Bytes;
use tagma_core::{
    LogIndex, Term,
    access::Permission,
    catalog::{Catalog, Command, ObjectRef, Outcome, RequestId},
};
use tagma_host::{Caller, Node};
use tagma_store::{Nonce, ObjectKind, decode_single, encode_single};

use super::NodeSnapshot;
use crate::{
    clock::now_micros,
    error::Result,
    proposal::propose,
    service::{Context, read::point::ReadRequest},
};

/// How long a commit that advances the floor waits for the new floor to be served.
const SERVED_WAIT_MAX: Duration = Duration::from_secs(5);

/// This coordinator, acting for the caller of its context.
#[derive(Clone)]
pub(crate) struct NodeHost {
    pub(in crate::service) context: Context,
    /// Commits are rejected once this term is over.
    pub(in crate::service) term: Term,
    /// The key suffix of new objects.
    pub(in crate::service) object_suffix: &'static str,
    read: ReadRequest,
    request: Option<RequestId>,
}

impl NodeHost {
    /// A host that reads the served index, and writes in the current term.
    pub(crate) fn new(context: Context) -> Self {
        let term = context.raft.leadership().borrow().term;
        Self {
            context,
            term,
            object_suffix: "",
            read: ReadRequest::default(),
            request: None,
        }
    }

    /// A new host for the same caller, for a write that is retried after an election.
    pub(crate) fn in_current_term(&self) -> Self {
        Self::new(self.context.clone())
    }

    /// The same host, reading the snapshot that a request specifies.
    pub(crate) fn at(self, read: ReadRequest) -> Self {
        Self { read, ..self }
    }

    /// The same host, for a request that commits once: a retry with its ID changes nothing.
    pub(in crate::service) fn for_request(self, request: Option<RequestId>) -> Self {
        Self { request, ..self }
    }

    /// Waits until the host's snapshot is readable.
    pub(crate) async fn open_snapshot(&self) -> Result<Box<NodeSnapshot>> {
        NodeSnapshot::open(&self.context, &self.read).await
    }

    /// The key prefix under which garbage collection expects the objects of this term's records, of
    /// any feature.
    pub(in crate::service) fn object_prefix(&self) -> String {
        format!("delivery/{:016}", self.term.0)
    }
}

#[tagma_macros::async_impl]
impl Node for NodeHost {
    fn now(&self) -> i64 {
        now_micros()
    }

    fn catalog(&self) -> Arc<Catalog> {
        self.context.catalog()
    }

    fn check_contact(&self) -> Result<()> {
        self.context.in_touch()
    }

    fn check_disk_space(&self) -> Result<()> {
        self.context.room.check()
    }

    async fn await_leadership(&self) {
        self.context.leads().await;
    }

    async fn commit(&self, command: Command) -> Result<LogIndex> {
        self.context.reaches(command.level()).await;
        if let Command::AdvanceFloor { to } = &command {
            // Default reads use the served index, and fail while it is below the floor. A shard
            // that lags for longer must not stop a purge.
            let _lagging = self.context.served_at(*to, SERVED_WAIT_MAX).await;
        }
        let request = self.request.clone();
        let applied = propose(&self.context.raft, command, request, Some(self.term)).await?;
        match applied.outcome {
            Outcome::Refused(refusal) => Err(refusal.into()),
            _ => Ok(applied.index),
        }
    }

    async fn put_essential(&self, content: &[u8]) -> Result<ObjectRef> {
        let nonce = Nonce::random();
        let key = format!("{}/{nonce}{}", self.object_prefix(), self.object_suffix);
        let framed = encode_single(ObjectKind::Delivery, nonce, content);
        let bytes = framed.len() as u64;
        self.context.store.create(&key, framed, nonce).await?;
        Ok(ObjectRef { key, bytes })
    }

    async fn get(&self, object: &ObjectRef) -> Result<Bytes> {
        let framed = self.context.store.read(&object.key).await?;
        Ok(decode_single(ObjectKind::Delivery, framed, &object.key)?.1)
    }
}

impl Caller for NodeHost {
    fn author(&self) -> Option<String> {
        let principal = self.context.caller.principal();
        principal.map(|known| known.actor.clone())
    }

    fn require(&self, permission: Permission) -> Result<()> {
        self.context.caller.require(permission)
    }

    fn sees_statistics(&self) -> bool {
        self.context.caller.sees_statistics()
    }

    fn note(&self, key: &str, value: &str) {
        self.context.caller.note(key, value);
    }
}
