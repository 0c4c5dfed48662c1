//! The coordinators in the catalog: the desired membership, and each node's data directory.

use serde::{Deserialize, Serialize};

/// The desired state of a coordinator.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Coordinator {
    /// The address at which other nodes reach it.
    pub address: String,
    /// The random ID of the data directory that holds its log; 0 until it has joined.
    pub incarnation: u64,
    /// Whether it stays a non-voting learner.
    #[serde(default)]
    pub learner: bool,
    /// The coordinator that it replaces once it has caught up.
    #[serde(default)]
    pub replaces: Option<u64>,
    /// Whether it was removed from the cluster.
    #[serde(default)]
    pub removed: bool,
    /// The ordinal of its StatefulSet pod; `None`: it does not run with `--auto-join`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub ordinal: Option<u32>,
}

/// A coordinator to add to the cluster.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct AddCoordinator {
    /// The address at which other nodes reach it.
    pub address: String,
    /// Whether it stays a learner, which serves queries but does not vote.
    #[serde(default)]
    pub learner: bool,
    /// The coordinator that it replaces once it has caught up.
    #[serde(default)]
    pub replaces: Option<u64>,
    /// The highest node ID that the proposer has seen. The new ID is higher.
    pub above: u64,
}
