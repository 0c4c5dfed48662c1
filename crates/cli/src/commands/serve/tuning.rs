//! Flags that make a server write to files sooner than anybody wants in production.
//!
//! Hidden from help: tests use them to see flushes, merges, checkpoints and snapshots with few
//! rows. What is not given stays as it is; the roles refuse figures that make no sense.

use std::time::Duration;

use crate::args::parse_duration;

/// Limits of a worker.
#[derive(Debug, Clone, clap::Args)]
pub(super) struct WorkerTuning {
    /// Number of buffered rows of one table at which a shard flushes
    #[arg(long, value_name = "N", hide = true)]
    flush_rows: Option<usize>,
    /// Age of buffered rows at which a shard flushes
    #[arg(long, value_name = "TIME", value_parser = parse_duration, hide = true)]
    flush_interval: Option<Duration>,
    /// Maximum number of runs per level; one more triggers compaction
    #[arg(long, value_name = "N", hide = true)]
    compact_runs: Option<usize>,
    /// Number of rows of one table in a shard from which it is stored by month
    #[arg(long, value_name = "N", hide = true)]
    partition_rows: Option<u64>,
}

impl WorkerTuning {
    /// Changes what was given.
    pub(super) fn set(&self, settings: &mut tagma_worker::Settings) {
        let limits = &mut settings.upkeep;
        limits.rows = self.flush_rows.unwrap_or(limits.rows);
        limits.age = self.flush_interval.unwrap_or(limits.age);
        limits.runs_per_level = self.compact_runs.unwrap_or(limits.runs_per_level);
        limits.partition_rows = self.partition_rows.unwrap_or(limits.partition_rows);
    }
}

/// Limits of a coordinator.
#[derive(Debug, Clone, clap::Args)]
pub(super) struct CoordinatorTuning {
    /// Number of identifiers in memory that triggers a checkpoint of the identity map
    #[arg(long, value_name = "N", hide = true)]
    checkpoint_identifiers: Option<usize>,
    /// Number of rows after which a table's table-wide keys are written to files
    #[arg(long, value_name = "N", hide = true)]
    checkpoint_keys: Option<usize>,
    /// Number of log entries that triggers a checkpoint, even with few identifiers
    #[arg(long, value_name = "N", hide = true)]
    checkpoint_entries: Option<u64>,
    /// Interval between checks of the checkpoint thresholds
    #[arg(long, value_name = "TIME", value_parser = parse_duration, hide = true)]
    checkpoint_interval: Option<Duration>,
    /// Number of Raft log entries that triggers a snapshot
    #[arg(long, value_name = "N", hide = true)]
    snapshot_entries: Option<u64>,
    /// Delete the archive and write none, to measure its cost
    #[arg(long, hide = true)]
    no_archive: bool,
}

impl CoordinatorTuning {
    /// Changes what was given.
    pub(super) fn set(&self, settings: &mut tagma_coordinator::Settings) {
        let limits = &mut settings.checkpoint;
        limits.identifiers = self.checkpoint_identifiers.unwrap_or(limits.identifiers);
        limits.entries = self.checkpoint_entries.unwrap_or(limits.entries);
        limits.interval = self.checkpoint_interval.unwrap_or(limits.interval);
        settings.checkpoint_keys = self.checkpoint_keys.unwrap_or(settings.checkpoint_keys);
        settings.archives = !self.no_archive;
        let entries = self.snapshot_entries;
        settings.snapshot_entries = entries.unwrap_or(settings.snapshot_entries);
    }
}
