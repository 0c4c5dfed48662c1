//! The check of a table's new rows, which is the same for files, connectors and streams.
//!
//! It runs on the leader: when a load is reviewed, and periodically. It compares the table with an
//! earlier snapshot, so a check that finds nothing writes nothing to the Raft log.

mod comparison;
mod record;
mod schedule;

pub(crate) use self::record::{list_problems, settle_problems};
pub(in crate::service) use self::schedule::check_loads;
pub(crate) use self::schedule::check_written_tables;
