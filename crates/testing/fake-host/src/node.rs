//! `FakeNode`: the real catalog state machine, with objects, terms and injected failures.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
};

use bytes::Bytes;
use parking_lot::Mutex;
use tagma_core::{
    ErrorKind, LogIndex, Term,
    access::Permission,
    catalog::{Catalog, Command, CreateCluster, Entry, ObjectRef, Outcome, RequestId},
    error::{ServiceError as Error, ServiceResult as Result},
};
use tagma_host::Permit;

/// The state of a coordinator. A clone is a snapshot, which shares only the log of calls.
#[derive(Clone, Default)]
pub struct FakeNode {
    /// The clock, in microseconds since the Unix epoch.
    pub now: i64,
    /// Tests may change it directly.
    pub catalog: Catalog,
    /// By key. An object is deleted as early as garbage collection may delete it.
    pub objects: BTreeMap<String, Bytes>,
    /// The number of objects ever stored.
    pub puts: u64,
    /// The current Raft term.
    pub term: u64,
    /// The term to which the host of [`crate::impl_node!`] is bound.
    pub host_term: u64,
    /// The caller's name.
    pub author: Option<String>,
    /// The permission that the caller lacks.
    pub denied: Option<Permission>,
    /// The caller's row scope, as a segment expression.
    pub row_scope: Option<&'static str>,
    /// Makes the check of disk space fail.
    pub disk_is_full: bool,
    /// The keys of objects with a wrong checksum.
    pub corrupt: BTreeSet<String>,
    /// The number of commits that succeed before a single one fails.
    pub commits_left: Option<usize>,
    /// The number of [steps](Self::step) until the process dies, and all of them fail.
    pub steps_left: Option<usize>,
    log: Arc<Mutex<Vec<String>>>,
}

impl FakeNode {
    /// A cluster with one shard in a time zone. Its log is empty, and its term is 0.
    pub fn new(now: i64, zone: &str) -> Self {
        let mut node = Self::default();
        let create = CreateCluster {
            cluster_id: "c".to_owned(),
            shard_count: 1,
            key_fingerprint: "f".to_owned(),
            zone: zone.to_owned(),
            is_zone_chosen: false,
        };
        node.apply(Command::CreateCluster(create), None);
        node.catalog.applied = LogIndex::ZERO;
        node.catalog.stamps.clear();
        Self { now, ..node }
    }

    /// Applies an entry at the next index, without fencing or injected failures.
    pub fn apply(&mut self, command: Command, request: Option<RequestId>) -> Outcome {
        let entry = Entry {
            stamp: self.now,
            request,
            command,
        };
        let index = self.catalog.applied.next();
        let outcome = self.catalog.apply(index, Term(self.term), &entry);
        for (_, key) in std::mem::take(&mut self.catalog.dropped_objects) {
            self.objects.remove(&key);
        }
        outcome
    }

    /// As [`tagma_host::Node::commit`], for a host that is bound to `term`.
    pub fn commit(&mut self, term: u64, command: Command) -> Result<LogIndex> {
        let fails = self.commits_left == Some(0);
        self.commits_left = self.commits_left.and_then(|left| left.checked_sub(1));
        if fails || term != self.term {
            return Err(Error::not_leader(None));
        }
        self.step()?;
        match self.apply(command, None) {
            Outcome::Refused(refusal) => Err(refusal.into()),
            _ => Ok(self.catalog.applied),
        }
    }

    /// Stores an object.
    pub fn put(&mut self, content: &[u8]) -> Result<ObjectRef> {
        self.step()?;
        self.puts += 1;
        let key = format!("delivery/{}/{}", self.term, self.puts);
        self.objects.insert(key.clone(), content.to_vec().into());
        let bytes = content.len() as u64;
        Ok(ObjectRef { key, bytes })
    }

    /// Reads an object.
    pub fn get(&self, object: &ObjectRef) -> Result<Bytes> {
        Self::fail_if(self.corrupt.contains(&object.key), ErrorKind::Corrupt)?;
        let content = self.objects.get(&object.key).cloned();
        content.ok_or_else(|| Error::new(ErrorKind::NotFound, format!("no object {}", object.key)))
    }

    /// Deposes the leader, and deletes the objects that no record names.
    pub fn end_term(&mut self) {
        self.term += 1;
        let named = self.catalog.records.values().flat_map(|one| &one.objects);
        let named = BTreeSet::from_iter(named.map(|object| &object.key));
        self.objects.retain(|key, _| named.contains(key));
    }

    /// Binds the host to the current term, so that it acts as the new leader.
    pub fn lead(&mut self) {
        self.host_term = self.term;
    }

    /// Counts a commit, a stored object or another effect against [`Self::steps_left`].
    pub fn step(&mut self) -> Result<()> {
        Self::fail_if(self.steps_left == Some(0), ErrorKind::Unavailable)?;
        self.steps_left = self.steps_left.map(|left| left - 1);
        Ok(())
    }

    /// An injected failure, whose message is the name of its kind.
    pub fn fail_if(fails: bool, kind: ErrorKind) -> Result<()> {
        if fails {
            return Err(Error::new(kind, kind.name()));
        }
        Ok(())
    }

    /// Whether the caller may see figures about all people.
    pub fn sees_statistics(&self) -> bool {
        self.row_scope.is_none() && self.denied != Some(Permission::Count)
    }

    /// Logs `admit`, and `release` when the permit is dropped.
    pub fn admit(&self) -> Permit {
        self.log("admit");
        Box::new(LoggedPermit(Arc::clone(&self.log)))
    }

    /// Adds a call to the log.
    pub fn log(&self, call: impl Into<String>) {
        self.log.lock().push(call.into());
    }

    /// Removes and returns the logged calls, permits and audit notes, in order.
    pub fn take_log(&self) -> Vec<String> {
        std::mem::take(&mut self.log.lock())
    }
}

struct LoggedPermit(Arc<Mutex<Vec<String>>>);

impl Drop for LoggedPermit {
    fn drop(&mut self) {
        self.0.lock().push("release".to_owned());
    }
}

#[cfg(test)]
mod tests {
    use tagma_core::catalog::{Expected, RecordChange};

    use super::*;

    #[test]
    fn a_commit_needs_the_current_revision_and_term() {
        let write = |node: &mut FakeNode, term, expected| {
            let change = RecordChange::put("a", expected, "{}".to_owned());
            let committed = node.commit(term, Command::ChangeRecords(vec![change]));
            committed.map_err(|error| error.kind())
        };
        let mut node = FakeNode::new(0, "UTC");
        let first = Expected::Revision(write(&mut node, 0, Expected::Absent).unwrap());
        let unnamed = node.put(b"x").unwrap();
        node.end_term();
        assert_eq!(node.get(&unnamed).unwrap_err().kind(), ErrorKind::NotFound);
        assert_eq!(write(&mut node, 0, first), Err(ErrorKind::NotLeader));
        assert_eq!(write(&mut node, 1, first), Ok(LogIndex(2)));
        assert_eq!(write(&mut node, 1, first), Err(ErrorKind::Conflict));
    }
}
