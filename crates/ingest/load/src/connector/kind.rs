//! The table of the kinds of connectors. Documents, their JSON Schema and the console's form derive
//! from it.

use std::sync::Arc;

use serde::de::DeserializeOwned;
use serde_json::Value as Json;
use tagma_client::Failure;

use super::{environment::invalid_setting, source::Source};

/// Every kind, in the order in which the console offers them.
pub static KINDS: &[&ConnectorKind] = &[
    &super::database::KIND,
    &super::kafka::KIND,
    &super::bucket::KIND,
    &super::webhook::KIND,
    &super::contacts::WECOM,
    &super::contacts::OFFICIAL_ACCOUNT,
];

/// A kind of source.
#[derive(Debug)]
pub struct ConnectorKind {
    /// The key of its settings in a document.
    pub name: &'static str,
    /// When it gets rows.
    pub trigger: Trigger,
    /// The table that it creates unless the user names another. `None`: the user declares one.
    pub created_table: Option<&'static str>,
    /// Its settings, in the order of the form.
    pub settings: &'static [SettingInfo],
    pub(super) parse: SourceParser,
}

/// Reads the settings of a kind, without validating their values.
pub(super) type SourceParser = fn(&'static ConnectorKind, Json) -> Result<Arc<dyn Source>, Failure>;

/// When a connector gets rows.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Trigger {
    /// At the times of its `schedule`, for which this is the suggestion.
    Schedule(&'static str),
    /// Continuously.
    Stream,
    /// Whenever its source sends an HTTP request.
    Requests,
}

impl ConnectorKind {
    /// The kind with this key.
    pub fn named(name: &str) -> Option<&'static Self> {
        KINDS.iter().copied().find(|kind| kind.name == name)
    }

    /// The names of the settings that are secrets.
    pub fn secret_settings(&self) -> Vec<&'static str> {
        let settings = self.settings.iter();
        let secrets = settings.filter(|one| one.value == SettingType::Secret);
        secrets.map(|one| one.name).collect()
    }
}

/// One setting of a kind.
#[derive(Debug, Clone, Copy)]
pub struct SettingInfo {
    /// Its key.
    pub name: &'static str,
    /// What it holds.
    pub value: SettingType,
    /// Whether a document must have it.
    pub is_required: bool,
    /// Whether a form hides it at first.
    pub is_advanced: bool,
    /// A typical value, or empty.
    pub example: &'static str,
}

/// What a setting holds.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum SettingType {
    /// One line of text.
    Text,
    /// Several lines of text.
    Lines,
    /// The reference to a secret.
    Secret,
    /// `true` or `false`.
    Flag,
    /// A list of strings.
    List,
    /// A map of strings.
    Map,
    /// One of these words.
    Choice(&'static [&'static str]),
}

impl SettingInfo {
    pub(super) const fn new(name: &'static str, value: SettingType) -> Self {
        Self {
            name,
            value,
            is_required: false,
            is_advanced: false,
            example: "",
        }
    }

    pub(super) const fn required(mut self) -> Self {
        self.is_required = true;
        self
    }

    pub(super) const fn advanced(mut self) -> Self {
        self.is_advanced = true;
        self
    }

    pub(super) const fn example(mut self, example: &'static str) -> Self {
        self.example = example;
        self
    }
}

/// The [`SourceParser`] of a source that consists of its settings.
pub(super) fn deserialize<T: Source + DeserializeOwned + 'static>(
    kind: &'static ConnectorKind,
    settings: Json,
) -> Result<Arc<dyn Source>, Failure> {
    let source = serde_json::from_value::<T>(settings);
    let source = source.map_err(|error| invalid_setting(kind.name, error))?;
    Ok(Arc::new(source))
}

/// The error for an unknown key, in the words of serde, from which the JSON Schema is generated.
pub(super) fn unknown_key(key: &str, known: &[&str]) -> String {
    let known = known.join("`, `");
    format!("unknown field `{key}`, expected one of `{known}`")
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use serde_json::json;

    use super::*;
    use crate::connector::ConnectorDocument;

    #[test]
    fn each_kind_lists_exactly_the_settings_that_it_reads() {
        for kind in KINDS {
            let mut document = json!({"connector": "c", "table": "t", kind.name: {"zzz": "1"}});
            if let Trigger::Schedule(schedule) = kind.trigger {
                document["schedule"] = json!(schedule);
            }
            let error = ConnectorDocument::from_json(&document.to_string()).unwrap_err();
            let error = error.to_string();
            let (_, keys) = error.split_once("expected one of").expect(&error);
            let read: BTreeSet<&str> = keys.split('`').skip(1).step_by(2).collect();
            let listed: BTreeSet<&str> = kind.settings.iter().map(|one| one.name).collect();
            assert_eq!(read, listed, "{}", kind.name);
        }
    }
}
