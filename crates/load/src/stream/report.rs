//! Where a stream stands.

use std::{
    collections::BTreeMap,
    sync::{Mutex, PoisonError},
};

use serde::Serialize;

use super::metrics;

/// Where all partitions stand.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize)]
pub struct StreamReport {
    /// Ascending by partition.
    pub partitions: Vec<PartitionStatus>,
    /// Rows in tables, of this run.
    pub rows: u64,
    /// Dead letters of this run.
    pub rejected: u64,
    /// Messages without content, of this run.
    pub skipped: u64,
    /// Index of the last batch; 0: nothing was taken.
    pub index: u64,
}

/// Where one partition stands.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize)]
pub struct PartitionStatus {
    /// Its number.
    pub partition: i32,
    /// The next offset: everything before it is taken.
    pub position: i64,
    /// The offset that the next message gets, as last heard of.
    pub end: i64,
    /// Rows in tables, of this run.
    pub rows: u64,
    /// Dead letters of this run.
    pub rejected: u64,
    /// Messages without content, of this run.
    pub skipped: u64,
    /// Index of its last batch.
    #[serde(skip)]
    pub index: u64,
}

impl PartitionStatus {
    /// Messages that are not taken yet.
    pub fn lag(&self) -> u64 {
        u64::try_from(self.end - self.position).unwrap_or(0)
    }
}

/// Where everything stands, while it moves.
#[derive(Debug, Default)]
pub struct StreamProgress(Mutex<BTreeMap<i32, PartitionStatus>>);

impl StreamProgress {
    /// Changes where a partition stands.
    pub(crate) fn update(&self, partition: i32, change: impl FnOnce(&mut PartitionStatus)) {
        let mut all = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        let standing = all.entry(partition).or_default();
        standing.partition = partition;
        change(standing);
        metrics::lag(partition, standing.lag());
    }

    /// As it is now.
    pub fn report(&self) -> StreamReport {
        let all = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        let mut report = StreamReport::default();
        for standing in all.values() {
            report.rows += standing.rows;
            report.rejected += standing.rejected;
            report.skipped += standing.skipped;
            report.index = report.index.max(standing.index);
            report.partitions.push(*standing);
        }
        report
    }
}
