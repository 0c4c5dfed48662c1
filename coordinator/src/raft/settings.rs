//! The Raft settings of one node, and their translation to openraft's configuration.

use std::collections::BTreeMap;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use openraft::{Config, SnapshotPolicy};
use tagma_archive::Head;
use tagma_core::catalog::{Catalog, FEATURE_LEVEL};
use tagma_proto::channel::Connector;

use super::error::{Error, Result};

/// The timeout for sending a whole snapshot. openraft's default is 200 ms.
const SNAPSHOT_SEND_MS: u64 = 120_000;

/// A follower that lags by the snapshot interval plus this many entries is sent a snapshot.
const LAG_BEYOND_SNAPSHOT: u64 = 3_000;

/// The longest heartbeat interval, well below the time after which a coordinator counts as dead.
const HEARTBEAT_MAX: Duration = Duration::from_millis(500);

/// The minimum number of entries that one purge removes from the log.
const PURGE_BATCH: u64 = 64;

/// Delays between attempts to reach a node. A restarted node is contacted within half a second.
const BACKOFF: &str = "100ms 200ms ...500ms";

/// Settings of one node.
#[derive(Debug, Clone)]
pub struct RaftSettings {
    /// The cluster's name; calls and files of another cluster are rejected.
    pub cluster_id: String,
    /// This node's ID. Never reuse the ID of a node whose directory was lost for an empty
    /// directory: the node could vote twice in one term.
    pub node_id: u64,
    /// The voters of a new cluster and their addresses. A node that joins later may be absent.
    pub members: BTreeMap<u64, String>,
    /// Folder of log and snapshots; created if missing.
    pub folder: PathBuf,
    /// The restored catalog that the cluster starts from, the same for every voter. A node without
    /// its own state uses it. `None` if the cluster is new or the node has state.
    pub beginning: Option<Arc<Catalog>>,
    /// Interval of the leader's heartbeats.
    pub heartbeat: Duration,
    /// The minimum time without contact, in addition to `election_max`, before a follower stands
    /// for election.
    pub election_min: Duration,
    /// The maximum of that time, and also the length of the leader's lease.
    pub election_max: Duration,
    /// Time after which the outcome of a proposal is unknown.
    pub propose_timeout: Duration,
    /// The number of entries between snapshots.
    pub snapshot_entries: u64,
    /// The number of entries that stay in the log although a snapshot covers them.
    pub kept_entries: u64,
    /// The random number that identifies the data directory, reported to the leader; 0 for none.
    pub incarnation: u64,
    /// The newest feature level that this node knows.
    pub feature_level: u32,
    /// Whether an upgrade keeps the previous feature level until it is finalized.
    pub holds_feature_level: bool,
    /// The end of the archive when the node started. If it is set, the node acts as the leader
    /// only in terms that were approved after a comparison with the archive.
    pub archive_head: Option<Head>,
    /// Opens connections to the other coordinators.
    pub connector: Connector,
}

impl RaftSettings {
    /// Settings with Tagma's default timings: heartbeat 100 ms, election 400 to 800 ms.
    pub fn new(
        cluster_id: impl Into<String>,
        node_id: u64,
        members: BTreeMap<u64, String>,
        folder: impl Into<PathBuf>,
    ) -> Self {
        Self {
            cluster_id: cluster_id.into(),
            node_id,
            members,
            folder: folder.into(),
            beginning: None,
            heartbeat: Duration::from_millis(100),
            election_min: Duration::from_millis(400),
            election_max: Duration::from_millis(800),
            propose_timeout: Duration::from_secs(10),
            snapshot_entries: 5_000,
            kept_entries: 1_000,
            incarnation: 0,
            feature_level: FEATURE_LEVEL,
            holds_feature_level: false,
            archive_head: None,
            connector: Connector::default(),
        }
    }

    /// Sets the longest election timeout, and scales the shortest one and the heartbeats with it.
    pub fn set_election_timeout(&mut self, timeout: Duration) {
        self.election_max = timeout;
        self.election_min = timeout / 2;
        self.heartbeat = (timeout / 8).min(HEARTBEAT_MAX);
    }

    /// Builds openraft's configuration. Besides the timings, it sets that:
    ///
    /// - a node checks that it could win before it starts an election (pre-vote);
    /// - a restarted leader must be elected again;
    /// - a leader without a quorum pauses long enough for another to be elected;
    /// - a follower whose disk was rolled back is brought up to date.
    pub(super) fn config(&self) -> Result<Arc<Config>> {
        let election_max = millis(self.election_max);
        let config = Config {
            cluster_name: self.cluster_id.clone(),
            heartbeat_interval: millis(self.heartbeat),
            election_timeout_min: millis(self.election_min),
            election_timeout_max: election_max,
            install_snapshot_timeout: SNAPSHOT_SEND_MS,
            replication_lag_threshold: self.snapshot_entries + LAG_BEYOND_SNAPSHOT,
            snapshot_policy: SnapshotPolicy::LogsSinceLast(self.snapshot_entries),
            max_in_snapshot_log_to_keep: self.kept_entries,
            purge_batch_size: PURGE_BATCH,
            quorum_loss_probe_interval: Some(2 * election_max),
            // Elections stay off until `RaftNode::campaign_from` has compared the log with the
            // archive.
            enable_elect: self.archive_head.is_none_or(|head| head.index.0 == 0),
            enable_pre_vote: Some(true),
            enable_leader_restore: Some(false),
            allow_log_reversion: Some(true),
            backoff: Some(BACKOFF.into()),
            ..Config::default()
        };
        let wrong = |error| Error::Settings {
            what: format!("{error}"),
        };
        Ok(Arc::new(config.validate().map_err(wrong)?))
    }
}

fn millis(duration: Duration) -> u64 {
    u64::try_from(duration.as_millis()).unwrap_or(u64::MAX)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_settings_that_lose_data_by_default_are_set() {
        let settings = RaftSettings::new("c", 1, BTreeMap::new(), "/tmp");
        let config = settings.config().expect("valid");
        assert_eq!(config.enable_pre_vote, Some(true));
        assert_eq!(config.enable_leader_restore, Some(false));
        assert_eq!(config.quorum_loss_probe_interval, Some(1_600));
        assert!(config.replication_lag_threshold > settings.snapshot_entries);
    }

    #[test]
    fn an_election_faster_than_heartbeats_is_refused() {
        let mut settings = RaftSettings::new("c", 1, BTreeMap::new(), "/tmp");
        settings.election_min = Duration::from_millis(50);
        let error = settings.config().expect_err("refused");
        assert_eq!(error.kind(), tagma_core::ErrorKind::Invalid);
    }
}
