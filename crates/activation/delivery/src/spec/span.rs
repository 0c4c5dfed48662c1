//! Lengths of time as documents write them: `30s`, `15m`, `2h`, `7d`.

use std::{fmt, str::FromStr};

use serde::{Deserialize, Serialize};
use tagma_core::{
    message,
    time::{MICROS_PER_SECOND, parse_duration, print_duration, whole_seconds},
};

use crate::Error;

/// A positive whole number of seconds. A day is 24 hours.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(try_from = "String", into = "String")]
pub struct Span(u32);

impl Span {
    /// A span of this many seconds, at least one.
    pub const fn seconds(seconds: u32) -> Self {
        Self(if seconds == 0 { 1 } else { seconds })
    }

    /// The length in microseconds.
    pub fn micros(self) -> i64 {
        i64::from(self.0) * MICROS_PER_SECOND
    }
}

impl FromStr for Span {
    type Err = Error;

    fn from_str(text: &str) -> Result<Self, Error> {
        let seconds = parse_duration(text).and_then(whole_seconds).ok();
        let seconds = seconds.and_then(|seconds| u32::try_from(seconds).ok());
        let positive = seconds.filter(|&seconds| seconds > 0);
        positive.map(Self).ok_or_else(|| {
            Error::invalid(message!(
                "invalid_duration",
                "`{text}` is not a duration in whole seconds: write a positive number and a unit, \
                 such as 30s, 15m, 2h or 7d",
                text
            ))
        })
    }
}

impl fmt::Display for Span {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&print_duration(self.0.into()))
    }
}

impl TryFrom<String> for Span {
    type Error = Error;

    fn try_from(text: String) -> Result<Self, Error> {
        text.parse()
    }
}

impl From<Span> for String {
    fn from(span: Span) -> Self {
        span.to_string()
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn a_span_is_stored_in_units_that_every_release_reads() {
        for (text, stored) in [("2w", "14d"), ("3000ms", "3s"), ("+90m", "90m")] {
            let span: Span = serde_json::from_value(json!(text)).unwrap();
            assert_eq!(json!(span), json!(stored));
        }
        for text in ["0", "0s", "1500ms", "4294967297s"] {
            assert!(text.parse::<Span>().is_err(), "{text}");
        }
    }
}
