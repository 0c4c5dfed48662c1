//! The limits that services put on the variables of their approved templates.

use crate::{Content, KindInfo};

/// A service's limit on each variable in the content field `params`. None may be a URL.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct VariableLimit {
    /// The maximum number of characters.
    pub chars_max: usize,
}

impl VariableLimit {
    /// The limit of a kind of channel, if one is known.
    pub fn of(kind: &KindInfo) -> Option<Self> {
        (kind.name == "aliyun_sms").then_some(Self { chars_max: 35 })
    }

    /// The names of the variables that the service would reject.
    pub fn exceeded_by(self, content: &Content) -> Vec<String> {
        let unfit = content.object("params").into_iter().filter(|(_, value)| {
            let text = value.as_str().unwrap_or_default();
            text.chars().count() > self.chars_max || text.contains("://")
        });
        unfit.map(|(name, _)| name).collect()
    }
}
