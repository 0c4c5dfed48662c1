//! What SQL may take on a server.

use std::time::Duration;

use clap::{Arg, ArgMatches, Command, parser::ValueSource};

use super::memory::Pools;
use crate::args::{parse_duration, parse_size};

/// Limits of tags and of `tagma sql`.
#[derive(Debug, Clone, clap::Args)]
#[command(next_help_heading = "SQL")]
pub(super) struct SqlLimitArgs {
    #[command(flatten)]
    sql_memory: SqlMemoryArg,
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
        let Some(bytes) = self.sql_memory.0 else {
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

/// `--sql-memory`, if it was given. Its released default stays in the help, so an `Option` field
/// could not distinguish the default from a given value.
#[derive(Debug, Clone, Copy)]
struct SqlMemoryArg(Option<u64>);

impl SqlMemoryArg {
    const NAME: &str = "sql-memory";
}

impl clap::Args for SqlMemoryArg {
    fn augment_args(command: Command) -> Command {
        let help = "Memory limit for all SQL queries combined; a query that needs more spills to \
                    disk or is rejected. Unless set, it is a quarter of the memory budget, and at \
                    most the default if there is no --memory or cgroup limit";
        let arg = Arg::new(Self::NAME).long(Self::NAME).value_name("SIZE");
        command.arg(
            arg.value_parser(parse_size)
                .default_value("4GiB")
                .help(help),
        )
    }

    fn augment_args_for_update(command: Command) -> Command {
        Self::augment_args(command)
    }
}

impl clap::FromArgMatches for SqlMemoryArg {
    fn from_arg_matches(matches: &ArgMatches) -> Result<Self, clap::Error> {
        let is_given = matches.value_source(Self::NAME) != Some(ValueSource::DefaultValue);
        let bytes = matches.get_one::<u64>(Self::NAME).copied();
        Ok(Self(bytes.filter(|_| is_given)))
    }

    fn update_from_arg_matches(&mut self, matches: &ArgMatches) -> Result<(), clap::Error> {
        self.0 = Self::from_arg_matches(matches)?.0.or(self.0);
        Ok(())
    }
}
