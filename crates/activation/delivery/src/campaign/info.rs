//! The progress of campaigns, read from their records alone.

use std::collections::HashMap;

use tagma_core::{Message, catalog::Creator, time::print_timestamp};

use super::{
    CampaignSpec, CampaignState, StepProgress,
    documents::CampaignRecords,
    progress::{Counter, uncounted_steps},
    state::{DOCUMENT_PREFIX, Run},
};
use crate::{DeliveryState, Engine, Result, WaveCause, codec::to_json};

/// A campaign and its progress.
#[derive(Debug, Clone, PartialEq)]
pub struct CampaignInfo {
    /// Name of the campaign.
    pub name: String,
    /// Name to show to users, or empty.
    pub title: String,
    /// The document as a JSON object.
    pub json: String,
    /// The document with the steps of the earlier versions that still have people.
    pub live_spec: CampaignSpec,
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
    /// Number of rows that started nothing because they were older than `max_age`.
    pub too_old: u64,
    /// Number of people who are in it now.
    pub active: u64,
    /// Segment expression for the people who have entered; empty for a draft.
    pub entered_expr: String,
    /// The progress of each step of the current version, with the entries of all versions.
    pub steps: Vec<StepProgress>,
    /// The number of the version that new entries take; 0 for a draft.
    pub version: u16,
    /// The current version and the earlier ones that had entries, oldest first.
    pub versions: Vec<VersionProgress>,
    /// Number of entries in earlier versions that can be moved to the current one.
    pub movable_people: u64,
    /// Whether they are being moved, which a paused campaign does when it resumes.
    pub is_moving: bool,
    /// Whether a step uses a channel that sends nothing to real people.
    pub simulated: bool,
    /// An unusual wave of entries that waits for a decision.
    pub held_entries: Option<HeldEntries>,
    /// Its approval, if it has or needs one.
    pub approval: Option<crate::Approval>,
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

/// One version of a campaign's steps, and the progress of its entries.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct VersionProgress {
    /// From 1.
    pub number: u16,
    /// The document with its steps. One that everyone has left has no texts.
    pub json: String,
    /// From when new entries took it.
    pub created: i64,
    /// Number of its entries.
    pub entered: u64,
    /// Segment expression for their people.
    pub entered_expr: String,
    /// Number of its entries that are in the campaign now.
    pub active: u64,
    /// The progress of each step, in the order of `json`.
    pub steps: Vec<StepProgress>,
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
        let mut info = CampaignInfo {
            steps: uncounted_steps(&stored.spec)?,
            simulated: self.any_channel_is_simulated(&stored.spec.channels()),
            name: stored.spec.name,
            title: stored.spec.title,
            json: stored.json,
            live_spec: stored.live_spec,
            revision: stored.revision,
            origin: stored.origin,
            state: stored.state,
            problem: Default::default(),
            author: String::new(),
            creator: stored.creator,
            started: None,
            next_start: None,
            entered: 0,
            too_old: 0,
            active: 0,
            entered_expr: String::new(),
            version: 0,
            versions: Vec::new(),
            movable_people: 0,
            is_moving: false,
            held_entries: None,
            approval: None,
        };
        let Some(run) = records.decode_run()? else {
            return Ok(info);
        };
        info.problem = tagma_core::Message::from_stored(&run.problem);
        self.add_progress(&mut info, &run)?;
        self.add_problems(&mut info, &run)?;
        info.approval = self.campaign_approval(&records, &run)?;
        if let Some(approval) = info.approval.as_ref().filter(|_| info.problem.is_empty()) {
            info.problem = approval.problem();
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
            too_old: run.too_old.unwrap_or(0),
            active: run.waiting.iter().sum(),
            simulated: run.simulated,
            author: run.author,
            ..info
        })
    }

    fn add_progress(&self, info: &mut CampaignInfo, run: &Run) -> Result<()> {
        let versions = run.all_versions();
        let counter = Counter::new(&self.host.outcomes_table(), run, &versions)?;
        (info.version, info.entered_expr) = (run.version(), counter.entered_expr(None));
        info.movable_people = run.movable_people()?;
        info.is_moving = run.is_moving && !run.has_ended();
        for version in versions.iter() {
            if version.number == info.version {
                info.steps = counter.steps(version, &run.spec, true)?;
            } else if !version.is_used() {
                continue;
            }
            let spec = CampaignSpec {
                steps: run.steps_of(version.number).to_vec(),
                ..run.spec.clone()
            };
            info.versions.push(VersionProgress {
                number: version.number,
                json: to_json(&spec),
                created: version.created_at,
                entered: version.entered,
                entered_expr: counter.entered_expr(Some(version.number)),
                active: version.active(),
                steps: counter.steps(version, &spec, false)?,
            });
        }
        Ok(())
    }

    /// A step shows why its messages wait. The campaign shows only what needs a user.
    fn add_problems(&self, info: &mut CampaignInfo, run: &Run) -> Result<()> {
        let mut problems = HashMap::new();
        for id in run.deliveries() {
            let delivery = self.delivery(&id)?;
            let cause: &str = &delivery.problem.diagnostic.id;
            let needs_user =
                delivery.state == DeliveryState::Paused || cause.starts_with("coupons_");
            if info.problem.is_empty() && needs_user {
                info.problem = delivery.problem.clone();
            }
            if !delivery.problem.is_empty() && cause != "rate_limited" {
                problems.insert(id, delivery.problem);
            }
        }
        let earlier = info.versions.iter_mut().flat_map(|one| &mut one.steps);
        for step in info.steps.iter_mut().chain(earlier) {
            let problem = step.deliveries.iter().find_map(|id| problems.get(id));
            step.problem = problem.cloned().unwrap_or_default();
        }
        Ok(())
    }

    pub(super) fn any_channel_is_simulated(&self, channels: &[&str]) -> bool {
        channels
            .iter()
            .any(|name| self.channel_view(name).is_ok_and(|view| view.simulated))
    }
}
