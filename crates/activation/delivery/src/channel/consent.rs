//! The rules on addresses and consent that apply to each message of a channel, as it leaves.

use std::sync::Arc;

use tagma_core::OneId;

use super::{OpenChannel, Recipient, suppression::Suppressions};
use crate::{
    Engine, Error, Person, Result, SuppressionCause,
    consent::{ConsentRules, Contact, Subject},
    reason,
    storage::AddressHash,
};

/// A person on a channel.
pub(crate) struct Identity {
    /// The address that messages go to.
    pub(crate) address: AddressHash,
    pub(crate) oneid: OneId,
    pub(crate) subject: Subject,
}

impl Identity {
    pub(crate) fn oneids(&self) -> impl Iterator<Item = OneId> {
        self.subject.oneids.iter().copied()
    }
}

/// Consent is decided when people are read. This applies what is recorded later, and the rules of
/// the channel itself.
pub(crate) struct AddressGate {
    pub(crate) rules: ConsentRules,
    suppressions: Arc<Suppressions>,
    /// When the people were read.
    pub(crate) since: i64,
}

impl AddressGate {
    /// The reason for which a person must not be contacted on `channel`, if there is one.
    pub(crate) fn forbids(&self, channel: &OpenChannel, person: &Identity) -> Option<&'static str> {
        let subject = &person.subject;
        let suppression = self.suppressions.of_subject(channel, subject);
        let has_complained = suppression.is_some_and(|it| it.cause == SuppressionCause::Complaint);
        if has_complained || self.rules.has_opted_out(subject, self.since) {
            return Some(reason::OPTED_OUT);
        } else if suppression.is_some() {
            return Some(reason::BOUNCED);
        }
        let lacks_opt_in = channel.document.require_opt_in && !self.rules.has_opted_in(subject);
        lacks_opt_in.then_some(reason::NO_OPT_IN)
    }

    /// Whether a normalized address has opted out or complained, for a message to no known person.
    pub(crate) fn forbids_address(&self, channel: &OpenChannel, address: &str) -> bool {
        let subject = channel.subject_at(address);
        let suppression = self.suppressions.of_subject(channel, &subject);
        suppression.is_some_and(|one| one.cause == SuppressionCause::Complaint)
            || self.rules.has_opted_out(&subject, 0)
    }

    /// An opt-out is reported before a missing address, which would let a campaign fall back to
    /// another channel.
    pub(crate) fn admit(
        &self,
        channel: &OpenChannel,
        person: &Person,
        aliases: &[OneId],
    ) -> Result<(Identity, Recipient), &'static str> {
        let (identity, recipient) = channel.identify(person, aliases);
        match (self.forbids(channel, &identity), recipient) {
            (Some(reason::OPTED_OUT), _) => Err(reason::OPTED_OUT),
            (_, None) => Err(reason::NO_ADDRESS),
            (Some(reason), _) => Err(reason),
            (None, Some(recipient)) => Ok((identity, recipient)),
        }
    }
}

impl Engine {
    /// The gate for the people who are read from now on.
    pub(crate) async fn address_gate(&self, contact: Contact) -> Result<AddressGate> {
        Ok(AddressGate {
            suppressions: self.suppressions(&contact.channel).await?,
            rules: self.consent_rules(contact).await?,
            since: self.host.now(),
        })
    }

    /// For marketing, binds the columns that clearly record consent. Invalid while another that
    /// may be its consent is neither bound nor ignored.
    pub(crate) async fn check_contact(&self, contact: &Contact) -> Result<()> {
        if !contact.obeys_columns() {
            return Ok(());
        }
        let hold = self.host.review_consent_columns(contact.column_medium);
        hold.await?.map_or(Ok(()), |why| Err(Error::invalid(why)))
    }
}
