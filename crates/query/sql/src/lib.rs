//! SQL over the rows and tags of a shard, on DataFusion.
//!
//! Each module imports only from earlier ones, which `cargo xtask tidy` checks:
//!
//! | Layer | Modules |
//! | --- | --- |
//! | Stored rows | `run`: the files. `tables`: the rows at an index, and joined orders |
//! | Operators | `blocks`: tables as blocks of whole people. `person_rows`: segments and charts |
//! | SQL | `session`, `guard`, `planning`, `analyse`, `lowering`, `global`, `tag_run` |
//!
//! `limits`, `errors` and `runtime` come before `tables`. `setup` is last, and builds the runtime.
//!
//! Each names the traps of DataFusion that it handles in its own docs. Must not write objects,
//! know the log, or decide when something runs. The only crate that names `datafusion`.
//!
//! A worker makes one [`SqlRuntime`], on a tokio runtime whose threads have at least 16 MiB of
//! stack, encodes hot rows with [`encode_run`], compacts with [`merge_runs`], and computes tags
//! with [`run_tag`] over [`TableAt`]s and a [`PeopleSource`].

pub mod analyse;
mod arrow_types;
mod blocks;
mod errors;
pub mod global;
pub mod guard;
mod limits;
mod lowering;
pub mod metrics;
mod owners;
pub mod person_rows;
mod plan_methods;
mod planning;
pub mod run;
mod runtime;
pub mod session;
mod setup;
pub mod tables;
pub mod tag_run;
#[cfg(test)]
mod test_world;
pub mod values;

pub use analyse::sql_warnings;
pub use arrow_types::{column_data_type, hidden_data_type, stored_schema};
pub use limits::{Late, Stop};
pub use run::{EncodedRun, RunMeta, RunOptions, encode_run, merge_runs};
pub use runtime::{BrokenOff, SqlRuntime, SqlRuntimeOptions, SqlThreads};
pub use tables::{PeopleSource, TableAt, TableHistory, TagReader, tag_array};
pub use tag_run::{RunReport, ShardAt, TagPart, TagSpec, check_tag, run_tag};
pub use tagma_cells::{column_type, columns, from_ipc, ipc_batches, to_ipc, unpack_columns};
