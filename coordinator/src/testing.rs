//! A shared test fixture: a single-node cluster in a temporary directory.

use std::{collections::BTreeMap, time::Duration};

use tagma_core::{
    LogIndex, ShardEpoch, ShardId,
    catalog::{
        ApplyDocuments, Batch, Catalog, Command, CreateCluster, JobId, ObjectRef, PeopleList,
        RuleCounts,
    },
    document::{Document, parse_documents},
    schema::Name,
};
use tagma_journal::JournalObject;
use tagma_store::Store;
use tempfile::TempDir;
use tokio::time::timeout;

use crate::{
    proposal::propose,
    raft::{RaftNode, RaftSettings},
    served::Progress,
};

/// A timeout that only a failing test reaches.
const LONG: Duration = Duration::from_secs(60);

/// A cluster of one node with two shards.
pub(crate) struct Alone {
    pub(crate) raft: RaftNode,
    pub(crate) folder: TempDir,
}

impl Alone {
    /// Starts a new cluster, and waits until its node is the leader.
    pub(crate) async fn start() -> Self {
        let folder = TempDir::new().expect("temporary folder");
        let raft = start(&folder).await;
        let node = Self { raft, folder };
        node.propose(Command::CreateCluster(CreateCluster {
            cluster_id: "alone".to_owned(),
            shard_count: 2,
            key_fingerprint: "test".to_owned(),
            zone: "UTC".to_owned(),
            is_zone_chosen: false,
        }))
        .await;
        node
    }

    /// Restarts the node, which then leads in a new term.
    pub(crate) async fn restart(&mut self) {
        self.raft.shutdown().await.expect("stops");
        self.raft = start(&self.folder).await;
    }

    /// Proposes a command that must be accepted, and returns its index.
    pub(crate) async fn propose(&self, command: Command) -> LogIndex {
        let applied = propose(&self.raft, command, None, None).await;
        let applied = applied.expect("a leader");
        assert!(!applied.outcome.is_refusal(), "{:?}", applied.outcome);
        applied.index
    }

    /// Applies YAML definitions, and returns the entry's index.
    pub(crate) async fn define(&self, yaml: &str) -> LogIndex {
        let documents = ApplyDocuments {
            chain: self.raft.catalog().chain + 1,
            ..documents(yaml)
        };
        self.propose(Command::Apply(Box::new(documents))).await
    }

    /// Stores a journal object with these sections, and commits it as a batch. Returns the entry's
    /// log index and the object's key.
    pub(crate) async fn commit_batch(
        &self,
        store: &Store,
        shards: &[(ShardId, Vec<u8>)],
        identity: &[u8],
    ) -> (LogIndex, String) {
        let chain = self.raft.catalog().chain + 1;
        let term = self.raft.leadership().borrow().term;
        let object = JournalObject::of_sections((term, chain), shards, identity);
        let JournalObject { bytes, layout } = object;
        let key = layout.object.key.clone();
        store
            .create(&key, bytes, layout.nonce)
            .await
            .expect("stored");
        let batch = Batch {
            nonce: layout.nonce.0,
            sections: layout.sections,
            identity: layout.identity,
            ..empty_batch(chain, layout.object)
        };
        (self.propose(Command::Batch(Box::new(batch))).await, key)
    }

    /// Starts a run of one tag, and first defines the tag if necessary.
    pub(crate) async fn open_job(&self, tag: &str) -> JobId {
        if !self.raft.catalog().tags.contains_key(tag) {
            let yaml = format!("tag: {tag}\nkind: bool\nsql: SELECT oneid, true AS value\n");
            self.define(&yaml).await;
        }
        let command = Command::OpenJob {
            tags: vec![Self::name(tag)],
            as_of: 0,
        };
        JobId(self.propose(command).await.0)
    }

    /// Waits until the catalog satisfies `is`.
    pub(crate) async fn until(&self, is: impl Fn(&Catalog) -> bool) {
        let mut applied = self.raft.applied();
        let wanted = applied.wait_for(|_| is(&self.raft.catalog()));
        timeout(LONG, wanted)
            .await
            .expect("in time")
            .expect("it runs");
    }

    /// Parses a valid name.
    pub(crate) fn name(text: &str) -> Name {
        Name::new(text).expect("a name")
    }
}

/// Starts the only node of a cluster in `folder`, and waits until it is the leader.
pub(crate) async fn start(folder: &TempDir) -> RaftNode {
    let members = BTreeMap::from([(1, "127.0.0.1:1".to_owned())]);
    let settings = RaftSettings::new("alone", 1, members, folder.path());
    let raft = RaftNode::start(settings).await.expect("starts");
    raft.bootstrap().await.expect("bootstraps");
    let mut leadership = raft.leadership();
    let leads = leadership.wait_for(|now| now.is_leader && now.first_index_of_term.is_some());
    timeout(LONG, leads)
        .await
        .expect("in time")
        .expect("it runs");
    raft
}

/// The settings of a cluster in UTC, without a key.
pub(crate) fn new_cluster(id: &str, shard_count: u16) -> CreateCluster {
    CreateCluster {
        cluster_id: id.to_owned(),
        shard_count,
        key_fingerprint: String::new(),
        zone: "UTC".to_owned(),
        is_zone_chosen: false,
    }
}

/// A batch that has no sections and changes nothing.
pub(crate) fn empty_batch(chain: u64, object: ObjectRef) -> Batch {
    Batch {
        chain,
        object,
        nonce: [0; 16],
        sections: Vec::new(),
        identity: None,
        created: Vec::new(),
        decided: PeopleList::default(),
        rules: RuleCounts::default(),
        requests: Vec::new(),
        tables: Vec::new(),
        positions: Vec::new(),
        counts: Vec::new(),
        replays: Vec::new(),
        changes_rows: false,
        suppressed: Vec::new(),
        copies: Vec::new(),
        guests: Vec::new(),
    }
}

/// The progress of a shard that is running and has no rows in memory.
pub(crate) fn progress(epoch: ShardEpoch, applied: LogIndex) -> Progress {
    Progress {
        epoch,
        applied,
        hot_bytes: 0,
        hot_bytes_limit: None,
        stopped: None,
    }
}

/// Parses YAML definitions into a command. The caller must still set its `chain` number.
pub(crate) fn documents(yaml: &str) -> ApplyDocuments {
    let mut documents = ApplyDocuments::default();
    for document in parse_documents(yaml, "test.yaml").expect("documents") {
        match document {
            Document::Identifier(spec) => documents.identifiers.push(spec.into_type(0, 1)),
            Document::Table(table) => documents.tables.push(table),
            Document::Tag(tag) => documents.tags.push(tag),
            Document::Segment(segment) => documents.segments.push(segment),
            Document::Template(template) => documents.templates.push(template),
            Document::BusinessEvent(event) => documents.business_events.push(*event),
            Document::Metric(metric) => documents.metrics.push(*metric),
            Document::View(view) => documents.views.push(*view),
            Document::Channel(_)
            | Document::Campaign(_)
            | Document::Policy(_)
            | Document::Slot(_)
            | Document::Message(_)
            | Document::Export(_)
            | Document::Connector(_) => panic!("not a definition"),
        }
    }
    documents
}
