//! Background work of a coordinator.
//!
//! `leader_jobs` lists the jobs of the leader, and `runner` runs each of them. `node`, `report`,
//! `own_membership` and `watchdog` run on every coordinator.

mod added_shards;
mod apply_merges;
mod archive;
mod checkpoint;
mod clean;
mod connectors;
mod deliveries;
mod journal_cache;
mod leader_jobs;
mod live;
mod members;
mod node;
mod orphans;
mod own_membership;
mod periodic;
mod place_children;
mod placement;
mod privacy;
mod report;
mod reresolve;
mod runner;
mod shared_values;
mod snapshots;
mod step_aside;
mod tag_scheduler;
mod term_check;
mod undo;
mod verify;
mod watchdog;
mod worker_warmup;

pub(crate) use self::added_shards::report_shard_count;
#[cfg(test)]
pub(crate) use self::leader_jobs::cluster_jobs;
pub(crate) use self::leader_jobs::leader_jobs;
pub(crate) use self::node::spawn_node_tasks;
pub(crate) use self::own_membership::watch_own_place;
pub(crate) use self::report::report_metrics;
pub(crate) use self::watchdog::end_with_consensus;
