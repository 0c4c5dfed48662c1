//! What streaming needs of a partitioned log, whichever it is.

use std::{collections::BTreeSet, future::Future, time::Duration};

/// A message of a partition.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Message {
    /// Its place: ascending, but not dense.
    pub offset: i64,
    /// `None`: a tombstone.
    pub value: Option<Vec<u8>>,
}

/// Where a partition begins and ends.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Bounds {
    /// The first offset that is still kept.
    pub first: i64,
    /// The offset that the next message gets.
    pub end: i64,
}

/// Messages of one read.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Fetched {
    /// In order; none where there is nothing new.
    pub messages: Vec<Message>,
    /// The offset that the next message gets.
    pub end: i64,
}

/// How much one read may bring.
#[derive(Debug, Clone, Copy)]
pub struct FetchLimits {
    /// Bytes that are waited for, up to `wait`.
    pub bytes_min: i32,
    /// Bytes at most; a larger message comes all the same.
    pub bytes_max: i32,
    /// How long to wait for messages.
    pub wait: Duration,
}

/// Why the log did not answer.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum SourceError {
    /// Not now: try again.
    #[error("{0}")]
    Unavailable(String),
    /// The offset is not kept any more, or not there yet.
    #[error("the offset is out of range")]
    OutOfRange,
    /// Never.
    #[error("{0}")]
    Refused(String),
}

/// A log of partitions with offsets.
pub trait LogSource: Send + Sync + 'static {
    /// The partitions that there are now.
    fn partitions(&self) -> impl Future<Output = Result<BTreeSet<i32>, SourceError>> + Send;

    /// Where a partition begins and ends now.
    fn bounds(&self, partition: i32) -> impl Future<Output = Result<Bounds, SourceError>> + Send;

    /// Messages from `offset` on.
    fn fetch(
        &self,
        partition: i32,
        offset: i64,
        limits: FetchLimits,
    ) -> impl Future<Output = Result<Fetched, SourceError>> + Send;
}
