//! Errors and warnings in a form that a client can translate: a stable ID with named arguments.
//!
//! IDs and argument names are public. `docs/api.md` lists them, and the console's
//! `src/i18n/diagnostics.ts` has a Chinese text for each.

use std::{collections::BTreeMap, fmt::Display};

/// What an English message says, without its wording.
///
/// ```
/// use tagma_core::Diagnostic;
///
/// let diagnostic = Diagnostic::unknown("tag", "gendr", Some("gender"));
/// assert_eq!(diagnostic.id, "unknown_name");
/// assert_eq!(diagnostic.arguments["nearest"], "gender");
/// ```
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Diagnostic {
    /// The stable ID; empty for a message that has none.
    pub id: &'static str,
    /// The values that the message mentions. They must not reveal more than the message does.
    pub arguments: BTreeMap<&'static str, String>,
    /// Offset of the problem in an expression's text.
    pub offset_bytes: Option<usize>,
}

impl Diagnostic {
    /// A diagnostic without arguments.
    pub fn new(id: &'static str) -> Self {
        Self {
            id,
            ..Self::default()
        }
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
        self.arguments.insert(name, value.to_string());
        self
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
