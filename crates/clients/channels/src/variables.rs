//! The limits that services put on the variables of their approved templates.

use crate::{Content, FieldInfo, FieldType, settings::Settings};

/// The setting that replaces a service's usual limit.
pub(crate) const VARIABLE_CHARS: FieldInfo = FieldInfo::new(
    "variable_chars",
    "Maximum characters of a variable in your account",
)
.of_type(FieldType::Integer);

/// A service's limit on each variable in the content field `params`. None may be a URL.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct VariableLimit {
    /// The maximum number of characters.
    pub chars_max: usize,
    /// Whether `chars_max` is known to apply to this account. Otherwise longer values are sent.
    pub is_certain: bool,
    /// A lower maximum that may apply to a variable at the end of a link.
    pub link_chars_max: Option<usize>,
}

impl VariableLimit {
    /// This limit, or the one that the channel's settings state.
    pub(crate) fn unless_set(self, settings: &Settings<'_>) -> Self {
        let stated = settings
            .integer(VARIABLE_CHARS.name)
            .filter(|&chars| chars > 0);
        stated.map_or(self, |chars| Self {
            chars_max: chars as usize,
            is_certain: true,
            link_chars_max: None,
        })
    }

    fn is_exceeded_by(self, value: &str) -> bool {
        value.chars().count() > self.chars_max
    }

    /// Whether the service is certain to reject a value.
    pub fn rejects(self, value: &str) -> bool {
        value.contains("://") || (self.is_certain && self.is_exceeded_by(value))
    }

    /// Whether a value is sent although it is too long, because the limit may not apply.
    pub fn may_reject(self, value: &str) -> bool {
        self.is_exceeded_by(value) && !self.rejects(value)
    }

    /// Whether the service is certain to reject a variable of a message.
    pub fn rejects_any(self, content: &Content) -> bool {
        content
            .entries("params")
            .any(|(_, value)| self.rejects(value))
    }
}
