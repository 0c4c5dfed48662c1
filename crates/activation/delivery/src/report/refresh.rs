//! Keeps the `converted` rows current when no one reads the reports.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
    time::Duration,
};

use tagma_core::{LogIndex, schema::Name, time::MICROS_PER_DAY};
use tokio::time::{Instant, sleep};

use crate::{Engine, Result, campaign::state::Run, spec::Goal};

const INTERVAL: Duration = Duration::from_secs(60);

/// Orders can be loaded or cancelled this long after the last window has ended.
const LATE_MICROS: i64 = 7 * MICROS_PER_DAY;

/// A send or a campaign whose conversions can still change.
struct OpenReport {
    /// The ID of the send, or the name of the campaign.
    name: String,
    is_campaign: bool,
    author: String,
    goal: Goal,
}

/// Makes each open report again after its goal's rows have changed. Never returns.
pub(crate) async fn refresh_conversions(engine: Arc<Engine>) {
    let mut seen = BTreeMap::new();
    let mut pause = INTERVAL;
    loop {
        sleep(pause).await;
        let started = Instant::now();
        let mut failure = None;
        let open = engine.open_reports().unwrap_or_else(|error| {
            failure = Some(error);
            Vec::new()
        });
        let mut earlier = std::mem::take(&mut seen);
        for report in open {
            let changed = engine.last_goal_change(&report.goal);
            let key = (report.is_campaign, report.name);
            let result = if earlier.remove(&key).unwrap_or(LogIndex::ZERO) == changed {
                Ok(())
            } else if report.is_campaign {
                engine
                    .campaign_report(&report.author, &key.1)
                    .await
                    .map(drop)
            } else {
                engine
                    .delivery_report(&report.author, &key.1)
                    .await
                    .map(drop)
            };
            match result {
                Err(error) if !error.is_permanent() => failure = Some(error),
                // Its author or its goal may be gone, which the report tells its readers.
                _ => {
                    seen.insert(key, changed);
                }
            }
        }
        engine.note_step("conversions", failure.as_ref());
        // Large reports take at most a twentieth of the time.
        pause = INTERVAL.max(started.elapsed() * 20);
    }
}

impl Engine {
    fn open_reports(&self) -> Result<Vec<OpenReport>> {
        let mut campaigns = BTreeSet::from_iter(self.started_campaigns(|run| !run.has_ended()));
        let mut open = Vec::new();
        for delivery in self.deliveries(|_| true)? {
            let header = delivery.header;
            let age = self.host.now() - delivery.progress.last_sent_at;
            let Some(goal) = header
                .spec
                .goal
                .filter(|goal| age < goal.within.micros() + LATE_MICROS)
            else {
                continue;
            };
            if let Some(step) = header.step {
                campaigns.insert(step.campaign);
            } else {
                open.push(OpenReport {
                    name: delivery.id,
                    is_campaign: false,
                    author: header.author,
                    goal,
                });
            }
        }
        for name in campaigns {
            if let Some((run, _)) = Run::read(&*self.host, &name)?
                && let Some(goal) = run.spec.goal
            {
                open.push(OpenReport {
                    name,
                    is_campaign: true,
                    author: run.author,
                    goal,
                });
            }
        }
        Ok(open)
    }

    /// The last entry that may have changed the goal's rows; zero if it has no table.
    fn last_goal_change(&self, goal: &Goal) -> LogIndex {
        let catalog = self.host.node().catalog();
        let name = goal.table.to_lowercase();
        let table = catalog
            .table_at(&name, catalog.applied)
            .map(|table| &table.name);
        let event = catalog.business_event_at(&name, catalog.applied);
        let tables: Vec<&Name> = event
            .into_iter()
            .flat_map(|event| event.tables())
            .chain(table)
            .collect();
        if tables.is_empty() {
            return LogIndex::ZERO;
        }
        let defined = catalog
            .business_event_version(&name, catalog.applied)
            .unwrap_or(LogIndex::ZERO);
        catalog.input_changes.last_of_rows(tables).max(defined)
    }
}
