//! The tests that a tag's new values must pass before they are published.

use std::fmt;

use serde::{Deserialize, Serialize};

use crate::{number::Decimal, value::Value};

/// A fraction, or a population stability index, in millionths.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(transparent)]
pub struct Millionths(pub u32);

impl Millionths {
    /// The value 1, or 100%.
    pub const ALL: Self = Self(1_000_000);
}

/// One test. Tests look at a whole version, over all shards.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum TagTest {
    /// Every value is within these inclusive bounds.
    Range {
        /// Smallest value allowed.
        min: Option<Value>,
        /// Largest value allowed.
        max: Option<Value>,
    },
    /// The fraction of people who have a value is within these inclusive bounds.
    Coverage {
        /// The minimum fraction.
        min: Millionths,
        /// The maximum fraction.
        max: Millionths,
    },
    /// The number of people who have a value is within these inclusive bounds.
    Rows {
        /// The minimum number.
        min: u32,
        /// The maximum number; `None`: no limit.
        max: Option<u32>,
    },
    /// The population stability index against the current version is within a limit.
    Drift {
        /// The maximum population stability index.
        psi_max: Millionths,
    },
    /// Every value is in this list, which is sorted, without duplicates and not empty.
    Accepted(Vec<Value>),
}

impl fmt::Display for Millionths {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let digits = Decimal::new(i128::from(self.0), 6);
        let digits = digits.map_or_else(|_| String::new(), |digits| digits.to_string());
        let digits = digits.trim_end_matches('0');
        f.write_str(digits.trim_end_matches('.'))
    }
}

/// Prints the test as it is written in a document.
impl fmt::Display for TagTest {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let text = |value: &Option<Value>| value.as_ref().map(Value::to_text);
        match self {
            Self::Range { min, max } => write!(f, "range: {}", ends(text(min), text(max))),
            Self::Coverage { min, max } => {
                let max = (*max < Millionths::ALL).then(|| max.to_string());
                write!(f, "coverage: {}", ends(Some(min.to_string()), max))
            }
            Self::Rows { min, max } => {
                let max = max.map(|max| max.to_string());
                write!(f, "rows: {}", ends(Some(min.to_string()), max))
            }
            Self::Drift { psi_max } => write!(f, "drift: {{psi_max: {psi_max}}}"),
            Self::Accepted(values) => {
                let values: Vec<String> = values.iter().map(Value::to_text).collect();
                write!(f, "accepted: [{}]", values.join(", "))
            }
        }
    }
}

fn ends(min: Option<String>, max: Option<String>) -> String {
    let min = min.map(|min| format!("min: {min}"));
    let max = max.map(|max| format!("max: {max}"));
    let ends: Vec<String> = min.into_iter().chain(max).collect();
    format!("{{{}}}", ends.join(", "))
}
