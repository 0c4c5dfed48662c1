//! SQL over the rows and tags of a shard, on DataFusion.
//!
//! Owns
//! - [`run`]: the format of flushed rows, its compaction and its verified reading;
//! - [`tables`]: what a query can read, at one index;
//! - [`columns`]: columns of stored rows by name and type;
//! - [`values`]: columns of results as OneIDs and values;
//! - [`session`]: what SQL may use and what it means;
//! - `blocks`: tables as blocks of whole people, and their cache;
//! - `lowering`: the parts of a plan that run on such blocks;
//! - [`guard`]: which texts become queries at all;
//! - [`analyse`]: what a query reads, and whether a shard can answer it alone;
//! - [`global`]: queries that need data from all shards;
//! - [`tag_run`]: one run of a tag over one shard;
//! - [`person_rows`]: what segments ask about the rows of each person.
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
pub mod global;
pub mod guard;
mod lowering;
pub mod metrics;
mod orders;
pub mod person_rows;
pub mod run;
pub mod session;
pub mod tables;
pub mod tag_run;
#[cfg(test)]
mod test_world;
pub mod values;

pub use analyse::sql_warnings;
pub use arrow_types::{column_data_type, hidden_data_type, stored_schema};
pub use run::{EncodedRun, RunMeta, RunOptions, encode_run, merge_runs};
pub use session::{BrokenOff, Late, SqlRuntime, SqlRuntimeOptions, SqlThreads, Stop};
pub use tables::{PeopleSource, TableAt, TableHistory, TagReader, tag_array};
pub use tag_run::{RunReport, ShardAt, TagPart, TagSpec, check_tag, run_tag};
pub use tagma_cells::{column_type, columns, from_ipc, ipc_batches, to_ipc, unpack_columns};
