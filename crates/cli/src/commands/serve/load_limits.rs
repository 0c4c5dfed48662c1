//! How much a coordinator takes: at once, and until its disks are full.

use std::num::NonZeroUsize;

use tagma_coordinator::AtOnce;

use crate::args::parse_size;

/// Limits by what requests cost. Four times as many may wait; others are told to come back.
#[derive(Debug, Clone, clap::Args)]
#[command(next_help_heading = "Admission control")]
pub(super) struct LoadLimitArgs {
    /// Maximum concurrent counts and single-person queries [default: 64 per CPU]
    #[arg(long, value_name = "N")]
    counts_at_once: Option<NonZeroUsize>,
    /// Maximum concurrent insights and counts that read rows [default: 4 per CPU]
    #[arg(long, value_name = "N")]
    insights_at_once: Option<NonZeroUsize>,
    /// Maximum concurrent SQL queries [default: 4 per CPU]
    #[arg(long, value_name = "N")]
    sql_at_once: Option<NonZeroUsize>,
    /// Maximum concurrent member exports and segment freezes [default: 8 per CPU]
    #[arg(long, value_name = "N")]
    exports_at_once: Option<NonZeroUsize>,
    /// Maximum concurrent requests that write rows [default: 1000]
    #[arg(long, value_name = "N")]
    loads_at_once: Option<NonZeroUsize>,
    /// Minimum free disk space for --data and --store. Below it, the coordinator is read-only
    #[arg(long, value_name = "SIZE", value_parser = parse_size, default_value = "256MiB")]
    keep_free: u64,
    /// Maximum size of an uploaded file. All uploads together can take 16 times as much
    #[arg(long, value_name = "SIZE", value_parser = parse_size, default_value = "256MiB")]
    max_upload_size: u64,
}

impl LoadLimitArgs {
    /// Sets them.
    pub(super) fn set(&self, settings: &mut tagma_coordinator::Settings) {
        settings.at_once = AtOnce {
            counts: self.counts_at_once,
            insights: self.insights_at_once,
            sql: self.sql_at_once,
            exports: self.exports_at_once,
            loads: self.loads_at_once,
        };
        settings.keep_free_bytes = self.keep_free;
        settings.upload_bytes = self.max_upload_size;
    }
}
