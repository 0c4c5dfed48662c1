//! A test cluster of nodes in temporary directories, and helpers that wait for expected states.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use tagma_core::catalog::{Catalog, Command, Entry, FEATURE_LEVEL, Outcome};
use tagma_core::{LogIndex, Term};
use tempfile::TempDir;
use tokio::sync::watch;
use tokio::time::timeout;

use crate::raft::network::direct::Switch;
use crate::raft::node::{Applied, Leadership, ProposeError, RaftNode};
use crate::raft::settings::RaftSettings;
use crate::testing::new_cluster;

/// The timeout of every wait. A test that reaches it has failed.
pub(super) const LONG: Duration = Duration::from_secs(60);

/// A test cluster with three initial members.
pub(crate) struct Cluster {
    folder: TempDir,
    pub(super) switch: Switch,
    pub(crate) nodes: BTreeMap<u64, RaftNode>,
    snapshot_entries: u64,
    kept_entries: u64,
    /// The restored catalog that newly started nodes get.
    pub(super) beginning: Option<Arc<Catalog>>,
}

impl Cluster {
    /// A cluster in which no node is running yet.
    pub(super) fn new() -> Self {
        Self::with_snapshots(5_000, 1_000)
    }

    /// A cluster with this snapshot interval and this number of entries kept behind a snapshot.
    pub(super) fn with_snapshots(snapshot_entries: u64, kept_entries: u64) -> Self {
        Self {
            folder: TempDir::new().expect("temporary folder"),
            switch: Switch::default(),
            nodes: BTreeMap::new(),
            snapshot_entries,
            kept_entries,
            beginning: None,
        }
    }

    /// Three nodes with a leader.
    pub(crate) async fn started() -> Self {
        let mut cluster = Self::new();
        for id in 1..=3 {
            cluster.start(id).await;
        }
        cluster.bootstrap([1, 2, 3]).await;
        cluster.leader().await;
        cluster
    }

    /// Starts, or starts again, a node.
    pub(super) async fn start(&mut self, id: u64) {
        self.start_at_level(id, FEATURE_LEVEL).await;
    }

    /// As [`Cluster::start`], for a version that supports only up to `feature_level`.
    pub(super) async fn start_at_level(&mut self, id: u64, feature_level: u32) {
        let members = (1..=3).map(|id| (id, format!("node-{id}"))).collect();
        let folder = self.folder.path().join(id.to_string());
        let mut settings = RaftSettings::new("test", id, members, folder);
        settings.snapshot_entries = self.snapshot_entries;
        settings.kept_entries = self.kept_entries;
        settings.beginning = self.beginning.clone();
        settings.feature_level = feature_level;
        relax(&mut settings);
        let transport = self.switch.transport(id);
        let node = RaftNode::start_over(settings, transport)
            .await
            .expect("starts");
        self.switch.plug(id, node.receiver());
        self.nodes.insert(id, node);
    }

    /// Bootstraps these nodes, one after the other.
    pub(super) async fn bootstrap(&self, ids: impl IntoIterator<Item = u64>) {
        for id in ids {
            self.nodes[&id].bootstrap().await.expect("bootstraps");
        }
    }

    /// Stops a node abruptly, without a leadership transfer.
    pub(super) async fn kill(&mut self, id: u64) {
        self.switch.unplug(id);
        let node = self.nodes.remove(&id).expect("runs");
        node.stop().await.expect("stops");
    }

    /// A node that leads, in a term whose first entry it has applied.
    pub(crate) async fn leader(&self) -> (u64, Term) {
        self.leader_other_than(0).await
    }

    /// As [`Cluster::leader`], but not node `other`.
    pub(crate) async fn leader_other_than(&self, other: u64) -> (u64, Term) {
        let nodes = self.nodes.iter().filter(|(id, _)| **id != other);
        let leads = nodes.map(|(id, node)| {
            Box::pin(async move {
                let leads = |now: &Leadership| now.is_leader && now.first_index_of_term.is_some();
                (*id, until(&mut node.leadership(), leads).await.term)
            })
        });
        futures::future::select_all(leads).await.0
    }

    /// Waits until every running node has applied `index`, and checks that they agree.
    pub(super) async fn agree_at(&self, index: LogIndex) {
        for node in self.nodes.values() {
            until(&mut node.applied(), |applied| *applied >= index).await;
        }
        let mut catalogs = self.nodes.values().map(|node| node.catalog());
        let first = catalogs.next().expect("a node");
        assert!(
            catalogs.all(|catalog| catalog == first),
            "the nodes disagree"
        );
    }
}

/// Lengthens the timeouts, for a machine that is busy with other tests.
pub(super) fn relax(settings: &mut RaftSettings) {
    settings.election_min = Duration::from_secs(1);
    settings.election_max = Duration::from_secs(2);
    settings.propose_timeout = Duration::from_secs(20);
}

/// Proposes an entry, retrying after `NoQuorum`, which guarantees that it is not in the log.
pub(super) async fn propose(node: &RaftNode, entry: &Entry, term: Option<Term>) -> Applied {
    loop {
        match node.propose(entry, term).await {
            Ok(applied) => return applied,
            Err(ProposeError::NoQuorum) => tokio::task::yield_now().await,
            Err(error) => panic!("{error:?}"),
        }
    }
}

/// Waits until the watched value satisfies `is`, and returns it.
pub(super) async fn until<T: Clone>(
    values: &mut watch::Receiver<T>,
    is: impl FnMut(&T) -> bool,
) -> T {
    let value = timeout(LONG, values.wait_for(is)).await.expect("in time");
    value.expect("the node runs").clone()
}

/// An entry without a request ID.
pub(super) fn entry(command: Command) -> Entry {
    Entry {
        stamp: 1,
        request: None,
        command,
    }
}

/// The entry that creates a cluster.
pub(super) fn create() -> Entry {
    let create = new_cluster("test", 4);
    entry(Command::CreateCluster(create))
}

/// An entry with a visible effect: it opens the producer `name`.
pub(super) fn open_producer(name: impl Into<String>) -> Entry {
    entry(Command::OpenProducer { name: name.into() })
}

/// The names of the catalog's producers, in the order of their IDs.
pub(super) fn producers(catalog: &Catalog) -> Vec<String> {
    let names = catalog
        .producers
        .values()
        .map(|producer| producer.name.as_str());
    names
        .map(|name| name.strip_prefix("client:").unwrap_or(name).to_owned())
        .collect()
}

/// Creates the cluster, and opens a producer for each name. Returns the last log index.
pub(super) async fn fill(node: &RaftNode, names: impl IntoIterator<Item = String>) -> LogIndex {
    let mut applied = propose(node, &create(), None).await;
    for name in names {
        applied = propose(node, &open_producer(name), None).await;
        assert!(
            matches!(applied.outcome, Outcome::Producer { .. }),
            "{:?}",
            applied.outcome
        );
    }
    applied.index
}

/// `prefix-0` … `prefix-(count − 1)`.
pub(super) fn names(prefix: &str, count: usize) -> Vec<String> {
    (0..count)
        .map(|number| format!("{prefix}-{number}"))
        .collect()
}
