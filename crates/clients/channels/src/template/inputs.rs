//! The values that differ for each message: `coupon('POOL')`, `link('URL')` and `event.NAME`.
//!
//! Their arguments are literals, so everything that a template can read is known before it is
//! rendered.

use std::collections::BTreeSet;

use tagma_core::Value;

use super::LinkBuilder;
use crate::Content;

/// What a variable of a template stands for.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) enum Source {
    /// A tag, in lower case.
    Tag(String),
    UnsubscribeUrl,
    /// A code of this pool, in lower case.
    Coupon(String),
    /// A tracked link to this URL.
    Link(String),
    /// A function that returns such a link with query parameters.
    LinkFunction(String),
    /// This property of the event, in lower case.
    Event(String),
}

/// What templates read apart from tags and the unsubscribe link.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct TemplateInputs {
    /// The names of coupon pools, in lower case.
    pub coupons: BTreeSet<String>,
    /// The URLs of tracked links.
    pub links: BTreeSet<String>,
    /// The properties of the event that started a campaign's entry, in lower case.
    pub event: BTreeSet<String>,
}

impl TemplateInputs {
    pub(super) fn of<'a>(sources: impl Iterator<Item = &'a Source>) -> Self {
        let mut inputs = Self::default();
        for source in sources {
            match source {
                Source::Coupon(pool) => inputs.coupons.insert(pool.clone()),
                Source::Link(url) | Source::LinkFunction(url) => inputs.links.insert(url.clone()),
                Source::Event(name) => inputs.event.insert(name.clone()),
                Source::Tag(_) | Source::UnsubscribeUrl => continue,
            };
        }
        inputs
    }

    /// Adds the inputs of other templates.
    pub fn extend(&mut self, other: Self) {
        self.coupons.extend(other.coupons);
        self.links.extend(other.links);
        self.event.extend(other.event);
    }

    /// Whether there are none.
    pub fn is_empty(&self) -> bool {
        self.coupons.is_empty() && self.links.is_empty() && self.event.is_empty()
    }
}

/// The values of one message. A render requests all that its templates mention, also in branches
/// that it does not take. By default each is missing.
pub trait MessageValues {
    /// The value of `unsubscribe_url`.
    fn unsubscribe_url(&self) -> Option<String> {
        None
    }

    /// The value of `coupon(pool)`. The code is used only if [`Rendered::coupons`] has the pool.
    fn coupon(&self, _pool: &str) -> Option<String> {
        None
    }

    /// What creates the value of `link(url)`.
    fn link(&self, _url: &str) -> Option<LinkBuilder> {
        None
    }

    /// The value of `event.name`.
    fn event(&self, _name: &str) -> Value {
        Value::Null
    }

    /// Whether the event is unknown, as in a preview. Its properties are then placeholders.
    fn lacks_event(&self) -> bool {
        false
    }
}

/// The properties of an event by name, as the only values of a message.
pub struct EventProperties<'a>(pub &'a [(String, Value)]);

impl MessageValues for EventProperties<'_> {
    fn event(&self, name: &str) -> Value {
        let found = self.0.iter().find(|property| property.0 == name);
        found.map_or(Value::Null, |property| property.1.clone())
    }
}

/// An unsubscribe link, as the only value of a message.
pub(super) struct UnsubscribeUrl<'a>(pub(super) Option<&'a str>);

impl MessageValues for UnsubscribeUrl<'_> {
    fn unsubscribe_url(&self) -> Option<String> {
        self.0.map(str::to_owned)
    }
}

/// A rendered message.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Rendered {
    /// Its fields.
    pub content: Content,
    /// The pools whose `coupon()` was evaluated.
    pub coupons: Vec<String>,
}
