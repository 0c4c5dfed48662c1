//! The description of a delivery: audience, channel, content, hold-out and goal.

use std::collections::BTreeSet;

use serde::{Deserialize, Deserializer, Serialize};
use serde_json::Value as Json;
use tagma_channels::ContentTemplate;
use tagma_core::{
    message,
    outbound::DeliveryPurpose,
    time::{TimestampText, Zone, local_to_utc, parse_timestamp},
};

use super::Span;
use crate::{Error, Result, consent::check_topic};

const VARIANTS_MAX: usize = 100;
const JSON_BYTES_MAX: usize = 256 << 10;

/// The templates of a message, by the name of the kind's content field.
pub type Content = serde_json::Map<String, Json>;

fn optional_flag<'de, D: serde::Deserializer<'de>>(from: D) -> Result<Option<bool>, D::Error> {
    tagma_core::document::flag(from).map(Some)
}

/// A delivery. The channel's kind decides whether it is a send or a sync.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct DeliverySpec {
    /// Name to show to users.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub title: String,
    /// Segment expression. Empty in the step of a campaign.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub audience: String,
    /// Name of the channel.
    pub channel: String,
    /// The message. With variants: the fields that a variant does not set.
    #[serde(default, skip_serializing_if = "Content::is_empty")]
    pub content: Content,
    /// The tag whose value selects variants and groups the report.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub layer: Option<String>,
    /// Alternative messages.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub variants: Vec<Variant>,
    /// Percentage of eligible people who get nothing, from 0 to below 100.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub holdout: Option<f64>,
    /// What counts as a conversion.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub goal: Option<Goal>,
    /// Whether people who have reached the goal since the send was created are skipped. `None`: in
    /// a marketing send, those who reach it after sending has begun.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[serde(deserialize_with = "optional_flag")]
    pub skip_converted: Option<bool>,
    /// When the audience is frozen and sending begins. Without an offset, it is in the cluster's
    /// time zone. `None`: immediately.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub send_at: Option<String>,
    /// How long a message may wait to be sent, from `send_at` or else from its creation.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub expires: Option<Span>,
    /// What it is for. See [`Self::purpose`].
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub purpose: Option<DeliveryPurpose>,
    /// What it is about, so that a customer can leave only that. `None`: it can be about any topic.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[serde(deserialize_with = "optional_text")]
    pub topic: Option<String>,
    /// Short for `purpose: service`, in a send.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    #[serde(deserialize_with = "tagma_core::document::flag")]
    pub service: bool,
    /// Sync: name of the outside set.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub set: Option<String>,
    /// Sync: time between runs. `None`: once, and on request.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub every: Option<Span>,
    /// Sync: the tags whose values are sent with each member, and again when they change.
    #[serde(default, rename = "tags", skip_serializing_if = "Vec::is_empty")]
    pub synced_tags: Vec<String>,
}

/// One of several messages. Variants of the same layer split its people by weight.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Variant {
    /// Name in reports.
    #[serde(deserialize_with = "text")]
    pub name: String,
    /// The value of the layer tag that it is for. `None`: everyone without a variant of their own.
    #[serde(
        default,
        deserialize_with = "optional_text",
        skip_serializing_if = "Option::is_none"
    )]
    pub layer: Option<String>,
    /// Relative share. `None`: 50.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub weight: Option<u32>,
    /// The message.
    #[serde(default)]
    pub content: Content,
}

/// The event that counts as a conversion.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Goal {
    /// A business event, or a table with a time column. The default is `purchase`.
    #[serde(default = "default_goal")]
    pub table: String,
    /// Condition on its rows. `None`: every row counts.
    #[serde(default, rename = "where", skip_serializing_if = "Option::is_none")]
    pub filter: Option<String>,
    /// The numeric column that is summed as revenue. `None`: a business event's net amount.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub value: Option<String>,
    /// How long after the message a row counts. The default is 7 days.
    #[serde(default = "default_window")]
    pub within: Span,
}

/// Accepts a number or a Boolean as text, because YAML needs no quotes around `1` or `true`.
pub(crate) fn optional_text<'de, D: Deserializer<'de>>(
    deserializer: D,
) -> Result<Option<String>, D::Error> {
    match Json::deserialize(deserializer)? {
        Json::Array(_) | Json::Object(_) => Err(serde::de::Error::custom("expected text")),
        other => Ok(scalar_text(&other)),
    }
}

pub(crate) fn text<'de, D: Deserializer<'de>>(deserializer: D) -> Result<String, D::Error> {
    optional_text(deserializer).map(Option::unwrap_or_default)
}

pub(crate) fn scalar_text(value: &Json) -> Option<String> {
    match value {
        Json::Null => None,
        Json::String(text) => Some(text.clone()),
        other => Some(other.to_string()),
    }
}

fn default_goal() -> String {
    "purchase".to_owned()
}

fn default_window() -> Span {
    Span::seconds(7 * 86_400)
}

impl DeliverySpec {
    /// Parses and validates a delivery.
    pub fn from_json(json: &str) -> Result<Self> {
        if json.len() > JSON_BYTES_MAX {
            return Err(Error::invalid(message!(
                "document_too_large",
                "a delivery can have at most 256 KiB"
            )));
        }
        let spec: Self = serde_json::from_str(json)
            .map_err(|error| Error::invalid_document("delivery", json, &error))?;
        spec.validate()?;
        Ok(spec)
    }

    /// The delivery as a JSON object.
    pub fn to_json(&self) -> String {
        crate::codec::to_json(self)
    }

    /// The purpose that applies: marketing, unless another is stated.
    pub fn purpose(&self) -> DeliveryPurpose {
        let implied = self.service.then_some(DeliveryPurpose::Service);
        let stated = self.purpose.or(implied);
        stated.unwrap_or(DeliveryPurpose::Marketing)
    }

    /// The name and the template of each field, and of each entry of a map, in all variants.
    pub(crate) fn templates(&self) -> Vec<(String, &str)> {
        let variants = self.variants.iter().map(|variant| &variant.content);
        let mut templates = Vec::new();
        for (name, field) in variants.chain([&self.content]).flatten() {
            templates.extend(field.as_str().map(|source| (name.clone(), source)));
            for (key, entry) in field.as_object().into_iter().flatten() {
                templates.extend(entry.as_str().map(|one| (format!("{name}.{key}"), one)));
            }
        }
        templates
    }

    /// The tags that the layer, the templates and a sync read, sorted.
    pub fn tags(&self) -> Vec<String> {
        let mut tags = BTreeSet::from_iter(self.layer.iter().chain(&self.synced_tags).cloned());
        for (_, source) in self.templates() {
            tags.extend(ContentTemplate::tags_of(source));
        }
        tags.into_iter().collect()
    }

    /// Checks the templates of a message that is about to be saved or previewed.
    pub(crate) fn check_templates(&self) -> Result<()> {
        for (name, source) in self.templates() {
            ContentTemplate::check(&name, source)?;
        }
        Ok(())
    }

    /// The name of the variant with this number, counted from 1. Empty for 0.
    pub(crate) fn variant_name(&self, number: u8) -> &str {
        let index = usize::from(number).checked_sub(1);
        index
            .and_then(|index| self.variants.get(index))
            .map_or("", |variant| &variant.name)
    }

    /// The time that `send_at` denotes in `zone`.
    pub(crate) fn send_time(&self, zone: Zone) -> Result<Option<i64>> {
        let Some(text) = &self.send_at else {
            return Ok(None);
        };
        let time = parse_timestamp(text).and_then(|time| match time {
            TimestampText::Instant(time) => Ok(time),
            TimestampText::Local(time) => local_to_utc(time, zone),
        });
        // A date alone would send at midnight.
        let time = time.ok().filter(|_| text.contains(':'));
        time.map(Some).ok_or_else(|| {
            Error::invalid(message!(
                "invalid_send_time",
                "`send_at` must be a date and a time, such as \"2027-03-08 10:00\""
            ))
        })
    }

    /// Checks everything that depends on neither the channel nor the cluster.
    pub fn validate(&self) -> Result<()> {
        self.send_time(Zone::UTC)?;
        self.topic.as_deref().map(check_topic).transpose()?;
        if self.service && self.purpose() != DeliveryPurpose::Service {
            return Err(Error::invalid(message!(
                "service_with_purpose",
                "`service` is short for `purpose: service`: give only one of them"
            )));
        }
        if self
            .holdout
            .is_some_and(|percent| !(0.0..100.0).contains(&percent))
        {
            return Err(Error::invalid(message!(
                "invalid_holdout",
                "`holdout` must be a percentage below 100"
            )));
        }
        if self.variants.len() > VARIANTS_MAX {
            return Err(Error::invalid(message!(
                "too_many_variants",
                "a delivery can have at most 100 variants"
            )));
        }
        let mut names = BTreeSet::new();
        for Variant {
            name,
            layer,
            weight,
            ..
        } in &self.variants
        {
            let problem = if name.is_empty() || !names.insert(name) {
                message!("variant_name", "needs a name of its own")
            } else if *weight == Some(0) {
                message!("variant_weight", "needs a positive `weight`")
            } else if layer.is_some() && self.layer.is_none() {
                message!(
                    "variant_layer",
                    "has a `layer`, so `layer` must also name a tag at the top level"
                )
            } else {
                continue;
            };
            return Err(Error::invalid(message!(
                "in_variant",
                "variant `{name}` {error}",
                name,
                error = problem
            )));
        }
        Ok(())
    }
}
