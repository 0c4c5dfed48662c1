//! Makes held entries known outside their campaign: to a load's result, and in a metric.

use std::time::Duration;

use tokio::time::{Instant, sleep};

use super::{
    CampaignSpec, CampaignState, Start,
    bulk::LOAD_LIMIT_MIN,
    entry::members_of,
    state::{RUN_PREFIX, Run},
};
use crate::{Engine, codec::from_record};

const POLL_INTERVAL: Duration = Duration::from_millis(50);

/// Resets the gauge when the term ends, so that only the leader reports held entries.
pub(super) struct HeldGauge;

impl HeldGauge {
    pub(super) fn set(&self, people: u64) {
        metrics::gauge!("tagma_campaign_held_entries").set(people as f64);
    }
}

impl Drop for HeldGauge {
    fn drop(&mut self) {
        self.set(0);
    }
}

impl CampaignSpec {
    /// The expression whose new members enter, unless the campaign starts on an event.
    pub fn entry_expr(&self) -> Option<String> {
        match &self.start {
            Start::Enters(segment) => Some(members_of(segment)),
            Start::Event(_) => None,
            _ => self.audience.clone(),
        }
    }
}

impl Engine {
    fn open_runs(&self) -> impl Iterator<Item = Run> {
        let records = self.host.records(RUN_PREFIX).into_iter();
        let runs = records.filter_map(|(_, record)| from_record::<Run>(&record).ok());
        runs.filter(|run| !run.has_ended())
    }

    /// The documents of the running and paused campaigns.
    pub fn open_campaigns(&self) -> Vec<CampaignSpec> {
        self.open_runs().map(|run| run.spec).collect()
    }

    /// Waits until those of `campaigns` that follow events or a segment have judged the entries of
    /// a load that has just ended, unless its `rows` are too few for a hold. It has no timeout.
    #[tagma_macros::boxed]
    pub async fn await_entries(&self, campaigns: &[CampaignSpec], rows: u64) {
        if rows <= LOAD_LIMIT_MIN {
            return;
        }
        let follows = |run: &Run| {
            run.state == CampaignState::Running
                && run.position.is_some()
                && !run.entries_await_approval()
                && campaigns.iter().any(|spec| spec.name == run.spec.name)
        };
        let specs = Vec::from_iter(self.open_runs().filter(follows).map(|run| run.spec));
        let exprs = Vec::from_iter(specs.iter().filter_map(CampaignSpec::entry_expr));
        let loaded_at = self.host.now();
        while !exprs.is_empty() && self.host.awaits_loaded_rows(&exprs, loaded_at).await {
            sleep(POLL_INTERVAL).await;
        }
        let since = Instant::now();
        let has_read = |spec: &CampaignSpec| {
            let read_at = self.campaigns.entries_read_at.lock();
            read_at.get(&spec.name).is_some_and(|&time| time >= since)
        };
        while !specs.iter().all(has_read) {
            sleep(POLL_INTERVAL).await;
        }
    }
}
