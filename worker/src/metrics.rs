//! Names of the worker's metrics, and their recording.
//!
//! Units are seconds and bytes. No other module of this crate names a metric; those of SQL are in
//! [`tagma_sql::metrics`].

use std::time::Duration;

use tagma_core::ErrorKind;

/// Completed requests, by `method` and `outcome` (`ok` or the error's kind).
pub const REQUESTS: &str = "tagma_worker_requests_total";
/// Request duration, by `method`.
pub const REQUEST_SECONDS: &str = "tagma_worker_request_seconds";
/// The duration of a flush.
pub const FLUSH_SECONDS: &str = "tagma_worker_flush_seconds";
/// The duration of a compaction.
pub const COMPACTION_SECONDS: &str = "tagma_worker_compaction_seconds";
/// Rows that were moved to superseded runs.
pub const SUPERSEDED_ROWS: &str = "tagma_worker_superseded_rows_total";
/// Failed rounds of shard maintenance, such as flushes and compactions, by error `kind`.
pub const UPKEEP_FAILURES: &str = "tagma_worker_upkeep_failures_total";
/// Bytes of tag sections in memory.
pub const TAG_CACHE_BYTES: &str = "tagma_worker_tag_cache_bytes";
/// Tag sections loaded from the store.
pub const TAG_LOADS: &str = "tagma_worker_tag_loads_total";
/// Shards that are open.
pub const SHARDS_OPEN: &str = "tagma_worker_shards_open";
/// Open shards that are stalled at a journal entry that they cannot apply.
pub const SHARDS_STOPPED: &str = "tagma_worker_shards_stopped";
/// Bytes of rows in memory that are not flushed yet.
pub const UNFLUSHED_BYTES: &str = "tagma_worker_unflushed_bytes";

pub(crate) fn answered(method: &'static str, outcome: Option<ErrorKind>, took: Duration) {
    let outcome = outcome.map_or("ok", ErrorKind::name);
    metrics::counter!(REQUESTS, "method" => method, "outcome" => outcome).increment(1);
    metrics::histogram!(REQUEST_SECONDS, "method" => method).record(took.as_secs_f64());
}

pub(crate) fn health(is_store_up: bool, is_sick: bool) {
    metrics::gauge!("tagma_store_up").set(f64::from(is_store_up));
    metrics::gauge!("tagma_node_sick").set(f64::from(is_sick));
}

pub(crate) fn disk_cache(bytes: u64) {
    metrics::gauge!("tagma_disk_cache_bytes").set(bytes as f64);
}

pub(crate) fn flushed(took: Duration) {
    metrics::histogram!(FLUSH_SECONDS).record(took.as_secs_f64());
}

pub(crate) fn compacted(took: Duration) {
    metrics::histogram!(COMPACTION_SECONDS).record(took.as_secs_f64());
}

pub(crate) fn superseded(rows: u64) {
    metrics::counter!(SUPERSEDED_ROWS).increment(rows);
}

pub(crate) fn upkeep_failed(kind: ErrorKind) {
    metrics::counter!(UPKEEP_FAILURES, "kind" => kind.name()).increment(1);
}

pub(crate) fn tag_loaded(cached_bytes: usize) {
    metrics::counter!(TAG_LOADS).increment(1);
    tag_cache(cached_bytes);
}

pub(crate) fn tag_cache(cached_bytes: usize) {
    metrics::gauge!(TAG_CACHE_BYTES).set(cached_bytes as f64);
}

pub(crate) fn shards(open: usize, stopped: usize) {
    metrics::gauge!(SHARDS_OPEN).set(open as f64);
    metrics::gauge!(SHARDS_STOPPED).set(stopped as f64);
}

pub(crate) fn unflushed(bytes: u64) {
    metrics::gauge!(UNFLUSHED_BYTES).set(bytes as f64);
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn names_say_whose_they_are_and_end_in_their_unit() {
        let names = [
            (REQUESTS, "_total"),
            (REQUEST_SECONDS, "_seconds"),
            (FLUSH_SECONDS, "_seconds"),
            (COMPACTION_SECONDS, "_seconds"),
            (SUPERSEDED_ROWS, "_total"),
            (UPKEEP_FAILURES, "_total"),
            (TAG_CACHE_BYTES, "_bytes"),
            (UNFLUSHED_BYTES, "_bytes"),
            (TAG_LOADS, "_total"),
            (SHARDS_OPEN, "_open"),
            (SHARDS_STOPPED, "_stopped"),
        ];
        for (name, end) in names {
            assert!(
                name.starts_with("tagma_worker_") && name.ends_with(end),
                "{name}"
            );
        }
    }
}
