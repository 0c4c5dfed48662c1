//! Settings of one coordinator.

use std::{collections::BTreeMap, num::NonZeroUsize, path::PathBuf, time::Duration};

use tagma_channels::Environment;
use tagma_core::limits::{LETTER_RETENTION_SECONDS_DEFAULT, RETENTION_SECONDS_DEFAULT};
use tagma_proto::channel::Connector;

use crate::service::{AuthSettings, project::ProjectTemplates};

/// The default name of a cluster. A restored or recovered cluster adds a random suffix to it.
pub(crate) const CLUSTER: &str = "tagma";

/// Settings, validated by [`crate::Coordinator::start`].
#[derive(Debug, Clone)]
pub struct Settings {
    /// The cluster's name, the same on every node. A restored cluster uses the name in its store.
    pub cluster: String,
    /// This node's ID in `members`; 0 if it joins an existing cluster. The ID stored in the data
    /// directory takes precedence.
    pub node: u64,
    /// The voters of a new cluster, and their addresses (`http://host:port`).
    pub members: BTreeMap<u64, String>,
    /// Addresses of the coordinators of an existing cluster to join.
    pub join: Vec<String>,
    /// The address at which other nodes reach this one.
    pub address: String,
    /// The directory of the log, snapshots and identity files. No other process may use it.
    pub data: PathBuf,
    /// Number of shards, to which a smaller cluster grows; `None`: the default for a new cluster.
    pub shards: Option<u16>,
    /// The IANA name of a new cluster's time zone.
    pub zone: String,
    /// Whether the operator named `zone`, which is otherwise a default.
    pub is_zone_chosen: bool,
    /// For how long a log index stays readable.
    pub retention: Duration,
    /// How long dead letters are kept; above 0.
    pub letter_retention: Duration,
    /// Time within which an erased person's data is removed from storage.
    pub erasure_deadline: Duration,
    /// Whether the leader archives the catalog and the log in the store.
    pub archives: bool,
    /// A second store for the erasure log and the consent refusals, which outlives the cluster's
    /// own.
    pub erasure_log_mirror: Option<tagma_store::Store>,
    /// Whether a restored cluster erases (`true`) or keeps a person of its backup if a later
    /// erasure covered only some of that person's identifiers. `None`: if there is such a person,
    /// it serves no request until that is decided.
    pub erases_mixed_people: Option<bool>,
    /// The pause between two background checks of all stored objects.
    pub verify_interval: Duration,
    /// Reads shard manifests for verification and repair.
    pub shard_manifests: Option<&'static dyn crate::ShardManifests>,
    /// Whether an upgrade keeps the previous feature level until it is finalized.
    pub holds_feature_level: bool,
    /// Age at which a journal entry causes the flushes and the checkpoint that let it be deleted.
    pub keep_journal: Duration,
    /// When the identity map is written to files.
    pub checkpoint: CheckpointLimits,
    /// When unreferenced objects are deleted.
    pub clean: CleanLimits,
    /// Resource limits of global SQL.
    pub sql: SqlLimits,
    /// The maximum bytes of the newest journal objects that are cached in memory.
    pub journal_cache_bytes: usize,
    /// The maximum bytes of static lists cached in memory; the list used last is always kept.
    pub list_cache_bytes: usize,
    /// The limit on the encoded bytes of all write requests in progress.
    pub write_bytes: usize,
    /// Bytes that unread SQL results may hold, unless `at_once` has a limit for SQL.
    pub cursor_bytes: usize,
    /// Bytes that the leader may use for the recent keys of tables with `key_scope: table`.
    pub key_map_bytes: usize,
    /// Rows of a table with `key_scope: table` after which its keys are written to files.
    pub checkpoint_keys: usize,
    /// Whether identity and key files are hard links to their objects, if the store is a directory
    /// on the same file system. That halves their size, but neither can then repair the other.
    pub links_store_files: bool,
    /// Minimum free bytes on the disks that the node writes to. Below it, the node is read-only.
    pub keep_free_bytes: u64,
    /// Maximum size of an uploaded file, in bytes.
    pub upload_bytes: u64,
    /// The concurrency limits of requests.
    pub at_once: AtOnce,
    /// Log entries between two snapshots; at least 1. After a snapshot, the log keeps a fifth of
    /// this number.
    pub snapshot_entries: u64,
    /// Opens connections to the other coordinators.
    pub connector: Connector,
    /// Whether this is a StatefulSet's pod, with the ordinal `node - 1`, that becomes a member
    /// without an operator's command. `members` may then be out of date.
    pub auto_join: bool,
    /// How long a new worker gets no shards, if others can hold them.
    pub worker_warmup: Duration,
    /// Time without heartbeats after which a worker loses its shards.
    pub worker_timeout: Duration,
    /// The leader's lease. An election starts within twice this time after its last heartbeat.
    pub election_timeout: Duration,
    /// How callers are authenticated; `None`: the server is open to every caller.
    pub auth: Option<AuthSettings>,
    /// Duration from which a query is written to the slow-query log; `None`: never.
    pub slow_query: Option<Duration>,
    /// The secrets, hosts and URLs that channels may use. Every coordinator needs the same
    /// settings, because any may lead.
    pub delivery: DeliverySettings,
    /// The project templates that clients can request; `None`: there are none.
    pub project_templates: Option<&'static dyn ProjectTemplates>,
}

/// The operator's policy for channels.
#[derive(Debug, Clone, Default)]
pub struct DeliverySettings {
    /// The secrets, hosts and file locations that a channel may use.
    pub environment: Environment,
    /// The URL under which recipients and services reach the HTTP API, for unsubscribe links.
    pub public_url: Option<String>,
    /// The base of tracked links. `None`: `public_url`.
    pub link_url: Option<String>,
}

/// Resource limits of global SQL on one coordinator: ad hoc queries and, on the leader, tags.
#[derive(Debug, Clone, Copy)]
pub struct SqlLimits {
    /// Bytes that all queries together may hold in memory, above 0.
    pub memory_bytes: usize,
    /// Bytes that all queries together may spill to disk.
    pub spill_bytes: u64,
    /// The timeout of one query; above 0.
    pub time: Duration,
    /// Threads that run the queries; at least 1.
    pub threads: usize,
}

impl Default for SqlLimits {
    fn default() -> Self {
        Self {
            memory_bytes: 1 << 30,
            spill_bytes: 16 << 30,
            time: Duration::from_secs(3_600),
            threads: 2,
        }
    }
}

/// One coordinator's concurrency limit for each class of requests. `None` selects the default,
/// which for queries depends on the number of processors.
#[derive(Debug, Clone, Copy, Default)]
pub struct AtOnce {
    /// Segment counts and queries about single people.
    pub counts: Option<NonZeroUsize>,
    /// Queries that count by value or scan all people's rows.
    pub insights: Option<NonZeroUsize>,
    /// Ad hoc SQL queries.
    pub sql: Option<NonZeroUsize>,
    /// Exports of a segment's members, and other long-running reads of many people.
    pub exports: Option<NonZeroUsize>,
    /// Requests that write rows.
    pub loads: Option<NonZeroUsize>,
}

/// When an identity checkpoint is made.
#[derive(Debug, Clone, Copy)]
pub struct CheckpointLimits {
    /// The number of identifiers in memory that triggers a checkpoint; at least 1.
    pub identifiers: usize,
    /// The number of journal entries that triggers a checkpoint even with few identifiers, so that
    /// the journal can be trimmed; at least 1.
    pub entries: u64,
    /// Interval between checks of these limits; above 0.
    pub interval: Duration,
}

impl Default for CheckpointLimits {
    fn default() -> Self {
        Self {
            identifiers: 262_144,
            entries: 10_000,
            interval: Duration::from_secs(5),
        }
    }
}

/// When garbage collection deletes unreferenced objects.
#[derive(Debug, Clone, Copy)]
pub struct CleanLimits {
    /// How often the store is listed, above 0.
    pub interval: Duration,
    /// How long an object must have been unreferenced. It must cover the longest read that uses an
    /// older catalog.
    pub window: Duration,
}

impl Default for CleanLimits {
    fn default() -> Self {
        Self {
            interval: Duration::from_secs(15 * 60),
            window: Duration::from_secs(60 * 60),
        }
    }
}

impl Settings {
    /// A cluster of one coordinator at `address`, with defaults.
    pub fn single(data: PathBuf, address: String) -> Self {
        Self {
            cluster: CLUSTER.to_owned(),
            node: 1,
            members: BTreeMap::from([(1, address.clone())]),
            join: Vec::new(),
            address,
            data,
            shards: None,
            zone: "UTC".to_owned(),
            is_zone_chosen: false,
            retention: Duration::from_secs(RETENTION_SECONDS_DEFAULT),
            letter_retention: Duration::from_secs(LETTER_RETENTION_SECONDS_DEFAULT),
            erasure_deadline: Duration::from_secs(15 * 86_400),
            archives: true,
            erasure_log_mirror: None,
            erases_mixed_people: None,
            verify_interval: Duration::from_secs(7 * 86_400),
            shard_manifests: None,
            holds_feature_level: false,
            keep_journal: Duration::from_secs(5 * 60),
            checkpoint: CheckpointLimits::default(),
            clean: CleanLimits::default(),
            sql: SqlLimits::default(),
            journal_cache_bytes: 256 << 20,
            list_cache_bytes: 512 << 20,
            write_bytes: 512 << 20,
            cursor_bytes: 1 << 30,
            key_map_bytes: 2 << 30,
            checkpoint_keys: 1 << 20,
            links_store_files: false,
            keep_free_bytes: 256 << 20,
            upload_bytes: 256 << 20,
            at_once: AtOnce::default(),
            snapshot_entries: 5_000,
            connector: Connector::default(),
            auto_join: false,
            worker_warmup: Duration::ZERO,
            worker_timeout: crate::served::WORKER_SILENCE,
            election_timeout: Duration::from_millis(800),
            auth: None,
            slow_query: None,
            delivery: DeliverySettings::default(),
            project_templates: None,
        }
    }

    /// Describes the first invalid value, if there is one.
    pub(crate) fn fault(&self) -> Option<&'static str> {
        let checkpoint = &self.checkpoint;
        let faults = [
            (
                !(200..=10_000).contains(&self.election_timeout.as_millis()),
                "--election-timeout must be between 200ms and 10s",
            ),
            (
                !(500..=60_000).contains(&self.worker_timeout.as_millis()),
                "--worker-timeout must be between 500ms and 1m",
            ),
            (
                checkpoint.identifiers == 0,
                "identifiers per checkpoint must be greater than 0",
            ),
            (
                checkpoint.entries == 0,
                "entries per checkpoint must be greater than 0",
            ),
            (
                checkpoint.interval.is_zero(),
                "the checkpoint interval must be greater than 0",
            ),
            (
                self.letter_retention.is_zero(),
                "the dead letter retention must be greater than 0",
            ),
            (
                self.clean.interval.is_zero(),
                "the cleanup interval must be greater than 0",
            ),
            (
                self.sql.memory_bytes == 0,
                "the SQL memory limit must be greater than 0",
            ),
            (
                self.sql.time.is_zero(),
                "the SQL timeout must be greater than 0",
            ),
            (
                self.snapshot_entries == 0,
                "entries per snapshot must be greater than 0",
            ),
        ];
        let mut faults = faults.into_iter();
        faults.find(|(wrong, _)| *wrong).map(|(_, what)| what)
    }
}
