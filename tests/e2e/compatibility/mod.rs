//! Compatibility with released versions: their data directories, backups, commands and JSON keys.
//!
//! The fixtures and how to record one are described in `tests/fixtures/compatibility/README.md`.

mod command_line;
mod comparison;
mod fixed_port;
mod fixture;
mod http;
mod month_partitions;
mod record;
mod refunds;
mod refusals;
mod script;
mod services;
mod stored_names;
mod stream;
mod upgrade;
mod variables;
