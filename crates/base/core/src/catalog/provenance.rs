//! What a restored or recovered cluster knows about the clusters that preceded it.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use super::{
    records::{Expected, RecordChange},
    state::Catalog,
};
use crate::{Message, id::LogIndex, message};

/// The key of the record that holds the [`Provenance`].
pub const PROVENANCE_KEY: &str = "recovery/provenance";

/// Where a cluster's state comes from. It is empty for a cluster that started without data.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Provenance {
    /// After a recovery, the [`Catalog::sender_id`] of the replaced cluster.
    pub sender: Option<String>,
    /// By the ID of an earlier cluster, the index up to which its refusals are included here.
    /// Refusals are what a restore must not roll back, such as opt-outs and revoked access.
    pub refusals: BTreeMap<String, LogIndex>,
    /// Whether opt-outs may be missing, so that nothing is sent until an admin accepts the risk.
    pub lacks_refusals: bool,
    /// The time of the restored backup, UTC microseconds. Older sends and campaigns could repeat
    /// messages, and are not resumed until an admin accepts the risk.
    pub backed_up_at: Option<i64>,
    /// Whether the cluster is a copy, which contacts no outside service until an admin promotes it.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub is_copy: bool,
}

/// The error with which a copy of a cluster rejects an action that contacts an outside service.
pub fn copy_held() -> Message {
    message!(
        "copy_held",
        "this cluster is a copy, so messages, syncs, exports and connectors are held: if it \
         replaces the original, have an admin run `tagma cluster promote`"
    )
}

impl Provenance {
    /// Records that an admin has accepted the risks of a restore.
    pub fn accept_risk(&mut self) {
        self.lacks_refusals = false;
        self.backed_up_at = None;
    }

    /// The record change that stores this provenance.
    pub fn to_change(&self) -> RecordChange {
        let body = serde_json::to_string(self).expect("names and numbers serialize");
        RecordChange::put(PROVENANCE_KEY, Expected::Any, body)
    }
}

impl Catalog {
    /// Where this cluster's state comes from.
    pub fn provenance(&self) -> Provenance {
        let record = self.records.get(PROVENANCE_KEY);
        let body = record.and_then(|record| serde_json::from_str(&record.body).ok());
        body.unwrap_or_default()
    }

    /// Identifies a complete history of sent messages. It is the cluster's ID, except that a
    /// recovery inherits that of the cluster that it replaces. The restore of a backup does not.
    pub fn sender_id(&self) -> String {
        let inherited = self.provenance().sender;
        inherited.unwrap_or_else(|| self.cluster_id().to_owned())
    }
}
