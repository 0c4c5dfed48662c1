//! Which refusals keep a person out of a set, by the purpose of its sync.

use tagma_core::{
    OneId,
    outbound::{DeliveryPurpose, Medium},
};

use crate::{
    Engine, Result,
    channel::{AddressGate, OpenChannel},
    consent::{Contact, Reach, Subject},
    spec::DeliverySpec,
};

/// The consent that applies to a set. `None`: it leads to no contact, so no refusal applies.
pub(super) struct SyncRules(pub(super) Option<AddressGate>);

impl SyncRules {
    /// Without a purpose, a sync is marketing that obeys the columns of every medium.
    pub(super) async fn new(
        engine: &Engine,
        channel: &OpenChannel,
        purpose: Option<DeliveryPurpose>,
        topic: Option<&str>,
    ) -> Result<Self> {
        if purpose == Some(DeliveryPurpose::Operations) {
            return Ok(Self(None));
        }
        let is_marketing = purpose.is_none_or(DeliveryPurpose::is_marketing);
        let mut contact = Contact::on(channel, is_marketing, topic.unwrap_or_default());
        if purpose.is_none() && contact.reach != Reach::Staff {
            contact.column_medium = channel.document.medium.unwrap_or(Medium::All);
        }
        Ok(Self(Some(engine.address_gate(contact).await?)))
    }

    pub(super) async fn of(
        engine: &Engine,
        channel: &OpenChannel,
        spec: &DeliverySpec,
    ) -> Result<Self> {
        Self::new(engine, channel, spec.purpose, spec.topic.as_deref()).await
    }

    /// Whether an opt-out from `since` on keeps a member out.
    pub(super) fn is_out(
        &self,
        channel: &OpenChannel,
        address: &str,
        oneid: OneId,
        aliases: &[OneId],
        since: i64,
    ) -> bool {
        self.0.as_ref().is_some_and(|gate| {
            let address = channel.address(address.to_owned(), true);
            let member = Subject::new(oneid, aliases).with_addresses([address]);
            gate.rules.has_opted_out(&member, since)
        })
    }
}
