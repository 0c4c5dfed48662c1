//! The stored state of a started campaign.
//!
//! | record | body | objects |
//! | --- | --- | --- |
//! | `campaign/NAME` | the document and its origin | |
//! | `campaign-state/NAME` | [`Run`] | a journal of [`Member`] |
//! | `held-entries/RUN` | | a journal of the OneIDs of a held wave |
//! | `tasks/RUN` | | a journal of tasks |
//! | `conversions/RUN` or `conversions/DELIVERY` | | a journal of the conversions that have rows |

use std::{ops::Deref, sync::Arc};

use serde::{Deserialize, Serialize, Serializer, ser::SerializeSeq};
use tagma_core::{OneId, catalog::Record};

use super::{CampaignSpec, entry_event::EntryEvent, events::Tie, version::Version, waves::Waves};
use crate::{Host, OutcomeRow, Result, codec::from_record};

pub(super) const DOCUMENT_PREFIX: &str = "campaign/";
pub(super) const RUN_PREFIX: &str = "campaign-state/";
pub(crate) const TASKS_PREFIX: &str = "tasks/";
pub(crate) const CONVERSIONS_PREFIX: &str = "conversions/";
pub(crate) const REPORT_GOAL_PREFIX: &str = "report-goal/";

/// Whether a campaign advances.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum CampaignState {
    /// Not started yet.
    Draft,
    /// People enter and advance.
    Running,
    /// Paused by a user or by an error.
    Paused,
    /// Ended by a user, or because everyone has left and no one else will enter.
    Ended,
}

impl CampaignState {
    /// The name in the API.
    pub fn name(self) -> &'static str {
        match self {
            Self::Draft => "draft",
            Self::Running => "running",
            Self::Paused => "paused",
            Self::Ended => "ended",
        }
    }
}

/// A started campaign, without its people.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub(crate) struct Run {
    /// Differs from the ID of a deleted campaign with the same name.
    pub(crate) id: String,
    /// The document when the campaign was started, or when an edit last took effect.
    pub(crate) spec: CampaignSpec,
    pub(crate) state: CampaignState,
    pub(crate) problem: String,
    pub(crate) author: String,
    /// The cluster in which it was last started or resumed.
    pub(crate) cluster: String,
    pub(crate) simulated: bool,
    pub(crate) started_at: i64,
    /// When the audience enters next.
    pub(crate) next_start: Option<i64>,
    /// The position in the standing segment up to which people have entered.
    pub(crate) position: Option<String>,
    pub(crate) entered: u64,
    /// How many rows were too old to start an entry. Needs `BUSINESS_EVENTS_LEVEL`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) too_old: Option<u64>,
    /// By the number of a step: how many people are at it.
    pub(crate) waiting: Vec<u64>,
    /// By the number of a step: how many people have been appended to its first delivery.
    pub(crate) appended: Vec<usize>,
    #[serde(default, skip_serializing_if = "Waves::is_empty")]
    pub(super) waves: Waves,
    /// When it ended, if deliveries had a maximum age then.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) ended_at: Option<i64>,
    /// Whether its members and deliveries have been deleted because of their age.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub(crate) is_expired: bool,
    /// Oldest first. Empty: it was started below `JOURNEYS_LEVEL`, and has not been edited.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(super) versions: Vec<Version>,
    /// The user who made the last edit that took effect, or empty.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub(super) editor: String,
    #[serde(default, skip_serializing_if = "super::approval::Approvals::is_empty")]
    pub(super) approvals: super::approval::Approvals,
}

impl Run {
    pub(crate) fn has_ended(&self) -> bool {
        self.state == CampaignState::Ended
    }

    /// The state of a campaign and its record, unless the campaign is a draft.
    pub(crate) fn read(host: &dyn Host, name: &str) -> Result<Option<(Self, Record)>> {
        let record = host.record(&run_key(name));
        record
            .map(|record| Ok((from_record(&record)?, record)))
            .transpose()
    }

    /// The ID of the delivery of the step with a number (from 0), or of its fallback.
    pub(crate) fn delivery_id(&self, step: usize, is_fallback: bool) -> String {
        let suffix = if is_fallback { "_fallback" } else { "" };
        format!("{}_{}{suffix}", self.id, step + 1)
    }

    /// The deliveries of a step: its own, and then its fallback's. None once they have expired.
    pub(crate) fn step_deliveries(&self, step: usize) -> Vec<String> {
        let count = self.step(step).map_or(0, |step| step.messages().count());
        (0..if self.is_expired { 0 } else { count })
            .map(|index| self.delivery_id(step, index > 0))
            .collect()
    }

    pub(crate) fn deliveries(&self) -> Vec<String> {
        (0..self.waiting.len())
            .flat_map(|step| self.step_deliveries(step))
            .collect()
    }

    /// An outcome row of this campaign.
    pub(crate) fn row(&self, oneid: OneId, time: i64, event: &str) -> OutcomeRow {
        OutcomeRow {
            campaign: self.spec.name.clone(),
            simulated: self.simulated,
            ..OutcomeRow::new(oneid, time, event)
        }
    }
}

pub(crate) fn run_key(name: &str) -> String {
    format!("{RUN_PREFIX}{name}")
}

/// One entry of a person into a campaign. It is stored as an array of its fields.
#[derive(Debug, Clone, Deserialize)]
pub(crate) struct Member {
    /// The OneID at entry, or a placeholder once the person is erased.
    pub(crate) oneid: OneId,
    pub(crate) entered_at: i64,
    pub(crate) held_out: bool,
    /// The value of the layer tag at entry, or empty.
    pub(crate) layer: Layer,
    /// The number of the current step, from 0.
    pub(super) step: u16,
    pub(super) phase: Phase,
    /// The OneIDs whose draws decided `held_out`. Empty: `oneid` alone. Needs `GUARDS_LEVEL`.
    #[serde(default)]
    pub(crate) draws: Box<[OneId]>,
    /// The version that it entered. This field and the following ones need `JOURNEYS_LEVEL`.
    #[serde(default = "first_version")]
    pub(crate) version: u16,
    /// See [`Self::path`].
    #[serde(default)]
    pub(super) path: u64,
    #[serde(default)]
    pub(crate) event: EntryEvent,
    /// Its row. Needs `BUSINESS_EVENTS_LEVEL`.
    #[serde(default)]
    pub(super) tie: Tie,
}

fn first_version() -> u16 {
    1
}

/// Omits trailing fields that have their defaults, so that older versions can read the array.
impl Serialize for Member {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        let has_tie = self.tie != Tie::default();
        let has_journey = has_tie || self.version != 1 || self.path != 0 || !self.event.is_empty();
        let has_draws = has_journey || !self.draws.is_empty();
        let len = 6 + usize::from(has_draws) + 3 * usize::from(has_journey) + usize::from(has_tie);
        let mut fields = serializer.serialize_seq(Some(len))?;
        fields.serialize_element(&self.oneid)?;
        fields.serialize_element(&self.entered_at)?;
        fields.serialize_element(&self.held_out)?;
        fields.serialize_element(&*self.layer)?;
        fields.serialize_element(&self.step)?;
        fields.serialize_element(&self.phase)?;
        if has_draws {
            fields.serialize_element(&self.draws)?;
        }
        if has_journey {
            fields.serialize_element(&self.version)?;
            fields.serialize_element(&self.path)?;
            fields.serialize_element(&self.event)?;
        }
        if has_tie {
            fields.serialize_element(&self.tie)?;
        }
        fields.end()
    }
}

/// A value of the layer tag, which the members of a roster share.
#[derive(Debug, Clone, Default, Deserialize)]
#[serde(from = "String")]
pub(crate) struct Layer(pub(super) Option<Arc<String>>);

impl From<String> for Layer {
    fn from(text: String) -> Self {
        Self((!text.is_empty()).then(|| Arc::new(text)))
    }
}

impl Deref for Layer {
    type Target = str;

    fn deref(&self) -> &str {
        self.0.as_ref().map_or("", |text| text.as_str())
    }
}

/// Where a member is within a step. Later variants are further along.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(super) enum Phase {
    /// The step has not been taken yet.
    Ready,
    /// Waits until this time at the latest. At `set_tag`: the time of the change to make.
    Waiting(i64),
    /// Waits for the outcome at this position of the step's ledger, to decide on the fallback.
    Sending(usize),
    /// Has left the campaign.
    Left,
    /// Has left because another member is the same person.
    Merged,
}

impl Member {
    /// A treated member who is about to take the first step of the current version.
    pub(super) fn new(run: &Run, oneid: OneId, entered_at: i64) -> Self {
        let first = run.versions.last().and_then(|one| one.slots.first());
        Self {
            oneid,
            entered_at,
            held_out: false,
            layer: Layer::default(),
            step: first.map_or(0, |slot| slot.number as u16),
            phase: Phase::Ready,
            draws: Box::default(),
            version: run.version(),
            path: 0,
            event: EntryEvent::default(),
            tie: Tie::default(),
        }
    }

    /// The number of the current step, from 0.
    pub(crate) fn step(&self) -> usize {
        self.step.into()
    }

    /// One bit for each step that it has taken or skipped, by the step's rank in its version.
    pub(crate) fn path(&self) -> u64 {
        if self.path != 0 || self.version != 1 {
            return self.path;
        }
        // A campaign that stores no versions is a straight line.
        let is_sending = matches!(self.phase, Phase::Sending(_));
        (1 << (self.step + u16::from(is_sending))) - 1
    }

    pub(super) fn is_active(&self) -> bool {
        !matches!(self.phase, Phase::Left | Phase::Merged)
    }
}
