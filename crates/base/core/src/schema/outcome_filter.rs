//! The rows of the outcomes table that one reader may not see.

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};

/// How long before its campaign's start a conversion may be dated. A conversion from a table whose
/// time column is a date has the time of that day's midnight.
const CONVERSION_SLACK_US: i64 = 25 * 3_600 * 1_000_000;

/// Hides the rows of the campaigns and deliveries that are above a reader's clearance.
#[derive(Debug, Clone, Default, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct OutcomeFilter {
    /// The names of the hidden campaigns.
    pub campaigns: BTreeSet<String>,
    /// The IDs of the hidden deliveries, including the steps of hidden campaigns.
    pub deliveries: BTreeSet<String>,
    /// When each known campaign was first started, in UTC microseconds. If set, earlier rows and
    /// those of other campaigns are hidden: their campaign was deleted, so its sensitivity is
    /// unknown.
    pub known_since: Option<BTreeMap<String, i64>>,
}

impl OutcomeFilter {
    /// Whether the reader sees a row with these values. An absent string is empty.
    pub fn shows(&self, campaign: &str, delivery: &str, event: &str, time_us: i64) -> bool {
        if self.campaigns.contains(campaign) || self.deliveries.contains(delivery) {
            return false;
        }
        let Some(known) = self.known_since.as_ref().filter(|_| !campaign.is_empty()) else {
            return true;
        };
        let slack = match event {
            "converted" | "conversion_revoked" => CONVERSION_SLACK_US,
            _ => 0,
        };
        let since = known.get(campaign);
        since.is_some_and(|since| time_us.saturating_add(slack) >= *since)
    }
}
