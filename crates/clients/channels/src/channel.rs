//! The [`Channel`] trait, with the arguments and results of its calls.

use std::time::Duration;

use async_trait::async_trait;
use tagma_core::id::OneId;

use crate::{Callback, CallbackReply, ChannelError, Content, VariableLimit};

/// A client of one outside service. Every call ends by itself, after a timeout at the latest.
///
/// A send kind implements `send`; a sync kind implements `change_set`.
#[async_trait]
pub trait Channel: Send + Sync {
    /// The limits that the caller must keep to.
    fn limits(&self) -> Limits;

    /// The canonical form of an address, or `None` if the service cannot use it. Idempotent.
    fn normalize(&self, address: &str) -> Option<String> {
        any_address(address)
    }

    /// A key that is equal for channels that share a vendor's account, and so its callback URL
    /// and its addresses. `None`: the channel shares nothing. It holds no secret.
    fn account(&self) -> Option<String> {
        None
    }

    /// Checks the credentials without sending a message.
    async fn test(&self) -> Result<(), ChannelError>;

    /// Sends a non-empty batch. An error applies to all of its messages.
    async fn send(&self, _batch: &Batch) -> Result<Sent, ChannelError> {
        Err(ChannelError::unsupported("messages"))
    }

    /// As [`Self::send`], for a service that queues messages or reports to a URL in the request.
    async fn send_with(&self, batch: &Batch, _options: &SendOptions) -> Result<Sent, ChannelError> {
        self.send(batch).await
    }

    /// The request for a message, with stand-ins for secrets. Empty: it comes from no template.
    fn preview(&self, _message: &Message) -> Result<String, ChannelError> {
        Ok(String::new())
    }

    /// As [`Self::preview`], for a member of the set with this name.
    fn preview_member(&self, _set: &str, _member: &Member) -> Result<String, ChannelError> {
        Ok(String::new())
    }

    /// Polls the status of each message of a batch, in order. `None`: nothing new is known.
    ///
    /// `reference` is absent if the outcome of the send is unknown. See [`Limits::can_look_up`].
    async fn look_up(
        &self,
        batch: &Batch,
        _reference: Option<&str>,
    ) -> Result<Vec<Option<Status>>, ChannelError> {
        Ok(vec![None; batch.messages.len()])
    }

    /// As [`Self::look_up`], but `None` for a message that staff may be sending now.
    async fn look_up_unsent(
        &self,
        batch: &Batch,
        reference: Option<&str>,
    ) -> Result<Vec<Option<Status>>, ChannelError> {
        self.look_up(batch, reference).await
    }

    /// Withdraws the messages of a batch that still await staff. Safe to repeat.
    ///
    /// Call [`Self::look_up_unsent`] first, because the service reports nothing about the batch
    /// afterwards. Without a `reference`, the batch is found by its messages.
    async fn cancel(&self, _batch: &Batch, _reference: Option<&str>) -> Result<(), ChannelError> {
        Ok(())
    }

    /// Finds or creates the outside set `name`, and returns its ID. Safe to repeat.
    async fn prepare_set(&self, name: &str) -> Result<String, ChannelError> {
        Ok(name.to_owned())
    }

    /// Adds and removes members of the set with the ID `set`. Safe to repeat after any error.
    async fn change_set(
        &self,
        _set: &str,
        _change: &SetChange,
    ) -> Result<SetChanged, ChannelError> {
        Err(ChannelError::unsupported("syncs"))
    }

    /// Publishes the changes of a run. Call it only after a change. Safe to repeat.
    async fn finish_sync(&self, _set: &str, _summary: &SyncSummary) -> Result<(), ChannelError> {
        Ok(())
    }

    /// Removes the addresses of erased people from the files that the channel has written for a
    /// set. Call it after their removal from the set. Safe to repeat.
    async fn erase_files(
        &self,
        _set: &str,
        _is_erased: &ErasureFilter<'_>,
    ) -> Result<(), ChannelError> {
        Ok(())
    }

    /// Verifies and decodes a request from the service. A bad signature is `Invalid`.
    fn callback(&self, _request: &Callback) -> Result<CallbackReply, ChannelError> {
        Err(ChannelError::unsupported("callbacks"))
    }

    /// Checks a signature whose key must be fetched, and confirms the subscription that a callback
    /// announces, if any. Call it after [`Self::callback`], and before using that result.
    async fn confirm_subscription(&self, _request: &Callback) -> Result<(), ChannelError> {
        Ok(())
    }

    /// Whether [`Self::confirm_subscription`] may call the service for this request.
    fn calls_to_confirm(&self, _request: &Callback) -> bool {
        false
    }

    /// Keeps the code that allows one welcome message to `address`, if the channel sends those.
    /// `now_us` is on the clock of [`Batch::time_us`].
    fn keep_welcome_code(&self, _address: &str, _code: &str, _now_us: i64) {}

    /// The WeCom app that can show the chat sidebar, if this channel has one.
    fn wecom_app(&self) -> Option<&crate::WecomApp> {
        None
    }
}

/// The canonical form of an address for a service that accepts any text.
pub(crate) fn any_address(address: &str) -> Option<String> {
    let address = address.trim();
    let usable = !address.is_empty() && !address.contains(char::is_control);
    usable.then(|| address.to_owned())
}

/// Whether a member, given by OneID and address, is an erased person.
pub type ErasureFilter<'a> = dyn Fn(OneId, &str) -> bool + Send + Sync + 'a;

/// What a service allows.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Limits {
    /// Maximum messages in a batch, or additions plus removals in a change.
    pub people_per_call: usize,
    /// Maximum concurrent calls.
    pub concurrent_calls: usize,
    /// Rate limits, all of which apply.
    pub rates: Vec<Rate>,
    /// A limit that depends on the sender or the plan. It is not enforced: a launch check warns
    /// if a send exceeds it on a channel without a `rate`.
    pub likely_rate: Option<Rate>,
    /// The limit on the variables of an approved template.
    pub variables: Option<VariableLimit>,
    /// Whether all messages of a batch must have equal content and the same staff member.
    pub same_content: bool,
    /// How long after the first attempt an identical batch is not delivered twice.
    /// `None`: never repeat a send whose outcome is unknown.
    pub repeat_window: Option<Duration>,
    /// Whether [`Channel::look_up`] can return anything.
    pub can_look_up: bool,
}

impl Default for Limits {
    fn default() -> Self {
        Self {
            people_per_call: 1_000,
            concurrent_calls: 4,
            rates: Vec::new(),
            likely_rate: None,
            variables: None,
            same_content: false,
            repeat_window: None,
            can_look_up: false,
        }
    }
}

/// A maximum number of calls in a period.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Rate {
    /// Calls of `send` or `change_set`.
    pub calls: u64,
    /// The period.
    pub per: Duration,
}

/// The messages of one call.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Batch {
    /// Unique, and the same when the batch is repeated: at most 32 of `A-Z a-z 0-9 _ -`.
    pub key: String,
    /// Time of the first attempt, in microseconds since 1970.
    pub time_us: i64,
    /// At most [`Limits::people_per_call`] messages, with distinct addresses.
    pub messages: Vec<Message>,
}

/// What only the caller knows about a send.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct SendOptions {
    /// How long a message may wait in the service's queue. `None`: the service decides.
    pub valid_for: Option<Duration>,
    /// The channel's callback URL, without a query. `None`: the server has no public URL.
    pub callback_url: Option<String>,
}

/// One message to one person.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Message {
    /// Unique across deliveries. Receipts name it.
    pub id: String,
    /// The person.
    pub oneid: OneId,
    /// The normalized address; the OneID in decimal if the channel has no address.
    pub address: String,
    /// The WeCom staff member who sends the message.
    pub staff: Option<String>,
    /// The rendered content.
    pub content: Content,
    /// The person's unsubscribe link. See [`crate::KindInfo::needs_unsubscribe_url`].
    pub unsubscribe_url: Option<String>,
}

/// The state of one message.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Status {
    /// The service accepted the message.
    Accepted,
    /// The message reached the person.
    Delivered,
    /// A staff member must confirm the message.
    AwaitingStaff,
    /// The message did not reach the person. Holds a short reason code, such as `bad_address`.
    Failed(String),
    /// The address does not exist, and should be suppressed. The reason code is `bad_address`.
    HardBounce,
    /// The message may have been sent.
    Unknown,
}

/// The result of a send.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Sent {
    /// One status for each message, in order.
    pub statuses: Vec<Status>,
    /// The service's ID of the call, for look-ups and receipts. Holds no address.
    pub reference: Option<String>,
}

impl Sent {
    /// The same status for every message of `batch`.
    pub fn all(batch: &Batch, status: Status, reference: Option<String>) -> Self {
        Self {
            statuses: vec![status; batch.messages.len()],
            reference,
        }
    }
}

/// A member of an outside set.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Member {
    /// The person.
    pub oneid: OneId,
    /// The normalized address; the OneID in decimal if the channel has no address.
    pub address: String,
    /// The WeCom staff member whose contact the person is.
    pub staff: Option<String>,
    /// The synced tags as a JSON object. Adding a member again replaces them.
    pub tags: Option<Box<str>>,
}

impl Member {
    /// A JSON object with the member's `tags` added, if it has any.
    pub(crate) fn with_tags(&self, mut object: serde_json::Value) -> serde_json::Value {
        if let Some(tags) = &self.tags {
            object["tags"] = serde_json::from_str(tags).unwrap_or_default();
        }
        object
    }
}

/// One change of an outside set. No address and staff pair is both added and removed.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct SetChange {
    /// As [`Batch::key`]. A different change needs a different key.
    pub key: String,
    /// Time of the change, in microseconds since 1970.
    pub time_us: i64,
    /// Members to add.
    pub add: Vec<Member>,
    /// Members to remove.
    pub remove: Vec<Member>,
}

/// The result of a change. All members that it does not list were changed.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct SetChanged {
    /// Rejected additions: an index into [`SetChange::add`], and a reason code.
    pub failed_adds: Vec<(usize, String)>,
    /// Rejected removals: an index into [`SetChange::remove`], and a reason code.
    pub failed_removes: Vec<(usize, String)>,
}

/// The state of a set at the end of a sync run.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct SyncSummary {
    /// End of the run, in microseconds since 1970.
    pub time_us: i64,
    /// Number of members.
    pub members: u64,
}
