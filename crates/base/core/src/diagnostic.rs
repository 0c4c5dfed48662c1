//! Errors and warnings in a form that a client can translate: a stable ID with named arguments.
//!
//! IDs and argument names are public. `docs/reference/message-ids.md` lists them, and the console's
//! `src/i18n/messages` has a Chinese text for each.

use std::{collections::BTreeMap, fmt::Display};

use serde::{Deserialize, Serialize};

use crate::message::{Message, ToMessage};

/// The content of a message in a form that is independent of language: an ID and arguments.
///
/// ```
/// use tagma_core::Diagnostic;
///
/// let diagnostic = Diagnostic::unknown("tag", "gendr", Some("gender"));
/// assert_eq!(diagnostic.id, "unknown_name");
/// assert_eq!(diagnostic.arguments["nearest"], "gender");
/// ```
#[derive(Debug, Clone, Default, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct Diagnostic {
    /// The stable ID; empty for a message that has none.
    pub id: String,
    /// The values that the message mentions. They must not reveal more than the message does.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub arguments: BTreeMap<String, String>,
    /// The diagnostics of the arguments that are messages themselves.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub nested: BTreeMap<String, Diagnostic>,
    /// Offset of the problem in an expression's text.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub offset_bytes: Option<usize>,
}

impl Diagnostic {
    /// A diagnostic without arguments.
    pub fn new(id: &'static str) -> Self {
        Self {
            id: id.to_owned(),
            ..Self::default()
        }
    }

    /// Whether the message has no ID.
    pub fn is_empty(&self) -> bool {
        self.id.is_empty()
    }

    /// A diagnostic about one definition; `kind` is `tag`, `segment`, `list` and so on.
    pub fn about(id: &'static str, kind: &str, name: impl Display) -> Self {
        Self::new(id).with("kind", kind).with("name", name)
    }

    /// A name that does not exist, with the most similar one that does.
    pub fn unknown(kind: &str, name: impl Display, nearest: Option<impl Display>) -> Self {
        Self::about("unknown_name", kind, name).with_optional("nearest", nearest)
    }

    /// A definition that cannot be deleted because `readers`, such as `tag age`, read it.
    pub fn in_use(kind: &str, name: impl Display, readers: &[String]) -> Self {
        Self::about("in_use", kind, name).with("readers", readers.join(", "))
    }

    /// A value that the key of a document does not accept.
    pub fn invalid_value(key: impl Display, value: impl Display) -> Self {
        Self::new("invalid_value")
            .with("key", key)
            .with("value", value)
    }

    /// Adds an argument.
    #[must_use]
    pub fn with(mut self, name: &'static str, value: impl Display) -> Self {
        self.arguments.insert(name.to_owned(), value.to_string());
        self
    }

    /// Adds an argument that is a message itself.
    #[must_use]
    pub fn with_message(mut self, name: &'static str, value: &dyn ToMessage) -> Self {
        self.nest(name, value.to_message());
        self
    }

    pub(crate) fn nest(&mut self, name: &str, value: Message) {
        self.arguments.insert(name.to_owned(), value.text);
        if !value.diagnostic.is_empty() {
            self.nested.insert(name.to_owned(), *value.diagnostic);
        }
    }

    /// Adds an argument if it has a value.
    #[must_use]
    pub fn with_optional(self, name: &'static str, value: Option<impl Display>) -> Self {
        match value {
            Some(value) => self.with(name, value),
            None => self,
        }
    }
}
