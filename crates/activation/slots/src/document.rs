//! The `slot:` document, and the checks that need no catalog.

use std::collections::BTreeSet;

use serde::{Deserialize, Deserializer, Serialize, de::Error as _};
use serde_json::Value as Json;
use tagma_channels::ContentTemplate;
use tagma_core::{
    ErrorKind, Message,
    document::Node,
    message,
    schema::{Name, Sensitivity},
    segment::{Expr, ExpressionInput},
    time::Zone,
};
use tagma_delivery::{
    inputs::DeliveryInputs,
    spec::{Content, Goal, Span},
};

use crate::{Error, Result, content, slot::period};

const DOCUMENT_BYTES_MAX: usize = 256 << 10;
const OFFERS_MAX: usize = 50;
/// An offer's expression has a case for each subset of the other offers of its priority.
const OFFERS_PER_PRIORITY_MAX: usize = 5;
const WEIGHT_MAX: u32 = 100;

/// A place in an app, and its offers.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct SlotDocument {
    /// Its name.
    #[serde(rename = "slot")]
    pub name: Name,
    /// Name to show to staff.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub title: String,
    /// The offers.
    #[serde(default)]
    pub offers: Vec<Offer>,
    /// The content for people without an offer.
    #[serde(default, skip_serializing_if = "Content::is_empty")]
    pub default: Content,
    /// The percentage of people who always get the default.
    #[serde(default, deserialize_with = "percentage")]
    pub holdout: f64,
    /// What counts as a conversion.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub goal: Option<Goal>,
    /// The highest sensitivity of what it reads, and the clearance that callers need.
    #[serde(default)]
    pub sensitivity: Sensitivity,
}

/// Content, and who may see it.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Offer {
    /// Its name, which is unique in the slot.
    pub name: Name,
    /// Name to show to staff.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub title: String,
    /// A segment expression. Empty: all people.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub audience: String,
    /// The date or time at which its period starts. Empty: none.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub from: String,
    /// The last date of its period, or the time at which it ends. Empty: none.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub until: String,
    /// 1 is the highest. `None`: its position in the list.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub priority: Option<u32>,
    /// Its share among the offers of its priority.
    #[serde(default = "default_weight")]
    pub weight: u32,
    /// How often a person may see it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub cap: Option<Cap>,
    /// The templates, by field name.
    #[serde(default)]
    pub content: Content,
}

/// The maximum number of impressions of an offer per person.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
#[serde(expecting = "a map such as {impressions: 3, within: 7d}")]
pub struct Cap {
    /// The maximum.
    pub impressions: u32,
    /// How long an impression counts. `None`: for ever.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub within: Option<Span>,
}

fn default_weight() -> u32 {
    1
}

/// Accepts text too, because the YAML reader keeps the spelling of `2.50`.
fn percentage<'de, D: Deserializer<'de>>(deserializer: D) -> Result<f64, D::Error> {
    let value = Json::deserialize(deserializer)?;
    let number = value.as_f64().or_else(|| value.as_str()?.parse().ok());
    number.ok_or_else(|| D::Error::custom("expected a number"))
}

pub(crate) fn invalid(problem: Message) -> Error {
    Error::new(ErrorKind::Invalid, problem)
}

impl SlotDocument {
    /// Parses and validates a document.
    ///
    /// # Errors
    /// Invalid.
    pub fn from_json(json: &str) -> Result<Self> {
        if json.len() > DOCUMENT_BYTES_MAX {
            return Err(too_large());
        }
        let document: Self = serde_json::from_str(json)
            .map_err(|error| tagma_delivery::Error::invalid_document("slot", json, &error))?;
        let checked = document.check();
        checked.map_err(|error| error.about("slot", &document.name))?;
        Ok(document)
    }

    fn check(&self) -> Result<()> {
        if self.offers.len() > OFFERS_MAX {
            return Err(too_large());
        }
        let rounded = f64::from(self.holdout_thousandths()) / 10.0;
        if !(0.0..=50.0).contains(&self.holdout) || (self.holdout - rounded).abs() > 1e-9 {
            return Err(invalid(message!(
                "slot_holdout",
                "`holdout` must be from 0 to 50 percent, in steps of 0.1"
            )));
        }
        if !content::checked(&self.default)?.tags().is_empty() {
            return Err(invalid(message!(
                "slot_default_reads_tags",
                "`default` cannot read tags, because unknown people get it too: add an offer \
                 without an audience instead"
            )));
        }
        let mut names = BTreeSet::new();
        for (position, offer) in self.offers.iter().enumerate() {
            let name = &offer.name;
            if !names.insert(name) {
                return Err(invalid(message!(
                    "slot_offer_repeated",
                    "two offers have the name `{name}`: rename one",
                    name
                )));
            }
            let priority = self.priority(position);
            let peers = (0..self.offers.len()).filter(|&other| self.priority(other) == priority);
            if peers.count() > OFFERS_PER_PRIORITY_MAX {
                return Err(invalid(message!(
                    "slot_priority_shared",
                    "at most {limit} offers can share priority {priority}",
                    limit = OFFERS_PER_PRIORITY_MAX,
                    priority
                )));
            }
            offer.check().map_err(|error| error.about("offer", name))?;
        }
        Ok(())
    }

    /// The priority of the offer at a position.
    pub(crate) fn priority(&self, position: usize) -> u32 {
        let declared = self.offers[position].priority;
        declared.unwrap_or(position as u32 + 1)
    }

    /// Orders the offers of each priority as in `old`, because the draw follows that order.
    pub fn keep_draws_of(&mut self, old: &Self) {
        let mut sorted = self.offers.clone();
        for (position, offer) in sorted.iter_mut().enumerate() {
            offer.priority = Some(self.priority(position));
        }
        let is_removed = |name: &Name| self.offers.iter().all(|one| one.name != *name);
        let mut vacant = Vec::from_iter(0..old.offers.len());
        vacant.retain(|&at| is_removed(&old.offers[at].name));
        // A new offer takes the place of a removed one, so that the others keep their people.
        sorted.sort_by_cached_key(|offer| {
            let own = old.offers.iter().position(|one| one.name == offer.name);
            let mut places = vacant.extract_if(.., |at| Some(old.priority(*at)) == offer.priority);
            own.or_else(|| places.next()).unwrap_or(usize::MAX)
        });
        for position in 0..self.offers.len() {
            let priority = Some(self.priority(position));
            let next = sorted.extract_if(.., |one| one.priority == priority).next();
            if let Some(offer) = next.filter(|one| one.name != self.offers[position].name) {
                self.offers[position] = offer;
            }
        }
    }

    pub(crate) fn holdout_thousandths(&self) -> u32 {
        (self.holdout * 10.0).round() as u32
    }

    /// What a decision can reveal: the audiences, and the tags of the content.
    pub fn revealed(&self) -> DeliveryInputs {
        inputs_of(&self.offers, None)
    }

    /// The same, and what the goal reads.
    pub fn inputs(&self) -> DeliveryInputs {
        inputs_of(&self.offers, self.goal.as_ref())
    }

    /// The document as a JSON object.
    pub fn to_json(&self) -> Json {
        serde_json::to_value(self).expect("a document has only text keys")
    }

    /// The document as YAML.
    pub fn to_yaml(&self) -> String {
        node(&self.to_json()).to_yaml()
    }
}

impl Offer {
    /// What its audience and its content read.
    pub fn inputs(&self) -> DeliveryInputs {
        inputs_of(std::slice::from_ref(self), None)
    }

    fn check(&self) -> Result<()> {
        let impressions = self.cap.map(|cap| cap.impressions);
        for (key, number) in [
            ("priority", self.priority),
            ("cap.impressions", impressions),
        ] {
            if number == Some(0) {
                return Err(invalid(message!(
                    "slot_offer_zero",
                    "`{key}` must be at least 1",
                    key
                )));
            }
        }
        if !(1..=WEIGHT_MAX).contains(&self.weight) {
            return Err(invalid(message!(
                "slot_offer_weight",
                "`weight` must be from 1 to {limit}",
                limit = WEIGHT_MAX
            )));
        }
        if period(self, Zone::UTC)?.is_empty() {
            return Err(invalid(message!(
                "slot_period_empty",
                "`until` must be later than `from`"
            )));
        }
        self.audience_expr()?;
        content::checked(&self.content).map(drop)
    }

    pub(crate) fn audience_expr(&self) -> Result<Expr> {
        if self.audience.trim().is_empty() {
            return Ok(Expr::All);
        }
        ExpressionInput::Text(self.audience.clone()).read()
    }
}

fn inputs_of(offers: &[Offer], goal: Option<&Goal>) -> DeliveryInputs {
    let audiences = offers.iter().map(|offer| offer.audience.as_str());
    let audiences = audiences.filter(|text| !text.trim().is_empty());
    let sources = offers.iter().flat_map(|offer| offer.content.values());
    let sources = sources.filter_map(Json::as_str);
    let tags = Vec::from_iter(sources.flat_map(ContentTemplate::tags_of));
    DeliveryInputs::new(audiences.collect(), &tags, goal)
}

fn too_large() -> Error {
    invalid(message!(
        "slot_too_large",
        "a slot can have at most {limit} offers and 256 KiB",
        limit = OFFERS_MAX
    ))
}

/// A JSON value as a tree in which names and titles come first.
fn node(value: &Json) -> Node {
    match value {
        Json::Null => Node::Null,
        Json::Bool(flag) => Node::Flag(*flag),
        Json::String(text) => Node::Text(text.clone()),
        Json::Number(number) => {
            let text = number.to_string();
            let whole: Option<u32> = text.trim_end_matches(".0").parse().ok();
            whole.map_or(Node::Text(text), Node::Number)
        }
        Json::Array(items) => Node::List(items.iter().map(node).collect()),
        Json::Object(keys) => {
            let mut entries =
                Vec::from_iter(keys.iter().map(|(key, one)| (key.clone(), node(one))));
            entries.sort_by_key(|(key, _)| (key != "slot" && key != "name", key != "title"));
            Node::Map(entries)
        }
    }
}
