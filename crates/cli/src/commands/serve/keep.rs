//! For how long a cluster keeps what nobody asked it to keep for ever.

use std::time::Duration;

use crate::args::parse_duration;

/// Flags of whatever coordinates.
#[derive(Debug, Clone, clap::Args)]
pub(super) struct KeepArgs {
    /// Retention period of dead letters (rejected rows)
    ///
    /// Older dead letters cannot be listed or replayed, and their rows are deleted. Use the same
    /// value on all coordinators: the leader's value applies.
    #[arg(long, value_name = "TIME", default_value = "30d", value_parser = parse_duration)]
    keep_dead_letters: Duration,
}

impl KeepArgs {
    /// Changes what was given.
    pub(super) fn set(&self, settings: &mut tagma_coordinator::Settings) {
        settings.letter_retention = self.keep_dead_letters;
    }
}
