//! Counts of what identity resolution found in a load's rows. Each accepted row is counted once,
//! even if its request is retried.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use super::Reason;
use crate::schema::Name;

/// The identity resolution counts of a load's rows.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct LoadCounts {
    /// Rows whose identifiers were examined. This excludes rows without a key, and rows with a
    /// value that cannot be stored.
    pub rows: u64,
    /// Total bytes of the requests that carried the load's rows.
    #[serde(default, skip_serializing_if = "is_zero")]
    pub bytes: u64,
    /// The counts of usable, blocked and invalid values, by identifier type.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub identifiers: BTreeMap<Name, IdentifierCounts>,
    /// Rows that became dead letters during identity resolution, by reason.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub refused: BTreeMap<Reason, u64>,
    /// Rows, other than deletions, with a null in the table's version column.
    #[serde(default, skip_serializing_if = "is_zero")]
    pub unversioned: u64,
    /// Rows of erased people that were dropped. Set when the load is finished.
    #[serde(default, skip_serializing_if = "is_zero")]
    pub suppressed: u64,
}

/// Row counts for one identifier column. Rows without a value are in none of them.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct IdentifierCounts {
    /// Rows whose value has a normal form and is not blocked.
    pub usable: u64,
    /// Rows whose value is blocked: for every type, or for this one.
    pub blocked: u64,
    /// Rows whose value the type's normaliser refused.
    pub invalid: u64,
}

fn is_zero(bytes: &u64) -> bool {
    *bytes == 0
}

impl LoadCounts {
    /// Adds the counts of `other`.
    pub fn add(&mut self, other: &Self) {
        self.rows += other.rows;
        self.bytes += other.bytes;
        self.unversioned += other.unversioned;
        for (kind, counts) in &other.identifiers {
            let own = self.identifiers.entry(kind.clone()).or_default();
            own.usable += counts.usable;
            own.blocked += counts.blocked;
            own.invalid += counts.invalid;
        }
        for (reason, rows) in &other.refused {
            *self.refused.entry(*reason).or_default() += rows;
        }
    }

    /// The approximate size of these counts in a log entry, in bytes.
    pub fn entry_bytes(&self) -> usize {
        let names = self.identifiers.keys().map(|name| name.as_str().len() + 48);
        16 + names.sum::<usize>() + self.refused.len() * 32
    }
}
