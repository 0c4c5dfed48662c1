//! The error of every operation in this crate, and of the host.

use tagma_channels::ChannelError;
use tagma_core::error::ServiceError;
use tagma_core::{ErrorKind, Message, ToMessage};

/// The argument of a channel's error that holds its location.
const LOCATION: &str = "location";

/// The result of an operation on deliveries.
pub type Result<T, E = Error> = std::result::Result<T, E>;

/// Why an operation failed. The message never contains an address or a secret.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("{message}")]
pub struct Error {
    kind: ErrorKind,
    message: Message,
    /// A channel's rejected location. It is a setting, which only managers of channels may see.
    location: Option<String>,
}

impl Error {
    /// Fails if a cluster at `level` cannot store `field`.
    pub(crate) fn require_level(field: &str, needed: u32, level: u32) -> Result<()> {
        if level >= needed {
            return Ok(());
        }
        let message = tagma_core::message!(
            "upgrade_required",
            "`{field}` needs feature level {needed}, and the cluster is at level {level}: \
             finalize the upgrade, or remove the field",
            field,
            needed,
            level
        );
        Err(Self::new(ErrorKind::Incompatible, message))
    }

    /// An error of any kind.
    pub fn new(kind: ErrorKind, message: impl Into<Message>) -> Self {
        Self {
            kind,
            message: message.into(),
            location: None,
        }
    }

    /// The message for a caller who may see the settings of channels.
    pub(crate) fn with_settings(self) -> Message {
        self.message.with_optional(LOCATION, self.location)
    }

    /// The request or document is wrong.
    pub fn invalid(message: impl Into<Message>) -> Self {
        Self::new(ErrorKind::Invalid, message)
    }

    /// A document cannot be parsed. Names the key instead of the position, because users write
    /// YAML and never see `json`.
    pub fn invalid_document(kind: &str, json: &str, error: &serde_json::Error) -> Self {
        let text = error.to_string();
        let problem = text
            .rsplit_once(" at line ")
            .map_or(text.as_str(), |(problem, _)| problem);
        let problem = problem.replace("expected f64", "expected a number");
        let line = json.lines().nth(error.line().saturating_sub(1));
        let parsed = line.and_then(|line| line.get(..error.column()));
        let key = parsed
            .and_then(|parsed| parsed.rsplit_once("\":"))
            .and_then(|(before, _)| before.rsplit('"').next());
        Self::invalid(match key.filter(|_| !problem.contains(" field `")) {
            Some("start") => {
                "invalid `start`: write a map with one of `once`, `at`, `schedule`, `enters` and \
                 `event`, such as {once: true}"
                    .to_owned()
            }
            Some(key) => format!("invalid {kind}: `{key}`: {problem}"),
            None => format!("invalid {kind}: {problem}"),
        })
    }

    /// The named thing does not exist.
    pub fn not_found(message: impl Into<Message>) -> Self {
        Self::new(ErrorKind::NotFound, message)
    }

    /// The state has changed since it was read, or does not allow the operation.
    pub fn conflict(message: impl Into<Message>) -> Self {
        Self::new(ErrorKind::Conflict, message)
    }

    /// A stored record or object cannot be decoded.
    pub fn corrupt(message: impl Into<Message>) -> Self {
        Self::new(ErrorKind::Corrupt, message)
    }

    /// What the caller should do.
    pub fn kind(&self) -> ErrorKind {
        self.kind
    }

    /// Whether the error persists until a user acts, so that retrying is pointless.
    pub fn is_permanent(&self) -> bool {
        use ErrorKind::{
            Corrupt, Incompatible, Invalid, NotFound, PermissionDenied, Unauthenticated,
        };
        matches!(
            self.kind,
            Invalid | NotFound | PermissionDenied | Unauthenticated | Corrupt | Incompatible
        )
    }
}

impl ToMessage for Error {
    fn to_message(&self) -> Message {
        self.message.clone()
    }
}

impl From<ChannelError> for Error {
    fn from(error: ChannelError) -> Self {
        let mut message = error.to_message();
        let location = message.diagnostic.arguments.remove(LOCATION);
        Self {
            kind: error.kind(),
            message,
            location,
        }
    }
}

impl From<Error> for ServiceError {
    fn from(error: Error) -> Self {
        Self::new(error.kind, error.message)
    }
}

impl From<ServiceError> for Error {
    fn from(error: ServiceError) -> Self {
        Self::new(error.kind(), error.to_message())
    }
}

#[cfg(test)]
mod tests {
    use tagma_core::Diagnostic;

    use super::*;

    #[test]
    fn a_location_is_shown_only_with_the_settings() {
        let public = Message::new("not allowed", Diagnostic::new("location_not_allowed"));
        let full = public.clone().with_optional(LOCATION, Some("/srv/exports"));
        let error = Error::from(ChannelError::NotAllowed(full.clone()));
        assert_eq!(error.to_message(), public);
        assert_eq!(error.with_settings(), full);
    }
}
