//! Cluster administration: status, coordinator membership, worker heartbeats and backups.

pub(crate) mod added_shards;
pub(super) mod auto_join;
pub(super) mod backup;
pub(super) mod coordinators;
pub(crate) mod erasure_log;
pub(super) mod forward;
pub(crate) mod integrity;
pub(crate) mod jobs;
pub(crate) mod log_purge;
pub(crate) mod mixed_people;
mod promotion;
pub(super) mod registry;
pub(crate) mod repair;
mod scale;
pub(super) mod sickness;
pub(super) mod status;
mod timezone;
mod upgrade;
mod upgrade_review;
