//! What SQL may take on a server.

use std::time::Duration;

use super::memory::Pools;
use crate::args::{parse_duration, parse_size};

/// Limits of tags and of `tagma sql`.
#[derive(Debug, Clone, clap::Args)]
#[command(next_help_heading = "SQL")]
pub(super) struct SqlLimitArgs {
    /// Memory limit for all SQL queries combined; a query that needs more spills to disk or is
    /// rejected [default: a quarter of the memory budget, and at most 4GiB without --memory or a
    /// cgroup limit]
    #[arg(long, value_name = "SIZE", value_parser = parse_size)]
    sql_memory: Option<u64>,
    /// Disk space limit for the spill files of all SQL queries combined, in the data directory
    #[arg(long, value_name = "SIZE", value_parser = parse_size, default_value = "16GiB")]
    sql_spill: u64,
    /// Maximum run time of one SQL query
    #[arg(long, value_name = "TIME", value_parser = parse_duration, default_value = "1h")]
    sql_time: Duration,
}

impl SqlLimitArgs {
    /// Sets them for a worker.
    pub(super) fn set_worker(&self, pools: &Pools, settings: &mut tagma_worker::Settings) {
        settings.sql_memory_bytes = self.memory(pools);
        settings.spill_bytes = self.sql_spill;
        settings.sql_time = self.sql_time;
    }

    /// Sets them for a coordinator.
    pub(super) fn set_coordinator(
        &self,
        pools: &Pools,
        settings: &mut tagma_coordinator::Settings,
    ) {
        settings.sql.memory_bytes = self.memory(pools);
        settings.sql.spill_bytes = self.sql_spill;
        settings.sql.time = self.sql_time;
    }

    /// The maximum run time of a query.
    pub(super) fn time(&self) -> Duration {
        self.sql_time
    }

    fn memory(&self, pools: &Pools) -> usize {
        let Some(bytes) = self.sql_memory else {
            return pools.sql;
        };
        let bytes = usize::try_from(bytes).unwrap_or(usize::MAX);
        if bytes > pools.budget / 2 {
            tracing::warn!(
                "--sql-memory is more than half of the memory budget, and the other pools are not \
                 reduced: the process may run out of memory"
            );
        }
        bytes
    }
}
