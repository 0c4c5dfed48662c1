//! Compatibility with released versions: their data directories, backups, commands and JSON keys.
//!
//! The fixtures and how to record one are described in `tests/fixtures/compatibility/README.md`.

mod changed_results;
mod command_line;
mod comparison;
mod fixed_port;
mod fixture;
mod http;
mod month_partitions;
mod ranges;
mod record;
mod refunds;
mod refusals;
#[path = "../../fixtures/compatibility/removals.rs"]
mod removals;
mod script;
mod services;
mod stored_names;
mod stream;
mod upgrade;
mod variables;
