//! The error of a channel call, classified by whether the service may have acted.

use std::time::Duration;

use tagma_core::{Message, ToMessage, error::ErrorKind, message};

/// Why a call failed. The text never contains a secret, a URL or a person's address.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum ChannelError {
    /// Nothing was sent, and the same call may succeed later.
    #[error("{reason}")]
    Retry {
        /// The delay that the service requested. `None`: back off.
        after: Option<Duration>,
        /// What happened.
        reason: Message,
    },
    /// The call may have taken effect. A later error of a repeated call does not change that.
    #[error("{0}")]
    Unknown(Message),
    /// Nothing was sent. The cause may be one person's data or the account, so the caller finds
    /// out by splitting the batch. Equal causes have equal texts.
    #[error("{0}")]
    Rejected(String),
    /// Nothing was sent, and no call will succeed until the stated problem is fixed.
    #[error("{0}")]
    Fatal(Message),
    /// The settings, content or callback are wrong. Nothing was sent.
    #[error("{0}")]
    Invalid(Message),
    /// A setting is outside the operator's allow-lists. The message names the flag to change.
    #[error("{0}")]
    NotAllowed(Message),
}

impl ToMessage for ChannelError {
    fn to_message(&self) -> Message {
        match self {
            Self::Retry {
                reason: message, ..
            }
            | Self::Unknown(message)
            | Self::Fatal(message)
            | Self::Invalid(message)
            | Self::NotAllowed(message)
                if !message.diagnostic.is_empty() =>
            {
                message.clone()
            }
            // What a service says exists only in its own words, so only the kind is translated.
            Self::Retry { reason, .. } => message!("channel_unavailable", "{reason}", reason),
            Self::Unknown(reason) => message!("channel_no_result", "{reason}", reason),
            Self::Rejected(reason) => message!("channel_rejected", "{reason}", reason),
            Self::Fatal(reason) => message!("channel_refused", "{reason}", reason),
            Self::Invalid(reason) | Self::NotAllowed(reason) => {
                message!("channel_invalid", "{reason}", reason)
            }
        }
    }
}

impl ChannelError {
    /// A [`Self::Retry`] without a requested delay.
    pub fn retry(reason: impl Into<Message>) -> Self {
        Self::Retry {
            after: None,
            reason: reason.into(),
        }
    }

    /// A [`Self::Retry`] with a delay.
    pub fn retry_after(after: Duration, reason: impl Into<Message>) -> Self {
        Self::Retry {
            after: Some(after),
            reason: reason.into(),
        }
    }

    /// A [`Self::Rejected`] with the reason code of a person who turns out to be its cause.
    pub(crate) fn rejected(code: &str, problem: &str) -> Self {
        Self::Rejected(format!("{problem} [{code}]"))
    }

    /// The reason code in the text of a [`Self::Rejected`]. The default is `rejected`.
    pub fn rejection_code(text: &str) -> &str {
        let tail = text
            .strip_suffix(']')
            .and_then(|text| text.rsplit_once('['));
        tail.map_or("rejected", |(_, code)| code)
    }

    /// Turns `Unknown` into `Retry`, for a call that is safe to repeat, such as a token request.
    #[must_use]
    pub fn repeatable(self) -> Self {
        match self {
            Self::Unknown(reason) => Self::retry(reason),
            other => other,
        }
    }

    /// What the caller should do.
    pub fn kind(&self) -> ErrorKind {
        match self {
            Self::Retry { .. } => ErrorKind::Unavailable,
            Self::Unknown(_) => ErrorKind::Timeout,
            Self::Rejected(_) | Self::Fatal(_) | Self::Invalid(_) | Self::NotAllowed(_) => {
                ErrorKind::Invalid
            }
        }
    }

    pub(crate) fn unsupported(operation: &str) -> Self {
        Self::Invalid(message!(
            "channel_unsupported",
            "this kind of channel does not support {operation}",
            operation
        ))
    }
}
