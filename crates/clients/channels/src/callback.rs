//! Requests that a service sends to Tagma, and the receipts, replies and opt-outs in them.

use tagma_core::catalog::SAFE_DEFAULTS_LEVEL;

use crate::{
    ChannelError, FieldInfo, FieldType, Secret, Status, TextReply, signature::constant_time_eq,
};

/// The setting that [`Callback::check_token`] compares.
pub(crate) const URL_TOKEN: FieldInfo = FieldInfo::new(
    "callback_token",
    "The `token` parameter of the callback URL",
)
.secret();

/// The setting that allows marketing SMS on a channel without callbacks.
pub(crate) const VENDOR_HANDLES_REPLIES: FieldInfo = FieldInfo::new(
    "vendor_handles_replies",
    "The vendor stops messages to those who reply with a refusal, so no callbacks are needed",
)
.of_type(FieldType::Bool)
.since(SAFE_DEFAULTS_LEVEL);

/// An HTTP request to a channel's callback URL. It is not yet verified.
#[derive(Clone, Default, PartialEq, Eq)]
pub struct Callback {
    /// `GET` or `POST`.
    pub method: String,
    /// The query string as received, without the `?`.
    pub query: String,
    /// Header names and values.
    pub headers: Vec<(String, String)>,
    /// The body as received.
    pub body: Vec<u8>,
}

impl Callback {
    /// The decoded value of a query parameter.
    pub fn parameter(&self, name: &str) -> Option<String> {
        form_urlencoded::parse(self.query.as_bytes())
            .find(|(key, _)| key == name)
            .map(|(_, value)| value.into_owned())
    }

    /// The value of a header, whatever the case of its name.
    pub fn header(&self, name: &str) -> Option<&str> {
        let found = self
            .headers
            .iter()
            .find(|(key, _)| key.eq_ignore_ascii_case(name));
        found.map(|(_, value)| value.as_str())
    }

    /// Authenticates a service that does not sign its requests, by a secret in the URL.
    pub(crate) fn check_token(&self, expected: Option<&Secret>) -> Result<(), ChannelError> {
        // Decoding turns the `+` of a Base64 token into a space.
        let given = self.parameter("token").unwrap_or_default();
        let matches = |token: &Secret| {
            [given.replace(' ', "+"), given.clone()]
                .iter()
                .any(|given| constant_time_eq(token.expose().as_bytes(), given.as_bytes()))
        };
        if expected.is_some_and(matches) {
            return Ok(());
        }
        Err(ChannelError::Invalid(
            "the callback's token is not valid".into(),
        ))
    }
}

/// The contents of a verified callback, and the response to it.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct CallbackReply {
    /// The content type of the response.
    pub content_type: &'static str,
    /// The response body. Send it with status 200 after the events are stored.
    pub body: String,
    /// What the service reported. A service may report an event more than once.
    pub events: Vec<CallbackEvent>,
}

/// One report of a service.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum CallbackEvent {
    /// The status of messages changed.
    Receipt {
        /// The message or batch.
        target: ReceiptTarget,
        /// The normalized address of one message of the batch. `None`: all of the target.
        address: Option<String>,
        /// The new status.
        status: Status,
    },
    /// A person opted out.
    OptOut {
        /// The normalized address.
        address: String,
    },
    /// A person has written back.
    Reply(TextReply),
    /// A person has followed or unfollowed an account, or added or removed a staff member.
    Reachability {
        /// The normalized address.
        address: String,
        /// The staff member. `None`: it concerns the account.
        staff: Option<String>,
        /// Whether messages arrive from now on.
        is_reachable: bool,
        /// When it happened, in seconds since the Unix epoch. `None`: the service does not say.
        time_seconds: Option<i64>,
    },
    /// A new customer may be greeted. See [`crate::Channel::keep_welcome_code`].
    Welcome {
        /// The normalized address.
        address: String,
        /// What the service requires with the greeting.
        code: String,
    },
    /// An address does not exist. At least one field is present.
    HardBounce {
        /// The normalized address. `None`: the address to which `message` was sent.
        address: Option<String>,
        /// The [`crate::Message::id`] of the message that bounced, which has then failed.
        message: Option<String>,
    },
    /// A person reported a message as spam. At least one field is present.
    Complaint {
        /// The normalized address. `None`: the address to which `message` was sent.
        address: Option<String>,
        /// The [`crate::Message::id`] of the message.
        message: Option<String>,
    },
}

/// What a receipt refers to.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum ReceiptTarget {
    /// A [`crate::Message::id`].
    Message(String),
    /// A [`crate::Batch::key`].
    Batch(String),
    /// A [`crate::Sent::reference`].
    Reference(String),
}
