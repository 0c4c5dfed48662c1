//! Errors of parsing dates, timestamps and zone names, and of calendar arithmetic.

use crate::{Diagnostic, Message, ToMessage, error::ErrorKind};

/// Errors of dates, timestamps and zones.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum TimeError {
    /// Outside years 1 to 9999.
    #[error("the date or timestamp is outside years 1 to 9999")]
    OutOfRange,
    /// Not a date.
    #[error("`{text}` is not a date: expected YYYY-MM-DD")]
    Date {
        /// The input, truncated to 64 characters.
        text: String,
    },
    /// Not a timestamp.
    #[error(
        "`{text}` is not a timestamp: expected YYYY-MM-DD HH:MM[:SS[.ffffff]], with an optional \
         offset such as +08:00 or Z"
    )]
    Timestamp {
        /// The input, truncated to 64 characters.
        text: String,
    },
    /// No such zone.
    #[error("`{name}` is not an IANA time zone name{}", hint(nearest.as_deref()))]
    Zone {
        /// The input, truncated to 64 characters.
        name: String,
        /// The nearest known name.
        nearest: Option<String>,
    },
}

impl TimeError {
    /// Always `Invalid`: the input is at fault.
    pub fn kind(&self) -> ErrorKind {
        ErrorKind::Invalid
    }
}

impl ToMessage for TimeError {
    fn to_message(&self) -> Message {
        let diagnostic = match self {
            Self::OutOfRange => Diagnostic::new("time_out_of_range"),
            Self::Date { text } | Self::Timestamp { text } => {
                Diagnostic::new("invalid_time").with("fragment", text)
            }
            Self::Zone { name, nearest } => Diagnostic::unknown("timezone", name, nearest.as_ref()),
        };
        Message::new(self, diagnostic)
    }
}

fn hint(nearest: Option<&str>) -> String {
    nearest.map_or(String::new(), |name| format!("; did you mean `{name}`?"))
}
