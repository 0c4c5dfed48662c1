//! The settings of a worker.

use std::path::PathBuf;
use std::time::Duration;

use tagma_sql::SqlRuntime;

use crate::shard::UpkeepLimits;

/// Settings of a worker, validated by [`crate::Worker::start`].
#[derive(Debug, Clone)]
pub struct Settings {
    /// Stable name: the same name is the same worker after a restart.
    pub name: String,
    /// The address at which coordinators reach the worker, as `http://host:port`.
    pub address: String,
    /// Name of the cluster that the store belongs to, which must match that of the coordinators;
    /// `None`: it is not checked.
    pub store_cluster: Option<String>,
    /// Its failure domain, such as a rack or a data centre; empty if not set.
    pub zone: String,
    /// Its weight in shard placement, relative to other workers; at least 1.
    pub capacity: u32,
    /// Whether this is a StatefulSet's pod, which registers as a new worker after a removal.
    pub auto_join: bool,
    /// The SQL runtime of another role in this process. If set, the worker shares its memory, disk
    /// and time limits, and ignores the next four settings.
    pub shared_sql: Option<SqlRuntime>,
    /// The directory to which queries spill data that does not fit into memory.
    pub spill_dir: PathBuf,
    /// The maximum size of the spill directory.
    pub spill_bytes: u64,
    /// The memory limit for all SQL queries together.
    pub sql_memory_bytes: usize,
    /// The time limit of one SQL query.
    pub sql_time: Duration,
    /// The cache size in bytes for stored tag sections. Live tags get the same amount again.
    pub tag_cache_bytes: usize,
    /// The number of verified 64 KiB blocks of runs that are cached in memory.
    pub cached_blocks: usize,
    /// Bytes of static lists held in memory.
    pub list_cache_bytes: usize,
    /// Bytes that all compactions together may use.
    pub compaction_memory_bytes: usize,
    /// The number of threads that evaluate segments. A second pool of this size serves only counts
    /// and lookups.
    pub exec_threads: usize,
    /// Threads that run SQL.
    pub sql_threads: usize,
    /// The interval of heartbeats to each coordinator.
    pub heartbeat: Duration,
    /// The time without contact with a leader after which the worker rejects requests.
    pub contact_limit: Duration,
    /// The thresholds for flushes, compactions and cleanup.
    pub upkeep: UpkeepLimits,
}

impl Settings {
    /// The default settings for the worker `name` at `address`.
    pub fn new(name: &str, address: &str, spill_dir: PathBuf) -> Self {
        let threads = std::thread::available_parallelism().map_or(2, usize::from);
        Self {
            name: name.to_owned(),
            address: address.to_owned(),
            store_cluster: None,
            zone: String::new(),
            capacity: 1,
            auto_join: false,
            shared_sql: None,
            spill_dir,
            spill_bytes: 16 << 30,
            sql_memory_bytes: 4 << 30,
            sql_time: Duration::from_secs(3_600),
            tag_cache_bytes: 1 << 30,
            cached_blocks: 8_192,
            list_cache_bytes: 512 << 20,
            compaction_memory_bytes: usize::MAX,
            exec_threads: threads,
            sql_threads: threads,
            heartbeat: Duration::from_millis(100),
            contact_limit: Duration::from_secs(5),
            upkeep: UpkeepLimits::default(),
        }
    }
}
