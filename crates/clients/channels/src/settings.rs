//! Validation of settings and content against their fields, and typed access to settings.

use serde_json::{Map, Value};
use tagma_core::{Diagnostic, Message, catalog::STORED_SECRET, message};

use crate::{ChannelError, Environment, FieldInfo, FieldType, Secret, secret::SecretReference};

/// The validated settings of a channel.
pub(crate) struct Settings<'a> {
    pub(crate) values: &'a Map<String, Value>,
    pub(crate) environment: &'a Environment,
}

impl Settings<'_> {
    /// A text setting, unless it is absent or empty.
    pub(crate) fn optional(&self, name: &str) -> Option<String> {
        scalar(self.values.get(name)?).filter(|text| !text.is_empty())
    }

    /// A text setting that must be present.
    pub(crate) fn text(&self, name: &str) -> Result<String, ChannelError> {
        self.optional(name).ok_or_else(|| {
            ChannelError::Invalid(message!(
                "missing_key",
                "the setting `{key}` is required",
                key = name
            ))
        })
    }

    pub(crate) fn integer(&self, name: &str) -> Option<u64> {
        self.optional(name)?.parse().ok()
    }

    pub(crate) fn flag(&self, name: &str) -> Option<bool> {
        self.optional(name)?.parse().ok()
    }

    /// Reads a secret that must be present.
    pub(crate) fn secret(&self, name: &str) -> Result<Secret, ChannelError> {
        self.environment
            .setting_secret(name, &self.text(name)?)
            .map_err(|error| match error {
                ChannelError::NotAllowed(problem) => ChannelError::NotAllowed(message!(
                    "channel_setting_not_allowed",
                    "the setting `{name}`: {problem}",
                    name,
                    problem
                )),
                _ => ChannelError::Invalid(message!(
                    "unusable_setting",
                    "the setting `{name}`: {error}",
                    name,
                    error
                )),
            })
    }

    pub(crate) fn optional_secret(&self, name: &str) -> Result<Option<Secret>, ChannelError> {
        self.optional(name).map(|_| self.secret(name)).transpose()
    }
}

/// A JSON string, number or Boolean as a string.
pub(crate) fn scalar(value: &Value) -> Option<String> {
    match value {
        Value::String(text) => Some(text.clone()),
        Value::Number(_) | Value::Bool(_) => Some(value.to_string()),
        _ => None,
    }
}

/// Whether a value counts as absent, as an empty input of a form does.
pub(crate) fn is_blank(value: &Value) -> bool {
    value.is_null() || value.as_str() == Some("")
}

/// Checks `values` against `fields`. Errors never quote a value, which could be a secret.
pub(crate) fn validate(
    noun: &str,
    fields: &[FieldInfo],
    values: &Map<String, Value>,
) -> Result<(), ChannelError> {
    if let Some(key) = values
        .keys()
        .find(|key| fields.iter().all(|field| field.name != *key))
    {
        let names: Vec<_> = fields.iter().map(|field| field.name).collect();
        let allowed = if names.is_empty() {
            "none".to_owned()
        } else {
            names.join(", ")
        };
        return Err(ChannelError::Invalid(
            format!("unknown {noun} `{key}`; allowed: {allowed}").into(),
        ));
    }
    for field in fields {
        let problem = match values.get(field.name).filter(|value| !is_blank(value)) {
            Some(value) => broken_rule(field, value),
            None => field.required.then(|| "is required".to_owned()),
        };
        if let Some(problem) = problem {
            let diagnostic = match values.get(field.name).filter(|value| !is_blank(value)) {
                Some(_) => Diagnostic::new("invalid_setting").with("key", field.name),
                None => Diagnostic::new("missing_key").with("key", field.name),
            };
            let text = format!("the {noun} `{}` {problem}", field.name);
            return Err(ChannelError::Invalid(Message::new(text, diagnostic)));
        }
    }
    Ok(())
}

fn broken_rule(field: &FieldInfo, value: &Value) -> Option<String> {
    let text = scalar(value).unwrap_or_default();
    let (valid, expected) = match field.field_type {
        FieldType::Text if field.secret => (
            text == STORED_SECRET || SecretReference::parse(&text).is_some(),
            "a reference to a secret: env:NAME or file:/ABSOLUTE/PATH, or `stored`",
        ),
        FieldType::Text => (!text.is_empty(), "a string"),
        FieldType::Integer => (text.parse::<u64>().is_ok(), "a non-negative integer"),
        FieldType::Bool => (text.parse::<bool>().is_ok(), "true or false"),
        FieldType::Map => (
            value
                .as_object()
                .is_some_and(|map| map.values().all(|value| scalar(value).is_some())),
            "a map of strings",
        ),
    };
    if !valid {
        return Some(format!("must be {expected}"));
    }
    let allowed = field.choices.is_empty() || field.choices.contains(&text.as_str());
    (!allowed).then(|| format!("must be one of {}", field.choices.join(", ")))
}
