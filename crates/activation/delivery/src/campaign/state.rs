//! The stored state of a started campaign.
//!
//! | record | body | objects |
//! | --- | --- | --- |
//! | `campaign/NAME` | the document and its origin | |
//! | `campaign-state/NAME` | [`Run`] | a journal of [`Member`] |
//! | `held-entries/RUN` | | a journal of the OneIDs of a held wave |
//! | `tasks/RUN` | | a journal of tasks |
//! | `conversions/RUN` or `conversions/DELIVERY` | | a journal of the conversions that have rows |

use std::{
    collections::{BTreeMap, HashSet},
    ops::{Deref, DerefMut},
    sync::Arc,
};

use serde::{Deserialize, Serialize, Serializer, ser::SerializeSeq};
use tagma_core::{OneId, catalog::Record};

use super::{
    CampaignSpec,
    entry_event::EntryEvent,
    events::{RowSource, Tie},
    journal::JournalItem,
    version::Version,
    waves::Waves,
};
use crate::{Host, OutcomeRow, Result, codec::from_record};

pub(super) const DOCUMENT_PREFIX: &str = "campaign/";
pub(super) const RUN_PREFIX: &str = "campaign-state/";
pub(crate) const TASKS_PREFIX: &str = "tasks/";
pub(crate) const CONVERSIONS_PREFIX: &str = "conversions/";
pub(crate) const REPORT_GOAL_PREFIX: &str = "report-goal/";

/// Whether a campaign advances.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, strum::IntoStaticStr)]
#[serde(rename_all = "snake_case")]
#[strum(serialize_all = "snake_case")]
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
        self.into()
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
    /// How many rows were too old to start an entry.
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
    /// Oldest first. Empty: it was started below feature level 6, and has not been edited.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(super) versions: Vec<Version>,
    /// By the number of a step that an edit took out: the step of the current version that
    /// replaces it, as a message on another channel does. `None`: it was removed.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub(super) successors: BTreeMap<usize, Option<usize>>,
    /// Whether the members of earlier versions are to be moved to the current one.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub(super) is_moving: bool,
    /// While they are: how many entries cannot move, although their version and step can.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) unmovable: Option<u64>,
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

/// One entry of a person into a campaign.
///
/// A campaign can have millions, so a member owns only what differs between people, and shares its
/// [`MemberState`] with the members who have the same one. It dereferences to that state, and the
/// first change makes a copy of it.
#[derive(Debug, Clone, Deserialize)]
#[serde(from = "StoredMember")]
pub(crate) struct Member {
    /// The OneID at entry, or a placeholder once the person is erased.
    pub(crate) oneid: OneId,
    pub(crate) event: EntryEvent,
    /// See [`Tie::hash`].
    pub(super) row_hash: u64,
    state: Arc<MemberState>,
}

/// What is usually equal for people who have entered together and taken the same steps.
#[derive(Debug, Clone, PartialEq, Eq, Hash)]
pub(crate) struct MemberState {
    pub(crate) entered_at: i64,
    pub(crate) held_out: bool,
    /// The value of the layer tag at entry, or empty.
    pub(crate) layer: Box<str>,
    /// The number of the current step, from 0.
    pub(super) step: u16,
    pub(super) phase: Phase,
    /// The OneIDs whose draws decided `held_out`. Empty: the member's OneID alone.
    pub(crate) draws: Box<[OneId]>,
    /// The version that it entered, or was moved to.
    pub(crate) version: u16,
    /// See [`Member::path`].
    pub(super) path: u64,
    /// The versions from which it was moved, oldest first, each with its path there.
    pub(crate) earlier_paths: Vec<(u16, u64)>,
    /// Present while the member follows a row. [`EntryEvent::row`] has the rest of that row.
    pub(super) row_source: Option<Box<RowSource>>,
}

/// A [`Member`] in the journal, as an array of these fields.
#[derive(Deserialize)]
struct StoredMember {
    oneid: OneId,
    entered_at: i64,
    held_out: bool,
    layer: Box<str>,
    step: u16,
    phase: Phase,
    #[serde(default)]
    draws: Box<[OneId]>,
    #[serde(default = "first_version")]
    version: u16,
    #[serde(default)]
    path: u64,
    #[serde(default)]
    event: EntryEvent,
    #[serde(default)]
    tie: Tie,
    #[serde(default)]
    earlier_paths: Vec<(u16, u64)>,
}

fn first_version() -> u16 {
    1
}

impl From<StoredMember> for Member {
    fn from(stored: StoredMember) -> Self {
        let mut member = Self {
            oneid: stored.oneid,
            event: stored.event,
            row_hash: 0,
            state: Arc::new(MemberState {
                entered_at: stored.entered_at,
                held_out: stored.held_out,
                layer: stored.layer,
                step: stored.step,
                phase: stored.phase,
                draws: stored.draws,
                version: stored.version,
                path: stored.path,
                earlier_paths: stored.earlier_paths,
                row_source: None,
            }),
        };
        member.set_tie(stored.tie);
        member
    }
}

/// Writes a `StoredMember`. Omits trailing fields that have their defaults, so that older versions
/// can read the array.
impl Serialize for Member {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        let tie = self.tie();
        let was_moved = !self.earlier_paths.is_empty();
        let has_tie = was_moved || tie != Tie::default();
        let has_journey = has_tie || self.version != 1 || self.path != 0 || !self.event.is_empty();
        let has_draws = has_journey || !self.draws.is_empty();
        let len = 6 + usize::from(has_draws) + 3 * usize::from(has_journey) + usize::from(has_tie);
        let mut fields = serializer.serialize_seq(Some(len + usize::from(was_moved)))?;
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
            fields.serialize_element(&tie)?;
        }
        if was_moved {
            fields.serialize_element(&self.earlier_paths)?;
        }
        fields.end()
    }
}

impl Deref for Member {
    type Target = MemberState;

    fn deref(&self) -> &MemberState {
        &self.state
    }
}

impl DerefMut for Member {
    fn deref_mut(&mut self) -> &mut MemberState {
        Arc::make_mut(&mut self.state)
    }
}

impl JournalItem for Member {
    fn share_memory(items: &mut [(usize, Self)]) {
        let mut states = HashSet::new();
        for (_, member) in items {
            member.share_state(&mut states);
        }
    }
}

/// Where a member is within a step. Later variants are further along.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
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
            event: EntryEvent::default(),
            row_hash: 0,
            state: Arc::new(MemberState {
                entered_at,
                held_out: false,
                layer: Box::default(),
                step: first.map_or(0, |slot| slot.number as u16),
                phase: Phase::Ready,
                draws: Box::default(),
                version: run.version(),
                path: 0,
                earlier_paths: Vec::new(),
                row_source: None,
            }),
        }
    }

    /// Uses the equal state among `states`, or adds its own to them.
    pub(super) fn share_state(&mut self, states: &mut HashSet<Arc<MemberState>>) {
        if let Some(state) = states.get(&self.state) {
            self.state = Arc::clone(state);
        } else {
            states.insert(Arc::clone(&self.state));
        }
    }

    pub(super) fn with_phase(mut self, phase: Phase) -> Self {
        self.phase = phase;
        self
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

#[cfg(test)]
mod tests {
    use super::*;

    /// A member who waits until `until`, with an event and the stored `tie`.
    fn stored(until: u8, tie: &[u8]) -> Vec<u8> {
        let parts = [
            &b"\x9b\xcf\0\0\0\x01\0\0\0\x01\x05\xc2\xa1x\x01\x81\xa7waiting"[..],
            &[until],
            b"\x90\x01\x01\xc4\x1a",
            &[7; 20],
            b"\0\x91\x81\xa1i\x07",
            tie,
        ];
        parts.concat()
    }

    const FOLLOWED: &[u8] = b"\x92\x2a\x94\x92\xa6orders\x92\xa3'a'\xa17\xcd\x01\x02\x03\xc0";
    const SUSPENDED: &[u8] = b"\x92\x2a\x94\x92\xa6orders\x92\xa3'a'\xa17\xcd\x01\x02\x03\xa5ready";
    const FINISHED: &[u8] = b"\x92\x2a\xc0";

    fn decode(until: u8, tie: &[u8]) -> Member {
        rmp_serde::from_slice(&stored(until, tie)).unwrap()
    }

    /// Never edit the bytes.
    #[test]
    fn the_stored_form_of_a_tie_does_not_change() {
        for tie in [FOLLOWED, SUSPENDED, FINISHED] {
            assert_eq!(rmp_serde::to_vec(&decode(9, tie)).unwrap(), stored(9, tie));
        }
        assert_eq!(decode(9, SUSPENDED).suspension(), Some(Phase::Ready));
        let mut member = decode(9, FOLLOWED);
        assert_eq!((member.row_hash, member.suspension()), (42, None));
        member.drop_row();
        assert_eq!(rmp_serde::to_vec(&member).unwrap(), stored(9, FINISHED));
    }

    /// Never edit the bytes.
    #[test]
    fn the_stored_form_of_a_moved_member_does_not_change() {
        let mut bytes = stored(9, b"\x92\0\xc0\x91\x92\x01\x05");
        bytes[0] = 0x9c;
        let member: Member = rmp_serde::from_slice(&bytes).unwrap();
        assert_eq!(member.earlier_paths, [(1, 0b101)]);
        assert_eq!(rmp_serde::to_vec(&member).unwrap(), bytes);
    }

    #[test]
    fn members_share_an_equal_state_until_one_changes() {
        let members = [
            decode(9, FOLLOWED),
            decode(8, FOLLOWED),
            decode(9, FOLLOWED),
        ];
        let mut items = Vec::from_iter(members.into_iter().enumerate());
        Member::share_memory(&mut items);
        assert!(Arc::ptr_eq(&items[0].1.state, &items[2].1.state));
        items[0].1.phase = Phase::Left;
        let phases = Vec::from_iter(items.iter().map(|item| item.1.phase));
        assert_eq!(phases, [Phase::Left, Phase::Waiting(8), Phase::Waiting(9)]);
        assert_eq!(size_of::<Member>(), 40);
    }
}
