//! Errors, classified by what the caller should do.

use std::{fmt::Display, time::Duration};

use kafka_protocol::ResponseError;

pub(crate) type Result<T, E = Error> = std::result::Result<T, E>;

/// Why a call failed.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum Error {
    /// A retry can succeed.
    #[error("{0}")]
    Transient(String),
    /// The settings, the permissions or the data must change first.
    #[error("{0}")]
    Permanent(String),
    /// The broker does not offer a request to this client.
    #[error("{0}")]
    Unsupported(String),
    /// The broker does not know the topic. A broker that is starting can report this too.
    #[error("the topic `{0}` does not exist: create it, or correct the topic setting")]
    UnknownTopic(String),
    /// The offset has been deleted, or is beyond the end of the partition.
    #[error("the offset is out of range")]
    OffsetOutOfRange,
}

impl Error {
    /// Prefixes the message with the broker's address.
    pub(crate) fn at(self, broker: &dyn Display) -> Self {
        match self {
            Self::Transient(why) => Self::Transient(format!("broker {broker}: {why}")),
            Self::Permanent(why) => Self::Permanent(format!("broker {broker}: {why}")),
            Self::Unsupported(why) => Self::Unsupported(format!("broker {broker}: {why}")),
            other => other,
        }
    }

    pub(crate) fn malformed(cause: impl Display) -> Self {
        Self::Permanent(format!("malformed Kafka protocol message: {cause:#}"))
    }
}

/// Converts the error code of a response.
pub(crate) fn check(code: i16) -> Result<()> {
    use ResponseError as E;
    let Some(error) = E::try_from_code(code) else {
        return Ok(());
    };
    let message = format!("Kafka responded with {error}");
    let permanent = |advice: &str| Error::Permanent(format!("{message}: {advice}"));
    Err(match error {
        E::OffsetOutOfRange => Error::OffsetOutOfRange,
        E::TopicAuthorizationFailed | E::ClusterAuthorizationFailed => {
            permanent("give the user access to the topic")
        }
        E::InvalidTopicException => permanent("correct the topic setting"),
        E::MessageTooLarge | E::RecordListTooLarge => {
            permanent("raise the topic's max.message.bytes")
        }
        E::CorruptMessage => permanent("see the broker's log"),
        E::UnknownServerError | E::BrokerNotAvailable => Error::Transient(message),
        _ if error.is_retriable() => Error::Transient(message),
        _ => Error::Permanent(message),
    })
}

/// Runs `call` with a timeout.
pub(crate) async fn within<T>(limit: Duration, call: impl Future<Output = Result<T>>) -> Result<T> {
    let timed_out = |_| Error::Transient(format!("no response within {} s", limit.as_secs()));
    tokio::time::timeout(limit, call).await.map_err(timed_out)?
}
