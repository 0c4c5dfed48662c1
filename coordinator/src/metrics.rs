//! Names of the coordinator's metrics, and their recording.
//!
//! Values are in base units (seconds, bytes).

use std::{collections::BTreeSet, path::Path};

use tagma_core::catalog::{Recorded, RunEnd};

/// Free bytes on the disk of a directory (label `folder`) that this coordinator writes to.
pub(crate) const DISK_FREE_BYTES: &str = "tagma_coordinator_disk_free_bytes";
/// 1 while the coordinator rejects writes because disk space is low, otherwise 0.
pub(crate) const READ_ONLY: &str = "tagma_coordinator_read_only";

// docs/reference/observability.md defines the following metrics.
const INGEST_ROWS: &str = "tagma_ingest_rows_total";
const INGEST_REJECTED_ROWS: &str = "tagma_ingest_rejected_rows_total";
const INGEST_SUPPRESSED_ROWS: &str = "tagma_ingest_suppressed_rows_total";
const INGEST_BATCHES: &str = "tagma_ingest_batches_total";
const INGEST_PEOPLE_CREATED: &str = "tagma_ingest_people_created_total";
const RAFT_LEADER_CHANGES: &str = "tagma_raft_leader_changes_total";
const TAG_RUNS: &str = "tagma_tag_runs_total";
pub(crate) const RAFT_HAS_LEADER: &str = "tagma_raft_has_leader";
pub(crate) const RAFT_IS_LEADER: &str = "tagma_raft_is_leader";
pub(crate) const RAFT_TERM: &str = "tagma_raft_term";
pub(crate) const RAFT_APPLIED_INDEX: &str = "tagma_raft_applied_index";
pub(crate) const RAFT_APPLY_LAG: &str = "tagma_raft_apply_lag_entries";
pub(crate) const RAFT_REPLICATION_LAG: &str = "tagma_raft_replication_lag_entries";
pub(crate) const RAFT_VOTERS: &str = "tagma_raft_voters";
pub(crate) const RAFT_VOTERS_ALIVE: &str = "tagma_raft_voters_alive";
pub(crate) const CATALOG_BYTES: &str = "tagma_catalog_bytes";
pub(crate) const CATALOG_LOADS: &str = "tagma_catalog_loads";
pub(crate) const SERVED_INDEX: &str = "tagma_served_index";
pub(crate) const SHARD_LAG_ENTRIES: &str = "tagma_shard_lag_entries";
pub(crate) const SHARD_LAG_SECONDS: &str = "tagma_shard_lag_seconds";
pub(crate) const SHARDS: &str = "tagma_shards";
pub(crate) const SHARDS_UNAVAILABLE: &str = "tagma_shards_unavailable";
pub(crate) const SHARDS_UNDER_REPLICATED: &str = "tagma_shards_under_replicated";
pub(crate) const WORKERS: &str = "tagma_workers";
pub(crate) const WORKERS_ALIVE: &str = "tagma_workers_alive";
pub(crate) const TAG_AS_OF: &str = "tagma_tag_as_of_timestamp_seconds";
pub(crate) const TAG_OVERDUE: &str = "tagma_tag_overdue_seconds";
pub(crate) const TAG_FAILING: &str = "tagma_tag_failing";
pub(crate) const ERASURES_OPEN: &str = "tagma_erasures_open";
pub(crate) const ERASURE_OVERDUE: &str = "tagma_erasure_overdue_seconds";
pub(crate) const OBJECTS_DAMAGED: &str = "tagma_objects_damaged";
pub(crate) const UPGRADE_PENDING: &str = "tagma_upgrade_pending";
pub(crate) const ARCHIVE_LAG: &str = "tagma_archive_lag_seconds";
pub(crate) const SENDING_HELD: &str = "tagma_sending_held";
pub(crate) const JOB_FAILING: &str = "tagma_job_failing";
pub(crate) const JOB_LAST_SUCCESS: &str = "tagma_job_last_success_timestamp_seconds";
pub(crate) const JOB_LAST_ERROR: &str = "tagma_job_last_error_timestamp_seconds";
pub(crate) const CONNECTOR_ERRORS: &str = "tagma_connector_errors_total";
pub(crate) const CONNECTOR_REFUSED: &str = "tagma_connector_refused_requests_total";
pub(crate) const CONNECTOR_FAILING: &str = "tagma_connector_failing";
pub(crate) const CONNECTOR_PAUSED: &str = "tagma_connector_paused";
pub(crate) const CONNECTOR_LAG: &str = "tagma_connector_lag_seconds";
pub(crate) const CONNECTOR_BACKLOG: &str = "tagma_connector_backlog";

pub(crate) fn disk_free(folder: &Path, bytes: u64) {
    let folder = folder.display().to_string();
    metrics::gauge!(DISK_FREE_BYTES, "folder" => folder).set(bytes as f64);
}

pub(crate) fn health(is_store_up: bool, is_sick: bool) {
    metrics::gauge!("tagma_store_up").set(f64::from(is_store_up));
    metrics::gauge!("tagma_node_sick").set(f64::from(is_sick));
}

pub(crate) fn key_files_failing(operation: &'static str, is: bool) {
    metrics::gauge!("tagma_key_files_failing", "operation" => operation).set(f64::from(is));
}

pub(crate) fn read_only(is: bool) {
    metrics::gauge!(READ_ONLY).set(f64::from(u8::from(is)));
}

/// Exports the counters as 0, so that their first increment shows as a rate.
pub(crate) fn register_counters() {
    key_files_failing("write", false);
    let ingest = [
        INGEST_ROWS,
        INGEST_REJECTED_ROWS,
        INGEST_SUPPRESSED_ROWS,
        INGEST_BATCHES,
        INGEST_PEOPLE_CREATED,
    ];
    for name in ingest.into_iter().chain([RAFT_LEADER_CHANGES]) {
        metrics::counter!(name).increment(0);
    }
    for outcome in ["published", "partial", "failed", "cancelled"] {
        metrics::counter!(TAG_RUNS, "outcome" => outcome).increment(0);
    }
}

pub(crate) fn batch_committed(requests: &[Recorded]) {
    let total = |field: fn(&Recorded) -> u64| requests.iter().map(field).sum();
    metrics::counter!(INGEST_BATCHES).increment(1);
    metrics::counter!(INGEST_ROWS).increment(total(|request| request.rows));
    metrics::counter!(INGEST_REJECTED_ROWS).increment(total(|request| request.rejected));
    metrics::counter!(INGEST_SUPPRESSED_ROWS).increment(total(|request| request.suppressed));
    metrics::counter!(INGEST_PEOPLE_CREATED).increment(total(|request| request.created));
}

pub(crate) fn count_for_connector(metric: &'static str, connector: &str, count: u64) {
    metrics::counter!(metric, "connector" => connector.to_owned()).increment(count);
}

pub(crate) fn leader_changed() {
    metrics::counter!(RAFT_LEADER_CHANGES).increment(1);
}

pub(crate) fn tag_run_ended(end: &RunEnd) {
    let outcome = match end {
        RunEnd::Published { not_taken: 0 } => "published",
        RunEnd::Published { .. } => "partial",
        RunEnd::Failed(_) => "failed",
        RunEnd::Cancelled => "cancelled",
    };
    metrics::counter!(TAG_RUNS, "outcome" => outcome).increment(1);
}

/// A gauge's name, and its label if it has one.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
struct Series {
    name: &'static str,
    label: Option<(&'static str, String)>,
}

impl Series {
    fn set(&self, value: f64) {
        match &self.label {
            None => metrics::gauge!(self.name).set(value),
            Some((key, label)) => metrics::gauge!(self.name, *key => label.clone()).set(value),
        }
    }
}

/// Gauges that are sampled together, and whose series come and go, such as one per tag. Dropping
/// this value removes all its series from `/metrics`.
#[derive(Debug, Default)]
pub(crate) struct SampledGauges {
    previous: BTreeSet<Series>,
    current: BTreeSet<Series>,
}

impl Drop for SampledGauges {
    fn drop(&mut self) {
        self.previous.append(&mut self.current);
        self.finish_sample();
    }
}

impl SampledGauges {
    pub(crate) fn set(&mut self, name: &'static str, value: f64) {
        self.insert(Series { name, label: None }, value);
    }

    pub(crate) fn set_labeled(
        &mut self,
        name: &'static str,
        key: &'static str,
        label: &impl ToString,
        value: f64,
    ) {
        let label = Some((key, label.to_string()));
        self.insert(Series { name, label }, value);
    }

    /// Withdraws the series that were in the previous sample but not in this one. A recorder cannot
    /// delete a series, so it is set to NaN, which `/metrics` omits.
    pub(crate) fn finish_sample(&mut self) {
        for series in self.previous.difference(&self.current) {
            series.set(f64::NAN);
        }
        self.previous = std::mem::take(&mut self.current);
    }

    fn insert(&mut self, series: Series, value: f64) {
        series.set(value);
        self.current.insert(series);
    }
}
