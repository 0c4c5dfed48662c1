//! Which refusals keep a person out of a set, by the purpose of its sync.

use std::collections::HashSet;

use tagma_core::{
    OneId,
    outbound::{DeliveryPurpose, Medium},
};

use crate::{
    Engine, Person, Result,
    channel::{ConsentBook, Identity, OpenChannel, Recipient},
    reason,
};

/// The stated purpose of a sync. Without one, it is marketing of an unknown medium.
#[derive(Clone, Copy)]
pub(super) struct SyncRules(pub(super) Option<DeliveryPurpose>);

impl SyncRules {
    pub(super) fn is_marketing(self) -> bool {
        self.0.is_none_or(DeliveryPurpose::is_marketing)
    }

    /// Whether the set leads to contact, so that opt-outs apply at all.
    pub(super) fn is_contact(self) -> bool {
        self.0 != Some(DeliveryPurpose::Operations)
    }

    /// Those of `people` whom a consent column keeps out.
    pub(super) async fn refusing(
        self,
        engine: &Engine,
        channel: &OpenChannel,
        people: &[OneId],
    ) -> Result<HashSet<OneId>> {
        let medium = match self.0 {
            None => channel.document.medium.unwrap_or(Medium::All),
            Some(DeliveryPurpose::Marketing) => channel.document.medium(),
            Some(_) => return Ok(HashSet::new()),
        };
        engine.refusing(medium, people).await
    }

    /// As [`ConsentBook::admit`].
    pub(super) fn admit(
        self,
        consent: &ConsentBook,
        channel: &OpenChannel,
        person: &Person,
        aliases: &[OneId],
    ) -> Result<(Identity, Recipient), &'static str> {
        if self.is_contact() {
            return consent.admit(channel, person, aliases, self.is_marketing());
        }
        let (identity, recipient) = channel.identify(person, aliases);
        Ok((identity, recipient.ok_or(reason::NO_ADDRESS)?))
    }

    /// Whether an opt-out keeps a normalized address out.
    pub(super) fn is_out(
        self,
        consent: &ConsentBook,
        channel: &OpenChannel,
        address: &str,
    ) -> bool {
        self.is_contact() && consent.is_spelling_out(channel, address, self.is_marketing())
    }
}
