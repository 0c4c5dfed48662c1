//! What the engine's methods take and return. Times are microseconds since the Unix epoch.

use std::{collections::BTreeMap, str::FromStr};

use serde::{Deserialize, Serialize};
use tagma_core::{LogIndex, Message, OneId};

use crate::{
    Approval, Error, Outcome,
    spec::{ChannelDocument, DeliverySpec, Span},
};

/// A defined channel.
#[derive(Debug, Clone, PartialEq)]
pub struct ChannelView {
    /// Its document.
    pub document: ChannelDocument,
    /// Whether it keeps an outside set, instead of sending messages.
    pub is_sync: bool,
    /// Log index of its last change.
    pub revision: LogIndex,
    /// Whether it was last saved by applying a file.
    pub from_repository: bool,
    /// Whether it sends nothing to real people.
    pub simulated: bool,
}

/// The recorded consent of an address.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Consent {
    /// May be contacted, also where the channel requires an opt-in.
    OptedIn,
    /// Must not be contacted.
    OptedOut,
}

impl Consent {
    /// The name in the API.
    pub fn name(self) -> &'static str {
        match self {
            Self::OptedIn => "opted_in",
            Self::OptedOut => "opted_out",
        }
    }
}

impl FromStr for Consent {
    type Err = Error;

    fn from_str(text: &str) -> Result<Self, Error> {
        match text {
            "opted_in" => Ok(Self::OptedIn),
            "opted_out" => Ok(Self::OptedOut),
            _ => Err(Error::invalid("the status must be opted_in or opted_out")),
        }
    }
}

/// Why messages to an address are suppressed.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum SuppressionCause {
    /// The address does not exist.
    Bounce,
    /// The recipient reported a message as spam.
    Complaint,
}

impl SuppressionCause {
    /// The name in the API.
    pub fn name(self) -> &'static str {
        match self {
            Self::Bounce => "bounce",
            Self::Complaint => "complaint",
        }
    }
}

/// The record that keeps messages from an address until an admin lifts it.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct Suppression {
    /// What the service reported.
    pub cause: SuppressionCause,
    /// When it was reported.
    pub time: i64,
}

/// The result of recording consent.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct ConsentCounts {
    /// Addresses whose consent was recorded.
    pub recorded: u64,
    /// Addresses that the channel cannot use, unknown people, and opt-ins without an address.
    pub unusable: u64,
    /// Addresses and people whose earlier refusal still holds.
    pub skipped: u64,
    /// People or addresses that still get no marketing after a lift, for lack of an agreement.
    pub without_consent: u64,
    /// The positions of the request's addresses that the channel cannot use.
    pub unusable_positions: Vec<u32>,
}

/// A message in a sandbox channel, rendered with the person's current tags.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct InboxMessage {
    /// ID of the delivery.
    pub delivery: String,
    /// The recipient.
    pub oneid: OneId,
    /// Name of the variant, or empty.
    pub variant: String,
    /// The rendered fields.
    pub content: BTreeMap<String, String>,
    /// When it was sent.
    pub sent_at: i64,
    /// The message as an SMS, if it is one.
    pub sms: Option<tagma_channels::Sms>,
    /// The token that simulates a click on it; empty if its delivery has no tracked link.
    pub link_token: String,
    /// Whether a click on it has been counted.
    pub is_clicked: bool,
}

/// The number of people who have one outcome for one reason.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct OutcomeCount {
    /// The outcome.
    pub outcome: Outcome,
    /// Its reason code, or empty.
    pub reason: String,
    /// Number of people.
    pub people: u64,
    /// Segment expression that selects them, or empty.
    pub expr: String,
}

/// The result of a dry run.
#[derive(Debug, Clone, PartialEq)]
pub struct DeliveryPlan {
    /// Number of people in the audience.
    pub audience: u64,
    /// The people who would get nothing, in the order in which the rules apply.
    pub removed: Vec<OutcomeCount>,
    /// Number of people who would get a message or be in the set.
    pub recipients: u64,
    /// The coupon codes that they would get, by pool.
    pub coupons: Vec<crate::coupon::CouponNeed>,
    /// Cost of the messages at the channel's current price, if it has one.
    pub cost: Option<f64>,
    /// Whether an audience of this size needs a second user's approval.
    pub needs_approval: bool,
    /// The time that `send_at` denotes.
    pub send_at: Option<i64>,
    /// Estimated end, given rate limits and quiet hours.
    pub ends_at: Option<i64>,
    /// Whether the channel sends nothing to real people.
    pub simulated: bool,
}

/// A message rendered for one person.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Preview {
    /// The person.
    pub oneid: OneId,
    /// Name of the variant, or empty.
    pub variant: String,
    /// The rendered fields; empty if they cannot be rendered.
    pub content: BTreeMap<String, String>,
    /// See [`tagma_channels::Channel::preview`].
    pub request: String,
    /// Reason code for which the person would be skipped, or empty.
    pub skip_reason: String,
    /// The message as an SMS, if it is one whose text is known.
    pub sms: Option<tagma_channels::Sms>,
}

/// A test message.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct TestSend {
    /// The address that receives it.
    pub address: String,
    /// The staff member who sends it, if the channel needs one.
    pub staff: Option<String>,
    /// The person whose tags fill it. `None`: a member of the audience.
    pub oneid: Option<OneId>,
    /// The variant. `None`: the one that the person would get.
    pub variant: Option<String>,
    /// Whether the caller may not learn the address's consent, and so always gets the same result.
    pub conceals_result: bool,
}

/// The state of a delivery.
#[derive(Debug, Clone, Copy, PartialEq, Eq, strum::IntoStaticStr)]
#[strum(serialize_all = "snake_case")]
pub enum DeliveryState {
    /// A send that waits for a second user's approval.
    AwaitingApproval,
    /// A send that waits for its `send_at`.
    Scheduled,
    /// The audience is being frozen.
    Preparing,
    /// Sending, syncing or waiting to do so.
    Running,
    /// Paused by a user or by an error.
    Paused,
    /// A sync that awaits [`Action::ConfirmRemovals`].
    Held,
    /// Everyone has an outcome. Receipts can still change it.
    Completed,
    /// Stopped for good.
    Cancelled,
}

impl DeliveryState {
    /// The name in the API.
    pub fn name(self) -> &'static str {
        self.into()
    }

    /// Whether the delivery is neither completed nor cancelled.
    pub fn is_active(self) -> bool {
        !matches!(self, Self::Completed | Self::Cancelled)
    }
}

/// A send or a sync, and its progress.
#[derive(Debug, Clone, PartialEq)]
pub struct DeliveryView {
    /// Its ID.
    pub id: String,
    /// What it delivers.
    pub spec: DeliverySpec,
    /// Its state.
    pub state: DeliveryState,
    /// Why it is paused, held or waiting, and what to do; or empty.
    pub problem: Message,
    /// The user with whose permissions it runs.
    pub author: String,
    /// The campaign that it is a step of, or empty.
    pub campaign: String,
    /// When it was created.
    pub created_at: i64,
    /// The time that its `send_at` denotes.
    pub send_at: Option<i64>,
    /// Its approval, if it has or needs one.
    pub approval: Option<Approval>,
    /// When it was completed or cancelled.
    pub finished_at: Option<i64>,
    /// Number of people in the audience.
    pub audience: u64,
    /// People by outcome; they add up to `audience`. Empty for a sync.
    pub outcomes: Vec<OutcomeCount>,
    /// The state of the outside set. `None` for a send.
    pub sync: Option<SyncProgress>,
    /// The people of the audience whom the last run of a sync omitted, by reason.
    pub omitted: Vec<(String, u64)>,
    /// Whether the channel sends nothing to real people.
    pub simulated: bool,
}

/// The state of a sync.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct SyncProgress {
    /// Addresses in the outside set.
    pub members: u64,
    /// Addresses that the last run added.
    pub added: u64,
    /// Addresses that the last run removed.
    pub removed: u64,
    /// Removals that await confirmation.
    pub held_removals: u64,
    /// End of the last complete run.
    pub synced_at: Option<i64>,
}

/// A change to the state of a delivery.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Action {
    /// Stops sending until it is resumed.
    Pause,
    /// Continues after a pause.
    Resume,
    /// Stops for good, and skips the people who are still pending or await staff.
    Cancel,
    /// Sends again to the people whose message failed.
    RetryFailed,
    /// Runs a sync now.
    RunSync,
    /// Lets a held sync remove its members.
    ConfirmRemovals,
    /// Lets an open delivery complete once nobody is pending. Only campaigns use it.
    Close,
}

impl FromStr for Action {
    type Err = Error;

    fn from_str(text: &str) -> Result<Self, Error> {
        match text {
            "pause" => Ok(Self::Pause),
            "resume" => Ok(Self::Resume),
            "cancel" => Ok(Self::Cancel),
            "retry_failed" => Ok(Self::RetryFailed),
            "run_sync" => Ok(Self::RunSync),
            "confirm_removals" => Ok(Self::ConfirmRemovals),
            _ => Err(Error::invalid(
                "the action must be pause, resume, cancel, retry_failed, run_sync or \
                 confirm_removals; or approve or reject",
            )),
        }
    }
}

/// What makes a delivery the step of a campaign, which appends people to it over time.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct CampaignStep {
    /// Name of the campaign.
    pub campaign: String,
    /// Number of the step, from 1.
    pub step: u32,
    /// Whether messages go to staff: they are not deduplicated.
    pub is_alert: bool,
    /// `None`: a person or address gets one message ever. Otherwise a OneID gets one each time it
    /// is appended, and merged people and shared addresses get one within this time.
    pub repeat_after: Option<Span>,
}
