//! What happened to one person in a delivery, and why.

use serde::{Deserialize, Serialize};
use tagma_core::OneId;

use crate::spec::Cost;

/// The state of one person's message. Every person in a delivery has exactly one.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
#[derive(strum::IntoStaticStr)]
#[strum(serialize_all = "snake_case")]
pub enum Outcome {
    /// Not decided yet, or being sent right now.
    Pending,
    /// The service accepted the message.
    Accepted,
    /// The service confirmed that the message arrived.
    Delivered,
    /// A staff member must still confirm the message.
    AwaitingStaff,
    /// The message certainly did not arrive.
    Failed,
    /// A rule removed the person.
    Skipped,
    /// The person passed every rule, and is in the hold-out group.
    HeldOut,
    /// The message may or may not have been sent. It is never sent again.
    Unknown,
}

impl Outcome {
    /// All outcomes. The position is the outcome's code in stored ledgers: only append.
    pub const ALL: [Self; 8] = [
        Self::Pending,
        Self::Accepted,
        Self::Delivered,
        Self::AwaitingStaff,
        Self::Failed,
        Self::Skipped,
        Self::HeldOut,
        Self::Unknown,
    ];

    /// The name in the API and in the outcomes table.
    pub fn name(self) -> &'static str {
        self.into()
    }

    /// Whether the message has reached the person, or still may.
    pub fn may_arrive(self) -> bool {
        matches!(
            self,
            Self::Accepted | Self::Delivered | Self::AwaitingStaff | Self::Unknown
        )
    }
}

/// The engine's reason codes. A failed message has the channel's reason instead.
pub mod reason {
    /// The person was deleted or erased, or is outside the author's row scope.
    pub const GONE: &str = "gone";
    /// The person was merged with one who already has this message.
    pub const MERGED: &str = "merged";
    /// The person has no address that the channel can use.
    pub const NO_ADDRESS: &str = "no_address";
    /// One of the person's addresses is opted out.
    pub const OPTED_OUT: &str = "opted_out";
    /// A consent column says that the person does not agree to marketing.
    pub const NO_CONSENT: &str = "no_consent";
    /// The address is suppressed after a hard bounce.
    pub const BOUNCED: &str = "bounced";
    /// The person has unfollowed the account or removed the staff member, and has not returned.
    pub const UNREACHABLE: &str = "unreachable";
    /// The channel requires an opt-in, and the address has none.
    pub const NO_OPT_IN: &str = "no_opt_in";
    /// Another person with the same address already has this message.
    pub const DUPLICATE_ADDRESS: &str = "duplicate_address";
    /// No variant applies to the person's layer.
    pub const NO_VARIANT: &str = "no_variant";
    /// A template reads a tag that the person lacks, and has no fallback.
    pub const MISSING_VALUE: &str = "missing_value";
    /// The person refuses personalization, and there is no message without their tags.
    pub const PERSONALIZATION_REFUSED: &str = "personalization_refused";
    /// The person refuses sharing, and the channel is a third party's.
    pub const SHARING_REFUSED: &str = "sharing_refused";
    /// The rendered content is too long for the channel.
    pub const TOO_LONG: &str = "too_long";
    /// A template failed for the person's values.
    pub const TEMPLATE_ERROR: &str = "template_error";
    /// The person has reached a frequency cap of the channel, or one across channels.
    pub const FREQUENCY_CAP: &str = "frequency_cap";
    /// The person is in the global control group.
    pub const CONTROL_GROUP: &str = "control_group";
    /// The message is pending again, because its task was taken back from staff.
    pub const RECALLED: &str = "recalled";
    /// The entry is that of a person whom an undo removed, and a later load created again.
    pub const RELOADED: &str = "reloaded";
    /// The message waited for longer than `expires`, or past the date that it reminds of.
    pub const EXPIRED: &str = "expired";
    /// In a retry: the coupon code of the failed message has expired.
    pub const COUPON_EXPIRED: &str = "coupon_expired";
    /// The person has reached the goal since entering the campaign, or since the send was created.
    pub const GOAL: &str = "goal";
    /// In a campaign: the person matches the exit condition.
    pub const EXIT: &str = "exit";
    /// In a campaign: the row that started the entry is cancelled.
    pub const ROW_CANCELLED: &str = "row_cancelled";
    /// In a campaign: that row was deleted.
    pub const ROW_DELETED: &str = "row_deleted";
    /// In a campaign: the load of that row was undone.
    pub const ROW_UNDONE: &str = "row_undone";
    /// In a campaign: that row belongs to another person now.
    pub const ROW_MOVED: &str = "row_moved";
    /// In a campaign: an edit has removed the message's step.
    pub const STEP_REMOVED: &str = "step_removed";
    /// In a campaign: a person in the hold-out group has the same address.
    pub const HELD_OUT_ADDRESS: &str = "held_out_address";
    /// The delivery was cancelled before the person's turn, or before staff sent the message.
    pub const CANCELLED: &str = "cancelled";
    /// Unknown: the service's response is missing or inconclusive.
    pub const NO_RESPONSE: &str = "no_response";
    /// Unknown: the leader stopped while the batch was in flight.
    pub const INTERRUPTED: &str = "interrupted";

    /// The reasons for skipping a person, in the order in which the rules apply.
    pub const RULES: [&str; 17] = [
        GONE,
        MERGED,
        NO_CONSENT,
        OPTED_OUT,
        NO_ADDRESS,
        BOUNCED,
        NO_OPT_IN,
        UNREACHABLE,
        DUPLICATE_ADDRESS,
        NO_VARIANT,
        MISSING_VALUE,
        PERSONALIZATION_REFUSED,
        TOO_LONG,
        TEMPLATE_ERROR,
        FREQUENCY_CAP,
        SHARING_REFUSED,
        CONTROL_GROUP,
    ];
}

/// One person's line in a delivery's ledger.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct LedgerEntry {
    /// The OneID when the audience was frozen or the person was appended.
    pub oneid: OneId,
    /// The current outcome.
    pub outcome: Outcome,
    /// Its reason code, or empty.
    pub reason: String,
    /// Name of the variant, also for a held-out person; or empty.
    pub variant: String,
    /// Value of the layer tag when the outcome was decided, or empty.
    pub layer: String,
    /// When the message was sent, or the person was skipped or held out. 0 before that.
    pub time: i64,
    /// The price of the message when it was sent.
    pub cost: Cost,
}

/// A number from 0 to `buckets - 1` that depends only on `salt` and the person.
pub fn bucket(salt: &str, oneid: OneId, buckets: u64) -> u64 {
    let mut hasher = blake3::Hasher::new();
    hasher.update(&oneid.get().to_le_bytes());
    hasher.update(salt.as_bytes());
    let mut bytes = [0; 8];
    bytes.copy_from_slice(&hasher.finalize().as_bytes()[..8]);
    u64::from_le_bytes(bytes) % buckets.max(1)
}

/// Whether a person is in the hold-out group of `percent` that `salt` identifies.
pub fn is_held_out(salt: &str, oneid: OneId, percent: f64) -> bool {
    percent > 0.0 && (bucket(salt, oneid, 1_000_000) as f64) < percent * 10_000.0
}
