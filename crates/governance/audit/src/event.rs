//! What a caller of this crate records.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

/// Maximum length of each string in an event. Longer ones are truncated.
const TEXT_BYTES_MAX: usize = 2048;

/// The kind of an event.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, strum::IntoStaticStr)]
#[serde(rename_all = "snake_case")]
#[strum(serialize_all = "snake_case")]
pub enum Category {
    /// Data, definitions, accounts or the cluster were changed.
    Change,
    /// Data was read.
    View,
    /// Raw identifiers were read.
    Reveal,
    /// Data was read in bulk.
    Export,
    /// A login, successful or not.
    Login,
    /// A request was rejected for its credentials or permissions.
    Denied,
}

impl Category {
    /// All categories, in declaration order.
    pub const ALL: [Self; 6] = [
        Self::Change,
        Self::View,
        Self::Reveal,
        Self::Export,
        Self::Login,
        Self::Denied,
    ];

    /// The stable name in records and in the API.
    pub fn name(self) -> &'static str {
        self.into()
    }

    /// The category with this name.
    pub fn from_name(name: &str) -> Option<Self> {
        Self::ALL.into_iter().find(|known| known.name() == name)
    }
}

/// One action of one caller. It must not contain secrets or identifier values.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct AuditEvent {
    /// The caller's name.
    pub actor: String,
    /// The ID of the caller's token.
    pub token_id: Option<String>,
    /// The client's IP address.
    pub address: Option<String>,
    /// The ID that the records of one request share.
    pub request_id: String,
    /// The call, such as `CatalogService/Apply`.
    pub action: String,
    /// The kind of the event.
    pub category: Category,
    /// `started`, `ok`, or the kind of the error.
    pub outcome: String,
    /// What the call concerned.
    pub details: BTreeMap<String, String>,
}

impl AuditEvent {
    /// Truncates the strings that a client can influence, which bounds the buffer's memory.
    pub(crate) fn truncated(mut self) -> Self {
        let fields = [&mut self.actor, &mut self.request_id, &mut self.action];
        for text in fields.into_iter().chain(self.details.values_mut()) {
            if text.len() > TEXT_BYTES_MAX {
                *text = format!("{}…", &text[..text.floor_char_boundary(TEXT_BYTES_MAX)]);
            }
        }
        self
    }
}
