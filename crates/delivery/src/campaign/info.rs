//! The progress of campaigns, read from their records alone.

use tagma_core::{Message, catalog::Creator, time::print_timestamp};

use super::{CampaignState, documents::CampaignRecords, state::DOCUMENT_PREFIX};
use crate::{DeliveryState, Engine, Result, WaveCause};

/// A campaign and its progress.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct CampaignInfo {
    /// Name of the campaign.
    pub name: String,
    /// Name to show to users, or empty.
    pub title: String,
    /// The document as a JSON object.
    pub json: String,
    /// Log index at which the document was last changed, or the campaign was started.
    pub revision: u64,
    /// `repository` or `console`.
    pub origin: String,
    /// Whether it advances.
    pub state: CampaignState,
    /// Why it or one of its deliveries is paused or entries are held, and what to do; or empty.
    pub problem: Message,
    /// The user who started it, with whose permissions it runs.
    pub author: String,
    /// Who first saved it; `None`: it was not recorded.
    pub creator: Option<Creator>,
    /// When it was started.
    pub started: Option<i64>,
    /// When its audience enters next.
    pub next_start: Option<i64>,
    /// Number of entries so far.
    pub entered: u64,
    /// Number of people who are in it now.
    pub active: u64,
    /// The progress of each step.
    pub steps: Vec<StepProgress>,
    /// Whether a step uses a channel that sends nothing to real people.
    pub simulated: bool,
    /// An unusual wave of entries that waits for a decision.
    pub held_entries: Option<HeldEntries>,
}

/// People who would have entered a campaign, and wait until a user admits or discards them.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct HeldEntries {
    /// Number of people.
    pub people: u64,
    /// The segment expression that selects them.
    pub expr: String,
    /// When the first of them was held.
    pub since: i64,
    /// Why the first of them were held.
    pub cause: WaveCause,
}

/// The progress of one step of a campaign.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct StepProgress {
    /// `send`, `wait`, `condition`, `task` or `alert`.
    pub kind: &'static str,
    /// Number of people who are at the step now.
    pub waiting: u64,
    /// IDs of the step's delivery and of its fallback's.
    pub deliveries: Vec<String>,
}

impl Engine {
    /// All campaigns, sorted by name.
    pub fn list_campaigns(&self) -> Result<Vec<CampaignInfo>> {
        let documents = self.host.records(DOCUMENT_PREFIX);
        documents
            .iter()
            .map(|(key, _)| self.campaign(&key[DOCUMENT_PREFIX.len()..]))
            .collect()
    }

    /// A campaign and its progress.
    pub fn campaign(&self, name: &str) -> Result<CampaignInfo> {
        let records = CampaignRecords::read(&*self.host, name);
        let stored = records.stored(name)?;
        let steps = stored.spec.steps.iter().map(|step| StepProgress {
            kind: step.kind(),
            waiting: 0,
            deliveries: Vec::new(),
        });
        let mut info = CampaignInfo {
            steps: steps.collect(),
            simulated: self.any_channel_is_simulated(&stored.spec.channels()),
            name: stored.spec.name,
            title: stored.spec.title,
            json: stored.json,
            revision: stored.revision,
            origin: stored.origin,
            state: stored.state,
            problem: Default::default(),
            author: String::new(),
            creator: stored.creator,
            started: None,
            next_start: None,
            entered: 0,
            active: 0,
            held_entries: None,
        };
        let Some(run) = records.decode_run()? else {
            return Ok(info);
        };
        info.problem = tagma_core::Message::from_stored(&run.problem);
        for (index, step) in info.steps.iter_mut().enumerate() {
            step.waiting = run.waiting[index];
            step.deliveries = run.step_deliveries(index);
        }
        for id in run.deliveries() {
            let delivery = self.delivery(&id)?;
            if info.problem.is_empty() && delivery.state == DeliveryState::Paused {
                info.problem = delivery.problem;
            }
        }
        if let Some(wave) = run.waves.undecided() {
            if info.problem.is_empty() {
                info.problem = wave.problem();
            }
            let (table, since) = (self.host.outcomes_table(), print_timestamp(wave.since));
            info.held_entries = Some(HeldEntries {
                people: wave.people,
                expr: format!(
                    "EXISTS (SELECT 1 FROM {table} WHERE campaign = '{}' AND \
                     event = 'entry_held' AND ts >= TIMESTAMP '{since}')",
                    info.name
                ),
                since: wave.since,
                cause: wave.cause,
            });
        }
        Ok(CampaignInfo {
            started: Some(run.started_at),
            next_start: run.next_start,
            entered: run.entered,
            active: run.waiting.iter().sum(),
            simulated: run.simulated,
            author: run.author,
            ..info
        })
    }

    pub(super) fn any_channel_is_simulated(&self, channels: &[&str]) -> bool {
        channels
            .iter()
            .any(|name| self.channel_view(name).is_ok_and(|view| view.simulated))
    }
}
