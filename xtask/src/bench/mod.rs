//! Measurements: generated data, a cluster of the real binary, the real commands against it.
//!
//! Every answer is compared with the generator's own figure before its time counts. Figures with a
//! target are judged; the others say where the time goes.

pub(crate) mod changes;
pub(crate) mod cluster;
pub(crate) mod console;
mod customers;
pub(crate) mod delivery;
mod dump_history;
pub(crate) mod erasure;
pub(crate) mod events;
pub(crate) mod identity;
pub(crate) mod journey;
pub(crate) mod live;
pub(crate) mod load;
pub(crate) mod lookup;
mod machine;
mod orders;
mod parquet;
pub(crate) mod peers;
mod purchases;
mod report;
pub(crate) mod security;
pub(crate) mod segment;
pub(crate) mod sql_limits;
mod subject;
mod wait;
mod webhook;
pub(crate) mod world;

pub(crate) use self::report::Report;
pub(crate) use self::subject::Subject;

/// How much is measured.
pub(crate) struct Scale {
    /// Rows of each loaded file.
    pub(crate) rows: u64,
    /// People who are asked about.
    pub(crate) people: u64,
    /// Loads of each file.
    pub(crate) runs: u32,
    /// Timed calls of each question.
    pub(crate) calls: u32,
    /// Processes of each kind that are killed.
    pub(crate) deaths: u32,
    /// What the data is a function of.
    pub(crate) seed: u64,
}
