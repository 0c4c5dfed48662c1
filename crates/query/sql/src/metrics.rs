//! Names of the metrics of SQL, and their recording: those of a coordinator and of a worker alike.
//!
//! Base units: seconds, bytes. Nobody else in this crate names a metric.

use std::time::{Duration, Instant};

/// Queries, and parts of them over a shard, of which anything is left.
pub const QUERIES: &str = "tagma_sql_queries_running";
/// By how much the last work of a query outlived its time; there is one for each that did.
pub const LATE_SECONDS: &str = "tagma_sql_late_seconds";
/// Bytes that queries hold in memory.
pub const MEMORY_BYTES: &str = "tagma_sql_memory_bytes";
/// Bytes that they hold on disk.
pub const SPILL_BYTES: &str = "tagma_sql_spill_bytes";
/// Bytes of the cached columns of blocks.
pub const COLUMN_CACHE_BYTES: &str = "tagma_sql_column_cache_bytes";
/// Large queries that were considered for the workers, by `outcome`.
pub const DISTRIBUTED: &str = "tagma_sql_distributed_total";
/// Rows that this node received from workers for SQL.
pub const RECEIVED_ROWS: &str = "tagma_sql_received_rows_total";
/// Ad hoc queries, or parts of them, that were canceled to free memory for other work.
pub const EVICTED: &str = "tagma_sql_evicted_total";
/// Parts of queries that continued with DataFusion's operators, because a block had failed.
pub const BLOCK_FALLBACKS: &str = "tagma_sql_block_fallbacks_total";

pub(crate) fn block_fallback() {
    metrics::counter!(BLOCK_FALLBACKS).increment(1);
}

pub(crate) fn evicted() {
    metrics::counter!(EVICTED).increment(1);
}

pub(crate) fn distributed(outcome: &'static str) {
    metrics::counter!(DISTRIBUTED, "outcome" => outcome).increment(1);
}

/// Counts rows in [`RECEIVED_ROWS`].
pub fn received(rows: usize) {
    metrics::counter!(RECEIVED_ROWS).increment(rows as u64);
}

/// A query that goes on until this is dropped.
#[derive(Debug)]
pub(crate) struct Running {
    until: Option<Instant>,
}

impl Running {
    /// One that may last `until` then.
    pub(crate) fn new(until: Option<Instant>) -> Self {
        metrics::gauge!(QUERIES).increment(1.0);
        Self { until }
    }
}

impl Drop for Running {
    fn drop(&mut self) {
        metrics::gauge!(QUERIES).decrement(1.0);
        let late = self.until.map(|until| until.elapsed());
        if let Some(late) = late.filter(|late| *late > Duration::ZERO) {
            metrics::histogram!(LATE_SECONDS).record(late.as_secs_f64());
        }
    }
}

/// A process can have several caches, so each reports its change.
pub(crate) fn column_cache_changed(before: usize, after: usize) {
    metrics::gauge!(COLUMN_CACHE_BYTES).increment(after as f64 - before as f64);
}

pub(crate) fn held((memory, spill): (usize, u64)) {
    metrics::gauge!(MEMORY_BYTES).set(memory as f64);
    metrics::gauge!(SPILL_BYTES).set(spill as f64);
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn names_say_whose_they_are_and_end_in_their_unit() {
        let names = [
            (QUERIES, "_running"),
            (LATE_SECONDS, "_seconds"),
            (DISTRIBUTED, "_total"),
            (EVICTED, "_total"),
            (BLOCK_FALLBACKS, "_total"),
            (RECEIVED_ROWS, "_total"),
            (MEMORY_BYTES, "_bytes"),
            (SPILL_BYTES, "_bytes"),
            (COLUMN_CACHE_BYTES, "_bytes"),
        ];
        for (name, end) in names {
            assert!(
                name.starts_with("tagma_sql_") && name.ends_with(end),
                "{name}"
            );
        }
    }
}
