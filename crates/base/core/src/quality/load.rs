//! The quality record that is stored for a finished load.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use super::{FileProfile, LoadCounts, Reason, Share};
use crate::{catalog::ProducerId, id::LogIndex};

/// The quality of one finished load.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct LoadQuality {
    /// The load.
    pub load: ProducerId,
    /// The file's name, for display.
    pub file: String,
    /// The log index of the load's last batch with rows; 0 if it had none.
    pub index: LogIndex,
    /// When it was finished, UTC microseconds.
    pub at: i64,
    /// The number of rows that the load added to the table.
    pub rows: u64,
    /// The number of its rows that became dead letters.
    pub rejected: u64,
    /// People created.
    pub created: u64,
    /// The profile of its file.
    pub profile: FileProfile,
    /// The identity resolution counts of its rows.
    pub counts: LoadCounts,
}

impl LoadQuality {
    /// The number of dead letters by reason, from both parsing and identity resolution.
    pub fn refused(&self) -> BTreeMap<Reason, u64> {
        let mut all = self.profile.refused.clone();
        for (reason, rows) in &self.counts.refused {
            *all.entry(*reason).or_default() += rows;
        }
        all
    }

    /// Rows of the file, rejected and suppressed ones included.
    pub fn all_rows(&self) -> u64 {
        self.rows + self.rejected + self.counts.suppressed
    }

    /// The share of its rows that went to the dead letters.
    pub fn rejected_share(&self) -> Share {
        Share::new(self.rejected, self.all_rows())
    }

    /// The share of rows with a usable identifier of a type.
    pub fn coverage(&self, kind: &str) -> Option<Share> {
        let counts = self.counts.identifiers.get(kind)?;
        Some(Share::new(counts.usable, self.counts.rows))
    }
}
