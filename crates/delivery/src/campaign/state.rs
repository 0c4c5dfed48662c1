//! The stored state of a started campaign.
//!
//! | record | body | objects |
//! | --- | --- | --- |
//! | `campaign/NAME` | the document and its origin | |
//! | `campaign-state/NAME` | [`Run`] | a journal of [`Member`] |
//! | `held-entries/RUN` | | a journal of the OneIDs of a held wave |
//! | `tasks/RUN` | | a journal of tasks |
//! | `conversions/RUN` or `conversions/DELIVERY` | | a journal of the conversions that have rows |

use serde::{Deserialize, Serialize};
use tagma_core::{OneId, catalog::Record};

use super::{CampaignSpec, waves::Waves};
use crate::{Host, OutcomeRow, Result, codec::from_record};

pub(super) const DOCUMENT_PREFIX: &str = "campaign/";
pub(super) const RUN_PREFIX: &str = "campaign-state/";
pub(crate) const TASKS_PREFIX: &str = "tasks/";
pub(crate) const CONVERSIONS_PREFIX: &str = "conversions/";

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
    /// The document when the campaign was started.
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
    /// For each step, the number of people who are at it.
    pub(crate) waiting: Vec<u64>,
    /// For each step, the number of people appended to its first delivery.
    pub(crate) appended: Vec<usize>,
    #[serde(default, skip_serializing_if = "Waves::is_empty")]
    pub(super) waves: Waves,
    /// When it ended, if deliveries had a maximum age then.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) ended_at: Option<i64>,
    /// Whether its members and deliveries have been deleted because of their age.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub(crate) is_expired: bool,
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

    /// The ID of the delivery of a step (from 0), or of its fallback.
    pub(crate) fn delivery_id(&self, step: usize, is_fallback: bool) -> String {
        let suffix = if is_fallback { "_fallback" } else { "" };
        format!("{}_{}{suffix}", self.id, step + 1)
    }

    /// The deliveries of a step: its own, and then its fallback's. None once they have expired.
    pub(crate) fn step_deliveries(&self, step: usize) -> Vec<String> {
        let count = self.spec.steps[step].messages().count();
        (0..if self.is_expired { 0 } else { count })
            .map(|index| self.delivery_id(step, index > 0))
            .collect()
    }

    pub(crate) fn deliveries(&self) -> Vec<String> {
        (0..self.spec.steps.len())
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

/// One entry of a person into a campaign.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub(crate) struct Member {
    /// The OneID at entry, or a placeholder once the person is erased.
    pub(crate) oneid: OneId,
    pub(crate) entered_at: i64,
    pub(crate) held_out: bool,
    /// The value of the layer tag at entry, or empty.
    pub(crate) layer: String,
    /// The current step, from 0.
    pub(super) step: usize,
    pub(super) phase: Phase,
    /// The OneIDs whose draws decided `held_out`. Empty: `oneid` alone. Needs `GUARDS_LEVEL`.
    #[serde(default, skip_serializing_if = "<[OneId]>::is_empty")]
    pub(crate) draws: Box<[OneId]>,
}

/// Where a member is within a step. Later variants are further along.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(super) enum Phase {
    /// The step has not been taken yet.
    Ready,
    /// Waits until this time.
    Waiting(i64),
    /// Waits for the outcome at this position of the step's ledger, to decide on the fallback.
    Sending(usize),
    /// Has left the campaign.
    Left,
    /// Has left because another member is the same person.
    Merged,
}

impl Member {
    pub(super) fn is_active(&self) -> bool {
        !matches!(self.phase, Phase::Left | Phase::Merged)
    }
}
