//! How messages become rows, and for how long.

use std::time::Duration;

use tagma_core::{schema::TableSchema, time::Zone};

use super::ChangeOptions;

/// Where a partition begins that was never read.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub enum StartFrom {
    /// With the first message that is still kept
    #[default]
    Earliest,
    /// With the next message that is sent
    Latest,
}

/// What all partitions share.
#[derive(Debug, Clone)]
pub struct StreamOptions {
    /// Before the partition's number in the names of producers: which log this is. Must not change.
    pub log_name: String,
    /// The table, as declared.
    pub table: TableSchema,
    /// Zone of timestamps without offset.
    pub zone: Zone,
    /// Whether keys without a column are left out instead of setting the row aside.
    pub ignores_unknown: bool,
    /// Where partitions begin on the very first start.
    pub from: StartFrom,
    /// Whether to go on where messages were deleted before they were read.
    pub skips_deleted: bool,
    /// Whether to continue in a topic that was recreated, or a log that was truncated.
    pub allows_rewind: bool,
    /// Whether a tombstone deletes the row that its key names. Only without `changes`.
    /// `None`: it does if the table allows that, in a stream first read from feature level 9.
    pub tombstones_delete: Option<bool>,
    /// `None`: each message is a plain row.
    pub changes: Option<ChangeOptions>,
    /// Whether to stop at the ends that partitions have at the start.
    pub until_end: bool,
    /// How long to collect messages of a partition for one request.
    pub linger: Duration,
    /// How often to check for new partitions and for changes to the table.
    pub discover_every: Duration,
}

impl StreamOptions {
    /// Options that read from the earliest message, tolerate nothing and never wait.
    pub(super) fn new(log_name: String, table: TableSchema, zone: Zone) -> Self {
        Self {
            log_name,
            table,
            zone,
            ignores_unknown: false,
            from: StartFrom::Earliest,
            skips_deleted: false,
            allows_rewind: false,
            tombstones_delete: None,
            changes: None,
            until_end: false,
            linger: Duration::ZERO,
            discover_every: Duration::ZERO,
        }
    }

    /// The producer of a partition.
    pub fn producer(&self, partition: i32) -> String {
        format!("{}/{partition}/{}", self.log_name, self.table.name)
    }

    /// Whether a producer is that of some partition.
    pub(crate) fn is_own(&self, producer: &str) -> bool {
        let rest = producer.strip_prefix(&format!("{}/", self.log_name));
        let number = rest.and_then(|rest| rest.strip_suffix(&format!("/{}", self.table.name)));
        number.is_some_and(|number| number.parse::<i32>().is_ok())
    }
}
