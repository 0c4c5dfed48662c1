//! The values that differ for each message: coupon codes, tracked links and event properties.

use tagma_channels::{
    ContentTemplate, EventProperties, LinkBuilder, MessageValues, TemplateInputs,
};
use tagma_core::{Value, message};

use super::Composer;
use crate::{Engine, Error, Result, link::LinkParameters, spec::DeliverySpec};

/// What is known about one message. The default is for a preview, and uses up nothing.
#[derive(Clone, Copy, Default)]
pub(crate) struct PerMessage<'a> {
    /// Its position in the ledger. `None`: it is a preview, a test or part of a dry run.
    pub(crate) position: Option<u32>,
    /// The properties of the event that started the person's entry. `None`: placeholders.
    pub(crate) event: Option<&'a [(String, Value)]>,
    /// Its coupon codes, by the name of the pool. Any other pool gives a sample.
    pub(crate) codes: &'a [(String, String)],
    /// Receives the parameters of its short links. Without it, a message in a ledger has none.
    pub(crate) links: Option<&'a LinkParameters>,
}

/// What the templates of one message read, apart from tags.
pub(super) struct Values<'a> {
    pub(super) composer: &'a Composer,
    pub(super) message: PerMessage<'a>,
    pub(super) unsubscribe_url: Option<&'a str>,
}

impl MessageValues for Values<'_> {
    fn unsubscribe_url(&self) -> Option<String> {
        self.unsubscribe_url.map(str::to_owned)
    }

    fn coupon(&self, pool: &str) -> Option<String> {
        let mut codes = self.message.codes.iter().chain(&self.composer.sample_codes);
        codes.find(|code| code.0 == pool).map(|code| code.1.clone())
    }

    fn link(&self, url: &str) -> Option<LinkBuilder> {
        let PerMessage {
            position, links, ..
        } = self.message;
        let is_short = self.composer.shortens_links && (links.is_some() || position.is_none());
        let short = is_short.then(|| links.cloned().unwrap_or_default());
        match self.composer.tracked_links() {
            Some(links) => links.builder(url, position, short),
            None => Some(crate::link::untracked(url)),
        }
    }

    fn event(&self, name: &str) -> Value {
        EventProperties(self.message.event.unwrap_or_default()).event(name)
    }

    fn lacks_event(&self) -> bool {
        self.message.event.is_none()
    }
}

impl DeliverySpec {
    /// The coupon pools, links and event properties that the templates of all variants read.
    pub fn inputs(&self) -> TemplateInputs {
        let mut inputs = TemplateInputs::default();
        for (_, source) in self.templates() {
            inputs.extend(ContentTemplate::inputs_of(source));
        }
        inputs
    }

    /// Rejects event properties in a delivery that belongs to no campaign.
    pub(crate) fn check_has_no_event(&self) -> Result<()> {
        match self.inputs().event.first() {
            Some(name) => Err(Error::invalid(message!(
                "event_outside_campaign",
                "`event.{name}` is available only in a campaign that starts on an event",
                name
            ))),
            None => Ok(()),
        }
    }
}

impl Engine {
    /// Checks that a message's coupon pools exist.
    pub(crate) fn check_inputs(&self, spec: &DeliverySpec) -> Result<()> {
        let inputs = spec.inputs();
        let mut pools = inputs.coupons.iter();
        pools.try_for_each(|name| self.coupon_pool(name).map(drop))
    }
}
