//! What a running stream tells about itself.

use metrics::{counter, gauge};

/// Rows in tables.
pub(super) const ROWS: &str = "tagma_stream_rows_total";
/// Rows in the dead letters.
pub(super) const REJECTED: &str = "tagma_stream_rejected_total";
/// Messages without content.
pub(super) const SKIPPED: &str = "tagma_stream_skipped_total";
/// Messages of a partition that are not taken yet.
pub(super) const LAG: &str = "tagma_stream_lag_messages";

/// Counts a request that was taken.
pub(super) fn taken(rows: u64, rejected: u64, skipped: u64) {
    counter!(ROWS).increment(rows);
    counter!(REJECTED).increment(rejected);
    counter!(SKIPPED).increment(skipped);
}

/// Tells how far a partition is behind.
pub(super) fn lag(partition: i32, messages: u64) {
    gauge!(LAG, "partition" => partition.to_string()).set(messages as f64);
}
