//! The fixed set of reasons for rejecting a row. Unlike the messages of dead letters, these never
//! quote values.

use serde::{Deserialize, Serialize};

/// Why a row was rejected.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(from = "String", into = "String")]
#[derive(strum::IntoStaticStr, strum::Display, strum::VariantArray)]
#[strum(serialize_all = "snake_case")]
pub enum Reason {
    /// Its fields do not match the file's header row, or it has keys that are not columns.
    Fields,
    /// A value is invalid for its column's type.
    Value,
    /// It is not valid text in the file's encoding.
    Encoding,
    /// It is longer than a row may be.
    TooLong,
    /// It opens a quote that is never closed.
    OpenQuote,
    /// It is not a JSON object.
    NotAnObject,
    /// Every identifier column is empty.
    NoIdentifier,
    /// Identifiers are given, and each is blocked or has no normal form.
    UnusableIdentifier,
    /// Every identifier is in quarantine.
    Quarantined,
    /// A column of the table's key is empty.
    NoKey,
    /// Any other reason, including one that only a newer version knows.
    Other,
}

impl Reason {
    /// Every reason.
    pub const ALL: &[Self] = strum::VariantArray::VARIANTS;

    /// The stable name, which is stored, sent and shown.
    pub fn name(self) -> &'static str {
        self.into()
    }

    /// The reason with this name; [`Reason::Other`] if it is unknown.
    pub fn named(text: &str) -> Self {
        let mut all = Self::ALL.iter().copied();
        all.find(|reason| reason.name() == text)
            .unwrap_or(Self::Other)
    }
}

impl From<String> for Reason {
    fn from(text: String) -> Self {
        Self::named(&text)
    }
}

impl From<Reason> for String {
    fn from(reason: Reason) -> Self {
        reason.name().to_owned()
    }
}
