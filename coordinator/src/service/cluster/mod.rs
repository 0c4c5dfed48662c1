//! Cluster administration: status, coordinator membership, worker heartbeats and backups.

pub(super) mod backup;
pub(super) mod coordinators;
pub(super) mod forward;
pub(super) mod registry;
pub(super) mod status;
